import type { ProtogateError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';

/** An entry ends after this time, in ms. A node that is still listed is examined again much earlier. */
const KEEP_MS = 20_000;
const LOG_LIMIT = { intervalMs: 60_000 };

/** Nodes that run, but cannot be called until somebody changes them. Without the reason, they would look like a fault of the network. */
export class UnusableNodes {
  readonly #logger: Logger;
  readonly #entries = new Map<string, { readonly error: ProtogateError; readonly until: number }>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0 || this.reasons.size === 0;
  }

  /** The reasons, by the address of the node. */
  get reasons(): ReadonlyMap<string, ProtogateError> {
    const now = performance.now();
    for (const [address, { until }] of this.#entries) if (until <= now) this.#entries.delete(address);
    return new Map(Array.from(this.#entries, ([address, { error }]) => [address, error]));
  }

  /** Logs the error and returns it. */
  add(address: string, error: ProtogateError): ProtogateError {
    if (!this.reasons.has(address)) limited(this.#logger, 'unusable node', address, LOG_LIMIT)?.error({ peer: address }, error.message);
    this.#entries.set(address, { error, until: performance.now() + KEEP_MS });
    return error;
  }

  delete(address: string): void {
    this.#entries.delete(address);
  }
}
