import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { DoctorReport } from '../../../src/gateway/doctor/check.ts';
import type { RunningGateway } from '../../../src/index.ts';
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

it('a gateway names the work that it takes over, and uses no fallback topics after it has joined again', async (t) => {
  const rig = await Rig.forTest(t);
  const config = { http: {}, nats: {}, routes: [{ subject: 'news', topic: 'news', type: 'hello.Add' }] };
  const start = (settings: object) =>
    rig.gateway({ ...config, host: 'demo/host.ts', memberships: [rig.membership('m', { dialect: 'csharp', ...settings })] });
  const findingsOf = async ({ addresses }: RunningGateway) => {
    const { checks } = (await (await fetch(`http://${addresses.http}/v1/doctor`)).json()) as DoctorReport;
    return checks
      .flatMap(({ code, title, status }) => (code === 'PG309' ? (status === 'info' ? title : `${status}: ${title}`) : []))
      .join('\n');
  };
  const gateway = await start({});
  assert.match(await findingsOf(gateway), /^warning: no member hosts topics, so this gateway uses fallback topics/);

  // To other members, these two look like C# members.
  const hosts = [await start({ hostTopics: true }), await start({ hostTopics: true })] as const;
  await eventually(() => [gateway, ...hosts].every(({ clusters }) => clusters.members().length === 3));
  assert.match(await findingsOf(gateway), /^.*by round-robin.*\n.*share of the actors of .*hello\..*\n.*consensus.*\n?$/);
  assert.match(await findingsOf(hosts[0]), /^this gateway hosts a share of the topics/);
  assert.equal((await rig.request('news'))['code'], undefined);

  // A member that is alone is not evicted.
  await rig.join('m', { dialect: 'csharp' });
  await Promise.all(hosts.map((host) => host.close()));
  await eventually(() => gateway.clusters.members().length === 2);
  const self = () => gateway.clusters.members().find((member) => member.self);
  const { id, address } = self()!;
  await fetch(`${rig.consul.url}/v1/agent/service/deregister/m-${id}@${address}`, { method: 'PUT' });
  await eventually(() => gateway.status().ready && self()?.id !== id, { timeoutMs: 60_000 });
  assert.equal((await rig.request('news'))['code'], 'NO_SUCH_KIND');
});
