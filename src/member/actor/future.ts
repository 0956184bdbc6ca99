import { randomUUID } from 'node:crypto';
import { notApplied, ProtogateError, toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { onceAborted } from '../../common/waiting.ts';
import type { Clock, Timer } from './clock.ts';
import { type Headers, messageOf } from './envelope.ts';
import { DeadLetterResponse, Terminated } from './messages.ts';
import type { ActorMetrics } from './metrics.ts';
import { PID } from './pid.ts';
import type { Process } from './process.ts';
import type { ProcessRegistry } from './process-registry.ts';
import { SlotTable } from './slot-table.ts';

const MAX_REQUEST_ID = 2 ** 31 - 1;
/** Maximum delay of a timeout, in ms. Because of this delay, one timer can serve all requests that expire at about the same time. */
const SWEEP_GRANULARITY_MS = 20;

/**
 * Called exactly once, with the reply or an error. The reply may be in an envelope. If the request watched an actor, the reply is a
 * Terminated. Error codes: DEAD_LETTER, TIMEOUT, and STOPPED if the system shuts down.
 */
export type ReplyCallback = (error: ProtogateError | undefined, messageOrEnvelope: unknown) => void;

export interface RequestOptions {
  /** How long to wait for the reply, in ms. @default 5000, like `ActorRequestTimeout` of C# */
  readonly timeoutMs?: number | undefined;
  /** If the signal is aborted, the request rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  readonly headers?: Headers | undefined;
  /**
   * For requests of the cluster itself, which no actor and no program waits for. The time limit is real time, whatever the clock of the actors
   * is, and the request does not keep the process running.
   * @default false
   */
  readonly background?: boolean;
}

const DEFAULT_TIMEOUT_MS = 5000;

/** A request that waits for its reply. */
export interface PendingReply {
  /** See `ReplyCallback`. Called as a method. */
  onReply(error: ProtogateError | undefined, messageOrEnvelope: unknown): void;
  /** In ms of the clock of the node. */
  readonly deadline: number;
  readonly timeoutMs: number;
  readonly target: PID | undefined;
  /** See `RequestOptions`. */
  readonly background: boolean;
  /** Ends the request when its time is over for the actors. Set by `SharedFutureProcess` if they have another clock than the node. */
  actorTimer: Timer | undefined;
}

interface FutureOptions {
  /** See `ActorSystemOptions`. */
  readonly clock: Clock;
  readonly nodeClock: Clock;
  readonly logger: Logger;
  /** Returns a number x with 0 ≤ x < 1. */
  readonly random: () => number;
  readonly metrics?: ActorMetrics | undefined;
  /** Appended to the text of each TIMEOUT. @default nothing */
  readonly timeoutHint?: string | undefined;
}

/**
 * Receives the replies to all requests of one system, as in C# (remote.md §7.2). The request id of the PID identifies the request. So each
 * request needs only a slot in a table, not its own process or timer. A sweep finds expired deadlines.
 */
export class SharedFutureProcess implements Process {
  /** Secret, so that no other node can send to it. Other nodes reply to ids of their own (see `Replies` in `member/remote`). */
  readonly id = `future$${randomUUID()}`;
  readonly #registry: ProcessRegistry;
  readonly #clock: Clock;
  /** Undefined if the actors have the same clock. */
  readonly #actorClock: Clock | undefined;
  readonly #logger: Logger;
  readonly #metrics: ActorMetrics | undefined;
  readonly #timeoutHint: string;
  readonly #pending: SlotTable<PendingReply>;
  /** Number of pending requests that keep the process running. */
  #awaited = 0;
  #stale = 0;
  #closed = false;
  #timer: Timer | undefined;
  #sweepAt = Number.POSITIVE_INFINITY;

  constructor(registry: ProcessRegistry, options: FutureOptions) {
    this.#registry = registry;
    this.#clock = options.nodeClock;
    this.#actorClock = options.clock === options.nodeClock ? undefined : options.clock;
    this.#logger = options.logger;
    this.#metrics = options.metrics;
    this.#timeoutHint = options.timeoutHint === undefined ? '' : `: ${options.timeoutHint}`;
    // Ids start at a random number. After a restart with the same address, late replies to old requests must not match new ones.
    this.#pending = new SlotTable(Math.floor(options.random() * MAX_REQUEST_ID));
    registry.add(this.id, this);
  }

  /** Number of pending requests. */
  get pending(): number {
    return this.#pending.size;
  }

  /** Number of replies without a pending request: late, repeated or with an unknown id. */
  get stale(): number {
    return this.#stale;
  }

  /**
   * Opens a request and returns the PID to use as its sender. `onReply` is called synchronously when the reply is sent, and blocks the
   * sender, so it must be short. Outside of hot paths, use `ask`.
   * @param timeoutMs default 5000; Infinity = no deadline
   * @param target required if it is on another node: only this node, and nodes that it forwards the request to, can reply
   * @param background see `RequestOptions`
   */
  open(onReply: ReplyCallback, timeoutMs: number = DEFAULT_TIMEOUT_MS, target?: PID, background = false): PID {
    const now = this.#clock.now();
    return this.add({ onReply, deadline: now + timeoutMs, timeoutMs, target, background, actorTimer: undefined }, now);
  }

  /** Like `open`, for hot paths: the caller provides the object that the table contains. @param now the current time of the node's clock */
  add(pending: PendingReply, now: number): PID {
    this.#metrics?.futureStarted();
    const { background, deadline, target, timeoutMs } = pending;
    const requestId = this.#pending.add(pending);
    if (!background) {
      this.#awaited++;
      if (this.#actorClock !== undefined) pending.actorTimer = this.#actorClock.setTimer(() => this.#expire(requestId), timeoutMs);
    }
    if (this.#closed) {
      queueMicrotask(() => this.#fail(requestId, stoppedError(target)));
    } else {
      this.#sweepBy(deadline, now);
      if (!background && this.#awaited === 1) this.#timer?.ref();
    }
    return new PID(this.#registry.address, this.id, requestId);
  }

  /** A copy of the pending requests. */
  all(): PendingReply[] {
    return this.#pending.entries().map(([, pending]) => pending);
  }

  /** The target of a pending request, if it is known. */
  targetOf(requestId: number): PID | undefined {
    return this.#pending.get(requestId)?.target;
  }

  /** Drops a request without calling its callback. Returns false if it is no longer pending. */
  cancel(pid: PID): boolean {
    if (this.#take(pid.requestId) === undefined) return false;
    this.#metrics?.futureTimedOut();
    return true;
  }

  /**
   * Opens a request, passes its PID to `send` and resolves with the reply or the Terminated.
   * @throws ProtogateError DEAD_LETTER, TIMEOUT, STOPPED; the signal's reason; any error of `send`
   */
  ask(target: PID, options: RequestOptions, send: (sender: PID) => void): Promise<unknown> {
    const { signal } = options;
    return new Promise((resolve, reject) => {
      if (signal?.aborted === true) {
        reject(signal.reason);
        return;
      }
      const onReply: ReplyCallback = (error, messageOrEnvelope) => {
        signal?.removeEventListener('abort', onAbort);
        if (error === undefined) resolve(messageOf(messageOrEnvelope));
        else reject(error);
      };
      const pid = this.open(onReply, options.timeoutMs, target, options.background);
      const onAbort = () => {
        if (this.cancel(pid)) reject(signal?.reason);
      };
      onceAborted(signal, onAbort);
      try {
        send(pid);
      } catch (error) {
        this.cancel(pid);
        signal?.removeEventListener('abort', onAbort);
        reject(error);
      }
    });
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    const pending = this.#take(pid.requestId);
    if (pending === undefined) {
      this.#stale++;
      return;
    }
    this.#metrics?.futureCompleted();
    const message = messageOf(messageOrEnvelope);
    if (message instanceof DeadLetterResponse) this.#complete(pending, deadLetterError(message, pending.target), undefined);
    else this.#complete(pending, undefined, messageOrEnvelope);
  }

  /**
   * Ignores all messages except Terminated. In C#, the process also handles Stop, which is a bug: after a Stop from a peer, all requests of
   * that C# node time out (remote.md §12).
   */
  sendSystemMessage(pid: PID, message: object): void {
    if (message instanceof Terminated) this.sendUserMessage(pid, message);
  }

  /** Fails all pending requests and all later ones with STOPPED. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    for (const [requestId, { target }] of this.#pending.entries()) this.#fail(requestId, stoppedError(target));
  }

  #fail(requestId: number, error: ProtogateError): void {
    const pending = this.#take(requestId);
    if (pending !== undefined) this.#complete(pending, error, undefined);
  }

  #take(requestId: number): PendingReply | undefined {
    const pending = this.#pending.take(requestId);
    pending?.actorTimer?.cancel();
    // Keep the timer for the next request, because a new timer costs more. But allow the process to exit.
    if (pending?.background === false && --this.#awaited === 0) this.#timer?.unref();
    return pending;
  }

  #complete(pending: PendingReply, error: ProtogateError | undefined, messageOrEnvelope: unknown): void {
    try {
      pending.onReply(error, messageOrEnvelope);
    } catch (thrown) {
      this.#logger.error({ err: toError(thrown), target: pending.target?.toString() }, 'request callback failed');
    }
  }

  #timeoutError({ target, timeoutMs }: PendingReply): ProtogateError {
    const text = `${target ?? 'the target'} did not reply within ${Math.round(timeoutMs)} ms`;
    return new ProtogateError('TIMEOUT', text + this.#timeoutHint);
  }

  #sweepBy(deadline: number, now: number): void {
    const sweepAt = Math.ceil(deadline / SWEEP_GRANULARITY_MS) * SWEEP_GRANULARITY_MS;
    if (sweepAt >= this.#sweepAt) return;
    this.#timer?.cancel();
    this.#sweepAt = sweepAt;
    this.#timer = this.#clock.setTimer(this.#sweep, sweepAt - now);
    if (this.#awaited === 0) this.#timer.unref();
  }

  #expire(requestId: number): void {
    const pending = this.#take(requestId);
    if (pending === undefined) return;
    this.#metrics?.futureTimedOut();
    this.#complete(pending, this.#timeoutError(pending), undefined);
  }

  readonly #sweep = (): void => {
    this.#timer = undefined;
    this.#sweepAt = Number.POSITIVE_INFINITY;
    const now = this.#clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const [requestId, pending] of this.#pending.entries()) {
      if (pending.deadline > now) next = Math.min(next, pending.deadline);
      else this.#expire(requestId);
    }
    this.#sweepBy(next, now);
  };
}

/** An actor can process a request and forward it to a missing one. So only a dead letter that names the target is a proof (remote.md §5.5). */
function deadLetterError({ target, reason }: DeadLetterResponse, asked: PID | undefined): ProtogateError {
  const error =
    reason ?? new ProtogateError('DEAD_LETTER', `${target ?? asked ?? 'the target'} does not exist; it was never started or has stopped`);
  return target !== undefined && target.id === asked?.id ? notApplied(error) : error;
}

function stoppedError(target: PID | undefined): ProtogateError {
  return new ProtogateError('STOPPED', `the actor system shut down before ${target ?? 'the target'} replied`);
}
