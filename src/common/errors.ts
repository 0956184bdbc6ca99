/**
 * Errors that callers of the NATS API, the HTTP API and the CLI receive. `number` is an HTTP-like status that is sent with the code. The
 * codes never change.
 */
export const API_ERRORS = {
  BAD_REQUEST: { number: 400, retryable: false },
  DENIED: { number: 403, retryable: false },
  NO_SUCH_KIND: { number: 404, retryable: true },
  TIMEOUT: { number: 408, retryable: true },
  TOO_LARGE: { number: 413, retryable: false },
  GRAIN_FAILED: { number: 422, retryable: false },
  SHED: { number: 429, retryable: true },
  UNREACHABLE: { number: 503, retryable: true },
  INTERNAL: { number: 500, retryable: false },
} as const;

/** Errors that only library users and operators see. */
const LIBRARY_ERRORS = {
  CONFIG_INVALID: { retryable: false },
  DEAD_LETTER: { retryable: true },
  NAME_EXISTS: { retryable: false },
  PROVIDER_FAILED: { retryable: true },
  SPAWN_FAILED: { retryable: false },
  STATE_CONFLICT: { retryable: true },
  STOPPED: { retryable: false },
  WIRE_MALFORMED: { retryable: false },
  WIRE_REFUSED: { retryable: false },
} as const;

/** Retryable reasons of virtual actors (`GrainError`) that are not error codes (docs/events-out.md, docs/programs.md). */
const REASONS = {
  CONNECTION_LOST: { retryable: true },
  NOT_CONNECTED: { retryable: true },
  NO_RESPONDERS: { retryable: true },
  // NATS services have numbers instead of TIMEOUT, SHED and UNREACHABLE.
  408: { retryable: true },
  429: { retryable: true },
  503: { retryable: true },
} as const;

const ALL: Readonly<Record<string, { readonly retryable: boolean }>> = { ...API_ERRORS, ...LIBRARY_ERRORS, ...REASONS };

export type ApiErrorCode = keyof typeof API_ERRORS;
export type ErrorCode = ApiErrorCode | keyof typeof LIBRARY_ERRORS;

/** `not-applied`: the actor has not processed the call, and never will. `unknown`: it may have processed it, or may still do so. */
export type CallOutcome = 'not-applied' | 'unknown';

/**
 * The base class of all protogate errors. `code` is stable (docs/ERRORS.md). `retryable` is true when the same call can succeed later.
 * `outcome` says whether the actor may have processed the call already.
 * `message` can be logged, so it contains no values of a message body. The caller gets `textForCaller`, which can contain them.
 */
export class ProtogateError extends Error {
  readonly code: ErrorCode;
  readonly retryable: boolean;
  /** Each error begins as `unknown`. Only the code that knows how far a call got changes that, with `notApplied`. */
  readonly outcome: CallOutcome = 'unknown';
  // Private, so that `inspect` and loggers do not print it.
  readonly #textForCaller: string | undefined;
  readonly #summary: string;
  readonly #remedy: string | undefined;
  #addition = '';

  /** @param summary what is wrong. With the option `remedy`, the message is `SUMMARY: REMEDY` */
  constructor(
    code: ErrorCode,
    summary: string,
    options: { cause?: unknown; retryable?: boolean; textForCaller?: string; remedy?: string | undefined } = {},
  ) {
    const { remedy } = options;
    const message = remedy === undefined ? summary : `${summary}: ${remedy}`;
    const { stackTraceLimit } = Error;
    // Thousands of calls per second can be refused, and a stack trace would take most of the time.
    if (code === 'SHED') Error.stackTraceLimit = 0;
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    Error.stackTraceLimit = stackTraceLimit;
    this.name = 'ProtogateError';
    this.code = code;
    this.#textForCaller = options.textForCaller;
    this.#summary = summary;
    this.#remedy = remedy;
    this.retryable = options.retryable ?? isRetryable(code);
  }

  /** The message without `remedy`. */
  get summary(): string {
    return this.#summary + this.#addition;
  }

  /** What to do, as a text for people. `message` contains it too. Undefined if the error has no separate advice. */
  get remedy(): string | undefined {
    return this.#remedy;
  }

  get textForCaller(): string {
    return this.#textForCaller === undefined ? this.message : this.#textForCaller + this.#addition;
  }

  /** Adds an explanation to `message`, `summary` and `textForCaller`. */
  append(text: string): void {
    this.message += text;
    this.#addition += text;
  }

  /** Returns a copy of the same class, because several calls can fail with one error object. */
  withOutcome(outcome: CallOutcome): this {
    const options = { cause: this.cause, textForCaller: this.#textForCaller, remedy: this.#remedy };
    const copy: this = Reflect.construct(ProtogateError, [this.code, this.#summary, options], this.constructor);
    copy.append(this.#addition);
    return Object.assign(copy, this, { outcome, stack: this.stack });
  }
}

/** Returns the error of a call that has certainly reached no actor, in any attempt. Other values than a ProtogateError stay as they are. */
export function notApplied<T>(thrown: T): T {
  return thrown instanceof ProtogateError && thrown.outcome !== 'not-applied' ? thrown.withOutcome('not-applied') : thrown;
}

export function isNotApplied(thrown: unknown): boolean {
  return thrown instanceof ProtogateError && thrown.outcome === 'not-applied';
}

/** Returns an error that replaces `original` as the error of the same call, with its outcome. */
export function inPlaceOf<T extends ProtogateError>(original: unknown, error: T): T {
  return isNotApplied(original) ? notApplied(error) : error;
}

/** Whether an error with this code or reason is retryable, unless the error itself says something else. */
export function isRetryable(reason: string): boolean {
  return Object.hasOwn(ALL, reason) && ALL[reason]!.retryable;
}

export function isApiErrorCode(code: string): code is ApiErrorCode {
  return Object.hasOwn(API_ERRORS, code);
}

export function isErrorCode(code: string): code is ErrorCode {
  return isApiErrorCode(code) || Object.hasOwn(LIBRARY_ERRORS, code);
}

export type ApiError = ProtogateError & { readonly code: ApiErrorCode };

/** Returns the error to send to a caller. Unexpected errors become INTERNAL without details. The details are only logged. */
export function apiErrorOf(thrown: unknown): ApiError {
  if (thrown instanceof ProtogateError && isApiErrorCode(thrown.code)) return thrown as ApiError;
  return inPlaceOf(thrown, new ProtogateError('INTERNAL', 'internal error of the gateway; see its log', { cause: thrown })) as ApiError;
}

/** Converts any thrown value to an Error, for logs and causes. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
