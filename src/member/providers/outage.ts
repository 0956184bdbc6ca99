import type { Logger } from '../../common/logger.ts';

const MAX_REASONS = 10;

/** Logs the failures of one operation, each reason only once, and logs when the operation works again. */
export class Outage {
  readonly #logger: Logger;
  readonly #operation: string;
  #startedAt: number | undefined;
  readonly #reasons = new Set<string>();

  constructor(logger: Logger, operation: string) {
    this.#logger = logger;
    this.#operation = operation;
  }

  failed(err: Error): void {
    this.#startedAt ??= performance.now();
    if (this.#reasons.has(err.message) || this.#reasons.size === MAX_REASONS) return;
    this.#reasons.add(err.message);
    this.#logger.warn({ err }, `${this.#operation} fails; retrying`);
  }

  worked(): void {
    if (this.#startedAt === undefined) return;
    this.#logger.info({ outageMs: Math.round(performance.now() - this.#startedAt) }, `${this.#operation} works again`);
    this.#startedAt = undefined;
    this.#reasons.clear();
  }
}
