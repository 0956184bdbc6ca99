import type { Renewal } from '../../cluster/members/provider.ts';

/** The part of the TTL in which this member counts on its registration. The rest is for its actors to stop. */
const SAFE_PART = 0.9;
/** The Consul servers need about this long, in ms, to notice that an agent is cut off. Its services then fail, whatever their TTL is. */
const AGENT_LOSS_MS = 5000;

/**
 * Knows how long a registration is certain to last. A renewal has two steps. The agent passes the check, which it also does while it is cut off
 * from the servers. Then the servers reply. Times are those of `performance.now` before the request, because Consul counts from a later time.
 */
export class Renewals {
  readonly #ttlMs: number;
  /** One renewal can be in flight while the last one is a whole interval old. */
  readonly #lateMs: number;
  #passedAt: number;
  #confirmedAt: number;

  constructor(ttlMs: number, refreshMs: number, registeredAt: number) {
    this.#ttlMs = ttlMs;
    this.#lateMs = 2 * refreshMs;
    this.#passedAt = this.#confirmedAt = registeredAt;
  }

  get current(): Renewal {
    const now = performance.now();
    const expiresAt = this.#passedAt + SAFE_PART * this.#ttlMs;
    if (now - this.#confirmedAt < this.#lateMs) return { state: 'confirmed', expiresAt };
    if (now - this.#passedAt >= this.#lateMs) return { state: 'failed', expiresAt };
    return { state: 'unconfirmed', expiresAt: Math.min(expiresAt, this.#confirmedAt + AGENT_LOSS_MS) };
  }

  passed(startedAt: number): void {
    this.#passedAt = startedAt;
  }

  confirmed(startedAt: number): void {
    this.#confirmedAt = startedAt;
  }
}
