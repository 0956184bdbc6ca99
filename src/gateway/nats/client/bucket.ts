import type { NatsConnection } from './connection.ts';

/** A key-value bucket of JetStream that others write. */
export interface Bucket {
  /** Fails when the bucket does not exist. */
  status(): Promise<unknown>;
  /** Returns all entries, then every change. Calls `initializedFn` when it has returned all entries that existed at the start. */
  watch(options: { readonly initializedFn: () => void }): Promise<AsyncIterable<BucketEntry> & { stop(): void }>;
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
