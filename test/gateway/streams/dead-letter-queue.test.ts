import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { AckPolicy, headers, type JetStreamClient, RetentionPolicy } from 'nats';
import { Registry } from 'prom-client';
import { silentLogger } from '../../../src/common/logger.ts';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { HttpApi } from '../../../src/gateway/http-api/index.ts';
import type { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { run } from '../../cli/run.ts';
import { MemoryClient } from '../http-api/memory-client.ts';
import { natsHeaders } from '../rig.ts';
import { fail, StreamClient, StreamRig } from './stream-rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const DLQ = 'ORDERS_DLQ';

describe('dead letters', () => {
  let rig: StreamRig;
  before(async () => {
    rig = await StreamRig.start();
  });
  after(() => rig.stop());
  // Skips one sequence of ORDERS. Otherwise a message has the same sequence in the stream, in the durable and as a dead letter.
  beforeEach(async () => {
    await rig.publish('a', 'skipped');
    await rig.manager.streams.purge('ORDERS');
  });
  afterEach(() => rig.clear());

  /** Creates one dead letter per message. The ingestion is stopped afterwards, so replayed messages stay in the stream. */
  async function createLetters(...messages: readonly (readonly [text: string, headers?: Readonly<Record<string, string>>])[]) {
    const { ingestion, connection } = await rig.open({ clusters: new StreamClient(() => fail('BAD_REQUEST')), deadLetter: DLQ });
    const sequences: number[] = [];
    for (const [text, given] of messages) sequences.push(await rig.publish('a', text, given));
    await eventually(async () => assert.equal(await stored(), messages.length), PATIENT);
    await ingestion.drain(AbortSignal.timeout(30_000));
    return { letters: rig.deadLetters(connection), sequences };
  }
  const stored = async () => (await rig.manager.streams.info(DLQ)).state.messages;
  /** Ids of the messages after the sequence. */
  const idsAfter = async (sequence: number) => {
    const { last_seq } = (await rig.manager.streams.info('ORDERS')).state;
    const all = Array.from({ length: last_seq - sequence }, (_, i) => rig.manager.streams.getMessage('ORDERS', { seq: sequence + 1 + i }));
    return (await Promise.all(all)).map(({ header }) => header.get('Grain-Message-Id'));
  };

  describe('are kept when the replay fails, and the error gives the reason:', () => {
    async function staysWith(letters: DeadLetterQueue, reason: RegExp): Promise<void> {
      await assert.rejects(letters.replay(DLQ, 1), (error: Error) => {
        assert.match(error.message, reason);
        return true;
      });
      assert.equal(await stored(), 1);
      assert.equal((await letters.read(DLQ, 1)).subject, 'orders.a');
    }
    it('no stream has the subject', async () => {
      const { letters } = await createLetters(['one']);
      await rig.manager.streams.update('ORDERS', { subjects: ['elsewhere.>'] });
      await staysWith(letters, /no stream accepts orders\.a/);
      await rig.manager.streams.update('ORDERS', { subjects: ['orders.>'] });
      await letters.replay(DLQ, 1);
      assert.equal(await stored(), 0);
    });

    it('the stream was deleted', async () => {
      const { letters } = await createLetters(['one']);
      await rig.manager.streams.delete('ORDERS');
      await staysWith(letters, /no stream accepts orders\.a/);
    });

    it('another stream now has the same subjects', async () => {
      const { letters } = await createLetters(['one']);
      await rig.manager.streams.delete('ORDERS');
      await rig.manager.streams.add({ name: 'OTHER', subjects: ['orders.>'] });
      await staysWith(letters, /expected stream does not match/);
      assert.equal((await rig.manager.streams.info('OTHER')).state.messages, 0);
    });

    for (const answer of ['{}', '{"stream":"SERVICE","seq":1}', 'fine', '']) {
      it(`a service on the same subject replies with ${answer || 'an empty message'}`, async () => {
        const { letters } = await createLetters(['one']);
        await rig.manager.streams.update('ORDERS', { subjects: ['elsewhere.>'] });
        const service = rig.client.subscribe('orders.*', { callback: (_, message) => void message.respond(answer) });
        await rig.client.flush();
        try {
          await staysWith(letters, /JetStream|stream/);
        } finally {
          service.unsubscribe();
        }
      });
    }

    it('the dead letter is forged to send a request to the JetStream API', async () => {
      const { letters } = await createLetters(['one']);
      const forged = headers();
      forged.set('Dead-Letter-Stream', 'ORDERS');
      forged.set('Dead-Letter-Subject', '$JS.API.STREAM.PURGE.ORDERS');
      const { seq } = await rig.stream.publish(`dlq.${DLQ}.ORDERS`, '{}', { headers: forged });
      await assert.rejects(letters.replay(DLQ, seq), /its subject \$JS\.API\.STREAM\.PURGE\.ORDERS is reserved for the server/);
      assert.equal((await rig.manager.streams.info('ORDERS')).state.messages, 1);
    });

    it('the dead letter is forged to publish outside of the ingested streams', async () => {
      const { letters } = await createLetters(['one']);
      const arrived: string[] = [];
      const listener = rig.client.subscribe('payments.>', { callback: (_, message) => arrived.push(message.subject) });
      for (const [stream, reason] of [
        ['ORDERS', /no stream accepts payments\.approved/],
        ['PAYMENTS', /names the stream PAYMENTS, which this gateway does not ingest/],
      ] as const) {
        const forged = headers();
        forged.set('Dead-Letter-Stream', stream);
        forged.set('Dead-Letter-Subject', 'payments.approved');
        const { seq } = await rig.stream.publish(`dlq.${DLQ}.ORDERS`, '{}', { headers: forged });
        await assert.rejects(letters.replay(DLQ, seq), { message: reason });
      }
      await rig.client.flush();
      listener.unsubscribe();
      assert.deepEqual(arrived, []);
    });

    it('the dead letter does not exist', async () => {
      const { letters } = await createLetters(['one']);
      for (const act of [() => letters.replay(DLQ, 99), () => letters.read(DLQ, 99), () => letters.remove(DLQ, 99)])
        await assert.rejects(act(), { code: 'BAD_REQUEST', message: 'there is no dead letter 99 in ORDERS_DLQ' });
      assert.equal(await stored(), 1);
    });
  });

  it('are replayed at least once, each with its own id, when two clients replay them at the same time', async () => {
    const texts = Array.from({ length: 30 }, (_, i) => `m${i}`);
    const { letters, sequences } = await createLetters(...texts.map((text, i) => [text, i % 2 ? { 'Nats-Msg-Id': text } : {}] as const));
    const other = rig.deadLetters(rig.connection());
    await eventually(() => other.streams(), PATIENT);
    const ids = (await letters.list(DLQ, 0, 100)).map(({ id }) => id);
    const outcomes = await Promise.allSettled(texts.flatMap((_, i) => [letters.replay(DLQ, i + 1), other.replay(DLQ, i + 1)]));
    // The slower client gets an error.
    for (const outcome of outcomes) if (outcome.status === 'rejected') assert.match(String(outcome.reason), /there is no dead letter \d+/);
    assert.equal(await stored(), 0);
    assert.deepEqual(new Set(await idsAfter(sequences.at(-1)!)), new Set(ids));
  });

  it('count as replayed when another client removed them during the replay', async () => {
    const { letters, sequences } = await createLetters(['one']);
    const connection = rig.connection();
    await connection.ready();
    const jetstream = () => ({
      async publish(...args: Parameters<JetStreamClient['publish']>) {
        const answer = await connection.jetstream(5000).publish(...args);
        await letters.remove(DLQ, 1);
        return answer;
      },
    });
    const jetstreamManager = () => connection.jetstreamManager(5000);
    const slow = Object.create(connection, { jetstream: { value: jetstream }, jetstreamManager: { value: jetstreamManager } });
    const { streamTime } = await letters.read(DLQ, 1);
    await rig.deadLetters(slow).replay(DLQ, 1);
    assert.deepEqual(await idsAfter(sequences[0]!), [`ORDERS:${sequences[0]}:${Date.parse(streamTime)}`]);
  });

  it('reach the actor with the same id and stream when they are replayed', async () => {
    const seen: unknown[] = [];
    const clusters = new StreamClient(({ headers, callId }) => void (seen.push({ callId, ...headers }) === 1 && fail('BAD_REQUEST')));
    const { connection } = await rig.open({ clusters, deadLetter: DLQ });
    await rig.publish('a', 'one', { 'Grain-Kind': 'Hello', 'protogate-stream': 'OTHER' });
    await eventually(async () => assert.equal(await stored(), 1), PATIENT);
    const letters = rig.deadLetters(connection);
    const { id } = await letters.read(DLQ, 1);
    await letters.replay(DLQ, 1);
    const headers = { callId: `!stream ORDERS protogate ${id}`, 'Nats-Msg-Id': id, 'protogate-stream': 'ORDERS' };
    await eventually(() => assert.deepEqual(seen, [headers, headers]), PATIENT);
  });

  it('keep their first message id through any number of replays', async () => {
    const ids = ['two  blanks', 'x'.repeat(1500)];
    const { letters, sequences } = await createLetters(...ids.map((id) => ['one', { 'Nats-Msg-Id': id }] as const));
    for (const sequence of [1, 2]) await letters.replay(DLQ, sequence);
    assert.deepEqual(await idsAfter(sequences[1]!), ids);
    const clusters = new StreamClient(() => fail('BAD_REQUEST'));
    const { connection } = await rig.open({ clusters, durable: 'second', deadLetter: DLQ });
    await eventually(async () => assert.equal(await stored(), 4), PATIENT);
    assert.deepEqual(new Set(clusters.calls.map(({ id }) => id)), new Set(ids));
    const again = rig.deadLetters(connection);
    const all = await again.list(DLQ, 0, 10);
    const { last_seq } = (await rig.manager.streams.info('ORDERS')).state;
    for (const { sequence } of all) await again.replay(DLQ, sequence);
    assert.deepEqual(new Set(await idsAfter(last_seq)), new Set(ids));
  });

  it('are stored in a recreated stream when the dead-letter stream was deleted, so that no message stays unacknowledged', async () => {
    const { ingestion, connection } = await rig.open({ clusters: new StreamClient(() => fail('BAD_REQUEST')), deadLetter: DLQ });
    const letters = rig.deadLetters(connection);
    await rig.publish('a', 'one');
    // Without the confirmation of the deleted stream, the gateway would store this letter again.
    await eventually(() => assert.equal(ingestion.counts().deadLettered, 1), PATIENT);
    assert.equal(await stored(), 1);
    await rig.manager.streams.delete(DLQ);
    assert.deepEqual(await letters.list(DLQ, 0, 10), []);
    assert.deepEqual(await letters.streams(), [{ stream: DLQ, sources: ['ORDERS'], messages: 0, bytes: 0, lastSequence: 0 }]);
    assert.equal(await letters.purge(DLQ), 0);
    await rig.publish('a', 'two');
    await eventually(() => assert.equal(ingestion.counts().deadLettered, 2), PATIENT);
    assert.equal(await stored(), 1);
  });

  it('cause a warning at startup when the dead-letter stream has limits', async () => {
    await rig.manager.streams.add({ name: DLQ, subjects: [`dlq.${DLQ}.>`], max_msgs: 5 });
    await createLetters(['one']);
    const warnings = rig.logger.lines.filter(({ level, fields }) => level === 'warn' && fields['stream'] === DLQ);
    assert.deepEqual(
      warnings.map(({ message }) => message),
      [`the dead-letter stream ${DLQ} has limits: a full stream drops its oldest messages, even if they were not handled (discard: old)`],
    );
  });

  for (const [limit, maxBytes] of [
    ['max_payload', 1024 ** 2],
    ['max_msg_size', 2000],
  ] as const) {
    it(`keep the whole message if they exceed ${limit}, and can be replayed`, async () => {
      if (limit === 'max_msg_size') await rig.manager.streams.add({ name: DLQ, subjects: [`dlq.${DLQ}.>`], max_msg_size: maxBytes });
      const full = randomBytes(maxBytes / 2).toString('hex');
      const long = { 'X-Long': 'x'.repeat(65_400) };
      const { ingestion, connection } = await rig.open({
        clusters: new StreamClient(() => fail('BAD_REQUEST')),
        deadLetter: DLQ,
        ordered: true,
      });
      await rig.stream.publish('orders.a', full);
      const last = await rig.publish('a', 'long headers', long);
      await eventually(() => assert.equal(ingestion.counts().deadLettered, 2), PATIENT);
      await ingestion.drain();
      const letters = rig.deadLetters(connection);
      const listed = await letters.list(DLQ, 0, 10);
      assert.deepEqual([listed.map(({ bytes }) => bytes), (await letters.streams())[0]?.messages], [[maxBytes, 12], 2]);
      const [first, second] = await Promise.all(listed.map(({ sequence }) => letters.read(DLQ, sequence)));
      assert.ok(Buffer.from(first!.body, 'base64').toString() === full && second!.headers['X-Long']?.[0] === long['X-Long'], 'unchanged');
      await assert.rejects(letters.remove(DLQ, first!.sequence - 1), /there is no dead letter/, 'a part is not a dead letter');
      for (const { sequence } of listed) await letters.replay(DLQ, sequence);
      const [body, head] = await Promise.all([1, 2].map((next) => rig.manager.streams.getMessage('ORDERS', { seq: last + next })));
      assert.ok(body!.string() === full && head!.header.get('X-Long') === long['X-Long'], 'replayed unchanged');
      assert.equal(await stored(), 0);
    });
  }

  it('count as stored only if the stream has them, not if it remembers their id', async () => {
    // The durable is in memory, because the deletion of its file can fail: see `StreamRig.clear`.
    const durable = { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'orders.*', max_ack_pending: 64 };
    const addDurable = () => rig.manager.consumers.add('ORDERS', { ...durable, mem_storage: true });
    await addDurable();
    const { letters } = await createLetters(['one']);
    const deliverAgain = async () => {
      await rig.manager.consumers.delete('ORDERS', 'protogate');
      await addDurable();
      const { ingestion } = await rig.open({ clusters: new StreamClient(() => fail('BAD_REQUEST')), deadLetter: DLQ });
      await eventually(() => ingestion.counts().deadLettered === 1, PATIENT);
      await ingestion.drain();
    };
    await deliverAgain();
    assert.equal(await stored(), 1);
    await letters.remove(DLQ, 1);
    await deliverAgain();
    assert.equal(await stored(), 1);
  });

  it('have an unknown outcome after a replay, because the first message may have been applied', async () => {
    const { letters } = await createLetters();
    await rig.open({ clusters: new StreamClient(), deadLetter: DLQ });
    await rig.publish('a', 'one', { 'Grain-Typo': 'x' });
    assert.equal((await eventually(() => letters.read(DLQ, 1), PATIENT)).outcome, 'not-applied');
    await letters.replay(DLQ, 1);
    assert.equal((await eventually(() => letters.read(DLQ, 2), PATIENT)).outcome, 'unknown');
  });

  it('are not stored in a stream that drops what it confirms', async () => {
    await rig.manager.streams.add({ name: DLQ, subjects: [`dlq.${DLQ}.>`], retention: RetentionPolicy.Interest });
    const { ingestion } = await rig.open({ clusters: new StreamClient(() => fail('BAD_REQUEST')), deadLetter: DLQ });
    await rig.publish('a', 'one');
    await eventually(() => rig.logger.lines.some(({ fields }) => /retention: interest/.test(String(fields['err']))), PATIENT);
    assert.match(ingestion.status().detail, /retention: interest/);
    assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 1 });
  });

  it('can be removed one by one, or all together', async () => {
    const { letters } = await createLetters(['one'], ['two'], ['three']);
    await letters.remove(DLQ, 2);
    assert.deepEqual(
      (await letters.list(DLQ, 0, 10)).map(({ sequence }) => sequence),
      [1, 3],
    );
    assert.equal(await letters.purge(DLQ), 2);
    assert.deepEqual(await letters.list(DLQ, 0, 10), []);
  });

  describe('in the CLI', () => {
    const clients: HttpApi[] = [];
    afterEach(() => Promise.all(clients.splice(0).map((http) => http.close())));

    async function open(letters: DeadLetterQueue) {
      const registry = new Registry();
      const http = new HttpApi({
        ...{
          listen: { host: '127.0.0.1', port: 0 },
          clusters: new MemoryClient(),
          registry,
          maxPayloadBytes: 1_000_000,
          maxInFlight: 10,
          maxInFlightBytes: 1000,
        },
        ...{
          metrics: new CallMetrics(registry),
          access: { restricts: false, admitHttp() {} },
          turns: new Turns(),
          logger: silentLogger,
        },
        status: () => ({ ready: true, draining: false, memberships: {} }),
        deadLetters: () => letters,
      });
      await http.open();
      const dlq = (...args: readonly string[]) => run(['dlq', ...args], { env: { PROTOGATE_URL: `http://${http.address}` } });
      clients.push(http);
      return dlq;
    }

    it('are printed without control characters', async () => {
      const hostile = '\u001b]0;owned\u0007\u001b[2J\u009b31m\u0008\u007f';
      const { letters, sequences } = await createLetters(['placeholder']);
      const made = headers();
      for (let i = 0; i < 500; i++) made.append(`X-${i}`, `value ${i}`);
      made.append('X-Bell', `${hostile}rung`);
      made.append('__proto__', 'polluted');
      for (const [name, value] of Object.entries({
        ...{ Stream: 'ORDERS', Durable: hostile, Sequence: sequences[0]!, Subject: `orders.${hostile}`, Id: `${hostile}id` },
        ...{ Code: 'BAD_REQUEST', Reason: `${hostile}reason`, Attempts: 1, Time: new Date().toISOString() },
      }))
        made.set(`Dead-Letter-${name}`, String(value));
      const publish = async (body: string | Uint8Array) => (await rig.stream.publish(`dlq.${DLQ}.ORDERS`, body, { headers: made })).seq;
      const text = await publish(`first\r\n${hostile}second`);
      const binary = Buffer.from([0x1b, 0x5b, 0x32, 0x4a, 0xff, 0xfe, 0x00, 0x9b]);
      const bytes = await publish(binary);

      const dlq = await open(letters);
      const shown = await dlq('show', DLQ, String(text));
      const listed = await dlq('ls', DLQ);
      const shownBytes = await dlq('show', DLQ, String(bytes));
      for (const { code, stdout } of [shown, listed, shownBytes]) {
        assert.equal(code, 0);
        assert.doesNotMatch(stdout.replaceAll('\n', ''), /\p{Cc}/u);
      }
      assert.match(shown.stdout, /^header X-Bell: \\x1b\]0;owned\\x07.*rung$/m);
      assert.match(shown.stdout, /^header X-499: value 499$/m);
      assert.match(shown.stdout, /^header __proto__: polluted$/m);
      assert.match(shown.stdout, /\n\nfirst\\x0d\n\\x1b\]0;owned.*second\n$/);
      assert.ok(shownBytes.stdout.endsWith(`\n\n${binary.toString('base64')}\n`));
    });

    it('are replayed and removed by number, up to the first number that does not exist', async () => {
      const { letters } = await createLetters(['one'], ['two'], ['three']);
      const dlq = await open(letters);
      assert.deepEqual(await dlq('purge', DLQ, '2'), { code: 0, stdout: 'purged 1\n', stderr: '' });
      for (const verb of ['replay', 'purge', 'show']) {
        const { code, stderr } = await dlq(verb, DLQ, '2');
        assert.deepEqual([code, /there is no dead letter 2 in ORDERS_DLQ/.test(stderr)], [1, true], verb);
      }
      assert.equal(await stored(), 2);
      assert.equal((await dlq('replay', DLQ, '1', '3')).stdout, 'replayed 2\n');
      assert.equal(await stored(), 0);
    });

    it('are chosen by their code or by a part of their reason; one that cannot be replayed does not stop the others', async () => {
      const { letters } = await createLetters();
      const made = [
        ['TIMEOUT', 'no reply', 'nowhere'],
        ['TIMEOUT', 'no reply'],
        ['GRAIN_FAILED', 'TIMEOUT of the bank'],
        ['GRAIN_FAILED', 'sold out'],
      ];
      for (const [Code, Reason, Subject = 'orders.a'] of made) {
        const details = Object.entries({ Stream: 'ORDERS', Subject, Code, Reason }).map(([name, value]) => [`Dead-Letter-${name}`, value]);
        await rig.stream.publish(`dlq.${DLQ}.ORDERS`, '{}', { headers: natsHeaders(Object.fromEntries(details)) });
      }
      const dlq = await open(letters);
      assert.match((await dlq('ls', DLQ, '--reason', 'timeout', '--after', '1')).stdout, /^SEQUENCE.*\n2 .* TIMEOUT +unknown .*\n$/);
      const { code, stdout, stderr } = await dlq('replay', DLQ, '--reason', 'TIMEOUT');
      assert.deepEqual([code, stdout, /no stream accepts nowhere/.test(stderr)], [1, 'replayed 1\nkept 1\n', true]);
      assert.equal((await dlq('purge', DLQ, '--reason', 'sold')).stdout, 'purged 1\n');
      assert.equal((await dlq('purge', DLQ, '--reason', '')).code, 2);
      assert.deepEqual(
        (await letters.list(DLQ, 0, 10)).map(({ sequence }) => sequence),
        [1, 3],
      );
    });

    it('are replayed with another body', async () => {
      const { letters, sequences } = await createLetters([
        'one',
        { 'Nats-Msg-Id': 'id', 'content-type': 'text/plain', 'X-Tenant': 'acme' },
      ]);
      const dlq = await open(letters);
      for (const args of [['1', '2'], ['--all']]) assert.equal((await dlq('replay', DLQ, ...args, '--body', '{}')).code, 2);
      assert.match((await dlq('replay', DLQ, '1', '--body', '{')).stderr, /not valid JSON/);
      assert.equal((await dlq('replay', DLQ, '1', '--body', '{"id":12345678901234567890}')).stdout, 'replayed 1\n');
      const { header, data } = await rig.manager.streams.getMessage('ORDERS', { seq: sequences[0]! + 1 });
      assert.equal(Buffer.from(data).toString(), '{"id":12345678901234567890}');
      const kept = ['Grain-Message-Id', 'X-Tenant', 'Content-Type', 'content-type'].map((name) => header.get(name));
      assert.deepEqual(kept, ['id', 'acme', 'application/json', '']);
      assert.equal(await stored(), 0);
    });
  });
});
