import { type ActorSystem, type Context, EncodedMessage, type PID, Started, Stopped, Stopping } from '../../../src/member/actor/index.ts';
import { Activations } from '../../../src/member/cluster/activations/activations.ts';
import { type Cluster, type ClusterInit, type ClusterKind, GrainError, type VirtualActor } from '../../../src/member/cluster/index.ts';
import { csharp, type Dialect } from '../../../src/member/dialects/index.ts';
import { Serialization } from '../../../src/member/remote/serialization.ts';
import {
  MemoryStore,
  type Persistence,
  type StateCodec,
  type StateKey,
  StoredState,
  type StoredStateOptions,
  storedValues,
} from '../../../src/member/state/index.ts';

export const numberCodec: StateCodec<number> = {
  encode: (state) => new TextEncoder().encode(JSON.stringify(state)),
  decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()) as number,
};

/** The texts of the state or the events in a key, without the receipts. Undefined if the key does not exist. */
export async function storedTexts(store: Persistence, key: StateKey): Promise<string[] | undefined> {
  const stored = await store.load(key);
  return stored && storedValues(stored.state).map((value) => Buffer.from(value).toString());
}

export const ROGER: StateKey = { kind: 'Person', identity: 'Roger' };

/** A stored counter. Replies after the state is stored. Messages: `increment`, `set`, `get`, `clear`, `twice`, `huge`, `invalid`, `fail`. */
export class Counter implements VirtualActor {
  /** All messages, including lifecycle messages. */
  readonly received: unknown[] = [];
  readonly #count: StoredState<number>;

  constructor(init: ClusterInit, options: Partial<StoredStateOptions<number>> = {}) {
    this.#count = new StoredState(init, { store: new MemoryStore(), initial: 0, ...options });
  }

  async receive(ctx: Context): Promise<void> {
    const { message } = ctx;
    const count = this.#count;
    this.received.push(message instanceof EncodedMessage ? message.typeName : message);
    if (message instanceof Started || message instanceof Stopping || message instanceof Stopped) return;
    switch (message instanceof EncodedMessage ? message.typeName : message) {
      case 'fail':
        throw new Error('a defect of the grain');
      case 'increment':
        await count.save(count.value + 1);
        break;
      case 'set':
        count.set(count.value + 1);
        break;
      case 'twice':
        await Promise.all([count.save(count.value + 1), count.save(count.value + 1)]);
        break;
      case 'invalid':
        await count.save(new Map() as unknown as number);
        break;
      case 'huge':
        await count.save('9'.repeat(2 * 1024 ** 2) as unknown as number);
        break;
      case 'clear':
        await count.clear();
    }
    ctx.respond(new EncodedMessage('test.Count', numberCodec.encode(count.value)));
  }
}

/** Returns the count from the reply. Rejects with a GrainError, or like requestAsync. */
export async function ask(system: ActorSystem, pid: PID, message: string, dialect: Dialect = csharp): Promise<number> {
  return readCount(await system.root.requestAsync(pid, message, { timeoutMs: 30_000 }), dialect);
}

export function readCount(answer: unknown, dialect: Dialect): number {
  const { typeName, data } = answer as EncodedMessage;
  const reply = dialect.grain.readReply(typeName, data);
  if ('error' in reply) throw new GrainError(reply.error.reason, reply.error.message, { metadata: reply.error.metadata });
  return numberCodec.decode(data);
}

export const reasonIs = (reason: string) => (error: unknown) => {
  if (error instanceof GrainError && error.reason === reason) return true;
  throw error;
};

/** Activates a virtual actor like a cluster. */
export function activateKind(
  system: ActorSystem,
  { create }: Pick<ClusterKind, 'create'>,
  { dialect = csharp as Dialect, identity = ROGER.identity, kind = ROGER.kind } = {},
): PID {
  const cluster = { dialect, system, remote: { serialization: new Serialization() } } as Partial<Cluster> as Cluster;
  const activations = new Activations({
    ...{ system, maxActivations: 1, idleTimeoutMs: 0, onStopped() {}, isMember: () => true },
    kinds: new Map([[kind, { names: kind, create }]]),
    init: (activation) => ({ ...activation, cluster }),
  });
  return activations.activate(identity, kind);
}

export function activate(
  system: ActorSystem,
  options: Partial<StoredStateOptions<number>> = {},
  names: Parameters<typeof activateKind>[2] = {},
): { pid: PID; counters: Counter[] } {
  const counters: Counter[] = [];
  const create = (init: ClusterInit) => {
    const counter = new Counter(init, options);
    counters.push(counter);
    return counter;
  };
  return { pid: activateKind(system, { create }, names), counters };
}
