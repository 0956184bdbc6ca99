// The rules of docs/guarantees.md, with two members that do not see each other and so both activate every identity.
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { CounterClient, CounterGrainBase } from '../../../demo/gen/hello_grain.ts';
import type { Add } from '../../../demo/gen/hello_pb.ts';
import { deferred } from '../../../src/common/waiting.ts';
import {
  type ClusterInit,
  type ClusterKind,
  EventLog,
  GrainError,
  MemoryStore,
  NEW,
  type Persistence,
  ProtogateError,
  type StateKey,
  StoredState,
  silentLogger,
  Timers,
} from '../../../src/index.ts';
import { eventually, ManualClock } from '../../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage, MessageEnvelope, type PID, Props, Started } from '../../../src/member/actor/index.ts';
import { withCallId } from '../../../src/member/cluster/calls/call-id.ts';
import { csharp } from '../../../src/member/dialects/index.ts';
import { REPEATING } from '../../../src/member/remote/request-origins.ts';
import { openSystem, quiet } from '../actor/support.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { activateKind, ask, numberCodec, ROGER, readCount, storedTexts } from './counter.ts';

const HOUR_MS = 3_600_000;

/** Counts its requests. `around` runs each of them. */
class WatchedStore implements Persistence {
  readonly memory: MemoryStore;
  readonly keys = new Set<string>();
  counts = { load: 0, save: 0, delete: 0 };
  largestBytes = 0;
  around = <T>(request: () => Promise<T>, _name: string): Promise<T> => request();

  constructor(maxStateBytes = 1024 ** 2) {
    this.memory = new MemoryStore({ maxStateBytes });
  }

  load(key: StateKey) {
    this.counts.load++;
    return this.around(() => this.memory.load(key), 'load');
  }

  async save(key: StateKey, state: Uint8Array, expected: string) {
    this.counts.save++;
    const version = await this.around(() => this.memory.save(key, state, expected), 'save');
    this.keys.add(`${key.kind}/${key.identity}`);
    this.largestBytes = Math.max(this.largestBytes, state.length);
    return version;
  }

  async delete(key: StateKey, expected: string) {
    this.counts.delete++;
    await this.around(() => this.memory.delete(key, expected), 'delete');
    this.keys.delete(`${key.kind}/${key.identity}`);
  }
}

/** The stored parts of an actor: a sum, and how a call adds to it. */
interface Sum {
  readonly read: () => number;
  readonly add: (delta: number) => void | Promise<void>;
}

const stateOf = (init: ClusterInit, name = 'a') => new StoredState(init, { initial: 0, name });
const logOf = (init: ClusterInit) => new EventLog(init, { initial: 0, apply: (sum, delta: number) => sum + delta });
const work = () => new Promise(setImmediate);

/** All ways to change a state. Each of them must have all guarantees. */
const STYLES = {
  set(init) {
    const state = stateOf(init);
    return { read: () => state.value, add: (delta) => state.set(state.value + delta) };
  },
  'save twice, with work after each'(init) {
    const state = stateOf(init);
    const add = async (delta: number) => {
      for (const part of [delta + 7, -7]) await state.save(state.value + part).then(work);
    };
    return { read: () => state.value, add };
  },
  'two events'(init) {
    const log = logOf(init);
    return { read: () => log.value, add: (delta) => [delta + 7, -7].forEach(log.add, log) };
  },
  append(init) {
    const log = logOf(init);
    return { read: () => log.value, add: (delta) => log.append(delta).then(work).then(ignore) };
  },
  'three parts'(init) {
    const [a, log, b] = [stateOf(init), logOf(init), stateOf(init, 'b')];
    const add = (delta: number) => {
      a.set(a.value + 3 * delta);
      log.add(-delta);
      b.set(b.value - delta);
    };
    return { read: () => a.value + log.value + b.value, add };
  },
} satisfies Record<string, (init: ClusterInit) => Sum>;

function ignore(): void {}

