import { detached, excerpt } from './excerpt.ts';
import { makeRoom } from './make-room.ts';

/** Maximum keys in memory. The oldest are removed first, so that random peer names cannot use up the memory. */
const MAX_KEYS = 1000;

/** Limits an event to one per key and interval. For log lines use `limited`. */
export class Throttle {
  readonly #intervalMs: number;
  readonly #maxLines: number;
  /** Number of events that have passed since `#since`. */
  #lines = 0;
  #since = Number.NEGATIVE_INFINITY;
  readonly #seen = new Map<string, { passedAt: number; suppressed: number }>();

  /** @param maxLines maximum events of all keys in one interval */
  constructor(intervalMs = 10_000, maxLines = 100) {
    this.#intervalMs = intervalMs;
    this.#maxLines = maxLines;
  }

  /** Returns undefined if this event is suppressed. Otherwise returns the number of events suppressed since the last event that passed. */
  pass(text: string, now = performance.now()): number | undefined {
    const key = excerpt(text);
    const entry = this.#seen.get(key);
    if (entry !== undefined && this.#isRecent(entry.passedAt, now)) {
      entry.suppressed++;
      return undefined;
    }
    if (!this.#isRecent(this.#since, now)) {
      this.#since = now;
      this.#lines = 0;
    }
    if (++this.#lines > this.#maxLines) return undefined;
    this.#seen.delete(key);
    makeRoom(this.#seen, MAX_KEYS);
    this.#seen.set(detached(key), { passedAt: now, suppressed: 0 });
    return entry?.suppressed ?? 0;
  }

  /** A time in the future is from another clock, or the clock was set back. It must not silence the log. */
  #isRecent(time: number, now: number): boolean {
    return time <= now && now < time + this.#intervalMs;
  }
}
