import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { describe, type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { ProtogateError } from '../../../src/common/errors.ts';
import { bucketConfig, bucketProblem } from '../../../src/gateway/nats/bucket-settings.ts';
import type { JetStreamManager, StreamConfig } from '../../../src/gateway/nats/client/jetstream.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore, type NatsStoreOptions } from '../../../src/gateway/nats/nats-store.ts';
import { ConsulServer, eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout, programInCheckout } from '../../../src/kit/testkit/programs.ts';
import { ConsulStore, NEW } from '../../../src/member/state/index.ts';
import { codeIs, MemoryLogger } from '../actor/support.ts';
import { storeCompliance } from './compliance.ts';
import { rigs } from './rigs.ts';

const KEY = { kind: 'Person', identity: 'Roger' };
const STATE = new TextEncoder().encode('state');

for (const [name, open] of Object.entries(rigs)) storeCompliance(name, open, { hasServer: name !== 'memory' });

/** Uses both stores, with a NATS server that starts late, and closes nothing. */
const PROGRAM = `
import { ConsulStore, NEW } from '${pathToFileURL(moduleInCheckout('src/index.ts'))}';
import { NatsStore } from '${pathToFileURL(moduleInCheckout('src/nats.ts'))}';
const [consul, nats] = process.argv.slice(-2);
const key = { kind: 'Person', identity: 'Roger' };
for (const store of [new ConsulStore({ url: consul }), new NatsStore({ url: nats, bucket: 'state' })]) {
  await store.save(key, Buffer.from('stored'), NEW);
  console.log(Buffer.from((await store.load(key)).state).toString());
}
new NatsStore({ url: 'nats://127.0.0.1:1', bucket: 'missing' });
`;

test('a program ends although it does not close its stores', async (t) => {
  const servers = await Promise.all([ConsulServer.start(), NatsServer.start({ jetStream: true })]);
  t.after(() => Promise.all(servers.map((server) => server.stop())));
  const urls = servers.map(({ url }) => url);
  const flags = programInCheckout('src/index.ts').slice(0, -1);
  const program = promisify(execFile)(process.execPath, [...flags, '--input-type=module', '-e', PROGRAM, '--', ...urls], {
    timeout: 60_000,
  });
  assert.equal((await program).stdout, 'stored\nstored\n');
});

describe('Consul KV store', () => {
  test('rejects with a final error when the token has no permission', async (t) => {
    const managementToken = '6f1c9b46-0000-4000-8000-000000000002';
    const server = await ConsulServer.start({ managementToken });
    const anonymous = new ConsulStore({ url: server.url });
    const store = new ConsulStore({ url: server.url, token: managementToken, prefix: '/a b/state/' });
    t.after(() => {
      anonymous.close();
      store.close();
      return server.stop();
    });
    const isFinal = (error: unknown) => codeIs('UNREACHABLE')(error) && !(error as ProtogateError).retryable;
    await assert.rejects(anonymous.load(KEY), isFinal);
    await assert.rejects(anonymous.save(KEY, STATE, NEW), isFinal);
    await assert.rejects(anonymous.delete(KEY, '1'), isFinal);
    const version = await store.save(KEY, STATE, NEW);
    assert.equal((await store.load(KEY))?.version, version);
  });

  test('does not report that state is missing while a restarted server still reads its log', async (t) => {
    const server = await ConsulServer.start({ persistent: true });
    const store = new ConsulStore({ url: server.url, timeoutMs: 60_000 });
    t.after(() => {
      store.close();
      return server.stop();
    });
    const keys = Array.from({ length: 5000 }, (_, i) => ({ kind: 'Person', identity: `Roger ${i}` }));
    for (let i = 0; i < keys.length; i += 100)
      await Promise.all(keys.slice(i, i + 100).map((key) => store.save(key, randomBytes(500), NEW)));
    await server.restart();
    assert.ok(await eventually(() => store.load(keys.at(-1)!)));
  });
});

describe('NATS KV store', () => {
  test('is created before its server runs, and connects later', async (t) => {
    const server = await NatsServer.start({ jetStream: true });
    t.after(() => server.stop());
    await server.kill();
    const store = new NatsStore({ url: server.url, bucket: 'carts', logger: new MemoryLogger() });
    t.after(() => store.close());
    await assert.rejects(store.load(KEY), codeIs('UNREACHABLE'));
    await server.restart();
    await eventually(() => store.save(KEY, STATE, NEW));
    assert.deepEqual(Buffer.from((await store.load(KEY))!.state), Buffer.from(STATE));
  });

  const openAll = async (t: TestContext, server: NatsServer, options: Partial<NatsStoreOptions> = {}) => {
    const logger = new MemoryLogger();
    const connection = new NatsConnection({ url: server.url, name: 'test', logger, maxBackoffMs: 200 });
    t.after(() => connection.close());
    const open = () => NatsStore.open({ connection, bucket: 'state', timeoutMs: 60_000, logger, ...options });
    return { connection, logger, open };
  };
  const start = async (t: TestContext, jetStream = true) => {
    const server = await NatsServer.start({ jetStream });
    t.after(() => server.stop());
    return server;
  };
  /** The server may receive SIGSTOP a moment late. */
  const freeze = async (server: NatsServer, store: NatsStore) => {
    server.pause();
    await eventually(() => assert.rejects(store.load(KEY), codeIs('UNREACHABLE')));
  };

  test('loads many large states at the same time without losing its connection', async (t) => {
    const { connection, open } = await openAll(t, await start(t));
    const store = await open();
    await store.save(KEY, Buffer.alloc(1_000_000), NEW);
    const { client } = connection;
    await Promise.all(Array.from({ length: 100 }, () => store.load(KEY)));
    assert.equal(connection.client, client);
  });

  test('loads more states at the same time if they are small, and fewer if they can be large', async () => {
    const mostLoads = async (maxPayload: number, maxStateBytes?: number) => {
      let [now, most] = [0, 0];
      const getMessage = async (_stream: string, { last_by_subj: subject }: { last_by_subj: string }) => {
        most = Math.max(most, ++now);
        await nextTurn();
        now--;
        return { subject, seq: 1, data: STATE, header: new Map() };
      };
      const info = async () => ({ config: bucketConfig({ bucket: 'state', replicas: 1 }), state: { last_seq: 1 } });
      const connection = {
        ...{ ready: async () => {}, onChange: () => () => {}, client: { info: { max_payload: maxPayload } } },
        jetstreamManager: async () => ({ streams: { info, getMessage } }),
      } as unknown as NatsConnection;
      const store = await NatsStore.open({ connection, bucket: 'state', ...(maxStateBytes && { maxStateBytes }) });
      await Promise.all(Array.from({ length: 1000 }, () => store.load(KEY)));
      return most;
    };
    const MiB = 1024 ** 2;
    assert.deepEqual([await mostLoads(MiB), await mostLoads(8 * MiB), await mostLoads(64 * MiB)], [17, 2, 1]);
    assert.deepEqual([await mostLoads(MiB, 200_000), await mostLoads(MiB, 1000)], [89, 256]);
  });

  test('rejects waiting loads together when the server does not reply', async (t) => {
    const server = await start(t);
    const { open } = await openAll(t, server, { timeoutMs: 500 });
    const store = await eventually(open);
    await freeze(server, store);
    const loads = await Promise.allSettled(Array.from({ length: 100 }, () => store.load(KEY)));
    const waited = loads.filter((load) => load.status === 'rejected' && /too many loads were slow/.test(load.reason.message));
    assert.ok(waited.length > 0);
  });

  test('logs the durability of the bucket, and warns when it differs from the configuration', async (t) => {
    const server = await start(t);
    const { open, logger } = await openAll(t, server, { storage: 'memory' });
    assert.deepEqual(await (await open()).durability(), { storage: 'memory', replicas: 1 });
    assert.match(logger.lines.at(-1)?.message ?? '', /lost when the servers of the bucket stop/);
    const second = await openAll(t, server, { storage: 'memory', replicas: 3 });
    assert.deepEqual(await (await second.open()).durability(), { storage: 'memory', replicas: 1 });
    assert.equal(second.logger.lines.at(-1)?.level, 'warn');
  });

  test('recreates a bucket in memory after a restart of its server, and rejects old versions', async (t) => {
    const server = await start(t);
    const { open } = await openAll(t, server, { storage: 'memory' });
    const store = await open();
    const version = await store.save(KEY, STATE, NEW);
    await server.restart();
    assert.equal(await eventually(async () => (await store.load(KEY)) ?? 'missing'), 'missing');
    await assert.rejects(store.save(KEY, STATE, version), codeIs('STATE_CONFLICT'));
    await store.save(KEY, STATE, NEW);
  });

  test('creates the bucket once when several processes open it at the same time', async (t) => {
    const server = await start(t);
    const connections = await Promise.all(Array.from({ length: 8 }, () => openAll(t, server)));
    await Promise.all(connections.map(({ connection }) => connection.ready()));
    for (let i = 0; i < 20; i++) {
      const stores = await Promise.all(
        connections.map(({ connection }) => NatsStore.open({ connection, bucket: `state-${i}`, timeoutMs: 60_000 })),
      );
      await stores[0]?.save(KEY, STATE, NEW);
      for (const store of stores) assert.ok(await store.load(KEY));
    }
  });

  test('refuses each setting of an existing bucket that can lose state', async (t) => {
    const { connection } = await openAll(t, await start(t));
    await connection.ready();
    const manager: JetStreamManager = await connection.jetstreamManager(60_000);
    const refused: Record<string, Partial<StreamConfig>> = {
      retention: { retention: 'interest' },
      'discard: old': { discard: 'old', max_msgs: 100 },
      full: { discard: 'old', max_bytes: 10_000 },
      memory: { storage: 'memory' },
      sources: { sources: [{ name: 'OTHER' }] },
      mirror: { mirror: { name: 'OTHER' }, subjects: [] },
      subjects: { subjects: ['other.>'] },
      max_msgs_per_subject: { max_msgs_per_subject: -1 },
      discard_new_per_subject: { discard_new_per_subject: true },
      no_ack: { no_ack: true },
    };
    for (const [i, [name, setting]] of Object.entries(refused).entries()) {
      await manager.streams.add({ ...bucketConfig({ bucket: `b${i}` }), ...setting });
      await assert.rejects(NatsStore.open({ connection, bucket: `b${i}` }), { code: 'CONFIG_INVALID', message: new RegExp(name) });
    }
    const info = await manager.streams.add(bucketConfig({ bucket: 'b', maxBucketBytes: 10_000 }));
    assert.equal(bucketProblem(info, { bucket: 'b' }), undefined);
    // The server of the tests may be too old for these settings.
    const later = { persist_mode: 'async', allow_msg_ttl: true, allow_msg_schedules: true, allow_msg_counter: true, subject_transform: {} };
    for (const [name, value] of Object.entries(later))
      assert.match(bucketProblem({ ...info, config: { ...info.config, [name]: value } }, { bucket: 'b' })!.message, new RegExp(name));
    const almostFull = { ...info, config: { ...info.config, metadata: {} }, state: { ...info.state, bytes: 9500 } };
    assert.match(bucketProblem(almostFull, { bucket: 'b' })!.message, /almost full/);
  });

  test('notices that its bucket is back with older data, also after other writes', async (t) => {
    const { connection, open } = await openAll(t, await start(t));
    const store = await open();
    const id = (await connection.client!.request('$JS.API.STREAM.MSG.GET.KV_state', '{"seq":1}')).json<{ message: { data: string } }>();
    await store.save(KEY, STATE, await store.save(KEY, STATE, NEW));
    const { streams } = await connection.jetstreamManager(60_000);
    await streams.delete('KV_state');
    await (await connection.jetstream(60_000).views.kv('state')).put('_bucket', Buffer.from(id.message.data, 'base64'));
    await assert.rejects(store.durability(), /went back to revision 1/);
    for (const _ of [1, 2, 3]) await connection.jetstream(60_000).publish('$KV.state.other.key');
    await assert.rejects(store.load(KEY), /went back to revision 1/);
  });

  test('rejects a bucket with a TTL, and a server without JetStream', async (t) => {
    const server = await start(t);
    const { connection, open } = await openAll(t, server);
    await connection.ready();
    await connection.client?.jetstream().views.kv('state', { ttl: 60_000 });
    await assert.rejects(open(), codeIs('CONFIG_INVALID'));
    const plain = await openAll(t, await start(t, false));
    await assert.rejects(plain.open(), { code: 'UNREACHABLE', message: /JetStream is not enabled: .*nats-server -js/ });
  });

  test('rejects pending requests when the connection is lost', { timeout: 120_000 }, async (t) => {
    const server = await start(t);
    const [longTimeout, shortTimeout] = [await openAll(t, server, { timeoutMs: 600_000 }), await openAll(t, server, { timeoutMs: 1000 })];
    const store = await longTimeout.open();
    await freeze(server, await eventually(shortTimeout.open));
    const given = assert.rejects(store.load(KEY), codeIs('UNREACHABLE'));
    await server.kill();
    await given;
  });

  test('rejects new calls after close, and settles pending calls', async (t) => {
    const server = await start(t);
    const { open } = await openAll(t, server, { timeoutMs: 1000 });
    const store = await eventually(open);
    await freeze(server, store);
    const pending = store.load(KEY);
    store.close();
    await assert.rejects(pending, codeIs('UNREACHABLE'));
    await assert.rejects(store.load(KEY), codeIs('STOPPED'));
    server.resume();
  });
});
