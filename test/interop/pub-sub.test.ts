import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { ConsulServer, eventually, Peer, type PeerEvent, type PeerKind, skipWithout } from '../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Props } from '../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, type SubscriberStore } from '../../src/member/cluster/index.ts';
import { type LookupName, PubSubBatch, SubscribeRequest, type Subscriber } from '../../src/member/dialects/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { DEFAULT_FRAME_LIMITS, encodeBatch, encodeConnectRequest, OutgoingEnvelope } from '../../src/member/wire/index.ts';
import { chooseSome } from '../chosen.ts';
import { HELLO_TYPES } from '../member/remote/nodes.ts';
import { openRaw } from '../member/remote/raw-peer.ts';
import { unexpectedErrorsOf } from './peer-log.ts';

const TIMEOUT = { timeoutMs: 60_000 };

/** Creates `hello.Add`. `delta` must be less than 128. */
const add = (delta: number) => new EncodedMessage('hello.Add', Buffer.from([0x08, delta]));
const deltaOf = (message: unknown) => (message instanceof EncodedMessage && message.typeName === 'hello.Add' ? message.data[1] : undefined);

/** Deltas that our virtual actors received, by identity. */
const receivedBy = new Map<string, number[]>();
const recorder: ClusterKind = {
  names: 'TsRecorder',
  create: ({ identity }) => ({
    receive({ message }) {
      const delta = deltaOf(message);
      if (delta !== undefined) receivedBy.set(identity, [...(receivedBy.get(identity) ?? []), delta]);
    },
  }),
};

const storedSubscribers = new Map<string, readonly Subscriber[]>();
const subscriberStore: SubscriberStore = {
  load: async (topic) => storedSubscribers.get(topic) ?? [],
  save: async (topic, subscribers) => void storedSubscribers.set(topic, subscribers),
};

/** Errors that Go logs whenever one of its subscribers has stopped. */
const expected = /Topic following subscribers could not process the batch|Pub-sub message failed to deliver to PID.*dead letter/;

const variants: readonly { kind: PeerKind; lookup?: LookupName; flags: readonly string[] }[] = [
  { kind: 'csharp', lookup: 'partition-activator', flags: ['--lookup', 'activator'] },
  { kind: 'csharp', lookup: 'partition-identity', flags: ['--lookup', 'identity'] },
  { kind: 'go-p', flags: ['--ttl', '15s'] },
  { kind: 'go-s', flags: ['--ttl', '15s'] },
];

const lookupLeftOut = chooseSome(1, ['partition-activator', 'partition-identity']);
const goLeftOut = chooseSome(1, ['go-p', 'go-s']);

