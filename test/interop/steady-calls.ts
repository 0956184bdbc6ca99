import { toError } from '../../src/common/errors.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';

const PAUSE_MS = 10;

/** Repeats a call until `stop`. */
export class SteadyCalls {
  readonly failures: { readonly startedMs: number; readonly durationMs: number; readonly error: string }[] = [];
  readonly #done: Promise<void>;
  #succeeded = 0;
  #running = true;

  constructor(call: () => Promise<unknown>) {
    this.#done = this.#repeat(call);
  }

  get calls(): number {
    return this.#succeeded + this.failures.length;
  }

  /** Waits for this number of further successful calls. */
  async next(calls: number): Promise<void> {
    const end = this.#succeeded + calls;
    await eventually(() => this.#succeeded >= end, { timeoutMs: 60_000 });
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }

  async #repeat(call: () => Promise<unknown>): Promise<void> {
    while (this.#running) {
      const startedMs = performance.now();
      try {
        await call();
        this.#succeeded++;
      } catch (error) {
        this.failures.push({ startedMs, durationMs: performance.now() - startedMs, error: toError(error).message });
      }
      await elapse(PAUSE_MS, 'the pace of the load');
    }
  }
}
