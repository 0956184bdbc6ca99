import type { ApiError } from '../../common/errors.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { StreamMessage } from '../nats/client/jetstream.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import { KeyQueues } from './key-queues.ts';

/** A message in flight: delivered by the server, and neither acknowledged nor returned yet. */
export interface Delivery {
  readonly message: StreamMessage;
  readonly sequence: number;
  readonly timestampNanos: number;
  /** Messages with the same key stay in order. Undefined in an unordered stream. */
  key: string | undefined;
  /** Undefined until the message is parsed. */
  call: AnyCall | undefined;
  /** Attempts started so far. In an unordered stream the server counts them, including those before a crash. */
  attempts: number;
  /** When the previous attempt of this delivery failed, in ms of `performance.now`. */
  failedMs: number | undefined;
  /** Whether an earlier attempt may have reached the actor. */
  mayBeApplied: boolean;
  /** The previous attempt was free. The next one gets no record, because it is repeated every second. */
  wasFree: boolean;
  /** A record in the dead-letter stream can come from this delivery, if a request to store or remove it has failed. */
  mayHaveRecord: boolean;
  /** True after the message was given to the scheduler. */
  isScheduled: boolean;
  /** The call is in progress, or the message is being dead-lettered. */
  isActive: boolean;
  /** The lease was lost after the delivery: another gateway may have handled the message. */
  isStale: boolean;
  /** The stream was deleted. A new stream can have another message with the same sequence. */
  isStreamDeleted: boolean;
  /** The message is no longer in flight. */
  isReleased: boolean;
  /** When set, the message is dead-lettered without a call. */
  skipReason: ApiError | undefined;
  retryTimer: NodeJS.Timeout | undefined;
}

export interface DeliverySchedulerOptions {
  /** Handles the messages of one actor, or of one topic, one after the other in stream order. */
  readonly ordered: boolean;
  /** False while no delivery may start. */
  readonly canStart: () => boolean;
  /** Makes the call. Dead-letters a message with a `skipReason`. */
  readonly start: (delivery: Delivery, call: AnyCall) => void;
}

/**
 * Maximum total size of the bodies of all calls in progress. This is well below the limit for one peer (`limits.maxOutbox`), so that a
 * burst is not rejected.
 */
const MAX_ACTIVE_BYTES = 8 * 1024 ** 2;

/** Decides when a delivery starts: in order for each key, after the retry delay, and when the bodies of the calls in progress leave enough room. */
export class DeliveryScheduler {
  readonly #options: DeliverySchedulerOptions;
  readonly #queues = new KeyQueues<Delivery>(({ isActive, attempts }) => isActive || attempts > 0);
  #activeBytes = 0;
  /** Deliveries that wait for `#activeBytes` to decrease. */
  #overBudget: Delivery[] = [];

  constructor(options: DeliverySchedulerOptions) {
    this.#options = options;
  }

  /** Adds a parsed delivery and starts it when possible. */
  add(delivery: Delivery, call: AnyCall): void {
    delivery.call = call;
    if (this.#options.ordered) {
      delivery.key = keyOf(call);
      this.#queues.add(delivery.key, delivery);
    }
    this.#startIfPossible(delivery);
  }

  retryAfter(delivery: Delivery, delayMs: number): void {
    clearTimeout(delivery.retryTimer);
    delivery.retryTimer = setTimeout(() => {
      delivery.retryTimer = undefined;
      this.#startIfPossible(delivery);
    }, delayMs);
  }

  /** Call it when a call has ended, with any result. */
  onCallEnded({ message }: Delivery): void {
    this.#activeBytes -= message.data.length;
    if (this.#overBudget.length === 0) return;
    const waiting = this.#overBudget;
    this.#overBudget = [];
    // Deliveries that still exceed the budget are added to `#overBudget` again.
    for (const delivery of waiting) if (!delivery.isReleased) this.#startIfPossible(delivery);
  }

  /** Removes a delivery and starts the next delivery with the same key. */
  remove(delivery: Delivery): void {
    const { key } = delivery;
    clearTimeout(delivery.retryTimer);
    delivery.isReleased = true;
    if (key === undefined) return;
    this.#queues.remove(key, delivery);
    const next = this.#queues.head(key);
    if (next !== undefined) this.#startIfPossible(next);
  }

  /** Call it when `canStart` returns true again. */
  startHeads(): void {
    for (const head of this.#queues.heads()) this.#startIfPossible(head);
  }

  /** All deliveries with the key, in order. */
  withKey(key: string): readonly Delivery[] {
    return this.#queues.all(key);
  }

  #startIfPossible(delivery: Delivery): void {
    const { key, call, message, isActive, isStale, retryTimer, skipReason } = delivery;
    if (call === undefined || isActive || isStale || retryTimer !== undefined || !this.#options.canStart()) return;
    if (key !== undefined && this.#queues.head(key) !== delivery) return;
    const { length } = message.data;
    if (skipReason === undefined) {
      // A body above the limit starts when no other call is in progress.
      if (this.#activeBytes > 0 && this.#activeBytes + length > MAX_ACTIVE_BYTES) {
        this.#overBudget.push(delivery);
        return;
      }
      this.#activeBytes += length;
    }
    this.#options.start(delivery, call);
  }
}

function keyOf(call: AnyCall): string {
  // `Order` and `shop.Order` can be the same kind.
  if ('kind' in call) return `${shortNameOf(call.kind)}/${call.identity}`;
  return 'actor' in call ? `${call.actor.address}/${call.actor.id}` : call.topic;
}
