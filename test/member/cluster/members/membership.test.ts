// @slow

import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import type { Message } from '@bufbuild/protobuf';
import { ProtogateError } from '../../../../src/common/errors.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type Actor, EncodedMessage, Stopped } from '../../../../src/member/actor/index.ts';
import { Cluster, type Member, type ProviderStart, TopologyConsensus } from '../../../../src/member/cluster/index.ts';
import type { GossipState } from '../../../../src/member/dialects/dialect.ts';
import { type ClusterDialect, dialects } from '../../../../src/member/dialects/index.ts';
import { elapse } from '../../../elapse.ts';

/** Members in this process. `evict` tells a member that it has lost its registration. */
class TestMembers {
  readonly clusters: Cluster[] = [];
  readonly evictions: string[] = [];
  readonly #starts = new Map<string, ProviderStart>();

  async join(create?: () => Actor, dialect: ClusterDialect = dialects.csharp): Promise<Cluster> {
    const cluster = new Cluster({
      dialect,
      cluster: 'test',
      provider: () => {
        let id = '';
        return {
          startMember: async (start) => {
            id = start.self.id;
            this.#starts.set(id, start);
            this.#publish();
          },
          deregister: async () => {
            this.#starts.delete(id);
            this.#publish();
          },
          close: async () => {},
        };
      },
      ...(create === undefined ? {} : { kinds: [{ names: 'Recorder', create }] }),
      onEvicted: (reason) => this.evictions.push(reason),
    });
    this.clusters.push(cluster);
    await cluster.join();
    return cluster;
  }

  evict({ memberId }: Cluster): void {
    this.#starts.get(memberId)?.onSelfLost('evicted by the test');
  }

  async close(): Promise<void> {
    await Promise.all(this.clusters.map((cluster) => cluster.leave()));
  }

