import type { ByteBudget } from '../../common/byte-budget.ts';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { EncodedMessage } from '../../member/actor/index.ts';
import type { ClusterInit, GrainError } from '../../member/cluster/index.ts';
import { MultipleActivations } from '../../member/dialects/index.ts';
import type { Persistence } from '../../member/state/index.ts';
import { nameOf } from '../../member/state/state-key.ts';
import { storedReplyOf } from '../../member/state/transactions/receipts.ts';
import { StateStorage } from '../../member/state/transactions/state-storage.ts';
import { Transactions } from '../../member/state/transactions/transactions.ts';
import { parseJson } from '../transcode/json-text.ts';
import type { ProgramCall } from './program.ts';

/** The parts that the states of one program share. */
export interface StateStore {
  /** A function, because the gateway connects to NATS after it has created its kinds. */
  readonly store: () => Persistence;
  /** The store deletes a state this long after its last change, in ms. Undefined = never. */
  readonly ttlMs: number | undefined;
  /** See `StoredPartOptions`. */
  readonly maxStaleMs: number | undefined;
  /** Limits the memory of the states that activations keep between their calls. */
  readonly memory: ByteBudget;
}

/**
 * Sends the request of a call, and passes the result to `commit` before it resolves.
 * @param state JSON text. Null if none is stored
 */
export type Exchange = (state: Uint8Array | null, commit: Commit) => Promise<EncodedMessage>;
/** @param next see `ReplyEnvelope.state` */
type Commit = (next: Uint8Array | null | undefined, output: EncodedMessage) => Promise<void>;

/** A state from its load until it is outdated. */
interface Loaded {
  readonly storage: StateStorage<Uint8Array | null>;
  readonly transactions: Transactions;
  /** From this time on, the store may have deleted the state. In ms of `performance.now`. */
  expiresMs: number;
}

/** Makes each call of one activation of a program a transaction. After a conflict it loads the state again, so the waiting calls can stay. */
export class ProgramState {
  readonly #shared: StateStore;
  readonly #init: ClusterInit;
  /** Undefined if the next call must load the state. */
  #cached: Loaded | undefined;
  #cachedBytes = 0;

  constructor(shared: StateStore, init: ClusterInit) {
    this.#shared = shared;
    this.#init = init;
  }

  /**
   * Returns the stored reply of a repeated call, or else the result of `exchange` when the store has confirmed it.
   * @param startNext called if the next call can begin before this one has ended
   * @throws STATE_CONFLICT if nothing was stored, because the state was outdated; INTERNAL if the stored state is not JSON; the errors of
   * `exchange` and of `Transactions`
   */
  async run(call: ProgramCall, exchange: Exchange, startNext: () => void): Promise<EncodedMessage> {
    const loaded = await this.#load(call);
    const { storage, transactions } = loaded;
    const transaction = transactions.begin(call.id);
    const before = storage.current!;
    const confirm = () => {
      const confirmed = transactions.end(transaction, () => null);
      // A call that loads the state again could change it before this confirmation.
      if (loaded === this.#cached) startNext();
      return confirmed.catch(throwCause);
    };
    const commit: Commit = async (next, output) => {
      if (transactions.failure !== undefined) throwCause(transactions.failure);
      if (next === undefined) return confirm();
      const expiresMs = performance.now() + (this.#shared.ttlMs ?? Number.POSITIVE_INFINITY);
      transactions.change({ storage, before, after: { value: next, bytes: next ?? undefined } });
      await transactions.end(transaction, () => storedReplyOf(output)).catch(throwCause);
      loaded.expiresMs = expiresMs;
      this.#cache(loaded);
    };
    try {
      const recalled = transactions.recall(transaction);
      if (recalled === undefined)
        return await exchange(before.value, commit).catch(async (error: unknown) => {
          if (transaction.phase !== 'ended' && dependsOnState(error)) await confirm();
          throw error;
        });
      call.copies++;
      // A program stores its reply together with its change, so no call is left to complete.
      const { typeName, base64 } = (await recalled.catch(throwCause))!;
      return new EncodedMessage(typeName, Buffer.from(base64, 'base64'));
    } finally {
      if (transaction.phase !== 'ended') transactions.drop(transaction);
    }
  }

  /** Call it after the last call. Never rejects. */
  async close(): Promise<void> {
    const cached = this.#cached;
    this.#cache(undefined);
    // A write would restart the TTL, which removes old receipts anyway.
    if (this.#shared.ttlMs === undefined) await cached?.transactions.close();
  }

  async #load({ resend }: ProgramCall): Promise<Loaded> {
    const cached = this.#cached;
    // The expiry of a state is not a conflict. And a call that cannot be sent again should not fail because of an old change.
    const isUsable = cached && ((resend && performance.now() < cached.expiresMs) || (await isCurrent(cached)));
    if (isUsable && cached === this.#cached) return cached;
    this.#cache(undefined);
    const { store, ttlMs, maxStaleMs } = this.#shared;
    const { kind, identity, cluster } = this.#init;
    const options = { store: store(), key: { kind, identity }, clock: cluster.system.clock, maxStaleMs };
    const loaded: Loaded = {
      storage: new StateStorage(options, (bytes) => (bytes === undefined ? null : this.#checked(bytes))),
      transactions: new Transactions(this.#init, (error) => this.#failed(loaded, error)),
      // The age of a loaded state is not known.
      expiresMs: ttlMs === undefined ? Number.POSITIVE_INFINITY : 0,
    };
    loaded.transactions.storages.push(loaded.storage);
    await loaded.storage.load(undefined);
    this.#cache(loaded);
    return loaded;
  }

  #cache(loaded: Loaded | undefined): void {
    const { memory } = this.#shared;
    const bytes = loaded?.storage.heldBytes ?? 0;
    memory.release(this.#cachedBytes);
    const fits = memory.reserve(bytes);
    this.#cached = fits ? loaded : undefined;
    this.#cachedBytes = fits ? bytes : 0;
  }

  #failed(loaded: Loaded, { reason }: GrainError): void {
    if (loaded === this.#cached) this.#cache(undefined);
    if (reason !== 'STATE_CONFLICT') return;
    const { identity, kind, self, cluster } = this.#init;
    const text = 'another activation or process has changed the state of a program: loading it again';
    cluster.system.limited('program conflict', kind)?.warn({ kind, identity: excerpt(identity) }, text);
    cluster.system.eventStream.publish(new MultipleActivations(identity, kind, self));
  }

  /** Others can write to the bucket too. Their text must not change the rest of the envelope. */
  #checked(stored: Uint8Array): Uint8Array {
    try {
      return new TextEncoder().encode(parseJson(stored).text);
    } catch (cause) {
      throw new ProtogateError('INTERNAL', `the stored state of ${nameOf(this.#init)} is not JSON: correct or delete it`, { cause });
    }
  }
}

/** Whether the error is a conflict of the store. A program can reply with the same reason, but that is a GrainError. */
export function isConflict(error: unknown): boolean {
  return error instanceof ProtogateError && error.code === 'STATE_CONFLICT';
}

function isCurrent({ storage }: Loaded): Promise<boolean> {
  return storage.confirm().then(
    () => true,
    (error: unknown) => (isConflict(error) ? false : Promise.reject(error)),
  );
}

/** Whether the program could have given another reply with another state. */
function dependsOnState(error: unknown): boolean {
  return error instanceof ProtogateError && (error.code === 'GRAIN_FAILED' || error.code === 'TOO_LARGE');
}

/** `Transactions` wraps the errors of the store in a GrainError, which here means an error of the program. */
function throwCause(error: GrainError): never {
  throw error.cause ?? error;
}
