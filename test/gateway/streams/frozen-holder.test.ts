// A frozen gateway is not dead. The kernel keeps its connections open and fills their buffers. When the process continues, it still trusts
// its old state until it checks the time.

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually, type GatewayProcess } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { openStore, readLedger } from '../../soak/ledger.ts';
import { metricOf } from '../in-process.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000, everyMs: 100 };
/** Must be odd: if both gateways pulled, the server would alternate between them, and each gateway would get messages of every key. */
const KEYS = 21;
const PUBLISH_EVERY_MS = 25;
const BURST = 400;

it('an ordered stream loses no message and keeps its order if the gateway with the lease freezes and continues', async (context) => {
  const rig = await Rig.forTest(context, { jetStream: true });
  const { server, nats: client } = rig;
  process.env['LEDGER_NATS'] = server.url;
  // Some messages must be in flight when the gateway freezes.
  process.env['LEDGER_PAUSE_MS'] = '20';
  const { store, connection } = await openStore(server.url);
  rig.after(() => {
    store.close();
    return connection.close();
  });
  const manager = await client.jetstreamManager();
  await manager.streams.add({ name: 'LEDGER', subjects: ['ledger.*'] });

  const membership = rig.membership('m', { memberTtl: '5s', wire: { types: ['hello.HelloRequest', 'hello.HelloResponse'] } });
  const route = { kind: 'Ledger', identity: '$1', type: 'hello.HelloRequest', contentType: 'application/json', timeout: '5s' };
  const config = {
    memberships: [membership],
    nats: {},
    http: {},
    // All messages are valid, so all errors are temporary.
    streams: [
      { stream: 'LEDGER', durable: 'ledgers', filter: 'ledger.*', ordered: 'key', route, maxDeliver: 1000, backoff: ['100ms', '500ms'] },
    ],
  };
  const [host, holder] = await Promise.all([
    rig.gatewayProcess({ memberships: [membership], host: 'test/soak/ledger-module.ts', schemas: [] }),
    rig.gatewayProcess(config),
  ]);
  const acked = (gateway: GatewayProcess) => metricOf(gateway, 'protogate_stream_acked_total');

  let published = 0;
  const publish = async () => {
    const n = published++;
    await client.jetstream({ timeout: 30_000 }).publish(`ledger.${n % KEYS}`, JSON.stringify({ name: String(Math.floor(n / KEYS) + 1) }));
  };
  const burst = (count: number) => Promise.all(Array.from({ length: count }, publish));
  const over = new AbortController();
  rig.after(() => over.abort());
  const publishing = (async () => {
    for (; !over.signal.aborted; await elapse(PUBLISH_EVERY_MS, 'the pace of the load')) await publish();
  })();

  await eventually(async () => (await acked(holder)) > 0, PATIENT);
  const other = await rig.gatewayProcess(config);
  assert.equal(await acked(other), 0, 'waits for the lease');

  holder.process.signal('SIGSTOP');
  await eventually(async () => (await acked(other)) > 0, PATIENT);
  // The last pull of the frozen gateway has ended. When this gateway continues, it pulls again while the messages below are delivered.
  holder.process.signal('SIGCONT');
  for (let i = 0; i < 10; i++) {
    await burst(BURST / 10);
    await elapse(10, 'the pace of the bursts');
  }
  // When the gateway replies again, it has noticed that its lease expired.
  const before = await eventually(() => acked(holder), PATIENT);
  const taken = published;
  await eventually(async () => assert.ok((await acked(other)) > taken - before, 'the other gateway consumes'), PATIENT);
  assert.equal(await acked(holder), before, 'the first gateway has stopped');

  assert.equal((await other.stop()).code, 0);
  await eventually(async () => assert.ok((await acked(holder)) > before, 'the first gateway consumes again'), PATIENT);
  over.abort();
  await publishing;
  const left = async () => {
    const { num_pending, num_ack_pending } = await manager.consumers.info('LEDGER', 'ledgers');
    return num_pending + num_ack_pending;
  };
  await eventually(async () => assert.equal(await left(), 0), PATIENT);

  const ledgers = await Promise.all(Array.from({ length: KEYS }, (_, key) => readLedger(store, key)));
  const sum = (field: 'repeated' | 'early') => ledgers.reduce((all, ledger) => all + ledger[field], 0);
  context.diagnostic(`${published} messages; ${sum('repeated')} repeated, ${sum('early')} out of order`);
  assert.equal(sum('early'), 0, 'each key in order');
  assert.equal(sum('repeated'), 0, 'none applied twice');
  assert.deepEqual(
    ledgers.map(({ last }) => last),
    ledgers.map((_, key) => Math.ceil((published - key) / KEYS)),
    'none lost',
  );
  assert.ok(holder.process.running, 'the first gateway still runs');
  await Promise.all([holder, host].map((running) => running.stop()));
});
