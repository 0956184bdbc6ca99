import type { PartOwner } from '../cluster/index.ts';
import { jsonCodec } from './json-codec.ts';
import { NEW } from './persistence.ts';
import { decodeState, encodeState, type StateCodec } from './state-codec.ts';
import { StoredPart, type StoredPartOptions } from './stored-part.ts';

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
 * ```
 *
 * A change is stored when `save` resolves, so reply after that.
 */
export class StoredState<S> extends StoredPart<S> {
  readonly #codec: StateCodec<S>;
  #version = NEW;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, options: StoredStateOptions<S>) {
    super(owner, options);
    this.#codec = options.codec ?? jsonCodec;
  }

  /**
   * Stores `next`, and then sets `value` to it. Await the promise before the next change. Rejects with a GrainError. If you do not catch this
   * error, it is sent to the caller as the reply. After STATE_CONFLICT and UNREACHABLE this activation ends. After TOO_LARGE and BAD_REQUEST the state
   * is unchanged.
   */
  async save(next: S): Promise<void> {
    const { bytes, copy } = encodeState(this.#codec, next, this.key);
    await this.change(copy, bytes, async () => {
      this.#version = await this.store.save(this.key, bytes, this.#version);
    });
  }

  /** Deletes the stored state, and resets `value` to the initial state. Rejects like `save`. */
  async clear(): Promise<void> {
    await this.change(this.#copyOfInitial(), undefined, async () => {
      if (this.#version !== NEW) await this.store.delete(this.key, this.#version);
      this.#version = NEW;
    });
  }

  protected override async read(signal: AbortSignal): Promise<S> {
    const stored = await this.store.load(this.key, signal);
    if (stored === undefined) return this.#copyOfInitial();
    this.#version = stored.version;
    return decodeState(this.#codec, stored.state, this.key);
  }

  /** Actors can share the object `initial`. It can be undefined, which a codec need not encode. */
  #copyOfInitial(): S {
    return this.initial === undefined ? this.initial : encodeState(this.#codec, this.initial, this.key).copy;
  }
}
