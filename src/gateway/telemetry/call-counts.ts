import type { ApiErrorCode } from '../../common/errors.ts';
import { tableText } from '../../common/excerpt.ts';
import { Series } from './series-histogram.ts';

/** `CANCELLED`: the reply was not sent, because the caller or the NATS server had disconnected. */
export type OutcomeCode = 'OK' | 'CANCELLED' | ApiErrorCode;

/** How a call has ended. */
export interface Outcome {
  readonly code: OutcomeCode;
  /** The text of the error. It must contain no values of a body. */
  readonly problem?: string;
  /** True if the call has failed and its sender does not know. */
  readonly isLost?: boolean;
}

/** Upper bounds of the buckets for durations, from half a millisecond (a local grain) to long deadlines. */
export const DURATION_BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000];
const DURATION_BOUNDS_SECONDS = DURATION_BOUNDS_MS.map((ms) => ms / 1000);
/** Maximum length of the text of the last error, in characters. */
const MAX_TEXT = 1000;

/** Results and durations of ended calls. */
export class CallCounts {
  /** Durations in seconds. */
  readonly byCode = new Map<OutcomeCode, Series>();
  /** `at` is in ms since 1970. */
  #lastError: { readonly at: number; readonly code: OutcomeCode; readonly message: string } | undefined;

  static sum(all: Iterable<{ readonly counts: CallCounts }>): CallCounts {
    const sum = new CallCounts();
    for (const { counts } of all) {
      for (const [code, series] of counts.byCode) sum.#seriesOf(code).add(series);
      if ((counts.#lastError?.at ?? 0) >= (sum.#lastError?.at ?? 1)) sum.#lastError = counts.#lastError;
    }
    return sum;
  }

  add({ code, problem }: Outcome, durationMs: number): void {
    this.#seriesOf(code).observe(durationMs / 1000);
    if (problem === undefined) return;
    const message = problem === this.#lastError?.message ? this.#lastError.message : tableText(problem, MAX_TEXT);
    this.#lastError = { at: Date.now(), code, message };
  }

  /** Number of calls by code and by bucket of `DURATION_BOUNDS_MS`, their total duration, and the last error. */
  get totals() {
    const all = new Series(DURATION_BOUNDS_SECONDS);
    const codes: { [code in OutcomeCode]?: number } = {};
    for (const [code, series] of this.byCode) {
      all.add(series);
      codes[code] = series.count;
    }
    const errors = all.count - (codes.OK ?? 0) - (codes.CANCELLED ?? 0);
    return { calls: all.count, errors, codes, durations: [...all.counts], totalMs: all.sum * 1000, lastError: this.#lastError };
  }

  #seriesOf(code: OutcomeCode): Series {
    let series = this.byCode.get(code);
    if (series === undefined) {
      series = new Series(DURATION_BOUNDS_SECONDS);
      this.byCode.set(code, series);
    }
    return series;
  }
}
