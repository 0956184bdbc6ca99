import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { eventually, MemoryDirectory, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { Props } from '../../../../src/member/actor/index.ts';
import { Cluster } from '../../../../src/member/cluster/index.ts';
import { lookupOf } from '../../../../src/member/cluster/placement/lookup-choice.ts';
import { dialects, type LookupName } from '../../../../src/member/dialects/index.ts';
import { startNode } from '../../remote/nodes.ts';

const { csharp } = dialects;
const markerActorId = csharp.lookups['partition-identity']?.markerActorId as string;

/** Starts nodes. `lookup` asks them which lookup they use. Nodes of type `identity` have the actor that marks PartitionIdentity. */
async function ask(t: TestContext, ...kinds: readonly ('identity' | 'other' | 'leaving')[]) {
  const [asking, ...nodes] = await Promise.all([startNode(), ...kinds.map(() => startNode())]);
  t.after(() => Promise.all([asking, ...nodes].map((node) => node.stop())));
  const members = nodes.map(({ system }, i) => {
    const actors = kinds[i] === 'identity' ? [markerActorId, csharp.names.placement] : kinds[i] === 'other' ? [csharp.names.placement] : [];
    for (const id of actors)
      system.root.spawnNamed(
        Props.fromFunction(() => {}),
        id,
      );
    const [host = '', port] = system.address.split(':');
    return { id: system.id, host, port: Number(port), kinds: [] };
  });
  return { members, lookup: () => lookupOf(members, csharp, asking.system), nodes };
}

describe('the identity lookup of other members', () => {
  it('is PartitionIdentity if at least one member has the actor of this lookup, because leaving members stop this actor', async (t) => {
    assert.equal(await (await ask(t, 'other', 'identity')).lookup(), 'partition-identity');
    assert.equal(await (await ask(t, 'other', 'other')).lookup(), 'partition-activator');
  });

  it('is unknown while all members are leaving', async (t) => {
    await assert.rejects((await ask(t, 'leaving')).lookup(), { code: 'UNREACHABLE', message: /these members are leaving/ });
    assert.equal(await (await ask(t, 'leaving', 'other')).lookup(), 'partition-activator');
  });

  it('is unknown while no member replies', async (t) => {
    const { lookup, nodes, members } = await ask(t, 'identity');
    await nodes[0]?.stop();
    await assert.rejects(lookup(), { code: 'UNREACHABLE', message: new RegExp(`no reply from 127.0.0.1:${members[0]?.port}`) });
  });
});

// Regression: when C# members were replaced by members with another lookup, one after the other, the gateway stayed, and no member could start actors.
it('a member leaves when all members with its lookup were replaced', async (t) => {
  const network = new MemoryNetwork({ seed: 1 });
  const directory = new MemoryDirectory(network);
  const evictions: string[] = [];
  const join = async (lookup: LookupName, onEvicted = (_: string) => {}) => {
    const remote = { transport: network.transport() };
    const cluster = new Cluster({ dialect: 'csharp', cluster: 'c', provider: directory.provider, lookup, remote, onEvicted });
    t.after(() => cluster.leave());
    await cluster.join();
    return cluster;
  };
  const gateway = await join('partition-identity', (reason) => void evictions.push(reason));
  const old = await join('partition-identity');
  await eventually(() => gateway.members.length === 2);
  await join('partition-activator');
  await eventually(() => gateway.members.length === 3);
  assert.deepEqual(evictions, []);
  await old.leave();
  await eventually(() => assert.match(String(evictions), /use the identity lookup partition-activator/));
});
