// Only nats-server 2.11 and later write delete markers. These tests publish the markers themselves, so they run with every version.
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { headers } from 'nats';
import { BucketFiles, NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore } from '../../../src/gateway/nats/nats-store.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { NatsServer } from '../../../src/kit/testkit/nats-server.ts';
import { NEW } from '../../../src/member/state/persistence.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

const logger = recordingLogger();
let server: NatsServer;
let connection: NatsConnection;
before(async () => {
  server = await NatsServer.start({ jetStream: true });
  connection = new NatsConnection({ url: server.url, name: 'marker', logger });
  await connection.ready();
});
after(async () => {
  await connection.close();
  await server.stop();
});

const markDeleted = async (subject: string) => {
  const marker = headers();
  marker.set('Nats-Marker-Reason', 'MaxAge');
  await connection.client!.jetstream().publish(subject, '', { headers: marker });
};

it('BucketFiles removes a file that the server marked as deleted', async (t) => {
  const kv = await connection.client!.jetstream().views.kv('files');
  await kv.put('a', 'a');
  await kv.put('b', 'b');
  let keys: string[] = [];
  const bucket = new BucketFiles({
    connection,
    bucket: 'files',
    logger,
    onFiles: (files) => {
      keys = [...files.keys()];
    },
    onFailure: () => {},
  });
  t.after(() => bucket.close());
  await eventually(() => assert.deepEqual(keys, ['a', 'b']));
  await markDeleted('$KV.files.a');
  await eventually(() => assert.deepEqual(keys, ['b']));
});

it('BucketFiles pauses after a change that took long, so that a client cannot keep the gateway busy', async (t) => {
  const kv = await connection.client!.jetstream().views.kv('large');
  await kv.put('a', 'a');
  const calls: { startedMs: number; endedMs: number }[] = [];
  const onFiles = () => {
    const startedMs = performance.now();
    while (performance.now() < startedMs + 500);
    calls.push({ startedMs, endedMs: performance.now() });
  };
  const bucket = new BucketFiles({ connection, bucket: 'large', logger, onFiles, onFailure: () => {} });
  t.after(() => bucket.close());
  await eventually(() => assert.equal(calls.length, 1));
  await kv.put('a', 'b');
  await eventually(() => assert.equal(calls.length, 2));
  const pauseMs = calls[1]!.startedMs - calls[0]!.endedMs;
  assert.ok(pauseMs >= 490, `${pauseMs}`);
});

it('NatsStore treats a state that the server marked as deleted as missing', async () => {
  const store = await NatsStore.open({ connection, bucket: 'states' });
  const key = { kind: 'Person', identity: 'Roger' };
  await store.save(key, new Uint8Array([1]), NEW);
  await markDeleted('$KV.states.Person.Roger');
  assert.equal(await store.load(key), undefined);
  const version = await store.save(key, new Uint8Array(0), NEW);
  assert.deepEqual(await store.load(key), { state: new Uint8Array(0), version });
  await assert.rejects(store.save(key, new Uint8Array(0), NEW), { code: 'STATE_CONFLICT' });
  store.close();
});
