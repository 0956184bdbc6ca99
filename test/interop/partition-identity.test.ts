import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { type Actor, type Context, EncodedMessage, Stopped } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterInit, type ClusterKind, type ClusterOptions } from '../../src/member/cluster/index.ts';
import { MemberRing } from '../../src/member/hashing/member-ring.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { chooseSome } from '../chosen.ts';
import { elapse } from '../elapse.ts';
import { HostProcess } from './host-process.ts';

const TIMEOUT = { timeoutMs: 60_000 };

/** Counts the active activations per identity, and their maximum at any time. */
class ActivationCounter {
  readonly active = new Map<string, number>();
  maxActive = 0;

  readonly kind: ClusterKind = { names: 'TsGreeter', create: (init) => new Greeter(init, this) };

  changed(identity: string, by: number): void {
    const count = (this.active.get(identity) ?? 0) + by;
    this.active.set(identity, count);
    this.maxActive = Math.max(this.maxActive, count);
  }
}

class Greeter implements Actor {
  readonly #init: ClusterInit;
  readonly #counter: ActivationCounter;

  constructor(init: ClusterInit, counter: ActivationCounter) {
    this.#init = init;
    this.#counter = counter;
    counter.changed(init.identity, 1);
  }

  receive(ctx: Context): void {
    const { message } = ctx;
    if (message instanceof Stopped) this.#counter.changed(this.#init.identity, -1);
    if (message instanceof EncodedMessage && message.typeName === 'hello.HelloRequest')
      ctx.respond(text('hello.HelloResponse', `${this.#init.identity} of ${this.#init.cluster.memberId}`));
  }
}

function text(typeName: string, value: string): EncodedMessage {
  const bytes = Buffer.from(value);
  return new EncodedMessage(typeName, Buffer.concat([Buffer.from([0x0a, bytes.length]), bytes]));
}

const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

/** A cluster of C# members with their default lookup, and protogate members. */
class ClusterFixture {
  readonly counter = new ActivationCounter();
  readonly peers: Peer[] = [];
  readonly clusters: Cluster[] = [];
  readonly #flags: readonly string[];
  #server: ConsulServer | undefined;

  constructor(...flags: readonly string[]) {
    this.#flags = ['--lookup', 'identity', ...flags];
  }

  async open(peers: number): Promise<void> {
    this.#server = await ConsulServer.start();
    await Promise.all(Array.from({ length: peers }, () => this.addPeer()));
    // If C# members receive requests before they agree on the member list, the requests can time out (seen on a busy machine).
    await this.waitForConsensus();
  }

  async close(): Promise<void> {
    await Promise.all(this.clusters.map((cluster) => cluster.leave()));
    await Promise.all(this.peers.map((peer) => peer.stop()));
    await this.#server?.stop();
  }

  async addPeer(): Promise<Peer> {
    const peer = await Peer.start({
      kind: 'csharp',
      cluster: 'identity',
      consulUrl: this.url,
      kinds: ['Hello', 'Counter'],
      flags: this.#flags,
    });
    this.peers.push(peer);
    await peer.ready;
    return peer;
  }

  addCluster(...kinds: ClusterKind[]): Promise<Cluster> {
    return this.join({ kinds });
  }

  async join(options: Pick<ClusterOptions, 'kinds' | 'memberStrategy'>): Promise<Cluster> {
    const cluster = new Cluster({
      ...options,
      dialect: 'csharp',
      cluster: 'identity',
      lookup: 'partition-identity',
      provider: consul({ url: this.url }),
    });
    this.clusters.push(cluster);
    await cluster.join();
    return cluster;
  }

