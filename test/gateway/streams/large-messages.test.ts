import assert from 'node:assert/strict';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { ConsulServer, eventually, GatewayProcess, NatsServer } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';

/** In total more than the NATS server buffers for a client (64 MiB), and far more than `limits.maxOutbox`. */
const [MESSAGES, BYTES] = [150, 900_000];

it('all messages of a backlog of large messages are delivered, without redelivery or dead letters', async (context) => {
  const [consul, server] = await Promise.all([ConsulServer.start(), NatsServer.start({ jetStream: true })]);
  const client = await connect({ servers: server.url });
  const processes: GatewayProcess[] = [];
  context.after(async () => {
    await Promise.all(processes.map((process) => process.stop()));
    await client.close();
    await Promise.all([consul.stop(), server.stop()]);
  });
  await (await client.jetstreamManager()).streams.add({ name: 'LARGE', subjects: ['large.*'] });
  const body = JSON.stringify({ name: 'x'.repeat(BYTES) });
  for (let i = 0; i < MESSAGES; i++) await client.jetstream().publish(`large.${i}`, body);

  const start = async (more: object) => {
    const membership = { name: 'm', dialect: 'go', cluster: 'c', listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } };
    const process = await GatewayProcess.start({ memberships: [membership], ...more });
    processes.push(process);
    return process;
  };
  await start({ host: moduleInCheckout('demo/host.ts') });
  const route = { kind: 'Hello', identity: '$1', method: 'SayHello', timeout: '60s' };
  const gateway = await start({
    ...{ nats: { url: server.url }, http: { listen: '127.0.0.1:0' }, schemas: [join(PACKAGE_FOLDER, 'proto/demo')] },
    streams: [
      { stream: 'LARGE', durable: 'd', filter: 'large.*', maxDeliver: 2, backoff: ['10ms'], deadLetter: { stream: 'LARGE_DLQ' }, route },
    ],
  });
  const metric = async (name: string) => {
    const metrics = await (await fetch(`http://${gateway.addresses.http}/metrics`)).text();
    return Number(new RegExp(`^protogate_stream_${name}\\{[^}]*\\} (\\d+)$`, 'm').exec(metrics)?.[1]);
  };
  await eventually(async () => assert.equal((await metric('acked_total')) + (await metric('dead_lettered_total')), MESSAGES), {
    timeoutMs: 120_000,
  });
  assert.equal(await metric('dead_lettered_total'), 0);
  assert.equal(await metric('redelivered_total'), 0);
});
