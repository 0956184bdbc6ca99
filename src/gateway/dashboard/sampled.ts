import { within } from '../../common/waiting.ts';

/** How long a caller waits for a new value, in ms. */
const MAX_WAIT_MS = 200;

/** A value that takes time to read. It is read only while somebody asks for it, and at most once per interval. */
export class Sampled<T> {
  readonly #read: () => Promise<T>;
  readonly #intervalMs: number;
  #reading: Promise<void> | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;
  #value: T | undefined;

  constructor(intervalMs: number, read: () => Promise<T>) {
    this.#intervalMs = intervalMs;
    this.#read = read;
  }

  /** Returns the last value if the next one is not there soon. Undefined before the first value, and if the last reading has failed. */
  async latest(): Promise<T | undefined> {
    if (this.#reading === undefined && performance.now() - this.#startedMs >= this.#intervalMs) this.#reading = this.#update();
    if (this.#reading !== undefined) await within(this.#reading, MAX_WAIT_MS);
    return this.#value;
  }

  async #update(): Promise<void> {
    this.#startedMs = performance.now();
    this.#value = await this.#read().catch(() => undefined);
    this.#reading = undefined;
  }
}
