import assert from 'node:assert/strict';
import { it } from 'node:test';
import { headers } from 'nats';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const TIMEOUT = { timeoutMs: 60_000 };

it('other actors of a kind reply while one of them hangs', async (context) => {
  const rig = await Rig.forTest(context);
  await rig.gateway({ nats: {}, host: 'test/gateway/hanging-module.ts', limits: { requestTimeout: '5s', inFlight: 40 } });
  const typed = headers();
  typed.set('Grain-Type', 'hello.HelloRequest');
  const call = async (identity: string) => {
    const answer = await rig.nats.request(`grain.Sluggish.${identity}.-`, '{}', { headers: typed, timeout: 30_000 });
    return answer.headers?.get('Grain-Error') || 'OK';
  };
  await eventually(async () => assert.equal(await call('free'), 'OK'), TIMEOUT);
  const pending = Array.from({ length: 80 }, () => call('hangs'));
  assert.equal(await Promise.race(pending), 'SHED');
  for (let i = 0; i < 10; i++) assert.equal(await call('free'), 'OK');
  await Promise.all(pending);
});
