import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { pause, withTimeLimit } from '../../common/waiting.ts';
import { NEW, type Persistence } from './persistence.ts';
import { nameOf, type StateKey } from './state-key.ts';

export interface LeaseOptions {
  /**
   * Opens the store. Called again until it resolves. The store must keep its data when its server restarts. Otherwise two processes could
   * hold the lease at the same time.
   */
  readonly open: (signal: AbortSignal) => Promise<Persistence>;
  readonly key: StateKey;
  /** Unique id of this process. It must change with every start. */
  readonly owner: string;
  /** Another process can take over a lease that was not renewed for this time. @default 10000 */
  readonly ttlMs?: number;
  readonly logger: Logger;
  /** A monotonic clock in ms. @default performance.now */
  readonly now?: () => number;
}

/** The holder gives up its lease after this part of `ttlMs`, because clocks run at slightly different speeds. */
const SAFETY_FACTOR = 0.8;

/**
 * A lease that one process at a time can hold. It does not compare clocks of different machines. Each renewal creates a new version of the
 * stored value. A process that has seen the same version for `ttlMs` may replace it, with compare-and-swap.
 *
 * Messages that the holder sent before it lost the lease can still arrive later.
 */
export class Lease {
  readonly #options: LeaseOptions;
  readonly #ttlMs: number;
  readonly #now: () => number;
  readonly #value: Uint8Array;
  #store: Persistence | undefined;
  #version = NEW;
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #lost = new AbortController();
  /** Defined while this process holds the lease. */
  #renewal: { readonly stop: AbortController; readonly done: Promise<void> } | undefined;

  constructor(options: LeaseOptions) {
    this.#options = options;
    this.#ttlMs = options.ttlMs ?? 10_000;
    this.#now = options.now ?? (() => performance.now());
    this.#value = new TextEncoder().encode(options.owner);
  }

  get held(): boolean {
    return this.#now() < this.#validUntilMs;
  }

  /** Resolves when this process holds the lease. The returned signal is aborted when the lease is lost. Rejects only with the reason of `signal`. */
  async acquire(signal: AbortSignal): Promise<AbortSignal> {
    let seen = { version: NEW, sinceMs: 0 };
    while (this.#renewal === undefined) {
      signal.throwIfAborted();
      try {
        this.#store ??= await this.#options.open(signal);
        const stored = await this.#store.load(this.#options.key, signal);
        const version = stored?.version ?? NEW;
        if (version !== seen.version) seen = { version, sinceMs: this.#now() };
        // This process may have stored the value itself, in a renewal whose reply was lost.
        const isFree = stored === undefined || this.#isOwn(stored.state) || this.#now() - seen.sinceMs >= this.#ttlMs;
        if (isFree) await this.#take(this.#store, version, signal);
      } catch (thrown) {
        if (!signal.aborted && !isConflict(thrown)) this.#warn(thrown, 'the lease cannot be read; retrying');
      }
      if (this.#renewal === undefined) await pause(this.#ttlMs / 10, signal);
    }
    return this.#lost.signal;
  }

  /** Lets another process acquire the lease immediately. Never rejects. */
  async release(): Promise<void> {
    const renewal = this.#renewal;
    if (renewal === undefined) return;
    renewal.stop.abort();
    await renewal.done;
    // When the request fails, the lease expires.
    await this.#store?.delete(this.#options.key, this.#version).catch(() => {});
  }

  async #take(store: Persistence, version: string, signal: AbortSignal): Promise<void> {
    this.#validUntilMs = await this.#save(store, version, signal);
    if (!this.held) return;
    this.#lost = new AbortController();
    const stop = new AbortController();
    this.#renewal = { stop, done: this.#renewLoop(store, stop.signal) };
  }

  /** Returns the new end of the lease, according to the clock of this process. */
  async #save(store: Persistence, version: string, signal: AbortSignal): Promise<number> {
    const beganMs = this.#now();
    this.#version = await store.save(this.#options.key, this.#value, version, signal);
    return beganMs + this.#ttlMs * SAFETY_FACTOR;
  }

  /** Runs until the lease is lost or released. */
  async #renewLoop(store: Persistence, signal: AbortSignal): Promise<void> {
    while (this.held && !signal.aborted) {
      await pause(this.#ttlMs / 5, signal);
      if (signal.aborted || !this.held) break;
      // The renewal must fail before the lease ends, even if the server does not reply.
      const limitMs = Math.max(1, Math.ceil(this.#validUntilMs - this.#now()));
      if (await withTimeLimit(limitMs, signal, (limited) => this.#renew(store, signal, limited))) break;
    }
    this.#validUntilMs = Number.NEGATIVE_INFINITY;
    this.#renewal = undefined;
    this.#lost.abort(new ProtogateError('STOPPED', `the lease of ${nameOf(this.#options.key)} has ended`));
  }

  /** Returns true when another process has taken the lease. */
  async #renew(store: Persistence, ended: AbortSignal, limited: AbortSignal): Promise<boolean> {
    try {
      const validUntilMs = await this.#save(store, this.#version, limited);
      // If the reply arrives after the end of the lease, the lease is lost, although the server has renewed it. Callers may already have
      // read `held` as false, so this process must acquire the lease again.
      if (this.held) this.#validUntilMs = validUntilMs;
    } catch (thrown) {
      if (isConflict(thrown) && (await this.#isTaken(store, limited))) return true;
      if (!ended.aborted) this.#warn(thrown, 'the lease cannot be renewed; retrying');
    }
    return false;
  }

  /**
   * Returns false when this process stored the current version itself, in a renewal whose reply was lost. Also returns false when the
   * store does not reply. In this case, the next renewal finds out.
   */
  async #isTaken(store: Persistence, signal: AbortSignal): Promise<boolean> {
    try {
      const stored = await store.load(this.#options.key, signal);
      if (stored === undefined || !this.#isOwn(stored.state)) return true;
      this.#version = stored.version;
    } catch (thrown) {
      if (!signal.aborted) this.#warn(thrown, 'the lease cannot be read; retrying');
    }
    return false;
  }

  #isOwn(value: Uint8Array): boolean {
    return Buffer.from(this.#value).equals(value);
  }

  #warn(thrown: unknown, message: string): void {
    const { key, logger } = this.#options;
    const detail = `${Object.values(key).join('/')} ${message}`;
    limited(logger, 'lease', detail, { nowMs: this.#now() })?.warn({ ...key, err: toError(thrown) }, message);
  }
}

function isConflict(thrown: unknown): boolean {
  return thrown instanceof ProtogateError && thrown.code === 'STATE_CONFLICT';
}
