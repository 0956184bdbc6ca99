import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { GrpcTransport } from '../../../src/member/remote/grpc-transport.ts';
import { findOldLibrary } from '../../../src/member/remote/old-library.ts';
import { run } from '../../cli/run.ts';
import { startKotlinNode } from '../../interop/kotlin/classic-cluster.ts';
import { startOldCsharpNode } from '../../member/remote/old-csharp-node.ts';
import { DEMO_SCHEMAS } from '../in-process.ts';
import { Rig } from '../rig.ts';

const servers = await Rig.forFile();

describe('a library that is too old', { concurrency: true }, () => {
  /** Checks /readyz, the error of a call, and the log. */
  async function isNamed(rig: Rig, { addresses }: Awaited<ReturnType<Rig['gateway']>>, words: RegExp): Promise<void> {
    const call = { method: 'POST', body: '{}', headers: { 'Content-Type': 'application/json', 'Grain-Timeout': '300ms' } };
    await eventually(
      async () => {
        const ready = await fetch(`http://${addresses.http}/readyz`);
        assert.match(await ready.text(), words);
        assert.equal(ready.status, 503);
        assert.match(await (await fetch(`http://${addresses.http}/v1/grains/Hello/a/SayHello`, call)).text(), words);
      },
      { timeoutMs: 60_000 },
    );
    assert.ok(rig.logger.lines.some(({ message }) => words.test(message)));
  }
  const config = (membership: object) => ({ memberships: [membership], schemas: [DEMO_SCHEMAS], http: {} });

  it('is named if it appears after the gateway has joined, and by init', async (t) => {
    const rig = servers.sharedWith(t);
    const gateway = await rig.gateway(config(rig.membership('rc2', { dialect: 'csharp', lookup: 'partition-activator', role: 'member' })));
    const { id, port, address } = await startOldCsharpNode(rig);
    const service = { ID: `rc2-${id}@${address}`, Name: 'rc2', Address: '127.0.0.1', Port: port, Tags: ['Hello'], Meta: { id } };
    await fetch(`${rig.consul.url}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
    const words = new RegExp(`${address} uses a library that is too old \\(C# before 1.0.0-rc3\\): update`);
    await isNamed(rig, gateway, words);
    assert.match((await run(['init', '--consul', rig.consul.url, '--out', '-'])).stderr, words);
  });

  it('is named if it has form L, and the gateway is the only other member of a static list', async (t) => {
    const rig = servers.sharedWith(t);
    const members = [{ address: (await startKotlinNode(t)).address, kinds: ['Hello'] }];
    const gateway = await rig.gateway(config(rig.membership('old', { role: 'member', provider: { static: { members } } })));
    await isNamed(rig, gateway, /too old \(C# before 0.27, or Go before 2022-04-17\).* set memberships\[\].dialect to classic/);
  });

  it('is not reported without proof', async (t) => {
    const failing = await startOldCsharpNode(t, false);
    const current = await servers.sharedWith(t).join('current', { dialect: 'csharp' });
    for (const address of [failing.address, current.address, '127.0.0.1:1'])
      assert.equal(await findOldLibrary(new GrpcTransport(), address, true), undefined, address);
  });
});
