// Regression: a draining gateway refused calls that the NATS server had sent before it received the unsubscribe.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { headers } from 'nats';
import { startSmallGateway } from '../small-gateway.ts';

it('a draining gateway replies to all calls that it has received', async (context) => {
  const { gateway, client } = await startSmallGateway(context, { host: 'demo/host.ts' });
  const requestHeaders = headers();
  requestHeaders.set('Grain-Timeout', '50s');
  const call = (name: string) =>
    client.request(`grain.Hello.${name}.SayHello`, JSON.stringify({ name }), { timeout: 60_000, headers: requestHeaders });
  const answers = Array.from({ length: 300 }, (_, i) => call(`person-${i % 10}`));
  await client.flush();
  const drained = gateway.drain();
  assert.deepEqual(
    (await Promise.all(answers)).map(
      ({ headers, data }) => headers?.get('Grain-Error') || (JSON.parse(Buffer.from(data).toString()) as object),
    ),
    answers.map((_, i) => ({ message: `Hello person-${i % 10} from ts` })),
  );
  await drained;
});
