import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';

/** What to use, how a hand-written copy of it looks, and the only files of `src` that may contain this pattern. */
const MECHANISMS: readonly (readonly [use: string, copy: RegExp, ...owners: string[]])[] = [
  ['pause', /\b(sleep|delay|setTimeout)\(.*\)\s*\.catch\(/, 'common/waiting.ts'],
  // A request needs no object besides its promise (rule 2 of the hot path).
  ['deferred', /^\s*[\w.#]+ = (resolve|reject);/m, 'member/cluster/calls/request.ts'],
  ['InFlight', /#(idle|onIdle): (\(|Deferred)/, 'common/in-flight.ts'],
  ['Listeners', /new Set<\(.*\) => void>/, 'common/listeners.ts'],
  ['backoffMs', /\* 2 \*\* [a-z(]|\* 2 \*\* (this|Math)\./, 'common/backoff.ts'],
  ['limited', /new Throttle\(|#is\w*Logged\b/, 'common/limited.ts', 'common/console-logger.ts'],
  ['withHeader', /\{ \.\.\.[\w.]*[hH]eaders, \[/],
  ['CallPath', /new ObservedCall\(/, 'gateway/calls/call-path.ts'],
  ['KindCatalog', /\.withShortName\(/, 'gateway/clusters/kind-catalog.ts'],
  // Only the dialer installs the check of outgoing subjects and headers, so nothing else may connect or write.
  ['Dialer', /import (?!type)(\{[^}]*\bconnect\b[^}]*\}|[^{;]+) from 'nats['/]|import\('nats['/]/, 'gateway/nats/client/dialer.ts'],
  [
    'installOutgoingCheck',
    /\bprotocol\.(publish|subscribe|resub|_sub|sendCommand|outbound|transport\.send)\b/,
    'gateway/nats/client/outgoing-check.ts',
  ],
  ['createHeaders', /new MsgHdrsImpl\(|[^.\w]headers\(\)[;,)]/, 'gateway/nats/client/header-decoder.ts'],
  // These decoders do not compare wire types. The last two files check the bytes first, or have written them themselves.
  [
    'decodeMessage',
    /\b(fromBinary|mergeFromBinary|BinaryReader|MessageReader|anyUnpack|anyUnpackTo|getExtension|sizeDelimitedDecodeStream)\b(?<!\.getExtension)(\(| as )/,
    'member/wire/decode-message.ts',
    'member/cluster/calls/protobuf-codec.ts',
    'gateway/transcode/json-decoder.ts',
  ],
  ['the Writer of member/wire', /protobuf\.Writer/],
];

const src = join(PACKAGE_FOLDER, 'src');
const sources = readdirSync(src, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => ({ file, text: readFileSync(join(src, file), 'utf8') }));

for (const [use, copy, ...owners] of MECHANISMS) {
  it(`src uses ${use} and has no copy of it`, () => {
    const found = sources.filter(({ text }) => copy.test(text)).map(({ file }) => file);
    assert.deepEqual(found.sort(), owners.sort());
  });
}
