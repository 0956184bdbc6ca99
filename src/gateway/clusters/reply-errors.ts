import { entriesOf } from '../../common/entries-of.ts';
import { isApiErrorCode, isRetryable, notApplied, ProtogateError } from '../../common/errors.ts';
import { GrainError } from '../../member/cluster/index.ts';
import { codedErrorInfo, type GrainErrorInfo, withoutReason } from '../../member/dialects/index.ts';
import { toApiError } from '../api/api-error.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import type { Message } from '../nats/index.ts';
import { printable } from '../nats/printable.ts';
import { parsePayload } from '../transcode/json-text.ts';

// An error has three forms: the reply of a program, the error reply of its actor, and the error for a caller of the NATS or HTTP API.

/** Larger bodies of errors are ignored. */
const MAX_BODY_BYTES = 64 * 1024;
const MAX_REASON_LENGTH = 200;
const FROM_PROGRAM = 'reply from ';
const KEYS = ['message', 'reason', 'retryable', 'metadata'] as const;

/** The JSON body of an error, as gateways write it (docs/ERRORS.md). Programs can write any other values. */
type ErrorBody = Readonly<Partial<Record<(typeof KEYS)[number] | 'refused', unknown>>>;

/**
 * A gateway names the request of another gateway with this text if it has not applied the call. `outcome` alone would prove nothing: a program
 * can do its work, and then reply with the error of another call.
 */
export function requestName(subject: string, replySubject: string): string {
  return `${subject} ${replySubject}`;
}

/** The gateway that hosts a program cannot reach this program, NATS or the bucket. The program itself cannot cause this error. */
export class ProgramUnavailable extends ProtogateError {}

/**
 * Returns the error in the reply of a program. Undefined if the reply is not an error.
 * @param ignoreCase also read keys such as `Message` and `Retryable`, as .NET writes them
 */
export function errorInReply(
  { headers, data, subject: replySubject }: Message,
  subject: string,
  ignoreCase: boolean,
): GrainError | undefined {
  if (headers === undefined) return undefined;
  const values = new Map(Array.from(headers, ([name, [value = '']]) => [name.toLowerCase(), value]));
  const code = values.get('grain-error') || values.get('nats-service-error-code');
  const description = values.get('nats-service-error');
  if (!code && description === undefined) return undefined;
  const body = readBody(data, ignoreCase);
  // Another gateway has this code for all errors of its actors. The body has their own reason.
  const reason = printable((code === 'GRAIN_FAILED' ? textOf(body.reason) : code) ?? '').slice(0, MAX_REASON_LENGTH);
  const message = withoutReason(printable(description || (textOf(body.message) ?? '')), reason) || reason || 'the program has failed';
  // Such a code could also come from this gateway, so the message names its source.
  const source = isApiErrorCode(reason) ? `${FROM_PROGRAM}${subject}: ` : '';
  const retryable = typeof body.retryable === 'boolean' ? body.retryable : isRetryable(reason);
  const error = new GrainError(reason, source + message, { metadata: Object.assign(metadataOf(body), { retryable: String(retryable) }) });
  return body.refused === requestName(subject, replySubject) ? notApplied(error) : error;
}

/** The error that the actor of a program replies with. */
export function errorForMembers(thrown: unknown): GrainErrorInfo {
  const isReported = thrown instanceof ProtogateError && (thrown instanceof GrainError || thrown.code === 'STATE_CONFLICT');
  // Not `textForCaller`, which can quote the reply of the program, and with it the state.
  const error = isReported ? thrown : toApiError(isSetupError(thrown) ? new ProtogateError('UNREACHABLE', thrown.message) : thrown);
  const message = printable(error.message);
  if (!(error instanceof GrainError)) return codedErrorInfo(error.code, message, error.retryable);
  const { reason, metadata } = error;
  return isApiErrorCode(reason) ? { ...codedErrorInfo(reason, message), metadata } : { reason, message, metadata };
}

/**
 * Returns the error for a caller of the NATS or HTTP API, if the reason in the error reply of the actor is a code of these APIs. INTERNAL is
 * left out, because it would mean a bug of this gateway.
 */
export function errorForApis({ reason, message, metadata: { retryable } }: GrainErrorInfo): ProtogateError | undefined {
  if (!isApiErrorCode(reason) || reason === 'INTERNAL') return undefined;
  const text = withoutReason(message, reason);
  if (reason === 'UNREACHABLE' && !text.startsWith(FROM_PROGRAM)) return new ProgramUnavailable(reason, text);
  return new ProtogateError(reason, text, retryable === undefined ? {} : { retryable: retryable === 'true' });
}

/** The TTL of the bucket differs from the configuration. The same call succeeds when the operator has changed it. */
function isSetupError(thrown: unknown): thrown is ProtogateError {
  return thrown instanceof ProtogateError && thrown.code === 'CONFIG_INVALID';
}

/** A body in any other form is the message. So is a body that has a key twice, because nobody knows which value counts. */
function readBody(data: Uint8Array, ignoreCase: boolean): ErrorBody {
  if (data.length > MAX_BODY_BYTES) return {};
  const asText = { message: Buffer.from(data).toString() };
  try {
    const entries = entriesOf(parsePayload(data) as object)
      .map(([key, value]) => [ignoreCase ? key.toLowerCase() : key, value] as const)
      .filter(([key]) => key === 'refused' || KEYS.some((known) => known === key));
    const body = Object.fromEntries(entries);
    return Object.keys(body).length === entries.length && KEYS.some((key) => key in body) ? body : asText;
  } catch {
    return asText;
  }
}

function metadataOf({ metadata }: ErrorBody): Record<string, string> {
  const entries = typeof metadata === 'object' && metadata !== null ? entriesOf(metadata) : [];
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => typeof entry[1] === 'string'));
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** The reply to a method has another type than the schema says. */
export function wrongReplyType(kind: string, { name, output }: KindMethod, typeName: string): ProtogateError {
  return new ProtogateError('GRAIN_FAILED', `${name} of ${kind} replied with ${typeName} instead of ${output}`, {
    remedy:
      'schemas must contain the .proto file of the members, with all methods in the same order. If the kind has another service, name it in memberships[].kinds',
  });
}
