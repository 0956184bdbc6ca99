import type { ByName } from '../../common/by-name.ts';
import { isApiErrorCode, ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { DeadLetterResponse, type EncodedMessage, type Headers, type PID } from '../../member/actor/index.ts';
import { type ClusterInit, GrainError } from '../../member/cluster/index.ts';
import { errorForMembers } from '../clusters/reply-errors.ts';
import type { OutcomeCode } from '../telemetry/call-counts.ts';
import type { Series } from '../telemetry/series-histogram.ts';
import type { CallSpan, Tracing } from '../telemetry/tracing.ts';

/** Records the calls of one program. */
export interface Observers {
  /** Durations of calls in seconds, by code. */
  readonly durations: ByName<Series>;
  readonly tracing: Tracing | undefined;
  readonly logger: Logger;
}

/** The sender of one call of a program. It gets only the first result, which is also measured, traced and logged. */
export class Caller {
  readonly #observers: Observers;
  readonly #actor: ClusterInit;
  /** Undefined for fire-and-forget. */
  readonly #sender: PID | undefined;
  readonly #span: CallSpan | undefined;
  readonly #startedMs = performance.now();
  #hasResult = false;

  constructor(observers: Observers, actor: ClusterInit, sender: PID | undefined) {
    this.#observers = observers;
    this.#actor = actor;
    this.#sender = sender;
    this.#span = observers.tracing?.startRequest(actor.kind);
  }

  get expectsReply(): boolean {
    return this.#sender !== undefined;
  }

  /** Adds the trace context of this call. */
  traced(headers: Headers | undefined): Headers | undefined {
    return this.#span?.inject(headers) ?? headers;
  }

  reply(output: EncodedMessage): void {
    this.#end(output, 'OK');
  }

  fail(thrown: unknown): void {
    if (this.#hasResult) return;
    const { kind, identity, cluster } = this.#actor;
    const error = errorForMembers(thrown);
    const code = isApiErrorCode(error.reason) ? error.reason : 'GRAIN_FAILED';
    this.#end(cluster.dialect.grain.errorReply(error), code, error.message);
    // Errors of the program itself concern only its caller.
    if (this.expectsReply && thrown instanceof GrainError) return;
    const fields = { code, kind, identity: excerpt(identity), ...(!(thrown instanceof ProtogateError) && { err: toError(thrown) }) };
    limited(this.#observers.logger, 'program call', `${kind} ${code}`)?.warn(fields, `a call of a program failed: ${error.message}`);
  }

  /** Tells the caller that this activation has ended. Its cluster client then sends the call to the next activation. */
  redirect(): void {
    this.#end(new DeadLetterResponse(this.#actor.self), 'CANCELLED');
  }

  #end(reply: unknown, code: OutcomeCode, problem?: string): void {
    if (this.#hasResult) return;
    this.#hasResult = true;
    if (this.#sender !== undefined) this.#actor.cluster.system.root.send(this.#sender, reply);
    this.#span?.end(code, problem);
    this.#observers.durations(code).observe((performance.now() - this.#startedMs) / 1000);
  }
}
