import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Props, Touch, Watch } from '../../../src/member/actor/index.ts';
import { registerActorMessages } from '../../../src/member/remote/actor-messages.ts';
import { Delivery } from '../../../src/member/remote/delivery.ts';
import { IncomingWatches } from '../../../src/member/remote/incoming-watches.ts';
import { type Caller, KnownPeers } from '../../../src/member/remote/known-peers.ts';
import { Replies } from '../../../src/member/remote/replies.ts';
import { Serialization } from '../../../src/member/remote/serialization.ts';
import { newRemoteStats } from '../../../src/member/remote/stats.ts';
import { EMPTY, encodeBatch, OutgoingEnvelope, readFrame, type WireBatch } from '../../../src/member/wire/index.ts';
import { ManualClock, openSystem, quiet } from '../actor/support.ts';

const GOSSIP = 'cluster.GossipRequest';
const PUBLISH = 'cluster.PubSubBatchTransport';
const DELIVER = 'cluster.DeliverBatchRequestTransport';
const ADDRESS = '10.0.0.1:1';
const MEMBER = 'm'.repeat(32);

class GossipRequest {}

/** Creates a `Delivery` as in a cluster member, and one actor. `got` contains the types of the messages that the actor received. */
function node(t: TestContext, maxWaitingBytes: number, delayFrames?: () => Promise<void>) {
  const { system } = openSystem(t);
  const got: string[] = [];
  system.root.spawnNamed(
    Props.fromFunction(({ message }) => {
      if (message instanceof GossipRequest) got.push(GOSSIP);
      if (message instanceof EncodedMessage) got.push(message.typeName);
    }),
    'ear',
  );
  const proofRequests: string[] = [];
  let proof = '';
  const requestProof = (address: string, id: string) => {
    proofRequests.push(address);
    proof = id;
  };
  // With a real clock, the request for a proof would be repeated after 100 ms.
  const peers = new KnownPeers({ clock: new ManualClock(), requestProof });
  t.after(() => peers.close());
  peers.setMembers(new Map());
  const stats = newRemoteStats();
  const serialization = new Serialization();
  serialization.registerClass(GossipRequest, { typeName: GOSSIP, encode: () => EMPTY, decode: () => new GossipRequest(), isCostly: true });
  registerActorMessages(serialization);
  const incomingWatches = new IncomingWatches({ clock: system.clock, registry: system.registry, peers });
  t.after(() => incomingWatches.close());
  const delivery = new Delivery({
    system,
    peers,
    incomingWatches,
    stats,
    maxWaitingBytes,
    serialization,
    logger: silentLogger,
    protectedIds: new Set(),
    hostedKinds: new Set(),
    memberTypes: new Set([GOSSIP]),
    topicRequests: new Set([PUBLISH]),
    memberRequests: new Set([DELIVER]),
    sentOnce: GOSSIP,
    reportsMissing: true,
    onTerminated() {},
    onAnonymousTerminated() {},
    delayFrames,
  });
  /** The caller answers the last request for a proof. */
  const prove = (caller: Caller) => peers.acceptProof(caller, proof);
  return { system, serialization, delivery, incomingWatches, peers, stats, proofRequests, got, prove };
}

function batch(...messages: readonly (readonly [typeName: string, data: Uint8Array, headers?: Record<string, string>])[]): WireBatch {
  const ear = new PID('', 'ear');
  const envelopes = messages.map(([typeName, data, headers]) => new OutgoingEnvelope(typeName, data, 0, ear, undefined, headers));
  const frame = readFrame(encodeBatch('S', envelopes, 0, { targetBytes: 2 ** 30, maxBytes: 2 ** 30, maxEnvelopes: 65_536 }).frame);
  assert.ok(frame.kind === 'batch');
  return frame.batch;
}

describe('a frame that must wait', () => {
  it('costs little time, however many others wait', (t) => {
    const { delivery, peers } = node(t, 4_000_000, () => new Promise(() => {}));
    let reads = 0;
    for (let i = 0; i < 1000; i++) {
      const caller = peers.createCaller(`${i}`, `10.0.0.1:${i}`);
      Object.defineProperty(caller, 'isMember', { get: () => ++reads < 0 });
      assert.equal(
        delivery.deliver(batch(['test.Short', EMPTY]), caller, () => {}),
        false,
      );
    }
    assert.ok(reads <= 1000, `${reads} reads`);
  });
});