/** `increment` refuses a sum below 0. */
function counter(create: (init: ClusterInit) => Sum, isReentrant = false): ClusterKind {
  class Counter extends CounterGrainBase {
    static override readonly reentrant = isReentrant;
    readonly #sum: Sum;

    constructor(init: ClusterInit) {
      super(init);
      this.#sum = create(init);
    }

    async increment({ delta }: Add) {
      if (this.#sum.read() + Number(delta) < 0) throw new GrainError('NO_MONEY', 'too little');
      await this.#sum.add(Number(delta));
      return this.current();
    }
    current() {
      return { value: BigInt(this.#sum.read()) };
    }
    reset() {}
  }
  return Counter.kind;
}

async function isolated(t: TestContext, kind: ClusterKind, store: Persistence) {
  const members = new TestCluster({ dialect: 'csharp', kinds: [kind], store, logger: silentLogger, lookup: 'partition-activator' });
  t.after(() => members.close());
  const cluster = await members.join();
  const client = (identity: string) => CounterClient.of(cluster, identity, { timeoutMs: 60_000 });
  return {
    read: async (identity: string) => Number((await client(identity).current()).value),
    async add(identity: string, delta: number, key?: string) {
      const headers = key === undefined ? undefined : { 'Idempotency-Key': key };
      return Number((await client(identity).increment({ delta: BigInt(delta) }, { headers })).value);
    },
  };
}

async function split(t: TestContext, kind: ClusterKind) {
  const store = new WatchedStore();
  return { store, one: await isolated(t, kind, store), other: await isolated(t, kind, store.memory) };
}

const KINDS = [
  ...Object.entries(STYLES).map(([name, style]) => [name, counter(style)] as const),
  ['reentrant', counter(STYLES.set, true)] as const,
];

for (const [name, kind] of KINDS)
  describe(name, () => {
    test('an outdated activation gives no old reply and no old refusal, and its caller sees no conflict', async (t) => {
      const { one, other } = await split(t, kind);
      assert.equal(await one.read('a'), 0);
      assert.equal(await other.add('a', 5), 5);
      assert.equal(await one.read('a'), 5);
      assert.equal(await other.add('a', 5), 10);
      assert.equal(await one.add('a', -10), 0);
      assert.equal(await other.add('a', 1), 1);
    });

    test('a call with a key is applied once and has one reply, whichever request to the store fails', async (t) => {
      const { store, one, other } = await split(t, kind);
      for (const isDone of [false, true])
        for (let failing = 0, hasFailed = true; hasFailed; failing++) {
          const identity = `${isDone} ${failing}`;
          await one.add(identity, 100);
          let requests = 0;
          store.around = async (request) => {
            if (requests++ !== failing) return request();
            if (isDone) await request();
            throw new ProtogateError('UNREACHABLE', 'no reply');
          };
          const first = await one.add(identity, 1, 'k').catch((error: GrainError) => error.reason);
          hasFailed = requests > failing;
          store.around = (request) => request();
          assert.ok(first === 101 || first === 'UNREACHABLE', `${identity}: ${first}`);
          assert.equal(await other.add(identity, 1, 'k'), 101, identity);
          assert.equal(await one.add(identity, 10), 111, identity);
          for (const member of [one, other]) assert.equal(await member.add(identity, 1, 'k'), 101, identity);
          assert.equal(await other.read(identity), 111, identity);
        }
    });

    test('concurrent repetitions at both activations are applied once', async (t) => {
      const { one, other } = await split(t, kind);
      const replies = await Promise.all([one, other, one, other].map((member) => member.add('a', 1, 'k')));
      assert.deepEqual([...replies, await one.read('a')], [1, 1, 1, 1, 1]);
      await assert.rejects(one.add('a', 2, 'k'), { reason: 'BAD_REQUEST', message: /another call with this Idempotency-Key/ });
    });
  });

test('reads that wait together share a confirmation, and so do reentrant changes', async (t) => {
  const { store, one } = await split(t, counter(STYLES.set, true));
  await one.read('a');
  // Longer than the pause of the dispatcher after a slow turn.
  store.around = (request) => quiet().then(request);
  store.counts = { load: 0, save: 0, delete: 0 };
  await Promise.all(Array.from({ length: 30 }, () => one.read('a')));
  const sums = await Promise.all(Array.from({ length: 30 }, () => one.add('a', 1)));
  assert.equal(Math.max(...sums), 30);
  assert.ok(store.counts.load <= 3 && store.counts.save <= 3, JSON.stringify(store.counts));
});

test('a reentrant call that is interrupted after its change is not applied again', async (t) => {
  const held = deferred();
  const add = (state: StoredState<number>) => async (delta: number) => {
    await work();
    await state.save(state.value + delta);
    await held.promise;
  };
  const { store, one, other } = await split(
    t,
    counter((init) => {
      const state = stateOf(init);
      return { read: () => state.value, add: add(state) };
    }, true),
  );
  const first = one.add('a', 1, 'k');
  await eventually(() => store.keys.size === 1);
  await assert.rejects(other.add('a', 1, 'k'), { reason: 'ALREADY_APPLIED', retryable: false });
  held.resolve();
  assert.deepEqual([await first, await other.read('a'), await other.add('a', 1, 'k')], [1, 1, 1]);
});

test('a batch of a topic is applied once if its subscriber ends in the middle of it', async (t) => {
  const store = new WatchedStore();
  const create = (init: ClusterInit) => {
    const count = new StoredState(init, { store, initial: 0 });
    return { receive: ({ message }: Context) => void (message instanceof EncodedMessage && count.set(count.value + 1)) };
  };
  const members = new TestCluster({ dialect: 'go', kinds: [{ names: ROGER.kind, create }], logger: silentLogger });
  t.after(() => members.close());
  const { pubSub } = await members.join();
  await pubSub.subscribe('news', ROGER);
  store.around = (request, name) => (name === 'save' && store.counts.save === 3 ? Promise.reject(new Error('no reply')) : request());
  await pubSub.publishBatch('news', Array(4).fill(new EncodedMessage('google.protobuf.Empty', new Uint8Array())));
  await eventually(() => store.counts.save >= 5);
  await quiet();
  assert.deepEqual(await storedTexts(store, ROGER), ['4']);
});

test('a reply to the sender of an earlier message waits for the store too', async (t) => {
  const { system } = openSystem(t);
  const store = new WatchedStore();
  const pid = activateKind(system, {
    create(init) {
      const state = new StoredState(init, { store, initial: 0 });
      let waiting: PID | undefined;
      return {
        receive(ctx) {
          if (ctx.message === 'wait') waiting = ctx.sender;
          if (ctx.message !== 'change') return;
          state.set(1);
          ctx.send(waiting!, new EncodedMessage('test.Count', numberCodec.encode(state.value)));
        },
      };
    },
  });
  store.around = (request, name) => (name === 'save' ? Promise.reject(new Error('no reply')) : request());
  const waited = ask(system, pid, 'wait');
  system.root.send(pid, 'change');
  await assert.rejects(waited, { reason: 'UNREACHABLE' });
});

describe('a reentrant call beside one that is not', () => {
  type Method = (state: StoredState<string>, ctx: Context) => Promise<unknown>;

  /** Starts `reentrant`, and continues it when `exclusive` calls `meanwhile`. Returns the results of both, and the stored state. */
  async function race(
    t: TestContext,
    reentrant: Method,
    exclusive: (state: StoredState<string>, meanwhile: () => Promise<void>) => unknown,
  ) {
    const resumed = deferred();
    class Mixed extends CounterGrainBase {
      static override readonly reentrant = ['current'];
      readonly #state = new StoredState(this, { initial: '' });

      async current(_: unknown, ctx: Context) {
        await resumed.promise;
        await reentrant(this.#state, ctx);
        return {};
      }
      async increment() {
        await exclusive(this.#state, () => Promise.resolve(resumed.resolve()).then(quiet));
        return {};
      }
      reset() {}
    }
    const store = new WatchedStore(1000);
    const members = new TestCluster({ dialect: 'go', kinds: [Mixed.kind], store, logger: silentLogger });
    t.after(() => members.close());
    const client = CounterClient.of(await members.join(), 'a', { timeoutMs: 60_000 });
    await client.reset();
    const result = (call: Promise<unknown>) =>
      call.then(
        () => 'OK',
        ({ reason }: GrainError) => reason,
      );
    const increment = () => result(client.increment({}, { headers: { 'Idempotency-Key': 'k' } }));
    const results = await Promise.all([result(client.current()), increment()]);
    const key = { kind: 'Counter', identity: 'a' };
    const stored = async () => JSON.parse((await storedTexts(store, key))?.[0] ?? '""');
    const receipts = async () =>
      Buffer.from((await store.load(key))!.state)
        .toString()
        .match(/"until"/g)?.length;
    return { results: [...results, await stored()], increment, stored, receipts };
  }
  const append = (text: string) => (state: StoredState<string>) => state.save(state.value + text);
  const refuse = () => Promise.reject(new GrainError('NO', 'refused'));

  test('its change is not taken for one of the other call', async (t) => {
    let attempts = 0;
    const { results, increment, stored } = await race(t, append('x'), (state, meanwhile) =>
      ++attempts === 1 ? meanwhile().then(refuse) : append('x')(state),
    );
    assert.deepEqual([...results, await increment(), await stored()], ['OK', 'NO', 'x', 'OK', 'xx']);
  });

  test('its `flush` does not store half of the other call', async (t) => {
    const { results } = await race(t, append('r'), (state, meanwhile) => Promise.resolve(state.set('half')).then(meanwhile).then(refuse));
    assert.deepEqual(results, ['UNREACHABLE', 'NO', '']);
  });

  test('if the store refuses its change, the other call does not succeed without its own', async (t) => {
    const { results } = await race(t, append('r'.repeat(2000)), (state, meanwhile) => Promise.resolve(state.set('e')).then(meanwhile));
    assert.deepEqual(results, ['TOO_LARGE', 'TOO_LARGE', '']);
  });

  test('its `flush` gives up if the other call waits for it', async (t) => {
    const flushed = deferred();
    const flush: Method = (state) => state.flush().finally(flushed.resolve);
    const { results } = await race(t, flush, (state, meanwhile) =>
      Promise.resolve(state.set('e'))
        .then(meanwhile)
        .then(() => flushed.promise),
    );
    assert.deepEqual(results, ['UNREACHABLE', 'OK', 'e']);
  });

  test('if the other call is undone, its early reply and its later `flush` fail', async (t) => {
    const undone = (state: StoredState<string>, meanwhile: () => Promise<void>) =>
      Promise.resolve(state.set('e')).then(meanwhile).then(refuse);
    const replied = await race(t, async (_, ctx) => ctx.respond(new EncodedMessage('hello.Total', new Uint8Array())), undone);
    assert.deepEqual(replied.results, ['UNREACHABLE', 'NO', '']);
    let hasActed = false;
    const act: Method = async (state) => {
      state.set('r');
      await eventually(() => state.value === '');
      await state.flush();
      hasActed = true;
    };
    assert.deepEqual([...(await race(t, act, undone)).results, hasActed], ['UNREACHABLE', 'NO', '', false]);
  });

  test('if it only reads, it gets no receipt', async (t) => {
    const { results, receipts } = await race(
      t,
      async () => {},
      (state, meanwhile) => Promise.resolve(state.set('e')).then(meanwhile),
    );
    assert.deepEqual([...results, await receipts()], ['OK', 'OK', 'e', 1]);
  });
});

describe('a reentrant call that has not ended', () => {
  const KEY = { kind: 'Counter', identity: 'a' };
  const withKey = (key: string) => ({ headers: { 'Idempotency-Key': key } });

  /**
   * `increment` is reentrant, and adds 1 after `resumed`. `reset` runs `exclusive`. Other messages restart the actor. A caller would send a call
   * again only after 5 s.
   */
  async function open(t: TestContext, exclusive: (state: StoredState<number>, ctx: Context) => unknown = () => {}, isRead = false) {
    const [started, resumed] = [deferred(), deferred()];
    class Slow extends CounterGrainBase {
      static override readonly reentrant = ['increment'];
      readonly #state = new StoredState(this, { initial: 0 });

      increment() {
        started.resolve();
        const work = () => resumed.promise.then(() => isRead || this.#state.set(this.#state.value + 1)).then(() => this.current());
        // biome-ignore lint/suspicious/noThenProperty: query builders start their work for each call of `then`
        return { then: (...callbacks: []) => work().then(...callbacks) } as unknown as ReturnType<typeof work>;
      }
      async reset(_: unknown, ctx: Context) {
        await exclusive(this.#state, ctx);
      }
      current() {
        return { value: BigInt(this.#state.value) };
      }
      override onReceive({ message }: Context) {
        if (message instanceof EncodedMessage) throw new Error('a bug');
      }
    }
    const store = new WatchedStore();
    const warnings: string[] = [];
    const logger = { ...silentLogger, child: () => logger, warn: (_: unknown, text?: string) => void warnings.push(String(text)) };
    const members = new TestCluster({ dialect: 'go', kinds: [Slow.kind], store, logger });
    t.after(() => members.close());
    const cluster = await members.join();
    await cluster.pubSub.subscribe('news', KEY);
    const callOf = (method: string) => {
      const index = CounterGrainBase.service.methods.findIndex(({ name }) => name === method);
      return new EncodedMessage(
        index < 0 ? 'google.protobuf.Empty' : cluster.dialect.grain.callTypeName!,
        Uint8Array.of(0x08, index & 127),
      );
    };
    const publish = (...methods: string[]) => cluster.pubSub.publishBatch('news', methods.map(callOf)).then(() => started.promise);
    const send = async (method: string) => cluster.system.root.send((await cluster.get(KEY.identity, KEY.kind)).pid!, callOf(method));
    const untilStored = (text: string) => eventually(async () => assert.deepEqual(await storedTexts(store, KEY), [text]));
    const client = CounterClient.of(cluster, 'a', { timeoutMs: 4900 });
    return { client, store, warnings, publish, send, untilStored, started, resumed };
  }

  for (const end of ['a conflict', 'a stop']) {
    test(`its repetition gets the reply after ${end}`, async (t) => {
      const { client, store, started, resumed } = await open(t, (_, ctx) => end === 'a stop' && ctx.poison(ctx.self));
      const replies = Promise.all([client.increment({}, withKey('k')), client.increment({}, withKey('k'))]);
      await started.promise;
      await client.reset();
      if (end === 'a conflict') await store.memory.save(KEY, Buffer.from('0'), NEW);
      await quiet();
      resumed.resolve();
      assert.deepEqual(
        (await replies).map(({ value }) => value),
        [1n, 1n],
      );
    });
  }

  test('its batch of a topic is confirmed only when its change is stored', async (t) => {
    const { client, store, publish, untilStored, resumed } = await open(t);
    await publish('Increment');
    await client.current();
    store.around = (request, name) => (name === 'save' && store.counts.save === 1 ? Promise.reject(new Error('no reply')) : request());
    resumed.resolve();
    await untilStored('1');
  });

  test('its batch of a topic is not confirmed by an outdated activation', async (t) => {
    const { client, store, publish, untilStored, resumed } = await open(t, (state) => state.value === 0 || state.set(0), true);
    await client.current();
    await store.memory.save(KEY, Buffer.from('1'), NEW);
    await publish('Reset', 'Increment');
    await quiet();
    resumed.resolve();
    await untilStored('0');
  });

  test('if it has no sender, its change is stored before the actor restarts', async (t) => {
    const { publish, untilStored, resumed } = await open(t);
    await publish('Increment', 'Unknown');
    await quiet();
    resumed.resolve();
    await untilStored('1');
  });

  test('if it has no sender and no id, the log says that its change is undone', async (t) => {
    const { client, warnings, send, resumed } = await open(t, async (state) => {
      state.set(-1);
      resumed.resolve();
      await eventually(() => state.value === 0);
      throw new GrainError('NO', 'refused');
    });
    await send('Increment');
    await assert.rejects(client.reset(), { reason: 'NO' });
    assert.ok(warnings.includes('a change was not stored'), String(warnings));
  });

  test('if it has no sender, the log says that it has failed', async (t) => {
    const { client, warnings, publish, resumed } = await open(t, (state) => {
      state.set(-1);
      throw new GrainError('NO', 'refused');
    });
    await publish('Increment');
    await assert.rejects(client.reset(), { reason: 'NO' });
    resumed.resolve();
    await eventually(() => warnings.includes('a message without a sender could not be handled'));
  });
});

test('`flush` after the reply of a reentrant method does not store half of another call', async (t) => {
  const resumed = deferred();
  class Early extends CounterGrainBase {
    static override readonly reentrant = ['current'];
    readonly #state = new StoredState(this, { initial: '' });

    async current(_: unknown, ctx: Context) {
      ctx.respond(new EncodedMessage('hello.Total', new Uint8Array()));
      await resumed.promise;
      await this.#state.flush();
      return {};
    }
    async increment(): Promise<never> {
      this.#state.set('half');
      resumed.resolve();
      await quiet();
      throw new GrainError('NO', 'refused');
    }
    reset() {}
  }
  const store = new WatchedStore();
  const members = new TestCluster({ dialect: 'go', kinds: [Early.kind], store, logger: silentLogger });
  t.after(() => members.close());
  const client = CounterClient.of(await members.join(), 'a', { timeoutMs: 60_000 });
  await client.current();
  await assert.rejects(client.increment({}), { reason: 'NO' });
  assert.equal(store.counts.save, 0);
});

test('a repetition gets its reply while a reentrant call moves the receipts to a page', async (t) => {
  const [resumed, saved] = [deferred(), deferred()];
  class Paging extends CounterGrainBase {
    static override readonly reentrant = ['reset'];
    readonly #state = new StoredState(this, { initial: 0 });

    async reset() {
      await resumed.promise;
      await this.#state.save(0).finally(saved.resolve);
    }
    increment() {
      this.#state.set(this.#state.value + 1);
      return this.current();
    }
    current() {
      return { value: BigInt(this.#state.value) };
    }
  }
  const store = new WatchedStore();
  const members = new TestCluster({ dialect: 'go', kinds: [Paging.kind], store, logger: silentLogger });
  t.after(() => members.close());
  const client = CounterClient.of(await members.join(), 'a', { timeoutMs: 60_000 });
  const increment = (key: number) => client.increment({}, { headers: { 'Idempotency-Key': String(key) } });
  for (let key = 1; key <= 40; key++) await increment(key);
  const paging = client.reset();
  await client.current();
  store.around = (request) => {
    store.around = (later) => later();
    resumed.resolve();
    return saved.promise.then(request);
  };
  assert.equal((await increment(40)).value, 40n);
  await paging;
});

describe('an actor without generated code', () => {
  type Handler = (state: StoredState<number>, message: string, timers: Timers) => unknown;

  /** Replies with the state after `handle`. */
  function open(t: TestContext, handle: Handler, { store = new WatchedStore(), maxStaleMs = 0 } = {}) {
    const clock = new ManualClock();
    const { system } = openSystem(t, { clock });
    const start = () =>
      activateKind(system, {
        create(init) {
          const [state, timers] = [new StoredState(init, { store, initial: 0, maxStaleMs }), new Timers(init)];
          return {
            async receive(ctx) {
              if (typeof ctx.message !== 'string') return;
              const padding = await handle(state, ctx.message, timers);
              ctx.respond(new EncodedMessage('test.Count', Buffer.from(String(state.value).padEnd(Number(padding) || 0))));
            },
          };
        },
      });
    let pid = start();
    return {
      store,
      clock,
      async call(message: string, key?: string, callId?: string) {
        if (callId !== undefined) {
          const send = (sender: PID) => system.root.send(pid, new MessageEnvelope(message, sender, withCallId({}, callId, sender)));
          return readCount(await system.registry.requests.ask(pid, {}, send), csharp);
        }
        if (key === undefined) return ask(system, pid, message);
        return readCount(await system.root.requestAsync(pid, message, { headers: { 'Idempotency-Key': key } }), csharp);
      },
      async restart(meanwhile?: () => void) {
        await system.root.stopAsync(pid);
        meanwhile?.();
        pid = start();
      },
    };
  }
  const increment: Handler = (state, message) => (message === 'get' ? undefined : state.set(state.value + 1));
  const overtake = async ({ memory }: WatchedStore, value: number) =>
    memory.save(ROGER, numberCodec.encode(value), (await memory.load(ROGER))?.version ?? NEW);

  test('`set` costs one write, and nothing is stored or replied before the method has ended', async (t) => {
    const [held, written] = [deferred(), deferred()];
    const { store, call } = open(t, (state) => {
      state.set(1);
      state.set(2);
      return held.promise;
    });
    store.around = (request, name) => (name === 'save' ? written.promise.then(request) : request());
    let reply: number | undefined;
    const replied = call('x').then((value) => {
      reply = value;
    });
    await quiet();
    assert.equal(store.counts.save, 0);
    held.resolve();
    await quiet();
    assert.deepEqual([reply, store.counts.save], [undefined, 1]);
    written.resolve();
    await replied;
    assert.deepEqual([reply, store.counts.save, await storedTexts(store, ROGER)], [2, 1, ['2']]);
  });

  test('an error undoes the changes that are not flushed, also in a timer', async (t) => {
    const fail = (state: StoredState<number>) => {
      state.set(99);
      throw new GrainError('NO', 'refused');
    };
    const { store, clock, call } = open(t, async (state, message, timers) => {
      if (message === 'flush') await state.save(1);
      if (message === 'timer') timers.once(1, () => fail(state));
      else if (message !== 'get') fail(state);
    });
    for (const message of ['flush', 'fail']) await assert.rejects(call(message), { reason: 'NO' });
    await call('timer');
    clock.advance(1);
    assert.deepEqual([await call('get'), await storedTexts(store, ROGER)], [1, ['1']]);
  });

  test('`clear` of an activation that has found no state does not succeed after another one has saved', async (t) => {
    const { store, call } = open(t, (state, message) => (message === 'clear' ? state.clear() : undefined));
    await call('get');
    await overtake(store, 7);
    await assert.rejects(call('clear'), { code: 'DEAD_LETTER' });
  });

  test('a read without a reply from the store fails, and the activation continues', async (t) => {
    const { store, call } = open(t, increment);
    await call('add');
    store.around = () => Promise.reject(new ProtogateError('UNREACHABLE', 'no reply'));
    await assert.rejects(call('get'), { reason: 'UNREACHABLE' });
    store.around = (request) => request();
    assert.equal(await call('get'), 1);
  });

  test('with `maxStaleMs`, reads do not ask the store for this time; `flush` does', async (t) => {
    const { store, clock, call, restart } = open(t, (state, message) => message === 'flush' && state.flush(), { maxStaleMs: 1000 });
    await call('get');
    await overtake(store, 7);
    clock.advance(999);
    assert.deepEqual([await call('get'), store.counts.load], [0, 1]);
    clock.advance(1);
    await assert.rejects(call('get'), { code: 'DEAD_LETTER' });
    await restart();
    assert.equal(await call('get'), 7);
    await overtake(store, 8);
    await assert.rejects(call('flush'), { code: 'DEAD_LETTER' });
  });

  test('after `save` and an error, a repetition does the rest of the work; it fails if it would store something else', async (t) => {
    let [actions, step] = [0, 1];
    const { call, restart } = open(t, async (state, message) => {
      if (message === 'get') return;
      if (message === 'add') return state.set(state.value + 10);
      await state.save(state.value + step);
      if (++actions % 2 === 1) throw new GrainError('UNREACHABLE', 'the mail server is down');
      if (message === 'more') state.set(state.value + 100);
    });
    await assert.rejects(call('act', 'k'), /mail server/);
    assert.equal(await call('add'), 11);
    await restart();
    step = 2;
    await assert.rejects(call('act', 'k'), { reason: 'ALREADY_APPLIED', message: /computed another change/ });
    step = 1;
    assert.deepEqual([await call('act', 'k'), await call('act', 'k'), await call('get'), actions], [1, 1, 11, 2]);
    await assert.rejects(call('more', 'm'), /mail server/);
    assert.equal(await call('add'), 22);
    await assert.rejects(call('more', 'm'), { reason: 'ALREADY_APPLIED' }, 'it would overwrite the call in between');
    assert.equal(await call('get'), 22);
  });

  test('an actor knows its last 10,000 calls after a restart, and its record stays small', async (t) => {
    const { store, call, restart } = open(t, increment);
    for (let i = 1; i <= 10_100; i++) await call('add', `k${i}`);
    await restart();
    for (const i of [101, 5000, 10_080, 10_100]) assert.equal(await call('add', `k${i}`), i);
    assert.equal(await call('get'), 10_100);
    assert.ok(store.largestBytes < 8000 && store.keys.size <= 251, `${store.largestBytes} bytes, ${store.keys.size} keys`);
    assert.ok(store.counts.save < 10_400);
  });

  test('the list of older receipts does not take the room of the state', async (t) => {
    const { call } = open(t, increment, { store: new WatchedStore(400) });
    for (let i = 1; i <= 300; i++) assert.equal(await call('add', `k${i}`), i);
  });

  test('receipts expire, and a cleared actor then leaves nothing in the store', async (t) => {
    const { store, clock, call, restart } = open(t, (state, message) => (message === 'clear' ? state.reset() : state.set(state.value + 1)));
    for (let i = 1; i <= 100; i++) await call('add', `k${i}`);
    await call('clear');
    clock.advance(23 * HOUR_MS);
    await restart();
    assert.deepEqual([await call('add', 'k1'), store.keys.size], [1, 3]);
    clock.advance(4 * HOUR_MS);
    await restart();
    assert.deepEqual([...store.keys], []);
  });

  test('the request id of a C# node expires also while the actor is not active, because C# uses it again', async (t) => {
    const { clock, call, restart } = open(t, increment);
    const ids = [`${REPEATING}C#`, 'protogate'];
    for (const id of ids) await call('add', undefined, id);
    await restart();
    assert.deepEqual([await call('add', undefined, ids[0]), await call('add', undefined, ids[1])], [1, 2]);
    await restart(() => clock.advance(5 * 60_000));
    assert.deepEqual([await call('add', undefined, ids[0]), await call('add', undefined, ids[1])], [3, 2]);
  });

  test('replies do not take the room of the state, and a call whose reply is not stored is not applied again', async (t) => {
    const handle: Handler = (state, message) => {
      state.set(state.value + 1);
      return message;
    };
    for (const [bytes, store] of [
      [100_000, new WatchedStore()],
      [2000, new WatchedStore(1000)],
    ] as const) {
      const { call } = open(t, handle, { store });
      for (let i = 1; i <= 30; i++) assert.equal(await call(i === 3 ? String(bytes) : '0', `k${i}`), i);
      await assert.rejects(call(String(bytes), 'k3'), { reason: 'ALREADY_APPLIED', message: /reply was not stored/ });
      assert.equal(await call('0', 'k2'), 2);
    }
  });

  test('a caller without a call id is not told to send again after a change of its call was stored', async (t) => {
    const store = new WatchedStore();
    const { system } = openSystem(t);
    const pid = activateKind(system, {
      create(init) {
        const state = new StoredState(init, { store, initial: 0 });
        return {
          async receive({ message }) {
            if (message !== 'twice') return;
            await state.save(1);
            await overtake(store, 7);
            await state.save(2);
          },
        };
      },
    });
    // As a Go member does: the sender is a process of its own.
    const replies: unknown[] = [];
    const sender = system.root.spawn(Props.fromFunction(({ message }) => void (message instanceof Started || replies.push(message))));
    system.root.send(pid, new MessageEnvelope('twice', sender));
    await eventually(() => replies.length > 0);
    assert.throws(() => readCount(replies[0], csharp), { reason: 'STATE_CONFLICT', retryable: true });
  });
});
