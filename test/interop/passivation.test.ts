import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage, Started, Stopped } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterKind } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { elapse } from '../elapse.ts';
import { HELLO_TYPES } from '../member/remote/nodes.ts';
import { untilConsensus } from './consensus.ts';

const TIMEOUT = { timeoutMs: 60_000 };
const IDLE_MS = 1000;
const MAX_ACTIVATIONS = 100;
const answer = new EncodedMessage('hello.HelloResponse', Buffer.from('\n\x05Hello'));

const callers: readonly (readonly [PeerKind, ...string[]])[] = [
  ['csharp', '--lookup', 'activator'],
  ['csharp', '--lookup', 'identity'],
  ['go-p', '--ttl', '15s'],
  ['go-s', '--ttl', '15s'],
];

describe('virtual actors with an idle timeout', { concurrency: true }, () => {
  for (const [kind, ...flags] of callers) {
    describe(`called from ${kind} ${flags.join(' ')}`, { concurrency: 1, skip: skipWithout(kind) }, () => {
      let server: ConsulServer;
      let peer: Peer;
      let cluster: Cluster;
      let started = 0;
      let stopped = 0;

      const hosted = (names: string, idleTimeoutMs: number): ClusterKind => ({
        names,
        idleTimeoutMs,
        create: () => ({
          async receive(ctx: Context) {
            if (ctx.message instanceof Started) started++;
            else if (ctx.message instanceof Stopped) {
              // Stop slowly, so that some requests arrive while the actor is stopping.
              await elapse(20, 'an actor that stops slowly');
              stopped++;
            } else if (ctx.message instanceof EncodedMessage) ctx.respond(answer);
          },
        }),
      });
      const greet = (identity: string, name = 'WithTimeout', timeoutMs = 15_000) =>
        peer.call<{ json: { message: string } }>(
          'request',
          { kind: name, identity, type: 'hello.HelloRequest', json: { name: kind }, raw: true, timeoutMs },
          60_000,
        );

      before(async () => {
        server = await ConsulServer.start();
        peer = await Peer.start({ kind, cluster: 'passivation', consulUrl: server.url, kinds: ['Hello'], flags });
        await peer.ready;
        cluster = new Cluster({
          dialect: kind === 'csharp' ? 'csharp' : 'go',
          cluster: 'passivation',
          provider: consul({ url: server.url }),
          kinds: [hosted('WithTimeout', IDLE_MS), hosted('WithoutTimeout', 0)],
          types: HELLO_TYPES,
          maxActivations: MAX_ACTIVATIONS,
        });
        await cluster.join();
        await eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === 2, TIMEOUT);
        if (flags.includes('identity')) await untilConsensus([peer], 2);
      });
      after(async () => {
        await cluster.leave();
        await peer.stop();
        await server.stop();
      });

      it('reply to every request, although the peer caches their PIDs', async () => {
        const end = performance.now() + 4000;
        const keepAsking = async (identity: string) => {
          while (performance.now() < end) {
            assert.equal((await greet(identity)).json.message, 'Hello');
            await elapse(IDLE_MS * (0.95 + Math.random() * 0.2), 'about the idle timeout');
          }
        };
        await Promise.all(Array.from({ length: 50 }, (_, i) => keepAsking(`id-${i}`)));
        assert.ok(stopped > 25, `only ${stopped} stopped`);
      });

      it('are not activated while the member has maxActivations actors, and are activated as soon as one of these has stopped', async () => {
        // Wait until all activations of the previous test have stopped. Otherwise they would make room for new activations later.
        await eventually(() => stopped === started, TIMEOUT);
        const fill = async (i = 0): Promise<void> => {
          // If a C# member answers the lookup, it does not say that our member is full. Then the status is UNAVAILABLE instead of FULL.
          const { status } = await cluster.get(`stays-${i}`, 'WithoutTimeout');
          if (status !== 'FULL') await fill(i + 1);
        };
        await fill();
        await assert.rejects(greet('one too many', 'WithoutTimeout', 2000), kind === 'csharp' ? /TimeoutException/ : /max retries/);
        const { pid } = await cluster.get('stays-0', 'WithoutTimeout');
        await cluster.system.root.stopAsync(pid!);
        await eventually(async () => assert.equal((await greet('one too many', 'WithoutTimeout')).json.message, 'Hello'), TIMEOUT);
        assert.ok(peer.process.running);
      });
    });
  }
});
