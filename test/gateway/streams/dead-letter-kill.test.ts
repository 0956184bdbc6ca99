import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { DeadLetterSummary } from '../../../src/gateway/api/dead-letters.ts';
import { eventually, type GatewayProcess } from '../../../src/kit/testkit/index.ts';
import { run } from '../../cli/run.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const LETTERS = 300;
const REPLAYED = 20;

it('no dead letter is lost if the gateway is killed during a replay', async (context) => {
  const rig = await Rig.forTest(context, { jetStream: true });
  const client = rig.nats;
  const { streams } = await client.jetstreamManager();
  await streams.add({ name: 'MOODS', subjects: ['moods.*'] });
  const config = {
    nats: {},
    http: {},
    host: 'test/gateway/routes/legacy-module.ts',
    streams: [
      {
        ...{ stream: 'MOODS', durable: 'protogate', filter: 'moods.*', deadLetter: { stream: 'MOODS_DLQ' } },
        route: { kind: 'Greeter', identity: '$1', type: 'hello.HelloRequest', contentType: 'application/json' },
      },
    ],
  };
  const gateway = await rig.gatewayProcess(config);
  const dlq = (of: GatewayProcess, ...args: readonly string[]) =>
    run(['dlq', ...args], { env: { PROTOGATE_URL: `http://${of.addresses.http}` } });
  const letters = async (of: GatewayProcess) =>
    JSON.parse((await dlq(of, 'ls', 'MOODS_DLQ', '--limit', '1000', '--json')).stdout) as DeadLetterSummary[];

  // Invalid messages become dead letters immediately, and again after each replay.
  await Promise.all(Array.from({ length: LETTERS }, (_, i) => client.jetstream().publish('moods.a', 'no JSON', { msgID: `m${i}` })));
  await eventually(async () => assert.equal((await streams.info('MOODS_DLQ')).state.messages, LETTERS), PATIENT);
  const first = (await streams.info('MOODS_DLQ')).state.last_seq;

  // Kill the gateway when it deletes a dead letter. The message must be in the stream again by then.
  const killed = new Promise<void>((resolve) => {
    let removals = 0;
    client.subscribe('$JS.API.STREAM.MSG.DELETE.MOODS_DLQ', {
      callback: () => {
        if (++removals === REPLAYED) resolve(gateway.process.kill().then(() => {}));
      },
    });
  });
  await client.flush();
  const replaying = dlq(gateway, 'replay', 'MOODS_DLQ', '--all');
  await killed;
  assert.notEqual((await replaying).code, 0, 'the command reports the failure');

  const next = await rig.gatewayProcess(config);
  const kept = new Set((await letters(next)).filter(({ sequence }) => sequence <= first).map(({ id }) => id));
  const { last_seq } = (await streams.info('MOODS')).state;
  const back = await Promise.all(
    Array.from({ length: last_seq - LETTERS }, (_, i) => streams.getMessage('MOODS', { seq: LETTERS + 1 + i })),
  );
  const ids = back.map(({ header }) => header.get('Grain-Message-Id'));
  context.diagnostic(`${ids.length} replayed, ${kept.size} kept, ${LETTERS} in total`);
  assert.ok(kept.size > 0);
  assert.deepEqual([...new Set([...kept, ...ids])].sort(), Array.from({ length: LETTERS }, (_, i) => `m${i}`).sort());

  // This also replays the message whose first replay was interrupted.
  assert.equal((await dlq(next, 'replay', 'MOODS_DLQ', '--all')).code, 0);
  await eventually(async () => assert.equal(new Set((await letters(next)).map(({ id }) => id)).size, LETTERS), PATIENT);
});
