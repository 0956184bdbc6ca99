// The guarantees for virtual actors in the design document, with its own example: the actor Roger.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage, type PID } from '../../../src/member/actor/index.ts';
import { Cluster } from '../../../src/member/cluster/index.ts';
import { consul } from '../../../src/member/providers/consul/index.ts';
import { ConsulStore } from '../../../src/member/state/index.ts';
import { ConsulProxy } from '../providers/consul-proxy.ts';
import { Counter, readCount, storedTexts } from './counter.ts';

const NAMES = ['Roger', 'Alice', 'Bob', 'Christian', 'Gordana', ...Array.from({ length: 35 }, (_, i) => `Friend ${i}`)];
const LIMIT = { timeoutMs: 60_000 };

interface Node {
  readonly cluster: Cluster;
  /** The proxy between this member and Consul. */
  readonly proxy: ConsulProxy;
}

describe('virtual actors with state, in a cluster of TypeScript members', () => {
  let server: ConsulServer;
  let store: ConsulStore;
  const nodes: Node[] = [];
  const increments = new Map(NAMES.map((name) => [name, 0]));

  const join = async () => {
    const proxy = await ConsulProxy.start(server.url);
    const cluster = new Cluster({
      dialect: 'csharp',
      cluster: 'people',
      // The owner of an identity hosts its activation. With partition-identity, any member can host it.
      lookup: 'partition-activator',
      provider: consul({ url: proxy.url, ttlMs: 5000, requestTimeoutMs: 2000 }),
      kinds: [{ names: 'Person', create: (init) => new Counter(init, { store }) }],
    });
    const node: Node = { cluster, proxy };
    nodes.push(node);
    await cluster.join();
    await eventually(() => nodes.every((other) => other.cluster.members.length === nodes.length), LIMIT);
    return node;
  };
  const increment = async ({ cluster }: Node, name: string) => {
    const answer = await cluster.request(name, 'Person', new EncodedMessage('increment', new Uint8Array()), { timeoutMs: 60_000 });
    const count = readCount(answer, cluster.dialect);
    increments.set(name, increments.get(name)! + 1);
    return count;
  };
  /** The activation of each identity. All members must return the same one. */
  const activations = async (members: readonly Node[]) => {
    const found = new Map<string, PID>();
    for (const name of NAMES) {
      for (const { cluster } of members) {
        // A lookup has one second, as in C#.
        const pid = await eventually(async () => (await cluster.get(name, 'Person')).pid ?? false, LIMIT);
        assert.ok(found.get(name)?.equals(pid) ?? true, `all members return the same ${name}`);
        found.set(name, pid);
      }
    }
    return found;
  };

  before(async () => {
    server = await ConsulServer.start();
    store = new ConsulStore({ url: server.url });
    await join();
    await join();
    await join();
  });
  after(async () => {
    for (const { proxy } of nodes) proxy.fault = () => undefined;
    await Promise.all(nodes.map(({ cluster }) => cluster.leave()));
    await Promise.all(nodes.map(({ proxy }) => proxy.stop()));
    store?.close();
    await server?.stop();
  });

  it('every member finds the same activation of an identity', async () => {
    const found = await activations(nodes);
    const { cluster } = nodes[0]!;
    const owners = cluster.dialect.ownership.selector(cluster.members);
    for (const [name, pid] of found) assert.equal(pid.address, owners.ownerOf(name, 'Person'));
    assert.ok(new Set([...found.values()].map(({ address }) => address)).size > 1);
    for (const [i, name] of NAMES.entries()) assert.equal(await increment(nodes[i % 3]!, name), 1);
  });

  it('a new member takes over only the identities that it owns, with their state', async (t) => {
    const before = await activations(nodes);
    const { cluster: joined } = await join();
    const after = await activations(nodes);
    const owners = joined.dialect.ownership.selector(joined.members);
    const moved = NAMES.filter((name) => !before.get(name)!.equals(after.get(name)!));
    assert.deepEqual(
      moved,
      NAMES.filter((name) => owners.ownerOf(name, 'Person') === joined.address),
    );
    for (const name of moved) assert.equal(after.get(name)?.address, joined.address);
    t.diagnostic(`${moved.length} of ${NAMES.length} names moved`);
    for (const [i, name] of NAMES.entries()) assert.equal(await increment(nodes[i % 4]!, name), 2);
  });

  it('an isolated member stops its actors, and they continue elsewhere with their state', async () => {
    const old = (await activations(nodes)).get('Roger')!;
    const lost = nodes.find(({ cluster }) => cluster.address === old.address)!;
    const others = nodes.filter((node) => node !== lost);
    lost.proxy.fault = () => 'cut';
    lost.proxy.cutAll();
    await eventually(() => others.every(({ cluster }) => cluster.members.length === others.length), LIMIT);
    await eventually(() => lost.cluster.system.registry.get(old) === lost.cluster.system.deadLetters, LIMIT);
    assert.equal(await increment(others[0]!, 'Roger'), 3);
    assert.notEqual((await others[0]!.cluster.get('Roger', 'Person')).pid?.address, old.address);
  });

  it('no acknowledged increment is lost', async () => {
    for (const [identity, count] of increments) {
      assert.deepEqual(await storedTexts(store, { kind: 'Person', identity }), [String(count)], identity);
    }
  });
});
