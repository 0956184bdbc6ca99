import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as dial } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { type NatsConnection as Client, connect, type Msg, type MsgHdrs } from 'nats';
import type { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { ProtogateError } from '../../../../src/common/errors.ts';
import { NatsConnection } from '../../../../src/gateway/nats/client/connection.ts';
import { createHeaders } from '../../../../src/gateway/nats/client/message.ts';
import { MAX_HEADER_BYTES, MAX_SUBJECT_BYTES } from '../../../../src/gateway/nats/client/outgoing-check.ts';
import { NatsStore } from '../../../../src/gateway/nats/nats-store.ts';
import { MicroService } from '../../../../src/gateway/nats-api/service.ts';
import { eventually, NatsServer } from '../../../../src/kit/testkit/index.ts';
import { countsOf, EchoClient, grainBridge, recordingLogger } from '../../nats-api/echo-client.ts';

/** For a longer run: `FUZZ_ROUNDS=100000 npm test -- FILE`. */
const ROUNDS = Number(process.env['FUZZ_ROUNDS'] ?? 1500);
const EMPTY = new Uint8Array();
const MAX_PAYLOAD = 1024 ** 2;
const INVALID_SUBJECTS = [
  ...['', 'a..b', '.a', 'a.', 'a b', 'a\tb', 'a\rb', 'a\nb', 'a\0b', 'a 0\r\n\r\nPUB injected', 'a.>.b', 'a\ud800', 'a\ufffd'],
  ...['a'.repeat(4097), 'é'.repeat(2049)],
];
const PARTS = [
  ...['a', 'b7', '.x', '.x', '.y', '.', '*', '>', ':', ' ', '\t', '\r', '\n', '\r\n', '\0', '\x7f', '\f', '%', '@', '"'],
  ...['é', '\u00a0', '\u2028', '\ufeff', '\ufffd', '\ud83d', '😀', '€'.repeat(677), 'z'.repeat(2025), 'z'.repeat(2040)],
];

/** The same numbers in every run. */
function randomBelow(seed: number): (limit: number) => number {
  return (limit) => {
    seed = (seed * 48271) % 0x7fffffff;
    return seed % limit;
  };
}

describe('what leaves through a NATS connection', () => {
  const logger = recordingLogger();
  let server: NatsServer;
  let connection: NatsConnection;
  let observer: Client;
  const socket = () => connection.client!;
  const sentBytes = () => (socket() as NatsConnectionImpl).protocol.outbound.size();

  before(async () => {
    server = await NatsServer.start({ jetStream: true });
    connection = new NatsConnection({ url: server.url, name: 'test', logger });
    observer = await connect({ servers: server.url });
    await connection.ready();
  });

  after(async () => {
    await connection.close();
    await observer.close();
    await server.stop();
  });

  async function assertNoComplaint(): Promise<void> {
    await connection.flush();
    assert.equal(connection.reconnects, 0);
    assert.equal(connection.connected, true);
    assert.deepEqual(
      logger.lines.filter(({ message }) => /NATS reports|lost the connection|does not reply/.test(message)),
      [],
    );
  }

  async function observe(run: (received: Msg[]) => Promise<void>): Promise<void> {
    const received: Msg[] = [];
    const subscription = observer.subscribe('>', { callback: (_, message) => void received.push(message) });
    await observer.flush();
    await run(received).finally(() => subscription.unsubscribe());
  }

  it('is refused with BAD_REQUEST on every way, before anything is written', async () => {
    // The first request subscribes to its replies.
    await assert.rejects(socket().request('nobody'));
    const ways: Record<string, (subject: string) => unknown> = {
      send: (subject) => connection.send(subject, EMPTY),
      'reply subject': (reply) => connection.send('a', EMPTY, undefined, reply || '.'),
      subscribe: (subject) => connection.subscribe(subject, () => {}),
      'queue group': (queue) => connection.subscribe('a', () => {}, { queue }),
      'client.publish': (subject) => socket().publish(subject),
      'client.subscribe': (subject) => socket().subscribe(subject),
      'client.request': (subject) => socket().request(subject),
      'client.requestMany': async (subject) => (await socket().requestMany(subject))[Symbol.asyncIterator]().next(),
      'JetStream publish': (subject) => connection.jetstream(5000).publish(subject),
      'JetStream domain': (domain) => socket().jetstreamManager({ domain: domain || '.' }),
    };
    for (const [way, send] of Object.entries(ways)) {
      for (const subject of INVALID_SUBJECTS) {
        const name = `${way} ${JSON.stringify(subject.slice(0, 30))}`;
        await connection.flush();
        const refused = assert.rejects(async () => send(subject), { name: 'ProtogateError', code: 'BAD_REQUEST' }, name);
        assert.equal(sentBytes(), 0, name);
        await refused;
      }
    }
    assert.deepEqual([connection.publish('a.*', EMPTY), connection.publish('a.>', EMPTY)], ['invalid', 'invalid']);
    const headers = createHeaders() as MsgHdrs;
    await assert.rejects(connection.jetstream(5000).publish('a', EMPTY, { headers, msgID: 'a\r\nb: c' }), { code: 'BAD_REQUEST' });
    await assertNoComplaint();
  });

  it('is checked on the own connection of a store too', async () => {
    const store = new NatsStore({ url: server.url, bucket: 'b'.repeat(5000), logger });
    await assert
      .rejects(store.load({ kind: 'K', identity: 'i' }), { message: /cannot be sent over NATS/, code: 'BAD_REQUEST' })
      .finally(() => store.close());
    await assertNoComplaint();
  });

  it('is accepted by the server up to each limit, and refused one byte above it', async () => {
    await (await observer.jetstreamManager()).streams.add({ name: 'S', subjects: ['stored'] });
    const headersOf = (bytes: number) => createHeaders([['X', 'é'.padEnd(bytes - 'NATS/1.0\r\nX: \r\n\r\n'.length - 1, 'x')]]) as MsgHdrs;
    const store = (headerBytes: number, bytes: number) =>
      connection.jetstream(20_000).publish('stored', new Uint8Array(bytes - headerBytes), { headers: headersOf(headerBytes) });
    assert.equal((await store(MAX_HEADER_BYTES, MAX_PAYLOAD)).seq, 1);
    await assert.rejects(store(MAX_HEADER_BYTES + 1, MAX_PAYLOAD), { name: 'ProtogateError', code: 'TOO_LARGE' });
    await assert.rejects(store(100, MAX_PAYLOAD + 1), { name: 'ProtogateError', code: 'TOO_LARGE' });

    const half = 'é'.repeat(MAX_SUBJECT_BYTES / 4);
    const send = (reply: string) =>
      connection.publish(half, new Uint8Array(MAX_PAYLOAD - MAX_HEADER_BYTES), headersOf(MAX_HEADER_BYTES), reply);
    assert.deepEqual([send(half), send(`${half}x`)], ['sent', 'invalid']);
    await connection.subscribe(half, () => {}, { queue: half })();
    assert.throws(() => connection.subscribe(half, () => {}, { queue: `${half}x` }), { code: 'BAD_REQUEST' });
    await assertNoComplaint();
  });

  it('arrives unchanged, or is refused: random subjects and headers', () =>
    observe(async (received) => {
      const random = randomBelow(45);
      const text = (first: string) => first + Array.from({ length: random(4) }, () => PARTS[random(PARTS.length)]).join('');
      const sent: unknown[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        const [subject, reply] = [text('s'), random(2) ? text('r') : ''];
        const [name, value] = random(2) ? [text('N'), 'v'] : ['N', `${text('v')}v`];
        try {
          if (random(4) === 0) await connection.subscribe(subject, () => {}, reply ? { queue: reply } : {})();
          else if (connection.send(subject, Buffer.from('body'), createHeaders([[name, value]]), reply))
            sent.push([subject, reply, [[name, [value]]], 'body']);
        } catch (error) {
          assert.ok(error instanceof ProtogateError && error.code === 'BAD_REQUEST', error as Error);
        }
      }
      await assertNoComplaint();
      await observer.flush();
      assert.ok(sent.length > ROUNDS / 10 && sent.length < ROUNDS / 2, `${sent.length} were sent`);
      assert.deepEqual(
        received.map((message) => [message.subject, message.reply, [...message.headers!], message.string()]),
        sent,
      );
    }));

  it('a request gets its reply on the same bytes, or does not reach the actor', async (t) => {
    const clusters = new EchoClient();
    const bridge = grainBridge({ connection, clusters, logger });
    const service = new MicroService({ connection, id: 'id', version: '1.0.0', description: '', endpoints: () => [] });
    bridge.start();
    await connection.flush();
    const raw = dial(Number(new URL(server.url).port), '127.0.0.1').setEncoding('latin1');
    t.after(() => raw.destroy());
    await once(raw, 'data');
    let input = '';
    raw.on('data', (text) => {
      input += text;
    });
    // Each character is one byte.
    const write = (text: string) => raw.write(text, 'latin1');
    write('CONNECT {"verbose":false,"echo":false,"headers":true,"protocol":1}\r\nSUB > 1\r\n');
    const valid = ['_INBOX.a', '_INBOX.\xc3\xa9\xc2\xa0', '\xef\xbb\xbf_INBOX.b', '_INBOX.a*', 'x'.repeat(MAX_SUBJECT_BYTES)];
    const invalid = ['\xff'.repeat(1400), '_INBOX.\xff', 'a.\xc3', 'a..b', 'a.', 'a.*', 'a.>', 'a\0', 'x'.repeat(MAX_SUBJECT_BYTES + 1)];
    invalid.push('_INBOX.a\rb');
    for (const reply of [...invalid, ...valid]) write(`PUB grain.K.i.Echo ${reply} 0\r\n\r\nPUB $SRV.PING ${reply} 0\r\n\r\n`);

    const subjects = () => [...input.matchAll(/MSG ([^ ]+) 1 /g)].map(([, subject]) => subject).sort();
    await eventually(() => assert.deepEqual(subjects(), [...valid, ...valid].sort()));
    assert.deepEqual([clusters.calls.length, clusters.tells.length, countsOf(bridge).errors], [valid.length, 0, invalid.length]);
    assert.ok(logger.lines.some(({ message }) => /was lost: the reply subject .* is invalid: it has more than 4064 bytes/.test(message)));
    await service.stop();
    await bridge.drain();
    await assertNoComplaint();
  });

  it('a reply is sent although its text is cut in a surrogate pair, or the traceparent is too long to return', async () => {
    const bridge = grainBridge({ connection, clusters: new EchoClient(), logger });
    bridge.start();
    await connection.flush();
    const reply = await observer.request('grain.K.i.Fail', `GRAIN_FAILED|x${'😀'.repeat(600)}`, { timeout: 20_000 });
    assert.equal(reply.headers?.get('Grain-Error'), 'GRAIN_FAILED');
    const headers = createHeaders([['traceparent', 'x'.repeat(MAX_HEADER_BYTES)]]) as MsgHdrs;
    assert.equal((await observer.request('grain.K.i.Echo', '', { headers, timeout: 20_000 })).headers?.get('Grain-Type'), 'test.Echo');
    await bridge.drain();
  });

  it('a carriage return in a received subject does not stop the reader, wherever a read ends', async () => {
    const received: unknown[] = [];
    const subscription = socket().subscribe('cr.*', { callback: (_, m) => void received.push([m.subject, m.reply, m.string()]) });
    await connection.flush();
    const { parser } = (socket() as NatsConnectionImpl).protocol;
    const frame = `MSG cr.a\rb ${subscription.getID()} \rc\rd 10\r\n0123456789\r\n`;
    for (let at = 1; at < frame.length; at++) for (const part of [frame.slice(0, at), frame.slice(at)]) parser.parse(Buffer.from(part));
    assert.deepEqual(received, Array(frame.length - 1).fill(['cr.a\ufffdb', '\ufffdc\ufffdd', '0123456789']));
    await assertNoComplaint();
  });

  it('a refused reply of the library itself does not stop the reader', async () => {
    const replied: boolean[] = [];
    socket().subscribe('flow', { callback: (_, message) => void replied.push(message.respond()) });
    await connection.flush();
    for (const reply of ['a..b', 'a.b']) observer.publish('flow', EMPTY, { reply });
    await eventually(() => assert.deepEqual(replied, [true]));
  });
});
