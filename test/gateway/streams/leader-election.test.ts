import assert from 'node:assert/strict';
import { it } from 'node:test';
import { connect } from 'nats';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';
import { startCluster } from './nats-cluster.ts';

const PATIENT = { timeoutMs: 60_000 };

it('a missing JetStream leader is not reported as a missing dead-letter stream', async (t) => {
  const servers = await startCluster();
  t.after(() => Promise.all(servers.map((server) => server.stop())));
  const url = servers.map((server) => server.url).join();
  const client = await connect({ servers: servers.map((server) => server.url), maxReconnectAttempts: -1, reconnectTimeWait: 100 });
  const connection = new NatsConnection({ url, name: 'test', logger: recordingLogger(), maxBackoffMs: 200 });
  t.after(() => Promise.all([client.close(), connection.close()]));
  const manager = await eventually(() => client.jetstreamManager(), PATIENT);
  // Each server has one stream without replicas. These streams still answer while the cluster elects the leader that has the list of all
  // streams.
  const names = servers.map((_, i) => `DLQ_${i}`);
  for (const name of names) await eventually(() => manager.streams.add({ name, subjects: [`dlq.${name}.>`] }), PATIENT);
  await eventually(() => manager.streams.add({ name: 'ORDERS', subjects: ['orders.>'] }), PATIENT);
  const orders = await manager.streams.info('ORDERS');
  const queue = new DeadLetterQueue({ connection, streams: new Map(), logger: recordingLogger() });
  const codes = new Set<string>();
  const ensure = async () => {
    await connection.ready();
    const results = await Promise.allSettled(names.map((name) => queue.ensure(name, orders)));
    for (const result of results) if (result.status === 'rejected') codes.add(result.reason.code);
    return results.filter(({ status }) => status === 'fulfilled').length;
  };
  for (const server of servers) {
    await server.kill();
    for (let round = 0; round < 4; round++) await ensure();
    await server.restart();
    await eventually(async () => (await ensure()) === 3, PATIENT);
  }
  assert.ok(!codes.has('CONFIG_INVALID'), [...codes].join());
});
