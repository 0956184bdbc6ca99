import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { Conversions } from '../../../src/gateway/programs/conversions.ts';

it('other work runs between expensive conversions of small bodies, and they keep their order', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const conversions = new Conversions(new Turns(), 'a');
  const order: (number | string)[] = [];
  const convert = (i: number) => () => {
    nowMs += 10;
    order.push(i);
  };
  setImmediate(() => order.push('other'));
  await Promise.all([1, 2, 3, 4].map((i) => conversions.run(10, convert(i))));
  assert.deepEqual(order, [1, 'other', 2, 3, 4]);
});
