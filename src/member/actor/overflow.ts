import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Clock } from './clock.ts';
import type { PID } from './pid.ts';

/** Minimum time between two log lines about the same queue, in ms. */
const LOG_INTERVAL_MS = 1000;
/** Maximum number of log lines about all queues in this time. */
const MAX_LINES = 10;

/** `mailbox memory`: the messages from outside use too much memory. */
export type FullQueue = 'mailbox' | 'mailbox memory' | 'stash';

/** Counts and logs the messages that were lost because a mailbox or a stash was full. One per system. */
export class OverflowReport {
  readonly #logger: Logger;
  readonly #clock: Clock;
  #count = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Number of lost messages since the system was created. */
  get count(): number {
    return this.#count;
  }

  /** @param limit the number of messages that the queue may have; for `mailbox memory`, the bytes */
  add(actor: PID, queue: FullQueue, limit: number): void {
    this.#count++;
    const logLimit = { intervalMs: LOG_INTERVAL_MS, maxLines: MAX_LINES, nowMs: this.#clock.now() };
    limited(this.#logger, 'overflow', `${queue} ${actor}`, logLimit)?.warn(
      { actor: actor.toString(), limit },
      `actor ${queue} is full; messages are lost`,
    );
  }
}
