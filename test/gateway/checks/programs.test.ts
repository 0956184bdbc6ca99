import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { loadSchemas } from '../../../src/gateway/checks/schemas.ts';
import { ConfigError } from '../../../src/gateway/config/index.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';

const folder = mkdtempSync(join(tmpdir(), 'protogate-program-config-'));
after(() => rmSync(folder, { recursive: true }));

const memberships = [
  { name: 'dotnet', dialect: 'csharp' },
  { name: 'go', dialect: 'go' },
  { name: 'brief', dialect: 'go', memberTtl: '5s' },
  { name: 'called', dialect: 'go', role: 'client' },
  { name: 'kotlin', dialect: 'classic' },
].map((membership) => ({ cluster: membership.name, listen: '127.0.0.1:0', provider: { consul: {} }, ...membership }));

/** The problems that `protogate config check` reports. Each entry is a program `Counter` in `dotnet`, unless it says something else. */
async function problemsOf(entries: readonly object[], rest: object = {}): Promise<readonly string[]> {
  const file = join(folder, 'gateway.json');
  const programs = entries.map((entry) => ({ kind: 'Counter', in: 'dotnet', ...entry }));
  writeFileSync(file, JSON.stringify({ memberships, nats: {}, schemas: [join(PACKAGE_FOLDER, 'proto/demo')], programs, ...rest }));
  try {
    loadSchemas((await loadConfig({ file, env: {} })).config);
    return [];
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.problems.map(({ key, message }) => `${key} ${message}`);
  }
}

describe('the section programs is rejected if', () => {
  const route = { kind: 'Hello', identity: 'a', method: 'SayHello' };
  const state = { bucket: 'B' };
  const cases: [what: string, entries: object[], problem: RegExp, rest?: object][] = [
    ['the section nats is missing', [{}], /^programs\[0\] requires NATS/, { nats: undefined }],
    ['the membership is unknown', [{ in: 'dotnot' }], /^programs\[0\].in unknown membership dotnot; did you mean dotnet\?/],
    ['the gateway is a client there', [{ in: 'called' }], /\.in called cannot host actors.*role is client/],
    ['Go members could end together with the gateway', [{ in: 'brief' }], /\.in memberships\[\].memberTtl of brief must be at least 10s/],
    ['no schema defines the kind', [{ kind: 'Countr' }], /\.kind no schema defines the service Countr.*did you mean Counter\?/],
    ['Kotlin nodes could not select a method', [{ in: 'kotlin' }], /\.kind hello.Counter: Kotlin nodes cannot distinguish/],
    ['two entries host one kind', [{}, { kind: 'hello.Counter' }], /^programs\[1\].kind programs\[0\] also hosts hello.Counter in dotnet/],
    [
      'federation offers the same name',
      [{}],
      /\.kind federation\[0\] offers hello.Counter in dotnet too/,
      { federation: [{ kind: 'Counter', from: 'go', to: ['dotnet'] }] },
    ],
    ['the timeout is too long', [{ timeout: '2m' }], /\.timeout is above limits.maxTimeout/],
    ['the subject has wildcards', [{ subject: 'a.*.{method}' }], /\.subject a.\*.\{method\} has wildcards/],
    ['a placeholder is unknown', [{ subject: 'a.{id}' }], /\.subject a.\{id\} contains \{id\}/],
    ['a placeholder is only a part of a token', [{ subject: 'a.x{identity}' }], /\.subject .* contains x\{identity\}/],
    ['the subject has an empty token', [{ subject: 'a..b' }], /\.subject .* has an empty token/],
    [
      'callers could choose the first token',
      [{ subject: '{identity}.API.STREAM.DELETE.{method}' }],
      /\.subject .* begins with \{identity\}/,
    ],
    ['NATS uses the subject', [{ subject: '$KV.B.{identity}' }], /\.subject .* is reserved for NATS/],
    ['the subject is an inbox', [{ subject: '_INBOX.{identity}' }], /\.subject .* is reserved for NATS/],
    ['dead letters have the subject', [{ subject: 'dlq.D.{identity}' }], /\.subject .* is reserved for dead letters/],
    ['the gateway would call itself', [{ subject: 'grain.Order.{identity}.{method}' }], /\.subject .* leads back .* another nats.prefix/],
    ['an identity could complete the prefix', [{ subject: 'a.{identity}.x.y.z' }], /\.subject .* leads back/, { nats: { prefix: 'a.b' } }],
    [
      'the default subject has the prefix',
      [{}],
      /\.subject actor.Counter.\{identity\}.\{method\} leads back/,
      { nats: { prefix: 'actor' } },
    ],
    [
      'a route receives the subject',
      [{ subject: 'a.{identity}' }],
      /leads back .*\(routes\[0\]\)/,
      { routes: [{ subject: 'a.b', ...route }] },
    ],
    [
      'a stream consumes the subject',
      [{ subject: 'a.{identity}' }],
      /leads back .*\(streams\[0\]\)/,
      { streams: [{ stream: 'S', durable: 'd', filter: 'a.>', route }] },
    ],
    ['concurrent calls would change the state', [{ state, reentrant: true }], /\.reentrant cannot be combined with state/],
    ['the state is not JSON', [{ state, contentType: 'application/msgpack' }], /\.contentType must be application\/json/],
    ['the bucket has the schemas', [{ state }], /\.state.bucket is also nats.schemaBucket/, { nats: { schemaBucket: 'B' } }],
    ['a bucket has two TTLs', [{ state }, { kind: 'Hello', state: { ...state, ttl: '1h' } }], /^programs\[1\].state.ttl differs/],
    ['actors of two clusters would share states', [{ state }, { in: 'go', state }], /^programs\[1\].state.bucket programs\[0\] stores/],
    ['a rule for HTTP has headers', [{}], /^access\[0\].headers has no effect/, { access: [{ door: 'http', headers: ['a'] }] }],
  ];
  for (const [what, entries, problem, rest] of cases) {
    it(what, async () => {
      const problems = await problemsOf(entries, rest);
      assert.equal(problems.length, 1, problems.join('\n'));
      assert.match(problems[0]!, problem);
    });
  }
});

it('the section programs accepts other gateways, shared buckets and federation', async () => {
  const entries = [
    { subject: 'grain.Counter.{identity}.{method}', contentType: 'application/protobuf', reentrant: true },
    { in: 'go', state: { bucket: 'B', ttl: '720h' } },
    { kind: 'Hello', state: { bucket: 'B', ttl: '720h' } },
  ];
  assert.deepEqual(
    await problemsOf(entries, { nats: { prefix: 'east' }, federation: [{ kind: 'Hello', from: 'dotnet', to: ['go'] }] }),
    [],
  );
});

it('a program can return a type of the package actor, unless it is one of Proto.Actor', async () => {
  const schemas = [join(folder, 'actor.proto')];
  const returning = (type: string) => {
    writeFileSync(
      schemas[0]!,
      `syntax = "proto3"; package actor; service Counter { rpc End (${type}) returns (${type}); } message ${type} {}`,
    );
    return problemsOf([{}], { schemas });
  };
  assert.deepEqual(await returning('Answer'), []);
  assert.match((await returning('Stop')).join(), /^programs\[0\].kind End returns actor.Stop, a message of Proto.Actor itself/);
});
