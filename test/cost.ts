import assert from 'node:assert/strict';
import { ProtogateError } from '../src/common/errors.ts';

/** Maximum time of a body, relative to the ordinary body. */
const MAX_RATIO = 20;

/** Returns the CPU time of `read` in ms, so other processes have no influence. */
export function timeOf(read: () => unknown): number {
  const before = process.cpuUsage();
  try {
    read();
  } catch (error) {
    assert.ok(error instanceof ProtogateError, String(error));
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** Returns numbers with the same hash in V8's maps. Inverts `ComputeUnseededHash`, which uses no secret seed. */
export function collidingNumbers(count: number): number[] {
  const inverse = (factor: number): number => {
    let found = factor;
    for (let i = 0; i < 5; i++) found = Math.imul(found, 2 - Math.imul(factor, found));
    return found;
  };
  const unshift = (mixed: number, bits: number): number => {
    let found = mixed;
    for (let done = bits; done < 32; done += bits) found = mixed ^ (found >>> bits);
    return found;
  };
  return Array.from({ length: count }, (_, i) => {
    const afterSecond = unshift(Math.imul(unshift(i << 16, 16), inverse(2057)), 4);
    const afterFirst = unshift(Math.imul(afterSecond, inverse(5)), 12);
    return Math.imul(afterFirst + 1, inverse((1 << 15) - 1));
  });
}

/** Fails if a body takes much longer than the ordinary one. Relative times do not depend on the speed of the machine. */
export function assertSimilarCost(
  ordinary: () => unknown,
  others: Iterable<readonly [name: string, read: () => unknown]>,
  maxRatio = MAX_RATIO,
): void {
  // Throws if the ordinary body is rejected.
  ordinary();
  const ordinaryMs = Math.min(...Array.from({ length: 5 }, () => timeOf(ordinary)));
  const limitMs = maxRatio * ordinaryMs;
  const slow: string[] = [];
  for (const [name, read] of others) {
    let bestMs = timeOf(read);
    for (let again = 0; again < 2 && bestMs > limitMs; again++) bestMs = Math.min(bestMs, timeOf(read));
    if (bestMs > limitMs) slow.push(`${name}: ${bestMs.toFixed()} ms, ${(bestMs / ordinaryMs).toFixed(1)} times the ordinary body`);
  }
  assert.deepEqual(slow, []);
}
