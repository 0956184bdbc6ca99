import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { CallLimit } from '../../../src/gateway/calls/call-limit.ts';

const wide = { maxInFlight: Number.POSITIVE_INFINITY, setting: 'x' };

describe('a call limit', () => {
  it('rejects calls above maxInFlight', () => {
    const limit = new CallLimit({ maxInFlight: 1, setting: 'inFlight of the route' });
    limit.acquire();
    assert.throws(() => limit.acquire(), { code: 'SHED', message: /^1 calls are in flight \(inFlight of the route\)/ });
    limit.release();
    limit.acquire();
    assert.equal(limit.inFlight, 1);
  });

  it('limits a burst to the rate, even after a long pause', () => {
    let nowMs = 0;
    const limit = new CallLimit({ ...wide, rate: 3, now: () => nowMs });
    for (const pause of [0, 3_600_000]) {
      nowMs += pause;
      for (let i = 0; i < 3; i++) limit.acquire();
      assert.throws(() => limit.acquire(), { code: 'SHED', message: /^more than 3 messages per second/ });
    }
  });

  it('over a longer time, admits as many calls as the rate allows', () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 50 }),
        fc.array(fc.integer({ min: 0, max: 400 }), { minLength: 1, maxLength: 200 }),
        (rate, pauses) => {
          let nowMs = 0;
          const limit = new CallLimit({ ...wide, rate, now: () => nowMs });
          let passed = 0;
          for (const pause of pauses) {
            nowMs += pause;
            try {
              for (;;) {
                limit.acquire();
                passed++;
              }
            } catch (error) {
              assert.equal((error as { code: string }).code, 'SHED');
            }
          }
          const budget = rate + (nowMs / 1000) * rate;
          assert.ok(passed <= budget + 1e-6, `${passed} of ${budget}`);
          // The pauses are shorter than a second, so the bucket never overflows for long.
          assert.ok(passed >= Math.floor(budget - rate) - 1, `${passed} of ${budget}`);
        },
      ),
    );
  });
});
