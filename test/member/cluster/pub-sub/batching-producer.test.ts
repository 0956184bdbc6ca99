import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { notApplied, ProtogateError } from '../../../../src/common/errors.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../../src/member/actor/index.ts';
import { Cluster } from '../../../../src/member/cluster/index.ts';
import { BatchingProducer } from '../../../../src/member/cluster/pub-sub/batching-producer.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';

const numbered = (i: number, bytes = 4) => {
  const data = Buffer.alloc(bytes);
  data.writeUInt32BE(i);
  return new EncodedMessage('google.protobuf.Empty', data);
};
const numberOf = (message: unknown) => Buffer.from((message as EncodedMessage).data).readUInt32BE();

describe('a batching producer', () => {
  let cluster: Cluster;
  const got: number[] = [];
  const missingActor = { identity: 'x', kind: 'NotHosted' };

  before(async () => {
    cluster = new Cluster({ dialect: 'csharp', cluster: 'producers', hostTopics: true, provider: fixed({ members: [] }) });
    await cluster.join();
    await cluster.pubSub.subscribe('numbers', (message) => void got.push(numberOf(message)));
    // In a C# cluster, each publish to this topic fails, because one of its subscribers cannot be found.
    await cluster.pubSub.subscribe('broken', missingActor);
  });
  after(() => cluster.leave());

  it('publishes all messages in order, in batches', async (t) => {
    const producer = cluster.pubSub.batchingProducer('numbers', { batchSize: 100, idleTimeoutMs: 60_000 });
    t.after(() => producer.close());
    const before = cluster.system.deadLetters.count;
    await Promise.all(Array.from({ length: 5000 }, (_, i) => producer.produce(numbered(i))));
    await eventually(() => assert.equal(got.length, 5000));
    assert.deepEqual(
      got,
      Array.from({ length: 5000 }, (_, i) => i),
    );
    assert.equal(cluster.system.deadLetters.count, before);
    assert.equal(producer.waiting, 0);
  });

  it('ends a batch at 1 MiB, so that the batch fits into one frame, which can have at most 4 MiB', async (t) => {
    const producer = cluster.pubSub.batchingProducer('large');
    t.after(() => producer.close());
    const sizes: number[] = [];
    await cluster.pubSub.subscribe('large', (message) => void sizes.push((message as EncodedMessage).data.length));
    await Promise.all(Array.from({ length: 20 }, (_, i) => producer.produce(numbered(i, 500_000))));
    await producer.produce(numbered(1, 2_500_000));
    await eventually(() => assert.equal(sizes.length, 21));
  });

  it('rejects a message with SHED if its queue is full, and with the reason of the signal if the signal aborts', async (t) => {
    const producer = cluster.pubSub.batchingProducer('queued', { batchSize: 2, maxQueue: 3 });
    t.after(() => producer.close());
    const abort = new AbortController();
    const first = [0, 1].map((i) => producer.produce(numbered(i)));
    const third = producer.produce(numbered(2), { signal: abort.signal });
    await assert.rejects(producer.produce(numbered(3)), { code: 'SHED' });
    abort.abort(new Error('aborted by the test'));
    await assert.rejects(third, /aborted by the test/);
    await Promise.all(first);
    await assert.rejects(producer.produce(numbered(4), { signal: abort.signal }), /aborted by the test/);
    await assert.rejects(producer.produce(new EncodedMessage('actor.Stop', new Uint8Array(0))), { code: 'WIRE_REFUSED' });
    await producer.produce(numbered(5));
  });

  it('stops after an error, unless `onError` decides otherwise', async (t) => {
    const strict = cluster.pubSub.batchingProducer('broken', { batchSize: 2 });
    t.after(() => strict.close());
    const outcomes = await Promise.allSettled([0, 1, 2].map((i) => strict.produce(numbered(i))));
    const codes = outcomes.map((each) => (each as PromiseRejectedResult).reason.code);
    assert.deepEqual(codes, ['UNREACHABLE', 'UNREACHABLE', 'STOPPED']);
    await assert.rejects(strict.produce(numbered(3)), { code: 'STOPPED', message: /cannot be found/ });

    const lenient = cluster.pubSub.batchingProducer('broken', { onError: () => 'failBatchAndContinue' });
    t.after(() => lenient.close());
    await assert.rejects(lenient.produce(numbered(0)), { code: 'UNREACHABLE' });
    await assert.rejects(lenient.produce(numbered(1)), { code: 'UNREACHABLE' });
  });

  it('retries as long as `onError` says so', async (t) => {
    const attempts: number[] = [];
    const producer = cluster.pubSub.batchingProducer('broken', {
      onError: async (error, attempt, messages) => {
        assert.equal((error as { code?: string }).code, 'UNREACHABLE');
        attempts.push(attempt, messages);
        if (attempt === 2) await cluster.pubSub.unsubscribe('broken', missingActor);
        return { retryAfterMs: 1 };
      },
    });
    t.after(() => producer.close());
    await producer.produce(numbered(0));
    assert.deepEqual(attempts, [1, 1, 2, 1]);
  });

  it('rejects pending messages when it is closed, even during a retry', async () => {
    await cluster.pubSub.subscribe('broken', missingActor);
    let tried = 0;
    const producer = cluster.pubSub.batchingProducer('broken', {
      batchSize: 1,
      onError: () => {
        tried++;
        return { retryAfterMs: 60_000 };
      },
    });
    const outcomes = Promise.allSettled([producer.produce(numbered(0)), producer.produce(numbered(1))]);
    await eventually(() => tried === 1);
    await producer.close();
    for (const each of await outcomes) assert.equal((each as PromiseRejectedResult).reason.code, 'STOPPED');
    await assert.rejects(producer.produce(numbered(2)), { code: 'STOPPED', outcome: 'not-applied' });
    await producer.close();
  });

  it('keeps the outcome unknown if a retry is refused', async () => {
    const errors = [notApplied(new ProtogateError('SHED', 'full')), new ProtogateError('TIMEOUT', 'no reply')];
    const producer = new BatchingProducer(
      { topic: 't', encode: () => numbered(0), initialize: async () => {}, publish: () => Promise.reject(errors.pop()) },
      { onError: (_, attempt) => (attempt === 1 ? { retryAfterMs: 1 } : 'failBatchAndStop') },
    );
    await assert.rejects(producer.produce(0), { code: 'UNREACHABLE', outcome: 'unknown' });
  });

  it('stops if `onError` throws', async (t) => {
    const producer = cluster.pubSub.batchingProducer('broken', {
      onError: () => {
        throw new Error('a bug in the handler');
      },
    });
    t.after(() => producer.close());
    await assert.rejects(producer.produce(numbered(0)), { code: 'UNREACHABLE' });
    await assert.rejects(producer.produce(numbered(1)), { code: 'STOPPED' });
    assert.throws(() => cluster.pubSub.batchingProducer('x', { batchSize: 0 }), { code: 'CONFIG_INVALID' });
  });
});
