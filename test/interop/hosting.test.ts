import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { type Actor, type Context, EncodedMessage, Stopped } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterInit, type ClusterKind } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { MemoryStore } from '../../src/member/state/index.ts';
import { Reminders } from '../../src/member/state/reminders/reminders.ts';
import { remindersKind } from '../../src/member/state/reminders/reminders-kind.ts';
import { HELLO_TYPES } from '../member/remote/nodes.ts';
import { unexpectedErrorsOf } from './peer-log.ts';

/** Replies to HelloRequest with `Hello NAME from ts, IDENTITY`, and counts the active activations per identity. */
class Greeter implements Actor {
  static readonly active = new Map<string, number>();
  readonly #init: ClusterInit;

  constructor(init: ClusterInit) {
    this.#init = init;
    Greeter.active.set(init.identity, (Greeter.active.get(init.identity) ?? 0) + 1);
  }

  receive(ctx: Context): void {
    const { message } = ctx;
    if (message instanceof Stopped) Greeter.active.set(this.#init.identity, (Greeter.active.get(this.#init.identity) ?? 0) - 1);
    if (!(message instanceof EncodedMessage) || message.typeName !== 'hello.HelloRequest') return;
    const text = Buffer.from(`Hello ${Buffer.from(message.data).toString('utf8', 2)} from ts, ${this.#init.identity}`);
    ctx.respond(new EncodedMessage('hello.HelloResponse', Buffer.concat([Buffer.from([0x0a, text.length]), text])));
  }
}

const greeter: ClusterKind = { names: 'TsGreeter', create: (init) => new Greeter(init) };

/** Replies after its turn, with a message that is too large for a frame. */
const large: ClusterKind = {
  names: 'TsLarge',
  create: () => ({
    receive({ message, sender, system }) {
      if (!(message instanceof EncodedMessage) || sender === undefined) return;
      setImmediate(() => system.root.send(sender, new EncodedMessage('hello.HelloResponse', Buffer.alloc(5 * 1024 * 1024))));
    },
  }),
};

/** The actors that got their reminder. */
const reminded = new Set<string>();
/** Sets a reminder in each call. */
const reminding: ClusterKind = {
  names: 'TsReminding',
  create(init) {
    const reminders = new Reminders(init, () => void reminded.add(init.identity));
    return {
      async receive(ctx) {
        if (!(ctx.message instanceof EncodedMessage)) return;
        await reminders.set('now', { afterMs: 0 });
        ctx.respond(ctx.message);
      },
    };
  },
};

describe('virtual actors in TypeScript', { concurrency: true }, () => {
  for (const kind of ['csharp', 'go-p', 'go-s'] as const satisfies readonly PeerKind[]) {
    describe(`called from ${kind}`, { concurrency: 1, skip: skipWithout(kind) }, () => {
      let server: ConsulServer;
      let peers: Peer[];
      const store = new MemoryStore();
      const clusters: Cluster[] = [];
      const formerMembers: string[] = [];
      const flags = kind === 'csharp' ? ['--lookup', 'activator'] : ['--ttl', '15s'];

      const join = async () => {
        const cluster = new Cluster({
          dialect: kind === 'csharp' ? 'csharp' : 'go',
          cluster: 'hosting',
          provider: consul({ url: server.url }),
          kinds: [greeter, large, reminding, remindersKind({ store })],
          types: HELLO_TYPES,
        });
        await cluster.join();
        clusters.push(cluster);
        return cluster;
      };
      const request = (peer: Peer, name: string, identity: string) =>
        peer.call<{ type: string; json: Record<string, string> }>('request', {
          kind: name,
          identity,
          type: 'hello.HelloRequest',
          json: { name: kind },
          raw: true,
          timeoutMs: 15_000,
        });
      const greet = async (peer: Peer, identity: string) => String((await request(peer, 'TsGreeter', identity)).json['message']);
      const waitForMembers = (peer: Peer, members: number) =>
        eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === members, { timeoutMs: 60_000 });

      before(async () => {
        server = await ConsulServer.start();
        peers = await Promise.all(
          [0, 1].map(() => Peer.start({ kind, cluster: 'hosting', consulUrl: server.url, kinds: ['Hello'], flags })),
        );
        await Promise.all(peers.map((peer) => peer.ready));
        await join();
        await Promise.all(peers.map((peer) => waitForMembers(peer, 3)));
      });
      after(async () => {
        await Promise.all(clusters.map((cluster) => cluster.leave()));
        await Promise.all(peers.map((peer) => peer.stop()));
        await server.stop();
      });

      it('reply, with one activation per identity', async () => {
        const identities = Array.from({ length: 30 }, (_, i) => `${kind}-${i}`);
        for (const peer of peers) {
          const answers = await Promise.all(identities.map((identity) => greet(peer, identity)));
          assert.deepEqual(
            answers,
            identities.map((identity) => `Hello ${kind} from ts, ${identity}`),
          );
        }
        for (const identity of identities) assert.equal(Greeter.active.get(identity), 1);
      });

      it('reply with an error if the reply is too large', async () => {
        for (const peer of peers) {
          const { type, json } = await request(peer, 'TsLarge', 'Roger');
          assert.equal(type, 'cluster.GrainErrorResponse');
          assert.equal(json[kind === 'csharp' ? 'code' : 'reason'], 'TOO_LARGE');
        }
      });

      it('can be called from their own process', async () => {
        const request = new EncodedMessage('hello.HelloRequest', Buffer.from('\n\x02ts'));
        const answer = (await clusters[0]?.request(`${kind}-0`, 'TsGreeter', request)) as EncodedMessage;
        assert.match(Buffer.from(answer.data).toString(), /Hello ts from ts/);
      });

      it('reply to all calls after a second host has joined and some actors have moved there', async () => {
        const second = await join();
        await eventually(() => clusters.every(({ members }) => members.length === 4));
        await Promise.all(peers.map((peer) => waitForMembers(peer, 4)));
        const identities = Array.from({ length: 40 }, (_, i) => `${kind}-${i}`);
        for (const identity of identities) {
          assert.match(await greet(peers[0] as Peer, identity), new RegExp(`from ts, ${identity}$`));
          const { pid } = await second.get(identity, 'TsGreeter');
          const owner = await (clusters[0] as Cluster).get(identity, 'TsGreeter');
          assert.equal(pid?.address, owner.pid?.address, 'both members return the same address');
        }
        await eventually(() => identities.every((identity) => Greeter.active.get(identity) === 1));
        const places = new Set(
          await Promise.all(identities.map(async (identity) => (await second.get(identity, 'TsGreeter')).pid?.address)),
        );
        assert.equal(places.size, 2, 'both hosts have activations');
      });

      it('get their reminders', async () => {
        const identities = Array.from({ length: 20 }, (_, i) => `${kind}-${i}`);
        const message = new EncodedMessage('hello.HelloRequest', new Uint8Array());
        await Promise.all(identities.map((identity) => clusters[0]?.request(identity, 'TsReminding', message)));
        await eventually(() => identities.every((identity) => reminded.has(identity)));
      });

      it('are recreated on another host when their host leaves', async () => {
        const leaving = clusters.pop() as Cluster;
        await leaving.leave();
        formerMembers.push(leaving.memberId);
        await Promise.all(peers.map((peer) => waitForMembers(peer, 3)));
        for (let i = 0; i < 40; i++) assert.match(await greet(peers[1] as Peer, `${kind}-${i}`), /from ts/);
        assert.ok([...Greeter.active.values()].every((count) => count <= 1));
      });

      it('cause no error in any peer', () => {
        for (const peer of peers) {
          assert.ok(peer.process.running);
          // Go logs two normal events as errors: the end of its stream to a member that has left, and the use of an old PID after an actor
          // has moved (cluster.md §4.2).
          const expected = /EndpointWriter lost connection.*Canceled|cluster.RequestFuture failed.*dead letter/;
          const errors = unexpectedErrorsOf(peer, formerMembers).filter((line) => !expected.test(line));
          assert.deepEqual(errors, []);
        }
      });
    });
  }
});
