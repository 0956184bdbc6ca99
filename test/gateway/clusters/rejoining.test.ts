import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

// Regression: the process exited if a membership could not read its files, such as certificates, when it rejoined.
it('a membership retries if it cannot rejoin after an eviction', async (t) => {
  const rig = await Rig.forTest(t);
  const host = join(rig.folder, 'grains.mjs');
  await writeFile(
    host,
    'export const failures = []; export const kinds = () => { const failure = failures.pop(); if (failure) throw failure; return []; };',
  );
  const config = { memberships: [rig.membership('again', { dialect: 'csharp', role: 'member' })], schemas: [] };
  const [gateway, witness] = [await rig.gateway({ ...config, host }), await rig.gateway(config)];
  await eventually(() => [gateway, witness].every(({ clusters }) => clusters.members().length === 2));
  const self = () => gateway.clusters.members().find((member) => member.self);
  const { id, address } = self()!;
  const { failures } = (await import(pathToFileURL(host).href)) as { failures: Error[] };
  failures.push(new Error('not now'));
  await fetch(`${rig.consul.url}/v1/agent/service/deregister/again-${id}@${address}`, { method: 'PUT' });
  await eventually(() => gateway.status().ready && self()?.id !== id, { timeoutMs: 60_000 });
  assert.ok(rig.logger.lines.some(({ message }) => message.startsWith('cannot join again yet: ') && message.endsWith('not now')));
});
