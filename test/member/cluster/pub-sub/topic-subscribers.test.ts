import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { ByteBudget } from '../../../../src/common/byte-budget.ts';
import { silentLogger } from '../../../../src/common/logger.ts';
import { MessageEnvelope, PID, Props } from '../../../../src/member/actor/index.ts';
import { noStore, type SubscriberStore } from '../../../../src/member/cluster/pub-sub/subscriber-store.ts';
import { TopicActor, type TopicActorDeps } from '../../../../src/member/cluster/pub-sub/topic-actor.ts';
import { TopicHosts } from '../../../../src/member/cluster/pub-sub/topic-hosts.ts';
import { dialects, SubscribeRequest } from '../../../../src/member/dialects/index.ts';
import { ManualClock, openSystem, quiet } from '../../actor/support.ts';

const MEMBER = '10.0.0.1:1';
const CLIENT = '10.0.0.2:1';
const STRANGER = '10.0.0.9:1';

/** Starts topics on a member. The client is connected, the stranger is not. */
async function startTopics(t: TestContext, { count = 2, store = noStore }: { count?: number; store?: SubscriberStore } = {}) {
  const clock = new ManualClock();
  const { system } = openSystem(t, { clock });
  const subscriberBytes = new ByteBudget(2 * 1024 * 1024);
  const connected = new Set([CLIENT]);
  const kinds = new Set(['Hosted']);
  let refused = 0;
  const deps = {
    cluster: {},
    dialect: dialects.csharp,
    members: {
      byAddress: (address: string) => (address === MEMBER ? {} : undefined),
      hosts: (kind: string) => kinds.has(kind),
    },
    guard: {},
    store,
    reader: { refuse: () => refused++ },
    logger: silentLogger,
    subscriberBytes,
    isConnected: (address: string) => connected.has(address),
    hosts: new TopicHosts(true),
  } as unknown as TopicActorDeps;
  const topics = Array.from({ length: count }, (_, i) => system.root.spawn(Props.fromProducer(() => new TopicActor(`news ${i}`, deps))));
  await quiet();
  /** Returns how many subscriptions were refused. */
  const subscribe = async (address: string, count: number, { kind = '', sender = address } = {}) => {
    refused = 0;
    for (let i = 0; i < count; i++) {
      const request = new SubscribeRequest(kind === '' ? { pid: new PID(address, `${i}`.padEnd(4000)) } : { identity: `${i}`, kind });
      system.root.send(topics[i % topics.length]!, new MessageEnvelope(request, new PID(sender, 'me')));
    }
    await quiet();
    return refused;
  };
  /** Lets the topics search for subscribers that are gone. */
  const search = async (times: number) => {
    for (let i = 0; i < times; i++) {
      clock.advance(60_000);
      await quiet();
    }
  };
  return { connected, kinds, search, system, subscriberBytes, subscribe, topics };
}

it('the subscribers of all topics share a memory limit, with a part for members, and release it when a topic stops', async (t) => {
  const { system, subscriberBytes, subscribe, topics } = await startTopics(t);
  for (const address of [STRANGER, MEMBER]) {
    const refused = await subscribe(address, 1000);
    assert.ok(refused > 800 && refused < 950, `refused ${refused} subscriptions of ${address}`);
  }
  for (const topic of topics) await system.root.stopAsync(topic);
  assert.equal(subscriberBytes.used, 0);
});

it('a node outside the cluster cannot subscribe actors of a member', async (t) => {
  const { subscribe } = await startTopics(t);
  assert.equal(await subscribe(MEMBER, 10, { sender: STRANGER }), 10);
  assert.equal(await subscribe(MEMBER, 10), 0);
});

it('non-members can keep only a limited number of topics running', async (t) => {
  const { subscriberBytes, subscribe, system, topics } = await startTopics(t, { count: 1000 });
  const refused = await subscribe(STRANGER, 1000, { kind: 'Invented' });
  assert.ok(refused > 700 && refused < 800, `refused ${refused}`);
  assert.equal(await subscribe(MEMBER, 1000, { kind: 'Hosted' }), 0);
  for (const topic of topics) await system.root.stopAsync(topic);
  assert.equal(subscriberBytes.used, 0);
});

it('a topic removes subscribers on nodes that are gone for several minutes', async (t) => {
  const { connected, search, subscriberBytes, subscribe } = await startTopics(t);
  await subscribe(MEMBER, 4);
  await subscribe(CLIENT, 4);
  const before = subscriberBytes.used;
  await subscribe(STRANGER, 20);
  assert.ok(subscriberBytes.used > before);
  connected.delete(CLIENT);
  await search(1);
  connected.add(CLIENT);
  await search(5);
  assert.equal(subscriberBytes.used, before);
});

it('a topic removes virtual actors that a non-member has subscribed, if no member hosts their kind for several minutes', async (t) => {
  const { kinds, search, subscriberBytes, subscribe } = await startTopics(t);
  await subscribe(CLIENT, 4, { kind: 'Hosted' });
  await subscribe(MEMBER, 4, { kind: 'Stopped' });
  const before = subscriberBytes.used;
  await subscribe(CLIENT, 20, { kind: 'Invented' });
  kinds.delete('Hosted');
  await search(4);
  kinds.add('Hosted');
  await search(1);
  assert.equal(subscriberBytes.used, before);
});

it('a topic starts with all stored subscribers, even if the memory limit is reached', async (t) => {
  const stored = Array.from({ length: 1000 }, (_, i) => ({ pid: new PID(MEMBER, `${i}`.padEnd(4000)) }));
  const { subscribe, subscriberBytes } = await startTopics(t, { store: { ...noStore, load: async () => stored } });
  assert.ok(subscriberBytes.used > subscriberBytes.maxBytes);
  assert.equal(await subscribe(MEMBER, 1000), 0);
});
