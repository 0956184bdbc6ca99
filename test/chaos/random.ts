import { seededRandom } from '../../src/kit/testkit/index.ts';

export type Random = ReturnType<typeof randomOf>;

/** The same seed gives the same choices. */
export function randomOf(seed: number) {
  const next = seededRandom(seed);
  const below = (limit: number) => Math.floor(next() * limit);
  return {
    below,
    chance: (probability: number) => next() < probability,
    pick: <T>(values: readonly T[]) => values[below(values.length)]!,
    shuffled<T>(values: readonly T[]): T[] {
      const keyed = values.map((value) => ({ value, key: next() }));
      return keyed.sort((a, b) => a.key - b.key).map(({ value }) => value);
    },
  };
}
