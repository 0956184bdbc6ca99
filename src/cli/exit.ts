import { ProtogateError } from '../common/errors.ts';
import { printable, writeJson } from '../common/output.ts';
import { withCommandName } from './command-name.ts';
import type { CliContext } from './context.ts';

/** Exit codes of all commands (docs/cli.md). */
export const EXIT = { done: 0, failed: 1, usage: 2, unreachable: 3, timedOut: 4 } as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Ends a command with a code and without further output. */
export class Exit extends Error {
  readonly code: ExitCode;

  constructor(code: ExitCode) {
    super(`exit ${code}`);
    this.code = code;
  }
}

/** The command line is wrong. Printed on stderr, exit code 2. */
export class UsageError extends Error {}

/** An error that a gateway has returned. So the gateway itself is reachable. */
export class ReturnedError extends ProtogateError {}

export function exitCodeOf(error: unknown): ExitCode {
  if (error instanceof UsageError) return EXIT.usage;
  if (!(error instanceof ProtogateError)) return EXIT.failed;
  switch (error.code) {
    case 'CONFIG_INVALID':
      return EXIT.usage;
    case 'UNREACHABLE':
      return error instanceof ReturnedError ? EXIT.failed : EXIT.unreachable;
    case 'TIMEOUT':
      return EXIT.timedOut;
    default:
      return EXIT.failed;
  }
}

/** @param isCall the command sends a message to an actor, so its errors have an outcome */
export function printError(error: Error, { stderr, command }: Pick<CliContext, 'stderr' | 'command'>, json: boolean, isCall = false): void {
  const { code, retryable } = error instanceof ProtogateError ? error : { code: undefined, retryable: false };
  const message = withCommandName(error.message, command);
  const outcome = isCall && error instanceof ProtogateError ? error.outcome : undefined;
  if (json) writeJson(stderr, { code, message, retryable, outcome });
  else if (code === 'CONFIG_INVALID') stderr.write(`${message}\n`);
  else
    stderr.write(
      `protogate: ${code === undefined ? '' : `${code}: `}${printable(message)}${outcome === undefined ? '' : ` (outcome: ${outcome})`}\n`,
    );
}
