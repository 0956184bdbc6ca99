import { LARGE_BODY_BYTES, type Turns } from '../calls/turns.ts';

/** Conversions may use half of the time of the event loop without waiting. This is the allowed burst above that rate, in ms. */
const BURST_MS = 5;

/**
 * Schedules the conversions of the bodies of one program, in order. They run at once, unless they are large or keep the event loop busy. Then
 * each one gets its own turn of the event loop. Size alone does not show the cost: 16 KiB of protobuf can be half a megabyte of JSON.
 */
export class Conversions {
  readonly #turns: Turns;
  readonly #group: string;
  /** Each conversion moves this time forward by twice its duration. In ms of `performance.now`. */
  #busyUntilMs = 0;
  #waiting = 0;

  constructor(turns: Turns, group: string) {
    this.#turns = turns;
    this.#group = group;
  }

  /** The caller limits how many conversions wait. @param bytes size of the input */
  async run<T>(bytes: number, convert: () => T): Promise<T> {
    if (bytes > LARGE_BODY_BYTES || this.#waiting > 0 || this.#busyUntilMs > performance.now() + BURST_MS) {
      this.#waiting++;
      return this.#turns.run(this.#group, Number.POSITIVE_INFINITY, () => {
        this.#waiting--;
        return convert();
      });
    }
    const startedMs = performance.now();
    try {
      return convert();
    } finally {
      this.#busyUntilMs = Math.max(this.#busyUntilMs, startedMs) + 2 * (performance.now() - startedMs);
    }
  }
}
