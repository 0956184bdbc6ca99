// A stream can contain messages whose subjects are not in its configuration: older messages, copies from other streams, or messages of the server.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { AckPolicy, headers, RetentionPolicy } from 'nats';
import { SubjectPattern } from '../../../src/gateway/nats/subject-pattern.ts';
import { storedSubjects } from '../../../src/gateway/streams/stream-subjects.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { fail, StreamClient, StreamRig } from './stream-rig.ts';

const PATIENT = { timeoutMs: 60_000 };

describe('a stream with messages of other subjects', () => {
  let rig: StreamRig;
  before(async () => {
    rig = await StreamRig.start();
  });
  after(() => rig.stop());
  afterEach(() => rig.clear());

  const publish = (subject: string, text: string) => rig.stream.publish(subject, text);
  const texts = (clusters: StreamClient) => clusters.calls.map(({ text }) => text).sort();
  const warned = (text: string) => assert.ok(JSON.stringify(rig.logger.lines).includes(text), text);
  /** The stream has two subjects at first, and later only one. Returns the number of messages that are left in the stream. */
  const edited = async (retention: RetentionPolicy) => {
    await rig.manager.streams.add({ name: 'PLACED', subjects: ['placed.*', 'payroll.*'], retention });
    await publish('payroll.anna', 'no order');
    await rig.manager.streams.update('PLACED', { subjects: ['placed.*'] });
    const clusters = new StreamClient();
    await rig.open({ clusters, stream: 'PLACED', filter: 'placed.*' });
    await publish('placed.a', 'order');
    await eventually(async () => {
      const { num_pending, num_ack_pending } = await rig.manager.consumers.info('PLACED', 'protogate');
      assert.deepEqual([num_pending, num_ack_pending], [0, 0]);
    }, PATIENT);
    assert.deepEqual(texts(clusters), ['order']);
    return (await rig.manager.streams.info('PLACED')).state.messages;
  };

  it('forwards only messages that match the filter', async () => {
    assert.equal(await edited(RetentionPolicy.Limits), 2);
  });

  it('keeps the other messages if it is a work queue', async () => {
    assert.equal(await edited(RetentionPolicy.Workqueue), 1);
  });

  for (const kind of ['sources', 'mirror'] as const) {
    it(`is ingested when it has no subjects (${kind}), and its dead letters are replayed to the original stream`, async () => {
      await rig.manager.streams.add({ name: 'EDGE', subjects: ['edge.*'] });
      const config = kind === 'mirror' ? { mirror: { name: 'EDGE' } } : { sources: [{ name: 'EDGE' }] };
      await rig.manager.streams.add({ name: 'HUB', ...config });
      let broken = true;
      const clusters = new StreamClient((_, text) => (text === '1' && broken ? fail('BAD_REQUEST') : undefined));
      const options = { clusters, stream: 'HUB', filter: 'edge.*', deadLetter: 'HUB_DLQ', ordered: true };
      const { ingestion, connection } = await rig.open(options);
      for (const text of ['0', '1', '2']) await publish('edge.a', text);
      await eventually(() => assert.deepEqual([ingestion.counts().acked, ingestion.counts().deadLettered], [2, 1]), PATIENT);
      broken = false;
      await rig.deadLetters(connection, 'HUB_DLQ', 'HUB').replay('HUB_DLQ', 1);
      await eventually(() => assert.equal(ingestion.counts().acked, 3), PATIENT);
      assert.deepEqual(texts(clusters), ['0', '1', '1', '2']);
    });
  }

  it('does not forward delete markers of the server', async () => {
    const clusters = new StreamClient();
    await rig.open({ clusters });
    const marker = headers();
    marker.set('Nats-Marker-Reason', 'MaxAge');
    await rig.stream.publish('orders.a', '', { headers: marker });
    await rig.publish('a', '');
    await rig.publish('a', 'order');
    await eventually(async () => assert.deepEqual(await rig.left(), { pending: 0, unacknowledged: 0 }), PATIENT);
    assert.deepEqual(texts(clusters), ['', 'order'], 'an empty message of a publisher is forwarded');
  });

  it('make a stream unready whose filter can never match, because later servers accept such a filter', async () => {
    await rig.manager.streams.add({ name: 'SHOP', subjects: ['shop.*'] });
    await rig.manager.consumers.add('SHOP', { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'shop.*' });
    await rig.manager.streams.update('SHOP', { subjects: ['stores.*'] });
    const { ingestion } = await rig.open({ clusters: new StreamClient(), stream: 'SHOP', filter: 'shop.*' });
    const text = 'the filter shop.* matches no subject of the stream SHOP (stores.*)';
    warned(text);
    assert.equal(ingestion.status().ready, false);
    assert.ok(ingestion.status().detail.startsWith(text));
    await rig.manager.streams.update('SHOP', { subjects: ['stores.*', 'shop.*'] });
    await eventually(() => assert.match(ingestion.status().detail, /^pulls SHOP/), PATIENT);
  });

  it('let messages be handled whose subject was removed from the stream', async () => {
    const clusters = new StreamClient();
    await rig.manager.streams.add({ name: 'OLD', subjects: ['old.*'] });
    await rig.stream.publish('old.a', 'order');
    await rig.manager.consumers.add('OLD', { durable_name: 'protogate', ack_policy: AckPolicy.Explicit, filter_subject: 'old.*' });
    await rig.manager.streams.update('OLD', { subjects: ['new.*'] });
    await rig.open({ clusters, stream: 'OLD', filter: 'old.*' });
    warned('the filter old.* matches no subject of the stream OLD (new.*)');
    await eventually(() => assert.deepEqual(texts(clusters), ['order']), PATIENT);
  });
});

describe('storedSubjects', () => {
  const stored = (subjects: string[] | undefined, src: string, dest: string, filter = 'orders.*.place') =>
    storedSubjects({ config: { subjects, subject_transform: { src, dest } } } as never, SubjectPattern.parse(filter));

  it('applies the subject transform', () => {
    assert.deepEqual(stored(['orders.*.place'], 'orders.*.place', 'shop.place.{{wildcard(1)}}'), ['shop.place.*']);
    // The other subjects of the stream are not renamed, but none of them matches the filter.
    assert.deepEqual(stored(['orders.>'], 'orders.*.place', 'shop.$1'), ['shop.*']);
    assert.deepEqual(stored(['orders.>', 'pay.>'], 'pay.>', 'paid.>'), ['orders.>', 'paid.>']);
    assert.deepEqual(stored(['orders.*'], '', 'x.{{partition(3,1)}}.{{splitfromleft(1,2)}}.y'), ['x.*.>']);
  });
});
