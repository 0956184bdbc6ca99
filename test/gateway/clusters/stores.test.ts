import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { StoreProbe } from '../../../src/gateway/clusters/stores.ts';
import { MemoryStore } from '../../../src/member/state/index.ts';

it('a full store is an outage for all gateways until the failed size fits, but the limit for one value is none', async (t) => {
  const store = new MemoryStore({ maxStateBytes: 5000 });
  const save = store.save.bind(store);
  let freeBytes = 100;
  store.save = (key, state, expected) => (state.length > freeBytes ? Promise.reject(new Error('full')) : save(key, state, expected));
  const probes = [0, 1].map(() => new StoreProbe('s', () => store, silentLogger, t.signal));
  const areUsable = async () => {
    for (const probe of probes) await probe.run();
    return probes.map(({ problem }) => problem === undefined);
  };
  await Promise.all([probes[1]!.suspect(), probes[0]!.suspect(1500)]);
  assert.deepEqual(await areUsable(), [false, false]);
  freeBytes = 1500;
  assert.deepEqual(await areUsable(), [true, true]);
  freeBytes = Number.POSITIVE_INFINITY;
  await probes[0]!.suspect(6000);
  assert.deepEqual(await areUsable(), [true, true]);
});
