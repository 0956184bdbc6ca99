import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { MemoryLogger } from '../../member/actor/support.ts';

// Regression: the process exited if a membership could not read its files, such as certificates, when it rejoined.
it('a membership retries if it cannot rejoin after an eviction', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'protogate-rejoining-'));
  const consul = await ConsulServer.start();
  const host = join(folder, 'grains.mjs');
  await writeFile(
    host,
    'export const failures = []; export const kinds = () => { const failure = failures.pop(); if (failure) throw failure; return []; };',
  );
  const membership = {
    name: 'm',
    dialect: 'csharp',
    cluster: 'again',
    role: 'member',
    listen: '127.0.0.1:0',
    provider: { consul: { url: consul.url } },
  };
  const logger = new MemoryLogger();
  const start = async (settings: object) => {
    const file = join(folder, 'gateway.json');
    await writeFile(file, JSON.stringify({ memberships: [membership], ...settings }));
    const { config } = await loadConfig({ file, env: {} });
    return startGateway(config, { logger, signal: new AbortController().signal });
  };
  const [gateway, witness] = [await start({ host }), await start({})];
  await eventually(() => [gateway, witness].every(({ clusters }) => clusters.members().length === 2));
  t.after(async () => {
    await Promise.all([gateway.close(), witness.close()]);
    await consul.stop();
    await rm(folder, { recursive: true });
  });
  const self = () => gateway.clusters.members().find((member) => member.self);
  const { id, address } = self()!;
  const { failures } = (await import(pathToFileURL(host).href)) as { failures: Error[] };
  failures.push(new Error('not now'));
  await fetch(`${consul.url}/v1/agent/service/deregister/again-${id}@${address}`, { method: 'PUT' });
  await eventually(() => gateway.status().ready && self()?.id !== id, { timeoutMs: 60_000 });
  assert.ok(logger.lines.some(({ message }) => message.startsWith('cannot join again yet: ') && message.endsWith('not now')));
});
