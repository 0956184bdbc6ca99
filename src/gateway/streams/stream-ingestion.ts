import { type ApiError, apiErrorOf, ProtogateError, toError } from '../../common/errors.ts';
import { InFlight } from '../../common/in-flight.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { TaskQueue } from '../../common/task-queue.ts';
import { unlessAborted } from '../../common/waiting.ts';
import { STREAM_HEADER, storedCallId } from '../../member/cluster/index.ts';
import { type CallHeaders, type HeaderOptions, NO_HEADERS, noHeaders } from '../api/call-headers.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Clusters, Resolved } from '../api/clusters.ts';
import type { PartStatus } from '../api/readiness.ts';
import { CallPath, failure, OK } from '../calls/call-path.ts';
import type { Turns } from '../calls/turns.ts';
import { readMessageHeaders } from '../nats/call-headers.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import { isDeleteMarker } from '../nats/client/delete-marker.ts';
import { checkHeaderValue } from '../nats/client/header-decoder.ts';
import type { StreamInfo, StreamMessage } from '../nats/client/jetstream.ts';
import type { Message } from '../nats/client/message.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { TurnBatcher } from '../nats/turn-batcher.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import { CallMetrics } from '../telemetry/call-metrics.ts';
import { Acknowledger } from './acknowledger.ts';
import { MESSAGE_ID, messageIdOf } from './dead-letter.ts';
import { DeadLetterPublisher, type DeadLetterPublisherOptions } from './dead-letter-publisher.ts';
import { type DeliveryInfo, deliveryInfoReader } from './delivery-info.ts';
import { type Delivery, DeliveryScheduler } from './delivery-scheduler.ts';
import type { Durable, DurableOptions } from './durable-consumer.ts';
import { ExtraAttempts } from './extra-attempts.ts';
import type { Backlog } from './missing-subscribers.ts';
import { RecentSequences } from './recent-sequences.ts';
import { ReorderWindow } from './reorder-window.ts';
import { StreamConsumer, type StreamLease } from './stream-consumer.ts';
import type { StreamOutages } from './stream-outages.ts';

export interface StreamIngestionOptions extends DurableOptions, HeaderOptions, Pick<DeadLetterPublisherOptions, 'deadLetter'> {
  readonly connection: NatsConnection;
  readonly clusters: Pick<Clusters, 'resolve' | 'call' | 'hasConfirmed'>;
  /** Distributes messages with large bodies over turns of the event loop. */
  readonly turns: Turns;
  /** Converts a message to a call. @throws ProtogateError BAD_REQUEST */
  readonly callOf: (message: Message, headers: CallHeaders) => AnyCall;
  /** Checks the access rules. @default every call is allowed. @throws ProtogateError DENIED */
  readonly admit?: ((subject: string, call: AnyCall, resolved: Resolved) => void) | undefined;
  readonly outages: StreamOutages;
  /** Maximum attempts for one message. */
  readonly maxDeliver: number;
  /** If present, the stream is ordered: only the gateway with the lease pulls, and it handles the messages of one actor one after the other. */
  readonly lease?: StreamLease | undefined;
  /** Called before every start, after the dead-letter stream was checked. */
  readonly onStream?: ((stream: StreamInfo) => Promise<void>) | undefined;
  /** Delay before each retry. The last value is used for all further retries. */
  readonly backoffMs: readonly number[];
  readonly metrics?: CallMetrics;
  readonly logger: Logger;
}

/** Counters since the start. */
export interface IngestionCounts {
  /** Messages that the grain replied to and that were acknowledged. */
  readonly acked: number;
  /** Messages that were delivered again. */
  readonly redelivered: number;
  /** Failed attempts that are retried. */
  readonly retried: number;
  /** Messages stored in the dead-letter stream. */
  readonly deadLettered: number;
  /** Messages that could not be handled and were not stored, because of `deadLetter.drop`. */
  readonly givenUp: number;
  /** Messages in flight now. */
  readonly inFlight: number;
}