  #publish(): void {
    const members: Member[] = [...this.#starts.values()].map(({ self }) => self);
    for (const { onMembers } of this.#starts.values()) onMembers(members);
  }
}

const call = new EncodedMessage('test.Call', new Uint8Array());

describe('members', () => {
  const testMembers = new TestMembers();
  after(() => testMembers.close());

  it('agree on the member list after each change, and on the leader', async () => {
    const first = await testMembers.join();
    const agreed: number[] = [];
    first.system.eventStream.subscribe(TopologyConsensus, ({ topology }) => agreed.push(topology.members.length));
    assert.equal((await first.consensus()).members.length, 1);
    const second = await testMembers.join();
    for (const cluster of testMembers.clusters) assert.equal((await cluster.consensus(AbortSignal.timeout(60_000))).members.length, 2);
    assert.deepEqual(agreed, [2], 'the first consensus was before the subscription');
    assert.equal(first.leader?.id, [first.memberId, second.memberId].sort()[0]);
    assert.deepEqual(second.leader, first.leader);
    await second.leave();
    await eventually(() => assert.deepEqual(agreed, [2, 1]), { timeoutMs: 60_000 });
    await assert.rejects(second.consensus(), { code: 'STOPPED' });
    testMembers.clusters.pop();
  });

  it('announce their departure by gossip, and send no more gossip to members that have acknowledged it', async () => {
    const { csharp } = dialects;
    const hasLeft = (state: GossipState | undefined, id: string) => state?.members[id]?.values[csharp.gossip.keys.left] !== undefined;
    const received: { readonly from: string; readonly isLeaving: boolean }[] = [];
    const readRequest = (message: Message) => {
      const request = csharp.gossip.readRequest(message);
      const { memberId, state } = request;
      received.push({ from: memberId, isLeaving: hasLeft(state, memberId) });
      return request;
    };
    const listener = await testMembers.join(undefined, { ...csharp, gossip: { ...csharp.gossip, readRequest } });
    let unanswered = 0;
    /** For each request of the leaver: whether it still waited for a reply. Then the next interval may repeat the announcement. */
    const sent: { readonly isLeaving: boolean; readonly isWaiting: boolean }[] = [];
    const request: typeof csharp.gossip.request = (state, memberId) => {
      sent.push({ isLeaving: hasLeft(state, memberId), isWaiting: unanswered++ > 0 });
      return csharp.gossip.request(state, memberId);
    };
    const readResponse = (message: unknown) => {
      unanswered--;
      return csharp.gossip.readResponse(message);
    };
    const leaver = await testMembers.join(undefined, { ...csharp, gossip: { ...csharp.gossip, request, readResponse } });
    const fromLeaver = () => received.filter(({ from }) => from === leaver.memberId);
    await eventually(() => fromLeaver().length > 1, { timeoutMs: 60_000 });
    for (const cluster of [leaver, listener]) {
      await cluster.leave();
      testMembers.clusters.splice(testMembers.clusters.indexOf(cluster), 1);
    }
    assert.equal(fromLeaver().at(-1)?.isLeaving, true);
    const afterAnnouncement = sent.slice(sent.findIndex(({ isLeaving }) => isLeaving) + 1);
    assert.deepEqual(
      afterAnnouncement.filter(({ isWaiting }) => !isWaiting),
      [],
    );
  });

  it('stop waiting for consensus when the signal aborts', async () => {
    const fresh = new Cluster({ dialect: 'go', cluster: 'test', provider: () => assert.fail() });
    const reason = new Error('enough');
    const stop = new AbortController();
    const waiting = fresh.consensus(stop.signal);
    stop.abort(reason);
    await assert.rejects(waiting, reason);
    await assert.rejects(fresh.consensus(stop.signal), reason);
    const left = fresh.consensus();
    await Promise.all([assert.rejects(left, { code: 'STOPPED' }), fresh.leave()]);
  });

  it('receive broadcasts of any member, including their own', async () => {
    await testMembers.join();
    await eventually(() => testMembers.clusters.every(({ members }) => members.length === 2));
    const received: string[] = [];
    for (const [i, cluster] of testMembers.clusters.entries())
      cluster.system.eventStream.subscribe(EncodedMessage, ({ typeName, data }) => received.push(`${i} ${typeName} ${Buffer.from(data)}`));
    testMembers.clusters[0]!.broadcast(new EncodedMessage('test.News', Buffer.from('!')));
    await eventually(() => assert.deepEqual(received.sort(), ['0 test.News !', '1 test.News !']), { timeoutMs: 60_000 });
    await testMembers.clusters.pop()!.leave();
  });

  it('stop their activations when they are evicted, drop the pending messages, and activate no more actors', async () => {
    const seen: string[] = [];
    let release: (() => void) | undefined;
    const host = await testMembers.join(() => ({
      receive: (ctx) => {
        if (ctx.message instanceof Stopped) seen.push('stopped');
        if (!(ctx.message instanceof EncodedMessage)) return;
        seen.push('called');
        return new Promise<void>((resolve) => {
          release = resolve;
        });
      },
    }));
    const calls = [1, 2, 3].map(() => assert.rejects(host.request('Roger', 'Recorder', call, { timeoutMs: 3000 })));
    await eventually(() => release !== undefined);
    testMembers.evict(host);
    assert.deepEqual(testMembers.evictions, ['evicted by the test']);
    release?.();
    await eventually(() => assert.deepEqual(seen, ['called', 'stopped']));
    assert.equal((await host.get('Roger', 'Recorder')).status, 'UNAVAILABLE');
    assert.equal((await host.get('Alice', 'Recorder')).status, 'UNAVAILABLE');
    await Promise.all(calls);
    assert.deepEqual(seen, ['called', 'stopped']);
    testMembers.evict(host);
    assert.equal(testMembers.evictions.length, 1, 'reported once');
  });

  it('fail to join if they are evicted during the join, even if they are already in the member list', async (t) => {
    const evictions: string[] = [];
    const early = new Cluster({
      dialect: 'csharp',
      cluster: 'test',
      // If a member joins while another member leaves, C# may block the new member and report this immediately (cluster.md §2.4).
      provider: () => ({
        startMember: async ({ self, onMembers, onSelfLost }) => {
          onSelfLost('blocked while joining');
          onMembers([self]);
        },
        deregister: async () => {},
        close: async () => {},
      }),
      onEvicted: (reason) => evictions.push(reason),
    });
    t.after(() => early.leave());
    await assert.rejects(early.join(), { code: 'STOPPED', message: /blocked while joining/ });
    assert.deepEqual(evictions, [], 'reported once');
    assert.equal(early.joined, false);
  });

  it('let their activations finish pending work before they leave', async () => {
    const seen: string[] = [];
    await testMembers.clusters.pop()!.leave();
    const host = await testMembers.join(() => ({
      receive: async (ctx) => {
        if (ctx.message instanceof Stopped) seen.push('stopped');
        if (!(ctx.message instanceof EncodedMessage)) return;
        await elapse(50, 'a slow actor');
        seen.push('called');
        ctx.respond(ctx.message);
      },
    }));
    const calls = [1, 2, 3].map(() => host.request('Roger', 'Recorder', call, { timeoutMs: 30_000 }));
    await host.get('Roger', 'Recorder');
    await new Promise((resolve) => setImmediate(resolve));
    const leaving = host.leave();
    await Promise.all(calls);
    await leaving;
    assert.deepEqual(seen, ['called', 'called', 'called', 'stopped']);
  });

  it('can stop their activations before they leave, and still call the actors of others', async () => {
    const other = await testMembers.join(() => ({ receive: (ctx) => void (ctx.message instanceof EncodedMessage && ctx.respond(call)) }));
    let received = false;
    const host = await testMembers.join(() => ({
      receive: async (ctx) => {
        if (!(ctx.message instanceof EncodedMessage)) return;
        received = true;
        await elapse(50, 'a slow actor');
        ctx.respond(ctx.message);
      },
    }));
    const identities = Array.from({ length: 50 }, (_, i) => `id ${i}`);
    const hosts = await Promise.all(identities.map((identity) => other.get(identity, 'Recorder')));
    const here = identities.find((_, i) => hosts[i]?.pid?.address === host.address);
    const there = identities.find((_, i) => hosts[i]?.pid?.address === other.address);
    const pending = other.request(here!, 'Recorder', call);
    await eventually(() => received);
    await Promise.all([host.stopActivations(), host.stopActivations()]);
    await pending;
    assert.equal(host.system.registry.find(hosts[identities.indexOf(here!)]!.pid!.id), undefined);
    assert.ok(host.joined);
    await host.request(there!, 'Recorder', call);
    await host.leave();
  });

  it('do not register if checkMembers refuses the members', async () => {
    const others: Member[] = [{ id: 'native', host: '127.0.0.1', port: 1, kinds: ['Order'] }];
    let registered = false;
    const refusal = new ProtogateError('CONFIG_INVALID', 'Order is hosted by native');
    const cluster = new Cluster({
      dialect: 'go',
      cluster: 'test',
      provider: () => ({
        startMember: async ({ examine }) => {
          await examine?.(others);
          registered = true;
        },
        deregister: async () => {},
        close: async () => {},
      }),
      checkMembers: (members) => {
        assert.deepEqual(members, others);
        throw refusal;
      },
    });
    await assert.rejects(cluster.join(), refusal);
    assert.equal(registered, false);
  });
});
