import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { CounterClient, CounterGrainBase } from '../../../demo/gen/hello_grain.ts';
import type { Add } from '../../../demo/gen/hello_pb.ts';
import { EventLog, GrainError, MemoryStore, NEW, type Persistence, type StateKey, silentLogger } from '../../../src/index.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { storedTexts } from './counter.ts';

interface Booking {
  readonly amount: bigint;
}

let store: Persistence = new MemoryStore();

class Account extends CounterGrainBase {
  readonly #account = new EventLog(this, {
    store,
    initial: { balance: 0n, bookings: 0 },
    apply: ({ balance, bookings }, { amount }: Booking) => {
      if (balance + amount < 0n) throw new GrainError('NO_MONEY', `${balance} is not enough`);
      return { balance: balance + amount, bookings: bookings + 1 };
    },
  });

  increment({ delta }: Add) {
    this.#account.add({ amount: delta });
    return { value: this.#account.value.balance };
  }
  current() {
    return { value: BigInt(this.#account.value.bookings) };
  }
  async reset() {
    await Promise.all([this.#account.append({ amount: 1n }), this.#account.append({ amount: 1n })]);
  }
}

const members = new TestCluster({ dialect: 'go', kinds: [Account.kind], logger: silentLogger });
const joined = members.join();
after(() => members.close());
const account = async (identity: string) => CounterClient.of(await joined, identity);
const eventKey = (identity: string, number: number | string): StateKey => ({ kind: 'Counter/events', identity: `${identity}/${number}` });
const stop = async (identity: string) => {
  const cluster = await joined;
  await cluster.system.root.stopAsync((await cluster.get(identity, 'Counter')).pid!);
};

test('the next activation computes the state from all events', async () => {
  const roger = await account('Roger');
  for (const delta of [50n, -20n, 5n]) await roger.increment({ delta });
  await stop('Roger');
  assert.equal((await roger.increment({ delta: 1n })).value, 36n);
  assert.equal((await roger.current()).value, 4n);
  assert.equal((await (await account('Alice')).current()).value, 0n);
  assert.deepEqual(await storedTexts(store, eventKey('Roger', 2)), ['{"amount":{"$bigint":"-20"}}']);
});

test('an event that cannot be applied is not stored, and the caller gets the error', async () => {
  const alice = await account('Alice');
  await alice.increment({ delta: 10n });
  await assert.rejects(alice.increment({ delta: -11n }), { reason: 'NO_MONEY' });
  assert.equal(await store.load(eventKey('Alice', 2)), undefined);
  assert.equal((await alice.increment({ delta: -10n })).value, 0n);
});

test('after a conflict, the next activation also has the event of the other one', async () => {
  const bob = await account('Bob');
  await bob.increment({ delta: 1n });
  await store.save(eventKey('Bob', 2), Buffer.from('{"amount":{"$bigint":"100"}}'), NEW);
  assert.equal((await bob.increment({ delta: 1n })).value, 102n);
});

test('events that are appended at the same time are both stored', async () => {
  const gordana = await account('Gordana');
  await gordana.reset();
  await stop('Gordana');
  assert.equal((await gordana.current()).value, 2n);
});

test('a gap is an error, wherever it is and however long it is', async () => {
  const LENGTH = 21;
  const whole = await account('whole');
  for (let i = 0; i < LENGTH; i++) await whole.increment({ delta: 1n });
  const keys = ['length', ...Array.from({ length: LENGTH }, (_, i) => i + 1)];
  for (let from = 1; from < LENGTH; from += 3)
    // Without its end, a log is known to be incomplete only up to the noted length.
    for (const to of new Set([from, Math.min(from + 9, LENGTH - 1), LENGTH - 1, from <= 16 ? LENGTH : from])) {
      const identity = `without ${from} to ${to}`;
      for (const key of keys.filter((each) => !(Number(each) >= from && Number(each) <= to)))
        await store.save(eventKey(identity, key), (await store.load(eventKey('whole', key)))!.state, NEW);
      const message = new RegExp(`has a gap: Counter/events/${identity}/${from} was removed`);
      await assert.rejects((await account(identity)).current(), { reason: 'INTERNAL', message }, identity);
    }
});

test('a removed last event is an error if the store knows of it, and a store with a TTL is refused', async (t) => {
  const usual = store;
  t.after(() => {
    store = usual;
  });
  store = Object.assign(new MemoryStore(), { wasDeleted: async () => true });
  await assert.rejects((await account('Carol')).current(), { reason: 'INTERNAL', message: /has a gap/ });
  store = Object.assign(new MemoryStore(), { ttlMs: 1000 });
  await assert.rejects((await account('Carl')).current(), { reason: 'CONFIG_INVALID', message: /without `ttlMs`/ });
});

test('an activation stops at a stored event that cannot be applied', async () => {
  const booking = Buffer.from('{"amount":{"$bigint":"-1"}}');
  await store.save(eventKey('Dave', 1), booking, NEW);
  await assert.rejects((await account('Dave')).current(), { reason: 'INTERNAL', message: /stored event Counter\/events\/Dave\/1/ });
  assert.deepEqual(Buffer.from((await store.load(eventKey('Dave', 1)))!.state), booking);
});

test('many events are loaded in a few steps', async () => {
  /** The loads that began at the same time. */
  const steps: number[] = [];
  class SlowStore extends MemoryStore {
    #begun = 0;
    override async load(key: StateKey) {
      this.#begun++;
      await new Promise(setImmediate);
      if (this.#begun > 0) steps.push(this.#begun);
      this.#begun = 0;
      return super.load(key);
    }
  }
  store = new SlowStore();
  for (let number = 1; number <= 1000; number++) await store.save(eventKey('Erin', number), Buffer.from('{"amount":{"$bigint":"1"}}'), NEW);
  assert.equal((await (await account('Erin')).current()).value, 1000n);
  assert.ok(steps.length < 30, `loads per step: ${steps}`);
});
