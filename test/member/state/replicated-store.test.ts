// PROTOGATE_NATS_SERVER selects another version of the server. Since 2.12, the store confirms with a conditional write.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import type { Finding, Subject } from '../../../src/gateway/doctor/check.ts';
import { replicasCheck } from '../../../src/gateway/doctor/replicas.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore } from '../../../src/gateway/nats/nats-store.ts';
import { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { fnv1a32 } from '../../../src/member/hashing/fnv1a.ts';
import { formatKey, NEW } from '../../../src/member/state/index.ts';
import { MemoryLogger } from '../actor/support.ts';
import { freshKey, storeCompliance } from './compliance.ts';
import { natsClusterRig } from './rigs.ts';

const PATIENT = { timeoutMs: 60_000 };
const rig = await natsClusterRig();
const connections = rig.servers.map(({ url }) => new NatsConnection({ url, name: 'test', logger: silentLogger }));
const connection = connections[0]!;
after(async () => {
  await Promise.all(connections.map((each) => each.close()));
  await rig.close();
});

storeCompliance('replicated NATS KV', async () => ({ ...rig, async close() {} }), { hasServer: false });

test('new buckets and dead-letter streams have three replicas, and the doctor warns of fewer', async () => {
  const open = (bucket: string, replicas?: number) =>
    eventually(() => NatsStore.open({ connection, bucket, replicas, logger: new MemoryLogger() }), PATIENT);
  const stores = [await open('default'), await open('single', 1)];
  assert.deepEqual(await Promise.all(stores.map(async (store) => (await store.durability()).replicas)), [3, 1]);
  const { streams } = await connection.jetstreamManager(5000);
  const source = await eventually(() => streams.add({ name: 'ORDERS', subjects: ['orders.>'] }), PATIENT);
  await eventually(
    () => new DeadLetterQueue({ connection, streams: new Map(), logger: silentLogger }).ensure('ORDERS_DLQ', source),
    PATIENT,
  );
  assert.equal((await streams.info('ORDERS_DLQ')).config.num_replicas, 3);
  const config = { programs: [], streams: [{ stream: 'ORDERS', ordered: true }] };
  const findings = await replicasCheck.run({ nats: connection, config, stores } as unknown as Subject);
  assert.deepEqual(
    (findings as Finding[]).map(({ status, title }) => `${status} ${title.split(',')[0]}`),
    ['warning the stream ORDERS has 1 replica', 'warning the stream KV_single has 1 replica'],
  );
});

test('a save succeeds if an earlier leader has used its revision, as the replicas of 2.9 can', async (t) => {
  const store = await eventually(() => NatsStore.open({ connection, bucket: 'drift', logger: silentLogger }), PATIENT);
  t.after(() => store.close());
  const key = freshKey();
  const next = (await (await connection.jetstreamManager(5000)).streams.info('KV_drift')).state.last_seq + 2;
  await connection
    .jetstream(5000)
    .publish('$KV.drift.other', new Uint8Array(), { msgID: `${fnv1a32(formatKey(key, '.'))} after ${next} 0` });
  assert.equal(await store.save(key, new Uint8Array(1), NEW), String(next));
  await store.save(key, new Uint8Array(2), String(next));
});

test('a leader without a majority neither loads nor confirms', async (t) => {
  const key = freshKey();
  const version = await rig.store.save(key, new Uint8Array(1), NEW);
  const { cluster } = await (await connection.jetstreamManager(5000)).streams.info('KV_state');
  const leader = Number(cluster!.leader!.slice(1));
  const options = { connection: connections[leader]!, bucket: 'state', timeoutMs: 500, logger: silentLogger };
  const store = await eventually(() => NatsStore.open(options), PATIENT);
  t.after(() => store.close());
  await Promise.all(rig.servers.filter((_, i) => i !== leader).map((server) => server.kill()));
  const calls = [store.load(key), store.confirm(key, version), store.confirm(freshKey(), NEW)];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: 'UNREACHABLE' })));
});
