import { ProtogateError, toError } from '../../common/errors.ts';
import { ConsulHttp, type ConsulTarget } from '../providers/consul/http.ts';
import { checkSize, conflict, NEW, type Persistence, unreachable, type VersionedState } from './persistence.ts';
import { formatKey, type StateKey } from './state-key.ts';

export interface ConsulStoreOptions extends ConsulTarget {
  /** Folder of the keys. Clusters that share a Consul need different folders. @default protogate/state */
  readonly prefix?: string;
  /** Time limit of one request. @default 5000 */
  readonly timeoutMs?: number;
  /** Maximum size of a state. Larger values than the default have no effect. @default 380 KiB */
  readonly maxStateBytes?: number;
}

/** A transaction is limited to 512 KiB (`txn_max_req_len`) and contains the state as base64. */
const MAX_BYTES = 380 * 1024;

interface Entry {
  readonly ModifyIndex: number;
  /** Base64. Null for an empty state, and in the results of a transaction. */
  readonly Value: string | null;
}

type Operation = { readonly Verb: string; readonly Index?: number; readonly Value?: string };

interface Outcome {
  readonly Results: readonly { readonly KV: Entry }[] | null;
}

/**
 * Stores state in Consul's KV store. The version is the `ModifyIndex` of the key. When a save is acknowledged, the state is replicated by
 * Raft and stored on disk. Suitable for few and small states only, because every save is a commit of the whole Consul cluster, and its
 * servers keep all states in memory.
 *
 * Each change is a transaction with one key, because `PUT ?cas=` does not return the new index, and a later read could return the index of another
 * writer. `DELETE ?cas=` also returns true when the key does not exist.
 *
 * The `consul` package is not used because it cannot abort a request.
 */
export class ConsulStore implements Persistence {
  readonly #http: ConsulHttp;
  readonly #folder: string;
  readonly #timeoutMs: number;
  readonly #maxStateBytes: number;

  constructor(options: ConsulStoreOptions) {
    this.#http = new ConsulHttp(options);
    this.#folder = (options.prefix ?? 'protogate/state').replace(/^\/+|\/+$/g, '');
    this.#timeoutMs = options.timeoutMs ?? 5000;
    this.#maxStateBytes = Math.min(options.maxStateBytes ?? MAX_BYTES, MAX_BYTES);
  }

  async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    // Without `consistent`, a restarted leader can respond before it has read its log. Acknowledged state would be missing in the response.
    const path = `/kv/${this.#keyOf(key).split('/').map(encodeURIComponent).join('/')}?consistent`;
    const entries = await this.#call<readonly Entry[]>('load', key, { method: 'GET', path, signal });
    const entry = entries?.[0];
    return entry && { state: Buffer.from(entry.Value ?? '', 'base64'), version: String(entry.ModifyIndex) };
  }

  async save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string> {
    checkSize(key, state, this.#maxStateBytes);
    // For Consul, 0 means "the key does not exist".
    const Index = expected === NEW ? 0 : indexOf(key, expected);
    const Value = Buffer.from(state.buffer, state.byteOffset, state.length).toString('base64');
    const outcome = await this.#change('save', key, expected, [{ Verb: 'cas', Index, Value }], signal);
    return String(outcome?.Results?.[0]?.KV.ModifyIndex);
  }

  async delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    await this.#change('delete', key, expected, [{ Verb: 'check-index', Index: indexOf(key, expected) }, { Verb: 'delete' }], signal);
  }

  /** Aborts all requests in flight. */
  close(): void {
    this.#http.close();
  }

  #keyOf(key: StateKey): string {
    return `${this.#folder}/${formatKey(key, '/')}`;
  }

  async #change(what: string, key: StateKey, expected: string, operations: readonly Operation[], signal: AbortSignal | undefined) {
    const Key = this.#keyOf(key);
    const body = JSON.stringify(operations.map((operation) => ({ KV: { Key, ...operation } })));
    try {
      return await this.#call<Outcome>(what, key, { method: 'PUT', path: '/txn', body, signal });
    } catch (error) {
      // 409 = an operation failed, because of its index or a missing permission. The key cannot contain the text "permission denied",
      // because keys have no spaces.
      if (statusOf(error) === 409 && !/permission denied/i.test((error as Error).message)) throw conflict(key, expected, error);
      throw error;
    }
  }

  /** Returns the parsed JSON response, or undefined for 404. */
  async #call<T>(
    what: string,
    key: StateKey,
    { method, path, body, signal }: { method: string; path: string; body?: string; signal: AbortSignal | undefined },
  ): Promise<T | undefined> {
    signal?.throwIfAborted();
    try {
      const { text } = await this.#http.call(method, path, { body, signal, limitMs: this.#timeoutMs });
      return JSON.parse(text) as T;
    } catch (thrown) {
      signal?.throwIfAborted();
      const status = statusOf(thrown);
      if (status === 404) return undefined;
      const cause = toError(thrown);
      if (status === 413)
        throw new ProtogateError('TOO_LARGE', `Consul at ${this.#http.address} refuses the size: ${cause.message}`, { cause });
      throw unreachable(`Consul at ${this.#http.address}`, what, key, cause, status >= 400 && status < 500 && status !== 429);
    }
  }
}

/** @throws STATE_CONFLICT for a text that cannot be a version of this store */
function indexOf(key: StateKey, version: string): number {
  if (!/^[1-9]\d*$/.test(version)) throw conflict(key, version);
  return Number(version);
}

/** The HTTP status of an error or of its causes. 0 when there was no response. */
function statusOf(error: unknown): number {
  const { statusCode, cause } = error as { statusCode?: number; cause?: unknown };
  return statusCode ?? (cause === undefined ? 0 : statusOf(cause));
}
