import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { Started, Stopped } from '../../../../src/member/actor/index.ts';
import { keepActive } from '../../../../src/member/cluster/activations/always-active.ts';
import type { Cluster, ClusterKind } from '../../../../src/member/cluster/index.ts';
import { go } from '../../../../src/member/dialects/index.ts';
import { openSystem } from '../../actor/support.ts';
import { TestCluster } from '../test-cluster.ts';

it('identities that are always active start without a message, do not stop when idle, and move to other members', async (t) => {
  const active: string[] = [];
  const kind: ClusterKind = {
    names: 'Job',
    alwaysActive: ['a', 'b', 'c', 'd'],
    idleTimeoutMs: 100,
    create: ({ identity, cluster }) => ({
      receive({ message }) {
        if (message instanceof Started) active.push(`${identity} ${cluster.memberId}`);
        if (message instanceof Stopped) active.splice(active.indexOf(`${identity} ${cluster.memberId}`), 1);
      },
    }),
  };
  const testCluster = new TestCluster({ dialect: 'go', kinds: [kind] });
  t.after(() => testCluster.close());
  const identities = () => active.map((each) => each.split(' ')[0]).sort();
  const first = await testCluster.join();
  await eventually(() => assert.deepEqual(identities(), ['a', 'b', 'c', 'd']));
  const second = await testCluster.join();
  const isHome = (each: string) => {
    const [identity, memberId] = each.split(' ') as [string, string];
    return second.ownerOf(identity, 'Job') === (memberId === first.memberId ? first : second).address;
  };
  await eventually(() => active.length === 4 && active.every(isHome));
  const before = [...active];
  // These lookups arrive behind those that the members have started.
  for (const member of [first, second]) for (const identity of identities()) await member.get(identity!, 'Job');
  assert.deepEqual(active, before);
  await first.leave();
  await eventually(() => assert.deepEqual(identities(), ['a', 'b', 'c', 'd']));
});

it('an activation that has ended is replaced at the next check', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const calls: string[] = [];
  const get = async (identity: string, kind: string) => void calls.push(`${kind}/${identity}`);
  const cluster = { dialect: go, joined: true, system: openSystem(t).system, get } as unknown as Cluster;
  const end = keepActive(cluster, [{ names: 'Job', alwaysActive: ['a'], create: () => ({ receive() {} }) }]);
  t.mock.timers.tick(60_000);
  const checks = calls.length;
  assert.ok(checks > 1);
  end();
  t.mock.timers.tick(60_000);
  assert.equal(calls.length, checks);
});
