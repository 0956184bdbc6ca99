import { toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { formatDuration } from '../../common/units.ts';
import { pause } from '../../common/waiting.ts';
import { type DependencyStatus, dependencyStatus, type PartStatus } from '../api/readiness.ts';
import type { LimitsConfig, StreamConfig } from '../config/index.ts';
import type { ConsumerInfo } from '../nats/client/jetstream.ts';

/** Pause between two requests for the state of the durable, in ms. */
const INTERVAL_MS = 2000;
/** A stream may make no progress for the deadline of one call and this time, in ms. It covers the pauses above, and a retry. */
const GRACE_MS = 10_000;
/** Number of retries whose backoff is not a stall. With a large `maxDeliver`, a message could otherwise fail for days without an alert. */
const MAX_RETRIES = 10;
const REMEDY = 'remove the cause that the log names in "messages wait" or "could not be handled"; the stream then continues automatically';

interface Ingestion {
  readonly waitsInOutage: boolean;
  status(): PartStatus;
  info(): Promise<ConsumerInfo>;
}

/**
 * Finds a stream whose messages wait, while none of them ends. It asks the server. So it also works in gateways that do not have
 * the lease or do not pull.
 */
export class StreamProgress {
  readonly #name: string;
  readonly #ingestion: Ingestion;
  readonly #limitMs: number;
  /** How long the backoff can delay one message in total. */
  readonly #backoffMs: number;
  readonly #logger: Logger;
  #last: ConsumerInfo | undefined;
  /** When the stream was last seen idle or with progress. */
  #healthyMs: number | undefined;
  /** Like `#healthyMs`, or when all waiting messages could last be in their backoff. */
  #explainedMs = 0;
  #problem: string | undefined;

  constructor({ stream, durable, route, backoff, maxDeliver }: StreamConfig, ingestion: Ingestion, limits: LimitsConfig, logger: Logger) {
    this.#name = `${stream}/${durable}`;
    this.#ingestion = ingestion;
    this.#limitMs = Math.min(route.timeout ?? limits.requestTimeout, limits.maxTimeout) + GRACE_MS;
    const delays = Array.from({ length: Math.min(maxDeliver - 1, MAX_RETRIES) }, (_, retry) => backoff[retry] ?? backoff.at(-1) ?? 0);
    this.#backoffMs = delays.reduce((sum, delay) => sum + delay, 0);
    this.#logger = logger.child({ stream, durable });
  }

  status(): DependencyStatus {
    const own = this.#ingestion.status();
    const { detail, remedy } = own.ready ? { detail: this.#problem, remedy: this.#problem && REMEDY } : own;
    return dependencyStatus({ type: 'stream', name: this.#name, ...(remedy && { remedy }) }, detail);
  }

  /** Resolves when the signal is aborted. Never rejects. */
  async watch(signal: AbortSignal): Promise<void> {
    while (await pause(INTERVAL_MS, signal, { ref: false })) await this.sample(performance.now());
  }

  /** Asks the server once. Never rejects. */
  async sample(nowMs: number): Promise<void> {
    const info = await this.#ingestion.info().catch(toError);
    this.#healthyMs ??= nowMs;
    if (!(info instanceof Error)) {
      if (waitingIn(info) === 0 || (this.#last !== undefined && hasProgressed(this.#last, info))) this.#healthyMs = nowMs;
      if (!this.#ingestion.waitsInOutage && canBeInBackoff(this.#last ?? info, info)) this.#explainedMs = nowMs;
      this.#last = info;
    }
    const sinceMs = Math.min(Math.max(this.#healthyMs, this.#explainedMs), this.#healthyMs + this.#backoffMs);
    const problem = nowMs - sinceMs > this.#limitMs ? this.#describe(info) : undefined;
    if (problem !== undefined && this.#problem === undefined && this.#ingestion.status().ready)
      this.#logger.warn({}, `stream ${this.#name}: ${problem}`);
    this.#problem = problem;
  }

  #describe(info: ConsumerInfo | Error): string {
    if (info instanceof Error) return `the server does not report the progress: ${info.message}`;
    const count = waitingIn(info);
    return `no progress for more than ${formatDuration(this.#limitMs)}, and ${count} ${count === 1 ? 'message waits' : 'messages wait'}`;
  }
}

function waitingIn({ num_pending, num_ack_pending }: ConsumerInfo): number {
  return num_pending + num_ack_pending;
}

/** The server does not say which messages are in their backoff. It can be all, if each was delivered and none is new. */
function canBeInBackoff(before: ConsumerInfo, { num_pending, num_ack_pending }: ConsumerInfo): boolean {
  return num_pending === 0 && num_ack_pending <= before.num_ack_pending;
}

/** Whether a message has ended. The server does not count acknowledgements, and one waiting message keeps the ack floor where it is. */
function hasProgressed(before: ConsumerInfo, after: ConsumerInfo): boolean {
  if (after.ack_floor.consumer_seq !== before.ack_floor.consumer_seq || after.num_ack_pending < before.num_ack_pending) return true;
  // A redelivery increases only the first number, and a message outside of the filter only the second.
  const hasNew = after.delivered.consumer_seq > before.delivered.consumer_seq && after.delivered.stream_seq > before.delivered.stream_seq;
  return hasNew && after.num_ack_pending === before.num_ack_pending;
}
