// Code that walks over an object from a caller or a peer must use `entriesOf`. transcode-cost.test.ts checks this for bodies.

import { it } from 'node:test';
import { Translation } from '../../src/gateway/federation/translation.ts';
import { dialects } from '../../src/member/dialects/index.ts';
import { freeze } from '../../src/member/state/freeze.ts';
import { jsonCodec } from '../../src/member/state/json-codec.ts';
import { checkNames } from '../../src/member/wire/reader.ts';
import { assertSimilarCost, collidingNumbers } from '../cost.ts';

const { go, csharp } = dialects;
const errorOfGo = (metadata: Record<string, string>) => go.grain.errorReply({ reason: 'UNREACHABLE', message: 'a', metadata });
const translation = new Translation({
  kind: 'A',
  callers: csharp,
  home: go,
  methods: () => undefined,
  check() {},
  problemAtHome: () => undefined,
  problemForCaller: () => undefined,
  canReadErrors: () => true,
});

const USES: Readonly<Record<string, (map: Record<string, string>) => () => unknown>> = {
  'the check of names': (metadata) => () => checkNames({ metadata }),
  'an error for Go': (metadata) => () => errorOfGo(metadata),
  'an error of Go for C#': (metadata) => {
    const reply = errorOfGo(metadata);
    return () => translation.reply(reply, undefined);
  },
  'a stored state': (map) => () => jsonCodec.encode(map),
  'a frozen state': (map) => () => freeze(JSON.parse(JSON.stringify(map))),
};

const mapOf = (keys: readonly number[]) => Object.fromEntries(keys.map((key) => [key, '']));
const numbers = collidingNumbers(40_000);
const [ordinary, colliding] = [mapOf(numbers.map((_, i) => i * 30_011)), mapOf(numbers)];

for (const [name, use] of Object.entries(USES))
  it(`${name} takes as long with colliding keys as with others`, () => assertSimilarCost(use(ordinary), [[name, use(colliding)]], 5));
