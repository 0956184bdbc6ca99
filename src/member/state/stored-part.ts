import { ProtogateError } from '../../common/errors.ts';
import { type ActorPart, addPart, type PartOwner, partsOf } from '../cluster/index.ts';
import { ExclusiveSaves } from './exclusive-saves.ts';
import { freeze } from './freeze.ts';
import { type Persistence, spaceOf } from './persistence.ts';
import { nameOf, type StateKey } from './state-key.ts';

export interface StoredPartOptions<V> {
  /** @default `ClusterOptions.store` */
  readonly store?: Persistence;
  /** The value of an identity for which nothing is stored. Declare the type of empty arrays: `[] as Item[]`. */
  readonly initial: V;
  /** Distinguishes several stored parts of one actor. @default none */
  readonly name?: string;
}

/**
 * A value that belongs to a virtual actor and is kept in a store. It is loaded before the first message.
 *
 * An activation ends when its value may be outdated. The next message creates a new activation, which loads the stored value. This happens:
 * - on a conflict, which means that the identity has two activations. It is logged and published on the event stream (MultipleActivations).
 * - when the store does not reply to a change. It is unknown then whether the change was stored.
 * - when the value cannot be loaded.
 */
export abstract class StoredPart<V> implements ActorPart {
  protected readonly initial: V;
  protected readonly key: StateKey;
  readonly #store: Persistence | undefined;
  readonly #saves: ExclusiveSaves;
  #loaded: { readonly value: V } | undefined;

  /** `folder`: separates the keys of this type of part from those of other types. */
  constructor(owner: PartOwner, { store, initial, name }: StoredPartOptions<V>, folder?: string) {
    const init = addPart(owner, this);
    const { cluster, identity } = init;
    this.#store = store ?? cluster.store;
    this.initial = initial;
    this.key = { identity, kind: [init.kind, name, folder].filter((part) => part !== undefined).join('/') };
    this.#saves = new ExclusiveSaves(init);
    for (const part of partsOf(init))
      if (part !== this && part instanceof StoredPart && part.#store === this.#store && part.key.kind === this.key.kind)
        throw new ProtogateError('BAD_REQUEST', `${nameOf(this.key)} is stored twice in the same store: give each part its own \`name\``);
  }

  /** The stored value. It is immutable. @throws ProtogateError BAD_REQUEST before it is loaded */
  get value(): V {
    if (this.#loaded !== undefined) return this.#loaded.value;
    throw new ProtogateError('BAD_REQUEST', `${nameOf(this.key)} is not loaded yet: use it in onStarted and later, not in the constructor`);
  }

  /** @throws ProtogateError CONFIG_INVALID if there is none */
  protected get store(): Persistence {
    if (this.#store !== undefined) return this.#store;
    const advice = 'set `store` in new Cluster, export it from the module in `host`, or pass it to the StoredState or EventLog';
    throw new ProtogateError('CONFIG_INVALID', `there is no store for ${nameOf(this.key)}: ${advice}`);
  }

  /** Called by the actor. */
  async load(signal: AbortSignal): Promise<void> {
    this.#loaded = { value: freeze(await this.read(signal)) };
  }

  /** Returns the stored value. */
  protected abstract read(signal: AbortSignal): Promise<V>;

  /** Sets `value` to `next` after `store` has resolved. Rejects with a GrainError. @param saved undefined for a deletion */
  protected change(next: V, saved: Uint8Array | undefined, store: () => Promise<void>): Promise<void> {
    freeze(next);
    const bytes = saved && spaceOf(this.key, saved);
    return this.#saves.run(async () => {
      void this.value; // throws before it is loaded
      await store();
      this.#loaded = { value: next };
    }, bytes);
  }
}
