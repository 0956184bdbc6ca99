import { setImmediate as nextTurn } from 'node:timers/promises';

/** The calls of one turn of the event loop share one run. It starts after them, so its result is never older than a call. */
export function oncePerTurn<T>(run: () => Promise<T>): () => Promise<T> {
  let next: Promise<T> | undefined;
  return () => {
    next ??= nextTurn().then(() => {
      next = undefined;
      return run();
    });
    return next;
  };
}
