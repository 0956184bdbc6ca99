import assert from 'node:assert/strict';
import { it } from 'node:test';
import { headers } from 'nats';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };

it('a call over NATS fails with SHED if the gateway has reached limits.activations', async (context) => {
  const rig = await Rig.forTest(context);
  await rig.gateway({ nats: {}, host: 'test/gateway/hanging-module.ts', limits: { activations: 1 } });
  const typed = headers();
  typed.set('Grain-Type', 'hello.HelloRequest');
  const ask = async (identity: string) => {
    const answer = await rig.nats.request(`grain.Sluggish.${identity}.-`, '{}', { headers: typed, timeout: 30_000 });
    const { retryable, message } = answer.headers?.has('Grain-Error') ? answer.json<{ retryable: boolean; message: string }>() : {};
    return {
      code: answer.headers?.get('Grain-Error') ?? '',
      number: answer.headers?.get('Nats-Service-Error-Code') ?? '',
      retryable,
      message,
    };
  };
  await eventually(async () => assert.equal((await ask('slow')).code, ''), PATIENT);
  const slow = ask('slow');
  const { message, ...refusal } = await ask('free');
  assert.deepEqual(refusal, { code: 'SHED', number: '429', retryable: true });
  assert.match(String(message), /Sluggish\/free was not activated, because the limit/);
  assert.equal((await slow).code, '');
  // The slow actor is idle now, so the gateway can stop it to make room for `free`.
  await eventually(async () => assert.equal((await ask('free')).code, ''), PATIENT);
});
