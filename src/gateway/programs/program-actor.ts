import type { ByName } from '../../common/by-name.ts';
import { isApiErrorCode, ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { ThrottledLogger } from '../../common/throttled-logger.ts';
import { within } from '../../common/time-limit.ts';
import { type Context, EncodedMessage, type Headers, type PID, Stopping, Touch } from '../../member/actor/index.ts';
import { type ClusterInit, GrainError, type VirtualActor } from '../../member/cluster/index.ts';
import { MultipleActivations } from '../../member/dialects/index.ts';
import type { OutcomeCode } from '../api/call-counts.ts';
import type { Series } from '../api/series-histogram.ts';
import type { CallSpan, Tracing } from '../api/tracing.ts';
import { onlyCalls, type Program, type ProgramCall, timedOut } from './program.ts';
import { errorForMembers } from './program-error.ts';
import { ProgramState, type StateStore } from './program-state.ts';

/** The parts that all activations of one program share. */
export interface ProgramKind {
  readonly program: Program;
  readonly isReentrant: boolean;
  /** Undefined for a program without state. */
  readonly states: StateStore | undefined;
  /** Durations of calls in seconds, by code. */
  readonly durations: ByName<Series>;
  readonly tracing: Tracing | undefined;
  readonly logger: ThrottledLogger;
}

/**
 * A virtual actor whose methods run in a program on NATS. Its calls wait in this actor instead of its mailbox. So each deadline begins when the
 * call arrives, and members get an error at the deadline or above a limit.
 */
export class ProgramActor implements VirtualActor {
  readonly #kind: ProgramKind;
  readonly #init: ClusterInit;
  readonly #state: ProgramState | undefined;
  /** Number of calls that wait or are in flight, also after their deadline. */
  #calls = 0;
  /** Resolves when the latest call has ended. Undefined while there is none, and for reentrant programs. */
  #latest: Promise<void> | undefined;
  /** Set when this actor stops. Called after its last call. */
  #onIdle: (() => void) | undefined;

  constructor(kind: ProgramKind, init: ClusterInit) {
    this.#kind = kind;
    this.#init = init;
    this.#state = kind.states && new ProgramState(kind.states, init);
  }

  mayPassivate(): boolean {
    return this.#calls === 0;
  }

  receive({ message, sender, headers }: Context): void | Promise<void> {
    if (message instanceof EncodedMessage) {
      const span = this.#kind.tracing?.startRequest(this.#init.kind);
      void this.#handle(this.#read(message, span?.inject(headers) ?? headers), sender, span);
    } else if (message instanceof Stopping) return this.#stop();
    // The actor system replies to a Touch.
    else if (sender !== undefined && !(message instanceof Touch)) void this.#handle(onlyCalls(this.#init.kind), sender);
  }

  /** The next activation of this identity in this process starts after the last call of this one. */
  async #stop(): Promise<void> {
    if (this.#calls > 0)
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    this.#state?.forget();
  }

  /** Returns an error instead of throwing it. Not a part of `#handle`, because that would keep the message in memory while it waits. */
  #read(message: EncodedMessage, headers: Headers | undefined): ProgramCall | Error {
    try {
      return this.#kind.program.read(message, this.#init.identity, headers);
    } catch (error) {
      return toError(error);
    }
  }

  /** Never rejects. */
  async #handle(call: ProgramCall | Error, sender: PID | undefined, span?: CallSpan): Promise<void> {
    const startedMs = performance.now();
    const { root } = this.#init.cluster.system;
    try {
      if (call instanceof Error) throw call;
      const output = await within(this.#enqueue(call), call.timeoutMs);
      if (output === undefined) throw timedOut(call);
      if (sender !== undefined) root.send(sender, output);
      this.#record('OK', startedMs, span);
    } catch (thrown) {
      const error = errorForMembers(thrown);
      const code = isApiErrorCode(error.reason) ? error.reason : 'GRAIN_FAILED';
      const { errorTypeName, encodeError } = this.#init.cluster.dialect.grain;
      if (sender !== undefined) root.send(sender, new EncodedMessage(errorTypeName, encodeError(error)));
      // Errors of the program itself concern only its caller.
      if (sender === undefined || !(thrown instanceof GrainError)) {
        const cause = !(thrown instanceof ProtogateError) && { err: toError(thrown) };
        this.#kind.logger.warn(code, { code, ...cause, ...this.#fields }, `a call of a program failed: ${error.message}`);
      }
      this.#record(code, startedMs, span, error.message);
    }
  }

  /** @throws ProtogateError SHED */
  #enqueue(call: ProgramCall): Promise<EncodedMessage> {
    const { program, isReentrant } = this.#kind;
    const permit = program.capacity.acquire(this.#init.kind, call, call.bytes);
    this.#calls++;
    const output = this.#latest === undefined ? this.#run(call) : this.#latest.then(() => this.#run(call));
    const end = () => {
      program.capacity.release(permit);
      if (--this.#calls > 0) return;
      this.#latest = undefined;
      this.#onIdle?.();
    };
    const ended = output.then(end, end);
    if (!isReentrant) this.#latest = ended;
    return output;
  }

  async #run(call: ProgramCall): Promise<EncodedMessage> {
    const { program } = this.#kind;
    // After an eviction, another gateway activates the same identity.
    if (this.#onIdle !== undefined && !this.#init.cluster.joined)
      throw new ProtogateError('UNREACHABLE', `the request to ${call.subject} was not sent: the gateway has left the cluster`);
    if (this.#state === undefined) return await program.call(call);
    for (;;) {
      try {
        return await program.callWithState(call, this.#state);
      } catch (error) {
        if (!(error instanceof ProtogateError) || error.code !== 'STATE_CONFLICT') throw error;
        this.#reportConflict();
        if (call.attempts > 1) throw error;
      }
    }
  }

  #reportConflict(): void {
    const { identity, kind, self, cluster } = this.#init;
    this.#kind.logger.warn('conflict', this.#fields, 'another activation or process has changed the state of a program: loading it again');
    cluster.system.eventStream.publish(new MultipleActivations(identity, kind, self));
  }

  #record(code: OutcomeCode, startedMs: number, span: CallSpan | undefined, problem?: string): void {
    span?.end(code, problem);
    this.#kind.durations(code).observe((performance.now() - startedMs) / 1000);
  }

  get #fields() {
    return { kind: this.#init.kind, identity: excerpt(this.#init.identity) };
  }
}
