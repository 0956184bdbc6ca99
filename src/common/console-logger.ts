import { inspect } from 'node:util';
import type { LogFields, Logger } from './logger.ts';
import { printable, visible } from './output.ts';
import { Throttle } from './throttle.ts';

/**
 * Logs warnings and errors to the console. The default logger of the library. It logs the same text with the same error once in 10 s, because
 * all activations of a kind can fail for the same reason.
 */
export function consoleLogger(common: LogFields = {}, throttle = new Throttle()): Logger {
  const log = (fields: LogFields, message: string): void => {
    const { err, ...others } = { ...common, ...fields };
    const key = err instanceof Error ? `${message}: ${err.message}` : message;
    if (throttle.pass(key) === undefined) return;
    // biome-ignore lint/suspicious/noConsole: users expect errors there
    console.error(
      '%s',
      printable(message),
      ...(Object.keys(others).length > 0 ? [visible(inspect(others))] : []),
      ...(err instanceof Error ? [`\n${stackOf(err).split('\n').map(printable).join('\n')}`] : []),
    );
  };
  return { debug() {}, info() {}, warn: log, error: log, child: (fields) => consoleLogger({ ...common, ...fields }, throttle) };
}

/** Errors of libraries can have other fields with secrets, for example the headers of a request. */
function stackOf({ stack, message, cause }: Error): string {
  return (stack ?? message) + (cause instanceof Error ? `\nCaused by: ${stackOf(cause)}` : '');
}
