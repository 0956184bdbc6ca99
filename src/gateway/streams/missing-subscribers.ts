import type { AnyCall, GrainCall } from '../api/cluster-client.ts';
import type { Clusters } from '../api/clusters.ts';
import type { ConsumerInfo } from '../nats/client/jetstream.ts';

/** How long it is known that the program is down, or that the stream is blocked, in ms. Waiting messages are tried more often. */
const VALID_MS = 3000;

/** Maximum messages to read in one look at the backlog. */
const MAX_READS = 1000;

/** The messages that the server has not delivered yet. Both methods reject when it does not reply. */
export interface Backlog {
  info(): Promise<ConsumerInfo>;
  /** Reads the first message from this sequence on. Rejects if there is none. `call` is undefined if the message is invalid. */
  peek(sequence: number): Promise<{ readonly sequence: number; readonly call: AnyCall | undefined }>;
}

export interface MissingSubscribersOptions {
  readonly clusters: Pick<Clusters, 'hasConfirmed' | 'resolve'>;
  /** Whether the route names the kind and the method. */
  readonly isFixed: boolean;
  readonly backlog: Backlog;
}

/**
 * Decides whether a request without a subscriber means that its program is down. The server reports only one subject, and a message can choose
 * a method for which the program never subscribes. NATS cannot be asked about another subject without sending a request to the program.
 */
export class MissingSubscribers {
  readonly #options: MissingSubscribersOptions;
  /** The methods that have had a subscriber. */
  readonly #confirmed = new Set<string>();
  /** The methods that have had none. */
  readonly #missing = new Set<string>();
  /** When a confirmed method last had none. All times are in ms of `performance.now`. */
  #downMs = Number.NEGATIVE_INFINITY;
  #nextLookMs: number | undefined;
  /** The backlog before this sequence has only missing methods. */
  #nextSequence = 0;
  #isBlocked = false;

  constructor(options: MissingSubscribersOptions) {
    this.#options = options;
  }

  onConfirmed(call: GrainCall): void {
    if (!this.#options.isFixed) this.#confirmed.add(keyOf(call));
  }

  /** @param sinceMs when the previous attempt failed */
  isDown(call: GrainCall, sinceMs: number): boolean {
    const { clusters, isFixed } = this.#options;
    const nowMs = performance.now();
    if (clusters.hasConfirmed(call, sinceMs)) return false;
    if (isFixed || this.#confirmed.has(keyOf(call))) this.#downMs = nowMs;
    if (nowMs - this.#downMs < VALID_MS) return true;
    if (clusters.hasConfirmed(call, 0)) return false;
    // A program that has never replied has probably not started. Its messages wait, unless they keep a call of another method out.
    this.#missing.add(keyOf(call));
    // Before the first look, all messages in flight must have had an attempt.
    this.#nextLookMs ??= nowMs + VALID_MS;
    if (nowMs >= this.#nextLookMs) void this.#look();
    return !this.#isBlocked;
  }

  /** Never rejects. */
  async #look(): Promise<void> {
    this.#nextLookMs = Number.POSITIVE_INFINITY;
    this.#isBlocked = await this.#keepsOthersOut().catch(() => false);
    this.#nextLookMs = performance.now() + VALID_MS;
  }

  /** Only the server knows the messages in flight of all gateways. */
  async #keepsOthersOut(): Promise<boolean> {
    const { backlog, clusters } = this.#options;
    const { num_pending, num_ack_pending, config, delivered } = await backlog.info();
    const isFull = num_pending > 0 && num_ack_pending >= (config.max_ack_pending ?? 0);
    this.#nextSequence = isFull ? Math.max(this.#nextSequence, delivered.stream_seq + 1) : 0;
    for (let reads = 0; isFull && reads < MAX_READS; reads++) {
      const { sequence, call } = await backlog.peek(this.#nextSequence);
      if (call !== undefined && 'kind' in call && clusters.resolve(call).method !== undefined && !this.#missing.has(keyOf(call)))
        return true;
      this.#nextSequence = sequence + 1;
    }
    return false;
  }
}

function keyOf({ kind, method }: GrainCall): string {
  return `${kind} ${method}`;
}
