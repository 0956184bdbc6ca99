import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { InFlight } from '../../src/common/in-flight.ts';

const isSettled = (promise: Promise<unknown>) => Promise.race([promise.then(() => true), nextTurn(false)]);

it('wakes all who wait when the last work ends, each time', async () => {
  const inFlight = new InFlight();
  assert.ok(await isSettled(inFlight.idle()));
  for (let round = 0; round < 2; round++) {
    inFlight.begin();
    inFlight.begin();
    const waiting = [inFlight.idle(), inFlight.idle()];
    inFlight.end();
    assert.equal(await isSettled(Promise.race(waiting)), false);
    inFlight.end();
    assert.ok(await isSettled(Promise.all(waiting)));
  }
});

it('a signal ends only the wait of its caller', async () => {
  const inFlight = new InFlight();
  const stop = new AbortController();
  inFlight.begin();
  const [aborted, other] = [inFlight.idle(stop.signal), inFlight.idle()];
  stop.abort();
  assert.deepEqual([await isSettled(aborted), await isSettled(other), inFlight.count], [true, false, 1]);
});
