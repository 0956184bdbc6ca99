import { type Deferred, deferred, unlessAborted } from './waiting.ts';

/** Counts work that has begun and not ended. Any number of callers can wait until there is none. */
export class InFlight {
  #count = 0;
  /** Exists only while somebody waits. */
  #idle: Deferred | undefined;

  get count(): number {
    return this.#count;
  }

  begin(): void {
    this.#count++;
  }

  end(): void {
    if (--this.#count > 0 || this.#idle === undefined) return;
    this.#idle.resolve();
    this.#idle = undefined;
  }

  /** Resolves when the count is 0, or when `signal` is aborted. */
  async idle(signal?: AbortSignal): Promise<void> {
    if (this.#count === 0) return;
    this.#idle ??= deferred();
    await unlessAborted(this.#idle.promise, signal);
  }
}
