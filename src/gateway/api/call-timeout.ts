import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { parseDuration } from '../../common/units.ts';

/** The header with the time limit of a call. NATS and HTTP callers send it, and gateways send it to the actors of programs. */
export const TIMEOUT_HEADER = 'Grain-Timeout';

/** The time limit in the headers of an actor message, in ms. Undefined if they have none. @throws ProtogateError BAD_REQUEST */
export function timeoutIn(headers: Readonly<Record<string, string>> | undefined): number | undefined {
  const value = headers?.[TIMEOUT_HEADER];
  return value === undefined ? undefined : parseCallTimeout(value);
}

/** Parses the header `Grain-Timeout`. @returns ms @throws ProtogateError BAD_REQUEST */
export function parseCallTimeout(value: string): number {
  const timeoutMs = parseDuration(value);
  if (timeoutMs) return timeoutMs;
  throw new ProtogateError('BAD_REQUEST', `Grain-Timeout: "${excerpt(value)}" is not a duration such as 300ms or 2s`);
}

/**
 * How long a proxy must recognize a repeated call, in ms. C# sends a call again every 5 s until it has the reply. If this process was stalled,
 * both calls arrive at the same time. Members remove a process that is stalled for 10 s.
 */
export function deduplicationWindowMs(timeoutMs: number): number {
  return Math.max(10_000, timeoutMs + 5000);
}
