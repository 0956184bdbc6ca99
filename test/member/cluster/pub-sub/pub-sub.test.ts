// @slow
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type Actor, type Context, EncodedMessage, PID, Props } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, defineGrain, type SubscriberStore, type Subscription } from '../../../../src/member/cluster/index.ts';
import {
  Initialize,
  PublishResponse,
  PubSubAutoRespondBatch,
  PubSubBatch,
  SubscribeRequest,
  type Subscriber,
} from '../../../../src/member/dialects/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import { OrderDesk } from '../../../codegen/gen/shop/order_pb.ts';
import { HELLO_TYPES, hello } from '../../remote/nodes.ts';
import { TestCluster } from '../test-cluster.ts';

const nameIn = (message: unknown) =>
  message instanceof EncodedMessage && message.typeName === 'hello.HelloRequest' ? Buffer.from(message.data).toString('utf8', 2) : '?';
const names = (count: number, prefix = 'n') => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

/** The messages that virtual actors of these kinds received, by `kind/identity`. */
const received = new Map<string, string[]>();
function record(kind: string, identity: string, what: string): void {
  const key = `${kind}/${identity}`;
  received.set(key, [...(received.get(key) ?? []), what]);
}

const listener: ClusterKind = {
  names: 'Listener',
  create: ({ identity }): Actor => ({
    receive(ctx: Context) {
      if (!(ctx.message instanceof EncodedMessage)) return;
      const name = nameIn(ctx.message);
      if (name === 'fail') throw new Error('failed by the test');
      record('Listener', identity, name);
      if (ctx.sender !== undefined) ctx.respond(ctx.message);
    },
  }),
};
const desk = defineGrain({
  service: OrderDesk,
  kind: 'Desk',
  create: ({ identity }) => ({
    place: (order) => order,
    cancel() {},
    get: () => ({}),
    clear() {},
    onReceive: (ctx) => {
      if (ctx.message instanceof EncodedMessage) record('Desk', identity, nameIn(ctx.message));
    },
  }),
});

/** Stores subscribers in memory, so that a test can see who is subscribed. */
class MemoryStore implements SubscriberStore {
  readonly lists = new Map<string, readonly Subscriber[]>();
  failing = false;
  async load(topic: string) {
    if (this.failing) throw new Error('the store is locked');
    return this.lists.get(topic) ?? [];
  }
  async save(topic: string, subscribers: readonly Subscriber[]) {
    this.lists.set(topic, subscribers);
  }
  pids(topic: string): string[] {
    return (this.lists.get(topic) ?? []).map((each) => ('pid' in each ? each.pid.toString() : each.identity)).sort();
  }
}

async function topicAt(host: Cluster, prefix: string): Promise<string> {
  for (let i = 0; ; i++) {
    const { pid } = await host.get(`${prefix}-${i}`, 'prototopic');
    if (pid?.address === host.address) return `${prefix}-${i}`;
  }
}