  /** Waits until all members have the same list. */
  async waitForConsensus(): Promise<void> {
    const live = this.peers.filter((peer) => peer.process.running);
    const members = live.length + this.clusters.filter(({ joined }) => joined).length;
    await eventually(() => this.clusters.every((cluster) => !cluster.joined || cluster.members.length === members), TIMEOUT);
    for (const peer of live) {
      await eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === members, TIMEOUT);
      await eventually(async () => (await this.state(peer)).topologyConsensus.reached, TIMEOUT);
    }
  }

  state(peer: Peer) {
    return peer.call<{ topologyConsensus: { reached: boolean }; blocked: string[]; actors: Record<string, number> }>('state');
  }

  /** Number of activations of a C# kind on all C# members. */
  async actors(kind: string): Promise<number> {
    const states = await Promise.all(this.peers.filter((peer) => peer.process.running).map((peer) => this.state(peer)));
    return states.reduce((sum, { actors }) => sum + (actors[kind] ?? 0), 0);
  }

  get url(): string {
    assert.ok(this.#server);
    return this.#server.url;
  }
}

/**
 * The lookup of a C# member fails after 5 s, whatever timeout the caller has. On a busy machine, a rebalance may take that long, so the
 * request is repeated.
 */
async function requestFromPeer(peer: Peer, kind: string, identity: string, attempts = 4): Promise<string> {
  const fields = { kind, identity, type: 'hello.HelloRequest', json: { name: identity }, raw: true, timeoutMs: 40_000 };
  try {
    return (await peer.call<{ json: { message: string } }>('request', fields, 60_000)).json.message;
  } catch (error) {
    if (attempts === 1 || !/TimeoutException/.test(String(error))) throw error;
    return requestFromPeer(peer, kind, identity, attempts - 1);
  }
}

async function incrementFromPeer(peer: Peer, identity: string): Promise<number> {
  const fields = { kind: 'Counter', identity, type: 'hello.Add', json: { delta: 1 }, timeoutMs: 40_000 };
  return Number((await peer.call<{ json: { value?: number } }>('request', fields, 60_000)).json.value ?? 0);
}

async function request(cluster: Cluster, kind: string, identity: string): Promise<string> {
  const answer = await cluster.request(identity, kind, text('hello.HelloRequest', identity), { timeoutMs: 40_000 });
  assert.ok(answer instanceof EncodedMessage);
  return Buffer.from(answer.data).toString('utf8', 2);
}

