import { API_ERRORS, type ApiErrorCode, apiErrorOf, type CallOutcome, ProtogateError } from '../../common/errors.ts';
import { NotAcceptable, OUTCOME_HEADER } from '../api/call-headers.ts';
import { grainReason } from '../api/grain-reason.ts';

/** BAD_REQUEST with a more specific HTTP status than 400: 404 (no such path), 405 or 415. */
export class HttpError extends ProtogateError {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super('BAD_REQUEST', message);
    this.status = status;
    this.headers = headers;
  }
}

/** An error as an HTTP response. */
export interface ErrorResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: {
    readonly code: ApiErrorCode;
    readonly message: string;
    readonly retryable: boolean;
    readonly outcome: CallOutcome;
    readonly reason: string | undefined;
  };
}

/** Converts an error to a response (docs/ERRORS.md). Unexpected errors become INTERNAL without details. */
export function errorResponse(thrown: unknown): ErrorResponse {
  const error = apiErrorOf(thrown);
  const { code, textForCaller: message, retryable, outcome } = error;
  const { status, headers } =
    error instanceof HttpError ? error : { status: error instanceof NotAcceptable ? 406 : API_ERRORS[code].number, headers: {} };
  return {
    status,
    headers: { [OUTCOME_HEADER]: outcome, ...headers },
    body: { code, message, retryable, outcome, reason: grainReason(error) },
  };
}