for (const { kind, lookup, flags } of variants) {
  const name = lookup ?? kind;
  describe(`topics in a cluster with two ${kind} members, ${name}`, {
    skip: skipWithout(kind) || lookupLeftOut(lookup) || goLeftOut(kind),
  }, () => {
    let server: ConsulServer;
    let peers: Peer[];
    let addresses: string[];
    let cluster: Cluster;

    before(async () => {
      server = await ConsulServer.start();
      peers = await Promise.all(
        [0, 1].map(() => Peer.start({ kind, cluster: 'topics', consulUrl: server.url, kinds: ['Counter'], flags })),
      );
      addresses = (await Promise.all(peers.map((peer) => peer.ready))).map(({ address }) => address);
      cluster = new Cluster({
        dialect: kind === 'csharp' ? 'csharp' : 'go',
        cluster: 'topics',
        provider: consul({ url: server.url }),
        kinds: [recorder],
        types: HELLO_TYPES,
        subscriberStore,
        ...(lookup === undefined ? {} : { lookup }),
      });
      await cluster.join();
      await eventually(() => cluster.members.length === 3, TIMEOUT);
      for (const peer of peers) {
        await eventually(async () => (await peer.call<{ members: unknown[] }>('members')).members.length === 3, TIMEOUT);
        // If C# members receive requests before they agree on the member list, the requests can time out.
        if (kind === 'csharp')
          await eventually(
            async () => (await peer.call<{ topologyConsensus: { reached: boolean } }>('state')).topologyConsensus.reached,
            TIMEOUT,
          );
      }
    });
    after(async () => {
      await cluster.leave();
      await Promise.all(peers.map((peer) => peer.stop()));
      await server.stop();
    });

    /** Returns the name of a topic that is active at the address. */
    const topicAt = async (address: string, prefix: string): Promise<string> => {
      for (let i = 0; ; i++) {
        const found = await cluster.get(`${prefix}-${name}-${i}`, 'prototopic');
        if (found.pid?.address === address) return `${prefix}-${name}-${i}`;
        assert.ok(i < 200, `no topic at ${address}`);
      }
    };
    const allAddresses = () => [cluster.address, ...addresses];
    const publish = (peer: Peer, topic: string, delta: number) =>
      peer.call('publish', { topic, type: 'hello.Add', json: { delta: String(delta) }, timeoutMs: 20_000 });
    const total = async (identity: string) => {
      const reply = await cluster.request(identity, 'Counter', new EncodedMessage('hello.Empty', new Uint8Array(0)));
      return (reply as EncodedMessage).data[1] ?? 0;
    };
    /** Waits until an actor in the peer has received all `wanted` deltas, and returns them in the order of arrival. */
    const receivedByPeer = async (peer: Peer, from: number, wanted: readonly number[]) => {
      const seen: number[] = [];
      const isAdd = (event: PeerEvent) => event.event === 'message' && event['type'] === 'hello.Add';
      const timeout = AbortSignal.timeout(60_000);
      for await (const event of peer.events(from, timeout)) {
        if (!isAdd(event)) continue;
        const delta = Number((event['json'] as { delta: string }).delta);
        if (wanted.includes(delta)) seen.push(delta);
        if (seen.length === wanted.length) break;
      }
      return seen;
    };

    it('deliver messages from all members to actors and virtual actors on all members', async () => {
      let round = 0;
      for (const address of allAddresses()) {
        round++;
        const topic = await topicAt(address, 'all');
        const deltas = [round * 10 + 1, round * 10 + 2, round * 10 + 3];
        const [ours, counter] = [`ours-${topic}`, `peer-${topic}`];
        const marks = peers.map((peer) => peer.mark);
        const got: number[] = [];
        const handler = await cluster.pubSub.subscribe(topic, (message) => void got.push(deltaOf(message) as number));
        for (const peer of peers) await peer.call('subscribe', { topic });
        // We subscribe an actor of the peer, and the peer subscribes one of ours.
        await cluster.pubSub.subscribe(topic, { identity: counter, kind: 'Counter' });
        await peers[0]!.call('subscribe', { topic, kind: 'TsRecorder', identity: ours });

        await cluster.pubSub.publish(topic, add(deltas[0]!));
        for (const [i, peer] of peers.entries()) await publish(peer, topic, deltas[i + 1]!);

        const sum = deltas.reduce((a, b) => a + b);
        await eventually(() => assert.deepEqual(got, deltas), TIMEOUT);
        await eventually(() => assert.deepEqual(receivedBy.get(ours), deltas), TIMEOUT);
        for (const [i, peer] of peers.entries()) assert.deepEqual(await receivedByPeer(peer, marks[i]!, deltas), deltas);
        await eventually(async () => assert.equal(await total(counter), sum), TIMEOUT);

        await handler.unsubscribe();
        for (const peer of peers) await peer.call('unsubscribe', { topic });
        await cluster.pubSub.unsubscribe(topic, { identity: ours, kind: 'TsRecorder' });
        await publish(peers[0]!, topic, 1);
        await eventually(async () => assert.equal(await total(counter), sum + 1), TIMEOUT);
        await peers[1]!.call('unsubscribe', { topic, kind: 'Counter', identity: counter });
        await cluster.pubSub.publish(topic, add(1));
        assert.deepEqual([got, receivedBy.get(ours), await total(counter)], [deltas, deltas, sum + 1]);
      }
    });

    it('deliver the batches of a producer in order', async () => {
      for (const address of allAddresses()) {
        const topic = await topicAt(address, 'batches');
        const got: number[] = [];
        const subscriber = { identity: `batched-${topic}`, kind: 'Counter' };
        const handler = await cluster.pubSub.subscribe(topic, (message) => void got.push(deltaOf(message) as number));
        await cluster.pubSub.subscribe(topic, subscriber);
        const producer = cluster.pubSub.batchingProducer(topic, { batchSize: 30, idleTimeoutMs: 60_000, publishTimeoutMs: 20_000 });
        const deltas = Array.from({ length: 100 }, (_, i) => i + 1);
        await Promise.all(deltas.map((delta) => producer.produce(add(delta))));
        await producer.close();
        await eventually(() => assert.deepEqual(got, deltas), TIMEOUT);
        // 5050 as a varint.
        await eventually(async () => {
          const reply = await cluster.request(subscriber.identity, 'Counter', new EncodedMessage('hello.Empty', new Uint8Array(0)));
          assert.equal(Buffer.from((reply as EncodedMessage).data).toString('hex'), '08ba27');
        }, TIMEOUT);
        await handler.unsubscribe();
        await cluster.pubSub.unsubscribe(topic, subscriber);
      }
    });

    it('remove stopped subscribers after the first delivery', async () => {
      for (const address of allAddresses()) {
        const topic = await topicAt(address, 'gone');
        const got: number[] = [];
        const witness: number[] = [];
        const props = Props.fromFunction(({ message }) => void (deltaOf(message) !== undefined && got.push(deltaOf(message) as number)));
        const subscriber = cluster.system.root.spawnNamed(props, `subscriber-${topic}`);
        const handler = await cluster.pubSub.subscribe(topic, (message) => void witness.push(deltaOf(message) as number));
        await cluster.pubSub.subscribe(topic, subscriber);
        // If Go-P members report a missing subscriber, a topic in Go-P restarts and loses all subscribers (docs/protocol/cluster.md).
        const missing = kind === 'go-p' && address !== cluster.address ? [] : addresses;
        for (const host of missing) await cluster.request(topic, 'prototopic', new SubscribeRequest({ pid: new PID(host, 'missing') }));
        await publish(peers[0]!, topic, 1);
        await eventually(() => assert.deepEqual([got, witness], [[1], [1]]), TIMEOUT);
        await cluster.system.root.stopAsync(subscriber);
        // Repeat until the topic no longer sends to the subscriber, even if an actor with that name exists again.
        let delta = 1;
        await eventually(
          async () => {
            await cluster.pubSub.publish(topic, add(++delta));
            await eventually(() => witness.at(-1) === delta);
            const recreated = cluster.system.root.spawnNamed(props, `subscriber-${topic}`);
            await cluster.pubSub.publish(topic, add(++delta));
            await eventually(() => witness.at(-1) === delta);
            await cluster.system.root.stopAsync(recreated);
            return !got.includes(delta);
          },
          { ...TIMEOUT, everyMs: 200 },
        );
        if (address === cluster.address) await eventually(() => assert.equal(storedSubscribers.get(topic)?.length, 1), TIMEOUT);
        await handler.unsubscribe();
      }
    });

    it('do not forward harmful messages from a node outside the cluster', async (t) => {
      const topic = await topicAt(cluster.address, 'guarded');
      const { pid } = await cluster.get(topic, 'prototopic');
      const marks = peers.map((peer) => peer.mark);
      for (const peer of peers) await peer.call('subscribe', { topic });
      const stranger = openRaw(cluster.address);
      t.after(() => stranger.cancel());
      stranger.write(encodeConnectRequest('stranger', '127.0.0.1:1'));
      const send = (to: PID, type: string, data: Uint8Array) => {
        const typeName = `${kind === 'csharp' ? 'cluster.pubsub' : 'cluster'}.${type}`;
        const envelope = new OutgoingEnvelope(typeName, data, 0, to, new PID('127.0.0.1:1', 'me', 1), undefined);
        stranger.write(encodeBatch('S', [envelope], 0, DEFAULT_FRAME_LIMITS).frame);
      };
      const unknown = cluster.remote.serialization.serialize(new PubSubBatch([new EncodedMessage('no.SuchType', new Uint8Array(1))])).data;
      const harmful: readonly (readonly [string, Uint8Array])[] = [
        // An unknown type (C# only logs it), an index out of range, and requests without a valid subscriber.
        ...(kind === 'csharp' ? [] : [['PubSubBatchTransport', unknown] as const]),
        ['PubSubBatchTransport', Buffer.from('0a016112020805', 'hex')],
        ['SubscribeRequest', new Uint8Array(0)],
        ['SubscribeRequest', Buffer.from('0a020a00', 'hex')],
      ];
      const before = cluster.remote.stats.malformed;
      for (const [type, data] of harmful) send(pid as PID, type, data);
      await eventually(() => assert.equal(cluster.remote.stats.malformed, before + harmful.length));
      await cluster.pubSub.publish(topic, add(7));
      for (const [i, peer] of peers.entries()) assert.deepEqual(await receivedByPeer(peer, marks[i]!, [7]), [7]);
      for (const peer of peers) await peer.call('unsubscribe', { topic });
    });

    it('cause no error in any peer', async () => {
      for (const peer of peers) {
        assert.equal(peer.process.running, true);
        assert.deepEqual((await peer.call<{ blocked: string[] }>('state')).blocked, []);
        assert.deepEqual(
          unexpectedErrorsOf(peer).filter((line) => !expected.test(line)),
          [],
        );
      }
    });
  });
}