describe('C# members with their default lookup, PartitionIdentity', { skip: skipWithout('csharp') }, () => {
  const fixture = new ClusterFixture();
  before(() => fixture.open(2));
  after(() => fixture.close());

  it('calls keep working when our member without kinds joins and becomes the directory of some identities', async () => {
    const gateway = await fixture.addCluster();
    const identities = names('early', 60);
    // Call now, while the members hand over their identities.
    for (const [i, identity] of identities.entries())
      assert.equal(await requestFromPeer(fixture.peers[i % 2]!, 'Hello', identity), `Hello ${identity} from csharp`);
    await fixture.waitForConsensus();
    for (const identity of names('later', 60))
      assert.equal(await requestFromPeer(fixture.peers[0]!, 'Hello', identity), `Hello ${identity} from csharp`);
    const ring = new MemberRing(gateway.members);
    assert.ok(names('later', 60).some((identity) => ring.ownerOf(identity) === gateway.address));
    assert.equal(await fixture.actors('Hello'), 120);
  });

  it('C# members call 100 identities of our kind, with one activation each', async () => {
    await fixture.addCluster(fixture.counter.kind);
    await fixture.waitForConsensus();
    const identities = names('ts', 100);
    for (const peer of fixture.peers) {
      const answers = await Promise.all(identities.map((identity) => requestFromPeer(peer, 'TsGreeter', identity)));
      assert.deepEqual(
        answers,
        identities.map((identity) => `${identity} of ${fixture.clusters[1]!.memberId}`),
      );
    }
    for (const identity of identities) assert.equal(fixture.counter.active.get(identity), 1);
  });

  it('our members call 100 identities of a C# kind, and reuse existing activations', async () => {
    for (const cluster of fixture.clusters) {
      const answers = await Promise.all(names('cs', 100).map((identity) => request(cluster, 'Hello', identity)));
      assert.deepEqual(
        answers,
        names('cs', 100).map((identity) => `Hello ${identity} from csharp`),
      );
    }
    assert.equal(await fixture.actors('Hello'), 220);
    await assert.rejects(fixture.clusters[0]!.request('x', 'Nobody', text('hello.HelloRequest', 'x')), { code: 'NO_SUCH_KIND' });
  });

  it('activations stay where they are when members join and leave', async () => {
    const counters = names('counter', 40);
    for (const identity of counters) assert.equal(await incrementFromPeer(fixture.peers[0]!, identity), 1);
    const places = new Map<string, string>();
    for (const identity of names('ts', 100)) places.set(identity, String((await fixture.clusters[0]!.get(identity, 'TsGreeter')).pid));

    const third = await fixture.addPeer();
    await fixture.waitForConsensus();
    for (const identity of counters) assert.equal(await incrementFromPeer(third, identity), 2);
    const second = await fixture.addCluster(fixture.counter.kind);
    await fixture.waitForConsensus();
    for (const identity of counters) assert.equal(await incrementFromPeer(third, identity), 3);
    for (const [identity, place] of places) assert.equal(String((await second.get(identity, 'TsGreeter')).pid), place);
    const hosts = new Set<string>();
    for (const identity of names('spread', 40)) hosts.add((await requestFromPeer(third, 'TsGreeter', identity)).split(' of ')[1]!);
    assert.equal(hosts.size, 2, 'both hosts have activations');

    await third.stop();
    await fixture.waitForConsensus();
    for (const identity of counters) assert.equal(await incrementFromPeer(fixture.peers[1]!, identity), 4);
    assert.equal(fixture.counter.maxActive, 1);
  });

  it('all identities recover with one activation each after our host left and a C# member was killed', async () => {
    const identities = [...names('ts', 100), ...names('spread', 40)];
    await fixture.clusters.pop()!.leave();
    await Promise.all(identities.map((identity) => requestFromPeer(fixture.peers[0]!, 'TsGreeter', identity)));
    await fixture.waitForConsensus();
    const doomed = await fixture.addPeer();
    await fixture.waitForConsensus();
    for (const identity of names('doomed', 60)) await requestFromPeer(doomed, 'Hello', identity);
    await doomed.kill9();
    const all = [...names('doomed', 60).map((identity) => ['Hello', identity]), ...identities.map((identity) => ['TsGreeter', identity])];
    await eventually(async () => {
      for (const [kind, identity] of all as [string, string][]) {
        assert.match(await requestFromPeer(fixture.peers[0]!, kind, identity), new RegExp(identity));
        assert.match(await request(fixture.clusters[0]!, kind, identity), new RegExp(identity));
      }
      return true;
    }, TIMEOUT);
    await fixture.waitForConsensus();
    assert.equal(fixture.counter.maxActive, 1);
    for (const identity of identities) assert.equal(fixture.counter.active.get(identity), 1);
  });

  it('no C# actor loses its state when a host is frozen, evicted and back', async (t) => {
    const host = await HostProcess.start({ dialect: 'csharp', cluster: 'identity', consulUrl: fixture.url, memberTtl: '3s' });
    t.after(() => host.close());
    const [peer, other] = fixture.peers as [Peer, Peer];
    const hostId = async () => {
      const { members } = await peer.call<{ members: { id: string; port: number }[] }>('members');
      return members.find(({ port }) => host.address.endsWith(`:${port}`))?.id;
    };
    const former = await eventually(async () => (await hostId()) ?? false, TIMEOUT);
    // As soon as new identities get replies, the directories are complete.
    for (const identity of names('before-freeze', 20)) await incrementFromPeer(peer, identity);

    const sums = new Map<string, number>();
    const increment = async (identity: string, i: number) => {
      const sum = await incrementFromPeer(i % 2 === 0 ? peer : other, identity);
      const expected = (sums.get(identity) ?? 0) + 1;
      sums.set(identity, expected);
      // A call without a reply may have been handled too.
      assert.ok(sum >= expected, `${identity} has lost its state: ${sum} instead of ${expected}`);
    };
    const identities = names('frozen', 160);
    const first: Promise<void>[] = [];
    host.process.signal('SIGSTOP');
    for (const [i, identity] of identities.entries()) {
      // The lookup of a C# member fails after 5 s.
      first.push(increment(identity, i).catch((error) => assert.match(String(error), /TimeoutException/)));
      await elapse(30, 'the pace of the load');
    }
    host.process.signal('SIGCONT');
    await Promise.all(first);
    await Promise.all(identities.map(increment));
    await eventually(async () => ![undefined, former].includes(await hostId()), TIMEOUT);
    for (const identity of names('after-freeze', 20)) await incrementFromPeer(peer, identity);
    await Promise.all(identities.map(increment));
  });

  it('the C# members have not blocked us and logged no error about us', async () => {
    const ours = fixture.clusters.flatMap(({ memberId, address }) => [memberId, address]);
    await fixture.waitForConsensus();
    for (const peer of fixture.peers.slice(0, 2)) {
      const { topologyConsensus, blocked } = await fixture.state(peer);
      assert.ok(topologyConsensus.reached);
      assert.deepEqual(
        blocked.filter((id) => ours.includes(id)),
        [],
      );
      // Ignore warnings: on a busy machine, gossip replies are sometimes late.
      assert.deepEqual(
        peer.errorLines.filter((line) => ours.some((name) => line.includes(name)) || /duplicate activations/.test(line)),
        [],
      );
    }
  });
});