describe('frames from outside the cluster', () => {
  it('are dropped when too many bytes are waiting; the largest frames are dropped first', async (t) => {
    const { delivery, peers, stats, got } = node(t, 4_000_000);
    const long = batch(...Array.from({ length: 60_000 }, () => ['test.Long', Buffer.alloc(20)] as const));
    let done = 0;
    for (let i = 0; i < 10; i++) delivery.deliver(long, peers.createCaller('outsider', ADDRESS), () => done++);
    delivery.deliver(batch(['test.Short', EMPTY]), peers.createCaller('newcomer', '10.0.0.2:1'), () => done++);
    await eventually(() => done >= 10 && got.includes('test.Short'));
    assert.ok(stats.malformed >= 6, `${stats.malformed} dropped`);
  });

  it('wait if they contain gossip, until the sender has proved that it is a member; other messages are delivered immediately', async (t) => {
    const { delivery, peers, proofRequests, got } = node(t, 4_000_000);
    const caller = peers.createCaller(MEMBER, ADDRESS);
    // The member is added to the member list after it has connected, so no proof was requested yet.
    peers.setMembers(new Map([[ADDRESS, MEMBER]]));
    delivery.deliver(batch([GOSSIP, Buffer.alloc(600_000)], ['test.Beside', EMPTY]), caller, () => {});
    await eventually(() => got.length > 0);
    assert.deepEqual([proofRequests, got], [[ADDRESS], ['test.Beside']]);
  });

  it('wait if they contain gossip, up to 8 MiB including headers, until the sender is in the member list', async (t) => {
    const { delivery, peers, got, prove } = node(t, 2 ** 30);
    const caller = peers.createCaller(MEMBER, ADDRESS);
    const headers = { long: 'x'.repeat(1_000_000) };
    let done = 0;
    for (let i = 0; i < 20; i++) if (delivery.deliver(batch([GOSSIP, EMPTY, headers]), caller, () => done++)) done++;
    await eventually(() => done === 20);
    peers.setMembers(new Map([[ADDRESS, MEMBER]]));
    prove(caller);
    await eventually(() => got.length === 8);
  });

  it('are dropped instead of waiting when their stream has closed', (t) => {
    const { delivery, peers, proofRequests } = node(t, 4_000_000);
    const caller = peers.createCaller(MEMBER, ADDRESS);
    peers.disconnected(caller);
    delivery.deliver(batch([GOSSIP, EMPTY]), caller, () => {});
    peers.setMembers(new Map([[ADDRESS, MEMBER]]));
    assert.deepEqual(proofRequests, []);
  });

  it('from a node with the address of a member but another id: messages about the membership wait until it is in the member list', async (t) => {
    const { delivery, peers, got, prove } = node(t, 2 ** 30);
    peers.setMembers(new Map([[ADDRESS, 'former']]));
    const caller = peers.createCaller(MEMBER, ADDRESS);
    const frame = batch([PUBLISH, EMPTY], [GOSSIP, EMPTY], ['test.Beside', EMPTY]);
    await new Promise<void>((resolve) => void (delivery.deliver(frame, caller, resolve) && resolve()));
    peers.setMembers([
      [ADDRESS, MEMBER],
      [ADDRESS, 'former'],
    ]);
    prove(caller);
    await eventually(() => got.length === 3);
    assert.deepEqual(got, ['test.Beside', PUBLISH, GOSSIP]);
  });
});

describe('a member that has not proved its identity yet', () => {
  const ear = new PID('', 'ear');

  for (const limit of ['memory for watches', 'number of watchers']) {
    it(`can watch an actor although others have used up the ${limit}`, async (t) => {
      const { system, serialization, delivery, incomingWatches, peers, stats, prove } = node(t, 2 ** 30);
      await quiet();
      peers.setMembers(new Map([[ADDRESS, MEMBER]]));
      const stranger = peers.createCaller('outsider', '10.0.0.9:1');
      const watcher = (name: string) => new PID('10.0.0.9:1', name);
      const pid = new PID(system.address, ear.id);
      if (limit === 'number of watchers')
        for (let i = 0; i < 1000; i++) system.registry.get(pid).sendSystemMessage(pid, new Watch(watcher(`${i}`)));
      else for (const length of [1_000_000, 1000]) for (let i = 0; incomingWatches.add(watcher(`${i}`.padEnd(length)), pid, stranger); i++);
      const watch = (by: PID, caller: Caller) =>
        new Promise<void>((resolve) => {
          const { typeName, data } = serialization.serialize(new Watch(by));
          if (delivery.deliver(batch([typeName, data]), caller, resolve)) resolve();
        });
      await watch(watcher('one more'.padEnd(4000)), stranger);
      assert.equal(stats.malformed, 1);
      const caller = peers.createCaller(MEMBER, ADDRESS);
      await watch(new PID(ADDRESS, 'watcher'.padEnd(4000)), caller);
      assert.equal(stats.malformed, 1);
      prove(caller);
      const terminated = new Promise<void>((resolve) => {
        const wire = { sendUserMessage() {}, sendSystemMessage: (to: PID) => void (to.address === ADDRESS && resolve()) };
        system.registry.registerResolver(() => wire);
      });
      system.root.stop(pid);
      await terminated;
    });
  }
});