for (const dialect of ['csharp', 'go'] as const) {
  describe(`pub-sub of three ${dialect} members`, () => {
    const store = new MemoryStore();
    const testCluster = new TestCluster({ dialect, types: HELLO_TYPES, subscriberStore: store });
    let members: readonly [Cluster, Cluster, Cluster];
    const subscriptions: Subscription[] = [];
    const listen = async (cluster: Cluster, topic: string) => {
      const got: string[] = [];
      subscriptions.push(await cluster.pubSub.subscribe(topic, (message) => void got.push(nameIn(message))));
      return got;
    };

    before(async () => {
      members = [
        await testCluster.join({ kinds: [listener, desk] }),
        await testCluster.join({ kinds: [listener] }),
        await testCluster.join(),
      ];
      await eventually(() => members.every((cluster) => cluster.members.length === 3));
    });
    afterEach(async () => {
      await Promise.all(subscriptions.splice(0).map((each) => each.unsubscribe()));
      received.clear();
    });
    after(() => testCluster.close());

    it('every member with a store hosts topics', () => {
      const kinds = members[0].members.map((member) => member.kinds.join());
      assert.deepEqual(kinds.sort(), ['Desk,Listener,prototopic', 'Listener,prototopic', 'prototopic']);
      const twice = { dialect, cluster: 'x', provider: fixed({ members: [] }), kinds: [{ ...listener, names: 'prototopic' }] };
      assert.throws(() => new Cluster(twice), { code: 'CONFIG_INVALID', message: /prototopic/ });
    });

    it('handlers on all members receive each message once and in order, for any publisher and any location of the topic', async () => {
      for (const host of members) {
        const topic = await topicAt(host, 'news');
        const got = await Promise.all(members.map((cluster) => listen(cluster, topic)));
        const published: string[] = [];
        for (const publisher of members)
          for (const name of names(3, `${members.indexOf(publisher)}-`)) {
            await publisher.pubSub.publish(topic, hello(name));
            published.push(name);
          }
        for (const each of got) await eventually(() => assert.deepEqual(each, published));
      }
    });

    it('virtual actors on all members receive messages, including grains', async () => {
      const topic = await topicAt(members[2], 'grains');
      // The owners depend on the ports, which are random.
      const ownedBy = (host: Cluster) => names(1000, 'listener').filter((each) => host.ownerOf(each, 'Listener') === host.address);
      const identities = [members[0], members[1]].flatMap((host) => ownedBy(host).slice(0, 5));
      for (const identity of identities) await members[0].pubSub.subscribe(topic, { identity, kind: 'Listener' });
      await members[1].pubSub.subscribe(topic, { identity: 'd', kind: 'Desk' });
      await members[1].pubSub.publishBatch(topic, ['a', 'b', 'c'].map(hello));
      for (const identity of identities) await eventually(() => assert.deepEqual(received.get(`Listener/${identity}`), ['a', 'b', 'c']));
      await eventually(() => assert.deepEqual(received.get('Desk/d'), ['a', 'b', 'c']));
      const places = new Set(await Promise.all(identities.map(async (each) => (await members[2].get(each, 'Listener')).pid?.address)));
      assert.equal(places.size, 2, 'on both members');
      const [leaves, stays] = identities as [string, string];
      await members[2].pubSub.unsubscribe(topic, { identity: leaves, kind: 'Listener' });
      await members[2].pubSub.publish(topic, hello('d'));
      await eventually(() => assert.equal(received.get(`Listener/${stays}`)?.length, 4));
      assert.equal(received.get(`Listener/${leaves}`)?.length, 3);
    });

    it('a batch sent directly to a virtual actor is split into messages and gets a reply', async () => {
      const batch = new PubSubAutoRespondBatch(new PubSubBatch(['a', 'b'].map(hello)));
      for (const from of members)
        for (const kind of ['Listener', 'Desk']) {
          received.clear();
          assert.equal((await from.request('direct', kind, batch)) instanceof PublishResponse, true);
          assert.deepEqual(received.get(`${kind}/direct`), ['a', 'b']);
        }
    });

    it('a virtual actor that fails during a batch loses only the message that it failed on', async () => {
      const topic = await topicAt(members[2], 'failing');
      await members[0].pubSub.subscribe(topic, { identity: 'f', kind: 'Listener' });
      await members[0].pubSub.publishBatch(topic, ['a', 'fail', 'b', 'c'].map(hello));
      await eventually(() => assert.deepEqual(received.get('Listener/f'), ['a', 'b', 'c']));
    });

    it('a second subscription has no effect, and one `unsubscribe` removes it', async () => {
      const topic = await topicAt(members[0], 'twice');
      const got: string[] = [];
      const { root } = members[1].system;
      const pid = root.spawn(Props.fromFunction(({ message }) => void (message instanceof EncodedMessage && got.push(nameIn(message)))));
      const other = await listen(members[1], topic);
      await members[1].pubSub.subscribe(topic, pid);
      await members[1].pubSub.subscribe(topic, { pid });
      await members[2].pubSub.publish(topic, hello('a'));
      await eventually(() => assert.deepEqual([other, got], [['a'], ['a']]));
      await members[1].pubSub.unsubscribe(topic, pid);
      await members[1].pubSub.unsubscribe(topic, pid);
      await members[2].pubSub.publish(topic, hello('b'));
      await eventually(() => assert.equal(other.length, 2));
      assert.deepEqual(got, ['a']);
      assert.deepEqual(store.pids(topic).length, 1);
    });

    it('subscribers are removed if the actor stopped, never existed, or has an unreachable address', async () => {
      for (const host of members) {
        const topic = await topicAt(host, 'dead');
        const got = await listen(members[1], topic);
        const before = store.pids(topic);
        for (const address of [...members.map((each) => each.address), '127.0.0.1:1'])
          await members[0].request(topic, 'prototopic', new SubscribeRequest({ pid: new PID(address, 'missing') }));
        assert.equal(store.pids(topic).length, 5);
        await members[2].pubSub.publish(topic, hello('a'));
        await eventually(() => assert.deepEqual(store.pids(topic), before), { timeoutMs: 60_000 });
        assert.deepEqual(got, ['a']);
      }
    });

    it('system actors cannot be subscribers', async () => {
      const topic = await topicAt(members[0], 'system');
      const got = await listen(members[1], topic);
      const before = members[1].remote.stats.malformed;
      const ids = [...members[1].remote.protectedIds, '$guardian', members[1].system.registry.requests.id];
      for (const id of ids) await members[0].request(topic, 'prototopic', new SubscribeRequest({ pid: new PID(members[1].address, id) }));
      await members[0].pubSub.publish(topic, hello('a'));
      await eventually(() => assert.deepEqual(got, ['a']));
      await eventually(() => assert.equal(members[1].remote.stats.malformed, before + ids.length));
      await members[2].pubSub.publish(topic, hello('b'));
      await eventually(() => assert.deepEqual(got, ['a', 'b']));
    });

    it('if a virtual actor cannot be found, C# fails the batch and Go skips the actor', async () => {
      const topic = await topicAt(members[0], 'nowhere');
      const got = await listen(members[1], topic);
      await members[0].pubSub.subscribe(topic, { identity: 'x', kind: 'NotHosted' });
      const published = members[2].pubSub.publish(topic, hello('a'));
      if (dialect === 'csharp') await assert.rejects(published, { code: 'UNREACHABLE' });
      else await published;
      await members[0].pubSub.unsubscribe(topic, { identity: 'x', kind: 'NotHosted' });
      await members[2].pubSub.publish(topic, hello('b'));
      await eventually(() => assert.deepEqual(got, dialect === 'csharp' ? ['b'] : ['a', 'b']));
    });

    it('types that peers may not have and types of Proto.Actor itself are not published', async () => {
      const topic = await topicAt(members[0], 'refused');
      const got = await listen(members[1], topic);
      const refused = [
        new EncodedMessage('actor.PoisonPill', new Uint8Array(0)),
        new EncodedMessage('cluster.pubsub.SubscribeRequest', new Uint8Array(0)),
        new EncodedMessage('hello.HelloRequest', new Uint8Array(0), 1),
        { no: 'codec' },
        ...(dialect === 'go' ? [new EncodedMessage('no.SuchType', new Uint8Array(0))] : []),
      ];
      for (const message of refused) await assert.rejects(members[2].pubSub.publish(topic, message), { code: 'WIRE_REFUSED' });
      await assert.rejects(members[2].pubSub.publish(topic, hello('x'.repeat(4 << 20))), { code: 'TOO_LARGE' });
      await members[2].pubSub.publish(topic, hello('a'));
      await eventually(() => assert.deepEqual(got, ['a']));
    });

    it('a published message of a Proto.Actor type has no effect on the subscriber', async () => {
      const topic = await topicAt(members[0], 'poison');
      const got = await listen(members[1], topic);
      const pill = new EncodedMessage('actor.PoisonPill', new Uint8Array(0));
      // A C# or Go member may publish this.
      await members[0].request(topic, 'prototopic', new PubSubBatch([pill, hello('a')]));
      await eventually(() => assert.deepEqual(got, ['a']));
      assert.notEqual(members[1].remote.stats.malformed, 0);
    });

    it('objects are encoded and decoded by their codec', async () => {
      class Note {
        readonly text: string;
        constructor(text: string) {
          this.text = text;
        }
      }
      for (const { remote } of members) {
        remote.serialization.registerClass(Note, {
          typeName: 'hello.Empty',
          encode: ({ text }) => Buffer.from(text),
          decode: (data) => {
            if (data.length === 0) throw new Error('no text');
            return new Note(Buffer.from(data).toString());
          },
        });
      }
      const got: unknown[] = [];
      subscriptions.push(await members[1].pubSub.subscribe('objects', (message) => void got.push(message)));
      await members[2].pubSub.publishBatch('objects', [new Note('a'), new EncodedMessage('hello.Empty', new Uint8Array(0)), new Note('b')]);
      await eventually(() => assert.deepEqual(got, [new Note('a'), new Note('b')]));
    });

    it('a topic stops after the idle timeout of its producer', async () => {
      const topic = await topicAt(members[0], 'idle');
      const { pid } = await members[0].get(topic, 'prototopic');
      await members[1].request(topic, 'prototopic', new Initialize(50));
      await eventually(() => members[0].system.registry.find(pid?.id ?? '') === undefined);
      const notStopping = await topicAt(members[0], 'busy');
      await members[1].request(notStopping, 'prototopic', new Initialize(1e15));
      await members[1].request(notStopping, 'prototopic', new Initialize(undefined));
      assert.equal((await members[0].get(notStopping, 'prototopic')).status, 'OK');
    });

    it('a topic retries until it can load its subscribers', async () => {
      store.lists.set('locked', [{ identity: 'l', kind: 'Listener' }]);
      store.failing = true;
      const published = members[0].pubSub.publish('locked', hello('a'), { timeoutMs: 30_000 });
      await members[0].get('locked', 'prototopic');
      store.failing = false;
      await published;
      await eventually(() => assert.deepEqual(received.get('Listener/l'), ['a']));
      assert.deepEqual(store.pids('locked'), ['l']);
    });

    it('when a member leaves, its topics keep their subscribers on other members, and all topics lose their subscribers on it', async () => {
      const fourth = await testCluster.join();
      await eventually(() => members.every((cluster) => cluster.members.length === 4));
      const moving = await topicAt(fourth, 'moving');
      const staying = await topicAt(members[0], 'staying');
      const got = await listen(members[1], moving);
      await members[1].pubSub.subscribe(moving, { identity: 'm', kind: 'Listener' });
      await fourth.pubSub.subscribe(staying, () => {});
      assert.equal(store.pids(staying).length, 1);
      await fourth.leave();
      await eventually(() => assert.equal(store.pids(staying).length, 0));
      await members[0].pubSub.publish(moving, hello('a'));
      await eventually(() => assert.deepEqual([got, received.get('Listener/m')], [['a'], ['a']]));
    });
  });

  describe(`a ${dialect} topic without a store`, () => {
    it('moves to another member, and local subscriptions are renewed', async (t) => {
      const testCluster = new TestCluster({ dialect, hostTopics: true, types: HELLO_TYPES });
      t.after(() => testCluster.close());
      const [first, second] = [await testCluster.join(), await testCluster.join()];
      await eventually(() => first.members.length === 2);
      const topic = await topicAt(second, 'forgetful');
      const got: string[] = [];
      await first.pubSub.subscribe(topic, (message) => void got.push(nameIn(message)));
      await second.leave();
      await eventually(() => first.members.length === 1);
      await first.pubSub.publish(topic, hello('a'));
      await eventually(() => assert.deepEqual(got, ['a']));
    });

    it('is not available before the member has joined or after it has left', async (t) => {
      const cluster = new Cluster({ dialect, cluster: 'x', provider: fixed({ members: [] }) });
      t.after(() => cluster.leave());
      await assert.rejects(cluster.pubSub.publish('x', new EncodedMessage('google.protobuf.Empty', new Uint8Array(0))), {
        code: 'UNREACHABLE',
      });
      await assert.rejects(
        cluster.pubSub.subscribe('x', () => {}),
        { code: 'UNREACHABLE' },
      );
      const aborted = AbortSignal.abort(new Error('failed by the test'));
      await cluster.join();
      await assert.rejects(
        cluster.pubSub.subscribe('x', () => {}, { signal: aborted }),
        /failed by the test/,
      );
      await cluster.leave();
      await assert.rejects(cluster.pubSub.subscribe('x', new PID('a:1', 'b')), { code: 'UNREACHABLE' });
    });
  });
}
