import { API_ERRORS, type ApiError, type ApiErrorCode, apiErrorOf, ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { type LimitedLogger, limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { unlessAborted } from '../../common/waiting.ts';
import type { Admission } from '../api/admission.ts';
import type { CallCapacity, Permit } from '../api/call-capacity.ts';
import { type CallHeaders, NO_HEADERS, noHeaders } from '../api/call-headers.ts';
import type { AnyCall, ClusterClient, ContentType, GrainReply } from '../api/cluster-client.ts';
import { grainMetadata, grainReason } from '../api/grain-reason.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { Turns } from '../api/turns.ts';
import { readMessageHeaders } from '../nats/call-headers.ts';
import type { NatsConnection, PublishResult } from '../nats/client/connection.ts';
import { createHeaders, encodeOnce, type Headers, type Message, sizeOf } from '../nats/client/message.ts';
import { printable } from '../nats/printable.ts';
import { ReplySubjects } from '../nats/reply-subjects.ts';
import { TurnBatcher } from '../nats/turn-batcher.ts';
import type { OutcomeCode } from '../telemetry/call-counts.ts';
import { ApiMetrics } from '../telemetry/metrics.ts';
import { ObservedCall } from '../telemetry/observed-call.ts';
import { EndpointCounters } from './endpoint-counters.ts';
import { LargeMessages } from './large-messages.ts';
import { ReplyHeaders, replyHeaders } from './reply-headers.ts';
import type { EndpointStats } from './service.ts';

/** Converts a message to a call. @throws ProtogateError BAD_REQUEST */
export type CallOf = (message: Message, headers: CallHeaders) => AnyCall;

export interface RequestBridgeOptions {
  readonly connection: NatsConnection;
  readonly clusters: Pick<ClusterClient, 'call' | 'tell' | 'kindNamed'>;
  /** Subject to subscribe to. Wildcards are allowed. */
  readonly subject: string;
  readonly callOf: CallOf;
  /** Allowed reply subjects. @default those of a gateway without routes */
  readonly replies?: Pick<ReplySubjects, 'allows'>;
  /** Whether callers get errors. Without them, a failed call ends with the timeout of the caller. @default true */
  readonly errorReplies?: boolean | undefined;
  /** Format of all bodies. @default the `Content-Type` header */
  readonly contentType?: ContentType | undefined;
  /** Checks the access rules. @default every call is allowed. @throws ProtogateError DENIED */
  readonly admit?: ((call: AnyCall, message: Message) => void) | undefined;
  /** Limits the calls in flight, for all bridges together. */
  readonly capacity: CallCapacity;
  /** An additional limit for this bridge only. */
  readonly admission?: Admission;
  /** Distributes large messages over turns of the event loop. */
  readonly turns: Turns;
  /** Messages with the same key stay in order. @default all messages have the same key */
  readonly keyOf?: (message: Message) => string;
  /** Large messages of different groups take turns. @default all messages are in one group */
  readonly groupOf?: (message: Message) => string;
  /** Name of the endpoint in the micro service. */
  readonly endpoint: string;
  /** Returns the counters for the calls of a hosted kind. @default the counters of this endpoint */
  readonly countersOf?: (kind: string) => EndpointCounters;
  /** Queue group: only one gateway of the group handles a request. @default protogate */
  readonly queue?: string;
  /** Messages with larger headers and bodies are rejected with TOO_LARGE. @default 1 MiB */
  readonly maxPayloadBytes?: number;
  readonly metrics?: ApiMetrics;
  readonly logger: Logger;
  /** A monotonic clock in ms. @default performance.now */
  readonly now?: () => number;
}

/** Counters since the start. */
export interface RequestBridgeCounts {
  readonly requests: number;
  readonly errors: number;
  /** Calls in flight now. */
  readonly inFlight: number;
  /** Replies that could not be sent: see `PublishResult`. */
  readonly droppedReplies: number;
}

/** A call in flight. It has no reference to the message, so that the memory of the body can be freed before the reply arrives. */
interface PendingCall {
  readonly subject: string;
  /** Undefined when no reply is expected or allowed. */
  replySubject: string | undefined;
  headers: CallHeaders;
  readonly startedMs: number;
  /** Full name of a hosted kind. Empty until it is known. */
  kind: string;
  /** Undefined until the message was read. */
  observed: ObservedCall | undefined;
  counters: EndpointCounters;
  /** Undefined when the call was not admitted. */
  permit: Permit | undefined;
  /** Undefined after a successful call without a reply. */
  outcome: GrainReply | { readonly thrown: unknown } | undefined;
  /** The error text sent to the caller. */
  error: string | undefined;
}

/** Maximum length of an error text in the statistics, in characters. */
const MAX_TEXT = 1000;
/** Cost of each byte of the headers of a waiting message. To read 8 MiB of headers takes about a second. */
const HEADER_COST = 8;
const UTF8 = new TextEncoder();
const OVERLOADED = apiErrorOf(new ProtogateError('SHED', 'the gateway receives more messages than it can read; try again later'));
const OVERLOADED_REPLY = errorReply(OVERLOADED);
encodeOnce(OVERLOADED_REPLY.headers);

/**
 * Forwards the messages of one subject to the actors and sends the replies (docs/nats.md). The subject is `grain.>` or the subject of a route.
 * A request gets exactly one reply, a plain publish gets no reply. Errors of a call are sent as a reply and logged, never thrown.
 */
export class RequestBridge {
  readonly #options: RequestBridgeOptions;
  readonly #connection: NatsConnection;
  readonly #clusters: RequestBridgeOptions['clusters'];
  readonly #queue: string;
  readonly #replySubjects: Pick<ReplySubjects, 'allows'>;
  readonly #errorReplies: boolean;
  readonly #maxPayloadBytes: number;
  readonly #capacity: CallCapacity;
  readonly #admission: Admission | undefined;
  readonly #largeMessages: LargeMessages;
  readonly #batcher: TurnBatcher<Message>;
  readonly #noHeaders: CallHeaders;
  readonly #replyHeaders = new ReplyHeaders();
  /** Used for calls without counters from `countersOf`. */
  readonly #counters = new EndpointCounters();
  readonly #metrics: ApiMetrics;
  readonly #now: () => number;
  #unsubscribe: (() => Promise<void>) | undefined;
  #draining = false;
  #onIdle: (() => void) | undefined;
  /** Calls that ended in this turn of the event loop. They still count as in flight. */
  #queuedReplies: PendingCall[] = [];
  #inFlight = 0;
  #requests = 0;
  #errors = 0;
  #droppedReplies = 0;

  constructor(options: RequestBridgeOptions) {
    this.#options = options;
    this.#connection = options.connection;
    this.#clusters = options.clusters;
    this.#queue = options.queue ?? 'protogate';
    this.#replySubjects = options.replies ?? new ReplySubjects();
    this.#errorReplies = options.errorReplies ?? true;
    this.#maxPayloadBytes = options.maxPayloadBytes ?? 1024 * 1024;
    this.#capacity = options.capacity;
    this.#admission = options.admission;
    this.#noHeaders = options.contentType === undefined ? NO_HEADERS : noHeaders(options.contentType);
    this.#now = options.now ?? (() => performance.now());
    this.#metrics = options.metrics ?? new ApiMetrics();
    this.#largeMessages = new LargeMessages({
      turns: options.turns,
      keyOf: options.keyOf ?? (() => ''),
      groupOf: options.groupOf ?? (() => options.subject),
      hasRoom: (message) => this.#hasRoom(message),
      handle: (message) => this.#onMessage(message),
      reject: (message) => this.#onMessage(message, new ProtogateError('SHED', 'too many large messages are waiting; try again later')),
    });
    this.#batcher = new TurnBatcher((message) => this.#largeMessages.add(message), undefined, costOf);
  }

  /** Subscribes now and again after each reconnect. */
  start(): void {
    this.#unsubscribe ??= this.#connection.subscribe(this.#options.subject, (message) => this.#onReceived(message), {
      queue: this.#queue,
    });
  }

  /** Ready when connected, subscribed and not draining. */
  status(): PartStatus {
    if (this.#draining) return { ready: false, detail: `draining, ${this.#inFlight} calls in flight` };
    return this.#unsubscribe ? this.#connection.status() : { ready: false, detail: 'not started' };
  }

  counts(): RequestBridgeCounts {
    return { requests: this.#requests, errors: this.#errors, inFlight: this.#inFlight, droppedReplies: this.#droppedReplies };
  }

  /** The statistics of this endpoint. Calls with counters from `countersOf` are not included. */
  stats(metadata: EndpointStats['metadata'] = {}): EndpointStats {
    const { endpoint, subject } = this.#options;
    return { name: endpoint, subject, queue: this.#queue, metadata, ...this.#counters.stats };
  }

  /** See `EndpointCounters.results`. */
  get results(): EndpointCounters['results'] {
    return this.#counters.results;
  }

  /** Accepts no more calls, waits for the calls in flight and flushes their replies. The signal ends the wait. */
  async drain(signal?: AbortSignal): Promise<void> {
    this.#draining = true;
    await unlessAborted(this.#finish(), signal);
    await this.#connection.flush(signal);
  }

  async #finish(): Promise<void> {
    await this.#unsubscribe?.();
    await this.#batcher.idle();
    await this.#largeMessages.idle();
    if (this.#inFlight === 0) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  /** Whether the message would be accepted now. Returns false if the message would fail with SHED. */
  #hasRoom(message: Message): boolean {
    const { callOf, contentType, keyOf } = this.#options;
    if (this.#admission?.hasRoom === false) return false;
    // Without keys, the messages for all actors are in one queue, and one hanging actor must not block it.
    if (keyOf === undefined) return true;
    try {
      const call = callOf(message, message.headers ? readMessageHeaders(message.headers, contentType) : this.#noHeaders);
      return this.#capacity.hasRoom(this.#kindOf(call), call);
    } catch {
      return true;
    }
  }

  #onReceived(message: Message): void {
    if (this.#batcher.isFull) this.#rejectUnread(message);
    else this.#batcher.add(message);
  }

  /** Rejects a message at the lowest cost. To read and reject each message separately, this process would need all of its time. */
  #rejectUnread({ subject, reply }: Message): void {
    this.#requests++;
    this.#errors++;
    const startedMs = this.#now();
    this.#counters.add(0, 'SHED', `SHED: ${OVERLOADED.message}`);
    const isLost = !reply || !this.#replySubjects.allows(reply);
    const event = isLost ? 'a message over NATS was lost' : 'rejected calls over NATS';
    this.#limited('overload', event)?.warn({ subject }, `${event}: ${OVERLOADED.message}`);
    if (!isLost && this.#errorReplies) this.#connection.publish(reply, OVERLOADED_REPLY.body, OVERLOADED_REPLY.headers);
    this.#metrics.begin('nats', '', startedMs)('SHED', startedMs, isLost);
  }

  /** @param rejection if defined, reply with this error and do not call the actor */
  #onMessage(message: Message, rejection?: ProtogateError): void {
    this.#requests++;
    const pending: PendingCall = {
      subject: message.subject,
      replySubject: undefined,
      headers: this.#noHeaders,
      startedMs: this.#now(),
      kind: '',
      observed: undefined,
      counters: this.#counters,
      permit: undefined,
      outcome: undefined,
      error: undefined,
    };
    try {
      pending.replySubject = this.#replySubjectOf(message);
      if (rejection) throw rejection;
      this.#admission?.acquire();
    } catch (thrown) {
      this.#record(pending, this.#fail(pending, thrown));
      return;
    }
    this.#inFlight++;
    let outcome: Promise<GrainReply | undefined>;
    try {
      outcome = this.#call(pending, message);
    } catch (thrown) {
      this.#complete(pending, this.#fail(pending, thrown));
      return;
    }
    outcome.then(
      (reply) => this.#queueReply(pending, reply),
      (thrown: unknown) => this.#queueReply(pending, { thrown }),
    );
  }

  /**
   * Undefined when no reply is expected. Messages of a push consumer get no reply, because a message on their reply subject would acknowledge them.
   *
   * @throws ProtogateError DENIED when the reply subject is not allowed. The actor must not be called then
   */
  #replySubjectOf({ reply }: Message): string | undefined {
    if (!reply || reply.startsWith('$JS.ACK.')) return undefined;
    if (this.#replySubjects.allows(reply)) return reply;
    throw new ProtogateError('DENIED', `the reply subject ${reply} is not allowed (nats.inboxPrefixes); the caller gets no reply`);
  }

  /**
   * Sends the reply in the check phase of the event loop, together with all other replies of this turn. If each reply were published immediately,
   * the client library would need a separate write for the replies of each gRPC frame.
   */
  #queueReply(pending: PendingCall, outcome: PendingCall['outcome']): void {
    pending.outcome = outcome;
    if (this.#queuedReplies.push(pending) === 1) setImmediate(this.#flushReplies);
  }

  readonly #flushReplies = (): void => {
    const queued = this.#queuedReplies;
    this.#queuedReplies = [];
    for (const pending of queued) this.#complete(pending, this.#reply(pending));
  };

  #reply(pending: PendingCall): OutcomeCode {
    const { outcome } = pending;
    if (outcome && 'thrown' in outcome) return this.#fail(pending, outcome.thrown);
    try {
      return outcome ? this.#sendReply(pending, outcome) : 'OK';
    } catch (thrown) {
      return this.#fail(pending, thrown);
    }
  }

  #call(pending: PendingCall, message: Message): Promise<GrainReply | undefined> {
    const { callOf, contentType, countersOf, admit } = this.#options;
    if (message.headers) pending.headers = readMessageHeaders(message.headers, contentType);
    const { data, headerBytes = 0 } = message;
    const bytes = Math.max(data.length, headerBytes);
    if (bytes > this.#maxPayloadBytes) {
      const part = data.length === bytes ? 'the body has' : 'the headers have';
      throw new ProtogateError('TOO_LARGE', `${part} ${bytes} bytes, the limit is ${this.#maxPayloadBytes} (limits.maxPayload)`);
    }
    const call = callOf(message, pending.headers);
    const kind = this.#kindOf(call);
    pending.kind = kind ?? '';
    if (kind !== undefined && countersOf !== undefined) pending.counters = countersOf(kind);
    const observed = ObservedCall.ofMessage(this.#metrics, 'nats', message.subject, call, pending.startedMs);
    pending.observed = observed;
    admit?.(call, message);
    pending.permit = this.#capacity.acquire(kind, call, sizeOf(message));
    return observed.run(this.#send, call, pending.replySubject !== undefined);
  }

  readonly #send = (call: AnyCall, expectsReply: boolean): Promise<GrainReply | undefined> =>
    expectsReply ? this.#clusters.call(call) : (this.#clusters.tell(call) as Promise<undefined>);

  /** The full name of the kind. Undefined if no member hosts it, and for topics and actors that are not virtual. */
  #kindOf(call: AnyCall): string | undefined {
    return 'kind' in call ? this.#clusters.kindNamed(call.kind, call.membership) : undefined;
  }

  #sendReply(pending: PendingCall, reply: GrainReply): OutcomeCode {
    const headers = this.#headersOf(reply, pending.headers);
    const result = this.#publish(pending, reply.body, headers);
    if (result !== 'too-large') return result === 'sent' ? 'OK' : 'CANCELLED';
    const problem = `the reply has ${reply.body.length} bytes, more than the NATS server accepts (max_payload)`;
    return this.#fail(pending, new ProtogateError('TOO_LARGE', problem));
  }

  /** A request without headers gets a reply without headers, in the default format. */
  #headersOf({ contentType, messageType }: GrainReply, request: CallHeaders): Headers | undefined {
    if (request === this.#noHeaders) return undefined;
    if (request.traceparent === undefined) return this.#replyHeaders.of(contentType, messageType);
    const headers = replyHeaders(contentType, messageType);
    headers.append('traceparent', request.traceparent);
    return headers;
  }

  /** Counts and logs the error, and sends it if a reply is expected. */
  #fail(pending: PendingCall, thrown: unknown): ApiErrorCode {
    const { subject, replySubject, kind, headers: request } = pending;
    const error = apiErrorOf(thrown);
    const { code, message: problem } = error;
    this.#errors++;
    pending.error = excerpt(`${code}: ${problem}`, MAX_TEXT);
    const fields = { subject, code };
    // Nobody else knows about a lost message. So its line has a topic that errors of requests do not use.
    const log = replySubject ? this.#limited('failed', code) : this.#limited('lost', `${kind} ${code}`);
    if (code === 'INTERNAL') log?.error({ ...fields, err: toError(thrown) }, 'a call over NATS failed with an internal error');
    else if (replySubject) log?.warn(fields, `a call over NATS failed: ${problem}`);
    else log?.warn(fields, `a message over NATS was lost: ${problem}`);
    if (!replySubject || !this.#errorReplies) return code;
    const { headers, body } = errorReply(error, request.isFromGateway);
    if (request.traceparent !== undefined) headers.append('traceparent', request.traceparent);
    this.#publish(pending, body, headers);
    return code;
  }

  #publish({ subject, replySubject }: PendingCall, body: Uint8Array, headers: Headers | undefined): PublishResult {
    const result = this.#connection.publish(replySubject as string, body, headers);
    if (result === 'dropped') {
      this.#droppedReplies++;
      this.#limited('dropped')?.warn({ subject }, 'dropped a reply: not connected to NATS, or the server reads too slowly');
    }
    return result;
  }

  #complete(pending: PendingCall, code: OutcomeCode): void {
    this.#inFlight--;
    this.#admission?.release();
    if (pending.permit !== undefined) this.#capacity.release(pending.permit);
    this.#record(pending, code);
    if (this.#inFlight === 0) this.#onIdle?.();
  }

  #record({ startedMs, subject, replySubject, observed, counters, error }: PendingCall, code: OutcomeCode): void {
    const endedMs = this.#now();
    counters.add(endedMs - startedMs, code, error);
    const call = observed ?? ObservedCall.ofMessage(this.#metrics, 'nats', subject, undefined, startedMs);
    call.end(code, error, endedMs, error !== undefined && replySubject === undefined);
  }

  #limited(event: string, detail?: string): LimitedLogger | undefined {
    return limited(this.#options.logger, `nats call ${event}`, detail, { nowMs: this.#now() });
  }
}

/** @param isForGateway another gateway logs the text, so the text must not quote the body */
function errorReply(problem: ApiError, isForGateway = false): { readonly headers: Headers; readonly body: Uint8Array } {
  const { code, retryable } = problem;
  const text = printable(isForGateway ? problem.message : problem.textForCaller);
  const metadata = isForGateway ? grainMetadata(problem) : undefined;
  const reason = grainReason(problem);
  const { number } = API_ERRORS[code];
  const headers = createHeaders();
  headers.append('Nats-Service-Error', text);
  headers.append('Nats-Service-Error-Code', String(number));
  headers.append('Grain-Error', code);
  headers.append('Content-Type', 'application/json');
  // JetStream publishers look only for this object. Without it, they would believe that a stream has stored their message.
  const error = { code: number, err_code: 0, description: text };
  return {
    headers,
    body: UTF8.encode(JSON.stringify({ code, message: text, retryable, reason: reason && printable(reason), metadata, error })),
  };
}

function costOf({ data, headerBytes = 0 }: Message): number {
  return data.length + HEADER_COST * headerBytes;
}