describe('messages of an unknown caller', () => {
  const STRANGER = '127.0.0.1:666';
  const start = (t: TestContext) => {
    const { system, delivery, peers, prove, serialization, stats } = node(t, 2 ** 30);
    peers.setMembers(new Map([[ADDRESS, MEMBER]]));
    const received: string[] = [];
    const props = Props.fromFunction(({ message }) => void (message instanceof EncodedMessage && received.push(message.typeName)));
    const actor = system.root.spawnNamed(props, 'actor');
    const tell = async (caller: Caller, message: object, sender?: PID, target = new PID('', 'actor')) => {
      const { typeName, data } = serialization.serialize(message);
      const envelope = new OutgoingEnvelope(typeName, data, 0, target, sender, undefined);
      const frame = readFrame(encodeBatch('S', [envelope], 0, { targetBytes: 10_000, maxBytes: 10_000, maxEnvelopes: 1 }).frame);
      assert.ok(frame.kind === 'batch');
      const { batch } = frame;
      await new Promise<void>((resolve) => void (delivery.deliver(batch, caller, resolve) && resolve()));
      await new Promise((resolve) => setImmediate(resolve));
    };
    return { actor, peers, prove, received, stats, system, tell };
  };
  const text = (typeName: string) => new EncodedMessage(typeName, EMPTY);

  it('are refused if they name a member as the sender or the watcher', async (t) => {
    const { peers, received, stats, system, tell } = start(t);
    system.setAddress('10.0.0.9:1');
    const stranger = peers.createCaller('stranger', STRANGER);
    await tell(stranger, text('test.Forged'), new PID(ADDRESS, 'future$1', 7));
    await tell(stranger, new Touch(), new PID(ADDRESS, 'guardian$1'));
    await tell(stranger, new Watch(new PID(ADDRESS, 'victim')));
    assert.equal(stats.malformed, 3);
    await tell(stranger, text(PUBLISH), new PID(system.address, 'me'));
    assert.equal(stats.malformed, 4, 'nor this node itself');
    await tell(stranger, text(DELIVER), new PID(STRANGER, 'me'));
    await tell(stranger, text('test.Own'), new PID(STRANGER, 'me'));
    assert.deepEqual(received, ['test.Own']);
  });

  it('arrive immediately if they are the reply to a request', async (t) => {
    const { peers, system, tell } = start(t);
    const replies = new Replies(system.registry);
    system.registry.registerLocalResolver(({ id }) => (id.startsWith('future$') ? replies : undefined));
    const reply = new Promise<unknown>((resolve) => {
      const { requestId } = system.registry.requests.open((_, message) => resolve(message), 60_000, new PID(ADDRESS, 'a'));
      const target = new PID('', replies.idFor(ADDRESS, requestId), requestId);
      void tell(peers.createCaller(MEMBER, ADDRESS), text('test.Reply'), undefined, target);
    });
    assert.equal(((await reply) as EncodedMessage).typeName, 'test.Reply');
  });
});

describe('a short message in a long frame', () => {
  /** Delivers frames to an actor that keeps its messages. Each frame has one message of 10 bytes for the actor, and other data. */
  async function keep(t: TestContext, count: number, frameBytes: number) {
    const { system, delivery, peers } = node(t, 2 ** 30);
    const kept: EncodedMessage[] = [];
    let open = () => {};
    const gate = new Promise<void>((resolve) => (open = resolve));
    t.after(() => open());
    system.root.spawnNamed(
      Props.fromFunction(({ message }) => {
        if (!(message instanceof EncodedMessage)) return undefined;
        kept.push(message);
        return gate;
      }),
      'keeper',
    );
    const short = new OutgoingEnvelope('test.Short', Buffer.alloc(10), 0, new PID('', 'keeper'), undefined, undefined);
    const rest = new OutgoingEnvelope('test.Rest', Buffer.alloc(frameBytes), 0, new PID('', 'nobody'), undefined, undefined);
    const { frame } = encodeBatch('S', [short, rest], 0, { targetBytes: 2 ** 30, maxBytes: 2 ** 30, maxEnvelopes: 2 });
    for (let i = 0; i < count; i++) {
      const received = readFrame(Buffer.from(frame));
      assert.ok(received.kind === 'batch');
      const { batch } = received;
      await new Promise<void>((resolve) => {
        if (delivery.deliver(batch, peers.createCaller('outsider', ADDRESS), resolve)) resolve();
      });
    }
    open();
    await eventually(() => kept.length === count);
    return kept.filter(({ data }) => data.buffer.byteLength >= frameBytes).length;
  }

  it('does not keep the frame in memory', async (t) => {
    assert.equal(await keep(t, 3, 1_000_000), 0);
  });

  it('is a view into a normal frame only while few messages are waiting', async (t) => {
    const views = await keep(t, 3000, 20_000);
    assert.ok(views > 500 && views <= 2048, `${views} views`);
  });
});
