/** Identifies a virtual actor. Both parts can be any text, even an empty text. */
export interface StateKey {
  readonly kind: string;
  readonly identity: string;
}

export interface VersionedState {
  readonly state: Uint8Array;
  /** Identifies this state in its store. The format depends on the store: compare versions only for equality. */
  readonly version: string;
}

/**
 * A store with optimistic locking: every change names the version that it replaces.
 *
 * One identity can have two activations for a while, because members can disagree about the owner. The store keeps their states consistent:
 * if both have read the same version, only one can replace it.
 *
 * Every call settles, even if the server does not reply: after the time limit of the store, or when the signal is aborted. Rejections:
 * - `STATE_CONFLICT`: the stored state has another version than expected. It was not changed.
 * - `TOO_LARGE`: the key or the state exceeds the limit of the store. Nothing was sent.
 * - `BAD_REQUEST`: the key contains a lone surrogate.
 * - `UNREACHABLE`: no reply, or an error. Retryable, unless the server rejected the request. It is **unknown** whether the change
 *   was stored, and it may still be stored later. Call `load` before the next change.
 * - the signal's reason: the result is unknown, as for `UNREACHABLE`.
 */
export interface Persistence {
  /** Set if the store deletes a state this long after its last change, in ms. An `EventLog` refuses such a store. */
  readonly ttlMs?: number | undefined;
  /** Returns the latest state, or undefined when there is none. */
  load(key: StateKey, signal?: AbortSignal): Promise<VersionedState | undefined>;
  /** Replaces the state if it has the expected version. `'new'` means that no state is stored yet. Returns the new version. */
  save(key: StateKey, state: Uint8Array, expected: string, signal?: AbortSignal): Promise<string>;
  /**
   * Resolves if the key has had the expected version at some time during this call. `'new'` means that it has no state.
   * @default compares the version that `load` returns
   */
  confirm?(key: StateKey, expected: string, signal?: AbortSignal): Promise<void>;
  /** Whether the store knows that this key had a state, which was removed. @default false */
  wasDeleted?(key: StateKey, signal?: AbortSignal): Promise<boolean>;
  /** Deletes the state if it has the expected version. If a state is saved as `'new'` later, it gets a version that was never used before. */
  delete(key: StateKey, expected: string, signal?: AbortSignal): Promise<void>;
}
