import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { InFlight } from '../../common/in-flight.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Context, EncodedMessage, type Headers, Stopping, Touch } from '../../member/actor/index.ts';
import { type ClusterInit, callIdToPassOn, type VirtualActor } from '../../member/cluster/index.ts';
import { MultipleActivations } from '../../member/dialects/index.ts';
import type { CallPath } from '../calls/call-path.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import { Caller } from './caller.ts';
import { onlyCalls, type Program, type ProgramCall, timedOut } from './program.ts';
import { ProgramState, type StateStore } from './program-state.ts';

/** The parts that all activations of one program share. */
export interface ProgramKind {
  readonly program: Program;
  readonly path: CallPath;
  readonly logger: Logger;
  readonly isReentrant: boolean;
  /** Undefined for a program without state. */
  readonly states: StateStore | undefined;
  /** Whether the gateway is about to leave, and its actors have time for their waiting calls. */
  readonly isDraining: () => boolean;
}

/** A call that waits or is in flight. */
interface PendingCall {
  readonly call: ProgramCall;
  readonly caller: Caller;
  /** Releases the capacity of the call. */
  readonly end: (outcome: Outcome) => void;
  /** Fires at the deadline. */
  readonly timer: NodeJS.Timeout;
}

/**
 * A virtual actor whose methods run in a program on NATS. Its calls wait in this actor instead of its mailbox. So each deadline begins when the
 * call arrives, and members get an error at the deadline or above a limit.
 */
export class ProgramActor implements VirtualActor {
  readonly #kind: ProgramKind;
  readonly #init: ClusterInit;
  readonly #state: ProgramState | undefined;
  /** In the order of arrival. Calls wait only while another one is in flight. */
  #waiting: Set<PendingCall> | undefined;
  /** A call stays in flight after its deadline, until the program has replied or `Program.timeoutMs` has passed. */
  readonly #inFlight = new InFlight();
  #isStopping = false;

  constructor(kind: ProgramKind, init: ClusterInit) {
    this.#kind = kind;
    this.#init = init;
    this.#state = kind.states && new ProgramState(kind.states, init);
  }

  mayPassivate(): boolean {
    return this.#inFlight.count === 0;
  }

  receive({ message, sender, headers }: Context): void | Promise<void> {
    if (message instanceof Stopping) return this.#stop();
    // The actor system replies to a Touch.
    if (message instanceof EncodedMessage || (sender !== undefined && !(message instanceof Touch)))
      this.#accept(
        message,
        new Caller(this.#init, sender, this.#kind.logger),
        headers,
        callIdToPassOn(this.#init.cluster, headers, sender),
      );
  }

  #accept(message: unknown, caller: Caller, headers: Headers | undefined, callId: string | undefined): void {
    const { program, path } = this.#kind;
    const { kind, identity } = this.#init;
    let call: ProgramCall;
    void path.run({
      read: () => ({ kind, headers: undefined }),
      admit: (_, observed) => {
        caller.observed = observed;
        if (!(message instanceof EncodedMessage)) throw onlyCalls(kind);
        call = program.read(message, identity, observed.traced(headers), callId);
        caller.call = call;
      },
      load: () => ({ target: call, bytes: call.bytes }),
      send: () => this.#enqueue(call, caller),
      // The caller has its result by then.
      reply: (outcome) => outcome,
      fail: (thrown) => caller.fail(thrown),
    });
    // The functions above live as long as the call. The message would keep its whole frame in memory.
    message = undefined;
  }

  /** Resolves when the call neither waits nor is in flight. */
  #enqueue(call: ProgramCall, caller: Caller): Promise<Outcome> {
    return new Promise((end) => {
      const pending: PendingCall = { call, caller, end, timer: setTimeout(() => this.#expire(pending), call.timeoutMs) };
      if (this.#kind.isReentrant || this.#inFlight.count === 0) void this.#run(pending);
      else this.#waiting = (this.#waiting ?? new Set<PendingCall>()).add(pending);
    });
  }

  #expire(pending: PendingCall): void {
    // A timer can fire a little early. The request must not be sent after this error.
    pending.call.deadlineMs = 0;
    const outcome = pending.caller.fail(timedOut(pending.call));
    if (this.#waiting?.delete(pending)) release(pending, outcome);
  }

  /** Runs a call, and then those that wait. Never rejects. */
  async #run(first: PendingCall): Promise<void> {
    this.#inFlight.begin();
    for (let pending: PendingCall | undefined = first; pending !== undefined; pending = this.#takeNext()) {
      let outcome: Outcome;
      try {
        outcome = await this.#attempt(pending);
      } catch (error) {
        outcome = pending.caller.fail(error);
      }
      release(pending, outcome);
    }
    this.#inFlight.end();
  }

  /** Repeats the call once after a conflict, if its caller allows that. */
  async #attempt(pending: PendingCall): Promise<Outcome> {
    const { call, caller } = pending;
    const { program } = this.#kind;
    // If this process was frozen, another gateway may have completed this call, and later ones too.
    const isEvicted = await this.#init.cluster.isEvicted();
    if (caller.expectsReply && (isEvicted || this.#hasSuccessor)) return caller.redirect();
    if (isEvicted) throw new ProtogateError('UNREACHABLE', `the request to ${call.subject} was not sent: the gateway was evicted`);
    try {
      return caller.reply(await (this.#state === undefined ? program.call(call) : program.callWithState(call, this.#state)));
    } catch (error) {
      if (!(error instanceof ProtogateError) || error.code !== 'STATE_CONFLICT') throw error;
      this.#reportConflict();
      if (call.attempts > 1 || !call.resend) throw error;
      // If the second request does not reach the program, its error would hide that the first one did.
      return this.#attempt(pending).catch((next: unknown) => Promise.reject(call.copies > 1 ? next : error));
    }
  }

  #takeNext(): PendingCall | undefined {
    const [next] = this.#waiting ?? [];
    if (next === undefined) this.#waiting = undefined;
    else this.#waiting?.delete(next);
    return next;
  }

  #reportConflict(): void {
    const { identity, kind, self, cluster } = this.#init;
    const text = 'another activation or process has changed the state of a program: loading it again';
    limited(this.#kind.logger, 'program actor', 'conflict')?.warn({ kind, identity: excerpt(identity) }, text);
    cluster.system.eventStream.publish(new MultipleActivations(identity, kind, self));
  }

  /** The next activation of this identity in this process starts after the last call of this one. */
  async #stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#waiting !== undefined && this.#hasSuccessor) this.#redirectWaiting();
    await this.#inFlight.idle();
    this.#state?.forget();
  }

  /**
   * Whether callers can reach another activation, for example because the identity has moved. They send it their calls after 5 s without a reply
   * (cluster.md §5.2), so the program would get these calls twice if they also ran here. Calls without a sender are not sent again.
   */
  get #hasSuccessor(): boolean {
    if (!this.#isStopping) return false;
    const { cluster, identity, kind } = this.#init;
    return !(this.#kind.isDraining() && cluster.joined && cluster.ownerOf(identity, kind) === cluster.address);
  }

  #redirectWaiting(): void {
    for (const pending of this.#waiting ?? []) {
      if (!pending.caller.expectsReply) continue;
      this.#waiting?.delete(pending);
      release(pending, pending.caller.redirect());
    }
  }
}

function release({ timer, end }: PendingCall, outcome: Outcome): void {
  clearTimeout(timer);
  end(outcome);
}
