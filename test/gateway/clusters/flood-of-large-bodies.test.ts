// Regression: a hundred invalid bodies of 1 MB blocked the event loop for 0.3 s or more each. The NATS server disconnected the gateway as a
// slow consumer, and the cluster evicted it.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Rig } from '../rig.ts';

const MB = 1_000_000;
const BODIES = [
  `{"delta":"${'9'.repeat(MB)}"}`,
  `{${Array.from({ length: MB / 12 }, (_, i) => `"x${i}":1`).join(',')}}`,
  `{"delta":"1"${' '.repeat(MB)}}`,
  '['.repeat(MB),
].map((text) => Buffer.from(text));

it('during a flood of large bodies, a gateway keeps its NATS connection and its membership, and replies to other callers', async (context) => {
  const rig = await Rig.forTest(context);
  const memberships = [rig.membership('m', { role: 'member' })];
  await rig.gatewayProcess({ memberships, host: 'demo/host.ts', schemas: [] });
  const gateway = await rig.gatewayProcess({ memberships, nats: {}, http: {} });
  const [normalClient, floodingClient] = [rig.nats, await rig.connect()];

  let ended = false;
  const replies = Array.from({ length: 100 }, (_, i) =>
    floodingClient.request(`grain.Counter.${i}.Increment`, BODIES[i % BODIES.length], { timeout: 120_000 }),
  );
  const flood = Promise.all(replies).finally(() => {
    ended = true;
  });
  let calls = 0;
  for (; !ended || calls < 10; calls++) {
    const { data } = await normalClient.request(`grain.Hello.person-${calls}.SayHello`, '{"name":"Ann"}', { timeout: 60_000 });
    assert.deepEqual(JSON.parse(Buffer.from(data).toString()), { message: 'Hello Ann from ts' });
  }
  const codes = (await flood).map(({ headers }) => headers?.get('Grain-Error') || 'OK');
  assert.deepEqual(
    codes.filter((code, i) => code !== (i % BODIES.length === 2 ? 'OK' : 'BAD_REQUEST') && code !== 'SHED'),
    [],
  );
  assert.deepEqual(
    rig.server.log.filter((line) => /slow consumer/i.test(line)),
    [],
  );
  assert.deepEqual(
    gateway.process.log.filter((line) => /lost the connection|evicted/.test(line)),
    [],
  );
  await eventually(async () => {
    const members = (await (await fetch(`http://${gateway.addresses.http}/v1/members`)).json()) as unknown[];
    return members.length === 2;
  });
});
