// @slow

import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { ProtogateError } from '../../../../src/common/errors.ts';
import { eventually, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../../src/member/actor/index.ts';
import { addressOf, Cluster, type ClusterOptions, type Member, type ProviderFactory } from '../../../../src/member/cluster/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import { elapse } from '../../../elapse.ts';

const TIMEOUT = { timeoutMs: 60_000 };
const text = new EncodedMessage('test.Text', Buffer.from('hello'));
const identities = Array.from({ length: 24 }, (_, i) => `name-${i}`);

/** Two members that share a list, as with Consul, and a gateway that finds them through a list of its own. */
class TestMembers {
  readonly #network = new MemoryNetwork();
  readonly #listed: Member[] = [];
  readonly #watchers = new Set<(members: readonly Member[]) => void>();
  /** The number of activations of each identity. */
  readonly activations = new Map<string, number>();
  readonly evictions: string[] = [];
  readonly #t: TestContext;

  constructor(t: TestContext) {
    this.#t = t;
  }

  create(options: Pick<ClusterOptions, 'provider' | 'remote' | 'checkMembers'>): Cluster {
    const cluster = new Cluster({
      dialect: 'csharp',
      cluster: 'test',
      lookup: 'partition-identity',
      types: ['test.Text'],
      onEvicted: (reason) => void this.evictions.push(reason),
      ...options,
      kinds: [
        {
          names: 'Echo',
          create: ({ identity }) => {
            this.activations.set(identity, (this.activations.get(identity) ?? 0) + 1);
            return { receive: (ctx) => void (ctx.sender && ctx.respond(text)) };
          },
        },
      ],
      remote: { transport: this.#network.transport(), ...options.remote },
    });
    this.#t.after(() => cluster.leave());
    return cluster;
  }

  async join(port: number): Promise<Cluster> {
    const provider: ProviderFactory = () => ({
      startMember: async ({ self, onMembers }) => {
        this.#watchers.add(onMembers);
        this.list(self);
      },
      deregister: async () => {},
      close: async () => {},
    });
    const cluster = this.create({ provider, remote: { host: 'member', port } });
    await cluster.join();
    return cluster;
  }

  list(member: Member): void {
    this.#listed.push(member);
    for (const onMembers of this.#watchers) onMembers([...this.#listed]);
  }
}

describe('a member with a static list', { concurrency: true }, () => {
  const provider = fixed({ members: ['member:1', 'member:2'].map((address) => ({ address, kinds: ['Echo'] })), refreshMs: 50 });

  it('hosts actors only while the other members list it', async (t) => {
    const members = new TestMembers(t);
    const others = [await members.join(1), await members.join(2)];
    const gateway = members.create({ provider });
    await gateway.join();
    for (const cluster of [gateway, ...others]) for (const identity of identities) await cluster.request(identity, 'Echo', text);
    assert.deepEqual(
      [...members.activations.values()].filter((count) => count > 1),
      [],
    );
    assert.ok(gateway.joined);
    assert.match(gateway.obstacle ?? '', new RegExp(`member:1, member:2 do not list ${gateway.address}`));
    const { id, host, port, kinds } = {
      ...others[0]!.members[0]!,
      id: gateway.memberId,
      host: '127.0.0.1',
      port: Number(gateway.address.split(':')[1]),
    };
    members.list({ id, host, port, kinds });
    await eventually(() => assert.deepEqual(gateway.members.map(addressOf).sort(), [gateway.address, 'member:1', 'member:2']), TIMEOUT);
    assert.equal(gateway.obstacle, undefined);
    assert.deepEqual(members.evictions, []);
  });

  it('is not evicted because another process cannot join yet, or because another member leaves', async (t) => {
    const members = new TestMembers(t);
    const addresses = ['member:1', 'member:2', 'member:3'];
    const list = fixed({ members: addresses.map((address) => ({ address, kinds: ['Echo'] })), refreshMs: 50 });
    let isBlocked = true;
    const checkMembers = async () => {
      if (isBlocked) throw new ProtogateError('UNREACHABLE', 'a firewall');
    };
    const [first, second, third] = [1, 2, 3].map((port) =>
      members.create({ provider: list, remote: { host: 'member', port }, ...(port === 3 && { checkMembers }) }),
    );
    await Promise.all([first!.join(), second!.join()]);
    const joined = third!.join();
    await elapse(8000, 'longer than a member waits for gossip of the others');
    assert.deepEqual(members.evictions, []);
    isBlocked = false;
    await joined;
    const listedByAll = (expected: readonly string[]) =>
      eventually(() => {
        for (const cluster of [first!, second!]) assert.deepEqual(cluster.members.map(addressOf).sort(), expected);
      }, TIMEOUT);
    await listedByAll(addresses);
    await eventually(() => third!.members.length === 3, TIMEOUT);
    await third!.leave();
    await listedByAll(addresses.slice(0, 2));
    await elapse(500, 'several intervals of the handshakes');
    assert.deepEqual(members.evictions, []);
  });

  it('stops hosting when members appear that do not list it', async (t) => {
    const members = new TestMembers(t);
    const gateway = members.create({ provider });
    await gateway.join();
    await gateway.request('first', 'Echo', text);
    await members.join(1);
    await eventually(() => assert.match(members.evictions.join(), /member:1 does not list/), TIMEOUT);
  });
});
