import { isErrorCode, notApplied, ProtogateError } from '../../../common/errors.ts';
import { EncodedMessage, headersOf, MessageEnvelope } from '../../actor/envelope.ts';
import type { PID } from '../../actor/pid.ts';
import type { Dialect } from '../../dialects/index.ts';

/** With the value `false`, this header of a request tells proxies and the actors of programs not to send the call again. */
export const RESEND_HEADER = 'Grain-Resend';
/**
 * Errors of C# have no field for the outcome, so it is a header of the reply. Its value is the id of the activation that replies. So it proves
 * nothing about another actor that has forwarded the request, or passes on the reply.
 */
const REFUSED_HEADER = 'protogate-not-applied';

/** An error reply with the proof that the call was not applied. Only the caller of that call creates it. */
export class RefusalReply extends EncodedMessage {}

/** Returns the error that was read from a reply, with its outcome. */
export function withOutcomeOf<T extends ProtogateError>(reply: unknown, error: T): T {
  return reply instanceof RefusalReply ? notApplied(error) : error;
}

/** For actors that only pass calls on: adds to an error reply that the real actor has not received the call. */
export function asRefusal(errorReply: EncodedMessage, self: PID): MessageEnvelope {
  return new MessageEnvelope(errorReply, undefined, { [REFUSED_HEADER]: self.id });
}

/** Whether the reply comes from `asRefusal` of this activation. */
export function isRefusalOf(target: PID, messageOrEnvelope: unknown): boolean {
  return headersOf(messageOrEnvelope)?.[REFUSED_HEADER] === target.id;
}

/**
 * Returns the error of a call that was sent again after an attempt with an unknown outcome. Codes such as NO_SUCH_KIND and SHED would describe
 * only the last attempt, so they become UNREACHABLE.
 * @param loss what happened to the earlier attempt
 */
export function errorAfterLoss(loss: string, error: ProtogateError): ProtogateError {
  const isKept = error.code === 'UNREACHABLE' || error.code === 'TIMEOUT' || error.code === 'STOPPED';
  const result = isKept ? error.withOutcome('unknown') : new ProtogateError('UNREACHABLE', error.message, { cause: error });
  result.append(`; an earlier attempt may have been handled (${loss})`);
  return result;
}

/**
 * Like `errorAfterLoss`, for the reply. The earlier attempt itself can cause an error such as STATE_CONFLICT. Errors of the application stay.
 * @throws UNREACHABLE if the reply is an error with a code of protogate; WIRE_MALFORMED
 */
export function replyAfterLoss(loss: string, reply: unknown, grain: Dialect['grain'], actor: string): unknown {
  if (!(reply instanceof EncodedMessage) || reply.typeName !== grain.errorTypeName) return reply;
  const read = grain.readReply(reply.typeName, reply.data);
  if (!('error' in read) || !isErrorCode(read.error.reason)) return new EncodedMessage(reply.typeName, reply.data, reply.serializerId);
  const { reason, message } = read.error;
  const code = reason === 'TIMEOUT' ? reason : 'UNREACHABLE';
  // The texts of these errors would say that the call has changed nothing.
  const why = reason === 'STATE_CONFLICT' || reason === 'NO_SUCH_KIND' ? '' : `: ${message}`;
  throw errorAfterLoss(
    loss,
    new ProtogateError(code, `the call of ${actor} was sent again and failed${why}`, { cause: new Error(message) }),
  );
}
