import { isApiErrorCode, ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { DeadLetterResponse, type EncodedMessage, type Headers, MessageEnvelope, type PID } from '../../member/actor/index.ts';
import { asRefusal, type ClusterInit, GrainError, sendAgain } from '../../member/cluster/index.ts';
import { OK } from '../calls/call-path.ts';
import { errorForMembers } from '../clusters/reply-errors.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import type { ObservedCall } from '../telemetry/observed-call.ts';
import type { ProgramCall } from './program.ts';

/** The sender of one call of a program. It gets only the first result. Each method returns the outcome of that result. */
export class Caller {
  /** Ends with the first result. The request to the program can take longer. */
  observed: ObservedCall | undefined;
  /** Undefined until the call was read. */
  call: ProgramCall | undefined;
  readonly #actor: ClusterInit;
  /** Undefined for fire-and-forget. */
  readonly #sender: PID | undefined;
  readonly #headers: Headers | undefined;
  readonly #logger: Logger;
  #outcome: Outcome | undefined;

  constructor(actor: ClusterInit, sender: PID | undefined, headers: Headers | undefined, logger: Logger) {
    this.#actor = actor;
    this.#sender = sender;
    this.#headers = headers;
    this.#logger = logger;
  }

  get expectsReply(): boolean {
    return this.#sender !== undefined;
  }

  /** Whether the program may have received the call. */
  get #isDelivered(): boolean {
    return this.call !== undefined && this.call.copies > 0;
  }

  reply(output: EncodedMessage): Outcome {
    return this.#end(output, OK);
  }

  fail(thrown: unknown): Outcome {
    if (this.#outcome !== undefined) return this.#outcome;
    const { kind, identity, cluster, self } = this.#actor;
    const error = errorForMembers(thrown);
    const code = isApiErrorCode(error.reason) ? error.reason : 'GRAIN_FAILED';
    // Errors of the program itself concern only its caller.
    if (!this.expectsReply || !(thrown instanceof GrainError)) {
      const fields = { code, kind, identity: excerpt(identity), ...(!(thrown instanceof ProtogateError) && { err: toError(thrown) }) };
      limited(this.#logger, 'program call', `${kind} ${code}`)?.warn(fields, `a call of a program failed: ${error.message}`);
    }
    const reply = cluster.dialect.grain.errorReply(error);
    return this.#end(this.#isDelivered ? reply : asRefusal(reply, self), { code, problem: error.message });
  }

  /**
   * Tells the caller that this activation has ended. Its cluster client then sends the call to the next activation. With a target, the dead
   * letter proves that the call was not applied.
   */
  redirect(): Outcome {
    if (this.#outcome !== undefined) return this.#outcome;
    const reply = this.#sendAgain() ? undefined : new DeadLetterResponse(this.#isDelivered ? undefined : this.#actor.self);
    return this.#end(reply, { code: 'CANCELLED' });
  }

  /** Keeps the id of a call from C#, which another activation may have applied. Each attempt of Go has a new id anyway. */
  #sendAgain(): boolean {
    if (this.call?.id === undefined || !this.#sender?.requestId) return false;
    const { methodIndex, method, argument } = this.call;
    const message = this.#actor.cluster.dialect.grain.encodeCall(methodIndex, method.input, argument);
    return sendAgain(this.#actor, new MessageEnvelope(message, this.#sender, this.#headers));
  }

  #end(reply: unknown, outcome: Outcome): Outcome {
    if (this.#outcome !== undefined) return this.#outcome;
    this.#outcome = outcome;
    if (this.#sender !== undefined && reply !== undefined) this.#actor.cluster.system.root.send(this.#sender, reply);
    this.observed?.end(outcome);
    return outcome;
  }
}
