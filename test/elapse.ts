import type { TimerOptions } from 'node:timers';
import { setTimeout } from 'node:timers/promises';

/**
 * Waits for a time that is itself a part of the test: a slow actor, the pace of a load, an outage, or a known time limit of the code
 * under test. To wait for something to happen, use `eventually`. This is the only sleep that `test/project/sleeps.test.ts` permits.
 * @param _reason what takes this time
 */
export function elapse(ms: number, _reason: string, options?: TimerOptions): Promise<void> {
  return setTimeout(ms, undefined, options);
}
