import { randomUUID } from 'node:crypto';
import { ProtogateError, toError } from '../../common/errors.ts';
import { oncePerTurn } from '../../common/once-per-turn.ts';
import { orAborted } from '../../common/waiting.ts';
import { ConsulHttp, type ConsulTarget } from '../providers/consul/http.ts';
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
} from './persistence.ts';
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

/** Contains a random id, which is lost together with the states. No state has a key without a kind. */
const ID_KEY = '_store';

interface Entry {
  readonly Key: string;
  readonly ModifyIndex: number;
  /** Base64. Null for an empty state, and in the results of a transaction. */
  readonly Value: string | null;
}

type Operation = { readonly Key: string; readonly Verb: string; readonly Index?: number; readonly Value?: string };

/**
 * Stores state in Consul's KV store. The version is the `ModifyIndex` of the key. When a save is acknowledged, the state is replicated by
 * Raft and stored on disk. Suitable for few and small states only, because every save is a commit of the whole Consul cluster, and its
 * servers keep all states in memory.
 *
 * Each change is a transaction with one key, because `PUT ?cas=` does not return the new index, and a later read could return the index of another
 * writer. `DELETE ?cas=` also returns true when the key does not exist.
 *
 * The key `_store` in the folder shows whether Consul still has the data. If this key is lost while the store runs, calls reject with UNREACHABLE.
 *
 * The `consul` package is not used because it cannot abort a request.
 */
export class ConsulStore implements Persistence {
  readonly #http: ConsulHttp;
  readonly #folder: string;
  readonly #timeoutMs: number;
  readonly #maxStateBytes: number;
  /** The first entry of `ID_KEY` that this store has read. */
  #id: Entry | undefined;
  #owner: StoreOwner | undefined;

  constructor(options: ConsulStoreOptions) {
    this.#http = new ConsulHttp(options);
    this.#folder = (options.prefix ?? 'protogate/state').replace(/^\/+|\/+$/g, '');
    this.#timeoutMs = options.timeoutMs ?? 5000;
    this.#maxStateBytes = Math.min(options.maxStateBytes ?? MAX_BYTES, MAX_BYTES);
  }

  async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    const name = this.#keyOf(key);
    const entry = await this.#request('load', key, signal, async () => {
      const found = await this.#read(name, signal);
      if (found === undefined) await this.#checkId();
      return found;
    });
    return entry && { state: Buffer.from(entry.Value ?? '', 'base64'), version: String(entry.ModifyIndex) };
  }

  async save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string> {
    checkSize(key, state, this.#maxStateBytes);
    // For Consul, 0 means "the key does not exist".
    const Index = expected === NEW ? 0 : indexOf(key, expected);
    const Value = Buffer.from(state.buffer, state.byteOffset, state.length).toString('base64');
    return String(await this.#change('save', key, expected, [{ Key: this.#keyOf(key), Verb: 'cas', Index, Value }], signal));
  }

  async delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    const Key = this.#keyOf(key);
    const check = { Key, Verb: 'check-index', Index: indexOf(key, expected) };
    await this.#change('delete', key, expected, [check, { Key, Verb: 'delete' }], signal);
  }

  [SET_OWNER](owner: StoreOwner): void {
    this.#owner = owner;
  }

  /** Aborts all requests in flight. */
  close(): void {
    this.#http.close();
  }

  #keyOf(key: StateKey): string {
    return `${this.#folder}/${formatKey(key, '/')}`;
  }

  /** Returns the index of the key, as the first operation reports it. */
  async #change(what: string, key: StateKey, expected: string, operations: readonly Operation[], signal: AbortSignal | undefined) {
    const index = await this.#request(what, key, signal, async ({ Key, ModifyIndex }) => {
      const entry = await this.#transact([...operations, { Key, Verb: 'check-index', Index: ModifyIndex }], signal);
      if (entry === undefined) await this.#checkId();
      return entry?.ModifyIndex;
    });
    if (index === undefined) throw conflict(key, expected);
    return index;
  }

  /** Returns the result of the first operation. Undefined if a key has another index. */
  async #transact(operations: readonly Operation[], signal?: AbortSignal): Promise<Entry | undefined> {
    const body = JSON.stringify(operations.map((KV) => ({ KV })));
    try {
      const { text } = await this.#http.call('PUT', '/txn', { body, signal, limitMs: this.#timeoutMs });
      return checked(JSON.parse(text)?.Results?.[0]?.KV, operations[0]!.Key);
    } catch (error) {
      // 409 = an operation failed, because of its index or a missing permission. A proxy would not name the operation.
      const { message } = toError(error);
      if (statusOf(error) === 409 && message.includes('"OpIndex"') && !/permission denied/i.test(message)) return undefined;
      throw error;
    }
  }

  async #read(name: string, signal?: AbortSignal): Promise<Entry | undefined> {
    // Without `consistent`, a restarted leader can respond before it has read its log. Acknowledged state would be missing in the response.
    const path = `/kv/${name.split('/').map(encodeURIComponent).join('/')}?consistent`;
    const { status, text, headers } = await this.#http.call('GET', path, { signal, limitMs: this.#timeoutMs, mayBeMissing: true });
    if (status === 200) return checked(JSON.parse(text)?.[0], name);
    if (headers['x-consul-index'] === undefined) throw new Error('status 404 is not from the KV store; check the URL and each proxy');
    if (headers['x-consul-results-filtered-by-acls'] === 'true') throw new Error('the ACL token cannot read the key');
    return undefined;
  }

  /** Returns the entry of the id, if Consul still has it. Without this, a missing key proves nothing. The first call creates the id. */
  readonly #checkId = oncePerTurn(async (): Promise<Entry> => {
    const Key = `${this.#folder}/${ID_KEY}`;
    let found = await this.#read(Key);
    if (found === undefined && this.#id === undefined) {
      await this.#transact([{ Key, Verb: 'cas', Index: 0, Value: Buffer.from(randomUUID()).toString('base64') }]);
      found = await this.#read(Key);
    }
    if (found === undefined || found.Value !== (this.#id ?? found).Value)
      throw new DataLost(`the key ${Key} was deleted or replaced, so states may be lost too`);
    // An import of a backup keeps the value, but not the index.
    this.#id = found;
    return found;
  });

  async #request<T>(what: string, key: StateKey, signal: AbortSignal | undefined, send: (id: Entry) => Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    this.#owner?.check(key);
    try {
      return await orAborted(this.#id === undefined ? this.#checkId().then(send) : send(this.#id), signal);
    } catch (thrown) {
      signal?.throwIfAborted();
      const status = statusOf(thrown);
      const cause = toError(thrown);
      if (status === 413)
        throw new ProtogateError('TOO_LARGE', `Consul at ${this.#http.address} refuses the size: ${cause.message}`, { cause });
      throw unreachable(`Consul at ${this.#http.address}`, what, key, cause, isFinal(status));
    }
  }
}

/** A proxy can respond with status 200 and any body. */
function checked(entry: Partial<Entry> | undefined, name: string): Entry {
  const hasValue = typeof entry?.Value === 'string' || entry?.Value === null;
  if (hasValue && entry.Key === name && Number.isSafeInteger(entry.ModifyIndex)) return entry as Entry;
  throw new Error('the response does not contain the key; check the URL and each proxy');
}

/** A proxy responds with 404 while it has no route. */
function isFinal(status: number): boolean {
  return status >= 400 && status < 500 && status !== 404 && status !== 429;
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
