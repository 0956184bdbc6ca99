import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { CallCapacity, type Permit } from '../../../src/gateway/calls/call-capacity.ts';

const HOSTED = ['shop.Order', 'shop.Cart', 'shop.Stock'];

function capacityOf(maxCalls: number, maxBytes = 1000): CallCapacity {
  return new CallCapacity({ maxCalls, maxBytes });
}

/** Acquires permits until the capacity is used up. Returns their number. */
function fill(capacity: CallCapacity, kind: string, identityOf: (i: number) => string, bytes = 0): number {
  for (let i = 0; ; i++) {
    try {
      capacity.acquire(kind, { identity: identityOf(i) }, bytes);
    } catch (error) {
      assert.equal((error as { code: string }).code, 'SHED');
      return i;
    }
  }
}

describe('CallCapacity', () => {
  it('limits a single kind and keeps room for others', () => {
    const capacity = capacityOf(4096);
    assert.equal(fill(capacity, 'shop.Order', String), 3277);
    assert.throws(() => capacity.acquire('shop.Order', { identity: 'x' }), {
      code: 'SHED',
      message: '3277 of 4096 calls (limits.inFlight) are in flight, 3277 of them for shop.Order, 0 for this actor; try again later',
    });
    assert.ok(fill(capacity, 'shop.Cart', String) > 600);
    assert.ok(fill(capacity, 'shop.Stock', String) > 100);
  });

  it('keeps room for a kind with the same name in another cluster', () => {
    const capacity = capacityOf(4096);
    const acquire = (membership: string) => capacity.acquire('Counter', { identity: 'x', membership });
    assert.throws(() => {
      for (;;) acquire('frozen');
    });
    for (let i = 0; i < 500; i++) acquire('healthy');
  });

  it('limits a kind in all clusters together, whether calls name a cluster or not', () => {
    const clusters = [undefined, 'dotnet', 'go', 'unknown'];
    for (const first of [0, 1]) {
      const capacity = capacityOf(4096);
      let calls = 0;
      for (const membership of [...clusters.slice(first), ...clusters.slice(0, first)]) {
        assert.throws(
          () => {
            for (let i = 0; ; i++, calls++) capacity.acquire('shop.Order', { identity: String(i), membership });
          },
          { code: 'SHED' },
        );
      }
      assert.equal(calls, 3277);
      assert.ok(!capacity.hasRoom('shop.Order', { identity: 'x', membership: 'kotlin' }));
      assert.ok(fill(capacity, 'shop.Cart', String) > 600);
    }
  });

  it('keeps room for other actors of a kind when one or fifty actors hang', () => {
    for (const hanging of [1, 50]) {
      const capacity = capacityOf(4096);
      assert.ok(fill(capacity, 'shop.Order', (i) => `hangs${i % hanging}`) > 2700);
      capacity.acquire('shop.Order', { identity: 'healthy' });
    }
  });

  it('counts all kinds that no member hosts as a single kind', () => {
    const capacity = capacityOf(100);
    for (let i = 0; i < 80; i++) capacity.acquire(undefined, { identity: String(i) });
    assert.throws(() => capacity.acquire(undefined, { identity: 'x' }), /for no hosted kind/);
    capacity.acquire('shop.Order', { identity: 'x' });
  });

  it('also limits the bytes of calls, but admits calls without bytes', () => {
    const capacity = capacityOf(4096, 1000);
    assert.equal(fill(capacity, 'shop.Order', String, 10), 80);
    capacity.acquire('shop.Cart', { identity: 'x' }, 10);
    capacity.acquire('shop.Order', { identity: 'x' });
    assert.throws(() => capacity.acquire('shop.Cart', { identity: 'x' }, 200), /limits\.inFlightBytes/);
  });

  it('never exceeds its limits, admits a new kind while capacity is left, and frees all capacity on release', () => {
    const step = fc.record({
      kind: fc.constantFrom(...HOSTED),
      identity: fc.constantFrom('a', 'b'),
      bytes: fc.nat(50),
      releases: fc.boolean(),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
        const capacity = capacityOf(40);
        const permits: { permit: Permit; kind: string }[] = [];
        for (const { kind, identity, bytes, releases } of steps) {
          const released = releases ? permits.shift() : undefined;
          if (released !== undefined) capacity.release(released.permit);
          const used = permits.reduce((sum, { permit }) => sum + permit.bytes, 0);
          try {
            permits.push({ permit: capacity.acquire(kind, { identity }, bytes), kind });
          } catch {
            assert.ok(permits.length === 40 || used + bytes > 1000 || permits.some((other) => other.kind === kind));
          }
          assert.ok(permits.length <= 40 && permits.reduce((sum, { permit }) => sum + permit.bytes, 0) <= 1000);
        }
        for (const { permit } of permits) capacity.release(permit);
        assert.equal(fill(capacity, 'shop.Order', String), 32);
        assert.equal(fill(capacityOf(40), 'shop.Order', String), 32);
      }),
    );
  });
});
