import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, createFileRegistry, type Message } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, file_google_protobuf_wrappers, type Int32Value } from '@bufbuild/protobuf/wkt';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { EncodedMessage } from '../../../src/member/actor/index.ts';
import { createWithParts } from '../../../src/member/cluster/activations/actor-parts.ts';
import { type Cluster, defineGrain, type GrainError } from '../../../src/member/cluster/index.ts';
import { go, MultipleActivations } from '../../../src/member/dialects/index.ts';
import {
  EventLog,
  MemoryStore,
  NEW,
  type StateKey,
  StoredState,
  type StoredStateOptions,
  type VersionedState,
} from '../../../src/member/state/index.ts';
import { codeIs, nameOf, openSystem, quiet, until } from '../actor/support.ts';
import { activate, activateKind, ask, Counter, numberCodec, ROGER, reasonIs, storedTexts } from './counter.ts';

const bytes = (state: number) => numberCodec.encode(state);

/** A store whose loads wait for `release`. With `afterSave`, the next save fails although the state was stored. */
class HeldStore extends MemoryStore {
  readonly #open: (() => void)[] = [];
  held = true;
  aborted = 0;
  /** Thrown after the next save was stored. */
  afterSave: Error | undefined;

  override async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    if (this.held) {
      await new Promise<void>((resolve, reject) => {
        this.#open.push(resolve);
        const abort = () => {
          this.aborted++;
          reject(signal?.reason);
        };
        signal?.addEventListener('abort', abort, { once: true });
      });
    }
    return super.load(key, signal);
  }

  override async save(...call: Parameters<MemoryStore['save']>): Promise<string> {
    const version = await super.save(...call);
    const { afterSave } = this;
    this.afterSave = undefined;
    if (afterSave !== undefined) throw afterSave;
    return version;
  }

  release(): void {
    this.held = false;
    for (const open of this.#open.splice(0)) open();
  }
}

class BrokenStore extends MemoryStore {
  override async load(): Promise<undefined> {
    throw new ProtogateError('UNREACHABLE', 'the store is down');
  }
}

test('state is loaded by the next activation', async (t) => {
  const { system } = openSystem(t);
  const store = new MemoryStore();
  const first = activate(system, { store });
  for (let i = 1; i <= 3; i++) assert.equal(await ask(system, first.pid, 'increment'), i);
  await system.root.stopAsync(first.pid);
  const second = activate(system, { store });
  assert.equal(await ask(system, second.pid, 'get'), 3);
  assert.equal(await ask(system, second.pid, 'clear'), 0);
  assert.deepEqual(await storedTexts(store, ROGER), []);
  assert.equal(await ask(system, second.pid, 'increment'), 1);
});

test('messages wait in order until the state is loaded', async (t) => {
  const { system } = openSystem(t);
  const store = new HeldStore();
  await store.save(ROGER, bytes(40), NEW);
  const { pid, counters } = activate(system, { store });
  const answers = [ask(system, pid, 'increment'), ask(system, pid, 'increment')];
  await quiet();
  assert.deepEqual(counters[0]?.received, []);
  store.release();
  assert.deepEqual(await Promise.all(answers), [41, 42]);
  assert.deepEqual(counters[0]?.received.map(nameOf), ['Started', 'increment', 'increment']);
});

test('an activation that gets a PoisonPill while it loads handles the earlier messages first', async (t) => {
  const { system } = openSystem(t);
  const store = new HeldStore();
  const { pid } = activate(system, { store });
  const answer = ask(system, pid, 'increment');
  await quiet();
  system.root.poison(pid);
  await quiet();
  store.release();
  assert.equal(await answer, 1);
  await until(() => system.registry.get(pid) === system.deadLetters, 'it has stopped');
});

test('an activation that cannot load its state replies with an error to all waiting callers, and ends', async (t) => {
  const { system } = openSystem(t);
  const { pid, counters } = activate(system, { store: new BrokenStore() }, { dialect: go });
  for (const call of [ask(system, pid, 'get', go), ask(system, pid, 'increment', go)]) {
    await assert.rejects(
      call,
      (error: unknown) => reasonIs('UNREACHABLE')(error) && (error as GrainError).metadata['retryable'] === 'true',
    );
  }
  await until(() => system.registry.get(pid) === system.deadLetters, 'it has stopped');
  assert.deepEqual(counters[0]?.received, []);
  await assert.rejects(ask(system, pid, 'get'), codeIs('DEAD_LETTER'));
});

