import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { ProtogateError } from '../../../src/common/errors.ts';
import { KindDirectory } from '../../../src/gateway/clusters/kind-directory.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { MemoryDirectory } from '../../../src/kit/testkit/memory-directory.ts';
import { MemoryNetwork } from '../../../src/kit/testkit/memory-network.ts';
import { type Context, EncodedMessage, type Headers } from '../../../src/member/actor/index.ts';
import {
  Cluster,
  type ClusterInit,
  type ClusterKind,
  ClusterTopology,
  defineGrain,
  GrainClient,
  GrainError,
  type GrainMethods,
} from '../../../src/member/cluster/index.ts';
import { Reminders as RemindersService, type SetReminderRequestSchema } from '../../../src/member/state/gen/reminders_pb.ts';
import { MemoryStore, type Persistence } from '../../../src/member/state/index.ts';
import { GROUPS, REMINDERS_KIND, Reminders, type ReminderTime } from '../../../src/member/state/reminders/reminders.ts';
import { remindersKind } from '../../../src/member/state/reminders/reminders-kind.ts';
import { ManualClock, MemoryLogger, quiet } from '../actor/support.ts';
import { reasonIs } from './counter.ts';
import { memoryRig, natsRig } from './rigs.ts';

const SECOND = 1000;
const MINUTE = 60_000;

class GroupClient extends GrainClient {
  constructor(cluster: Cluster) {
    super(cluster, '0', REMINDERS_KIND);
  }

  set(request: MessageInitShape<typeof SetReminderRequestSchema>): Promise<unknown> {
    return this.call(RemindersService.method.set, request);
  }
}

type OnRemind = (name: string, reminders: Reminders, identity: string, ctx: Context) => void | Promise<void>;
type OnWork = (reminders: Reminders, ctx: Context) => Promise<void>;

/**
 * `set <name> <ReminderTime as JSON>`, `cancel <name>` and `work` are messages of the actor. `onRemind` is called for each reminder, `onWork` for
 * `work`.
 */
function cartKind(onRemind: OnRemind, onWork?: OnWork): ClusterKind {
  const create = (init: ClusterInit) => {
    const reminders: Reminders = new Reminders(init, ({ name }, ctx) => onRemind(name, reminders, init.identity, ctx));
    return {
      async receive(ctx: Context) {
        if (!(ctx.message instanceof EncodedMessage)) return;
        const [what, name, time] = Buffer.from(ctx.message.data).toString().split(' ');
        if (what === 'set') await reminders.set(name!, JSON.parse(time!) as ReminderTime);
        if (what === 'cancel') await reminders.cancel(name!);
        if (what === 'work') await onWork!(reminders, ctx);
        ctx.respond(new EncodedMessage('google.protobuf.Empty', new Uint8Array()));
      },
    };
  };
  return { names: 'Cart', create };
}

async function call(cluster: Cluster, text: string, identity = 'roger', headers: Headers = {}): Promise<void> {
  const reply = await cluster.request(identity, 'Cart', new EncodedMessage('google.protobuf.Empty', Buffer.from(text)), { headers });
  const { typeName, data } = reply as EncodedMessage;
  const read = cluster.dialect.grain.readReply(typeName, data);
  if ('error' in read) throw new GrainError(read.error.reason, read.error.message);
}

/** Sends the message of a reminder that is not stored. Returns whether the actor refuses it. */
async function sendForged(cluster: Cluster, identity: string, headers: Headers | undefined): Promise<boolean> {
  const { grain } = cluster.dialect;
  const message = grain.encodeCall(2 ** 31 - 1, 'google.protobuf.Empty', new Uint8Array());
  const { typeName, data } = (await cluster.request(identity, 'Cart', message, { headers })) as EncodedMessage;
  const reply = grain.readReply(typeName, data);
  return 'error' in reply && reply.error.reason === 'NOT_FOUND';
}

