import assert from 'node:assert/strict';
import { it } from 'node:test';
import { AckPolicy, nanos } from 'nats';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { run } from '../../cli/run.ts';
import { received, SLOW_MS } from '../hanging-module.ts';
import { metricOf } from '../in-process.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const [OTHERS, EACH, HANGING, ATTEMPTS, MAX_IN_FLIGHT] = [10, 6, 2, 3, 16];
/** Shorter than the calls of the hanging and the slow actor. */
const ACK_WAIT_MS = 1000;

it('if an actor hangs, only its own messages become dead letters; a slow actor receives its message exactly once', async (context) => {
  const rig = await Rig.forTest(context, { jetStream: true });
  const client = rig.nats;
  const manager = await client.jetstreamManager();
  await manager.streams.add({ name: 'TASKS', subjects: ['tasks.*'] });
  const durable = {
    durable_name: 'protogate',
    ack_policy: AckPolicy.Explicit,
    ack_wait: nanos(ACK_WAIT_MS),
    max_ack_pending: MAX_IN_FLIGHT,
  };
  await manager.consumers.add('TASKS', durable);
  const publish = (identity: string, text: string) => client.jetstream().publish(`tasks.${identity}`, JSON.stringify({ name: text }));
  for (let i = 0; i < HANGING; i++) await publish('hangs', `h${i}`);
  await publish('slow', 's');
  for (let i = 0; i < OTHERS * EACH; i++) await publish(`free-${i % OTHERS}`, String(i).padStart(2, '0'));

  const gateway = await rig.gateway({
    nats: {},
    http: {},
    host: 'test/gateway/hanging-module.ts',
    streams: [
      {
        ...{ stream: 'TASKS', durable: 'protogate', filter: 'tasks.*', ordered: 'key' },
        ...{ maxInFlight: MAX_IN_FLIGHT, maxDeliver: ATTEMPTS, backoff: ['50ms'], deadLetter: { stream: 'TASKS_DLQ' } },
        // Longer than the slow actor needs.
        route: {
          kind: 'Sluggish',
          identity: '$1',
          type: 'hello.HelloRequest',
          contentType: 'application/json',
          timeout: `${SLOW_MS + 1000}ms`,
        },
      },
    ],
  });
  const metric = (name: string) => metricOf(gateway, `protogate_stream_${name}`);

  let maxPending = 0;
  await eventually(async () => {
    maxPending = Math.max(maxPending, (await manager.consumers.info('TASKS', 'protogate')).num_ack_pending);
    assert.equal(await metric('dead_lettered_total'), HANGING);
  }, PATIENT);
  assert.ok(maxPending <= MAX_IN_FLIGHT, `${maxPending} unacknowledged`);
  assert.deepEqual(
    received.filter((line) => line.startsWith('hangs')),
    ['h0', 'h0', 'h0', 'h1', 'h1', 'h1'].map((text) => `hangs ${text}`),
  );
  // The hanging actor needs seconds, the others a few milliseconds per message.
  const free = received.flatMap((line, at) => (line.startsWith('free') ? [at] : []));
  assert.equal(free.length, OTHERS * EACH);
  assert.ok(Math.max(...free) < received.indexOf('hangs h1'), 'other actors do not wait');
  assert.deepEqual(
    received.filter((line) => line.startsWith('slow')),
    ['slow s'],
    `no redelivery after ${SLOW_MS / ACK_WAIT_MS} times ack_wait`,
  );
  assert.equal(await metric('acked_total'), OTHERS * EACH + 1);
  // Without progress messages to the server, the number would be 30. A few are allowed, because a slow machine can send progress too late.
  assert.ok((await metric('redelivered_total')) < 10, 'the server gets progress messages');

  const env = { PROTOGATE_URL: `http://${gateway.addresses.http}` };
  const listed = JSON.parse((await run(['dlq', 'ls', 'TASKS_DLQ', '--json'], { env })).stdout) as Record<string, unknown>[];
  assert.deepEqual(
    listed.map(({ subject, code, attempts, streamSequence }) => [subject, code, attempts, streamSequence]),
    [1, 2].map((sequence) => ['tasks.hangs', 'TIMEOUT', ATTEMPTS, sequence]),
  );
  assert.match(String(listed[0]!['reason']), /Sluggish\/hangs/);
});
