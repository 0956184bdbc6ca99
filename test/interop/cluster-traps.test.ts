import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../src/member/actor/index.ts';
import { Cluster } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { HELLO_TYPES, hello } from '../member/remote/nodes.ts';
import { unexpectedErrorsOf } from './peer-log.ts';

// Tests for the traps in cluster.md §12.4. The traps in remote.md §12 are tested in traps.test.ts.
//   row 4, 21       test/member/dialects, test/member/replay
//   row 8, 10, 35   'remove our member when it leaves, and accept it again with a new id'
//   row 17          'receive no request that would harm them'

const variants: readonly { kind: PeerKind; heartbeat: string; flags: readonly string[] }[] = [
  { kind: 'csharp', heartbeat: 'cluster:heartbeat', flags: ['--lookup', 'activator'] },
  // With the default of 3 s, a short stall of the machine evicts a Go member permanently (go-s.md §4.2).
  { kind: 'go-p', heartbeat: 'heathbeat', flags: ['--ttl', '15s'] },
  { kind: 'go-p2', heartbeat: 'heartbeat', flags: ['--ttl', '15s'] },
  { kind: 'go-s', heartbeat: 'heartbeat', flags: ['--ttl', '15s'] },
];

describe('cluster traps', { concurrency: true }, () => {
  for (const { kind, heartbeat, flags } of variants) {
    describe(`two ${kind} members`, { concurrency: 1, skip: skipWithout(kind) }, () => {
      let server: ConsulServer;
      let peers: readonly Peer[];
      let cluster: Cluster;
      const clusters: Cluster[] = [];

      const join = async (port = 0) => {
        const joining = new Cluster({
          dialect: kind === 'csharp' ? 'csharp' : 'go',
          cluster: 'traps',
          provider: consul({ url: server.url }),
          types: HELLO_TYPES,
          remote: { port },
        });
        clusters.push(joining);
        await joining.join();
        await eventually(() => joining.members.length === 3, { timeoutMs: 60_000 });
        return joining;
      };

      before(async () => {
        server = await ConsulServer.start();
        const start = () => Peer.start({ kind, cluster: 'traps', consulUrl: server.url, kinds: ['Hello', 'Counter'], flags });
        peers = [await start(), await start()];
        await Promise.all(peers.map((peer) => peer.ready));
        cluster = await join();
      });
      after(async () => {
        await Promise.all(clusters.map((joined) => joined.leave()));
        await Promise.all(peers.map((peer) => peer.stop()));
        await server.stop();
      });

      const greet = async (identity: string) => {
        const answer = await cluster.request(identity, 'Hello', hello('Ann'), { timeoutMs: 60_000 });
        assert.equal((answer as EncodedMessage).typeName, 'hello.HelloResponse');
      };
      const add = async (identity: string) => {
        const one = new EncodedMessage('hello.Add', Buffer.from('0801', 'hex'));
        const { data } = (await cluster.request(identity, 'Counter', one, { timeoutMs: 60_000 })) as EncodedMessage;
        return data[1];
      };
      const listed = async (peer: Peer) => {
        const { members } = await peer.call<{ members: { id: string; kinds: string[] }[] }>('members');
        return members;
      };
      const blocked = async (peer: Peer) => (await peer.call<{ blocked: string[] }>('state')).blocked;

      it('receive our heartbeats and block no member', async () => {
        for (const peer of peers) {
          const received = new Set<string>();
          await eventually(
            async () => {
              const heartbeats = await peer.call<Record<string, unknown>>('gossip-get', { key: heartbeat, full: true });
              const ours = JSON.stringify(heartbeats[cluster.memberId]);
              if (ours !== undefined) received.add(ours);
              return received.size >= 5;
            },
            { timeoutMs: 60_000 },
          );
          assert.deepEqual(await blocked(peer), []);
        }
      });

      it('receive no request that would harm them', async () => {
        const harmful = [
          new EncodedMessage('cluster.ActivationRequest', new Uint8Array(0)),
          new EncodedMessage('actor.Terminated', new Uint8Array(0)),
          new EncodedMessage('hello.HelloRequest', new Uint8Array(0), 1),
          ...(kind === 'csharp' ? [] : [new EncodedMessage('no.SuchType', new Uint8Array(0))]),
        ];
        await greet('harmed');
        for (const message of harmful)
          await assert.rejects(cluster.request('harmed', 'Hello', message), { code: 'WIRE_REFUSED' }, message.typeName);
        assert.deepEqual(await cluster.get('anybody', 'Nope'), { pid: undefined, status: 'NO_SUCH_KIND' });
        await greet('harmed');
      });

      it('keep their activations after a lookup with an empty identity', async () => {
        const names = Array.from({ length: 10 }, (_, i) => `kept-${i}`);
        for (const name of names) assert.equal(await add(name), 1);
        await cluster.get('', 'Counter');
        for (const name of names) assert.equal(await add(name), 2);
      });

      it('list only the kind of fallback topics for a member without kinds', async () => {
        for (const peer of peers) {
          const us = (await listed(peer)).find(({ id }) => id === cluster.memberId);
          assert.deepEqual([us?.id, us?.kinds ?? []], [cluster.memberId, ['protogate-topic']]);
        }
      });

      it('remove our member when it leaves, and accept it again with a new id', async () => {
        const { memberId, address } = cluster;
        await cluster.leave();
        for (const peer of peers)
          await eventually(async () => (await listed(peer)).every(({ id }) => id !== memberId), { timeoutMs: 60_000 });
        cluster = await join(Number(address.split(':')[1]));
        assert.equal(cluster.address, address);
        assert.notEqual(cluster.memberId, memberId);
        for (const peer of peers) {
          await eventually(async () => (await listed(peer)).some(({ id }) => id === cluster.memberId), { timeoutMs: 60_000 });
          // Members block the id of a member that has left, and no other id.
          assert.ok((await blocked(peer)).every((id) => id === memberId));
        }
        await greet('again');
        for (const peer of peers) {
          const reply = await peer.call<{ type: string }>('request', {
            kind: 'Hello',
            identity: 'among themselves',
            type: 'hello.HelloRequest',
            json: { name: 'x' },
          });
          assert.equal(reply.type, 'hello.HelloResponse');
          assert.deepEqual(unexpectedErrorsOf(peer, [memberId]), []);
          assert.ok(peer.process.running);
        }
      });
    });
  }
});