test('activations that cannot load their state do not fill the log', async (t) => {
  const { system, logger } = openSystem(t);
  for (let i = 0; i < 50; i++) {
    const { pid } = activate(system, { store: new BrokenStore() }, { identity: String(i) });
    system.root.send(pid, 'increment');
    await until(() => system.registry.get(pid) === system.deadLetters, 'it has stopped');
  }
  const messages = logger.lines.map(({ message }) => message).filter((message) => !message.includes('dead letter'));
  assert.deepEqual(messages, ['an activation cannot start', 'a message without a sender could not be handled']);
});

test('a state that cannot be decoded is not overwritten', async (t) => {
  const { system } = openSystem(t);
  const store = new MemoryStore();
  await store.save(ROGER, new TextEncoder().encode('{'), NEW);
  const { pid } = activate(system, { store }, { dialect: go });
  await assert.rejects(
    ask(system, pid, 'increment', go),
    (error: unknown) => reasonIs('INTERNAL')(error) && (error as GrainError).metadata['retryable'] === 'false',
  );
  assert.equal(Buffer.from((await store.load(ROGER))!.state).toString(), '{');
});

test('an activation stops on a conflict, which is logged, and overwrites nothing; its callers can send their calls again', async (t) => {
  const { system, logger } = openSystem(t);
  const store = new MemoryStore();
  const events: MultipleActivations[] = [];
  system.eventStream.subscribe(MultipleActivations, (event) => events.push(event));
  const dialect = go;
  const older = activate(system, { store }, { dialect });
  assert.equal(await ask(system, older.pid, 'increment', dialect), 1);
  const newer = activate(system, { store }, { dialect });
  assert.equal(await ask(system, newer.pid, 'increment', dialect), 2);

  const met = ask(system, older.pid, 'increment', dialect);
  const behind = ask(system, older.pid, 'increment', dialect);
  await Promise.all([
    assert.rejects(met, { code: 'DEAD_LETTER', outcome: 'unknown' }),
    assert.rejects(behind, { code: 'DEAD_LETTER', outcome: 'not-applied' }),
  ]);
  assert.deepEqual(
    events.map(({ kind, identity, stopped, kept }) => [kind, identity, stopped, kept]),
    [['Person', 'Roger', older.pid, undefined]],
  );
  assert.equal(logger.lines.filter(({ message }) => message.startsWith('multiple activations')).length, 1);
  assert.equal(system.registry.get(older.pid), system.deadLetters);

  assert.equal(await ask(system, newer.pid, 'increment', dialect), 3, 'the activation with the stored state continues');
  assert.equal(await ask(system, activate(system, { store }, { dialect }).pid, 'get', dialect), 3);
});

test('after a save without a reply, the activation ends, and the next activation loads the stored state', async (t) => {
  const { system } = openSystem(t);
  const store = new HeldStore();
  store.release();
  const events: unknown[] = [];
  system.eventStream.subscribe(MultipleActivations, (event) => events.push(event));
  const { pid } = activate(system, { store });
  await ask(system, pid, 'increment');
  store.afterSave = new ProtogateError('UNREACHABLE', 'no answer');
  await assert.rejects(ask(system, pid, 'increment'), reasonIs('UNREACHABLE'));
  await until(() => system.registry.get(pid) === system.deadLetters, 'it has stopped');
  const next = activate(system, { store });
  assert.equal(await ask(system, next.pid, 'increment'), 3);
  assert.deepEqual(events, []);
});

test('the state stays unchanged when the new state cannot be stored', async (t) => {
  const { system } = openSystem(t);
  const { pid, counters } = activate(system, {});
  await ask(system, pid, 'increment');
  await assert.rejects(ask(system, pid, 'huge'), reasonIs('TOO_LARGE'));
  await assert.rejects(ask(system, pid, 'invalid'), reasonIs('BAD_REQUEST'));
  assert.equal(await ask(system, pid, 'increment'), 2);
  assert.equal(await ask(system, pid, 'twice'), 4, 'the second of two concurrent changes sees the first');
  assert.equal(counters.length, 1);
});

test('without a store, callers get an error that says where to set it', async (t) => {
  const { system } = openSystem(t);
  const { pid } = activate(system, { store: undefined as never });
  await assert.rejects(ask(system, pid, 'get'), /there is no store for Person\/Roger: set `store` in new Cluster/);
});

