import { ProtogateError } from '../../common/errors.ts';
import { InFlight } from '../../common/in-flight.ts';
import type { Logger } from '../../common/logger.ts';
import { type Context, EncodedMessage, type Headers, type PID, Stopping, Touch } from '../../member/actor/index.ts';
import { type ClusterInit, callIdOf, callIdToPassOn, mayBeRepetition, type VirtualActor } from '../../member/cluster/index.ts';
import { callOf, methodContent } from '../../member/state/transactions/receipts.ts';
import type { CallPath } from '../calls/call-path.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import { Caller } from './caller.ts';
import { onlyCalls, type Program, type ProgramCall, timedOut } from './program.ts';
import { isConflict, ProgramState, type StateStore } from './program-state.ts';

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
  /** Its position in the order of arrival. */
  readonly number: number;
}

/**
 * A virtual actor whose methods run in a program on NATS. Its calls wait in this actor instead of its mailbox. So each deadline begins when the
 * call arrives, and members get an error at the deadline or above a limit.
 */
export class ProgramActor implements VirtualActor {
  readonly #kind: ProgramKind;
  readonly #init: ClusterInit;
  readonly #state: ProgramState | undefined;
  /** In the order of arrival. Calls wait only while there is a current one. */
  #waiting: Set<PendingCall> | undefined;
  /** The call that the others wait for. Reads that only wait for their confirmation are in flight, but not current. */
  #current: PendingCall | undefined;
  #arrived = 0;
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
    if (message instanceof EncodedMessage || (sender !== undefined && !(message instanceof Touch))) this.#accept(message, sender, headers);
  }

  #accept(message: unknown, sender: PID | undefined, headers: Headers | undefined): void {
    const { program, path } = this.#kind;
    const { kind, identity, cluster } = this.#init;
    const caller = new Caller(this.#init, sender, headers, this.#kind.logger);
    let call: ProgramCall;
    void path.run({
      read: () => ({ kind, headers: undefined }),
      admit: (_, observed) => {
        caller.observed = observed;
        if (!(message instanceof EncodedMessage)) throw onlyCalls(kind);
        call = program.read(message, identity, observed.traced(headers), callIdToPassOn(cluster, headers, sender));
        const id = this.#state && callIdOf(cluster, headers, sender);
        call.id = id && callOf(id, methodContent(call.methodIndex, call.argument));
        call.mayBeRepetition = call.resend && mayBeRepetition(cluster, headers, sender);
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
      const timer = setTimeout(() => this.#expire(pending), call.timeoutMs);
      const pending: PendingCall = { call, caller, end, timer, number: this.#arrived++ };
      if (this.#current === undefined) void this.#run(pending);
      else this.#waiting = (this.#waiting ?? new Set<PendingCall>()).add(pending);
    });
  }

  #expire(pending: PendingCall): void {
    // A timer can fire a little early. The request must not be sent after this error.
    pending.call.deadlineMs = 0;
    const outcome = pending.caller.fail(timedOut(pending.call));
    if (this.#waiting?.delete(pending)) release(pending, outcome);
  }

  /** Runs a call, and starts the next one. Never rejects. */
  async #run(pending: PendingCall): Promise<void> {
    this.#inFlight.begin();
    if (!this.#kind.isReentrant) this.#current = pending;
    const { call, caller } = pending;
    const { copies } = call;
    try {
      release(pending, await this.#attempt(pending));
    } catch (error) {
      // If a later request does not reach the program, its error would hide that an earlier one did.
      const hidesRequest = copies > 0 && call.copies === copies && error instanceof ProtogateError;
      if (isConflict(error) && (call.resend || call.copies === 0)) this.#repeat(pending);
      else release(pending, caller.fail(hidesRequest ? notRepeated(call, error) : error));
    }
    if (this.#current === pending || this.#current === undefined) this.#startNext();
    this.#inFlight.end();
  }

  async #attempt({ call, caller }: PendingCall): Promise<Outcome> {
    const { program } = this.#kind;
    const state = this.#state;
    // If this process was frozen, another gateway may have completed this call, and later ones too.
    const isEvicted = await this.#init.cluster.isEvicted();
    if (caller.expectsReply && (isEvicted || this.#hasSuccessor)) return caller.redirect();
    if (isEvicted) throw new ProtogateError('UNREACHABLE', `the request to ${call.subject} was not sent: the gateway was evicted`);
    return caller.reply(await (state === undefined ? program.call(call) : program.callWithState(call, state, () => this.#startNext())));
  }

  /** Lets a call wait again, before the calls that have arrived after it. */
  #repeat(pending: PendingCall): void {
    this.#waiting = new Set([pending, ...(this.#waiting ?? [])].sort((a, b) => a.number - b.number));
  }

  #startNext(): void {
    const [next] = this.#waiting ?? [];
    this.#current = undefined;
    if (next === undefined) this.#waiting = undefined;
    else {
      this.#waiting?.delete(next);
      void this.#run(next);
    }
  }

  /** The next activation of this identity in this process starts after the last call of this one. */
  async #stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#waiting !== undefined && this.#hasSuccessor) this.#redirectWaiting();
    await this.#inFlight.idle();
    await this.#state?.close();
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

function notRepeated(call: ProgramCall, cause: ProtogateError): ProtogateError {
  if (cause.code === 'TIMEOUT') return cause;
  const text = `${call.subject} has received the call with an outdated state, and the next attempt has failed with ${cause.code}`;
  return new ProtogateError('UNREACHABLE', `${text}; an earlier attempt may have been handled`, { cause });
}

function release({ timer, end }: PendingCall, outcome: Outcome): void {
  clearTimeout(timer);
  end(outcome);
}
