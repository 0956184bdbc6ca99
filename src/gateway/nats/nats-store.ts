import { consoleLogger } from '../../common/console-logger.ts';
import { ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { errorFor, type Problem, withRemedy } from '../../common/problem.ts';
import { TaskQueue } from '../../common/task-queue.ts';
import { formatDuration } from '../../common/units.ts';
import { orAborted, within } from '../../common/waiting.ts';
import { checkSize, conflict, NEW, type Persistence, unreachable, type VersionedState } from '../../member/state/persistence.ts';
import { formatKey, type StateKey } from '../../member/state/state-key.ts';
import { type Bucket, findOrCreateBucket } from './client/bucket.ts';
import { NatsConnection } from './client/connection.ts';
import { isDeleted } from './client/delete-marker.ts';
import type { NatsTarget } from './client/dial-options.ts';
import {
  jetstreamErrorCode,
  MESSAGE_TOO_LARGE,
  natsErrorCode,
  STREAM_NOT_FOUND,
  toNatsError,
  WRONG_LAST_SEQUENCE,
} from './client/errors.ts';

/** The NATS servers, or a connection that others use too. The store does not close that one. */
export type NatsStoreOptions = BucketOptions & (NatsTarget | { readonly connection: NatsConnection });

interface BucketOptions {
  /** Name of the KV bucket: letters, digits, `-`, `_`. Created if missing. Clusters that share a server need different buckets. */
  readonly bucket: string;
  /** Used when the bucket is created. With `memory`, the state is lost when the server stops. @default file */
  readonly storage?: 'file' | 'memory';
  /** Used when the bucket is created: number of servers that store it, 1 to 5. @default 1 */
  readonly replicas?: number;
  /**
   * The server deletes a state this long after its last change, in ms. An existing bucket must have the same TTL. A `StoredState` does not notice
   * the deletion: its next `save` fails with STATE_CONFLICT.
   * @default 0 = never
   */
  readonly ttlMs?: number;
  /** Time limit of one request. @default 5000 */
  readonly timeoutMs?: number;
  /**
   * Maximum size of a state. If it is smaller, the store loads more states at the same time. Larger values than the default have no effect.
   * @default the server's `max_payload` (1 MiB) minus 256 bytes
   */
  readonly maxStateBytes?: number;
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
/** "wrong last sequence", and the error of later servers for a replicated bucket while another save is in progress. */
const WRONG_SEQUENCE = new Set([WRONG_LAST_SEQUENCE, 10164]);
/** "stream name already in use with a different configuration", "subjects overlap with an existing stream". */
const CREATED_CONCURRENTLY = new Set([10058, 10065]);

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
 * revisions of one key have gaps. In a recreated bucket they start at 1 again, so do not use versions of the deleted bucket.
 */
export class NatsStore implements Persistence {
  readonly #options: BucketOptions;
  readonly #connection: NatsConnection;
  readonly #ownsConnection: boolean;
  readonly #timeoutMs: number;
  readonly #logger: Logger;
  readonly #removeListener: () => void;
  #loads: TaskQueue | undefined;
  #closed = false;
  #bucket: Promise<Bucket> | undefined;

  /** @throws ProtogateError CONFIG_INVALID for an invalid url */
  constructor(options: NatsStoreOptions) {
    this.#options = options;
    this.#timeoutMs = options.timeoutMs ?? 5000;
    this.#logger = options.logger ?? consoleLogger();
    this.#ownsConnection = !('connection' in options);
    this.#connection =
      'connection' in options
        ? options.connection
        : new NatsConnection({ ...options, name: `state in ${options.bucket}`, logger: this.#logger, ref: false });
    // The next call opens the bucket again: a bucket in memory is lost with its server.
    this.#removeListener = this.#connection.onChange(() => {
      this.#bucket = undefined;
    });
  }

  /**
   * Waits for the connection, finds or creates the bucket, and logs its durability. Rejects with UNREACHABLE (no JetStream, no reply),
   * CONFIG_INVALID (the bucket has a different TTL), or the signal's reason.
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
    const { storage, replicas } = await this.#request('open', undefined, signal, (bucket) => bucket.status());
    return { storage, replicas };
  }

  async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    const name = formatKey(key, '.');
    const startedMs = performance.now();
    const entry = await this.#request('load', key, signal, (bucket) =>
      this.#loadQueue.run(() => {
        // Without this, each group of loads would wait for a server that does not reply, one after the other.
        if (performance.now() - startedMs > this.#timeoutMs) throw new Error('too many loads were slow');
        return bucket.get(name);
      }),
    );
    // A deleted key still has an entry, with its own revision.
    if (entry === null || isDeleted(entry)) return undefined;
    return { state: entry.value, version: String(entry.revision) };
  }

  async save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string> {
    const name = formatKey(key, '.');
    checkSize(key, state, this.#maxStateBytes);
    const previous = expected === NEW ? undefined : revisionOf(key, expected);
    const revision = await this.#change('save', key, expected, signal, (bucket) =>
      previous === undefined ? create(bucket, name, state) : bucket.update(name, state, previous),
    );
    return String(revision);
  }

  async delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    const name = formatKey(key, '.');
    const previousSeq = revisionOf(key, expected);
    await this.#change('delete', key, expected, signal, (bucket) => bucket.delete(name, { previousSeq }));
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

  /** The server compares the versions: `create`, `update` and `delete` set the header `Nats-Expected-Last-Subject-Sequence`. */
  async #change<T>(
    what: string,
    key: StateKey,
    expected: string,
    signal: AbortSignal | undefined,
    send: (bucket: Bucket) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.#request(what, key, signal, send);
    } catch (error) {
      const code = jetstreamErrorCode(error);
      if (code !== undefined && WRONG_SEQUENCE.has(code)) throw conflict(key, expected, error);
      if (code === MESSAGE_TOO_LARGE)
        throw new ProtogateError('TOO_LARGE', 'the state exceeds the size limit of the bucket', { cause: error });
      throw error;
    }
  }

  async #request<T>(
    what: string,
    key: StateKey | undefined,
    signal: AbortSignal | undefined,
    send: (bucket: Bucket) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    if (this.#closed) throw new ProtogateError('STOPPED', 'the store is closed');
    try {
      // The library rejects its requests when the connection is lost.
      return await orAborted(this.#openBucket().then(send), signal);
    } catch (thrown) {
      signal?.throwIfAborted();
      // The next call recreates a deleted bucket.
      if (isMissing(thrown)) this.#bucket = undefined;
      if (thrown instanceof ProtogateError) throw thrown;
      const cause = toNatsError(thrown);
      // The message of the library is only the status.
      if (natsErrorCode(cause) === 'NO_RESPONDERS') cause.message = 'the bucket was deleted, or its servers are not available (503)';
      throw this.#unreachable(what, key, cause);
    }
  }

  #unreachable(what: string, key: StateKey | undefined, cause: Error): ProtogateError {
    return unreachable(`NATS bucket ${this.#options.bucket}`, what, key, cause, false);
  }

  /** Opens the bucket once per connection. */
  async #openBucket(): Promise<Bucket> {
    if (this.#connection.client === undefined) await this.#connect();
    if (this.#bucket !== undefined) return this.#bucket;
    const opening = this.#findOrCreate();
    this.#bucket = opening;
    // Pending calls get the error. The next call tries again.
    opening.catch(() => {
      if (this.#bucket === opening) this.#bucket = undefined;
    });
    return opening;
  }

  /** Waits for a connection, until an attempt to connect has failed. */
  async #connect(): Promise<void> {
    const connection = this.#connection;
    const waiting = new AbortController();
    await within(Promise.race([connection.ready(waiting.signal), connection.failure]), this.#timeoutMs);
    waiting.abort();
    if (connection.client === undefined) throw new Error(connection.status().detail);
  }

  async #findOrCreate(): Promise<Bucket> {
    const { bucket, storage = 'file', replicas = 1, ttlMs = 0 } = this.#options;
    const open = () => findOrCreateBucket(this.#connection, bucket, this.#timeoutMs, { storage, replicas, ttl: ttlMs });
    const kv = await open().catch((error: unknown) => {
      // Another process created the bucket at the same time, so it exists now.
      if (CREATED_CONCURRENTLY.has(jetstreamErrorCode(error) ?? 0)) return open();
      if (natsErrorCode(error) === 'NO_RESPONDERS')
        throw new Error('JetStream is not enabled: start the server with `nats-server -js`', { cause: error });
      throw error;
    });
    const status = await kv.status();
    const problem = bucketTtlProblem(bucket, status.ttl, ttlMs);
    if (problem !== undefined) throw errorFor('CONFIG_INVALID', problem);
    this.#logDurability(status);
    return kv;
  }

  #logDurability({ storage, replicas }: Durability): void {
    const { bucket, storage: wantedStorage = 'file', replicas: wantedReplicas = 1 } = this.#options;
    const fields = { bucket, storage, replicas };
    const durability =
      storage === 'memory'
        ? 'it is lost when the servers of the bucket stop'
        : 'it survives a crash of the server process; a power failure loses state that was not flushed yet (sync_interval)';
    this.#logger.info(fields, `storing state in a NATS bucket: ${durability}`);
    if (storage !== wantedStorage || replicas !== wantedReplicas)
      this.#logger.warn({ ...fields, wantedStorage, wantedReplicas }, 'the existing NATS bucket has other settings than configured');
  }
}

/** Describes the difference between the TTL of a bucket and the configured one. Undefined if there is none. 0 = no TTL. */
export function bucketTtlProblem(bucket: string, actualMs: number, wantedMs: number): Problem | undefined {
  if (actualMs === wantedMs) return undefined;
  const problem = actualMs === 0 ? 'has no TTL' : `deletes state after ${formatDuration(actualMs)}`;
  const remedy =
    wantedMs === 0 ? 'create it without a TTL' : `change its TTL to ${formatDuration(wantedMs)} (nats kv edit), or use another bucket`;
  return withRemedy(`NATS bucket ${bucket} ${problem}`, remedy);
}

/** Like `create` of the library, which fails for keys that the server marked as deleted. */
async function create(bucket: Bucket, name: string, state: Uint8Array): Promise<number> {
  try {
    return await bucket.create(name, state);
  } catch (error) {
    const entry = WRONG_SEQUENCE.has(jetstreamErrorCode(error) ?? 0) ? await bucket.get(name) : null;
    if (entry === null || !isDeleted(entry)) throw error;
    return bucket.update(name, state, entry.revision);
  }
}

/** True when the stream of the bucket does not exist. Reads and saves fail with different errors then. */
function isMissing(thrown: unknown): boolean {
  return jetstreamErrorCode(thrown) === STREAM_NOT_FOUND || natsErrorCode(thrown) === 'NO_RESPONDERS';
}

/** @throws STATE_CONFLICT for a text that cannot be a version of this store. The library would treat 0 as "any version" */
function revisionOf(key: StateKey, version: string): number {
  if (!/^[1-9]\d*$/.test(version)) throw conflict(key, version);
  return Number(version);
}
