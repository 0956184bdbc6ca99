import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { DescMethodUnary } from '@bufbuild/protobuf';
import { ProtogateError } from '../../../src/common/errors.ts';
import { deferred } from '../../../src/common/waiting.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { TestCluster, type TestClusterOptions } from '../../../src/kit/testkit/test-cluster.ts';
import { type Context, EncodedMessage, Started } from '../../../src/member/actor/index.ts';
import { type Cluster, type ClusterInit, type ClusterKind, GrainClient } from '../../../src/member/cluster/index.ts';
import { fnv1a32 } from '../../../src/member/hashing/fnv1a.ts';
import { Reminders as Service } from '../../../src/member/state/gen/reminders_pb.ts';
import { MemoryStore, type Persistence, type StateKey, StoredState } from '../../../src/member/state/index.ts';
import { GROUPS, REMINDERS_KIND, Reminders, type ReminderTime } from '../../../src/member/state/reminders/reminders.ts';
import { remindersKind } from '../../../src/member/state/reminders/reminders-kind.ts';
import { MemoryLogger } from '../actor/support.ts';

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const EMPTY = new EncodedMessage('google.protobuf.Empty', new Uint8Array());
const groupOf = (kind: string) => GROUPS[fnv1a32(`${kind}/ann`) % GROUPS.length]!;
const GROUP = groupOf('Cart');

interface Parts {
  readonly reminders: Reminders;
  /** Missing if the actor has no state. */
  readonly count: StoredState<number>;
  readonly ctx: Context;
}
type Work<T = unknown> = (parts: Parts) => T;

interface ShopOptions extends TestClusterOptions {
  readonly kind?: string;
  readonly hasState?: boolean;
  readonly onStarted?: Work;
  readonly onRemind?: Work;
  readonly reminders?: Parameters<typeof remindersKind>[0];
}

/** Calls the group of Cart/ann. */
class GroupClient extends GrainClient {
  constructor(cluster: Cluster) {
    super(cluster, GROUP, REMINDERS_KIND, { timeoutMs: 60_000 });
  }

  send(method: DescMethodUnary, request: object): Promise<unknown> {
    return this.call(method as typeof Service.method.set, { kind: 'Cart', identity: 'ann', name: 'pay', ...request });
  }
}

/** A cluster with the actor `ann`. `ticks` has the time of each callback, in minutes since the start. */
async function openShop(t: TestContext, { kind = 'Cart', hasState, onStarted, onRemind, reminders, ...options }: ShopOptions = {}) {
  const ticks: number[] = [];
  let work: Work = () => {};
  let starts = 0;
  const create = (init: ClusterInit) => {
    const count = (hasState ? new StoredState(init, { initial: 0 }) : undefined) as StoredState<number>;
    const own: Reminders = new Reminders(init, async (_, ctx) => {
      ticks.push(init.cluster.system.clock.now() / MINUTE);
      await onRemind?.({ reminders: own, count, ctx });
    });
    return {
      async receive(ctx: Context) {
        if (ctx.message instanceof Started) {
          starts++;
          await onStarted?.({ reminders: own, count, ctx });
        }
        if (!(ctx.message instanceof EncodedMessage)) return;
        await work({ reminders: own, count, ctx });
        ctx.respond(EMPTY);
      },
    };
  };
  const logger = new MemoryLogger();
  const kinds: ClusterKind[] = [{ names: kind, create, idleTimeoutMs: 5 * MINUTE }, remindersKind(reminders)];
  const shop = await TestCluster.start({ members: 1, kinds, logger, ...options });
  t.after(() => shop.close());
  /** Runs `next` in a call of the actor. */
  async function call<T>(next: Work<T | Promise<T>>): Promise<T> {
    let result: T | Promise<T> | undefined;
    work = (parts) => {
      result = next(parts);
      return result;
    };
    await shop.cluster.request('ann', kind, EMPTY);
    return result!;
  }
  return Object.assign(shop, {
    ticks,
    call,
    starts: () => starts,
    warnings: () => logger.lines.filter(({ level }) => level === 'warn' || level === 'error').map(({ message }) => message),
    set: (time: ReminderTime, name = 'pay') => call(({ reminders }) => reminders.set(name, time)),
    names: async () => (await call(({ reminders }) => reminders.list())).map(({ name }) => name),
  });
}

/** A store that refuses the writes that `fails` selects. */
class FaultyStore extends MemoryStore {
  fails: (key: StateKey) => boolean = () => false;
  saves = 0;

