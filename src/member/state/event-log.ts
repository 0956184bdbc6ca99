import { ProtogateError, toError } from '../../common/errors.ts';
import { orAborted } from '../../common/waiting.ts';
import type { PartOwner } from '../cluster/index.ts';
import { freeze } from './freeze.ts';
import { jsonCodec } from './json-codec.ts';
import { NEW } from './persistence.ts';
import { decodeState, encodeState, type StateCodec } from './state-codec.ts';
import type { StateKey } from './state-key.ts';
import { StoredPart, type StoredPartOptions } from './stored-part.ts';

export interface EventLogOptions<S, E> extends StoredPartOptions<S> {
  /** Returns the next state. Must not have other effects, because it is called again for all events when the actor starts. */
  readonly apply: (state: S, event: E) => S;
  /** Converts events. @default JSON, also for `bigint`, `Uint8Array` and `Date` */
  readonly codec?: StateCodec<E>;
}

/** Number of events that are read at the same time. It doubles with each step, up to the maximum, because most actors have few events. */
const MIN_READS = 4;
const MAX_READS = 64;

/**
 * The events of a virtual actor, and the state that results from them:
 *
 * ```ts
 * class Account extends AccountGrainBase {
 *   readonly #account = new EventLog(this, {
 *     initial: { balance: 0n },
 *     apply: (state, booking: Booking) => ({ balance: state.balance + booking.amount }),
 *   });
 * ```
 *
 * Each event has its own key and is written exactly once. Only an activation that has read all earlier events can write the next event.
 */
export class EventLog<S, E> extends StoredPart<S> {
  readonly #apply: (state: S, event: E) => S;
  readonly #codec: StateCodec<E>;
  /** Number of stored events. */
  #length = 0;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, options: EventLogOptions<S, E>) {
    super(owner, options, 'events');
    this.#apply = options.apply;
    this.#codec = options.codec ?? jsonCodec;
  }

  /**
   * Stores an event, and then sets `value` to the state after it. Await the promise before the next event. Rejects like `StoredState.save`, and with
   * the error of `apply`. The event is not stored then.
   */
  async append(event: E): Promise<void> {
    const key = this.#keyOf(this.#length + 1);
    const { bytes, copy } = encodeState(this.#codec, event, key);
    // First apply it: a stored event that cannot be applied would prevent every later activation.
    const next = this.#apply(this.value, copy);
    await this.change(next, bytes, async () => {
      await this.store.save(key, bytes, NEW);
      this.#length++;
    });
  }

  protected override async read(signal: AbortSignal): Promise<S> {
    let state = freeze(this.initial);
    for (let reads = MIN_READS; ; reads = Math.min(2 * reads, MAX_READS)) {
      const keys = Array.from({ length: reads }, (_, index) => this.#keyOf(this.#length + 1 + index));
      const loaded = await orAborted(Promise.all(keys.map((key) => this.store.load(key))), signal);
      for (const [index, stored] of loaded.entries()) {
        // Another activation may have written later events meanwhile. They do not count, because this one was missing.
        if (stored === undefined) return state;
        state = this.#replay(state, decodeState(this.#codec, stored.state, keys[index]!));
        this.#length++;
      }
    }
  }

  #replay(state: S, event: E): S {
    try {
      return freeze(this.#apply(state, event));
    } catch (thrown) {
      const cause = toError(thrown);
      const { kind, identity } = this.#keyOf(this.#length + 1);
      throw new ProtogateError('INTERNAL', `cannot apply the stored event ${kind}/${identity}: ${cause.message}`, { cause });
    }
  }

  #keyOf(number: number): StateKey {
    return { kind: this.key.kind, identity: `${this.key.identity}/${number}` };
  }
}
