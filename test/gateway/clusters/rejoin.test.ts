import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { deferred, orAborted } from '../../../src/common/waiting.ts';
import { Rejoin } from '../../../src/gateway/clusters/rejoin.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import type { Cluster } from '../../../src/member/cluster/index.ts';

/** A cluster object that joins when the test says so. */
class FakeCluster {
  readonly outcome = deferred();
  joined = false;
  hasLeft = false;

  async join(signal: AbortSignal): Promise<void> {
    await orAborted(this.outcome.promise, signal);
    this.joined = !this.hasLeft;
  }

  async leave(): Promise<void> {
    this.hasLeft = true;
    this.joined = false;
  }
}

function open(t: TestContext) {
  const clusters: FakeCluster[] = [];
  const events: string[] = [];
  const rejoin = new Rejoin({
    create: () => clusters[clusters.push(new FakeCluster()) - 1] as unknown as Cluster,
    onJoined: () => events.push('joined'),
    onFailure: (error) => events.push(String(error)),
  });
  t.after(() => rejoin.close());
  return { rejoin, clusters, events, started: rejoin.start() };
}

it('joins with a new cluster object after a failure and after an eviction', async (t) => {
  const { rejoin, clusters, events, started } = open(t);
  clusters[0]?.outcome.reject(new Error('no Consul'));
  await eventually(() => assert.deepEqual([rejoin.state, rejoin.problem, clusters[0]?.hasLeft], ['waiting', 'no Consul', true]));
  await eventually(() => assert.deepEqual([rejoin.state, clusters.length], ['joining', 2]));
  clusters[1]?.outcome.resolve();
  await started;
  assert.deepEqual([rejoin.state, events], ['joined', ['Error: no Consul', 'joined']]);
  const evicted = rejoin.cluster;
  rejoin.restart('evicted');
  assert.deepEqual([rejoin.state, rejoin.problem, rejoin.uses(evicted)], ['waiting', 'evicted', false]);
  await eventually(() => assert.deepEqual([rejoin.state, clusters.length], ['joining', 3]));
  assert.deepEqual([rejoin.uses(evicted), rejoin.uses(rejoin.cluster)], [false, true]);
});

it('an eviction during the join does not count as joined', async (t) => {
  const { rejoin, clusters, events } = open(t);
  rejoin.restart('evicted');
  clusters[0]?.outcome.resolve();
  await eventually(() => assert.equal(clusters.length, 2));
  assert.deepEqual([rejoin.state, events], ['joining', []]);
});

it('after close, it does not leave, and does not join again after an eviction', async (t) => {
  const { rejoin, clusters, started } = open(t);
  clusters[0]?.outcome.resolve();
  await started;
  await rejoin.close();
  assert.deepEqual([rejoin.state, clusters[0]?.joined, rejoin.uses(rejoin.cluster)], ['closed', true, true]);
  rejoin.restart('evicted');
  assert.deepEqual([rejoin.state, clusters.length, rejoin.uses(rejoin.cluster)], ['closed', 1, false]);
});