  override async save(...args: Parameters<Persistence['save']>): Promise<string> {
    this.saves++;
    if (this.fails(args[0])) throw new ProtogateError('UNREACHABLE', 'the store is down');
    return super.save(...args);
  }
}
const isOfGroup = ({ kind }: StateKey) => kind.startsWith(REMINDERS_KIND);

describe('a reminder that is set at every start', () => {
  const untilHour = ({ ctx }: Parts) => HOUR - (ctx.system.clock.now() % HOUR);
  const cases: readonly (readonly [string, Work<ReminderTime>, readonly number[]])[] = [
    ['at an interval', () => ({ everyMs: HOUR }), [60, 120, 180]],
    ['with a first time', () => ({ afterMs: 30 * MINUTE, everyMs: HOUR }), [30, 90, 150]],
    ['with a first tick at once', () => ({ afterMs: 0, everyMs: HOUR }), [0, 60, 120, 180]],
    ['once', () => ({ afterMs: HOUR }), [60]],
    ['for each full hour', (parts) => ({ afterMs: untilHour(parts), everyMs: HOUR }), [60, 120, 180]],
    ['once, and then with another time,', ({ ctx }) => ({ afterMs: ctx.system.clock.now() < HOUR ? HOUR : 2 * HOUR }), [60, 180]],
    ['for a deadline', ({ ctx }) => ({ afterMs: Math.max(0, HOUR - ctx.system.clock.now()) }), [60]],
  ];
  for (const [how, time, expected] of cases)
    it(`${how} keeps its time`, async (t) => {
      const shop = await openShop(t, { onStarted: (parts) => parts.reminders.set('pay', time(parts)) });
      // A call starts the actor again before the reminder does.
      for (const ms of [20 * MINUTE, 170 * MINUTE]) {
        await shop.call(() => {});
        await shop.advance(ms);
      }
      assert.deepEqual(shop.ticks, expected);
      assert.deepEqual(shop.warnings(), []);
    });

  it('gets the interval of a new version, after the tick that is due', async (t) => {
    let everyMs = HOUR;
    const shop = await openShop(t, { onStarted: ({ reminders }) => reminders.set('pay', { everyMs }) });
    await shop.call(() => {});
    everyMs = 30 * MINUTE;
    await shop.advance(2 * HOUR);
    assert.deepEqual(shop.ticks, [60, 90, 120]);
  });
});

describe('an actor', () => {
  it('pushes a reminder back with `afterMs`, keeps an interval, and lists its own reminders', async (t) => {
    const shop = await openShop(t);
    const startedAt = shop.clock.dateNow();
    await new GroupClient(shop.cluster).send(Service.method.set, { identity: 'bob', afterMs: DAY });
    for (let i = 0; i < 2; i++) {
      await shop.advance(i * 10 * MINUTE);
      await shop.set({ afterMs: 2 * HOUR, everyMs: DAY }, 'nag');
      await shop.set({ afterMs: HOUR }, 'expire');
      await shop.set({ everyMs: HOUR }, 'report');
    }
    assert.deepEqual(await shop.call(({ reminders }) => reminders.list()), [
      { name: 'report', dueAt: new Date(startedAt + HOUR), everyMs: HOUR },
      { name: 'expire', dueAt: new Date(startedAt + 70 * MINUTE) },
      { name: 'nag', dueAt: new Date(startedAt + 130 * MINUTE), everyMs: DAY },
    ]);
  });

  it('sets the next reminder in the callback, also for the same instant, and keeps it after `clear`', async (t) => {
    const onRemind: Work = async ({ reminders, count }) => {
      count.set(count.value + 1);
      if (count.value < 4) await reminders.set('pay', { afterMs: count.value < 3 ? 0 : HOUR });
    };
    const shop = await openShop(t, { hasState: true, onRemind });
    await shop.set({ afterMs: HOUR });
    await shop.call(({ count }) => count.clear());
    await shop.advance(DAY);
    assert.deepEqual(shop.ticks, [60, 60, 60, 120]);
  });

  for (const fails of [false, true])
    it(`cancels a reminder in its callback${fails ? ', which then fails' : ''}`, async (t) => {
      const onRemind: Work = async ({ reminders }) => {
        await reminders.cancel('pay');
        if (fails || (await reminders.list()).length > 0) throw new Error('no mail server');
      };
      const shop = await openShop(t, { onRemind });
      await shop.set({ everyMs: HOUR });
      await shop.advance(DAY);
      assert.deepEqual([shop.ticks, shop.warnings().length > 0], [[60], fails]);
    });

  it('runs a callback again that has cancelled its reminder, if the store has not confirmed its change', async (t) => {
    const store = new FaultyStore();
    const onRemind: Work = ({ reminders, count }) => reminders.cancel('pay').then(() => count.save(count.value + 1));
    const shop = await openShop(t, { store, hasState: true, onRemind });
    await shop.set({ afterMs: HOUR });
    store.fails = (key) => !isOfGroup(key) && shop.ticks.length === 1;
    await shop.advance(DAY);
    assert.deepEqual([shop.ticks.length, await shop.call(({ count }) => count.value)], [2, 1]);
  });

  it('lets no outdated activation cancel a reminder', async (t) => {
    const store = new MemoryStore();
    const shop = await openShop(t, { store, hasState: true });
    await shop.set({ afterMs: HOUR });
    await store.save({ kind: 'Cart', identity: 'ann' }, Buffer.from('2'), 'new');
    await shop.call(({ reminders, count }) => (count.value === 0 ? reminders.cancel('pay') : undefined));
    assert.deepEqual(await shop.names(), ['pay']);
  });
});

