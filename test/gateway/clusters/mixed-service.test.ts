import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Cluster, consul, type LookupName, loadConfig, startGateway } from '../../../src/index.ts';
import { ConsulServer } from '../../../src/kit/testkit/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

/** Starts a gateway with a C# and a Go membership in the Consul service `shop`. @param lookup lookup of an existing C# member; default: none */
async function start(t: TestContext, lookup?: LookupName) {
  const [server, folder] = await Promise.all([ConsulServer.start(), mkdtemp(join(tmpdir(), 'protogate-mixed-'))]);
  const provider = { consul: { url: server.url } };
  const members =
    lookup === undefined ? [] : [new Cluster({ dialect: 'csharp', cluster: 'shop', lookup, provider: consul({ url: server.url }) })];
  const file = join(folder, 'gateway.json');
  const memberships = ['go', 'csharp'].map((dialect) => ({
    name: dialect,
    dialect,
    cluster: 'shop',
    role: 'member',
    listen: '127.0.0.1:0',
    provider,
  }));
  await writeFile(file, JSON.stringify({ memberships }));
  t.after(async () => {
    await Promise.all(members.map((member) => member.leave()));
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  });
  for (const member of members) await member.join();
  const { config } = await loadConfig({ file, env: {} });
  const gateway = await startGateway(config, { logger: recordingLogger(), signal: AbortSignal.timeout(60_000) });
  const { memberships: statuses } = gateway.status();
  await gateway.close();
  return statuses;
}

for (const [others, lookup] of [['there are no other members'], ['all C# members use PartitionActivator', 'partition-activator']] as const)
  test(`a gateway joins with a C# and a Go membership in one Consul service if ${others}`, async (t) => {
    const { csharp, go } = await start(t, lookup);
    assert.deepEqual([csharp?.ready, go?.ready], [true, true]);
  });

// C# members with PartitionIdentity would stop activating actors if a Go member were in their member list.
test('a gateway joins only with its C# membership if C# members use PartitionIdentity', async (t) => {
  const { csharp, go } = await start(t, 'partition-identity');
  assert.deepEqual([csharp?.ready, go?.ready], [true, false]);
  assert.match(go?.detail ?? '', /the members of shop use the dialect csharp/);
});