const NEW_DELIVERY = {
  key: undefined,
  call: undefined,
  failedMs: undefined,
  wasFree: false,
  mayHaveRecord: false,
  isScheduled: false,
  isActive: false,
  isStale: false,
  isStreamDeleted: false,
  isReleased: false,
  skipReason: undefined,
  retryTimer: undefined,
};
/**
 * Number of extensions during one ack wait. Because there is more than one extension, a single late extension does not cause a second
 * delivery.
 */
const EXTENSIONS_PER_ACK_WAIT = 3;
/** Maximum number of messages per turn of the event loop. Higher than for requests, because no client waits for a reply. */
const BATCH_SIZE = 64;
/** How often a message checks whether an outage has ended. */
const OUTAGE_RETRY_MS = 1000;
/**
 * When the gateway returns a message to the server, the server delivers it again after this delay. Without a delay, the server would send
 * it to the last pull request of this gateway, which the gateway no longer reads (seen with 2.9.10).
 */
const NAK_DELAY_MS = 500;
/** Number of handled messages to remember. A killed server loses the latest acknowledgements and delivers their messages again. */
const MAX_HANDLED = 10_000;
/** The errors of a call without a reply. */
const NO_REPLY: ReadonlySet<string> = new Set(['TIMEOUT', 'UNREACHABLE', 'SHED']);

/**
 * Calls an actor for every message of a durable consumer, at least once (docs/streams.md). A message is acknowledged when the grain has replied,
 * or when it is stored in the dead-letter stream.
 *
 * **Order in ordered streams.** Each key has at most one call in progress. A failed message is retried here, while later messages with the same key
 * wait. The server can deliver unacknowledged messages of an earlier gateway or connection again at any time, mixed with newer messages. Therefore,
 * after each start, messages are first collected until all unacknowledged messages have arrived. Then they are handled in stream order. The same
 * happens when a delivery is missing later.
 */
