import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { Lease, MemoryStore } from '../../../src/member/state/index.ts';

it('a lease that expires during its renewal is lost, although the renewal succeeds', async (t) => {
  let clockMs = 0;
  const store = new MemoryStore();
  const save = store.save.bind(store);
  let saves = 0;
  store.save = async (...args) => {
    // The lease is held for 800 ms. The response to the renewal arrives after that.
    if (++saves === 2) clockMs = 900;
    return save(...args);
  };
  const lease = new Lease({
    open: async () => store,
    key: { kind: 'ORDERS', identity: 'protogate' },
    owner: 'a',
    ttlMs: 1000,
    logger: silentLogger,
    now: () => clockMs,
  });
  t.after(() => lease.release());
  const lost = await lease.acquire(new AbortController().signal);
  clockMs = 700;
  await eventually(() => assert.equal(saves, 2));
  assert.equal(lease.held, false);
  await eventually(() => assert.ok(lost.aborted));
});

it('a lease is kept when a renewal conflicts and the store cannot be read', async (t) => {
  const store = new MemoryStore();
  const [save, load] = [store.save.bind(store), store.load.bind(store)];
  let saves = 0;
  let failedLoads = 0;
  store.save = async (...args) => {
    const version = await save(...args);
    // The value is stored, but the response is lost: the next renewal uses an old version.
    if (++saves === 2) throw new Error('no answer');
    return version;
  };
  store.load = async (...args) => {
    if (saves === 2 && failedLoads++ === 0) throw new Error('no answer');
    return load(...args);
  };
  const key = { kind: 'ORDERS', identity: 'protogate' };
  const lease = new Lease({ open: async () => store, key, owner: 'a', ttlMs: 1000, logger: silentLogger, now: () => 0 });
  const lost = await lease.acquire(new AbortController().signal);
  t.after(() => lease.release());
  await eventually(() => assert.ok(saves >= 3 || lost.aborted));
  assert.ok(failedLoads > 0);
  assert.equal(lost.aborted, false);
});