describe('a reminder that has succeeded does not come again', () => {
  for (const hasState of [false, true])
    it(`if its group cannot store this and moves, for an actor ${hasState ? 'with a state that moves too' : 'without a state'}`, async (t) => {
      const store = new FaultyStore();
      const shop = await openShop(t, { store, hasState, onRemind: ({ count }) => count?.set(count.value + 1) });
      await shop.set({ afterMs: MINUTE });
      store.fails = isOfGroup;
      await shop.advance(MINUTE + 10 * SECOND);
      if (hasState) await shop.close();
      else await shop.cluster.system.root.stopAsync(shop.cluster.known(GROUP, REMINDERS_KIND)!);
      store.fails = () => false;
      if (hasState) await shop.restart();
      await shop.names();
      await shop.advance(MINUTE);
      assert.deepEqual([shop.ticks, await shop.names()], [[1], []]);
    });

  it('if the callback is slow, its group moves meanwhile, and the actor then stops', async (t) => {
    const slow = deferred();
    const onRemind: Work = async ({ ctx }) => {
      await slow.promise;
      ctx.stop(ctx.self);
    };
    const shop = await openShop(t, { onRemind });
    await shop.set({ afterMs: MINUTE });
    await shop.advance(2 * MINUTE + 10 * SECOND);
    await shop.cluster.system.root.stopAsync(shop.cluster.known(GROUP, REMINDERS_KIND)!);
    slow.resolve();
    await shop.names();
    await shop.advance(HOUR);
    assert.deepEqual([shop.ticks, await shop.names()], [[1], []]);
  });
});

describe('the change of a callback', () => {
  it('is not lost if the callback cancels its reminder, and the change cannot be stored', async (t) => {
    const store = new FaultyStore();
    const onRemind: Work = async ({ reminders, count }) => {
      count.set(count.value + 1);
      await reminders.cancel('pay');
    };
    const shop = await openShop(t, { store, hasState: true, onRemind });
    await shop.set({ everyMs: MINUTE });
    store.fails = (key) => !isOfGroup(key);
    await shop.advance(MINUTE);
    store.fails = () => false;
    await shop.advance(HOUR);
    assert.deepEqual([await shop.call(({ count }) => count.value), await shop.names()], [1, []]);
  });

  for (const [change, step, expected] of [
    ['is applied once if the callback fails after `save`', () => 1, 1],
    ['does not block the reminder if each attempt saves another value', (attempt: number) => attempt, 1 + 3],
  ] as const)
    it(change, async (t) => {
      let attempts = 0;
      const onRemind: Work = async ({ count }) => {
        await count.save(count.value + step(++attempts));
        if (attempts < 3) throw new Error('no mail server');
      };
      const shop = await openShop(t, { hasState: true, onRemind });
      await shop.set({ afterMs: MINUTE });
      await shop.advance(HOUR);
      assert.deepEqual([await shop.call(({ count }) => count.value), await shop.names()], [expected, []]);
    });
});

