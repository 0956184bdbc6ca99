import type { ByteBudget } from '../../common/byte-budget.ts';
import { ProtogateError } from '../../common/errors.ts';
import { NEW, type Persistence, type StateKey } from '../../member/state/index.ts';
import { conflict, spaceOf } from '../../member/state/persistence.ts';
import { nameOf } from '../../member/state/state-key.ts';
import { parseJson } from '../transcode/json-text.ts';

/** The parts that the states of one program share. */
export interface StateStore {
  /** A function, because the gateway connects to NATS after it has created its kinds. */
  readonly store: () => Persistence;
  /** @param bytes see `SaveFailed` */
  readonly onSaveFailed: (bytes: number) => void;
  /** The store deletes a state this long after its last change, in ms. Undefined = never. */
  readonly ttlMs: number | undefined;
  /** Limits the memory of the states that activations keep between their calls. */
  readonly memory: ByteBudget;
}

/** A state with its version in the store. */
export interface Snapshot {
  /** JSON text. Null if no state is stored. */
  readonly json: Uint8Array | null;
  readonly version: string;
}

const NO_STATE: Snapshot = { json: null, version: NEW };

/** The stored state of one activation of a program. Call one method at a time. */
export class ProgramState {
  readonly #shared: StateStore;
  readonly #key: StateKey;
  /** Undefined if the next call must load the state. */
  #cached: Snapshot | undefined;
  /** In ms of `performance.now`. */
  #expiresMs = 0;

  constructor(shared: StateStore, key: StateKey) {
    this.#shared = shared;
    this.#key = key;
  }

  /** @throws the errors of `Persistence.load`; INTERNAL if the stored value is not JSON */
  async read(): Promise<Snapshot> {
    if (this.#cached !== undefined && performance.now() < this.#expiresMs) return this.#cached;
    this.forget();
    const { store, ttlMs } = this.#shared;
    const stored = await store().load(this.#key);
    const snapshot = stored === undefined ? NO_STATE : { json: this.#checked(stored.state), version: stored.version };
    // The age of a loaded state is not known, so it can expire at any time.
    if (ttlMs === undefined) this.#cache(snapshot, Number.POSITIVE_INFINITY);
    return snapshot;
  }

  /**
   * Replaces the state with compare-and-swap. After an error, the next `read` loads it again.
   * @param json null deletes the state
   * @throws the errors of `Persistence.save`
   */
  replace(snapshot: Snapshot, json: Uint8Array | null): Promise<void> {
    return this.#replace(snapshot, json).catch((error: unknown) => {
      if (error instanceof ProtogateError && error.code === 'UNREACHABLE')
        this.#shared.onSaveFailed(json === null ? 0 : spaceOf(this.#key, json));
      throw error;
    });
  }

  async #replace({ version }: Snapshot, json: Uint8Array | null): Promise<void> {
    const { store, ttlMs = Number.POSITIVE_INFINITY } = this.#shared;
    const expiresMs = performance.now() + ttlMs;
    this.forget();
    if (json !== null) return this.#cache({ json, version: await store().save(this.#key, json, version) }, expiresMs);
    if (version !== NEW) await store().delete(this.#key, version);
    else if ((await store().load(this.#key)) !== undefined) throw conflict(this.#key, NEW);
    this.#cache(NO_STATE, expiresMs);
  }

  /** Releases the memory of the state. */
  forget(): void {
    this.#shared.memory.release(this.#cached?.json?.length ?? 0);
    this.#cached = undefined;
  }

  #cache(snapshot: Snapshot, expiresMs: number): void {
    if (!this.#shared.memory.reserve(snapshot.json?.length ?? 0)) return;
    this.#cached = snapshot;
    this.#expiresMs = expiresMs;
  }

  /** Others can write to the bucket too. Their text must not change the rest of the envelope. */
  #checked(stored: Uint8Array): Uint8Array {
    try {
      return new TextEncoder().encode(parseJson(stored).text);
    } catch (cause) {
      throw new ProtogateError('INTERNAL', `the stored state of ${nameOf(this.#key)} is not JSON: correct or delete it`, { cause });
    }
  }
}
