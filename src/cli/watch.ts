import { toError } from '../common/errors.ts';
import { orAborted, pause } from '../common/waiting.ts';
import type { CliContext } from './context.ts';
import { printError } from './exit.ts';
import { terminalWidth } from './table.ts';

const INTERVAL_MS = 1000;
const CLEAR = '\u001b[H\u001b[J';

/**
 * Reads a text each second until a signal to stop. A terminal always shows the last text. Files and pipes get the first text, and then the
 * lines that were removed (-) or added (+).
 * @param check rejects while the text is not complete: then the last text stays valid
 * @param isJson whether the text is JSON: then prints the whole text at each change, and clears no terminal
 * @throws the error of the first read. Later, prints one error for each interruption
 */
export async function watch(read: () => Promise<string>, check: () => Promise<void>, context: CliContext, isJson: boolean): Promise<void> {
  const { stdout } = context;
  const isRedrawn = terminalWidth(stdout) !== undefined && !isJson;
  let shown = await read();
  let isInterrupted = false;
  stdout.write(isRedrawn ? CLEAR + shown : shown);
  const stop = new AbortController();
  const removeListener = context.onStopSignal(() => stop.abort());
  while (await pause(INTERVAL_MS, stop.signal)) {
    const text = await orAborted(check().then(read), stop.signal).catch(toError);
    if (stop.signal.aborted) break;
    if (text instanceof Error) {
      if (!isInterrupted) printError(text, context, isJson);
      isInterrupted = true;
    } else {
      // On a terminal, this also removes the error.
      if (text !== shown || (isInterrupted && isRedrawn)) stdout.write(isRedrawn ? CLEAR + text : isJson ? text : changes(shown, text));
      shown = text;
      isInterrupted = false;
    }
  }
  removeListener();
}

/** Ignores the number of spaces, because one longer name makes a column of all lines wider. */
function changes(before: string, after: string): string {
  const [old, current] = [before, after].map(
    (text) =>
      new Map(
        text
          .trimEnd()
          .split('\n')
          .map((line) => [line.replace(/ +/g, ' '), line]),
      ),
  ) as [Map<string, string>, Map<string, string>];
  const removed = [...old].filter(([key]) => !current.has(key)).map(([, line]) => `- ${line}\n`);
  const added = [...current].filter(([key]) => !old.has(key)).map(([, line]) => `+ ${line}\n`);
  return [...removed, ...added].join('');
}
