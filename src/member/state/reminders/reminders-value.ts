import { ProtogateError } from '../../../common/errors.ts';
import { type Deferred, deferred } from '../../../common/waiting.ts';
import type { Cluster } from '../../cluster/index.ts';
import { confirmVersion, NEW, type Persistence, spaceOf } from '../persistence.ts';
import { decodeState, type StateCodec } from '../state-codec.ts';
import type { StateKey } from '../state-key.ts';
import { SaveFailed } from '../transactions/transactions.ts';
import { REMINDERS_KIND } from './reminders.ts';

/** After this number of conflicts in a row, the changes fail. */
const MAX_CONFLICTS = 20;

export interface Format<V> extends StateCodec<V> {
  empty(): V;
  /** Returns a value that a change can modify. */
  copy(value: V): V;
}

/** Modifies a copy of the value, and returns whether it did. It is called again after a conflict, and must not throw. */
type Change<V> = (draft: V) => boolean;

interface Waiting<V> {
  /** Undefined if only a confirmation is needed. */
  readonly change: Change<V> | undefined;
  readonly result: Deferred<void>;
}

/**
 * A stored value of a reminder group. It is not a StoredState, because it can have several writers: clusters that share a store have groups of
 * the same number. So a conflict is not a fault here. The value is loaded again, and the change is repeated.
 */
export class SharedValue<V> {
  readonly #cluster: Cluster;
  readonly #store: Persistence;
  readonly #key: StateKey;
  readonly #format: Format<V>;
  #value: V;
  /** Undefined if the value must be loaded. */
  #version: string | undefined;
  #lastBatch: Promise<void> = Promise.resolve();
  readonly #waiting: Waiting<V>[] = [];

  constructor(cluster: Cluster, store: Persistence, key: StateKey, format: Format<V>) {
    this.#cluster = cluster;
    this.#store = store;
    this.#key = key;
    this.#format = format;
    this.#value = format.empty();
  }

  /** The last value that the store had. A change replaces this object. */
  get value(): V {
    return this.#value;
  }

  /** Returns a value that the store had during this call. */
  async current(): Promise<V> {
    await this.#enqueue(undefined);
    return this.#value;
  }

  /** Resolves when the change is stored, or when the store has confirmed the value that needs no change. */
  change(change: Change<V>): Promise<void> {
    return this.#enqueue(change);
  }

  /** Each save writes the whole value. So all calls that arrive during one request to the store share the next one. */
  #enqueue(change: Change<V> | undefined): Promise<void> {
    const result = deferred<void>();
    if (this.#waiting.push({ change, result }) === 1) this.#lastBatch = this.#lastBatch.then(() => this.#run(this.#waiting.splice(0)));
    return result.promise;
  }

  /** Never rejects: each call gets its own result. */
  async #run(batch: readonly Waiting<V>[], conflicts = 0): Promise<void> {
    try {
      await this.#apply(batch.flatMap(({ change }) => change ?? []));
      for (const { result } of batch) result.resolve();
    } catch (error) {
      if (hasCode(error, 'STATE_CONFLICT') && conflicts < MAX_CONFLICTS) {
        this.#version = undefined;
        await this.#run(batch, conflicts + 1);
      } else if (hasCode(error, 'TOO_LARGE') && batch.length > 1) {
        // One change that does not fit must not prevent the others.
        const half = batch.length >> 1;
        await this.#run(batch.slice(0, half));
        await this.#run(batch.slice(half));
      } else for (const { result } of batch) result.reject(error);
    }
  }

  async #apply(changes: readonly Change<V>[]): Promise<void> {
    const version = this.#version ?? (await this.#load());
    if (changes.length > 0) {
      const draft = this.#format.copy(this.#value);
      if (changes.filter((change) => change(draft)).length > 0) return this.#save(draft, version);
    }
    // Also after a load, because a server that is cut off can return an old value.
    await confirmVersion(this.#store, this.#key, version);
  }

  async #load(): Promise<string> {
    const stored = await this.#store.load(this.#key);
    this.#value = stored === undefined ? this.#format.empty() : decodeState(this.#format, stored.state, this.#key);
    this.#version = stored?.version ?? NEW;
    return this.#version;
  }

  async #save(value: V, version: string): Promise<void> {
    const bytes = this.#format.encode(value);
    try {
      this.#version = await this.#store.save(this.#key, bytes, version);
      this.#value = value;
    } catch (error) {
      if (!hasCode(error, 'STATE_CONFLICT') && !hasCode(error, 'TOO_LARGE'))
        this.#cluster.system.eventStream.publish(new SaveFailed(REMINDERS_KIND, spaceOf(this.#key, bytes)));
      throw error;
    }
  }
}

export function hasCode(error: unknown, code: ProtogateError['code']): boolean {
  return error instanceof ProtogateError && error.code === code;
}
