import type { PartOwner } from '../cluster/index.ts';
import { freeze } from './freeze.ts';
import { jsonCodec } from './json-codec.ts';
import { decodeState, encodeState, type StateCodec } from './state-codec.ts';
import type { StateKey } from './state-key.ts';
import { StoredPart, type StoredPartOptions } from './stored-part.ts';
import { StateStorage } from './transactions/state-storage.ts';

export interface StoredStateOptions<S> extends StoredPartOptions<S> {
  /** @default JSON, also for `bigint`, `Uint8Array` and `Date` */
  readonly codec?: StateCodec<S>;
}

/**
 * The stored state of a virtual actor:
 *
 * ```ts
 * class Cart extends CartGrainBase {
 *   readonly #cart = new StoredState(this, { initial: { items: [] as Item[] } });
 *
 *   add(item: Item) {
 *     this.#cart.set({ items: [...this.#cart.value.items, item] });
 * ```
 */
export class StoredState<S> extends StoredPart<S> {
  readonly #codec: StateCodec<S>;
  readonly #initial: S;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, options: StoredStateOptions<S>) {
    super(owner, options, (storage) => new StateStorage(storage, (bytes) => this.#decode(bytes, storage.key)));
    this.#codec = options.codec ?? jsonCodec;
    this.#initial = options.initial;
  }

  /**
   * Sets `value` to a copy of `next`. It is stored when the method returns, before the reply leaves. If the method throws, it is undone.
   * @throws GrainError BAD_REQUEST if `next` cannot be encoded
   */
  set(next: S): void {
    const { bytes, copy } = encodeState(this.#codec, next, this.storage.key);
    this.change({ value: freeze(copy), bytes });
  }

  /** Like `set`: `value` is the initial state again, and the stored state is deleted. */
  reset(): void {
    this.change({ value: this.#decode(undefined, this.storage.key), bytes: undefined });
  }

  /** `set` and `flush`: the state is stored when the promise resolves. It costs a second write, for the reply. */
  async save(next: S): Promise<void> {
    this.set(next);
    await this.flush();
  }

  /** `reset` and `flush`. */
  async clear(): Promise<void> {
    this.reset();
    await this.flush();
  }

  /** Actors can share the object `initial`, so each gets a copy. It can be undefined, which a codec need not encode. */
  #decode(bytes: Uint8Array | undefined, key: StateKey): S {
    if (bytes !== undefined) return freeze(decodeState(this.#codec, bytes, key));
    return this.#initial === undefined ? this.#initial : freeze(encodeState(this.#codec, this.#initial, key).copy);
  }
}
