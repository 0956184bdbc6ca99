// Faults that the chaos test has found. The two members do not see each other, so both activate every identity.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CounterClient, CounterGrainBase } from '../../../demo/gen/hello_grain.ts';
import type { Add } from '../../../demo/gen/hello_pb.ts';
import { deferred } from '../../../src/common/waiting.ts';
import { type EncodedMessage, MemoryStore, type Persistence, StoredState, silentLogger } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

/** @param before runs before a call adds its delta */
async function member(t: TestContext, store: Persistence, before: (delta: number) => unknown = () => {}) {
  class Counter extends CounterGrainBase {
    static override readonly reentrant = true;
    readonly #sum = new StoredState(this, { initial: 0n });

    async increment({ delta }: Add) {
      await before(Number(delta));
      this.#sum.set(this.#sum.value + delta);
      return this.current();
    }
    current() {
      return { value: this.#sum.value };
    }
    reset() {}
  }
  const members = new TestCluster({ dialect: 'go', kinds: [Counter.kind], store, logger: silentLogger });
  t.after(() => members.close());
  const cluster = await members.join();
  const client = CounterClient.of(cluster, 'a', { timeoutMs: 60_000 });
  const add = async (delta: number, key: string) =>
    Number((await client.increment({ delta: BigInt(delta) }, { headers: { 'Idempotency-Key': key } })).value);
  return { cluster, add, read: async () => Number((await client.current()).value) };
}

/** Stops the call with the delta 10 until `resume`. */
function slowTen() {
  const [arrived, resumed] = [deferred(), deferred()];
  const before = (delta: number) => delta === 10 && Promise.all([arrived.resolve(), resumed.promise]);
  return { before, arrived: arrived.promise, resume: resumed.resolve };
}

test('a reentrant call gets a receipt if it changes the state while another call waits for the store', async (t) => {
  const [store, ten, loaded] = [new MemoryStore(), slowTen(), deferred()];
  const one = await member(t, store, ten.before);
  await one.add(1, 'first');
  const slow = one.add(10, 'slow');
  await ten.arrived;
  const load = store.load.bind(store);
  const loads = t.mock.method(store, 'load', (...args: Parameters<typeof load>) => loaded.promise.then(() => load(...args)));
  const repeat = one.add(1, 'first');
  await eventually(() => loads.mock.callCount() > 0);
  ten.resume();
  await new Promise(setImmediate);
  loaded.resolve();
  assert.deepEqual([await slow, await repeat], [11, 1]);
  assert.deepEqual([await one.add(10, 'slow'), await one.read()], [11, 11]);
});

test('a reentrant call can be repeated although another call has changed the state meanwhile', async (t) => {
  const [store, ten] = [new MemoryStore(), slowTen()];
  const [one, other] = [await member(t, store, ten.before), await member(t, store)];
  const slow = one.add(10, 'slow');
  await ten.arrived;
  await one.add(1, 'fast');
  assert.equal(await other.add(10, 'slow').finally(ten.resume), 11);
  assert.deepEqual([await slow, await one.read()], [11, 11]);
});

test('a Go client can repeat a call of another caller, although its envelope names no type', async (t) => {
  const { cluster, add, read } = await member(t, new MemoryStore());
  await add(1, 'k');
  const call = cluster.dialect.grain.encodeCall(0, '', Uint8Array.of(8, 1));
  const reply = await cluster.request('a', 'Counter', call, { headers: { 'Idempotency-Key': 'k' } });
  assert.deepEqual([(reply as EncodedMessage).typeName, await read()], ['hello.Total', 1]);
});
