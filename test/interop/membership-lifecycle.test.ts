import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, type MemberKind, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { type Actor, EncodedMessage, type PID, Props, Started, Stopped, Terminated } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterKind } from '../../src/member/cluster/index.ts';
import { dialects } from '../../src/member/dialects/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { chooseSome } from '../chosen.ts';
import { elapse } from '../elapse.ts';
import { HELLO_TYPES, hello } from '../member/remote/nodes.ts';
import { HostProcess } from './host-process.ts';

const TIMEOUT = { timeoutMs: 60_000 };
/** Longer than any TTL, and longer than the 20 s without heartbeats after which Go blocks a member. */
const SUSPENDED_MS = 30_000;
const NAMES = Array.from({ length: 20 }, (_, i) => `name-${i}`);
const residentTypes = ['hello.HelloRequest', 'hello.HelloResponse'];

/** Hosts the same kind as HostProcess in this process, and counts the active activations per identity. */
class LocalHost {
  readonly active = new Map<string, number>();

  readonly kind: ClusterKind = {
    names: 'Resident',
    types: residentTypes,
    create: ({ identity, cluster }): Actor => ({
      receive: (ctx) => {
        const { message } = ctx;
        if (message instanceof Started) this.#count(identity, 1);
        if (message instanceof Stopped) this.#count(identity, -1);
        if (!(message instanceof EncodedMessage) || message.typeName !== 'hello.HelloRequest') return;
        const text = Buffer.from(`${identity} of ${cluster.memberId}`);
        ctx.respond(new EncodedMessage('hello.HelloResponse', Buffer.concat([Buffer.from([0x0a, text.length]), text])));
      },
    }),
  };

  #count(identity: string, by: number): void {
    this.active.set(identity, (this.active.get(identity) ?? 0) + by);
  }
}

/** Returns the number of active activations per identity in the host. */
function activeIn(host: HostProcess): ReadonlyMap<string, number> {
  const count = new Map<string, number>();
  for (const { what, identity } of host.events)
    if (what !== 'blocked') count.set(identity, (count.get(identity) ?? 0) + (what === 'created' ? 1 : -1));
  return count;
}

const flagsOf: Record<MemberKind, readonly string[]> = {
  csharp: ['--lookup', 'activator'],
  'go-p': ['--ttl', '15s'],
  'go-p2': ['--ttl', '15s'],
  'go-s': ['--ttl', '15s'],
};
const dialectOf = (kind: MemberKind) => (kind === 'csharp' ? 'csharp' : 'go');

async function memberIdsOf(peer: Peer): Promise<string[]> {
  const { members } = await peer.call<{ members: { id: string }[] }>('members');
  return members.map(({ id }) => id);
}

async function greet(peer: Peer, identity: string): Promise<string> {
  const answer = await peer.call<{ json: { message: string } }>('request', {
    kind: 'Resident',
    identity,
    type: 'hello.HelloRequest',
    json: { name: 'x' },
    raw: true,
    timeoutMs: 15_000,
  });
  return answer.json.message;
}

/** Returns the host of each name, by calls from the peer. Calls are repeated, because a rebalance can take longer than their timeout. */
async function hostsOf(peer: Peer): Promise<ReadonlyMap<string, string>> {
  const hosts = new Map<string, string>();
  for (const name of NAMES) {
    const text = await eventually(() => greet(peer, name), TIMEOUT);
    const [, identity, host] = /^(\S+) of (\S+)$/.exec(text) ?? [];
    assert.equal(identity, name, 'the right actor answers');
    hosts.set(name, host as string);
  }
  return hosts;
}

const goLeftOut = chooseSome(
  1,
  (['go-p', 'go-s'] as const).filter((kind) => !skipWithout(kind)),
);

