import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Throttle } from '../../src/common/throttle.ts';

it('passes one event per interval and key, and counts the suppressed ones', () => {
  let now = 0;
  const throttle = new Throttle(1000);
  assert.equal(throttle.pass('a', now), 0);
  assert.equal(throttle.pass('a', now), undefined);
  assert.equal(throttle.pass('a', now), undefined);
  assert.equal(throttle.pass('b', now), 0);
  now = 999;
  assert.equal(throttle.pass('a', now), undefined);
  now = 1000;
  assert.equal(throttle.pass('a', now), 3);
  assert.equal(throttle.pass('a', now), undefined);
});

it('removes the oldest key when it is full', () => {
  const throttle = new Throttle(1000, Number.POSITIVE_INFINITY);
  for (let i = 0; i <= 1000; i++) throttle.pass(`peer ${i}`, 0);
  assert.equal(throttle.pass('peer 1000', 0), undefined);
  assert.equal(throttle.pass('peer 0', 0), 0);
});

it('limits the total number of events per interval, and truncates long keys', () => {
  let now = 0;
  const throttle = new Throttle(1000, 2);
  const passed = () => ['a', 'b', 'c', 'd'].filter((key) => throttle.pass(`${key}${'x'.repeat(1000)}${now}`, now) !== undefined);
  assert.deepEqual(passed(), ['a', 'b']);
  now = 1000;
  assert.deepEqual(passed(), ['a', 'b']);
});

it('does not keep the texts in memory from which keys were taken', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const throttle = new Throttle(1000);
  collect();
  const before = process.memoryUsage().heapUsed;
  for (let i = 0; i < 50; i++)
    throttle.pass(
      Buffer.from(`a long text ${i}${'x'.repeat(1_000_000)}`)
        .toString()
        .slice(0, 20),
    );
  collect();
  assert.ok(process.memoryUsage().heapUsed - before < 10_000_000);
});
