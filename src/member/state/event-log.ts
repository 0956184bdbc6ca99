import { ProtogateError, toError } from '../../common/errors.ts';
import type { PartOwner } from '../cluster/index.ts';
import { freeze } from './freeze.ts';
import { jsonCodec } from './json-codec.ts';
import { decodeState, encodeState, type StateCodec } from './state-codec.ts';
import type { StateKey } from './state-key.ts';
import { StoredPart, type StoredPartOptions } from './stored-part.ts';
import { type Fold, LogStorage } from './transactions/log-storage.ts';

export interface EventLogOptions<S, E> extends StoredPartOptions<S> {
  /** Returns the next state. Must not have other effects, because it is called again for all events when the actor starts. */
  readonly apply: (state: S, event: E) => S;
  /** Converts events. @default JSON, also for `bigint`, `Uint8Array` and `Date` */
  readonly codec?: StateCodec<E>;
}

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
 * The actor cannot start if an event is missing (INTERNAL), or if its store has a TTL (CONFIG_INVALID).
 */
export class EventLog<S, E> extends StoredPart<S> {
  readonly #apply: (state: S, event: E) => S;
  readonly #codec: StateCodec<E>;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner, options: EventLogOptions<S, E>) {
    const fold: Fold<S> = (step) => freeze(step === undefined ? options.initial : this.#applyStored(step.state, step.event, step.key));
    super(owner, options, (storage) => new LogStorage(storage, fold), 'events');
    this.#apply = options.apply;
    this.#codec = options.codec ?? jsonCodec;
  }

  /**
   * Sets `value` to the state after the event. All events of a call are stored together when the method returns, before the reply leaves. If the
   * method throws, they are undone.
   * @throws GrainError BAD_REQUEST if the event cannot be encoded; the error of `apply`. The event is not added then
   */
  add(event: E): void {
    const { bytes, copy } = encodeState(this.#codec, event, this.storage.key);
    const { value, count } = this.current;
    // First apply it: a stored event that cannot be applied would prevent every later activation.
    this.change({ value: freeze(this.#apply(value, copy)), bytes, count: count! + 1 });
  }

  /** `add` and `flush`: the event is stored when the promise resolves. It costs a second write, for the reply. */
  async append(event: E): Promise<void> {
    this.add(event);
    await this.flush();
  }

  #applyStored(state: S, bytes: Uint8Array, key: StateKey): S {
    const event = decodeState(this.#codec, bytes, key);
    try {
      return this.#apply(state, event);
    } catch (thrown) {
      const cause = toError(thrown);
      throw new ProtogateError('INTERNAL', `cannot apply the stored event ${key.kind}/${key.identity}: ${cause.message}`, { cause });
    }
  }
}
