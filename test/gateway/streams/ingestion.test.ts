import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { AckPolicy, nanos, StorageType } from 'nats';
import { deferred } from '../../../src/common/waiting.ts';
import type { AnyCall } from '../../../src/gateway/api/cluster-client.ts';
import { compileRoute } from '../../../src/gateway/routes/index.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { elapse } from '../../elapse.ts';
import { fail, StreamClient, StreamRig } from './stream-rig.ts';

const PATIENT = { timeoutMs: 60_000 };
const DONE = { pending: 0, unacknowledged: 0 };

describe('stream ingestion', { concurrency: 4 }, () => {
  const handled = (rig: StreamRig) => eventually(async () => assert.deepEqual(await rig.left(), DONE), PATIENT);
  const texts = (count: number) => Array.from({ length: count }, (_, i) => String(i));

  it('acknowledges a message after the grain has replied', async (t) => {
    const rig = await StreamRig.forTest(t);
    let answer = () => {};
    const clusters = new StreamClient(
      () =>
        new Promise<void>((resolve) => {
          answer = resolve;
        }),
    );
    const { ingestion } = await rig.open({ clusters });
    await rig.publish('a', 'one');
    await eventually(() => assert.equal(clusters.calls.length, 1), PATIENT);
    assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 1 });
    assert.equal(ingestion.counts().inFlight, 1);
    answer();
    await handled(rig);
    assert.deepEqual(ingestion.counts(), { acked: 1, redelivered: 0, retried: 0, deadLettered: 0, givenUp: 0, inFlight: 0 });
  });

  it('gives the grain a message id that is the same for every attempt: the id from the publisher, or the sequence', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient(() => {
      if (clusters.calls.length < 3) fail('TIMEOUT');
    });
    await rig.open({ clusters });
    // The reply is not used, so an unsupported Accept is no error.
    const named = await rig.publish('a', 'one', { 'Nats-Msg-Id': 'order-1', Accept: 'text/plain' });
    await eventually(() => assert.equal(clusters.calls.length, 3), PATIENT);
    const sequence = await rig.publish('a', 'two');
    await handled(rig);
    assert.match(clusters.calls.map(({ id }) => id).join(), new RegExp(`^order-1,order-1,order-1,ORDERS:${sequence}:\\d{13}$`));
    assert.ok(sequence > named);
  });

  it('extends the ack wait while a slow grain works', async (t) => {
    const rig = await StreamRig.forTest(t);
    await rig.manager.consumers.add('ORDERS', {
      durable_name: 'protogate',
      ack_policy: AckPolicy.Explicit,
      filter_subject: 'orders.*',
      ack_wait: nanos(1000),
      max_ack_pending: 64,
    });
    const clusters = new StreamClient(() => elapse(6000, 'six times the ack wait'));
    const { ingestion } = await rig.open({ clusters });
    await rig.publish('a', 'slow');
    await handled(rig);
    assert.equal(clusters.calls.length, 1, 'in progress for six times the ack_wait');
    // Without extensions there would be five deliveries. Up to two are allowed, because a busy machine can extend the ack wait too late.
    assert.ok(ingestion.counts().redelivered < 3, 'the ack wait was extended');
  });

  for (const ordered of [false, true]) {
    describe(ordered ? 'ordered' : 'unordered', () => {
      it('retries a failed message with backoff, then stores it as a dead letter with all details', async (t) => {
        const rig = await StreamRig.forTest(t);
        const began: number[] = [];
        const clusters = new StreamClient(() => {
          began.push(performance.now());
          fail('TIMEOUT', 'no answer\nwithin a second');
        });
        const { ingestion, connection } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ', backoffMs: [300, 600] });
        const sequence = await rig.publish('a', 'poison', { 'Nats-Msg-Id': 'p1', 'X-Tenant': 'north' });
        await handled(rig);
        assert.equal(began.length, 3);
        assert.ok(began[1]! - began[0]! >= 290 && began[2]! - began[1]! >= 590, `${began}`);
        const letters = rig.deadLetters(connection);
        const [summary] = await letters.list('ORDERS_DLQ', 0, 10);
        const { time, streamTime, ...letter } = await letters.read('ORDERS_DLQ', summary!.sequence);
        assert.ok(Date.parse(time) >= Date.parse(streamTime) && Date.parse(streamTime) > Date.now() - 60_000);
        assert.deepEqual(letter, {
          sequence: 1,
          ...{ stream: 'ORDERS', durable: 'protogate', streamSequence: sequence, subject: 'orders.a' },
          ...{ id: 'p1', code: 'TIMEOUT', reason: 'no answer within a second', outcome: 'unknown', attempts: 3, bytes: 6 },
          headers: { 'X-Tenant': ['north'] },
          body: Buffer.from('poison').toString('base64'),
        });
        assert.equal(ingestion.counts().deadLettered, 1);
      });

      it('stores a message as a dead letter without a retry when a retry cannot help', async (t) => {
        const rig = await StreamRig.forTest(t);
        const clusters = new StreamClient((_, text) =>
          text === 'bad' ? fail('BAD_REQUEST') : text === 'no' ? fail('GRAIN_FAILED') : undefined,
        );
        await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ' });
        for (const text of ['bad', 'no', 'good']) await rig.publish('a', text);
        await handled(rig);
        assert.deepEqual(clusters.textsOf('a').sort(), ['bad', 'good', 'no']);
        assert.equal((await rig.manager.streams.info('ORDERS_DLQ')).state.messages, 2);
      });

      it('retries errors that a grain marks as retryable, and internal errors', async (t) => {
        const rig = await StreamRig.forTest(t);
        const seen = new Set<string>();
        const clusters = new StreamClient((_, text) => {
          if (seen.has(text)) return;
          seen.add(text);
          if (text === 'defect') throw new TypeError('inside');
          fail('GRAIN_FAILED', 'STATE_CONFLICT', true);
        });
        const { ingestion } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ' });
        for (const text of ['defect', 'conflict']) await rig.publish('a', text);
        await handled(rig);
        assert.deepEqual([ingestion.counts().acked, ingestion.counts().retried], [2, 2]);
      });

      it('retries without a limit during an outage', async (t) => {
        const rig = await StreamRig.forTest(t);
        let away = true;
        const clusters = new StreamClient(() => (away ? fail('NO_SUCH_KIND') : undefined));
        const { ingestion } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ', maxDeliver: 1 });
        await rig.publish('a', 'one');
        await eventually(() => assert.ok(clusters.calls.length >= 3, 'retried'), PATIENT);
        away = false;
        await handled(rig);
        assert.deepEqual([ingestion.counts().acked, ingestion.counts().deadLettered], [1, 0]);
      });

      it('makes no call while it sees an outage', async (t) => {
        const rig = await StreamRig.forTest(t);
        let checks = 0;
        const clusters = new StreamClient();
        const outages = { of: () => (++checks <= 2 ? 'no member hosts Order' : undefined), explains: () => false, onConfirmed() {} };
        const { ingestion } = await rig.open({ clusters, ordered, outages, maxDeliver: 1 });
        await rig.publish('a', 'one');
        await handled(rig);
        assert.deepEqual([checks, clusters.textsOf('a'), ingestion.counts().acked], [3, ['one'], 1]);
      });

      it('stores a message as a dead letter if it crashes gateways, but not if gateways drain while it waits', async (t) => {
        const rig = await StreamRig.forTest(t);
        const durable = { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'orders.*', ack_wait: nanos(1000) };
        await rig.manager.consumers.add('ORDERS', { ...durable, max_ack_pending: 64 });
        await rig.publish('a', 'one');
        await rig.publish('b', 'two');
        const start = (clusters: StreamClient) => rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ', maxDeliver: 1, leaseMs: 1000 });
        for (let restarts = 0; restarts < 4; restarts++) {
          const waiting = new StreamClient(() => fail('NO_SUCH_KIND'));
          const { ingestion } = await start(waiting);
          await eventually(() => waiting.textsOf('a').length > 0 && waiting.textsOf('b').length > 0, PATIENT);
          await ingestion.drain();
        }
        const ended = deferred();
        const crashing = new StreamClient(() => ended.promise);
        const { connection } = await start(crashing);
        await eventually(() => crashing.calls.length > 0, PATIENT);
        await connection.close();
        const last = new StreamClient();
        const letters = rig.deadLetters((await start(last)).connection);
        await handled(rig).finally(ended.resolve);
        assert.deepEqual([crashing.calls.length, last.calls.length], [1, 1], 'only one message is blamed');
        assert.match((await letters.list('ORDERS_DLQ', 0, 10)).map(({ reason }) => reason).join(), /^[^;]+; it may crash the gateway$/);
        await eventually(async () => assert.equal((await rig.manager.streams.info('ORDERS_DLQ')).state.messages, 1), PATIENT);
      });

      it('does not count attempts during an outage', async (t) => {
        const rig = await StreamRig.forTest(t);
        const clusters: StreamClient = new StreamClient(() => fail(clusters.calls.length <= 2 ? 'NO_SUCH_KIND' : 'TIMEOUT'));
        const { ingestion, connection } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ', maxDeliver: 2 });
        await rig.publish('a', 'one');
        await handled(rig);
        assert.equal(clusters.calls.length, 4);
        assert.equal(ingestion.counts().deadLettered, 1);
        assert.equal((await rig.deadLetters(connection).read('ORDERS_DLQ', 1)).attempts, 2);
      });

      it('limits the messages in flight to maxInFlight', async (t) => {
        const rig = await StreamRig.forTest(t);
        const clusters = new StreamClient(() => elapse(2, 'a slow actor'));
        const { ingestion } = await rig.open({ clusters, ordered, maxInFlight: 16 });
        let maxSeen = 0;
        const watching = setInterval(() => {
          maxSeen = Math.max(maxSeen, ingestion.counts().inFlight);
        }, 1);
        await Promise.all(texts(1600).map((text) => rig.publish(`key-${Number(text) % 50}`, text)));
        await handled(rig);
        clearInterval(watching);
        assert.ok(maxSeen <= 16 && clusters.maxInFlight <= 16, `${maxSeen} messages, ${clusters.maxInFlight} calls`);
        assert.ok(clusters.maxInFlight > 4, 'calls are concurrent');
        assert.equal(new Set(clusters.calls.map(({ text }) => text)).size, 1600);
      });

      it('continues after the server was killed, and repeats no call', async (t) => {
        const rig = await StreamRig.forTest(t);
        const clusters = new StreamClient(() => elapse(5, 'a slow actor'));
        const { ingestion } = await rig.open({ clusters, ordered });
        await Promise.all(texts(1000).map((text) => rig.publish(`key-${Number(text) % 10}`, text)));
        await eventually(() => assert.ok(clusters.calls.length > 200, 'in progress'), PATIENT);
        await rig.server.restart();
        await rig.connect();
        await handled(rig);
        assert.equal(clusters.calls.length, 1000, 'lost acknowledgements are repeated, calls are not');
        for (const key of texts(10)) {
          const numbers = clusters.textsOf(`key-${key}`).map(Number);
          if (ordered)
            assert.deepEqual(
              numbers,
              numbers.toSorted((a, b) => a - b),
              `key-${key}`,
            );
        }
        // If all messages were handled before the kill, the ingestion may not pull again yet.
        await eventually(() => assert.equal(ingestion.status().ready, true), PATIENT);
      });

      it('waits for calls in progress when it drains, and immediately returns the other messages', async (t) => {
        const rig = await StreamRig.forTest(t);
        let answer = () => {};
        const held = new Promise<void>((resolve) => {
          answer = resolve;
        });
        const clusters = new StreamClient((_, text) => (text === '0' ? held : text === '1' ? fail('TIMEOUT') : undefined));
        const { ingestion } = await rig.open({ clusters, ordered, backoffMs: [600_000] });
        await rig.publish('a', '0');
        await rig.publish('b', '1');
        if (ordered) await rig.publish('b', '2');
        await eventually(() => assert.equal(ingestion.counts().retried, 1), PATIENT);
        // A message that is still on its way is not returned.
        if (ordered) await eventually(() => assert.equal(ingestion.counts().inFlight, 3), PATIENT);
        const drained = ingestion.drain();
        const next = new StreamClient();
        if (ordered) {
          // The lease is released after the last call.
          answer();
          await drained;
        }
        const began = performance.now();
        await rig.open({ clusters: next, ordered });
        if (ordered) {
          await eventually(() => assert.deepEqual(next.textsOf('b'), ['1', '2']), PATIENT);
          assert.ok(performance.now() - began < 8000, 'before the ack wait ended');
        }
        answer();
        await drained;
        assert.deepEqual(clusters.textsOf('a'), ['0']);
        assert.equal(ingestion.counts().acked, 1);
        assert.equal(next.textsOf('a').length, 0);
      });
    });
  }

  it('handles messages with other keys while one key waits, and keeps the order of each key', async (t) => {
    const rig = await StreamRig.forTest(t);
    let stuck = true;
    const clusters = new StreamClient(({ identity }) => (identity === 'stuck' && stuck ? fail('UNREACHABLE') : undefined));
    await rig.open({ clusters, ordered: true, maxDeliver: 1000 });
    for (const text of texts(60)) await rig.publish(Number(text) % 3 === 0 ? 'stuck' : `free-${Number(text) % 3}`, text);
    await eventually(() => assert.equal(clusters.textsOf('free-1').length + clusters.textsOf('free-2').length, 40), PATIENT);
    assert.deepEqual([...new Set(clusters.textsOf('stuck'))], ['0'], 'no message overtakes the waiting one');
    stuck = false;
    await handled(rig);
    const numbers = [...new Set(clusters.textsOf('stuck'))].map(Number);
    assert.deepEqual(
      numbers,
      numbers.toSorted((a, b) => a - b),
    );
    assert.equal(numbers.length, 20);
  });

  describe('when a grain hangs and its messages exceed maxInFlight', () => {
    const HANGING = 60;
    const hanging = async ({ identity }: { readonly identity: string }) => {
      if (identity !== 'hangs') return;
      await elapse(50, 'the time limit of the call');
      fail('TIMEOUT');
    };
    const options = { ordered: true, deadLetter: 'ORDERS_DLQ', maxInFlight: 16 };

    it('stores all its messages in flight as dead letters at once, so that other messages are handled', async (t) => {
      const rig = await StreamRig.forTest(t);
      const clusters = new StreamClient(hanging);
      await rig.publish('free', 'first');
      for (const text of texts(HANGING)) await rig.publish('hangs', text);
      for (const text of texts(20)) await rig.publish(`free-${text}`, text);
      const { ingestion, connection } = await rig.open({ ...options, clusters });
      await eventually(() => assert.equal(ingestion.counts().acked, 21), PATIENT);
      const calls = clusters.textsOf('hangs').length;
      assert.ok(calls < HANGING / 2, `${calls} calls`);
      await handled(rig);
      const letters = await rig.deadLetters(connection).list('ORDERS_DLQ', 0, 100);
      // Each message once, in order.
      assert.deepEqual(
        letters.map(({ streamSequence }) => streamSequence - letters[0]!.streamSequence),
        texts(HANGING).map(Number),
      );
      assert.deepEqual([letters[0]!.attempts, letters[1]!.attempts], [3, 0]);
      assert.match(letters[1]!.reason, /^not tried: the message before it got no reply \(/);
    });

    it('tries every message of the grain if no other grain replies either, because the grain may not be the cause', async (t) => {
      const rig = await StreamRig.forTest(t);
      const clusters = new StreamClient(hanging);
      for (const text of texts(20)) await rig.publish('hangs', text);
      const { ingestion } = await rig.open({ ...options, clusters });
      await eventually(() => assert.equal(ingestion.counts().deadLettered, 20), PATIENT);
      assert.equal(clusters.textsOf('hangs').length, 60);
    });
  });

  it('does not acknowledge a message whose dead letter is not stored', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient(() => fail('BAD_REQUEST'));
    const { ingestion } = await rig.open({ clusters, deadLetter: 'ORDERS_DLQ' });
    await eventually(() => assert.match(ingestion.status().detail, /^pulls/), PATIENT);
    // The dead-letter stream was created with discard: new, so it rejects new messages when it is full.
    await rig.manager.streams.update('ORDERS_DLQ', { max_bytes: 1 });
    await rig.publish('a', 'poison');
    const isLogged = () => rig.logger.lines.some(({ message }) => message.includes('dead letter cannot be stored'));
    await eventually(() => assert.ok(isLogged(), 'logged'), PATIENT);
    assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 1 });
    assert.equal(ingestion.counts().deadLettered, 0);
    const { remedy = '', ...status } = ingestion.status();
    assert.deepEqual(status, { ready: false, detail: 'dead letters cannot be stored: maximum bytes exceeded' });
    assert.match(remedy, /raise its limits/);
    await rig.manager.streams.update('ORDERS_DLQ', { max_bytes: -1 });
    await handled(rig);
    assert.equal(ingestion.status().ready, true);
    assert.equal((await rig.manager.streams.info('ORDERS_DLQ')).state.messages, 1);
    assert.equal(clusters.calls.length, 1);
  });

  it('handles good messages, and is not ready, while its dead-letter stream cannot be created', async (t) => {
    const rig = await StreamRig.forTest(t);
    await rig.manager.streams.add({ name: 'OTHER', subjects: ['dlq.>'] });
    const { ingestion } = await rig.open({ clusters: new StreamClient(), deadLetter: 'ORDERS_DLQ' });
    await rig.publish('a', 'good');
    await handled(rig);
    assert.match(ingestion.status().detail, /^dead letters cannot be stored: the stream ORDERS_DLQ cannot be created \(subjects overlap/);
    await rig.manager.streams.delete('OTHER');
    await eventually(() => ingestion.status().ready, PATIENT);
  });

  for (const ordered of [false, true]) {
    it(`${ordered ? 'does not try' : 'tries'} ${ordered ? 'ordered' : 'unordered'} messages without a reply once more when their kind replies again`, async (t) => {
      const rig = await StreamRig.forTest(t);
      let isDown = true;
      const clusters = new StreamClient((_, text) =>
        text === 'refused' ? fail('GRAIN_FAILED') : isDown || text === 'bad' ? fail('TIMEOUT') : undefined,
      );
      const { ingestion, connection } = await rig.open({ clusters, ordered, deadLetter: 'ORDERS_DLQ', maxDeliver: 1 });
      const letters = rig.deadLetters(connection);
      const subjects = async () => (await letters.list('ORDERS_DLQ', 0, 10)).map(({ subject }) => subject).sort();
      for (const text of ['purged', 'good', 'bad', 'refused']) await rig.publish(text, text, { 'Nats-Msg-Id': `id-${text}` });
      await eventually(() => ingestion.counts().deadLettered === 4, PATIENT);
      await letters.remove('ORDERS_DLQ', (await letters.list('ORDERS_DLQ', 0, 10)).find(({ id }) => id === 'id-purged')!.sequence);
      isDown = false;
      await rig.publish('later', 'later');
      if (ordered) await elapse(2500, 'extra attempts would start after a second');
      else await eventually(async () => assert.deepEqual(await subjects(), ['orders.bad', 'orders.refused']), PATIENT);
      await ingestion.drain();
      const extra = clusters.calls.slice(4).flatMap(({ id }) => (id.startsWith('id-') ? id : []));
      assert.deepEqual(extra.sort(), ordered ? [] : ['id-bad', 'id-good']);
    });
  }

  it('keeps the order of an actor whose kind has two names', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient(() => elapse(20, 'a slow actor'));
    const { callOf } = compileRoute({ kind: '$header.X-Kind', identity: '$1', method: 'Place' }, 'orders.*');
    for (const kind of ['Order', 'shop.Order']) await rig.publish('a', kind, { 'X-Kind': kind });
    await rig.open({ clusters, callOf, ordered: true });
    await handled(rig);
    assert.deepEqual([clusters.textsOf('a'), clusters.maxInFlight], [['Order', 'shop.Order'], 1]);
  });

  it('does not let denied messages wait behind a busy actor, where they would keep other messages out', async (t) => {
    const rig = await StreamRig.forTest(t);
    const busy = deferred();
    const clusters = new StreamClient((_, text) => (text === 'slow' ? busy.promise : undefined));
    const admit = (_: string, { body }: AnyCall) => (Buffer.from(body).toString() === 'denied' ? fail('DENIED') : undefined);
    await rig.open({ clusters, admit, ordered: true, maxInFlight: 4, deadLetter: 'ORDERS_DLQ' });
    for (const text of ['slow', ...Array(10).fill('denied')]) await rig.publish('a', text);
    await rig.publish('b', 'allowed');
    await eventually(() => assert.deepEqual(clusters.textsOf('b'), ['allowed'])).finally(busy.resolve);
    await handled(rig);
    assert.deepEqual(clusters.textsOf('a'), ['slow']);
  });

  it('keeps the order of messages that arrive while it is not known whether the access rules allow them', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient();
    let checks = 0;
    const admit = () => (++checks <= 2 ? fail('NO_SUCH_KIND') : undefined);
    await rig.open({ clusters, admit, ordered: true });
    for (const text of ['1', '2', '3', '4']) await rig.publish('a', text);
    await handled(rig);
    assert.deepEqual(clusters.textsOf('a'), ['1', '2', '3', '4']);
  });

  it('with deadLetter.drop, drops messages that cannot be handled, and logs and counts them', async (t) => {
    const rig = await StreamRig.forTest(t);
    const { ingestion } = await rig.open({ clusters: new StreamClient(() => fail('DENIED')) });
    await rig.publish('a', 'poison');
    await handled(rig);
    assert.equal(ingestion.counts().givenUp, 1);
    assert.ok(rig.logger.lines.some(({ message }) => message.includes('is dropped (deadLetter.drop)')));
  });

  it('logs how messages can be lost, and how to create a missing stream', async (t) => {
    const rig = await StreamRig.forTest(t);
    await rig.open({ clusters: new StreamClient() });
    const logged = (text: string) =>
      assert.ok(
        rig.logger.lines.some(({ message }) => message.includes(text)),
        text,
      );
    logged('ingesting ORDERS: messages survive a crash of the server process; a power failure loses messages');
    await rig.manager.streams.add({ name: 'BRIEF', subjects: ['brief'], storage: StorageType.Memory, max_age: nanos(60_000) });
    await rig.open({ clusters: new StreamClient(), stream: 'BRIEF', filter: '>' });
    logged('all messages are lost when the server stops; messages older than 1m are dropped, even if they were not handled (max_age)');
    const { ingestion } = await rig.open({ clusters: new StreamClient(), stream: 'NONE', filter: 'jobs.*' });
    assert.equal(ingestion.status().ready, false);
    assert.match(
      ingestion.status().detail,
      /no JetStream stream NONE: create it, for example with nats stream add NONE --subjects 'jobs\.\*'/,
    );
  });

  it('uses an existing durable and logs different settings, but rejects an unsuitable durable', async (t) => {
    const rig = await StreamRig.forTest(t);
    const durable = (name: string, more: object) =>
      rig.manager.consumers.add('ORDERS', { durable_name: name, ack_policy: AckPolicy.Explicit, filter_subject: 'orders.*', ...more });
    await durable('wide', { max_ack_pending: 500 });
    await rig.open({ clusters: new StreamClient(), durable: 'wide' });
    assert.ok(rig.logger.lines.some(({ message }) => message.includes('500 messages in flight (max_ack_pending), not 64')));
    const cases: [string, object, RegExp][] = [
      ['push', { deliver_subject: 'x.y' }, /is a push consumer/],
      ['none', { ack_policy: AckPolicy.None }, /has the ack policy none/],
      ['other', { filter_subject: 'orders.a' }, /has the filter orders\.a, not orders\.\*/],
      ['endless', { max_ack_pending: -1 }, /has no limit for messages in flight/],
      ['few-deliveries', { max_deliver: 200 }, /stops after 200 deliveries/],
      // The server would reject every pull.
      ['small-batch', { max_batch: 10 }, /allows 10 messages per pull \(max_batch\), fewer than in flight \(max_ack_pending 1000\)/],
      ['short-pull', { max_expires: nanos(1000) }, /lets a pull wait only 1s \(max_expires\): set it to 5s or more/],
    ];
    for (const [name, more, text] of cases) {
      await durable(name, more);
      const { ingestion } = await rig.open({ clusters: new StreamClient(), durable: name });
      assert.equal(ingestion.status().ready, false);
      assert.match(ingestion.status().detail, text);
    }
  });

  it('reports a deleted stream, and continues when it is recreated', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient();
    const { ingestion } = await rig.open({ clusters });
    await rig.publish('a', 'one');
    await handled(rig);
    await rig.manager.streams.delete('ORDERS');
    await eventually(() => assert.match(ingestion.status().detail, /there is no JetStream stream ORDERS/), PATIENT);
    assert.equal(ingestion.status().ready, false);
    await rig.manager.streams.add({ name: 'ORDERS', subjects: ['orders.>'] });
    await rig.publish('a', 'two');
    await eventually(() => assert.deepEqual(clusters.textsOf('a'), ['one', 'two']), PATIENT);
    await eventually(() => assert.equal(ingestion.status().ready, true), PATIENT);
  });

  it('does not confuse the messages of a recreated stream with earlier ones', async (t) => {
    const rig = await StreamRig.forTest(t);
    let answer = () => {};
    const clusters = new StreamClient(
      () =>
        new Promise<void>((resolve) => {
          answer = resolve;
        }),
    );
    await rig.open({ clusters });
    await rig.publish('a', 'of the old stream');
    await eventually(() => assert.equal(clusters.calls.length, 1), PATIENT);
    await rig.manager.streams.delete('ORDERS');
    await rig.manager.streams.add({ name: 'ORDERS', subjects: ['orders.>'] });
    clusters.behave = () => {};
    // Both messages have the sequence 1.
    await rig.publish('a', 'of the new stream');
    await eventually(() => assert.deepEqual(clusters.textsOf('a'), ['of the old stream', 'of the new stream']), PATIENT);
    assert.notEqual(clusters.calls[0]!.id, clusters.calls[1]!.id);
    answer();
    await handled(rig);
  });

  it('continues in order after the bucket of its lease was deleted', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clusters = new StreamClient();
    await rig.open({ clusters, ordered: true, leaseMs: 2000 });
    await rig.publish('a', 'one');
    await handled(rig);
    await rig.manager.streams.delete('KV_leases');
    await eventually(
      () =>
        assert.ok(
          rig.logger.lines.some(({ message }) => message.startsWith('the lease cannot be')),
          'logged',
        ),
      PATIENT,
    );
    await rig.publish('a', 'two');
    await eventually(() => assert.equal(clusters.calls.length, 2), PATIENT);
  });

  it('shares an unordered stream with other gateways', async (t) => {
    const rig = await StreamRig.forTest(t);
    const clients = [new StreamClient(() => elapse(1, 'a slow actor')), new StreamClient(() => elapse(1, 'a slow actor'))];
    for (const clusters of clients) await rig.open({ clusters });
    // `open` resolves before the first pull.
    await eventually(async () => (await rig.manager.consumers.info('ORDERS', 'protogate')).num_waiting >= clients.length, PATIENT);
    await Promise.all(texts(500).map((text) => rig.publish('a', text)));
    await handled(rig);
    const counts = clients.map(({ calls }) => calls.length);
    assert.equal(counts[0]! + counts[1]!, 500);
    assert.ok(
      counts.every((count) => count > 20),
      `${counts}`,
    );
  });
});
