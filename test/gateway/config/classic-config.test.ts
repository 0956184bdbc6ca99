import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { ConfigError } from '../../../src/gateway/config/index.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { findSharedArgument } from '../../../src/gateway/schemas/shared-argument.ts';
import { startGateway } from '../../../src/index.ts';
import { run } from '../../cli/run.ts';
import { startKotlinNode } from '../../interop/kotlin/classic-cluster.ts';

const folder = await mkdtemp(join(tmpdir(), 'protogate-classic-'));
after(() => rm(folder, { recursive: true }));
const protos = join(import.meta.dirname, '../../../proto/demo');
const SHARED = 'hello.Counter: Kotlin nodes cannot distinguish Current and Reset, because both take hello.Empty';

/** Writes a configuration with a Kotlin membership. `keys` are added to it. */
async function write(keys = '', rest = '', address = '127.0.0.1:1'): Promise<string> {
  const file = join(folder, 'gateway.yaml');
  await writeFile(
    file,
    `memberships:
  - { name: kotlin, dialect: classic, cluster: k, listen: "127.0.0.1:0", provider: { static: { members: [{ address: "${address}", kinds: [Counter] }] } }, ${keys} }
  - { name: go, dialect: go, cluster: g, listen: "127.0.0.1:0", provider: { consul: {} } }
${rest}`,
  );
  return file;
}

/** `key: message` of every problem. */
async function problems(keys: string, rest?: string): Promise<string[]> {
  try {
    await loadConfig({ file: await write(keys, rest), env: {} });
    return [];
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems.map(({ key, message }) => `${key}: ${message}`);
  }
}

describe('the configuration of a Kotlin membership', () => {
  const cases: [string, RegExp, string?][] = [
    ['wire: { form: P }', /^memberships\[0\]\.wire\.form: requires dialect go/],
    ['', /^routes\[0\]\.topic: is not supported with dialect classic/, 'subject: a, topic: t, membership: kotlin'],
    ['', /^routes\[0\]\.topic: is not supported with dialect classic/, 'topic: t, subject: a, membership: kotlin'],
    [
      '',
      /^routes\[0\]\.actor: activator is a system actor/,
      'subject: a, actor: { membership: kotlin, address: "k:1", id: activator }, type: a.B',
    ],
  ];
  for (const [keys, message, route] of cases)
    test(`refuses ${keys || route}`, async () => {
      const found = await problems(keys, route && `nats: {}\nroutes: [{ ${route} }]\n`);
      assert.equal(found.length, 1, found.join('\n'));
      assert.match(found[0] ?? '', message);
    });
});

describe('two methods with the same argument type', () => {
  test('are found', () => {
    const schemas = Schemas.load([protos]);
    assert.ok(findSharedArgument(schemas.findService('Counter'))?.message.startsWith(SHARED));
    assert.equal(findSharedArgument(schemas.findService('Hello')), undefined);
    assert.equal(findSharedArgument(undefined), undefined);
  });

  for (const [from, to] of [
    ['kotlin', 'go'],
    ['go', 'kotlin'],
  ])
    test(`are reported by config check if ${from} offers the kind to ${to}`, async () => {
      const rest = (kind: string) => `schemas: ["${protos}"]\nfederation: [{ kind: ${kind}, from: ${from}, to: [${to}] }]\n`;
      const refused = await run(['config', 'check', '-c', await write('', rest('Counter'))]);
      assert.equal(refused.code, 2);
      assert.ok(refused.stderr.includes(`federation[0].kind: ${SHARED}`), refused.stderr);
      assert.equal((await run(['config', 'check', '-c', await write('', rest('Hello'))])).code, 0);
    });

  test('keep the gateway out of the Kotlin cluster if a node hosts the kind', async (t) => {
    const node = await startKotlinNode(t);
    const file = await write('', `schemas: ["${protos}"]\n`, node.address);
    const { config } = await loadConfig({ file, env: {} });
    const dependencies = { logger: silentLogger, signal: AbortSignal.timeout(60_000) };
    const gateway = await startGateway({ ...config, memberships: config.memberships.slice(0, 1) }, dependencies);
    t.after(() => gateway.close());
    assert.ok(gateway.status().memberships['kotlin']?.detail.includes(SHARED));
  });
});
