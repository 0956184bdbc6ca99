import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { type NatsConnection as Client, connect, type Msg, MsgHdrsImpl } from 'nats';
import { Counter, Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import { natsKind } from '../../../src/gateway/hosting/nats-kind.ts';
import { decodeHeaders, headerProblem, MAX_HEADER_LINES } from '../../../src/gateway/nats/client/header-decoder.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { Cluster, GrainError } from '../../../src/member/cluster/index.ts';
import { fixed } from '../../../src/member/providers/static/index.ts';
import { NatsClient } from '../nats-client.ts';
import { RawClient } from '../raw-client.ts';
import { StreamClient, StreamRig } from '../streams/stream-rig.ts';
import { type Echo, EchoClient, grainBridge, recordingLogger } from './echo-client.ts';

// Regression: nats.js decodes headers while it reads the socket, and throws if they are malformed. Any client can send such headers. After a reply
// with a line feed in a header, the connection received nothing until its pings failed. Calls got INTERNAL, and stream messages could not be
// dead-lettered. 8,000 header lines blocked the event loop for half a second.

const MALFORMED: Readonly<Record<string, { readonly block: string; readonly problem: RegExp }>> = {
  'a line feed within a value': { block: head('X-A: b\nGrain-Identity: other'), problem: /the value of "X-A" contains a line break/ },
  'a carriage return within a value': { block: head('X-A: b\rc'), problem: /the value of "X-A" contains a line break/ },
  'a line feed within a name': { block: head('X\nA: b'), problem: /"X\\nA" is not a valid header name/ },
  'a name with a blank': { block: head('X A: b'), problem: /"X A" is not a valid header name/ },
  'a name beyond ASCII': { block: head('Ä: b'), problem: /"Ä" is not a valid header name/ },
  'a name of 300,000 blanks': { block: head(`${' '.repeat(300_000)}: b`), problem: /is not a valid header name/ },
  '8,000 lines': { block: lines(8000), problem: /there are more than 1000 lines/ },
  '60,000 lines': { block: lines(60_000), problem: /there are more than 1000 lines/ },
};

/** Maximum size of headers that JetStream stores, in bytes. */
const MAX_STORED = 65_000;

function head(...all: readonly string[]): string {
  return `NATS/1.0\r\n${all.map((line) => `${line}\r\n`).join('')}\r\n`;
}

function lines(count: number, prefix = ''): string {
  return `NATS/1.0\r\n${Array.from({ length: count }, (_, i) => `${prefix}${i}:\r\n`).join('')}\r\n`;
}

describe('malformed NATS headers', () => {
  let server: NatsServer;
  let client: Client;
  let raw: RawClient;
  let connection: NatsConnection;

  before(async () => {
    server = await NatsServer.start();
    client = await connect({ servers: server.url });
    raw = await RawClient.connect(server.url);
    connection = new NatsConnection({ url: server.url, name: 'under attack', logger: silentLogger });
    await connection.ready();
  });
  after(async () => {
    raw.close();
    await client.close();
    await connection.close(AbortSignal.timeout(1000));
    await server.stop();
  });

  it('a call gets BAD_REQUEST with the reason, and other calls on the same connection succeed', async () => {
    const logger = recordingLogger();
    const bridge = grainBridge({ connection, clusters: new EchoClient(), logger });
    bridge.start();
    await connection.flush();
    for (const [name, { block, problem }] of Object.entries(MALFORMED)) {
      const answers = client.subscribe('answers', { max: 1 });
      await client.flush();
      raw.publish('grain.K.i.Echo', 'answers', block, '{}');
      const otherCall = client.request('grain.K.i.Echo', 'otherCall', { timeout: 60_000 });
      for await (const answer of answers) {
        assert.equal(answer.headers?.get('Grain-Error'), 'BAD_REQUEST', name);
        assert.match(answer.json<{ message: string }>().message, problem, name);
      }
      assert.equal((await otherCall).json<Echo>().text, 'otherCall', name);
    }
    assert.equal(connection.reconnects, 0);
    assert.deepEqual(
      logger.lines.filter(({ level }) => level === 'error'),
      [],
    );
    await bridge.drain();
  });

  it('a call can have the maximum number of header lines', async () => {
    const bridge = grainBridge({ connection, clusters: new EchoClient(), logger: silentLogger });
    bridge.start();
    await connection.flush();
    const answers = client.subscribe('answers', { max: 1 });
    await client.flush();
    raw.publish('grain.K.i.Echo', 'answers', lines(MAX_HEADER_LINES, 'X-'), '{}');
    for await (const answer of answers) assert.equal(Object.keys(answer.json<Echo>().headers).length, MAX_HEADER_LINES);
    await bridge.drain();
  });

  it('an actor gets a typed error for a malformed reply, and the next reply on the same connection', async () => {
    const kind = natsKind({
      allow: ['ask.>'],
      prefix: 'grain',
      limits: { inFlight: 50, maxPayload: 2_000_000, maxOutbox: 1_500_000, requestTimeout: 30_000, maxTimeout: 60_000 },
      connection: () => connection,
      calls: new Counter({ name: 'calls', help: 'calls', labelNames: ['method', 'code'], registers: [new Registry()] }),
    });
    const cluster = new Cluster({ dialect: 'csharp', cluster: 'headers', provider: fixed({ members: [] }), kinds: [kind] });
    await cluster.join();
    const actor = NatsClient.of(cluster, 'x');
    client.subscribe('ask.hostile', {
      callback: (_, { reply, data }) => raw.publish(reply ?? '', '', MALFORMED[String(data)]?.block ?? ''),
    });
    client.subscribe('ask.kind', { callback: (_, message) => void message.respond('fine') });
    await client.flush();
    for (const [name, { problem }] of Object.entries(MALFORMED)) {
      await assert.rejects(actor.request({ subject: 'ask.hostile', data: Buffer.from(name), timeoutMs: 20_000 }), (error: unknown) => {
        assert.ok(error instanceof GrainError, `${name}: ${error}`);
        assert.equal(error.reason, 'ANSWER_UNREADABLE', `${name}: ${error.message}`);
        assert.match(error.message, problem, name);
        return true;
      });
      assert.equal(Buffer.from((await actor.request({ subject: 'ask.kind' })).data).toString(), 'fine', name);
    }
    const many = Array.from({ length: MAX_HEADER_LINES }, (_, i) => ({ name: `X-${i}`, value: '' }));
    await assert.rejects(actor.request({ subject: 'ask.kind', headers: many }), /INVALID_ARGUMENT: 1000 headers are too many/);
    assert.equal((await actor.request({ subject: 'ask.kind', headers: many.slice(1) })).data.length, 4);
    assert.equal(connection.reconnects, 0);
    await cluster.leave();
  });

  it('requests through the NATS library also get a readable error', async () => {
    // The JetStream client of the library sends its requests in this way.
    const socket = connection.client as Client;
    client.subscribe('odd', { callback: (_, { reply }) => raw.publish(reply ?? '', '', head('X-A: b\nc'), '{}') });
    await client.flush();
    const answer: Msg = await socket.request('odd', '', { timeout: 20_000 });
    assert.match(headerProblem(answer.headers) ?? '', /line break/);
    await assert.rejects(socket.request('nobody', '', { timeout: 20_000 }), { code: '503' });
  });
});

for (const ordered of [false, true]) {
  describe(`malformed headers in ${ordered ? 'an ordered' : 'a'} stream`, () => {
    let rig: StreamRig;
    before(async () => {
      rig = await StreamRig.start();
    });
    afterEach(() => rig.clear());
    after(() => rig.stop());

    it('a message is dead-lettered at the first attempt and cannot be replayed, and later messages are delivered', async () => {
      const raw = await RawClient.connect(rig.server.url);
      const sent = Object.entries(MALFORMED).filter(([, { block }]) => block.length < MAX_STORED);
      for (const [name, { block }] of sent) raw.publish('orders.a', '', block, name);
      await eventually(async () => assert.equal((await rig.manager.streams.info('ORDERS')).state.messages, sent.length));
      const clusters = new StreamClient();
      const { ingestion, connection } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ' });
      await eventually(() => assert.equal(ingestion.counts().deadLettered, sent.length), { timeoutMs: 60_000 });
      await rig.publish('a', 'after');
      await eventually(() => assert.deepEqual(clusters.textsOf('a'), ['after']), { timeoutMs: 60_000 });
      await eventually(async () => assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 0 }));
      assert.deepEqual([ingestion.counts().retried, connection.reconnects], [0, 0]);
      const letters = rig.deadLetters(connection);
      const kept = new Map<string, { code: string; reason: string; attempts: number; headers: object }>();
      for (const { sequence } of await letters.list('ORDERS_DLQ', 0, 100)) {
        const { code, reason, attempts, headers, body } = await letters.read('ORDERS_DLQ', sequence);
        kept.set(Buffer.from(body ?? '', 'base64').toString(), { code, reason, attempts, headers });
        await assert.rejects(letters.replay('ORDERS_DLQ', sequence), {
          code: 'BAD_REQUEST',
          message: /dead letter \d+ cannot be replayed: its headers could not be read/,
        });
      }
      for (const [name, { problem }] of sent) {
        const { reason, ...rest } = kept.get(name) ?? assert.fail(name);
        assert.deepEqual(rest, { code: 'BAD_REQUEST', attempts: 0, headers: {} }, name);
        assert.match(reason, problem, name);
      }
      raw.close();
    });

    it('a header for the actor must be UTF-8, and a dead letter keeps its bytes', async () => {
      const raw = await RawClient.connect(rig.server.url);
      const latin1 = (name: string) => Buffer.from(head(`${name}: Müller`), 'latin1');
      const refused = [latin1('X-Name'), latin1('Nats-Msg-Id')];
      for (const block of refused) raw.publish('orders.a', '', block, 'refused');
      raw.publish('orders.a', '', latin1('Name'), 'unused');
      raw.publish('orders.b', '', head('X-Name: \ufffd'), 'valid');
      const clusters = new StreamClient();
      const { ingestion, connection } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ' });
      await eventually(() => assert.deepEqual([clusters.textsOf('a'), clusters.textsOf('b')], [['unused'], ['valid']]));
      await eventually(() => assert.equal(ingestion.counts().deadLettered, refused.length));
      const kept: string[] = [];
      for (const seq of [1, 2]) {
        kept.push((await rig.manager.streams.getMessage('ORDERS_DLQ', { seq })).header.get('Dead-Letter-Raw-Headers'));
        await assert.rejects(rig.deadLetters(connection).replay('ORDERS_DLQ', seq), /cannot be replayed/);
      }
      assert.deepEqual(kept.sort(), refused.map((block) => block.toString('base64')).sort());
      raw.close();
    });
  });
}

