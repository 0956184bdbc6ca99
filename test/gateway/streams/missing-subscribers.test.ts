import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const route = { kind: 'Counter', identity: '$1', method: '$2' };
const stream = { stream: 'JOBS', durable: 'd', filter: 'jobs.*.*', route, maxInFlight: 2, maxDeliver: 2, backoff: ['10ms'] };
const CONFIG = { nats: {}, programs: [{ kind: 'Counter', in: 'm' }], streams: [stream] };

it('messages for a method without a subscriber use their attempts, unless the whole program is down', async (t) => {
  const rig = await Rig.forTest(t, { jetStream: true });
  const { streams } = await rig.nats.jetstreamManager();
  await streams.add({ name: 'JOBS', subjects: ['jobs.>'] });
  const handled = new Set<string>();
  const startProgram = () =>
    rig.nats.subscribe('actor.Counter.*.Increment', {
      callback: (_, request) => {
        handled.add(request.subject.split('.')[2]!);
        request.respond('{}');
      },
    });
  const publish = async (...subjects: readonly string[]) => {
    for (const subject of subjects) await rig.nats.jetstream().publish(`jobs.${subject}`, '{}');
  };
  const letters = async () => (await streams.info('JOBS_DLQ')).state.messages;
  const program = startProgram();
  await publish('a.Reset', 'b.Reset', 'c.Reset', 'first.Increment');
  await rig.gateway(CONFIG);
  await eventually(async () => assert.deepEqual([[...handled], await letters()], [['first'], 3]), PATIENT);

  await program.drain();
  await publish('a.Increment', 'b.Increment', 'c.Increment');
  await elapse(2500, 'the program is down for much longer than two attempts take');
  startProgram();
  await eventually(() => handled.size === 4, PATIENT);
  assert.equal((await streams.info('JOBS_DLQ')).state.last_seq, 3);
});

it('a backlog waits for a program that has not started, if it has no other method to try', async (t) => {
  const rig = await Rig.forTest(t, { jetStream: true });
  const { streams } = await rig.nats.jetstreamManager();
  await streams.add({ name: 'JOBS', subjects: ['jobs.>'] });
  for (const subject of ['a.Reset', 'b.Increment', 'c.Reset', 'd.MadeUp', 'e.Increment'])
    await rig.nats.jetstream().publish(`jobs.${subject}`, '{}');
  await rig.gateway(CONFIG);
  await elapse(7000, 'the gateway looks at the backlog after 3 s, and two attempts would follow');
  assert.equal((await streams.info('JOBS_DLQ')).state.last_seq, 0);
});
