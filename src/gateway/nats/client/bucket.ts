import type { KvOptions } from 'nats';
import type { NatsConnection } from './connection.ts';
import type { StreamConfig } from './jetstream.ts';

/** A key-value bucket of JetStream. */
export interface Bucket {
  status(): Promise<BucketStatus>;
  /** Returns null for a missing key. A deleted key can still have an entry: see `isDeleted`. */
  get(key: string): Promise<BucketEntry | null>;
  /** Returns the new revision. Fails when the key exists. */
  create(key: string, value: Uint8Array): Promise<number>;
  /** Returns the new revision. Fails when the key has another revision than the given one. */
  update(key: string, value: Uint8Array, revision: number): Promise<number>;
  delete(key: string, options: { readonly previousSeq: number }): Promise<void>;
  /** Returns all entries, then every change. Calls `initializedFn` when it has returned all entries that existed at the start. */
  watch(options: { readonly initializedFn: () => void }): Promise<AsyncIterable<BucketEntry> & { stop(): void }>;
}

export interface BucketStatus {
  readonly storage: StreamConfig['storage'];
  readonly replicas: number;
  /** Time in ms after which the server deletes a value. 0 = never. */
  readonly ttl: number;
}

export interface BucketEntry {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number;
  readonly operation: 'PUT' | 'DEL' | 'PURGE';
}

/** Returns an existing bucket without a request, so the bucket may be missing. */
export async function openBucket(connection: NatsConnection, name: string, timeoutMs: number): Promise<Bucket> {
  return connection.jetstream(timeoutMs).views.kv(name, { bindOnly: true });
}

/** Finds the bucket, or creates it with these settings. It keeps one revision of each key. */
export async function findOrCreateBucket(
  connection: NatsConnection,
  name: string,
  timeoutMs: number,
  settings: BucketStatus,
): Promise<Bucket> {
  // A replica can reply to a direct read with an old value, and the next update would fail.
  const options = { ...settings, history: 1, allow_direct: false } as Partial<KvOptions>;
  return connection.jetstream(timeoutMs).views.kv(name, options);
}
