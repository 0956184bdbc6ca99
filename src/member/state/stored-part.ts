import { ProtogateError } from '../../common/errors.ts';
import { type ActorPart, addPart, codedError, type PartOwner } from '../cluster/index.ts';
import type { Persistence } from './persistence.ts';
import { nameOf } from './state-key.ts';
import type { Snapshot, Storage, StorageOptions } from './transactions/storage.ts';
import { TransactionalPart } from './transactions/transactional-part.ts';
import type { Transactions } from './transactions/transactions.ts';

export interface StoredPartOptions<V> {
  /** @default `ClusterOptions.store` */
  readonly store?: Persistence;
  /** The value of an identity for which nothing is stored. Declare the type of empty arrays: `[] as Item[]`. */
  readonly initial: V;
  /** Distinguishes several stored parts of one actor. @default none */
  readonly name?: string;
  /**
   * Makes reads faster: a call that changes nothing does not ask the store if the store has confirmed the value within this time, in ms. Its reply
   * can then miss the changes that another activation has made within this time.
   * @default 0: every reply is confirmed
   */
  readonly maxStaleMs?: number;
}

/**
 * A value that belongs to a virtual actor and is kept in a store. It is loaded before the first message. Each call is a transaction
 * (docs/guarantees.md): its changes, its id and its reply are stored together, and no reply leaves before the store has confirmed it.
 *
 * An activation ends when its value may be outdated. The next message creates a new activation, which loads the stored value. This happens:
 * - on a conflict, which means that the identity has two activations. It is logged and published on the event stream (MultipleActivations).
 *   The call continues in the next activation.
 * - when the store does not reply to a change. It is unknown then whether the change was stored.
 * - when the value cannot be loaded.
 */
export abstract class StoredPart<V> implements ActorPart {
  protected readonly storage: Storage<V>;
  readonly #transactions: Transactions;

  /** `folder`: separates the keys of this type of part from those of other types. */
  constructor(owner: PartOwner, options: StoredPartOptions<V>, create: (options: StorageOptions) => Storage<V>, folder?: string) {
    const init = addPart(owner, this);
    const { cluster, identity } = init;
    const { store = cluster.store, name, maxStaleMs = 0 } = options;
    const key = { identity, kind: [init.kind, name, folder].filter((part) => part !== undefined).join('/') };
    if (!(maxStaleMs >= 0)) throw new ProtogateError('CONFIG_INVALID', `maxStaleMs of ${nameOf(key)} is ${maxStaleMs}: use 0 or more`);
    this.storage = create({ store, key, clock: cluster.system.clock, maxStaleMs });
    this.#transactions = TransactionalPart.of(init).transactions;
    const { storages } = this.#transactions;
    if (storages.some((other) => other.hasKeyOf(this.storage)))
      throw new ProtogateError('BAD_REQUEST', `${nameOf(key)} is stored twice in the same store: give each part its own \`name\``);
    storages.push(this.storage);
  }

  /** The value, with the changes of the current call. It is immutable. @throws GrainError BAD_REQUEST before it is loaded */
  get value(): V {
    return this.current.value;
  }

  /**
   * Stores the changes of the actor now, instead of with the reply. Without changes, it confirms that `value` is the latest one. Await it before you
   * act outside of the actor. A later error of the method does not undo these changes.
   *
   * Rejects with a GrainError. After TOO_LARGE, `value` is the stored value again. After STATE_CONFLICT, and after UNREACHABLE for a change, this
   * activation ends.
   */
  flush(): Promise<void> {
    return this.#transactions.flush();
  }

  /** Called by the actor. */
  load(signal: AbortSignal): Promise<void> {
    return this.storage.load(signal);
  }

  protected get current(): Snapshot<V> {
    const { current, key } = this.storage;
    if (current !== undefined) return current;
    throw codedError('BAD_REQUEST', `${nameOf(key)} is not loaded yet: use it in onStarted and later, not in the constructor`);
  }

  /** @throws GrainError */
  protected change(next: Snapshot<V>): void {
    this.#transactions.change({ storage: this.storage, before: this.current, after: next });
  }
}
