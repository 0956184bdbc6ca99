import { type ApiError, apiErrorOf, inPlaceOf, isApiErrorCode, ProtogateError } from '../../common/errors.ts';

/** Converts the error of a call to one with an API error code. Other errors are bugs: their message is only logged. */
export function toApiError(error: unknown): ApiError {
  return error instanceof ProtogateError ? inPlaceOf(error, withApiCode(error)) : apiErrorOf(error);
}

function withApiCode(error: ProtogateError): ApiError {
  const { message } = error;
  switch (error.code) {
    case 'WIRE_REFUSED':
      return new ProtogateError('BAD_REQUEST', message, { cause: error }) as ApiError;
    case 'WIRE_MALFORMED':
      return new ProtogateError('GRAIN_FAILED', `cannot decode the reply: ${message}`, { cause: error }) as ApiError;
    case 'DEAD_LETTER':
    case 'STOPPED':
    case 'PROVIDER_FAILED':
      return new ProtogateError('UNREACHABLE', message, { cause: error }) as ApiError;
    default:
      return isApiErrorCode(error.code) ? (error as ApiError) : (new ProtogateError('INTERNAL', message, { cause: error }) as ApiError);
  }
}
