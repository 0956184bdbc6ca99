import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { connect, headers, type Msg, type NatsConnection as NatsSocket } from 'nats';
import { Counter, Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import { natsKind } from '../../../src/gateway/hosting/nats-kind.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { Cluster, GrainError } from '../../../src/member/cluster/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { NatsClient } from '../nats-client.ts';
import { Rig } from '../rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const LIMITS = { inFlight: 50, maxPayload: 2_000_000, maxOutbox: 1_500_000, requestTimeout: 30_000, maxTimeout: 60_000 };
/** `max_payload` of the NATS server. */
const SERVER_MAX_PAYLOAD = 1_048_576;
const data = Buffer.from('data');

const reason = (expected: string) => (error: unknown) => {
  assert.ok(error instanceof GrainError, String(error));
  assert.equal(error.reason, expected, error.message);
  assert.match(error.message, new RegExp(`^${expected}: `));
  return true;
};

/** Starts a cluster with one member that hosts the kind, like a gateway. */
async function host(dialect: 'csharp' | 'go', url: string, limits: Partial<typeof LIMITS> = {}) {
  const connection = new NatsConnection({ url, name: 'events out', logger: silentLogger, maxBackoffMs: 200 });
  await connection.ready();
  const calls = new Counter({ name: 'calls', help: 'calls', labelNames: ['method', 'code'], registers: [new Registry()] });
  const kind = natsKind({
    allow: ['events.>', 'ask.>', 'store.>'],
    prefix: 'grain',
    limits: { ...LIMITS, ...limits },
    connection: () => connection,
    calls,
  });
  const cluster = new Cluster({ dialect, cluster: 'events', provider: fixed({ members: [] }), kinds: [kind] });
  await cluster.join();
  const close = async () => {
    await cluster.leave();
    await connection.close(AbortSignal.timeout(1000));
  };
  const counted = async (method: string, code: string) =>
    (await calls.get()).values.find(({ labels }) => labels.method === method && labels.code === code)?.value ?? 0;
  return { cluster, connection, counted, close, client: (identity = 'x') => NatsClient.of(cluster, identity) };
}

for (const dialect of ['csharp', 'go'] as const) {
  describe(`the kind gateway.Nats in a ${dialect} cluster`, () => {
    let server: NatsServer;
    let outside: NatsSocket;
    let hosted: Awaited<ReturnType<typeof host>>;

    before(async () => {
      server = await NatsServer.start({ jetStream: true });
      outside = await connect({ servers: server.url });
      hosted = await host(dialect, server.url);
    });
    after(async () => {
      await hosted.close();
      await outside.close();
      await server.stop();
    });

    it('publishes with headers, and keeps the order of one identity', async () => {
      const seen: string[] = [];
      const heads: string[][] = [];
      outside.subscribe('events.order', {
        callback: (_, message) => {
          seen.push(message.string());
          heads.push([...(message.headers ?? [])].flatMap(([name, values]) => values.map((value) => `${name}=${value}`)));
        },
      });
      await outside.flush();
      const client = hosted.client('in order');
      const numbers = Array.from({ length: 40 }, (_, i) => String(i));
      const twice = [
        { name: 'X-Two', value: 'a' },
        { name: 'X-Two', value: 'b' },
      ];
      await Promise.all(
        numbers.map((number) =>
          client.publish({ subject: 'events.order', data: Buffer.from(number), headers: number === '0' ? twice : [] }),
        ),
      );
      await eventually(() => assert.deepEqual(seen, numbers), PATIENT);
      assert.deepEqual([heads[0], heads[1]], [['X-Two=a', 'X-Two=b'], []]);
      assert.ok((await hosted.counted('Publish', 'OK')) >= 40);
    });

    it('forwards the traceparent header of the call, unless the actor sets another one', async () => {
      const traces: string[] = [];
      outside.subscribe('events.trace', { callback: (_, { headers: head }) => void traces.push(head?.get('traceparent') ?? '') });
      await outside.flush();
      const traced = new (class extends NatsClient {
        constructor() {
          super(hosted.cluster, 'x', { csharp: 'gateway.Nats', go: 'Nats' }, { headers: { traceparent: 'from-the-call' } });
        }
      })();
      await traced.publish({ subject: 'events.trace' });
      await traced.publish({ subject: 'events.trace', headers: [{ name: 'traceparent', value: 'own' }] });
      await eventually(() => assert.deepEqual(traces, ['from-the-call', 'own']), PATIENT);
    });

    it('sends a request and returns the reply with its headers', async () => {
      outside.subscribe('ask.echo', {
        callback: (_, message) => {
          const head = headers();
          head.append('X-Many', '1');
          head.append('X-Many', message.headers?.get('X-In') ?? '');
          message.respond(message.data, { headers: head });
        },
      });
      await outside.flush();
      const answer = await hosted.client().request({ subject: 'ask.echo', data, headers: [{ name: 'X-In', value: '2' }] });
      assert.equal(Buffer.from(answer.data).toString(), 'data');
      assert.deepEqual(
        answer.headers.map(({ name, value }) => `${name}=${value}`),
        ['X-Many=1', 'X-Many=2'],
      );
    });

    it('does not block other requests of the same identity during a slow one', async () => {
      const waiting: Msg[] = [];
      outside.subscribe('ask.slow', { callback: (_, message) => void waiting.push(message) });
      outside.subscribe('ask.quick', { callback: (_, message) => void message.respond('quick') });
      await outside.flush();
      const client = hosted.client('one');
      const slow = client.request({ subject: 'ask.slow', timeoutMs: 60_000 });
      assert.equal(Buffer.from((await client.request({ subject: 'ask.quick' })).data).toString(), 'quick');
      waiting[0]?.respond('slow');
      assert.equal(Buffer.from((await slow).data).toString(), 'slow');
    });

    it('stores only one of several messages with the same message id in a stream', async () => {
      const jsm = await outside.jetstreamManager();
      await jsm.streams.add({ name: 'STORE', subjects: ['store.>'] });
      const client = hosted.client();
      const stored = await client.publishToStream({ subject: 'store.a', data, messageId: 'one' });
      assert.deepEqual([stored.stream, stored.sequence, stored.duplicate], ['STORE', 1n, false]);
      const again = await client.publishToStream({ subject: 'store.a', data, messageId: 'one', stream: 'STORE' });
      assert.deepEqual([again.sequence, again.duplicate], [1n, true]);
      assert.equal((await client.publishToStream({ subject: 'store.a', data })).sequence, 2n);
      const message = await jsm.streams.getMessage('STORE', { seq: 1 });
      assert.deepEqual([message.subject, message.string()], ['store.a', 'data']);
      await assert.rejects(client.publishToStream({ subject: 'store.a', stream: 'OTHER' }), reason('STREAM_REFUSED'));
      await assert.rejects(client.publishToStream({ subject: 'events.nowhere' }), reason('NO_RESPONDERS'));
      const notFromStream = ['no JSON', '{}', 'null', '{"stream":"x"}', '{"stream":"x","seq":1.5}', '{"stream":"x","seq":0}'];
      // The replies of 2.10.26 and 2.11.16 if a replicated stream has refused this id before.
      const unconfirmed = ['{"stream":"x","seq":0,"duplicate":true}', '{"error":{"code":409,"err_code":10158,"description":"in process"}}'];
      for (const answer of [...notFromStream, ...unconfirmed]) {
        const odd = outside.subscribe('ask.odd', { max: 1, callback: (_, asked) => void asked.respond(answer) });
        await outside.flush();
        await assert.rejects(
          client.publishToStream({ subject: 'ask.odd' }),
          reason(unconfirmed.includes(answer) ? 'TIMEOUT' : 'STREAM_REFUSED'),
        );
        odd.unsubscribe();
      }
    });

    it('returns the reason of an error', async () => {
      outside.subscribe('ask.silence', { callback: () => {} });
      await outside.flush();
      const client = hosted.client();
      const publish = (subject: string, more: object = {}) => client.publish({ subject, ...more });
      await assert.rejects(client.request({ subject: 'ask.nobody' }), (error: GrainError) => {
        assert.equal(error.metadata['retryable'], dialect === 'go' ? 'true' : undefined);
        return reason('NO_RESPONDERS')(error);
      });
      await assert.rejects(client.request({ subject: 'ask.silence', timeoutMs: 50 }), reason('TIMEOUT'));
      for (const subject of ['other.subject', 'grain.Order.7.Place', '$JS.API.STREAM.LIST', '_INBOX.x', 'events']) {
        await assert.rejects(publish(subject), reason('DENIED'), subject);
        await assert.rejects(client.request({ subject }), reason('DENIED'), subject);
        await assert.rejects(client.publishToStream({ subject }), reason('DENIED'), subject);
      }
      for (const subject of ['', 'events.*', 'events.a b', 'events.\r\nPUB y 0\r\n', `events.${'a'.repeat(1024)}`]) {
        await assert.rejects(publish(subject), reason('INVALID_ARGUMENT'), subject);
      }
      for (const [name, value] of [
        ['Nats-Rollup', 'all'],
        ['nats-msg-id', 'x'],
        ['a b', 'x'],
        ['', 'x'],
        ['X-Y', 'a\r\nb: c'],
      ]) {
        await assert.rejects(publish('events.a', { headers: [{ name, value }] }), reason('INVALID_ARGUMENT'), name);
      }
      await assert.rejects(publish('events.a', { data: new Uint8Array(LIMITS.maxPayload + 1) }), reason('TOO_LARGE'));
      await assert.rejects(publish('events.a', { data: new Uint8Array(SERVER_MAX_PAYLOAD + 1) }), reason('TOO_LARGE'));
      await assert.rejects(
        publish('events.a', { headers: [{ name: 'X', value: 'x'.repeat(LIMITS.maxPayload) }] }),
        reason('TOO_LARGE'),
        'headers count',
      );
      assert.equal(hosted.cluster.system.deadLetters.count, 0);
      assert.ok((await hosted.counted('Request', 'TIMEOUT')) === 1);
    });

    it('rejects requests above limits.inFlight', async () => {
      const waiting: (() => void)[] = [];
      outside.subscribe('ask.later', { callback: (_, message) => void waiting.push(() => void message.respond()) });
      await outside.flush();
      const client = hosted.client();
      const asked = Array.from({ length: LIMITS.inFlight }, () => client.request({ subject: 'ask.later', timeoutMs: 60_000 }));
      await eventually(() => assert.equal(waiting.length, LIMITS.inFlight), PATIENT);
      await assert.rejects(client.publish({ subject: 'events.a' }), reason('SHED'));
      for (const answer of waiting) answer();
      await Promise.all(asked);
      await client.publish({ subject: 'events.a' });
    });

    it('completes requests in flight before it leaves the cluster', async () => {
      const leaving = await host(dialect, server.url);
      const asking: Msg[] = [];
      outside.subscribe('ask.last', { callback: (_, message) => void asking.push(message) });
      await outside.flush();
      const asked = leaving.client().request({ subject: 'ask.last', timeoutMs: 60_000 });
      await eventually(() => assert.equal(asking.length, 1), PATIENT);
      const closed = leaving.close();
      asking[0]?.respond('last');
      assert.equal(Buffer.from((await asked).data).toString(), 'last');
      await closed;
    });
  });
}

describe('the kind gateway.Nats while NATS is down', () => {
  it('fails immediately, and reports the requests that were lost with the connection', async () => {
    const server = await NatsServer.start();
    const outside = await connect({ servers: server.url, reconnect: false });
    const hosted = await host('go', server.url);
    const client = hosted.client();
    let asked = 0;
    outside.subscribe('ask.>', { callback: () => void asked++ });
    await outside.flush();
    const lost = assert.rejects(client.request({ subject: 'ask.a', timeoutMs: 60_000 }), reason('CONNECTION_LOST'));
    await eventually(() => assert.equal(asked, 1), PATIENT);
    await server.kill();
    await lost;
    await eventually(() => !hosted.connection.connected, PATIENT);
    await assert.rejects(client.publish({ subject: 'events.a' }), reason('NOT_CONNECTED'));
    await assert.rejects(client.request({ subject: 'ask.a' }), reason('NOT_CONNECTED'));
    await assert.rejects(client.publishToStream({ subject: 'store.a' }), reason('NOT_CONNECTED'));
    await server.restart();
    await eventually(() => hosted.connection.connected, PATIENT);
    await client.publish({ subject: 'events.a' });
    await hosted.close();
    await outside.close();
    await server.stop();
  });

  it('queues at most maxOutbox bytes for a frozen server', async () => {
    const server = await NatsServer.start();
    const hosted = await host('go', server.url, { requestTimeout: 500 });
    const client = hosted.client();
    await client.publish({ subject: 'events.a' });
    server.pause();
    // Bytes in the socket buffers count too, until the server confirms them.
    const outcomes = await Promise.allSettled(
      Array.from({ length: 40 }, () => client.publish({ subject: 'events.a', data: new Uint8Array(100_000) })),
    );
    const reasons = outcomes.map((outcome) => (outcome.status === 'rejected' ? (outcome.reason as GrainError).reason : 'OK'));
    assert.deepEqual(new Set(reasons), new Set(['TIMEOUT', 'SHED']));
    assert.equal(reasons.filter((one) => one === 'TIMEOUT').length, LIMITS.maxOutbox / 100_000);
    await assert.rejects(client.publish({ subject: 'events.a', data: new Uint8Array(100_000) }), reason('SHED'));
    server.resume();
    await eventually(() => client.publish({ subject: 'events.a', data: new Uint8Array(100_000) }), PATIENT);
    await hosted.close();
    await server.stop();
  });

  it('waits at most limits.maxTimeout for a reply', { timeout: 20_000 }, async () => {
    const server = await NatsServer.start();
    const outside = await connect({ servers: server.url });
    outside.subscribe('ask.silence', { callback: () => {} });
    await outside.flush();
    const hosted = await host('go', server.url, { requestTimeout: 100, maxTimeout: 100 });
    await assert.rejects(hosted.client().request({ subject: 'ask.silence', timeoutMs: 2 ** 32 - 1 }), reason('TIMEOUT'));
    await hosted.close();
    await outside.close();
    await server.stop();
  });

  it('reports missing NATS permissions', async () => {
    const server = await NatsServer.start({ flags: ['--config', new URL('./nats-permissions.conf', import.meta.url).pathname] });
    const hosted = await host('csharp', server.url.replace('//', '//gateway:secret@'));
    await assert.rejects(hosted.client().request({ subject: 'ask.secret' }), reason('DENIED'));
    await hosted.client().publish({ subject: 'events.a' });
    await hosted.close();
    await server.stop();
  });
});

it('a gateway completes requests of actors after SIGTERM, then exits with code 0', async (t) => {
  const rig = await Rig.forTest(t);
  const outside = rig.nats;
  const gateway = await rig.gatewayProcess({ nats: { publish: { allow: ['ask.>'] } }, schemas: [] });
  const cluster = await rig.join('m');
  await eventually(() => cluster.members.some(({ kinds }) => kinds.includes('Nats')), PATIENT);
  const asking: Msg[] = [];
  outside.subscribe('ask.last', { callback: (_, message) => void asking.push(message) });
  await outside.flush();

  const asked = NatsClient.of(cluster, 'x').request({ subject: 'ask.last', timeoutMs: 60_000 });
  await eventually(() => assert.equal(asking.length, 1), PATIENT);
  const stopped = gateway.stop();
  // The NATS API closes before the gateway leaves the cluster.
  await eventually(() => assert.rejects(outside.request('grain.x.y.Z', '', { timeout: 5000 }), { code: '503' }), PATIENT);
  asking[0]?.respond('last');
  assert.equal(Buffer.from((await asked).data).toString(), 'last');
  assert.deepEqual([(await stopped).code, gateway.errorLines], [0, []]);
});
