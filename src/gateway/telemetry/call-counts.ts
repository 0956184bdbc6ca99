import type { ApiErrorCode } from '../../common/errors.ts';

/** `CANCELLED`: the reply was not sent, because the caller or the NATS server had disconnected. */
export type OutcomeCode = 'OK' | 'CANCELLED' | ApiErrorCode;

/** Upper bounds of the buckets for durations, from half a millisecond (a local grain) to long deadlines. */
export const DURATION_BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];

/** Results and durations of ended calls. */
export class CallCounts {
  readonly codes: { [code in OutcomeCode]?: number } = {};
  /** One count per bucket, and a last count for durations above all bounds. */
  readonly durations: number[] = Array(DURATION_BOUNDS_MS.length + 1).fill(0);

  add(code: OutcomeCode, durationMs: number): void {
    this.codes[code] = (this.codes[code] ?? 0) + 1;
    let bucket = 0;
    while (durationMs > (DURATION_BOUNDS_MS[bucket] ?? Number.POSITIVE_INFINITY)) bucket++;
    (this.durations[bucket] as number)++;
  }
}