describe('the header decoder', () => {
  const decode = (text: string) => decodeHeaders(Buffer.from(text));

  it('does not replace the decoder of the library for other connections', () => {
    assert.throws(() => MsgHdrsImpl.decode(Buffer.from(head('X A: b'))), /not a valid character/);
  });

  it('reads status lines as the library does', () => {
    // Results of nats 2.29.3.
    for (const [line, code, description] of [
      ['NATS/1.0', 0, ''],
      ['NATS/1.0 ', 0, ''],
      ['NATS/1.0 503', 503, ''],
      ['NATS/1.0 503 No Responders', 503, 'No Responders'],
      ['NATS/1.0   100   Idle Heartbeat ', 100, 'Idle Heartbeat'],
      ['NATS/1.0503', 503, ''],
      ['NATS/1.0 no number', 0, 'no number'],
      ['NATS/1.0 0100 x', 100, '0 x'],
      ['NATS/1.0 -1 x', -1, 'x'],
      ['nonsense', 0, 'nonsense'],
      ['', 0, ''],
    ] as const) {
      const read = decode(`${line}\r\nA: b\r\n\r\n`);
      assert.deepEqual([read.code, read.description, read.get('A'), headerProblem(read)], [code, description, 'b', undefined], line);
    }
    assert.equal(decode('NATS/1.0 503\r\n\r\n').hasError, true);
    assert.equal(decode('').size(), 0);
  });

  it('reads headers that the library has encoded', () => {
    const read = decode('NATS/1.0\r\nA: 1\r\na:2\r\nA:  3 : x \r\nno colon\r\n: no name\r\nEmpty:\r\nÜ\r\nW: ü \ud83d\ude00\n\r\n\r\n');
    assert.deepEqual(
      [...read],
      [
        ['A', ['1', '3 : x']],
        ['a', ['2']],
        ['', ['no name']],
        ['Empty', ['']],
        ['W', ['ü \u{1F600}']],
      ],
    );
    assert.equal(headerProblem(read), undefined);
    assert.deepEqual([...decodeHeaders(read.encode())], [...read]);
    assert.equal(decode('NATS/1.0\r\n__proto__: x\r\n').get('__proto__'), 'x');
  });

  it('removes only ASCII whitespace around a value, because an identity can begin or end with any other character', () => {
    const read = decode('NATS/1.0\r\nA: \t7\u00a0 \t\r\nB:\u3000x\ufeff\r\nC: \t \r\n\r\n');
    assert.deepEqual([read.get('A'), read.get('B'), read.get('C')], ['7\u00a0', '\u3000x\ufeff', '']);
  });

  it('stops at the first malformed line', () => {
    const read = decode('NATS/1.0\r\nA: 1\r\nB\t: 2\r\nC: 3\r\n\r\n');
    assert.deepEqual([...read.keys()], ['A']);
    assert.equal(headerProblem(read), 'the NATS headers cannot be read: "B\\t" is not a valid header name');
  });

  it('accepts a dead letter of a message with the maximum number of lines', () => {
    assert.equal(headerProblem(decode(lines(MAX_HEADER_LINES))), undefined);
    const letter = decode(lines(MAX_HEADER_LINES + 50));
    assert.equal(letter.size(), MAX_HEADER_LINES + 50);
    assert.match(headerProblem(letter) ?? '', /more than 1000 lines/);
  });

  it('reads only the first lines if there are 200,000', () => {
    // The library would need minutes.
    const read = decode(lines(200_000));
    assert.equal(read.size(), MAX_HEADER_LINES + 100);
    assert.match(headerProblem(read) ?? '', /more than 1000 lines/);
  });
});
