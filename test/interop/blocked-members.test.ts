import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { Cluster } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { HELLO_TYPES } from '../member/remote/nodes.ts';
import { freezeUntilBlocked, listedBy } from './freeze-go.ts';
import { HostProcess } from './host-process.ts';

const TIMEOUT = { timeoutMs: 60_000 };

/** Starts Consul. `join` adds a peer to the cluster. All processes stop at the end of the test. */
async function startCluster(t: TestContext, kind: PeerKind) {
  const server = await ConsulServer.start();
  t.after(() => server.stop());
  const join = async (ttl: string) => {
    const peer = await Peer.start({ kind, cluster: 'blocked', consulUrl: server.url, kinds: ['Hello'], flags: ['--ttl', ttl] });
    t.after(() => peer.stop());
    await peer.ready;
    return peer;
  };
  return { url: server.url, join };
}

/** Go members block a member that stops sending heartbeats, and do not notify it (cluster.md §2.5). */
describe('members that Go members have blocked', { concurrency: true }, () => {
  for (const kind of ['go-p', 'go-s'] as const) {
    // The TTL of the blocked member has expired once. The member still runs and is registered, but it hosts no actors.
    it(`a new member places no activations on a blocked ${kind} member`, { skip: skipWithout(kind) }, async (t) => {
      const { url, join } = await startCluster(t, kind);
      const [healthy, blocked] = [await join('30s'), await join('5s')];
      const { memberId } = await blocked.ready;
      await freezeUntilBlocked(healthy, blocked, url, 'blocked');

      const newMember = new Cluster({ dialect: 'go', cluster: 'blocked', provider: consul({ url }), types: HELLO_TYPES });
      t.after(() => newMember.leave());
      await newMember.join();
      await eventually(async () => {
        const names = Array.from({ length: 20 }, (_, i) => `name-${i}`);
        const ours = await Promise.all(names.map(async (name) => (await newMember.get(name, 'Hello')).pid?.address));
        const theirs = names.map((identity) => healthy.call<{ address: string }>('where', { kind: 'Hello', identity }));
        assert.deepEqual(
          ours,
          (await Promise.all(theirs)).map(({ address }) => address),
        );
      }, TIMEOUT);
      // The new member hosts no Hello, so the places can agree before the healthy member lists it.
      await eventually(async () => (await listedBy(healthy)).includes(newMember.memberId), TIMEOUT);
      assert.deepEqual(newMember.members.map(({ id }) => id).sort(), await listedBy(healthy));
      // A client receives no gossip. Only Go-S tells it about the block.
      if (kind === 'go-p') return;
      const client = new Cluster({ dialect: 'go', cluster: 'blocked', provider: consul({ url }), types: HELLO_TYPES, role: 'client' });
      t.after(() => client.leave());
      await client.join();
      await eventually(async () => assert.ok(!client.members.some(({ id }) => id === memberId)), TIMEOUT);
    });

    it(`a protogate member that ${kind} members have blocked rejoins with a new id`, { skip: skipWithout(kind) }, async (t) => {
      const { url, join } = await startCluster(t, kind);
      const peer = await join('30s');
      // With this long TTL, our member stays registered in Consul while it is stopped. The peer notices only the missing heartbeats.
      const host = await HostProcess.start({ dialect: 'go', cluster: 'blocked', consulUrl: url, memberTtl: '120s' });
      t.after(() => host.close());
      const former = (await eventually(async () => (await listedBy(peer)).find((id) => id.length === 32) ?? false, TIMEOUT)) as string;
      // Go members block only members from which they have received a heartbeat.
      const heartbeat = kind === 'go-p' ? 'heathbeat' : 'heartbeat';
      await eventually(async () => former in (await peer.call<object>('gossip-get', { key: heartbeat })), TIMEOUT);
      host.process.signal('SIGSTOP');
      await eventually(async () => (await peer.call<{ blocked: string[] }>('state')).blocked.includes(former), TIMEOUT);
      await join('30s');
      await eventually(async () => !(await listedBy(peer)).includes(former), TIMEOUT);
      host.process.signal('SIGCONT');
      // Go-P does not report the block. Our member detects the block after 30 s, from the gossip replies.
      await eventually(async () => (await listedBy(peer)).some((id) => id.length === 32 && id !== former), { timeoutMs: 180_000 });
      assert.ok(host.errors.some((line) => line.includes('this member was evicted')));
    });
  }
});
