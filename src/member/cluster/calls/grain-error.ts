import { isRetryable, ProtogateError } from '../../../common/errors.ts';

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
