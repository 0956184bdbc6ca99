// @slow

import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type Actor, type Context, EncodedMessage, PID, Started, Stopped } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterInit, type Member, type ProviderFactory, type ProviderStart } from '../../../../src/member/cluster/index.ts';
import { names } from '../../../../src/member/dialects/csharp/names.ts';
import { activationRequest } from '../../../../src/member/dialects/csharp/partition-identity/messages.ts';
import { elapse } from '../../../elapse.ts';

/** A cluster in this process. Its provider is a list in memory that notifies all members of each change. */
class TestCluster {
  readonly clusters: Cluster[] = [];
  readonly #crashed: Cluster[] = [];
  readonly active = new Map<string, number>();
  maxActive = 0;
  readonly #members = new Map<string, Member>();
  readonly #watchers = new Map<string, ProviderStart['onMembers']>();

  readonly #provider: ProviderFactory = () => {
    let id = '';
    return {
      startMember: async ({ self, onMembers }) => {
        id = self.id;
        this.#members.set(id, self);
        this.#watchers.set(id, onMembers);
        this.#publish();
      },
      deregister: async () => this.#remove(id),
      close: async () => void this.#watchers.delete(id),
    };
  };

  async join(...kinds: string[]): Promise<Cluster> {
    const cluster = new Cluster({
      dialect: 'csharp',
      cluster: 'test',
      lookup: 'partition-identity',
      provider: this.#provider,
      kinds: kinds.map((name) => ({ names: name, create: (init) => new LocatorActor(init, this) })),
    });
    this.clusters.push(cluster);
    await cluster.join();
    return cluster;
  }

  /** Simulates a crash. The other members are notified only by the provider. */
  async crash(cluster: Cluster): Promise<void> {
    this.#crashed.push(...this.clusters.splice(this.clusters.indexOf(cluster), 1));
    this.#watchers.delete(cluster.memberId);
    await cluster.remote.shutdown();
    await cluster.system.shutdown();
    this.#remove(cluster.memberId);
  }

  async close(): Promise<void> {
    await Promise.all([...this.clusters, ...this.#crashed].map((cluster) => cluster.leave()));
  }

  #remove(id: string): void {
    this.#members.delete(id);
    this.#publish();
  }

  #publish(): void {
    for (const onMembers of this.#watchers.values()) onMembers([...this.#members.values()]);
  }
}

/** Counts the activations of its identity and replies with its identity and address. The kind `Slow` takes three seconds to start. */
class LocatorActor implements Actor {
  readonly #init: ClusterInit;
  readonly #cluster: TestCluster;

  constructor(init: ClusterInit, testCluster: TestCluster) {
    this.#init = init;
    this.#cluster = testCluster;
  }

  receive(ctx: Context): void | Promise<void> {
    const { identity, kind, cluster } = this.#init;
    if (ctx.message instanceof Started) {
      this.#count(1);
      if (kind === 'Slow') return elapse(3000, 'an actor that starts slowly');
    } else if (ctx.message instanceof Stopped) this.#count(-1);
    else if (ctx.message instanceof EncodedMessage)
      ctx.respond(new EncodedMessage('test.Name', Buffer.from(`${identity} at ${cluster.address}`)));
  }

  #count(by: number): void {
    const count = (this.#cluster.active.get(this.#init.identity) ?? 0) + by;
    this.#cluster.active.set(this.#init.identity, count);
    this.#cluster.maxActive = Math.max(this.#cluster.maxActive, count);
  }
}

async function call(cluster: Cluster, identity: string): Promise<string> {
  const question = new EncodedMessage('test.Locate', new Uint8Array());
  const answer = await cluster.request(identity, 'Locator', question, { timeoutMs: 30_000 });
  return Buffer.from((answer as EncodedMessage).data).toString();
}

