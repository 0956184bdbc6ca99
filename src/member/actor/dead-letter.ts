import type { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Clock } from './clock.ts';
import { type Headers, headersOf, messageOf, senderOf } from './envelope.ts';
import type { EventStream } from './event-stream.ts';
import { DeadLetterResponse, Terminated, TerminatedReason, Watch } from './messages.ts';
import type { ActorMetrics } from './metrics.ts';
import type { PID } from './pid.ts';
import type { Process } from './process.ts';
import type { ProcessRegistry } from './process-registry.ts';
import { messageTypeOf } from './type-name.ts';

/** Published on the event stream for a user message that could not be delivered. */
export class DeadLetterEvent {
  /** Undefined if an actor replied to a message without a sender. */
  readonly target: PID | undefined;
  readonly message: unknown;
  readonly sender: PID | undefined;
  readonly headers: Headers | undefined;
  constructor(target: PID | undefined, message: unknown, sender: PID | undefined, headers: Headers | undefined) {
    this.target = target;
    this.message = message;
    this.sender = sender;
    this.headers = headers;
  }
}

/** Minimum time between two log lines about the same message type, in ms. */
const LOG_INTERVAL_MS = 1000;
/** Maximum log lines of all types in one interval. Peers could otherwise fill the log with invented type names. */
const MAX_LINES = 10;

interface DeadLetterOptions {
  readonly eventStream: EventStream;
  readonly logger: Logger;
  readonly nodeClock: Clock;
  readonly metrics?: ActorMetrics | undefined;
}

const requestOf = (sender: PID) => `${sender}/${sender.requestId}`;

/** Receives the messages for processes that do not exist (remote.md §5.2, §5.5). */
export class DeadLetterProcess implements Process {
  readonly #registry: ProcessRegistry;
  readonly #events: EventStream;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #metrics: ActorMetrics | undefined;
  /** For each request: the last reply that is expected for it. */
  readonly #expected = new Map<string, Promise<void>>();
  #count = 0;

  constructor(registry: ProcessRegistry, options: DeadLetterOptions) {
    this.#registry = registry;
    this.#events = options.eventStream;
    this.#logger = options.logger;
    this.#metrics = options.metrics;
    this.#clock = options.nodeClock;
  }

  /** Number of dead letters since the system was created. */
  get count(): number {
    return this.#count;
  }

  /** Publishes a DeadLetterEvent and replies to the sender, if any, with a DeadLetterResponse. */
  sendUserMessage(target: PID, messageOrEnvelope: unknown): void {
    this.report(target, messageOrEnvelope);
    const sender = senderOf(messageOrEnvelope);
    // A response to a response could loop between two nodes.
    if (sender === undefined || messageOf(messageOrEnvelope) instanceof DeadLetterResponse) return;
    if (this.#expected.size > 0 && this.#expected.has(requestOf(sender))) return;
    this.#registry.get(sender).sendUserMessage(sender, new DeadLetterResponse(target));
  }

  /**
   * Until `replied` resolves, other copies of this request get no DeadLetterResponse, because one copy has a receiver.
   * @param replied must not reject
   */
  expectReply(sender: PID, replied: Promise<void>): void {
    const request = requestOf(sender);
    this.#expected.set(request, replied);
    void replied.then(() => this.#expected.get(request) === replied && this.#expected.delete(request));
  }

  /**
   * Tells a local sender why its message was not delivered. Other nodes get no reply: they would believe that the target has ended, and C#
   * would start a second activation.
   */
  explain(target: PID, sender: PID | undefined, reason: ProtogateError): void {
    if (sender === undefined || !this.#registry.isLocal(sender)) return;
    this.#registry.get(sender).sendUserMessage(sender, new DeadLetterResponse(target, reason));
  }

  /** Replies to Watch with Terminated(NotFound). Ignores other system messages. */
  sendSystemMessage(target: PID, message: object): void {
    if (!(message instanceof Watch)) return;
    this.#registry.get(message.watcher).sendSystemMessage(message.watcher, new Terminated(target, TerminatedReason.NotFound));
  }

  /** Publishes and logs a dead letter. Does not reply to the sender. */
  report(target: PID | undefined, messageOrEnvelope: unknown): void {
    this.#count++;
    const message = messageOf(messageOrEnvelope);
    const sender = senderOf(messageOrEnvelope);
    const type = excerpt(messageTypeOf(message));
    this.#metrics?.deadLetter(type);
    const limit = { intervalMs: LOG_INTERVAL_MS, maxLines: MAX_LINES, nowMs: this.#clock.now() };
    limited(this.#logger, 'dead letter', type, limit)?.info(
      { target: target && excerpt(`${target}`), type, sender: sender && excerpt(`${sender}`) },
      'dead letter',
    );
    this.#events.publish(new DeadLetterEvent(target, message, sender, headersOf(messageOrEnvelope)));
  }
}
