const FIRST_MS = 200;
const MAX_MS = 5000;

/**
 * Returns the pause after a failure, in ms. `failures` is the number of consecutive failures before this one. The pause doubles from 0.2 s
 * to 5 s. Each pause is shortened by a random amount, at most by half.
 */
export function backoffMs(failures: number, random: () => number): number {
  return Math.min(FIRST_MS * 2 ** failures, MAX_MS) * (0.5 + random() / 2);
}