const HANDOVERS = ['--mode push', '--send delta --chunk 7'];
const leftOut = chooseSome(1, HANDOVERS);

for (const flags of HANDOVERS) {
  describe(`C# members with PartitionIdentity, ${flags}`, { skip: skipWithout('csharp') || leftOut(flags) }, () => {
    let fixture: ClusterFixture;
    // Two new C# members in push mode once activated nothing for 20 s, without any member of ours. Such a cluster is started again.
    before(async () => {
      for (let attempts = 1; ; attempts++) {
        fixture = new ClusterFixture(...flags.split(' '));
        await fixture.open(2);
        try {
          for (const identity of names('before', 30)) await requestFromPeer(fixture.peers[0]!, 'Hello', identity);
          return;
        } catch (error) {
          if (attempts === 3) throw error;
          await fixture.close();
        }
      }
    });
    after(() => fixture.close());

    it('activate actors without errors when our member joins', async () => {
      const cluster = await fixture.addCluster(fixture.counter.kind);
      await fixture.waitForConsensus();
      for (const identity of names('ts', 40)) await requestFromPeer(fixture.peers[1]!, 'TsGreeter', identity);
      for (const identity of names('before', 30)) assert.match(await request(cluster, 'Hello', identity), /from csharp/);
      assert.equal(await fixture.actors('Hello'), 30, 'existing activations are reused');
      const third = await fixture.addPeer();
      await fixture.waitForConsensus();
      for (const identity of [...names('ts', 40), ...names('new', 40)]) await requestFromPeer(third, 'TsGreeter', identity);
      assert.equal(fixture.counter.maxActive, 1);
      for (const peer of fixture.peers) assert.deepEqual(peer.errorLines, []);
    });
  });
}

describe('C# members and ours with the local-affinity strategy', { skip: skipWithout('csharp') }, () => {
  const fixture = new ClusterFixture('--strategy', 'affinity');
  before(() => fixture.open(2));
  after(() => fixture.close());

  it('activate an actor on the member that calls it first', async () => {
    const ours = await fixture.join({
      kinds: [fixture.counter.kind],
      memberStrategy: (kind) => (['Hello', 'TsGreeter'].includes(kind) ? 'local-affinity' : 'round-robin'),
    });
    await fixture.waitForConsensus();
    const ring = new MemberRing(ours.members);
    const identities = names('near', 60);
    assert.ok(identities.some((identity) => ring.ownerOf(identity) === ours.address));
    assert.ok(identities.some((identity) => ring.ownerOf(identity) !== ours.address));
    for (const [i, identity] of identities.entries()) {
      const peer = fixture.peers[i % 2] as Peer;
      const { address } = await peer.call<{ address: string }>('where', { kind: 'Hello', identity }, 60_000);
      if (ring.ownerOf(identity) === ours.address) assert.equal(address, (await peer.ready).address);
    }
    for (const identity of names('ours', 30)) assert.match(await request(ours, 'TsGreeter', identity), new RegExp(ours.memberId));
  });
});