/** A cluster in this process. All members share one clock and one store. */
function openShop(t: TestContext, dialect: 'csharp' | 'go', onRemind: OnRemind, store: Persistence = new MemoryStore()) {
  const clock = new ManualClock();
  const network = new MemoryNetwork();
  const directory = new MemoryDirectory(network, { refreshMs: 20 });
  const logger = new MemoryLogger();
  const members: Cluster[] = [];
  const close = async () => void (await Promise.all(members.splice(0).map((member) => member.leave())));
  t.after(close);
  const cart = cartKind(onRemind);
  return {
    cart,
    startedAt: clock.dateNow(),
    close,
    logger,
    async join(kinds: readonly ClusterKind[] = [cart, remindersKind({ store })]) {
      const member = new Cluster({
        ...{ dialect, cluster: 'shop', clock, gossipIntervalMs: 20, logger, kinds },
        provider: directory.provider,
        remote: { transport: network.transport() },
      });
      members.push(member);
      await member.join();
      await eventually(() => members.every((each) => each.members.length === members.length));
      return member;
    },
    /** Advances the time in steps, until `isDone`. */
    async advance(ms: number, isDone: () => boolean = () => true, stepMs = 0) {
      clock.advance(ms);
      await eventually(() => {
        clock.advance(stepMs);
        return isDone();
      });
    },
  };
}

const storedIn = async (store: Persistence) => {
  const states = await Promise.all(GROUPS.map((identity) => store.load({ kind: `${REMINDERS_KIND}/of/Cart`, identity })));
  return states.flatMap((stored) =>
    stored === undefined ? [] : (JSON.parse(Buffer.from(stored.state).toString())[0] as { name: string; dueAt: number }[]),
  );
};

for (const [dialect, openStore] of [
  ['csharp', memoryRig],
  ['go', natsRig],
] as const)
  describe(`reminders in a ${dialect} cluster`, () => {
    it('activate the actor, also after all members have stopped, and are sent once for all missed periods', async (t) => {
      const reminded: string[] = [];
      const { store, close } = await openStore();
      t.after(close);
      const shop = openShop(t, dialect, (name, _, identity) => void reminded.push(`${identity} ${name}`), store);
      // The actors and their reminders are on different members.
      const join = async () => {
        const member = await shop.join([shop.cart]);
        await shop.join([remindersKind({ store })]);
        return member;
      };
      const member = await join();
      for (const identity of ['roger', 'alice']) await call(member, `set pay {"afterMs":${MINUTE}}`, identity);
      await call(member, `set news {"afterMs":${5 * MINUTE},"everyMs":${MINUTE}}`);
      await call(member, `set never {"everyMs":${MINUTE}}`);
      await call(member, 'cancel never');
      await shop.advance(MINUTE - 1);
      assert.deepEqual(reminded, []);
      await shop.advance(1, () => reminded.length === 2);
      assert.deepEqual(reminded.splice(0).sort(), ['alice pay', 'roger pay']);
      await eventually(async () => (await storedIn(store)).length === 1);

      await shop.close();
      await shop.advance(60.5 * MINUTE);
      await join();
      // If the member of the cart does not know the other one yet, the reminder is sent again after a second.
      await shop.advance(0, () => reminded.length === 1, 100);
      await eventually(async () => (await storedIn(store))[0]?.dueAt === shop.startedAt + 62 * MINUTE);
      await shop.advance(MINUTE / 2, () => reminded.length === 2);
      assert.deepEqual(reminded, ['roger news', 'roger news']);
    });
  });

it('NATS and HTTP clients do not see the kind that stores reminders', () => {
  const member = { id: 'a', host: 'h', port: 1, kinds: ['Cart', REMINDERS_KIND] };
  assert.deepEqual(new KindDirectory(new ClusterTopology(0n, [member], [], [])).kinds, ['Cart']);
});

