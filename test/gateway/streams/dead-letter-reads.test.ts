import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { silentLogger } from '../../../src/common/logger.ts';
import type { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';

const DLQ = 'ORDERS_DLQ';
const hdrs = Buffer.from('NATS/1.0\r\nDead-Letter-Stream: ORDERS\r\nDead-Letter-Subject: orders.a\r\n\r\n').toString('base64');

/**
 * A dead-letter queue whose server has a message for every sequence, and counts the messages that it sends at the same time. Publishing waits
 * for `stores`.
 */
function open(stores: Promise<unknown> = Promise.resolve()) {
  const sent = { now: 0, most: 0, total: 0 };
  const getMessage = async (_: string, { seq }: { readonly seq: number }) => {
    sent.total++;
    sent.most = Math.max(sent.most, ++sent.now);
    await nextTurn();
    sent.now--;
    return { subject: `dlq.${DLQ}.ORDERS`, seq, time: new Date(0), smr: { message: { hdrs } } };
  };
  const streams = {
    getMessage,
    info: async () => ({ config: { name: 'ORDERS', subjects: ['orders.*'] } }),
    deleteMessage: async () => true,
  };
  const publish = async () => {
    await stores;
    return { stream: 'ORDERS', seq: 1, duplicate: false };
  };
  const connection = { jetstreamManager: async () => ({ streams }), jetstream: () => ({ publish }) } as unknown as NatsConnection;
  return { sent, letters: new DeadLetterQueue({ connection, streams: new Map([[DLQ, ['ORDERS']]]), logger: silentLogger }) };
}

/** Resolves with the number of successful requests. All others must fail with SHED. */
async function succeeded(requests: readonly Promise<unknown>[]): Promise<number> {
  const codes = (await Promise.allSettled(requests)).map((result) => (result.status === 'fulfilled' ? 'OK' : result.reason.code));
  assert.deepEqual([...new Set(codes)].sort(), ['OK', 'SHED']);
  return codes.filter((code) => code === 'OK').length;
}

describe('reading dead letters', () => {
  it('reads few messages at a time, because the server disconnects a client for which too many bytes wait', async () => {
    const { sent, letters } = open();
    const many = Array.from({ length: 300 }, (_, i) => i + 1);
    const read = await succeeded(many.map((sequence) => letters.read(DLQ, sequence)));
    assert.ok(read >= 30, `${read} requests succeeded`);
    assert.equal(sent.total, read);
    assert.ok(sent.most <= 2, `${sent.most} messages at the same time`);
    assert.equal((await letters.read(DLQ, 7)).sequence, 7);
  });

  it('finishes a list while others read, and keeps few lists in memory', async () => {
    const { sent, letters } = open();
    const list = letters.list(DLQ, 0, 20);
    let isListed = false;
    void list.then(() => (isListed = true));
    while (!isListed) await succeeded(Array.from({ length: 100 }, () => letters.read(DLQ, 1)));
    assert.equal((await list).length, 20);
    assert.ok(sent.most <= 2);
    assert.ok((await succeeded(Array.from({ length: 100 }, () => letters.list(DLQ, 0, 3)))) < 100);
  });

  it('stops a list when its client is gone', async () => {
    const { sent, letters } = open();
    const client = new AbortController();
    const lists = Array.from({ length: 10 }, () => letters.list(DLQ, 0, 1000, client.signal));
    while (sent.total < 20) await nextTurn();
    client.abort(new Error('gone'));
    await Promise.all(lists.map((list) => assert.rejects(list, /gone/)));
    assert.ok(sent.total < 30, `${sent.total} messages were read`);
  });

  it('keeps few messages in memory while they are replayed into a slow stream', async () => {
    let store = () => {};
    const { sent, letters } = open(new Promise<void>((resolve) => (store = resolve)));
    const replays = Array.from({ length: 50 }, (_, i) => letters.replay(DLQ, i + 1));
    for (let turn = 0; turn < 200; turn++) await nextTurn();
    assert.ok(sent.total > 0 && sent.total <= 4, `${sent.total} messages were read`);
    store();
    await Promise.all(replays);
    assert.equal(sent.total, 50);
  });
});
