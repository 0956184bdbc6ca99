import { it } from 'node:test';
import { checkNames } from '../../../src/member/wire/reader.ts';
import { assertSimilarCost, collidingNumbers } from '../../cost.ts';

it('checkNames takes as long for a map with colliding keys as for another one', () => {
  const checking = (keys: readonly number[]) => {
    const message = { metadata: Object.fromEntries(keys.map((key) => [key, ''])) };
    return () => checkNames(message);
  };
  const numbers = collidingNumbers(40_000);
  assertSimilarCost(checking(numbers.map((_, i) => i * 30_011)), [['colliding keys', checking(numbers)]]);
});
