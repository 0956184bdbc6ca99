import { ErrorCode, NatsError } from 'nats';
import { toError } from '../../../common/errors.ts';

/** Error codes of the JetStream API. */
export const STREAM_NOT_FOUND = 10059;
export const CONSUMER_NOT_FOUND = 10014;
export const MESSAGE_NOT_FOUND = 10037;
export const MESSAGE_TOO_LARGE = 10054;
export const WRONG_LAST_SEQUENCE = 10071;
/** A replicated stream has seen the id of a message, but has not stored this message (2.11). */
export const ID_IN_PROCESS = 10158;

/** The JetStream code of an error or of one of its causes. */
export function jetstreamErrorCode(error: unknown): number | undefined {
  if (error instanceof NatsError) return error.api_error?.err_code;
  return error instanceof Error && error.cause !== undefined ? jetstreamErrorCode(error.cause) : undefined;
}

/**
 * Like `toError`, but the message is the reason that the JetStream server gave. For some errors, for example if a stream is full, the package
 * uses only the status `503` as the message.
 */
export function toNatsError(thrown: unknown): Error {
  const error = toError(thrown);
  if (error instanceof NatsError && error.api_error) error.message = error.api_error.description;
  return error;
}

/** `JETSTREAM`: the server refused a JetStream request, see `jetstreamErrorCode`. `OTHER`: any other error of the client library. */
export type NatsErrorCode = 'JETSTREAM' | 'NO_RESPONDERS' | 'NOT_PERMITTED' | 'BAD_JSON' | 'TIMEOUT' | 'OTHER';

const CODES: Readonly<Record<string, NatsErrorCode>> = {
  [ErrorCode.NoResponders]: 'NO_RESPONDERS',
  [ErrorCode.PermissionsViolation]: 'NOT_PERMITTED',
  [ErrorCode.BadJson]: 'BAD_JSON',
  [ErrorCode.Timeout]: 'TIMEOUT',
};

/** Undefined when the error does not come from the client library. */
export function natsErrorCode(error: unknown): NatsErrorCode | undefined {
  if (!(error instanceof NatsError)) return undefined;
  return error.api_error === undefined ? (CODES[error.code] ?? 'OTHER') : 'JETSTREAM';
}
