import { ProtogateError } from '../../common/errors.ts';

export interface CallLimitOptions {
  readonly maxInFlight: number;
  /** Configuration key of `maxInFlight`, for the error text. */
  readonly setting: string;
  /** Calls per second, and the maximum burst after a pause. @default unlimited */
  readonly rate?: number;
  /** A monotonic clock in ms. @default performance.now */
  readonly now?: () => number;
}

/** Limits the calls in flight and the rate of one route, or of the kind `gateway.Nats`. Further calls are rejected immediately. */
export class CallLimit {
  readonly #options: CallLimitOptions;
  readonly #now: () => number;
  #inFlight = 0;
  /** Tokens in the token bucket of the rate limit. */
  #tokens: number;
  #filledMs: number;

  constructor(options: CallLimitOptions) {
    this.#options = options;
    this.#now = options.now ?? (() => performance.now());
    this.#tokens = options.rate ?? 0;
    this.#filledMs = this.#now();
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Whether `acquire` would succeed now. */
  get hasRoom(): boolean {
    const { maxInFlight, rate } = this.#options;
    return this.#inFlight < maxInFlight && (rate === undefined || this.#fill(rate) >= 1);
  }

  /** Call `release` when the call has ended. @throws ProtogateError SHED */
  acquire(): void {
    const { maxInFlight, setting, rate } = this.#options;
    if (this.#inFlight >= maxInFlight) throw new ProtogateError('SHED', `${maxInFlight} calls are in flight (${setting}); try again later`);
    if (rate !== undefined) {
      if (this.#fill(rate) < 1) throw new ProtogateError('SHED', `more than ${rate} messages per second (rate); try again later`);
      this.#tokens--;
    }
    this.#inFlight++;
  }

  release(): void {
    this.#inFlight--;
  }

  /** Adds the tokens for the time since the last call. Returns the number of available tokens. */
  #fill(rate: number): number {
    const now = this.#now();
    this.#tokens = Math.min(rate, this.#tokens + ((now - this.#filledMs) / 1000) * rate);
    this.#filledMs = now;
    return this.#tokens;
  }
}
