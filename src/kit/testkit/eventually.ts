import { setTimeout as sleep } from 'node:timers/promises';
import { toError } from '../../common/errors.ts';
import { keepRunning } from '../../common/waiting.ts';

export interface EventuallyOptions {
  /** Maximum time until the condition is true, in ms. Keep it high: a high limit makes only failing tests slower. @default 15000 */
  readonly timeoutMs?: number;
  /** Time between two checks, in ms. @default 25, and after half a second a twentieth of the time so far */
  readonly everyMs?: number;
}

/**
 * Polls until `condition` returns a value other than false without throwing, and returns that value. The condition can be an assertion or a
 * predicate.
 * @throws the last error of the condition, after `timeoutMs`
 */
export function eventually<T>(condition: () => T | Promise<T>, options: EventuallyOptions = {}): Promise<Exclude<T, false>> {
  return keepRunning(poll(condition, options));
}

async function poll<T>(condition: () => T | Promise<T>, { timeoutMs = 15_000, everyMs }: EventuallyOptions): Promise<Exclude<T, false>> {
  const startedAt = performance.now();
  for (;;) {
    let failure: Error;
    try {
      const result = await condition();
      if (result !== false) return result as Exclude<T, false>;
      failure = new Error(`still false: ${condition}`);
    } catch (thrown) {
      failure = toError(thrown);
    }
    const elapsedMs = performance.now() - startedAt;
    if (elapsedMs > timeoutMs) {
      failure.message = `not within ${timeoutMs} ms: ${failure.message}`;
      throw failure;
    }
    await sleep(everyMs ?? Math.max(25, elapsedMs / 20));
  }
}