describe('a reminder', () => {
  for (const [activation, onEnd] of [
    ['the same activation', () => {}],
    ['the next activation', (ctx: Context) => ctx.stop(ctx.self)],
  ] as const)
    it(`that was due before it was cancelled or replaced is not handled by ${activation}`, async (t) => {
      const reminded: string[] = [];
      const shop = openShop(t, 'csharp', (name) => void reminded.push(name));
      const onWork: OnWork = async (reminders, ctx) => {
        await shop.advance(SECOND);
        await quiet(); // Now the reminders wait for the end of this call.
        await reminders.cancel('once');
        await reminders.cancel('periodic');
        await reminders.set('replaced', { afterMs: SECOND });
        onEnd(ctx);
      };
      const member = await shop.join([cartKind((name) => void reminded.push(name), onWork), remindersKind({ store: new MemoryStore() })]);
      for (const name of ['once', 'replaced']) await call(member, `set ${name} {"afterMs":${SECOND}}`);
      await call(member, `set periodic {"everyMs":${SECOND}}`);
      await call(member, 'work');
      await call(member, `set last {"afterMs":${SECOND}}`);
      assert.deepEqual(reminded, []);
      await shop.advance(SECOND, () => reminded.length >= 2);
      assert.deepEqual(reminded.sort(), ['last', 'replaced']);
    });

  it('is not confused with a call that has its headers', async (t) => {
    const reminded: (Headers | undefined)[] = [];
    const shop = openShop(t, 'go', () => {});
    const onRemind = (_name: string, _reminders: Reminders, _identity: string, { headers }: Context) => void reminded.push(headers);
    const member = await shop.join([cartKind(onRemind), remindersKind({ store: new MemoryStore() })]);
    await call(member, 'set pay {"afterMs":0}');
    await shop.advance(0, () => reminded.length === 1);
    await call(member, 'set news {"afterMs":0}', 'alice', reminded[0]);
    await shop.advance(0, () => reminded.length === 2);
    assert.ok(await sendForged(member, 'alice', reminded[0]));
    assert.equal(reminded.length, 2);
  });

  it('is repeated until the callback succeeds, and the callback can set it again', async (t) => {
    const attempts: string[] = [];
    const store = new MemoryStore();
    const onRemind = async (name: string, reminders: Reminders) => {
      attempts.push(name);
      if (attempts.length < 3) throw new Error('no mail server');
      if (attempts.length === 3) await reminders.set(name, { afterMs: MINUTE });
    };
    const shop = openShop(t, 'go', onRemind, store);
    await call(await shop.join(), 'set pay {"afterMs":0}');
    for (const count of [1, 2, 3]) await shop.advance(count * 1000, () => attempts.length === count);
    await eventually(async () => (await storedIn(store))[0]!.dueAt > shop.startedAt + MINUTE);
    await shop.advance(MINUTE, () => attempts.length === 4);
    await eventually(async () => (await storedIn(store)).length === 0);
  });

  it('is not lost while the cluster is split, and both halves change the same reminders', async (t) => {
    const reminded = new Set<string>();
    const store = new MemoryStore();
    const halves = [0, 1].map(() => openShop(t, 'go', (name) => void reminded.add(name), store));
    const [first, second] = (await Promise.all(halves.map((half) => half.join()))) as [Cluster, Cluster];
    // Now both have loaded the reminders.
    await call(second, 'cancel x');
    await call(first, 'cancel x');
    await call(first, `set a {"afterMs":${MINUTE}}`);
    // The second half has an older state. Its caller does not notice this.
    await call(second, `set b {"afterMs":${MINUTE}}`);
    await halves[0]!.advance(MINUTE, () => reminded.has('a'));
    await halves[1]!.advance(MINUTE, () => reminded.has('b'));
    await eventually(async () => (await storedIn(store)).length === 0);
  });

  it('has one receiver: an actor cannot have two Reminders', () => {
    const init = { identity: 'roger', kind: 'Cart' } as ClusterInit;
    new Reminders(init, () => {});
    assert.throws(() => new Reminders(init, () => {}), /Cart\/roger has two Reminders: create one/);
  });

  it('arrives after the store was down when it was due', async (t) => {
    const reminded: string[] = [];
    const memory = new MemoryStore();
    let isDown = false;
    const whenUp = async <T>(use: () => Promise<T>) => {
      if (isDown) throw new ProtogateError('UNREACHABLE', 'the store is down');
      return use();
    };
    const store: Persistence = {
      load: (key) => whenUp(() => memory.load(key)),
      save: (key, state, version) => whenUp(() => memory.save(key, state, version)),
      delete: (key, version) => whenUp(() => memory.delete(key, version)),
    };
    const shop = openShop(t, 'go', (name) => void reminded.push(name), store);
    const member = await shop.join();
    await call(member, `set pay {"everyMs":${MINUTE}}`);
    isDown = true;
    await shop.advance(MINUTE, () => shop.logger.lines.some(({ message }) => message.startsWith('a reminder was not handled')));
    await assert.rejects(call(member, 'cancel x'), reasonIs('UNREACHABLE'));
    assert.deepEqual(reminded, []);
    isDown = false;
    await shop.advance(SECOND * 2, () => reminded.length === 1);
    await eventually(async () => (await storedIn(memory))[0]?.dueAt === shop.startedAt + 2 * MINUTE);
    assert.ok(shop.logger.lines.filter(({ level }) => level !== 'info').length < 10);
  });

  it('is refused if a node calls the kind with a time that Reminders would refuse', async (t) => {
    const member = await openShop(t, 'go', () => {}).join();
    const set = (afterMs: number, everyMs: number) =>
      new GroupClient(member).set({ kind: 'Cart', identity: 'roger', name: 'pay', afterMs, everyMs });
    await assert.rejects(set(Number.NaN, 0), reasonIs('BAD_REQUEST'));
    await assert.rejects(set(0, 1), reasonIs('BAD_REQUEST'));
  });

  it('is deleted after 30 days if its kind has no Reminders', async (t) => {
    const store = new MemoryStore();
    const shop = openShop(t, 'csharp', () => {}, store);
    await call(await shop.join(), `set pay {"everyMs":${MINUTE}}`);
    await shop.close();
    const kind = defineGrain({ service: RemindersService, kind: 'Cart', create: () => ({}) as GrainMethods<typeof RemindersService> });
    await shop.join([kind, remindersKind({ store })]);
    const repeat = async () => {
      await shop.advance(5 * MINUTE);
      await quiet();
      return (await storedIn(store)).length === 0;
    };
    for (let i = 0; i < 12; i++) assert.equal(await repeat(), false);
    const warning = shop.logger.lines.find(({ message }) => message.includes('Host its kind, with Reminders in the class'));
    assert.match(String(warning?.fields['err']), /the actors of Cart have no Reminders/);
    await shop.advance(30 * 24 * 60 * MINUTE);
    await eventually(repeat);
  });

  it('cannot be set if the time is invalid, no member stores reminders, or the store is full', async (t) => {
    const store = new MemoryStore({ maxStateBytes: 200 });
    const shop = openShop(t, 'csharp', () => {}, store);
    const member = await shop.join([shop.cart]);
    await assert.rejects(call(member, 'set pay {"afterMs":-1}'), /use 0 or more/);
    await assert.rejects(call(member, 'set pay {"everyMs":10}'), /use at least 1000/);
    await assert.rejects(call(member, 'set pay {"afterMs":1}'), /add remindersKind\(\) to the kinds/);
    await shop.join([remindersKind({ store })]);
    await call(member, `set pay {"afterMs":${MINUTE}}`);
    await assert.rejects(call(member, `set news {"afterMs":${MINUTE}}`), /no room for another reminder/);
  });

  it('does not wait for actors of another kind that never reply', async (t) => {
    const received = new Set<string>();
    const kinds = ['Mail', 'Cart'].map((names) => {
      const receive = ({ message }: Context) => void (message instanceof EncodedMessage && received.add(names));
      return { names, create: () => ({ receive }) };
    });
    const group = new GroupClient(await openShop(t, 'go', () => {}).join([...kinds, remindersKind({ store: new MemoryStore() })]));
    const set = (kind: string, identity: string) => group.set({ kind, identity, name: 'pay', afterMs: 0 });
    await Promise.all(Array.from({ length: 32 }, (_, i) => set('Mail', String(i))));
    await set('Cart', 'roger');
    await eventually(() => received.has('Cart'));
  });

  it('is stored, even if another one that arrives at the same time does not fit', async (t) => {
    const group = new GroupClient(await openShop(t, 'go', () => {}, new MemoryStore({ maxStateBytes: 200 })).join());
    const set = (name: string) => group.set({ kind: 'Cart', identity: 'roger', name, afterMs: MINUTE });
    const [first] = await Promise.allSettled([set('pay'), assert.rejects(set('x'.repeat(200)), reasonIs('TOO_LARGE'))]);
    assert.equal(first.status, 'fulfilled');
  });
});