describe('reminders have the scope of the state', () => {
  it('they stay under a new name of the cluster, also in the store of their kind', async (t) => {
    const reminders = { stores: { Cart: new MemoryStore() } };
    for (const options of [{ store: new MemoryStore() }, { reminders }]) {
      const blue = await openShop(t, { cluster: 'blue', ...options });
      await blue.set({ afterMs: HOUR });
      await blue.close();
      const green = await openShop(t, { cluster: 'green', dialect: 'go', ...options });
      await green.advance(DAY);
      assert.equal(green.ticks.length, 1);
    }
  });

  it('those of an earlier version are moved once, and keep their time', async (t) => {
    const store = new MemoryStore();
    const key = { kind: `${REMINDERS_KIND}/csharp-test`, identity: GROUP };
    const dueAt = Date.now() + HOUR / 2;
    const old = ['pay', 'news'].map((name) => ({ kind: 'Cart', identity: 'ann', name, dueAt, everyMs: HOUR }));
    await store.save(key, Buffer.from(JSON.stringify(old)), 'new');
    const shop = await openShop(t, { store, onStarted: ({ reminders }) => reminders.set('pay', { everyMs: HOUR }) });
    await shop.call(({ reminders }) => reminders.cancel('news'));
    await shop.restart();
    assert.deepEqual(await shop.call(({ reminders }) => reminders.list()), [{ name: 'pay', dueAt: new Date(dueAt), everyMs: HOUR }]);
    await shop.advance(2 * HOUR);
    assert.equal(shop.ticks.length, 2);
  });

  it('a cluster that does not host their kind leaves them in the store, and says so', async (t) => {
    const store = new MemoryStore();
    const carts = await openShop(t, { store });
    await carts.set({ afterMs: HOUR });
    const kind = Array.from({ length: 1000 }, (_, i) => `Order${i}`).find((name) => groupOf(name) === GROUP)!;
    const other = await openShop(t, { store, kind, cluster: 'other', dialect: 'go' });
    await other.set({ afterMs: HOUR });
    await other.advance(60 * DAY);
    await other.restart();
    await other.advance(DAY);
    await carts.advance(DAY);
    assert.deepEqual([carts.ticks, other.ticks, carts.warnings()], [[60], [60], []]);
    assert.match(other.warnings().join(), /^a reminder is overdue, and no member hosts its kind[^,]*$/);
  });
});

describe('a group', { concurrency: true }, () => {
  it('sends no reminder that another activation has cancelled, and finds those that it has set', async (t) => {
    const store = new MemoryStore();
    const [kept, lost] = [await openShop(t, { store }), await openShop(t, { store })];
    await kept.set({ afterMs: HOUR });
    await lost.call(({ reminders }) => reminders.cancel('pay'));
    await kept.advance(DAY);
    assert.deepEqual([kept.ticks, kept.starts()], [[], 1]);
    await lost.set({ afterMs: HOUR });
    await lost.close();
    await eventually(() => kept.ticks.length === 1, { timeoutMs: 60_000 });
  });

  it('is not delayed by a clock that was ahead when it was set', async (t) => {
    const shop = await openShop(t);
    const dateNow = shop.clock.dateNow.bind(shop.clock);
    shop.clock.dateNow = () => dateNow() + DAY;
    await shop.set({ afterMs: MINUTE });
    shop.clock.dateNow = dateNow;
    await shop.advance(HOUR);
    assert.deepEqual(shop.ticks, [2]);
  });

  it('follows a clock that jumps forward, and is not early after a jump back', async (t) => {
    const shop = await openShop(t);
    const dateNow = shop.clock.dateNow.bind(shop.clock);
    await shop.set({ afterMs: HOUR, everyMs: DAY });
    shop.clock.dateNow = () => dateNow() - HOUR;
    await shop.advance(3 * HOUR);
    assert.deepEqual(shop.ticks, [120]);
    shop.clock.dateNow = () => dateNow() + 10 * DAY;
    await eventually(() => shop.ticks.length === 2, { timeoutMs: 60_000 });
    await shop.advance(HOUR);
    assert.equal(shop.ticks.length, 2);
  });

  it('ignores a late attempt of a change that was repeated', async (t) => {
    const shop = await openShop(t);
    const set = (isRepeated: boolean) =>
      new GroupClient(shop.cluster).send(Service.method.set, { afterMs: HOUR, change: { id: 'first', isRepeated } });
    await set(true);
    await shop.call(({ reminders }) => reminders.cancel('pay'));
    await set(false);
    assert.deepEqual(await shop.names(), []);
  });

  it('stores changes that arrive together with few writes', async (t) => {
    const store = new FaultyStore();
    const group = new GroupClient((await openShop(t, { store })).cluster);
    await Promise.all(Array.from({ length: 500 }, (_, i) => group.send(Service.method.set, { name: String(i), afterMs: HOUR })));
    assert.ok(store.saves < 250, `${store.saves} writes`);
  });
});
