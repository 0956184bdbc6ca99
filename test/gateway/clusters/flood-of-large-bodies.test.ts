// Regression: a hundred invalid bodies of 1 MB blocked the event loop for 0.3 s or more each. The NATS server disconnected the gateway as a
// slow consumer, and the cluster evicted it.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { ConsulServer, eventually, GatewayProcess, NatsServer } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';

const MB = 1_000_000;
const BODIES = [
  `{"delta":"${'9'.repeat(MB)}"}`,
  `{${Array.from({ length: MB / 12 }, (_, i) => `"x${i}":1`).join(',')}}`,
  `{"delta":"1"${' '.repeat(MB)}}`,
  '['.repeat(MB),
].map((text) => Buffer.from(text));

it('during a flood of large bodies, a gateway keeps its NATS connection and its membership, and replies to other callers', async (context) => {
  const [consul, server] = await Promise.all([ConsulServer.start(), NatsServer.start()]);
  const provider = { consul: { url: consul.url } };
  const membership = { name: 'm', dialect: 'go', cluster: 'c', role: 'member', listen: '127.0.0.1:0', provider };
  const host = await GatewayProcess.start({ memberships: [membership], host: moduleInCheckout('demo/host.ts') });
  const gateway = await GatewayProcess.start({
    memberships: [membership],
    nats: { url: server.url },
    http: { listen: '127.0.0.1:0' },
    schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
  });
  const [normalClient, floodingClient] = await Promise.all([connect({ servers: server.url }), connect({ servers: server.url })]);
  context.after(async () => {
    await Promise.all([normalClient.close(), floodingClient.close(), gateway.stop(), host.stop()]);
    await Promise.all([consul.stop(), server.stop()]);
  });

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
    server.log.filter((line) => /slow consumer/i.test(line)),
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
