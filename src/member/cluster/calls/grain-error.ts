import { isRetryable, ProtogateError, toError } from '../../../common/errors.ts';
import { codedErrorInfo } from '../../dialects/index.ts';

/**
 * An error reply of a virtual actor (cluster.md §10.1). If a grain method throws a GrainError, the client of the caller throws the same
 * error. The code is always GRAIN_FAILED. The grain may have done a part of its work.
 *
 * The metadata `retryable` (`true` or `false`) sets `retryable`. C# errors have no metadata, so their reason decides.
 */
export class GrainError extends ProtogateError {
  /** A machine-readable reason, for example `NOT_FOUND`. C# calls it code, and sends it since version 1.8. Empty from older versions. */
  readonly reason: string;
  /** Only sent by Go members. */
  readonly metadata: Readonly<Record<string, string>>;

  constructor(
    reason: string,
    message: string,
    { metadata = {}, cause }: { metadata?: Readonly<Record<string, string>>; cause?: unknown } = {},
  ) {
    const { retryable = String(isRetryable(reason)) } = metadata;
    super('GRAIN_FAILED', message, { cause, retryable: retryable === 'true' });
    this.name = 'GrainError';
    this.reason = reason;
    this.metadata = metadata;
  }
}

/** An error of protogate that an actor throws for its caller. See `codedErrorInfo`. */
export function codedError(code: string, text: string, cause?: unknown, retryable?: boolean): GrainError {
  const { message, metadata } = codedErrorInfo(code, text, retryable);
  return new GrainError(code, message, { metadata, cause });
}

/** The error for callers. An unknown error, for example of a store, becomes UNREACHABLE. */
export function toGrainError(thrown: unknown): GrainError {
  if (thrown instanceof GrainError) return thrown;
  const cause = thrown instanceof ProtogateError ? thrown : new ProtogateError('UNREACHABLE', toError(thrown).message, { cause: thrown });
  return codedError(cause.code, cause.textForCaller, cause, cause.retryable);
}
