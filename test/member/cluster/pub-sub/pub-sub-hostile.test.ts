// @slow
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { type Logger, silentLogger } from '../../../../src/common/logger.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Touched } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind } from '../../../../src/member/cluster/index.ts';
import { DeliverBatchRequest, dialects, PubSubBatch, SubscribeRequest } from '../../../../src/member/dialects/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import {
  DEFAULT_FRAME_LIMITS,
  encodeBatch,
  encodeConnectRequest,
  encodeConnectResponse,
  OutgoingEnvelope,
  readFrame,
} from '../../../../src/member/wire/index.ts';
import { HELLO_TYPES, hello } from '../../remote/nodes.ts';
import { type Opened, openRaw, RawPeer } from '../../remote/raw-peer.ts';

const LARGE = { ...DEFAULT_FRAME_LIMITS, maxBytes: 64 << 20, targetBytes: 64 << 20 };
const packages = { csharp: 'cluster.pubsub', go: 'cluster' };

for (const dialect of ['csharp', 'go'] as const) {
  describe(`hostile pub-sub messages, ${dialect}`, () => {
    const warnings: string[] = [];
    const logger: Logger = { ...silentLogger, warn: (_fields, text) => void warnings.push(text), child: () => logger };
    let messageCount = 0;
    const counting: ClusterKind = {
      names: 'Counting',
      create: () => ({ receive: ({ message }) => void (message instanceof EncodedMessage && messageCount++) }),
    };
    let cluster: Cluster;
    let listener: RawPeer;
    let peer: Opened;
    let topic: PID;
    const got: string[] = [];
    /** Type names of all messages that were sent to the address in the handshake of the raw peer. */
    let received: string[] = [];

    before(async () => {
      cluster = new Cluster({
        dialect,
        cluster: 'x',
        provider: fixed({ members: [] }),
        logger,
        kinds: [counting],
        hostTopics: true,
        types: HELLO_TYPES,
        remote: { form: 'S' },
      });
      await cluster.join();
      await cluster.pubSub.subscribe('news', (message) => void got.push(Buffer.from((message as EncodedMessage).data).toString('utf8', 2)));
      topic = (await cluster.get('news', 'prototopic')).pid as PID;
      listener = await RawPeer.start((frame, stream) => {
        const read = readFrame(frame);
        if (read.kind === 'connect-request') stream.write(encodeConnectResponse('non-member'));
        if (read.kind !== 'batch') return;
        received.push(...read.batch.typeNames.map(String));
        const proof = read.batch.senders.find((sender) => sender?.id.startsWith('proof$'));
        // A busy machine asks more than once. Later replies are decoded, so they must be valid.
        if (proof !== undefined) send(proof.id, 'actor.Touched', written(new Touched(new PID(listener.address, 'me'))));
      });
      // Only members can send to the delivery actor. Topics do not treat this peer as a member, because it is not in their member list.
      cluster.remote.knownPeers.setMembers(new Map([[listener.address, 'non-member']]));
      peer = openRaw(cluster.address);
      peer.write(encodeConnectRequest('non-member', listener.address));
    });
    after(async () => {
      peer.cancel();
      listener.kill();
      await cluster.leave();
    });

    const send = (target: string, name: string, data: Uint8Array, sender?: PID) => {
      const typeName = name.includes('.') ? name : `${packages[dialect]}.${name}`;
      const to = new PID(cluster.address, target);
      peer.write(encodeBatch('S', [new OutgoingEnvelope(typeName, data, 0, to, sender, undefined)], 0, LARGE).frame);
    };
    const written = (message: object) => cluster.remote.serialization.serialize(message).data;
    /** Waits until earlier messages have been handled, and checks that the topic still works. */
    const stillWorks = async () => {
      const name = `still ${got.length}`;
      await cluster.pubSub.publish('news', hello(name));
      await eventually(() => assert.equal(got.at(-1), name));
      assert.equal((await cluster.get('news', 'prototopic')).pid?.id, topic.id, 'the same topic actor');
    };
    const delivery = dialects[dialect].names.pubSubDelivery;

    afterEach(() => {
      warnings.length = 0;
      received = [];
    });

    it('are counted and logged once if they cannot be decoded', async () => {
      const bad: readonly [string, string, string][] = [
        [topic.id, 'SubscribeRequest', ''],
        [topic.id, 'SubscribeRequest', '0a00'],
        [topic.id, 'UnsubscribeRequest', '0a020a00'],
        [topic.id, 'PubSubBatchTransport', '12021203'],
        [topic.id, 'PubSubBatchTransport', '0a016112020805'],
        [topic.id, 'PubSubBatchTransport', `0a0161${'1200'.repeat(70_000)}`],
        [topic.id, 'PubSubBatchTransport', '0a00'.repeat(70_000)],
        [topic.id, 'NotifyAboutFailingSubscribersRequest', '0a021001'],
        [topic.id, 'Initialize', '0a05'],
        [delivery, 'DeliverBatchRequestTransport', '0a020a00'],
        [delivery, 'DeliverBatchRequestTransport', '12021200'],
        [delivery, 'DeliverBatchRequestTransport', 'ffffff'],
      ];
      const before = cluster.remote.stats.malformed;
      for (const [target, name, hex] of bad) send(target, name, Buffer.from(hex, 'hex'));
      await eventually(() => assert.equal(cluster.remote.stats.malformed, before + bad.length));
      await stillWorks();
      assert.deepEqual(warnings, ['skipped a malformed message']);
    });

    it('are counted and logged once if a topic or the delivery actor does not accept their type', async () => {
      const before = cluster.remote.stats.malformed;
      for (let i = 0; i < 50; i++) {
        send(topic.id, 'hello.HelloRequest', hello('x').data);
        send(topic.id, 'no.SuchType', Buffer.from('ffff', 'hex'), new PID(listener.address, 'me'));
        send(delivery, 'hello.HelloRequest', hello('x').data);
        send(delivery, 'actor.PoisonPill', new Uint8Array(0));
        send(delivery, 'actor.Stop', new Uint8Array(0));
        // The type name that this message has in the other dialect.
        send(
          delivery,
          dialect === 'go' ? 'cluster.pubsub.DeliverBatchRequestTransport' : 'cluster.DeliverBatchRequestTransport',
          Buffer.from('0a001200', 'hex'),
        );
      }
      await eventually(() => assert.equal(cluster.remote.stats.malformed, before + 300));
      await stillWorks();
      assert.equal(warnings.length, 3);
    });

    it('are not forwarded if a non-member publishes types that peers may not know; the publisher gets an error', async () => {
      await cluster.request('news', 'prototopic', new SubscribeRequest({ pid: new PID(listener.address, 'subscriber') }));
      const me = new PID(listener.address, 'me', 7);
      const unknown = new EncodedMessage('no.SuchType', Buffer.from('0800', 'hex'));
      const foreign = new EncodedMessage('actor.PoisonPill', new Uint8Array(0));
      const json = new EncodedMessage('System.Exception, mscorlib', Buffer.from('{}'), 1);
      const refused = dialect === 'go' ? [unknown, foreign, json] : [foreign, json];
      for (const message of refused) send(topic.id, 'PubSubBatchTransport', written(new PubSubBatch([message])), me);
      await eventually(() => received.includes(`${packages[dialect]}.PublishResponse`));
      await stillWorks();
      await eventually(() => received.includes(`${packages[dialect]}.DeliverBatchRequestTransport`), { timeoutMs: 60_000 });
      assert.equal(warnings.includes('refused to publish for a sender that is not a member'), true);
    });

    it('are not forwarded if a member publishes a type name that crashes C# processes', async () => {
      const before = cluster.remote.stats.malformed;
      const nested = new EncodedMessage('System.Nullable`1[['.repeat(2000), new Uint8Array(0), 1);
      send(topic.id, 'PubSubBatchTransport', written(new PubSubBatch([nested])), new PID(cluster.address, 'member', 7));
      await eventually(() => assert.equal(cluster.remote.stats.malformed, before + 1));
      await stillWorks();
      assert.ok(!got.includes('System.Nullable'));
    });

    it('have no effect if their subscribers are system actors, futures, actors of other nodes or missing actors', async () => {
      const before = cluster.remote.stats.malformed;
      const ids = [...cluster.remote.protectedIds, '$guardian', cluster.system.registry.requests.id, 'missing'];
      const subscribers = [...ids.map((id) => ({ pid: new PID(cluster.address, id) })), { pid: new PID('127.0.0.1:1', 'elsewhere') }];
      const batch = new PubSubBatch([new EncodedMessage('actor.PoisonPill', new Uint8Array(0)), hello('x')]);
      for (let i = 0; i < 20; i++)
        send(delivery, 'DeliverBatchRequestTransport', written(new DeliverBatchRequest(subscribers, batch, 'news')));
      // Each request counts once for the poison pill and once for each subscriber, except the missing subscriber.
      await eventually(() => assert.equal(cluster.remote.stats.malformed, before + 20 * subscribers.length));
      await stillWorks();
      assert.equal((await cluster.get('alive', 'Counting')).status, 'OK');
      assert.deepEqual(warnings.length, 2);
    });

    it('are delivered only once if they list a subscriber ten thousand times', async () => {
      const subscribers = Array.from({ length: 10_000 }, () => ({ identity: 'c', kind: 'Counting' }));
      const before = messageCount;
      send(delivery, 'DeliverBatchRequestTransport', written(new DeliverBatchRequest(subscribers, new PubSubBatch([hello('x')]), 'news')));
      await eventually(() => messageCount > before);
      await stillWorks();
      assert.equal(messageCount, before + 1);
    });

    it('have no effect if they report a dead letter or a failure of an unknown subscriber', async () => {
      send(topic.id, 'actor.DeadLetterResponse', new Uint8Array(0));
      send(topic.id, 'actor.DeadLetterResponse', Buffer.from('0a00', 'hex'));
      send(topic.id, 'NotifyAboutFailingSubscribersRequest', new Uint8Array(0));
      send(topic.id, 'Initialize', new Uint8Array(0));
      await stillWorks();
    });
  });
}
