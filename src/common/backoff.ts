export interface Backoff {
  /** The first pause, in ms. @default 200 */
  readonly firstMs?: number;
  /** The longest pause, in ms. @default 5000 */
  readonly maxMs?: number;
  /** Returns a number x with 0 ≤ x < 1. It shortens each pause, at most by half. @default the pauses are exact */
  readonly random?: () => number;
}

/** Returns the pause after a failure, in ms. It doubles each time. `failures` is the number of consecutive failures before this one. */
export function backoffMs(failures: number, { firstMs = 200, maxMs = 5000, random }: Backoff): number {
  // The power must stay finite, because 0 times Infinity is NaN.
  const pauseMs = Math.min(firstMs * 2 ** Math.min(failures, 64), maxMs);
  return random === undefined ? pauseMs : pauseMs * (0.5 + random() / 2);
}
