import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Backoff, backoffMs } from '../../src/common/backoff.ts';

const pauses = (backoff: Backoff) => [0, 1, 2, 5, 5000].map((failures) => backoffMs(failures, backoff));

it('doubles the pause up to the maximum', () => {
  assert.deepEqual(pauses({}), [200, 400, 800, 5000, 5000]);
  assert.deepEqual(pauses({ firstMs: 1000, maxMs: 60_000 }), [1000, 2000, 4000, 32_000, 60_000]);
  assert.deepEqual(pauses({ firstMs: 0 }), [0, 0, 0, 0, 0]);
});

it('shortens the pause at most by half', () => {
  assert.deepEqual(pauses({ random: () => 0 }), [100, 200, 400, 2500, 2500]);
  assert.deepEqual(pauses({ random: () => 0.5 }), [150, 300, 600, 3750, 3750]);
});