export class StreamIngestion {
  readonly #options: StreamIngestionOptions;
  readonly #consumer: StreamConsumer;
  readonly #path: CallPath;
  readonly #turnGroup: string;
  readonly #noHeaders: CallHeaders;
  readonly #infoOf: (message: StreamMessage) => DeliveryInfo;
  readonly #filter: SubjectPattern;
  readonly #batcher = new TurnBatcher<StreamMessage>((message) => this.#onMessage(message), BATCH_SIZE);
  /** Messages in flight, by sequence. */
  readonly #inFlight = new Map<number, Delivery>();
  /** Counts the entries of `#inFlight`, so that `drain` can wait for them. */
  readonly #unreleased = new InFlight();
  readonly #scheduler: DeliveryScheduler;
  readonly #handled = new RecentSequences(MAX_HANDLED);
  readonly #acknowledger: Acknowledger;
  /** Used in ordered streams only. */
  readonly #reorderWindow = new ReorderWindow(
    () => this.#hasAllOutstanding(),
    () => this.#scheduleInOrder(),
  );
  readonly #deadLetters: DeadLetterPublisher;
  readonly #extraAttempts: ExtraAttempts;
  /** One at a time, so that a crash is blamed on one message. `maxInFlight` limits the others. */
  readonly #recordedAttempts = new TaskQueue({ name: 'recorded attempts', maxRunning: 1, maxWaiting: Number.POSITIVE_INFINITY });
  readonly #counts = { acked: 0, redelivered: 0, retried: 0, deadLettered: 0, givenUp: 0 };
  #streamCreated = '';
  /** Maximum number of messages in flight, for all gateways. */
  #maxAckPending = 0;
  /** Key of the last message that got a reply. */
  #lastRepliedKey: string | undefined;
  /** Delivery sequence of the last message. At each start, that of the server. */
  #lastDelivery = 0;
  #ackWaitTimer: NodeJS.Timeout | undefined;
  #draining = false;
  /** In ms of `performance.now`. */
  #outageUntilMs = 0;

  constructor(options: StreamIngestionOptions) {
    const { connection, stream, durable, filter, maxInFlight, lease, contentType, deadLetter, clusters, onStream, logger } = options;
    this.#options = options;
    this.#turnGroup = `stream ${stream}`;
    this.#path = new CallPath({ origin: { door: 'stream' }, metrics: options.metrics ?? new CallMetrics(), kinds: clusters });
    this.#deadLetters = new DeadLetterPublisher({ stream, durable, deadLetter, logger });
    this.#extraAttempts = new ExtraAttempts({ ...options, call: (message, sequence) => this.#callLetter(message, sequence) });
    this.#acknowledger = new Acknowledger(connection, () => this.#inFlight.size > 0);
    this.#infoOf = deliveryInfoReader(stream, durable);
    this.#filter = SubjectPattern.parse(filter);
    this.#noHeaders = contentType === undefined ? NO_HEADERS : noHeaders(contentType);
    this.#scheduler = new DeliveryScheduler({
      ordered: lease !== undefined,
      canStart: () => !this.#draining && this.#hasLease && !this.#reorderWindow.isOpen,
      start: (delivery, call) => this.#start(delivery, call),
    });
    this.#consumer = new StreamConsumer({
      ...{ connection, stream, durable, filter, maxInFlight, lease, logger },
      check: async (found) => {
        await this.#deadLetters.prepare(found);
        await onStream?.(found);
      },
      onLeaseLost: () => this.#releaseWaiting(),
      onStart: (found) => this.#onConsumerStart(found),
      onMessage: (message) => this.#batcher.add(message),
    });
  }

  /** Starts to pull. Creates the durable and the dead-letter stream if necessary. See `StreamConsumer.start`. */
  start(): Promise<void> {
    return this.#consumer.start();
  }

  status(): PartStatus {
    if (this.#draining) return { ready: false, detail: `draining, ${this.#inFlight.size} messages in flight` };
    const status = this.#consumer.status();
    const { problem } = this.#deadLetters;
    const remedy =
      'if the dead-letter stream is full, raise its limits, or use protogate dlq replay or purge; otherwise check the permissions';
    return status.ready && problem !== undefined ? { ready: false, detail: problem, remedy } : status;
  }

  /** Whether a message has waited for the end of an outage in the last seconds. */
  get waitsInOutage(): boolean {
    return performance.now() < this.#outageUntilMs;
  }

  counts(): IngestionCounts {
    return { ...this.#counts, inFlight: this.#inFlight.size };
  }

  /** The current state of the durable on the server. Rejects when the server does not reply. */
  info(): ReturnType<StreamConsumer['info']> {
    return this.#consumer.info();
  }

  /** See `Backlog.peek`. */
  async peek(from: number): ReturnType<Backlog['peek']> {
    const { seq: sequence, subject, header: headers, data } = await this.#consumer.peek(from);
    try {
      return { sequence, call: this.#parseCall({ subject, headers, data }, sequence) };
    } catch {
      return { sequence, call: undefined };
    }
  }

  /** Stops pulling, returns waiting messages to the server, and waits for the calls in progress. The signal ends the wait. */
  async drain(signal?: AbortSignal): Promise<void> {
    const { lease } = this.#options;
    this.#draining = true;
    this.#deadLetters.stop();
    const extraAttempts = this.#extraAttempts.stop();
    await this.#consumer.stop();
    this.#batcher.flush();
    this.#reorderWindow.stop();
    for (const delivery of [...this.#inFlight.values()]) if (!delivery.isActive) this.#nak(delivery);
    await Promise.all([this.#unreleased.idle(signal), unlessAborted(extraAttempts, signal)]);
    clearInterval(this.#ackWaitTimer);
    this.#acknowledger.flush();
    await this.#options.connection.flush(signal);
    if (lease !== undefined) await unlessAborted(lease.release(), signal);
  }

  /** Forgets waiting messages. The server delivers them again, to this or another gateway. Calls in progress cannot be cancelled. */
  #releaseWaiting(): void {
    this.#batcher.flush();
    const deliveries = [...this.#inFlight.values()];
    // Mark all deliveries first. Otherwise the release of one delivery would start the next delivery with the same key.
    for (const delivery of deliveries) delivery.isStale = true;
    for (const delivery of deliveries) if (!delivery.isActive) this.#release(delivery);
  }

  #onConsumerStart({ stream, consumer, ackWaitMs }: Durable): void {
    this.#maxAckPending = consumer.config.max_ack_pending ?? this.#options.maxInFlight;
    if (String(stream.created) !== this.#streamCreated) this.#forgetStream();
    this.#streamCreated = String(stream.created);
    this.#acknowledger.sendPending();
    clearInterval(this.#ackWaitTimer);
    this.#ackWaitTimer = setInterval(() => this.#extendAckWait(), ackWaitMs / EXTENSIONS_PER_ACK_WAIT);
    this.#lastDelivery = consumer.delivered.consumer_seq;
    if (this.#options.lease !== undefined) this.#reorderWindow.open();
  }

  /** Removes everything stored about the messages of a deleted stream. In the recreated stream, the sequences start at 1 again. */
  #forgetStream(): void {
    this.#releaseWaiting();
    for (const delivery of this.#inFlight.values()) {
      delivery.isStreamDeleted = true;
      this.#unreleased.end();
    }
    this.#inFlight.clear();
    this.#acknowledger.discardPending();
  }

  #onMessage(message: StreamMessage): void {
    const { streamSequence: sequence, deliverySequence, deliveryCount, timestampNanos } = this.#infoOf(message);
    const isNext = deliverySequence === this.#lastDelivery + 1;
    this.#lastDelivery = deliverySequence;
    // A delivery is missing: the server sent that message to a frozen gateway whose pull request was still open. The server will deliver
    // the missing message again, after newer messages.
    if (!isNext && this.#options.lease?.held) this.#reorderWindow.open();
    if (deliveryCount > 1) this.#counts.redelivered++;
    const isWanted = this.#filter.matches(message.subject) && !isDeleteMarker(message);
    if (!isWanted || this.#handled.has(sequence, timestampNanos)) {
      this.#acknowledger.ack(message);
      return;
    }
    // Ignore a second delivery of a message in flight. It happens when the ack wait was extended too late.
    if (this.#inFlight.has(sequence)) return;
    const attempts = this.#options.lease === undefined ? deliveryCount - 1 : 0;
    const isReplayed = message.headers?.has(MESSAGE_ID) === true;
    const delivery = { message, sequence, timestampNanos, attempts, mayBeApplied: deliveryCount > 1 || isReplayed, ...NEW_DELIVERY };
    this.#inFlight.set(sequence, delivery);
    this.#unreleased.begin();
    if (this.#draining) this.#nak(delivery);
    else if (!this.#reorderWindow.isOpen) this.#schedule(delivery);
  }

  /** True when every unacknowledged message of the durable is in flight here. */
  async #hasAllOutstanding(): Promise<boolean> {
    const before = [...this.#inFlight.values()].filter(({ isStale }) => !isStale);
    const outstanding = await this.#consumer.info().then(
      (info) => info.num_ack_pending,
      () => Number.POSITIVE_INFINITY,
    );
    // Count only messages that were in flight both before and after the request: only these were certainly unacknowledged when the server
    // counted.
    return outstanding <= before.filter(({ sequence }) => this.#inFlight.has(sequence)).length;
  }

  #scheduleInOrder(): void {
    const collected = [...this.#inFlight.values()].filter(({ isScheduled }) => !isScheduled);
    for (const delivery of collected.sort((a, b) => a.sequence - b.sequence)) this.#schedule(delivery);
    // This also starts deliveries that were scheduled earlier and became the first of their key while the window was open.
    this.#scheduler.startHeads();
  }

  #schedule(delivery: Delivery): void {
    delivery.isScheduled = true;
    let call: AnyCall;
    try {
      call = this.#parseCall(delivery.message, delivery.sequence, delivery.timestampNanos);
    } catch (thrown) {
      void this.#deadLetter(delivery, apiErrorOf(thrown));
      return;
    }
    this.#scheduler.add(delivery, call);
  }

  /** @param timestampNanos not needed for a dead letter, which has its id, and for a call that is not sent */
  #parseCall(message: Message, sequence: number, timestampNanos = 0): AnyCall {
    const { clusters, callOf, admit, stream, durable } = this.#options;
    const headers = message.headers ? readMessageHeaders(message.headers, this.#options, true) : this.#noHeaders;
    const id = messageIdOf(message.headers, stream, sequence, timestampNanos);
    checkHeaderValue(message.headers, 'Nats-Msg-Id', id);
    // A message from another gateway has headers with these names too.
    const passedOn = Object.assign({}, headers.passedOn, { 'Nats-Msg-Id': id, [STREAM_HEADER]: stream });
    // Names of streams and consumers have no spaces.
    const call = {
      ignoresReply: true,
      callId: storedCallId(`stream ${stream} ${durable} ${id}`),
      ...callOf(message, { ...headers, passedOn }),
    };
    try {
      admit?.(message.subject, call, clusters.resolve('kind' in call ? call : {}));
    } catch (thrown) {
      // A denied message must not wait in the queue of its actor, where it would keep other messages out. Any other message must, to keep
      // its place in the order. Each attempt checks the rules again.
      if (apiErrorOf(thrown).code === 'DENIED') throw thrown;
    }
    return call;
  }

  #start(delivery: Delivery, call: AnyCall): void {
    const { outages, maxDeliver, deadLetter } = this.#options;
    const { message, skipReason, mayBeApplied, wasFree } = delivery;
    if (skipReason !== undefined) return void this.#deadLetter(delivery, skipReason);
    delivery.isActive = true;
    const outage = outages.of(call);
    // `info` is parsed for every read.
    const mayCrash = mayBeApplied && !wasFree && deadLetter !== 'drop' && message.info.deliveryCount > maxDeliver;
    if (outage !== undefined) this.#afterCall(delivery, () => this.#wait(delivery, outage));
    else if (mayCrash) void this.#recordedAttempts.run(() => this.#attemptWithRecord(delivery, call));
    else void this.#attempt(delivery, call);
  }

  #attempt(delivery: Delivery, call: AnyCall): Promise<unknown> {
    const startedMs = performance.now();
    delivery.attempts++;
    const onReply = () => {
      this.#lastRepliedKey = delivery.key;
      this.#options.outages.onConfirmed(call);
      this.#scheduler.onCallEnded(delivery);
      this.#complete(delivery, 'acked');
    };
    const onError = (thrown: unknown) => this.#afterCall(delivery, () => this.#onFailure(delivery, call, thrown, startedMs));
    return this.#call(delivery.message.subject, call, onReply, onError);
  }

  /** A call can end at once. The scheduler must first finish starting it. */
  #afterCall(delivery: Delivery, next: () => unknown): void {
    queueMicrotask(() => {
      this.#scheduler.onCallEnded(delivery);
      next();
    });
  }

  #call(subject: string, call: AnyCall, onReply: () => void, onError?: (thrown: unknown) => void): Promise<Outcome> {
    const { clusters, admit, turns } = this.#options;
    return this.#path.run({
      source: subject,
      read: () => call,
      admit: (resolved) => admit?.(subject, call, resolved),
      send: (resolved) => turns.run(this.#turnGroup, call.body.length, () => clusters.call(call, resolved)),
      reply: () => {
        onReply();
        return OK;
      },
      fail: (thrown) => {
        onError?.(thrown);
        return failure(thrown);
      },
    });
  }

  async #onFailure(delivery: Delivery, call: AnyCall, thrown: unknown, startedMs: number): Promise<void> {
    const { outages, maxDeliver, lease, clusters } = this.#options;
    const error = apiErrorOf(thrown);
    const failedMs = performance.now();
    const previousMs = delivery.failedMs ?? failedMs;
    delivery.failedMs = failedMs;
    delivery.isActive = false;
    delivery.mayBeApplied ||= error.outcome !== 'not-applied';
    if (!this.#canRetry(delivery)) return this.#nak(delivery);
    delivery.wasFree = outages.explains(error, call, previousMs);
    if (delivery.wasFree) {
      delivery.attempts--;
      return this.#wait(delivery, error.message);
    }
    // During an outage, an actor can fail with any error.
    const canHelp = !isPermanent(error) || outages.of(call) !== undefined;
    if (canHelp && delivery.attempts < maxDeliver) return this.#retry(delivery, error, thrown);
    // In an ordered stream, an extra attempt could come after later messages of the actor.
    const isSilent = lease === undefined && 'kind' in call && NO_REPLY.has(error.code) && !clusters.hasConfirmed(call, startedMs);
    // The outcome in a letter cannot change when its extra attempt fails.
    delivery.mayBeApplied ||= isSilent;
    const sequence = await this.#deadLetter(delivery, error);
    if (isSilent && sequence !== undefined) this.#extraAttempts.add(call, sequence, failedMs);
  }

  /** Keeps a message during an outage. */
  #wait(delivery: Delivery, cause: string): void {
    const { stream, durable, logger } = this.#options;
    delivery.isActive = false;
    this.#outageUntilMs = performance.now() + 3 * OUTAGE_RETRY_MS;
    limited(logger, `ingestion ${stream} ${durable}`, 'outage')?.warn({ stream }, `messages wait: ${cause}`);
    if (this.#canRetry(delivery)) this.#scheduler.retryAfter(delivery, OUTAGE_RETRY_MS);
    else this.#nak(delivery);
  }

  #retry(delivery: Delivery, { code, message }: ApiError, thrown: unknown): void {
    const { backoffMs, stream, lease } = this.#options;
    const { sequence, attempts } = delivery;
    this.#counts.retried++;
    const cause = code === 'INTERNAL' ? { err: toError(thrown) } : undefined;
    const fields = { stream, subject: delivery.message.subject, sequence, code, attempts, ...cause };
    limited(this.#options.logger, `ingestion ${this.#options.stream} ${this.#options.durable}`, code)?.warn(
      fields,
      `a message could not be handled: ${message}; retrying`,
    );
    const delayMs = backoffMs[Math.min(attempts, backoffMs.length) - 1] ?? 0;
    if (lease !== undefined) this.#scheduler.retryAfter(delivery, delayMs);
    else {
      // In an unordered stream, any gateway can retry the message.
      this.#acknowledger.nak(delivery.message, delayMs);
      this.#release(delivery);
    }
  }

  /** Resolves with the sequence of the dead letter, if it is new. Never rejects. */
  async #deadLetter(delivery: Delivery, error: ApiError): Promise<number | undefined> {
    delivery.isActive = true;
    const { message, attempts, mayBeApplied } = delivery;
    const outcome = mayBeApplied ? 'unknown' : 'not-applied';
    const stored = await this.#deadLetters.publish(message, { error, outcome, attempts }, () => this.#canRetry(delivery));
    if (stored === undefined) return void this.#nak(delivery);
    if (stored === 'dropped') return void this.#complete(delivery, 'givenUp');
    if (attempts > 0) this.#skipWaiting(delivery, error);
    this.#complete(delivery, 'deadLettered');
    return stored.duplicate ? undefined : stored.seq;
  }

  /**
   * If a message crashes the gateway, the server delivers it again after each restart. But it also counts the deliveries that a gateway has
   * returned when it drained. A record that outlives the process shows the difference.
   */
  async #attemptWithRecord(delivery: Delivery, call: AnyCall): Promise<void> {
    const { message } = delivery;
    // The delivery can have waited for many others.
    const outage = this.#options.outages.of(call);
    if (outage !== undefined) return this.#afterCall(delivery, () => this.#wait(delivery, outage));
    if (!this.#canRetry(delivery)) return this.#afterCall(delivery, () => this.#nak(delivery));
    this.#unreleased.begin();
    const isFirst = await this.#deadLetters.beginAttempt(message).then((isNew) => isNew || delivery.mayHaveRecord, toError);
    delivery.mayHaveRecord = true;
    if (isFirst === true && this.#canRetry(delivery)) await this.#attempt(delivery, call);
    else {
      this.#scheduler.onCallEnded(delivery);
      const text = `the message was delivered ${message.info.deliveryCount} times, and its last attempt never ended; it may crash the gateway`;
      if (isFirst === true) this.#nak(delivery);
      else if (isFirst === false) await this.#deadLetter(delivery, new ProtogateError('INTERNAL', text) as ApiError);
      else this.#wait(delivery, `the dead-letter stream cannot record an attempt: ${isFirst.message}`);
    }
    await this.#deadLetters.endAttempt(message);
    this.#unreleased.end();
  }

  /** Resolves with true if the actor has confirmed the message of a dead letter. */
  async #callLetter(message: Message, sequence: number): Promise<boolean> {
    const { code } = await this.#call(message.subject, this.#parseCall(message, sequence), () => this.#counts.acked++);
    return code === 'OK';
  }

  /**
   * If an actor does not reply, dead-letters its waiting messages without a call. Otherwise the gateway would wait for the timeout of each
   * message, and the messages of all actors would be delayed for hours. This is done only if other actors reply, and if the messages of
   * this actor fill more than half of the in-flight limit.
   */
  #skipWaiting({ key }: Delivery, { code, message }: ApiError): void {
    if (key === undefined || (code !== 'TIMEOUT' && code !== 'UNREACHABLE')) return;
    const waiting = this.#scheduler.withKey(key);
    if (waiting.length * 2 <= this.#maxAckPending || this.#lastRepliedKey === undefined || this.#lastRepliedKey === key) return;
    const reason = new ProtogateError(code, `not tried: the message before it got no reply (${message})`) as ApiError;
    for (const delivery of waiting) delivery.skipReason = reason;
  }

  #complete(delivery: Delivery, outcome: 'acked' | 'deadLettered' | 'givenUp'): void {
    // Remember the message even without the lease. This gateway can acquire the lease again and get the message a second time.
    this.#handled.add(delivery.sequence, delivery.timestampNanos);
    // Without the lease, do not acknowledge: another gateway may have the message, and acknowledges it itself.
    if (this.#hasLease && !delivery.isStreamDeleted) {
      this.#counts[outcome]++;
      if (outcome === 'acked') this.#acknowledger.ack(delivery.message);
      else this.#acknowledger.term(delivery.message);
    }
    this.#release(delivery);
  }

  /** Returns the message to the server. Without the lease, the server delivers it again after the ack wait. */
  #nak(delivery: Delivery): void {
    if (this.#hasLease && !delivery.isStreamDeleted) this.#acknowledger.nak(delivery.message, NAK_DELAY_MS);
    this.#release(delivery);
  }

  /** Removes a message that is no longer in flight. The next message with the same key can start then. */
  #release(delivery: Delivery): void {
    if (!delivery.isStreamDeleted && this.#inFlight.delete(delivery.sequence)) this.#unreleased.end();
    this.#scheduler.remove(delivery);
  }

  /** False if the message must go back to the server. */
  #canRetry({ isStale }: Delivery): boolean {
    return !this.#draining && this.#hasLease && !isStale;
  }

  /** Always true in an unordered stream. */
  get #hasLease(): boolean {
    return this.#options.lease?.held ?? true;
  }

  /** Extends the ack wait, so that the server does not deliver the messages in flight again. */
  #extendAckWait(): void {
    if (!this.#hasLease) return;
    for (const { message } of this.#inFlight.values()) this.#acknowledger.inProgress(message);
  }
}

/** True when a retry cannot help. Internal errors are retried, so that no message is lost because of a temporary defect. */
function isPermanent({ retryable, code }: ApiError): boolean {
  return !retryable && code !== 'INTERNAL';
}