describe('members with PartitionIdentity', () => {
  const testCluster = new TestCluster();
  after(() => testCluster.close());
  const identities = Array.from({ length: 200 }, (_, i) => `actor-${i}`);
  const callAll = (cluster: Cluster) => Promise.all(identities.map((identity) => call(cluster, identity)));

  it('create one activation per identity for all callers, and distribute the activations over the hosts', async () => {
    await testCluster.join('Locator');
    await testCluster.join('Locator');
    await testCluster.join();
    const [first, ...others] = await Promise.all(testCluster.clusters.map(callAll));
    for (const answers of others) assert.deepEqual(answers, first);
    assert.deepEqual([testCluster.maxActive, testCluster.active.size], [1, 200]);
    const hosts = new Set(first!.map((answer) => answer.split(' at ')[1]));
    assert.deepEqual(
      [...hosts].sort(),
      testCluster.clusters
        .slice(0, 2)
        .map(({ address }) => address)
        .sort(),
    );
  });

  it('keep activations in place when members join and leave', async () => {
    const before = await callAll(testCluster.clusters[2]!);
    const guest = await testCluster.join('Locator');
    assert.deepEqual(await callAll(guest), before);
    await guest.leave();
    testCluster.clusters.pop();
    await eventually(() => testCluster.clusters.every(({ members }) => members.length === 3));
    assert.deepEqual(await callAll(testCluster.clusters[2]!), before);
    assert.equal(testCluster.maxActive, 1);
  });

  it('recreate activations when their host crashes or when they stop', async () => {
    const [lost, host, caller] = testCluster.clusters as [Cluster, Cluster, Cluster];
    await testCluster.crash(lost);
    // The activations of the crashed member are lost.
    for (const identity of identities) if (!(await isHostedBy(host, identity))) testCluster.active.set(identity, 0);
    await eventually(() => testCluster.clusters.every(({ members }) => members.length === 2));
    for (const answer of await callAll(caller)) assert.match(answer, new RegExp(` at ${host.address}$`));
    assert.equal(testCluster.maxActive, 1);

    const { pid } = await caller.get('actor-7', 'Locator');
    assert.ok(pid !== undefined);
    await host.system.root.poisonAsync(pid);
    await call(caller, 'actor-7');
    assert.notEqual(String((await caller.get('actor-7', 'Locator')).pid), String(pid));
    assert.equal(testCluster.active.get('actor-7'), 1);
  });

  it('return the location of an activation before its actor has started', async () => {
    const slow = await testCluster.join('Slow');
    await eventually(() => testCluster.clusters.every(({ members }) => members.length === 3));
    // As soon as a new identity replies, the rebalance has finished.
    await call(slow, 'actor-new');
    const started = performance.now();
    const { pid } = await slow.get('slow-actor', 'Slow');
    assert.equal(pid?.address, slow.address);
    assert.ok(performance.now() - started < 2500, 'before it has started');
  });
});

describe('a second activation with PartitionIdentity', () => {
  const testCluster = new TestCluster();
  after(() => testCluster.close());

  it('gets no calls, not even from its own member', async () => {
    const [host, other] = [await testCluster.join('Locator'), await testCluster.join('Locator')];
    const identities = Array.from({ length: 20 }, (_, i) => `actor-${i}`);
    for (const identity of identities) await call(host, identity);
    const known = identities.filter((identity) => host.ownerOf(identity, 'Locator') === host.address);
    for (const identity of known) {
      const first = await call(host, identity);
      const second = first.endsWith(host.address) ? other : host;
      // A directory sends this, and loses the reply.
      const request = activationRequest(identity, 'Locator', host.topology.hash);
      await host.root.requestAsync(new PID(second.address, names.placement), request);
      assert.equal(await call(second, identity), first);
    }
    assert.equal(testCluster.maxActive, 2);
  });
});

async function isHostedBy(host: Cluster, identity: string): Promise<boolean> {
  return (await call(host, identity)).endsWith(host.address);
}
