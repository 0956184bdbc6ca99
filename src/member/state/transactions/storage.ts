import { ProtogateError } from '../../../common/errors.ts';
import type { Clock } from '../../actor/index.ts';
import { confirmVersion, type Persistence, spaceOf } from '../persistence.ts';
import { nameOf, type StateKey } from '../state-key.ts';
import { type Receipt, Receipts } from './receipts.ts';
import { decodeRecord, encodeRecord, type StoredRecord } from './record.ts';

/** A value, and the change that has led to it. */
export interface Snapshot<V = unknown> {
  readonly value: V;
  /** The encoded state, or the encoded event. Undefined if there is none. */
  readonly bytes: Uint8Array | undefined;
  /** Number of events. */
  readonly count?: number;
}

export interface StorageOptions {
  /** Undefined if the program has set none. */
  readonly store: Persistence | undefined;
  readonly key: StateKey;
  readonly clock: Clock;
  /** See `StoredPartOptions`. */
  readonly maxStaleMs?: number | undefined;
}

/** Keeps one stored part of an activation in its store. `Transactions` decides when: it calls one method that writes at a time. */
export abstract class Storage<V = unknown> {
  readonly key: StateKey;
  /** What the store has. Undefined until it is loaded. */
  stored: Snapshot<V> | undefined;
  /** What the actor sees: `stored` with the changes that wait. */
  current: Snapshot<V> | undefined;
  /** See `SaveFailed.bytes`. */
  lastWriteBytes = 0;
  readonly receipts: Receipts;
  readonly #options: StorageOptions;
  /** Until this time, a read needs no confirmation. */
  #freshUntil = Number.NEGATIVE_INFINITY;

  constructor(options: StorageOptions) {
    this.key = options.key;
    this.receipts = new Receipts(options.clock);
    this.#options = options;
  }

  get isFresh(): boolean {
    return this.#options.clock.now() < this.#freshUntil;
  }

  hasKeyOf(other: Storage): boolean {
    return this.#options.store === other.#options.store && this.key.kind === other.key.kind;
  }

  load(signal: AbortSignal | undefined): Promise<void> {
    return this.#refresh(async () => {
      this.stored = await this.read(signal);
      this.current = this.stored;
    });
  }

  /** Resolves if `stored` was the latest value at some time during this call. @throws STATE_CONFLICT */
  confirm(): Promise<void> {
    return this.#refresh(() => confirmVersion(this.store, this.guard.key, this.guard.version));
  }

  /** Stores the changes and the receipts in one compare-and-swap. Rejects like `Persistence.save`. */
  commit(changes: readonly Snapshot<V>[], receipts: readonly Receipt[]): Promise<void> {
    return this.#refresh(async () => {
      try {
        await this.write(changes, receipts);
      } catch (error) {
        if (!isTooLarge(error)) throw error;
        // Replies must not take the room of the state.
        const small = receipts.map(({ progress: _, reply, ...rest }) => (reply === undefined ? rest : { reply: null, ...rest }));
        await this.write(changes, small, true);
      }
      this.stored = changes.at(-1) ?? this.stored;
    });
  }

  /** The receipt of a call. Undefined, without a request to the store, if the call has not changed this part. */
  receiptOf(id: string, request: string): Promise<Receipt> | undefined {
    const key = this.receipts.find(id);
    if (key === undefined) return undefined;
    const withoutReply = { id, request, until: 0, reply: null };
    return this.loadRecord(key).then((record) => {
      const found = record?.receipts.findLast((receipt) => receipt.id === id);
      // A commit of a reentrant call can have moved it to another key meanwhile.
      return found ?? (this.receipts.find(id) === key ? undefined : this.receiptOf(id, request)) ?? withoutReply;
    });
  }

  /** Removes what has expired. Called when the activation ends. */
  async tidy(): Promise<void> {}

  /** A text from which `restore` gets the snapshot again. Undefined if it would be too large. */
  abstract checkpoint(snapshot: Snapshot<V>): string | undefined;
  abstract restore(checkpoint: string): Promise<Snapshot<V>>;
  /** The key that each other activation must change first, and its version. */
  protected abstract get guard(): { readonly key: StateKey; readonly version: string };
  protected abstract read(signal: AbortSignal | undefined): Promise<Snapshot<V>>;
  /** @param isTight the record must be as small as possible */
  protected abstract write(changes: readonly Snapshot<V>[], receipts: readonly Receipt[], isTight?: boolean): Promise<void>;

  /** @throws ProtogateError CONFIG_INVALID if there is none */
  protected get store(): Persistence {
    if (this.#options.store !== undefined) return this.#options.store;
    const advice = 'set `store` in new Cluster, export it from the module in `host`, or pass it to the StoredState or EventLog';
    throw new ProtogateError('CONFIG_INVALID', `there is no store for ${nameOf(this.key)}: ${advice}`);
  }

  protected async loadRecord(key: StateKey, signal?: AbortSignal): Promise<(StoredRecord & { readonly version: string }) | undefined> {
    const stored = await this.store.load(key, signal);
    return stored && { version: stored.version, ...decodeRecord(stored.state, key) };
  }

  /** Returns the new version. */
  protected async saveRecord(key: StateKey, record: StoredRecord, expected: string): Promise<string> {
    const bytes = encodeRecord({ time: this.receipts.time, ...record });
    this.lastWriteBytes = spaceOf(key, bytes);
    const version = await this.store.save(key, bytes, expected);
    this.receipts.add(record.receipts, key);
    return version;
  }

  /** The proof of a request dates from its beginning. */
  async #refresh(request: () => Promise<void>): Promise<void> {
    const { clock, maxStaleMs = 0 } = this.#options;
    const startedMs = clock.now();
    await request();
    this.#freshUntil = startedMs + maxStaleMs;
  }
}

export function isTooLarge(error: unknown): boolean {
  return error instanceof ProtogateError && error.code === 'TOO_LARGE';
}
