import type { GrainCall } from '../api/cluster-client.ts';
import type { Clusters } from '../api/clusters.ts';
import type { ConsumerInfo } from '../nats/client/jetstream.ts';

/** How long it is known that the program is down, or that the stream is blocked, in ms. Waiting messages are tried more often. */
const VALID_MS = 3000;

export interface MissingSubscribersOptions {
  readonly clusters: Pick<Clusters, 'hasConfirmed'>;
  /** Whether the route names the kind and the method. */
  readonly isFixed: boolean;
  readonly info: () => Promise<ConsumerInfo>;
}

/**
 * Decides whether a request without a subscriber means that its program is down. The server reports only one subject, and a message can choose
 * a method for which the program never subscribes. NATS cannot be asked about another subject without sending a request to the program.
 */
export class MissingSubscribers {
  readonly #options: MissingSubscribersOptions;
  /** The methods that have had a subscriber. */
  readonly #confirmed = new Set<string>();
  /** When such a method last had none. All times are in ms of `performance.now`. */
  #downMs = Number.NEGATIVE_INFINITY;
  #askedMs = Number.NEGATIVE_INFINITY;
  #isBlocked = false;

  constructor(options: MissingSubscribersOptions) {
    this.#options = options;
  }

  onConfirmed({ kind, method }: GrainCall): void {
    if (!this.#options.isFixed) this.#confirmed.add(`${kind} ${method}`);
  }

  /** @param sinceMs when the previous attempt failed */
  isDown(call: GrainCall, sinceMs: number): boolean {
    const { clusters, isFixed } = this.#options;
    const nowMs = performance.now();
    if (clusters.hasConfirmed(call, sinceMs)) return false;
    if (isFixed || this.#confirmed.has(`${call.kind} ${call.method}`)) this.#downMs = nowMs;
    if (nowMs - this.#downMs < VALID_MS) return true;
    // A program that has never replied has probably not started. Its messages wait while they keep no others out.
    this.#askServer(nowMs);
    return !clusters.hasConfirmed(call, 0) && !this.#isBlocked;
  }

  /** Only the server knows the messages in flight of all gateways. */
  #askServer(nowMs: number): void {
    if (nowMs - this.#askedMs < VALID_MS) return;
    this.#askedMs = nowMs;
    this.#options.info().then(
      ({ num_pending, num_ack_pending, config }) => (this.#isBlocked = num_pending > 0 && num_ack_pending >= (config.max_ack_pending ?? 0)),
      () => {},
    );
  }
}
