import { createHash } from 'node:crypto';

/**
 * Chooses the values for this run, if the tests with the other values make similar checks, and all of them would take too long. Only a
 * complete run of `npm test` chooses: it sets TEST_SEED. Without this variable, other runs use all values.
 * @returns a function that returns the value for the `skip` option of a test: false, or why the value was left out
 */
export function chooseSome<T>(count: number, values: readonly T[]): (value: unknown) => string | false {
  const seed = process.env['TEST_SEED'];
  if (seed === undefined) return () => false;
  // Choices among different values are independent, so each combination has a seed. Files with the same values make the same choice.
  const start = createHash('sha256').update(`${seed} ${values}`).digest().readUInt32BE() % values.length;
  const chosen = new Set(Array.from({ length: count }, (_, i) => values[(start + i) % values.length]));
  return (value) =>
    values.includes(value as T) &&
    !chosen.has(value as T) &&
    `other runs have this variant; TEST_SEED=${seed} has chosen ${[...chosen].join(', ')}`;
}