test('a change without a save fails, so that the memory of the actor is always the stored state', async (t) => {
  const { system } = openSystem(t);
  const cluster = { dialect: go, system } as Partial<Cluster> as Cluster;
  const state = new StoredState({ ...ROGER, cluster, self: system.root.self! }, { store: new MemoryStore(), initial: { items: ['book'] } });
  assert.throws(() => state.value, /is not loaded/);
  await assert.rejects(state.save({ items: [] }), reasonIs('BAD_REQUEST'));
  await state.load(new AbortController().signal);
  assert.throws(() => state.value.items.push('pen'), TypeError);
  const next = { items: [...state.value.items, 'pen'] };
  await state.save(next);
  next.items.pop();
  assert.deepEqual(state.value, { items: ['book', 'pen'] });
  await state.clear();
  assert.throws(() => state.value.items.push('pen'), TypeError);
});

test('the memory of an actor has nothing in common with the objects that its program passes', async (t) => {
  const { system } = openSystem(t);
  const cluster = { dialect: go, system } as Partial<Cluster> as Cluster;
  const create = () => ({ when: new Date(0), bytes: Buffer.from([1]), list: [1] });
  const initial = create();
  const expected = { when: new Date(0), bytes: new Uint8Array([1]), list: [1] };
  const same = { encode: (state: Uint8Array) => state, decode: (bytes: Uint8Array) => bytes };
  const start = async <S>(options: StoredStateOptions<S>) => {
    const state = new StoredState({ ...ROGER, cluster, self: system.root.self! }, options);
    await state.load(new AbortController().signal);
    return state;
  };
  const change = ({ when, bytes }: typeof initial) => {
    when.setTime(5);
    bytes[0] = 9;
  };
  const store = new MemoryStore();
  const first = await start({ store, initial });
  change(first.value);
  assert.deepEqual((await start({ store, initial })).value, expected, 'actors do not share `initial`');
  await first.clear();
  assert.deepEqual(first.value, expected);
  const next = create();
  await first.save(next);
  change(next);
  next.list.push(2);
  assert.deepEqual(first.value, expected);

  const other = new MemoryStore();
  const raw = await start<Uint8Array>({ store: other, initial: new Uint8Array(), codec: same });
  const bytes = Buffer.from([1]);
  await raw.save(bytes);
  bytes[0] = 9;
  assert.deepEqual([...raw.value, ...(await other.load(ROGER))!.state], [1, 1]);
  assert.equal((await start<string | undefined>({ store: new MemoryStore(), initial: undefined })).value, undefined);
});

test('a state that cannot be stored or loaded again changes nothing, and the actor continues', async (t) => {
  const { system } = openSystem(t);
  const codec = {
    ...numberCodec,
    decode: (bytes: Uint8Array) => (bytes[0] === 0x39 ? assert.fail('no nines') : numberCodec.decode(bytes)),
  };
  const cyclic: { me?: unknown } = {};
  cyclic.me = cyclic;
  const failing = {
    get price() {
      throw new Error('no price');
    },
  };
  const cluster = { dialect: go, system } as Partial<Cluster> as Cluster;
  const init = () => ({ ...ROGER, cluster, self: system.root.self! });
  const store = new MemoryStore();
  const state = new StoredState<unknown>(init(), { store, initial: 0 });
  const log = new EventLog<number, unknown>(init(), { store, initial: 0, apply: (count) => count + 1 });
  const number = new StoredState(init(), { store: new MemoryStore(), initial: 0, codec });
  for (const part of [state, log, number]) await part.load(new AbortController().signal);
  for (const [value, message] of [
    [cyclic, /Roger: state\.me\.me.* contains itself, or has more than 1000 levels/],
    [failing, /no price/],
  ] as const)
    for (const change of [state.save(value), log.append(value)])
      await assert.rejects(change, { reason: 'BAD_REQUEST', retryable: false, message });
  await assert.rejects(number.save(9), { reason: 'BAD_REQUEST', message: /no nines/ });
  await Promise.all([state.save(1), log.append(1), number.save(1)]);
  assert.deepEqual([state.value, log.value, number.value], [1, 1, 1]);
});

