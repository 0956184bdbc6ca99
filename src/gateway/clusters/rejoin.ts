import { backoffMs } from '../../common/backoff.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { type Deferred, deferred, pause, unlessAborted } from '../../common/waiting.ts';
import type { Cluster } from '../../member/cluster/index.ts';
import { RECOVERY_MS } from '../api/readiness.ts';

/** Delay before joining again after an eviction or a failed attempt. It doubles after each further failure. */
const MIN_DELAY_MS = 1000;
const MAX_DELAY_MS = 60_000;
/**
 * Maximum delay if other members cannot connect to this member, for example because of a firewall. This delay can be short, because such an
 * attempt fails before the member is registered.
 */
const MAX_UNREACHABLE_DELAY_MS = 5000;

/** `waiting`: the cluster object was evicted or could not join. The next one is created after a delay. */
export type JoinState = 'joining' | 'joined' | 'waiting' | 'closed';

export interface RejoinOptions {
  /** Creates the cluster object for one attempt. An error fails the attempt. */
  readonly create: () => Cluster;
  readonly onJoined: () => void;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Joins a cluster, and joins again after each eviction or failure. Each attempt has a new cluster object with a new id, because members never
 * accept an evicted id again.
 */
export class Rejoin {
  readonly #options: RejoinOptions;
  readonly #closed = new AbortController();
  readonly #started = deferred();
  #state: JoinState = 'joining';
  #attempt: Attempt;
  #problem = 'joining';
  #running: Promise<void> | undefined;

  /** @throws the errors of `create` */
  constructor(options: RejoinOptions) {
    this.#options = options;
    this.#attempt = this.#newAttempt();
  }

  get state(): JoinState {
    return this.#state;
  }

  /** The current cluster object. While `waiting`, it is the last one, which accepts no calls. */
  get cluster(): Cluster {
    return this.#attempt.cluster;
  }

  /** Whether a cluster object is joining or has joined. The member list of any other object may still change, but means nothing. */
  uses(cluster: Cluster): boolean {
    return cluster === this.cluster && this.#state !== 'waiting' && (this.#state !== 'closed' || cluster.joined);
  }

  /** Why this process has not joined. */
  get problem(): string {
    return this.#problem;
  }

  /** Resolves when this process has joined, RECOVERY_MS after the first failure, or at `close`. Never rejects. */
  start(): Promise<void> {
    this.#running ??= this.#run().finally(this.#started.resolve);
    return this.#started.promise;
  }

  /** Resolves when the current attempt to join has succeeded or failed. */
  async settled(): Promise<void> {
    await this.#attempt.joining?.catch(() => {});
  }

  /** Call it if the current attempt continues, but has a problem. */
  report(problem: string): void {
    this.#problem = problem;
    setTimeout(this.#started.resolve, RECOVERY_MS).unref();
  }

  /** Leaves the cluster with the current object, and joins again with a new one. */
  restart(reason: string): void {
    this.#problem = reason;
    if (this.#state !== 'closed') this.#state = 'waiting';
    this.#attempt.ended.resolve();
    void this.cluster.leave();
  }

  /** Ends an attempt to join, and starts no other. Does not leave, because the activations of all memberships must stop first. */
  async close(): Promise<void> {
    this.#state = 'closed';
    this.#closed.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    for (let failures = 0; !signal.aborted; ) {
      let delayMs = MIN_DELAY_MS;
      try {
        await this.#join(signal);
        failures = 0;
        await unlessAborted(this.#attempt.ended.promise, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#options.onFailure(error);
        this.restart(toError(error).message);
        this.report(this.#problem);
        const isUnreachable = error instanceof ProtogateError && error.code === 'UNREACHABLE';
        delayMs = backoffMs(failures++, { firstMs: MIN_DELAY_MS, maxMs: isUnreachable ? MAX_UNREACHABLE_DELAY_MS : MAX_DELAY_MS });
      }
      if (signal.aborted) return;
      await this.cluster.leave();
      await pause(delayMs, signal);
    }
  }

  async #join(signal: AbortSignal): Promise<void> {
    if (this.#state === 'waiting') {
      // The next object needs the port.
      await this.cluster.leave();
      signal.throwIfAborted();
      this.#attempt = this.#newAttempt();
      this.#state = 'joining';
    }
    this.#attempt.joining = this.cluster.join(signal);
    await this.#attempt.joining;
    // This process can be evicted or closed during the join.
    if (this.#state !== 'joining') return;
    this.#state = 'joined';
    this.#started.resolve();
    this.#options.onJoined();
  }

  #newAttempt(): Attempt {
    return { cluster: this.#options.create(), ended: deferred() };
  }
}

interface Attempt {
  readonly cluster: Cluster;
  readonly ended: Deferred;
  joining?: Promise<void>;
}
