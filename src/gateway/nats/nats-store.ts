import { consoleLogger } from '../../common/console-logger.ts';
import { ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Problem } from '../../common/problem.ts';
import { TaskQueue } from '../../common/task-queue.ts';
import { orAborted, within } from '../../common/waiting.ts';
import {
  checkSize,
  conflict,
  DataLost,
  NEW,
  type Persistence,
  SET_OWNER,
  type StoreOwner,
  unreachable,
  type VersionedState,
} from '../../member/state/persistence.ts';
import { formatKey, type StateKey } from '../../member/state/state-key.ts';
import type { BucketSettings } from './bucket-settings.ts';
import { NatsConnection } from './client/connection.ts';
import type { NatsTarget } from './client/dial-options.ts';
import { jetstreamErrorCode, MESSAGE_TOO_LARGE, natsErrorCode, STREAM_NOT_FOUND, toNatsError } from './client/errors.ts';
import type { StreamInfo } from './client/jetstream.ts';
import { replicasProblem } from './replicas.ts';
import { BucketLost, type Entry, StateBucket } from './state-bucket.ts';

/** The NATS servers, or a connection that others use too. The store does not close that one. */
export type NatsStoreOptions = BucketOptions & (NatsTarget | { readonly connection: NatsConnection });

interface BucketOptions extends BucketSettings {
  /**
   * The behavior after the bucket is deleted, purged or replaced while the store uses it. `fail`: calls reject with UNREACHABLE. `continue`: one
   * call rejects, and then the store uses an empty bucket.
   * @default `fail`, but `continue` with the storage `memory`
   */
  readonly afterLoss?: 'fail' | 'continue';
  /** Time limit of one request. @default 5000 */
  readonly timeoutMs?: number;
  /**
   * Maximum size of a state. If it is smaller, the store loads more states at the same time. Larger values than the default have no effect.
   * @default the server's `max_payload` (1 MiB) minus 256 bytes
   */
  readonly maxStateBytes?: number;
  /** @default the log of the gateway that hosts the actors. Elsewhere, warnings and errors go to the console */
  readonly logger?: Logger;
}

/** Space for the headers of a save, which count for `max_payload`. */
const HEADER_BYTES = 256;
/**
 * Maximum total size of the states that are loaded at the same time, as replies. The server disconnects a client if more than `max_pending` bytes
 * wait to be sent to it (by default 64 MiB). It counts a reply until a whole write has ended, when replies to the next requests already wait.
 */
const MAX_LOADING_BYTES = 24 * 1024 ** 2;
/** A reply contains the state as base64, and its metadata. */
const REPLY_FACTOR = 1.4;
const MAX_LOADS = 256;
/** The settings of a bucket in use are checked again after this time, in ms. */
const RECHECK_MS = 10_000;

/** How well a bucket protects its state, according to its configuration. */
export interface Durability {
  readonly storage: 'file' | 'memory';
  readonly replicas: number;
}

/**
 * Stores state in a KV bucket of NATS JetStream: `new NatsStore({ url: 'nats://127.0.0.1:4222', bucket: 'carts' })`. It connects in the background. Until
 * then calls wait, or reject with UNREACHABLE if an attempt to connect has failed. The process can end without `close`.
 *
 * The version is the revision of the key, which is its sequence in the stream of the bucket. The
 * revisions of one key have gaps. The bucket also has the keys `_bucket` and `_confirmed`: see docs/persistence.md.
 */
export class NatsStore implements Persistence {
  readonly ttlMs: number | undefined;
  readonly #options: BucketOptions;
  readonly #connection: NatsConnection;
  readonly #ownsConnection: boolean;
  readonly #timeoutMs: number;
  #logger: Logger;
  #owner: StoreOwner | undefined;
  readonly #removeListener: () => void;
  #loads: TaskQueue | undefined;
  #closed = false;
  #bucket: StateBucket;
  #opened: Promise<StreamInfo> | undefined;
  /** In ms of `performance.now`. */
  #recheckAtMs = 0;
  #wasLogged = false;

  /** @throws ProtogateError CONFIG_INVALID for an invalid url */
  constructor(options: NatsStoreOptions) {
    this.#options = options;
    this.ttlMs = options.ttlMs || undefined;
    this.#timeoutMs = options.timeoutMs ?? 5000;
    this.#logger = options.logger ?? consoleLogger();
    this.#ownsConnection = !('connection' in options);
    this.#connection =
      'connection' in options
        ? options.connection
        : new NatsConnection({ ...options, name: `state in ${options.bucket}`, logger: this.#logger, ref: false });
    this.#bucket = this.#newBucket();
    // The next call checks the bucket again, because the server may have lost it.
    this.#removeListener = this.#connection.onChange(() => {
      this.#opened = undefined;
    });
  }

  /**
   * Waits for the connection, finds or creates the bucket, and logs its durability. Rejects with UNREACHABLE (no JetStream, no reply),
   * CONFIG_INVALID (a setting of the bucket can lose state), or the signal's reason.
   */
  static async open(options: NatsStoreOptions, signal?: AbortSignal): Promise<NatsStore> {
    const store = new NatsStore(options);
    try {
      await store.#connection.ready(signal);
      await store.durability(signal);
      return store;
    } catch (error) {
      store.close();
      throw error;
    }
  }