test('a state that would never be loaded, or that another one would overwrite, is refused at once', async (t) => {
  const { system } = openSystem(t);
  const cluster = { dialect: go, system } as Partial<Cluster> as Cluster;
  const init = { ...ROGER, cluster, self: system.root.self! };
  const [store, other] = [new MemoryStore(), new MemoryStore()];
  const apply = (state: number) => state;
  createWithParts(
    {
      create: () => {
        const first = new StoredState(init, { store, initial: 0 });
        assert.throws(() => new StoredState(init, { store, initial: 0 }), /Person\/Roger is stored twice .* `name`/);
        assert.throws(() => first.value, /not loaded yet/);
        new StoredState(init, { store, initial: 0, name: 'events' });
        assert.throws(() => new EventLog(init, { store, initial: 0, apply }), codeIs('BAD_REQUEST'));
        new EventLog(init, { store, initial: 0, apply, name: 'bookings' });
        new StoredState(init, { store: other, initial: 0 });
        return { receive() {} };
      },
    },
    init,
  );
  assert.throws(() => new StoredState(init, { store, initial: 0, name: 'late' }), /is already running: create stored states/);
  const without = { ...ROGER, cluster, self: system.root.self! };
  createWithParts({ create: () => ({ receive() {} }) }, without);
  assert.throws(() => new StoredState(without, { store, initial: 0 }), /is already running: create stored states/);
});

test('a state is loaded, even if the program passes a copy of `init`', async (t) => {
  const { system } = openSystem(t);
  assert.equal(await ask(system, activateKind(system, { create: (init) => new Counter({ ...init }) }), 'increment'), 1);
});

test('after an error in its handler the grain restarts with the stored state', async (t) => {
  const { system } = openSystem(t);
  const { pid, counters } = activate(system, { store: new MemoryStore() });
  await ask(system, pid, 'increment');
  system.root.send(pid, 'fail');
  assert.equal(await ask(system, pid, 'increment'), 2);
  assert.equal(counters.length, 2);
});

test('an activation that is stopped while it loads receives no messages, and its callers get DEAD_LETTER', async (t) => {
  const { system, logger } = openSystem(t);
  const store = new HeldStore();
  const { pid, counters } = activate(system, { store });
  const answer = ask(system, pid, 'increment');
  await quiet();
  system.root.stop(pid);
  await assert.rejects(answer, codeIs('DEAD_LETTER'));
  await quiet();
  assert.deepEqual(counters[0]?.received, []);
  assert.equal(store.aborted, 1);
  assert.deepEqual(
    logger.lines.filter(({ level }) => level === 'error'),
    [],
  );
});

test('a failed change is logged when the message has no sender', async (t) => {
  const { system, logger } = openSystem(t);
  const { pid } = activate(system, {});
  system.root.send(pid, 'huge');
  await until(() => logger.lines.some(({ level, message }) => level === 'warn' && message.includes('without a sender')), 'it is logged');
});

const COUNTER = createFileRegistry(
  create(FileDescriptorProtoSchema, {
    name: 'counter.proto',
    package: 'test',
    syntax: 'proto3',
    dependency: ['google/protobuf/wrappers.proto'],
    service: [
      { name: 'Counter', method: [{ name: 'Add', inputType: '.google.protobuf.Int32Value', outputType: '.google.protobuf.Int32Value' }] },
    ],
  }),
  () => file_google_protobuf_wrappers,
).getService('test.Counter')!;

/** A grain with a state and the methods of a service. */
const sum = (store: MemoryStore) =>
  defineGrain({
    service: COUNTER,
    create: (init) => {
      const total = new StoredState(init, { store, initial: 0 });
      return {
        add: async (amount) => {
          await total.save(total.value + (amount as Message & Int32Value).value);
          return { value: total.value };
        },
      };
    },
  });

test('methods of a service can persist state, and their callers get the same errors', async (t) => {
  const { system } = openSystem(t);
  const store = new MemoryStore();
  const pid = activateKind(system, sum(store), { dialect: go });
  const add = async (amount: number) => {
    const call = go.grain.encodeCall(0, 'google.protobuf.Int32Value', new Uint8Array([8, amount]));
    const { typeName, data: answer } = (await system.root.requestAsync(pid, call)) as EncodedMessage;
    return go.grain.readReply(typeName, answer);
  };
  assert.deepEqual(await add(5), { typeName: 'google.protobuf.Int32Value', data: new Uint8Array([8, 5]) });
  const stored = await store.load(ROGER);
  await store.save(ROGER, bytes(90), stored!.version);
  await assert.rejects(add(5), codeIs('DEAD_LETTER'));
  await until(() => system.registry.get(pid) === system.deadLetters, 'it has stopped');
});