// Concurrent, because these tests mostly wait for TTLs and for suspended processes.
describe('membership lifecycle', { concurrency: true }, () => {
  for (const kind of ['csharp', 'go-p', 'go-s'] as const) {
    describe(`in a cluster with ${kind}`, { concurrency: 1, skip: skipWithout(kind) || goLeftOut(kind) }, () => {
      const local = new LocalHost();
      let server: ConsulServer;
      let peer: Peer;
      let cluster: Cluster;
      let host: HostProcess;
      const hostOptions = () => ({ dialect: dialectOf(kind), cluster: 'life', consulUrl: server.url }) as const;
      const hostId = () => cluster.members.find(({ port }) => host.address.endsWith(`:${port}`))?.id;
      const waitForAllMembers = () =>
        eventually(async () => (await memberIdsOf(peer)).length === 3 && cluster.members.length === 3, TIMEOUT);
      /** Waits until each name has exactly one activation, in this process or in the host. */
      const waitForOneActivationEach = () =>
        eventually(() => {
          const remote = activeIn(host);
          for (const name of NAMES) assert.equal((local.active.get(name) ?? 0) + (remote.get(name) ?? 0), 1, name);
        }, TIMEOUT);

      before(async () => {
        server = await ConsulServer.start();
        peer = await Peer.start({ kind, cluster: 'life', consulUrl: server.url, kinds: ['Hello'], flags: flagsOf[kind] });
        await peer.ready;
        cluster = new Cluster({
          dialect: dialectOf(kind),
          cluster: 'life',
          provider: consul({ url: server.url }),
          kinds: [local.kind],
          types: HELLO_TYPES,
        });
        await cluster.join();
        host = await HostProcess.start(hostOptions());
        await waitForAllMembers();
      });
      after(async () => {
        await host?.close();
        await cluster?.leave();
        await peer?.stop();
        await server?.stop();
      });

      it('all members have the same member list and the same leader', async () => {
        const consensus = await cluster.consensus(AbortSignal.timeout(60_000));
        assert.equal(consensus.members.length, 3);
        assert.deepEqual([consensus.members.map(({ id }) => id).sort()], [(await memberIdsOf(peer)).sort()]);
        assert.equal(cluster.leader?.id, consensus.members.map(({ id }) => id).sort()[0]);
      });

      it('all members receive a broadcast', async () => {
        const received: string[] = [];
        const unsubscribe = cluster.system.eventStream.subscribe(EncodedMessage, ({ data }) =>
          received.push(Buffer.from(data).toString('utf8', 2)),
        );
        cluster.broadcast(hello('from us'));
        await eventually(() => received.includes('from us'), TIMEOUT);
        // The Go peer has no broadcast command. It can send the message to the event stream actor.
        const message = { type: 'hello.HelloRequest', json: { name: kind } };
        if (kind === 'csharp') await peer.call('broadcast', message);
        else await peer.call('tell', { address: cluster.address, id: 'eventstream', ...message });
        await eventually(() => received.includes(kind), TIMEOUT);
        unsubscribe();
        assert.ok(peer.process.running);
        if (kind !== 'csharp') return;
        // A C# member removes an activation from its PID cache when it receives ActivationTerminated.
        await greet(peer, 'cached');
        const { pid } = await cluster.get('cached', 'Resident');
        assert.notEqual(await peer.call('cached', { kind: 'Resident', identity: 'cached' }), null);
        cluster.broadcast(dialects.csharp.placement.terminated(pid as PID, 'cached', 'Resident'));
        await eventually(async () => (await peer.call('cached', { kind: 'Resident', identity: 'cached' })) === null, TIMEOUT);
      });

      it('a host that is suspended for 30 s is evicted, stops its activations when it resumes, and rejoins with a new id', async (t) => {
        const former = hostId() as string;
        const hosted = [...(await hostsOf(peer))].filter(([, id]) => id === former).map(([name]) => name);
        assert.ok(hosted.length > 0, 'the host has activations');
        const suspended = performance.now();
        host.process.signal('SIGSTOP');
        await eventually(async () => !(await memberIdsOf(peer)).includes(former), TIMEOUT);
        const evictedMs = performance.now() - suspended;
        for (const id of (await hostsOf(peer)).values()) assert.equal(id, cluster.memberId, 'the other host has taken over');
        await elapse(Math.max(0, SUSPENDED_MS - (performance.now() - suspended)), 'the host is frozen');
        const before = host.events.length;
        const resumed = Date.now();
        host.process.signal('SIGCONT');
        await eventually(() => host.errors.some((line) => line.includes('this member was evicted')), TIMEOUT);
        await eventually(() => hosted.every((name) => activeIn(host).get(name) === 0), TIMEOUT);
        const events = host.events.slice(before);
        const overlapMs = Math.max(...events.filter(({ what }) => what === 'stopped').map(({ at }) => at)) - resumed;
        assert.ok(!events.some(({ what, memberId }) => what === 'created' && memberId === former), 'no new activation under the old id');
        await waitForAllMembers();
        assert.notEqual(hostId(), former);
        t.diagnostic(
          `${kind}: evicted after ${Math.round(evictedMs)} ms; ${hosted.length} identities had two activations until ${overlapMs} ms after the host resumed; rejoined after ${Date.now() - resumed} ms`,
        );
        await cluster.consensus(AbortSignal.timeout(60_000));
        const hosts = new Set((await hostsOf(peer)).values());
        assert.deepEqual([...hosts].sort(), [hostId(), cluster.memberId].sort(), 'both hosts have activations again');
        await waitForOneActivationEach();
      });

      it('a host that is killed and restarted on its port gets a new id, its watchers are notified, and calls reach new activations', async () => {
        const former = hostId() as string;
        const [name] = [...(await hostsOf(peer))].find(([, id]) => id === former) as [string, string];
        const { pid } = await cluster.get(name, 'Resident');
        const terminated: Terminated[] = [];
        const watcher = Props.fromFunction((ctx) => {
          if (ctx.message instanceof Started) ctx.watch(pid as PID);
          if (ctx.message instanceof Terminated) terminated.push(ctx.message);
        });
        cluster.system.root.spawn(watcher);
        const port = Number(host.address.split(':')[1]);
        await host.process.kill();
        await host.close();
        host = await HostProcess.start({ ...hostOptions(), port });
        assert.equal(host.address.split(':')[1], String(port));
        await eventually(() => terminated.length === 1 && terminated[0]?.who.equals(pid as PID), TIMEOUT);
        await eventually(async () => {
          const ids = await memberIdsOf(peer);
          return ids.length === 3 && !ids.includes(former);
        }, TIMEOUT);
        await waitForAllMembers();
        const successor = hostId() as string;
        assert.notEqual(successor, former);
        await cluster.consensus(AbortSignal.timeout(60_000));
        for (const id of (await hostsOf(peer)).values()) assert.notEqual(id, former);
        for (const name of NAMES) {
          const answer = (await cluster.request(name, 'Resident', hello('x'), { timeoutMs: 60_000 })) as EncodedMessage;
          assert.ok(!Buffer.from(answer.data).includes(former));
        }
        await waitForOneActivationEach();
      });

      it('a host that stops ends its activations, and other members take over', async (t) => {
        const former = hostId() as string;
        const stopping = performance.now();
        await host.close();
        t.diagnostic(`${kind}: left within ${Math.round(performance.now() - stopping)} ms`);
        assert.ok(
          [...activeIn(host).values()].every((count) => count === 0),
          'every activation has stopped',
        );
        await eventually(async () => !(await memberIdsOf(peer)).includes(former) && cluster.members.length === 2, TIMEOUT);
        await cluster.consensus(AbortSignal.timeout(60_000));
        for (const id of (await hostsOf(peer)).values()) assert.equal(id, cluster.memberId);
        await waitForOneActivationEach();
        assert.ok(peer.process.running);
      });
    });
  }

  const kinds = ['csharp', 'go-p', 'go-s'] as const;
  const leftOut = chooseSome(
    1,
    kinds.filter((kind) => !skipWithout(kind)),
  );
  for (const kind of kinds) {
    describe(`while Consul restarts, in a cluster with ${kind}`, { concurrency: 1, skip: skipWithout(kind) || leftOut(kind) }, () => {
      const ttl = kind === 'csharp' ? ['--lookup', 'activator', '--consul-ttl', '40000'] : ['--ttl', '40s'];

      for (const persistent of [true, false]) {
        it(`the member list does not change if Consul ${persistent ? 'keeps' : 'loses'} its data`, async () => {
          const server = await ConsulServer.start({ persistent });
          const peer = await Peer.start({ kind, cluster: 'restarts', consulUrl: server.url, kinds: ['Hello'], flags: ttl });
          const local = new LocalHost();
          const join = async () => {
            const cluster = new Cluster({
              dialect: dialectOf(kind),
              cluster: 'restarts',
              provider: consul({ url: server.url, ttlMs: 40_000 }),
              kinds: [local.kind],
              types: HELLO_TYPES,
            });
            await cluster.join();
            return cluster;
          };
          const clusters: Cluster[] = [];
          try {
            await peer.ready;
            clusters.push(await join());
            const [ours] = clusters as [Cluster];
            await eventually(async () => (await memberIdsOf(peer)).length === 2 && ours.members.length === 2, TIMEOUT);
            await ours.consensus(AbortSignal.timeout(60_000));
            const sizes = new Set<number>();
            ours.system.eventStream.subscribeIf(
              (event): event is { members: readonly unknown[] } => event === ours.topology,
              ({ members }) => sizes.add(members.length),
            );
            await server.restart();
            for (let i = 0; i < 10; i++) {
              await hostsOf(peer);
              await ours.request('there', 'Hello', hello('x'), TIMEOUT);
              assert.equal((await memberIdsOf(peer)).length, 2);
              await elapse(500, 'the pace of the load');
            }
            assert.ok(ours.joined);
            assert.deepEqual([...sizes], [], 'the member list never changed');
            if (!persistent) return;
            // All members are still registered, so a new member and the others find each other.
            clusters.push(await join());
            await eventually(async () => (await memberIdsOf(peer)).length === 3, TIMEOUT);
            for (const cluster of clusters) await eventually(() => cluster.members.length === 3, TIMEOUT);
          } finally {
            await Promise.all(clusters.map((cluster) => cluster.leave()));
            await peer.stop();
            await server.stop();
          }
        });
      }
    });
  }
});
