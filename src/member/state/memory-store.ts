import { checkSize, conflict, NEW, type Persistence, type VersionedState } from './persistence.ts';
import { formatKey, type StateKey } from './state-key.ts';

/** Keeps state in this process, for tests and for state that may be lost. In tests, the members of a cluster can share one store. */
export class MemoryStore implements Persistence {
  readonly #states = new Map<string, VersionedState>();
  readonly #maxStateBytes: number;
  #lastVersion = 0;

  /** `maxStateBytes`: default 1 MiB. */
  constructor(options: { readonly maxStateBytes?: number } = {}) {
    this.#maxStateBytes = options.maxStateBytes ?? 1024 ** 2;
  }

  async load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined> {
    signal?.throwIfAborted();
    const stored = this.#states.get(formatKey(key, '/'));
    // `load` and `save` copy the bytes, so that later changes of the caller's array have no effect.
    return stored && { state: new Uint8Array(stored.state), version: stored.version };
  }

  async save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string> {
    signal?.throwIfAborted();
    const name = formatKey(key, '/');
    checkSize(key, state, this.#maxStateBytes);
    if ((this.#states.get(name)?.version ?? NEW) !== expected) throw conflict(key, expected);
    const version = String(++this.#lastVersion);
    this.#states.set(name, { state: new Uint8Array(state), version });
    return version;
  }

  async delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const name = formatKey(key, '/');
    if (this.#states.get(name)?.version !== expected) throw conflict(key, expected);
    this.#states.delete(name);
  }
}
