// Regression: a draining gateway refused calls that the NATS server had sent before it received the unsubscribe.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { headers } from 'nats';
import { Rig } from '../rig.ts';

it('a draining gateway replies to all calls that it has received', async (context) => {
  const rig = await Rig.forTest(context);
  const gateway = await rig.gateway({ nats: {}, host: 'demo/host.ts' });
  const requestHeaders = headers();
  requestHeaders.set('Grain-Timeout', '50s');
  const call = (name: string) =>
    rig.nats.request(`grain.Hello.${name}.SayHello`, JSON.stringify({ name }), { timeout: 60_000, headers: requestHeaders });
  const answers = Array.from({ length: 300 }, (_, i) => call(`person-${i % 10}`));
  await rig.nats.flush();
  const drained = gateway.drain();
  assert.deepEqual(
    (await Promise.all(answers)).map(
      ({ headers, data }) => headers?.get('Grain-Error') || (JSON.parse(Buffer.from(data).toString()) as object),
    ),
    answers.map((_, i) => ({ message: `Hello person-${i % 10} from ts` })),
  );
  await drained;
});
