import { type ErrorCode, ProtogateError } from './errors.ts';

/** A fault and its remedy. A `ProtogateError` has the same fields. Code reads these fields, and never searches in a text. */
export interface Problem {
  /** The whole text, with the remedy. */
  readonly message: string;
  /** The text without the remedy. @default message */
  readonly summary?: string | undefined;
  /** What to do. Undefined if the problem has none. */
  readonly remedy?: string | undefined;
}

/** A problem with the message `SUMMARY: REMEDY`. */
export function withRemedy(summary: string, remedy: string): Problem {
  return { message: `${summary}: ${remedy}`, summary, remedy };
}

/** Puts a text before a problem, for example its key. */
export function prefixed(text: string, { message, summary = message, remedy }: Problem): Problem {
  return { message: text + message, summary: text + summary, remedy };
}

export function errorFor(code: ErrorCode, { message, summary = message, remedy }: Problem): ProtogateError {
  return new ProtogateError(code, summary, { remedy });
}
