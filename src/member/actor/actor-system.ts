import { randomUUID } from 'node:crypto';
import { ByteBudget } from '../../common/byte-budget.ts';
import { consoleLogger } from '../../common/console-logger.ts';
import { type LimitedLogger, limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Clock, systemClock } from './clock.ts';
import type { DeadLetterProcess } from './dead-letter.ts';
import { type Dispatcher, TurnDispatcher } from './dispatcher.ts';
import { EventStream } from './event-stream.ts';
import { Guardians } from './guardian.ts';
import { type MailboxProducer, unboundedMailbox } from './mailbox.ts';
import type { ActorMetrics } from './metrics.ts';
import { OverflowReport } from './overflow.ts';
import { ProcessRegistry } from './process-registry.ts';
import { RootContext } from './root-context.ts';
import { Scheduler } from './scheduler.ts';

export interface ActorSystemOptions {
  /** @default 32 random hex digits, like the member ids of C# */
  readonly id?: string;
  /** @default warnings and errors go to the console */
  readonly logger?: Logger;
  /**
   * The time of the actors: their timers, idle times and requests.
   * @default systemClock
   */
  readonly clock?: Clock;
  /**
   * The time of everything else: connections, other nodes, the shutdown and the log. A Cluster sets it to the real time.
   * @default clock
   */
  readonly nodeClock?: Clock;
  /** Returns a number x with 0 ≤ x < 1. @default Math.random */
  readonly random?: () => number;
  /** Runs the mailboxes. @default a new TurnDispatcher */
  readonly dispatcher?: Dispatcher;
  /** Creates the mailboxes of actors without a mailbox in their props. @default unboundedMailbox(), up to 1,000,000 messages */
  readonly mailbox?: MailboxProducer;
  /**
   * Maximum memory of the messages from other nodes, NATS and HTTP that all actors have not finished with, in bytes. One actor can use about
   * half of it. Further messages are treated as by a full mailbox (`deadLetter` of `OverflowPolicy`). When all of it is in use, each actor still
   * gets a small part, up to twice this limit in total.
   * @default 512 MiB
   */
  readonly mailboxBytes?: number;
  /** Receives the metrics of this system. @default no metrics */
  readonly metrics?: ActorMetrics;
  /** Possible reasons why a request gets no reply. Appended to the text of each TIMEOUT. @default nothing */
  readonly timeoutHint?: string | undefined;
}

export interface ShutdownOptions {
  /** How long actors may take to stop, in ms. @default 10000 */
  readonly timeoutMs?: number;
  /** Aborting the signal ends the wait, not the shutdown. */
  readonly signal?: AbortSignal;
}

const DEFAULT_MAILBOX_BYTES = 512 * 1024 * 1024;
const DEFAULT_SHUTDOWN_TIMEOUT_MS = 10_000;

/** Runs actors under one address. Systems share no state, so one process can have several systems. */
export class ActorSystem {
  readonly id: string;
  readonly logger: Logger;
  /** The time of the actors. Code that waits for other nodes uses `nodeClock`, because tests stop this clock or advance it by days. */
  readonly clock: Clock;
  readonly nodeClock: Clock;
  readonly dispatcher: Dispatcher;
  readonly mailbox: MailboxProducer;
  /** Memory of the messages from outside that the actors have not finished with (`ActorProcess`). */
  readonly mailboxMemory: ByteBudget;
  readonly metrics: ActorMetrics | undefined;
  /** Counts the messages lost because a mailbox or a stash was full. */
  readonly overflows: OverflowReport;
  readonly eventStream: EventStream;
  readonly registry: ProcessRegistry;
  readonly root: RootContext;
  /** Sends messages later or at intervals. Its timers are cancelled when the system shuts down. */
  readonly scheduler: Scheduler;
  readonly #guardians: Guardians;
  #shutdown: Promise<void> | undefined;

  constructor(options: ActorSystemOptions = {}) {
    this.id = options.id ?? randomUUID().replaceAll('-', '');
    this.logger = options.logger ?? consoleLogger();
    this.clock = options.clock ?? systemClock;
    this.nodeClock = options.nodeClock ?? this.clock;
    this.dispatcher = options.dispatcher ?? new TurnDispatcher();
    this.mailbox = options.mailbox ?? unboundedMailbox();
    this.mailboxMemory = new ByteBudget(options.mailboxBytes ?? DEFAULT_MAILBOX_BYTES);
    this.metrics = options.metrics;
    this.overflows = new OverflowReport(this.logger, this.nodeClock);
    this.eventStream = new EventStream(this.logger);
    const { eventStream, logger, clock, nodeClock, metrics } = this;
    const { random = Math.random, timeoutHint } = options;
    this.registry = new ProcessRegistry({ eventStream, logger, clock, nodeClock, random, metrics, timeoutHint });
    this.#guardians = new Guardians(this);
    this.root = new RootContext(this, this.#guardians);
    this.scheduler = new Scheduler(this.root);
  }

  /** `host:port` at which other nodes reach this system. LOCAL_ADDRESS until `setAddress` is called. */
  get address(): string {
    return this.registry.address;
  }

  /** Sets `host:port`. Call it before you spawn actors that other nodes must reach (ProcessRegistry.setAddress). */
  setAddress(address: string): void {
    this.registry.setAddress(address);
  }

  /** `limited` with the logger and the clock of this system. Anybody who can send a message may be able to make an actor fail. */
  limited(topic: string, detail?: string): LimitedLogger | undefined {
    return limited(this.logger, topic, detail, { nowMs: this.nodeClock.now() });
  }

  get deadLetters(): DeadLetterProcess {
    return this.registry.deadLetters;
  }

  /**
   * Cancels the timers of the scheduler and stops all actors, children first. Then pending requests fail with STOPPED. Actors that are
   * still running after `timeoutMs` are logged and abandoned. Later calls return the promise of the first call.
   *
   * An actor must not await `shutdown`, because `shutdown` waits until the actor has stopped.
   */
  shutdown(options: ShutdownOptions = {}): Promise<void> {
    this.#shutdown ??= this.#stopAll(options);
    return this.#shutdown;
  }

  async #stopAll({ timeoutMs = DEFAULT_SHUTDOWN_TIMEOUT_MS, signal }: ShutdownOptions): Promise<void> {
    this.scheduler.close();
    const deadline = new AbortController();
    const timer = this.nodeClock.setTimer(() => deadline.abort(), timeoutMs);
    const running = await this.#guardians.close(signal === undefined ? deadline.signal : AbortSignal.any([deadline.signal, signal]));
    timer.cancel();
    if (running.length > 0) this.logger.warn({ actors: running.map(String), timeoutMs }, 'shutdown ended while actors were still running');
    this.registry.requests.close();
  }
}
