import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { metricOf } from '../in-process.ts';
import { Rig } from '../rig.ts';

/** In total more than the NATS server buffers for a client (64 MiB), and far more than `limits.maxOutbox`. */
const [MESSAGES, BYTES] = [150, 900_000];

it('all messages of a backlog of large messages are delivered, without redelivery or dead letters', async (context) => {
  const rig = await Rig.forTest(context, { jetStream: true });
  await (await rig.nats.jetstreamManager()).streams.add({ name: 'LARGE', subjects: ['large.*'] });
  const body = JSON.stringify({ name: 'x'.repeat(BYTES) });
  for (let i = 0; i < MESSAGES; i++) await rig.nats.jetstream().publish(`large.${i}`, body);

  await rig.gatewayProcess({ host: 'demo/host.ts', schemas: [] });
  const route = { kind: 'Hello', identity: '$1', method: 'SayHello', timeout: '60s' };
  const gateway = await rig.gatewayProcess({
    nats: {},
    http: {},
    streams: [
      { stream: 'LARGE', durable: 'd', filter: 'large.*', maxDeliver: 2, backoff: ['10ms'], deadLetter: { stream: 'LARGE_DLQ' }, route },
    ],
  });
  const metric = (name: string) => metricOf(gateway, `protogate_stream_${name}`);
  await eventually(async () => assert.equal((await metric('acked_total')) + (await metric('dead_lettered_total')), MESSAGES), {
    timeoutMs: 120_000,
  });
  assert.equal(await metric('dead_lettered_total'), 0);
  assert.equal(await metric('redelivered_total'), 0);
});