  /** The current settings of the bucket. The settings of an existing bucket can differ from the options. Rejects like `load`. */
  async durability(signal?: AbortSignal): Promise<Durability> {
    const { config } = await this.#request('open', undefined, signal, (bucket) => bucket.open());
    return { storage: config.storage, replicas: config.num_replicas };
  }

  /** Describes a bucket in a cluster that has fewer than three replicas. Undefined otherwise. Rejects like `load`. */
  async replicasProblem(signal?: AbortSignal): Promise<Problem | undefined> {
    return replicasProblem(await this.#request('open', undefined, signal, (bucket) => bucket.open()));
  }

  async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    const name = formatKey(key, '.');
    const entry = await this.#request('load', key, signal, (bucket) => this.#latest(bucket, name));
    return entry?.value && { state: entry.value, version: String(entry.revision) };
  }

  /** With replicas, this needs a majority of the servers, like a save. */
  async confirm(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    const name = formatKey(key, '.');
    const revision = expected === NEW ? 0 : revisionOf(key, expected);
    const holds = await this.#request('confirm', key, signal, async (bucket) => {
      if (bucket.hasConditions) {
        const holding = this.#atRevision(bucket, name, revision, (actual) => bucket.holds(name, actual));
        return (await Promise.all([holding, revision === 0 && bucket.checkId()]))[0];
      }
      const entry = await this.#latest(bucket, name);
      return revision === (entry?.value === undefined ? 0 : entry.revision);
    });
    if (!holds) throw conflict(key, expected);
  }

  /** True while the key has a delete marker. `nats kv compact` removes these markers. */
  async wasDeleted(key: StateKey, signal?: AbortSignal): Promise<boolean> {
    const name = formatKey(key, '.');
    const entry = await this.#request('load', key, signal, (bucket) => this.#latest(bucket, name));
    return entry !== undefined && entry.value === undefined;
  }

  async save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string> {
    const name = formatKey(key, '.');
    checkSize(key, state, this.#maxStateBytes);
    const previous = expected === NEW ? 0 : revisionOf(key, expected);
    const revision = await this.#request('save', key, signal, async (bucket) => {
      // A bucket that has lost its data would accept the write, and the next log of this actor would contain it.
      if (previous === 0) await bucket.checkId();
      return this.#atRevision(bucket, name, previous, (actual) => bucket.write(name, state, actual));
    });
    if (!revision) throw conflict(key, expected);
    return String(revision);
  }

  async delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    const name = formatKey(key, '.');
    const previous = revisionOf(key, expected);
    if (!(await this.#request('delete', key, signal, (bucket) => bucket.write(name, undefined, previous)))) throw conflict(key, expected);
  }

  [SET_OWNER](owner: StoreOwner): void {
    this.#owner = owner;
    if (this.#options.logger !== undefined || this.#logger === owner.logger) return;
    this.#logger = owner.logger;
    // The module may have opened the bucket already.
    this.#wasLogged = false;
    this.#opened = undefined;
  }

  /** Rejects further calls. Closes the connection, unless it is one of the options. */
  close(): void {
    this.#closed = true;
    this.#removeListener();
    if (this.#ownsConnection) void this.#connection.close();
  }

  /** Call it with a connection, because the server limits the size of a state. */
  get #loadQueue(): TaskQueue {
    const maxRunning = Math.min(Math.max(1, Math.floor(MAX_LOADING_BYTES / (REPLY_FACTOR * this.#maxStateBytes))), MAX_LOADS);
    // The number of activations limits how many loads wait.
    this.#loads ??= new TaskQueue({ name: 'loads', maxRunning, maxWaiting: Number.POSITIVE_INFINITY });
    return this.#loads;
  }

  get #maxStateBytes(): number {
    const limit = (this.#connection.client?.info?.max_payload ?? 1024 ** 2) - HEADER_BYTES;
    return Math.min(this.#options.maxStateBytes ?? limit, limit);
  }

  async #latest(bucket: StateBucket, name: string): Promise<Entry | undefined> {
    await bucket.reachMajority();
    const entry = await this.#read(bucket, name);
    if (entry === undefined) await bucket.checkId();
    return entry;
  }

  #read(bucket: StateBucket, name: string): Promise<Entry | undefined> {
    const startedMs = performance.now();
    return this.#loadQueue.run(() => {
      // Without this, each group of loads would wait for a server that does not reply, one after the other.
      if (performance.now() - startedMs > this.#timeoutMs) throw new Error('too many loads were slow');
      return bucket.read(name);
    });
  }

  /** Sends a write that depends on a revision. 0 = no state: the key has no message, or a delete marker with a revision of its own. */
  async #atRevision<T>(bucket: StateBucket, name: string, revision: number, write: (actual: number) => Promise<T>): Promise<T | undefined> {
    if (revision > 0) return write(revision);
    const result = await write(0);
    if (result) return result;
    const entry = await this.#read(bucket, name);
    return entry?.value === undefined ? write(entry?.revision ?? 0) : undefined;
  }

  async #request<T>(
    what: string,
    key: StateKey | undefined,
    signal: AbortSignal | undefined,
    send: (bucket: StateBucket) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    if (this.#closed) throw new ProtogateError('STOPPED', 'the store is closed');
    if (key !== undefined) this.#owner?.check(key);
    const bucket = this.#bucket;
    try {
      // The library rejects its requests when the connection is lost.
      return await orAborted(
        this.#open().then(() => send(bucket)),
        signal,
      );
    } catch (thrown) {
      signal?.throwIfAborted();
      if (thrown instanceof BucketLost) throw this.#unreachable(what, key, this.#afterLoss(bucket, thrown));
      // The next call finds out whether the bucket was deleted.
      if (isMissing(thrown)) this.#opened = undefined;
      if (thrown instanceof ProtogateError) throw thrown;
      if (jetstreamErrorCode(thrown) === MESSAGE_TOO_LARGE && what === 'save')
        throw new ProtogateError('TOO_LARGE', 'the state exceeds the size limit of the bucket', { cause: thrown });
      const cause = toNatsError(thrown);
      // The message of the library is only the status.
      if (natsErrorCode(cause) === 'NO_RESPONDERS') cause.message = 'the bucket was deleted, or its servers are not available (503)';
      throw this.#unreachable(what, key, cause);
    }
  }

  /** Returns the cause for the caller. */
  #afterLoss(lost: StateBucket, loss: BucketLost): Error {
    const { bucket, storage, afterLoss = storage === 'memory' ? 'continue' : 'fail' } = this.#options;
    // No call passes until the bucket is back.
    if (lost === this.#bucket) this.#opened = undefined;
    if (afterLoss === 'fail') return new DataLost(loss.message);
    if (lost === this.#bucket) {
      this.#logger.warn({ bucket, reason: loss.message }, 'a NATS bucket has lost its data; continuing without it');
      this.#bucket = this.#newBucket();
    }
    return loss;
  }

  #newBucket(): StateBucket {
    return new StateBucket(this.#connection, this.#options, this.#timeoutMs, () => this.#logger);
  }

  #unreachable(what: string, key: StateKey | undefined, cause: Error): ProtogateError {
    return unreachable(`NATS bucket ${this.#options.bucket}`, what, key, cause, false);
  }

  /** Opens the bucket once per connection. */
  async #open(): Promise<unknown> {
    if (this.#connection.client === undefined) await this.#connect();
    if (this.#opened !== undefined && performance.now() < this.#recheckAtMs) return this.#opened;
    this.#recheckAtMs = performance.now() + RECHECK_MS;
    const opening = this.#bucket.open();
    this.#opened ??= opening;
    const opened = this.#opened;
    opening.then(
      (info) => this.#logDurability(info),
      (thrown: unknown) => {
        // Pending calls get the error, and the next call tries again. A repeated check stops calls only if it has found a fault.
        const isFault = opened === opening || thrown instanceof BucketLost || thrown instanceof ProtogateError;
        if (isFault && this.#opened === opened) this.#opened = undefined;
      },
    );
    return opened;
  }

  /** Waits for a connection, until an attempt to connect has failed. */
  async #connect(): Promise<void> {
    const connection = this.#connection;
    const waiting = new AbortController();
    await within(Promise.race([connection.ready(waiting.signal), connection.failure]), this.#timeoutMs);
    waiting.abort();
    if (connection.client === undefined) throw new Error(connection.status().detail);
  }

  #logDurability({ config: { storage, num_replicas: replicas } }: StreamInfo): void {
    if (this.#wasLogged) return;
    this.#wasLogged = true;
    const { bucket, storage: wantedStorage = 'file', replicas: wantedReplicas = replicas } = this.#options;
    const fields = { bucket, storage, replicas };
    const durability =
      storage === 'memory'
        ? 'it is lost when the servers of the bucket stop'
        : 'it survives a crash of the server process; a power failure loses state that was not flushed yet (sync_interval)';
    if (this.#bucket.wasCreated) this.#logger.info(fields, `created the NATS bucket ${bucket}: all its actors start without state`);
    this.#logger.info(fields, `storing state in a NATS bucket: ${durability}`);
    if (storage !== wantedStorage || replicas !== wantedReplicas)
      this.#logger.warn({ ...fields, wantedStorage, wantedReplicas }, 'the existing NATS bucket has other settings than configured');
  }
}

/** True when the stream of the bucket does not exist. Reads and saves fail with different errors then. */
function isMissing(thrown: unknown): boolean {
  return jetstreamErrorCode(thrown) === STREAM_NOT_FOUND || natsErrorCode(thrown) === 'NO_RESPONDERS';
}

/** @throws STATE_CONFLICT for a text that cannot be a version of this store */
function revisionOf(key: StateKey, version: string): number {
  if (!/^[1-9]\d*$/.test(version)) throw conflict(key, version);
  return Number(version);
}
