import { apiErrorOf, notApplied, ProtogateError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { unlessAborted } from '../../common/waiting.ts';
import { type CallHeaders, type HeaderOptions, NO_HEADERS, noHeaders } from '../api/call-headers.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Clusters, Resolved } from '../api/clusters.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { CallCapacity } from '../calls/call-capacity.ts';
import type { CallLimit } from '../calls/call-limit.ts';
import { CallPath } from '../calls/call-path.ts';
import type { Turns } from '../calls/turns.ts';
import { readMessageHeaders } from '../nats/call-headers.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import { encodeOnce, type Message } from '../nats/client/message.ts';
import { ReplySubjects } from '../nats/reply-subjects.ts';
import { TurnBatcher } from '../nats/turn-batcher.ts';
import { CallMetrics } from '../telemetry/call-metrics.ts';
import type { CallTable } from '../telemetry/call-table.ts';
import { LargeMessages } from './large-messages.ts';
import { errorReply, NatsCall, type NatsCallContext } from './nats-call.ts';
import { ReplyHeaders } from './reply-headers.ts';

/** Converts a message to a call. @throws ProtogateError BAD_REQUEST */
export type CallOf = (message: Message, headers: CallHeaders) => AnyCall;

export interface RequestBridgeOptions extends HeaderOptions {
  readonly connection: NatsConnection;
  readonly clusters: Pick<Clusters, 'resolve' | 'call' | 'tell'>;
  /** Subject to subscribe to. Wildcards are allowed. */
  readonly subject: string;
  readonly callOf: CallOf;
  /** Allowed reply subjects. @default those of a gateway without routes */
  readonly replies?: Pick<ReplySubjects, 'allows'>;
  /** Whether callers get errors. Without them, a failed call ends with the timeout of the caller. @default true */
  readonly errorReplies?: boolean | undefined;
  /** Checks the access rules. @default every call is allowed. @throws ProtogateError DENIED */
  readonly admit?: ((subject: string, call: AnyCall, resolved: Resolved) => void) | undefined;
  /** Limits the calls in flight, for all bridges together. */
  readonly capacity: CallCapacity;
  /** An additional limit for this bridge only. */
  readonly limit?: CallLimit;
  /** Distributes large messages over turns of the event loop. */
  readonly turns: Turns;
  /** Messages with the same key stay in order. @default all messages have the same key */
  readonly keyOf?: (message: Message) => string;
  /** Large messages of different groups take turns. @default all messages are in one group */
  readonly groupOf?: (message: Message) => string;
  /** Queue group: only one gateway of the group handles a request. @default protogate */
  readonly queue?: string;
  /** Messages with larger headers and bodies are rejected with TOO_LARGE. @default 1 MiB */
  readonly maxPayloadBytes?: number;
  readonly metrics?: CallMetrics;
  readonly logger: Logger;
  /** A monotonic clock in ms, for the limits of the log. @default performance.now */
  readonly now?: () => number;
}

/** Cost of each byte of the headers of a waiting message. To read 8 MiB of headers takes about a second. */
const HEADER_COST = 8;
const OVERLOADED = apiErrorOf(
  notApplied(new ProtogateError('SHED', 'the gateway receives more messages than it can read; try again later')),
);
const OVERLOADED_REPLY = errorReply(OVERLOADED);
encodeOnce(OVERLOADED_REPLY.headers);

/**
 * Forwards the messages of one subject to the actors and sends the replies (docs/nats.md). The subject is `grain.>` or the subject of a route.
 * A request gets exactly one reply, a plain publish gets no reply. Errors of a call are sent as a reply and logged, never thrown.
 */
export class RequestBridge {
  readonly #context: NatsCallContext;
  readonly #path: CallPath;
  readonly #largeMessages: LargeMessages;
  readonly #batcher: TurnBatcher<Message>;
  #unsubscribe: (() => Promise<void>) | undefined;
  #draining = false;
  #turn: Promise<void> | undefined;

  constructor(options: RequestBridgeOptions) {
    const { subject, clusters, capacity, limit, contentType, metrics = new CallMetrics(), logger, now } = options;
    this.#context = {
      ...options,
      replies: options.replies ?? new ReplySubjects(),
      maxPayloadBytes: options.maxPayloadBytes ?? 1024 * 1024,
      noHeaders: contentType === undefined ? NO_HEADERS : noHeaders(contentType),
      replyHeaders: new ReplyHeaders(),
      log: (event, detail) => limited(logger, `nats call ${event} ${subject}`, detail, now && { nowMs: now() }),
    };
    this.#path = new CallPath({
      origin: { door: 'nats' },
      metrics,
      kinds: clusters,
      capacity,
      limit,
      beforeReply: () => this.#endOfTurn(),
    });
    this.#largeMessages = new LargeMessages({
      turns: options.turns,
      keyOf: options.keyOf ?? (() => ''),
      groupOf: options.groupOf ?? (() => subject),
      hasRoom: (message) => this.#hasRoom(message),
      handle: (message) => this.#call(message),
      reject: (message) => this.#call(message, new ProtogateError('SHED', 'too many large messages are waiting; try again later')),
    });
    this.#batcher = new TurnBatcher((message) => this.#largeMessages.add(message), undefined, costOf);
  }

  /** The calls of this bridge. */
  get calls(): CallTable {
    return this.#path.table;
  }

  /** Subscribes now and again after each reconnect. */
  start(): void {
    const { connection, subject, queue = 'protogate' } = this.#context;
    this.#unsubscribe ??= connection.subscribe(subject, (message) => this.#onReceived(message), { queue });
  }

  /** Ready when connected, subscribed and not draining. */
  status(): PartStatus {
    if (this.#draining) return { ready: false, detail: `draining, ${this.calls.inFlight.count} calls in flight` };
    return this.#unsubscribe ? this.#context.connection.status() : { ready: false, detail: 'not started' };
  }

  /** Accepts no more calls, waits for the calls in flight and flushes their replies. The signal ends the wait. */
  async drain(signal?: AbortSignal): Promise<void> {
    this.#draining = true;
    await unlessAborted(this.#finish(), signal);
    await this.#context.connection.flush(signal);
  }

  async #finish(): Promise<void> {
    await this.#unsubscribe?.();
    await this.#batcher.idle();
    await this.#largeMessages.idle();
    await this.calls.inFlight.idle();
  }

  #onReceived(message: Message): void {
    if (this.#batcher.isFull) this.#rejectUnread(message);
    else this.#batcher.add(message);
  }

  #call(message: Message, refusal?: ProtogateError): void {
    void this.#path.run(new NatsCall(this.#context, message, refusal));
  }

  /** Rejects a message at the lowest cost. To read and reject each message separately, this process would need all of its time. */
  #rejectUnread({ subject, reply }: Message): void {
    const { connection, replies, errorReplies = true, log } = this.#context;
    const isLost = !reply || !replies.allows(reply);
    const event = isLost ? 'a message over NATS was lost' : 'rejected calls over NATS';
    log('overload', event)?.warn({ subject }, `${event}: ${OVERLOADED.message}`);
    if (!isLost && errorReplies) connection.publish(reply, OVERLOADED_REPLY.body, OVERLOADED_REPLY.headers);
    this.#path.countRefused({ code: 'SHED', problem: OVERLOADED.message, isLost });
  }

  /** Whether the message would be accepted now. Returns false if the message would fail with SHED. */
  #hasRoom(message: Message): boolean {
    const { clusters, callOf, keyOf, limit, capacity, noHeaders } = this.#context;
    if (limit?.hasRoom === false) return false;
    // Without keys, the messages for all actors are in one queue, and one hanging actor must not block it.
    if (keyOf === undefined) return true;
    try {
      const call = callOf(message, message.headers ? readMessageHeaders(message.headers, this.#context) : noHeaders);
      return capacity.hasRoom('kind' in call ? clusters.resolve(call).kind : undefined, call);
    } catch {
      return true;
    }
  }

  /**
   * Resolves in the check phase of the event loop, for all calls of this turn in their order. If each reply were published immediately, the
   * client library would need a separate write for the replies of each gRPC frame.
   */
  #endOfTurn(): Promise<void> {
    this.#turn ??= new Promise((resolve) => {
      setImmediate(() => {
        this.#turn = undefined;
        resolve();
      });
    });
    return this.#turn;
  }
}

function costOf({ data, headerBytes = 0 }: Message): number {
  return data.length + HEADER_COST * headerBytes;
}
