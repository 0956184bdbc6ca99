import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import type { Msg } from 'nats';
import { silentLogger } from '../../../src/common/logger.ts';
import { CallLimit } from '../../../src/gateway/calls/call-limit.ts';
import { LARGE_BODY_BYTES, Turns } from '../../../src/gateway/calls/turns.ts';
import type { NatsConnection } from '../../../src/gateway/nats/client/connection.ts';
import { actorReader } from '../../../src/gateway/nats-api/grain-calls.ts';
import { LargeMessages } from '../../../src/gateway/nats-api/large-messages.ts';
import { resolveIn } from '../kinds.ts';
import { countsOf, grainBridge } from './echo-client.ts';

const MB = 1024 ** 2;
const turn = () => new Promise((resolve) => setImmediate(resolve));

describe('large messages', () => {
  let handled: string[];
  let rejected: string[];
  let hasRoom: boolean;
  let work: () => void;
  let messages: LargeMessages;

  beforeEach(() => {
    handled = [];
    rejected = [];
    hasRoom = true;
    work = () => {};
    messages = new LargeMessages({
      turns: new Turns(),
      keyOf: ({ subject }) => subject.split('.')[0] as string,
      groupOf: ({ subject }) => subject.split('.')[2] ?? '',
      hasRoom: () => hasRoom,
      handle: ({ subject }) => {
        handled.push(subject);
        work();
      },
      reject: ({ subject }) => rejected.push(subject),
    });
  });
  const add = (subject: string, bytes: number) => messages.add({ subject, data: new Uint8Array(bytes) } as Msg);

  it('get one turn of the event loop each, and do not delay small messages for other actors', async () => {
    for (const name of ['a', 'b', 'c']) add(`${name}.large`, LARGE_BODY_BYTES + 1);
    add('d.small', LARGE_BODY_BYTES);
    assert.deepEqual(handled, ['d.small']);
    while (handled.length < 4) {
      const before = handled.length;
      await turn();
      assert.ok(handled.length <= before + 1);
    }
    assert.deepEqual(handled, ['d.small', 'a.large', 'b.large', 'c.large']);
  });

  it('stay in order with later messages for the same actor', async () => {
    add('a.1', MB);
    add('a.2', 1);
    add('b.1', 1);
    add('a.3', MB);
    add('a.4', 1);
    await messages.idle();
    assert.deepEqual(handled, ['b.1', 'a.1', 'a.2', 'a.3', 'a.4']);
    add('a.5', 1);
    assert.equal(handled.at(-1), 'a.5');
  });

  it('are handled after a limited time, even if more large messages arrive', async () => {
    add('a.first', MB);
    for (let more = 0; !handled.includes('a.first'); more++) {
      assert.ok(more < 50);
      add(`${more}.more`, MB);
      await turn();
      if (more < 10) assert.deepEqual(handled, []);
    }
    await messages.idle();
  });

  it('are rejected when a group uses too much memory, and accepted again afterwards', async () => {
    for (let i = 0; i < 100; i++) add(`${i}.large.greedy`, MB);
    assert.deepEqual([rejected.length, handled.length], [48, 0]);
    add('x.large.other', MB);
    add('x.small', 1);
    assert.equal(rejected.length, 48);
    await messages.idle();
    assert.equal(handled.length, 54);
    add('a.large.greedy', MB);
    await messages.idle();
    assert.equal(handled.at(-1), 'a.large.greedy');
  });

  it('count with their headers, and so do the small messages behind them', async () => {
    add('a.large', MB);
    for (let i = 0; i < 100; i++) messages.add({ subject: `a.${i}`, data: new Uint8Array(1), headerBytes: MB });
    assert.equal(rejected.length, 49);
    await messages.idle();
  });

  it('are handled first if their group has used less time', async () => {
    for (let i = 0; i < 20; i++) add(`${i}.large.greedy`, MB);
    while (handled.length === 0) await turn();
    add('x.large.other', MB);
    await messages.idle();
    assert.ok(handled.indexOf('x.large.other') < 5, handled.join(' '));
  });

  it('are handled in one turn with the small messages behind them', async (t) => {
    // A turn ends after 10 ms, also if this process had no processor.
    t.mock.method(performance, 'now', () => 0);
    add('a.large', MB);
    for (let i = 0; i < 5; i++) add(`a.${i}`, 1);
    while (handled.length === 0) await turn();
    assert.equal(handled.length, 6);
  });

  it('and the small messages behind them block the event loop only briefly', async () => {
    work = () => {
      for (const endMs = performance.now() + 2; performance.now() < endMs; );
    };
    add('a.large', MB);
    for (let i = 0; i < 50; i++) add(`a.${i}`, 1);
    while (handled.length < 51) {
      const before = handled.length;
      await turn();
      assert.ok(handled.length <= before + 6);
    }
  });

  it('keep the order when the group changes', async () => {
    add('a.large.before', MB);
    add('a.small.after', 1);
    await messages.idle();
    assert.deepEqual(handled, ['a.large.before', 'a.small.after']);
  });

  it('are handled even while the small messages behind them wait for room', async () => {
    hasRoom = false;
    add('a.large', MB);
    add('a.small', 1);
    add('b.small', 1);
    for (let i = 0; i < 20; i++) await turn();
    assert.deepEqual(handled, ['b.small', 'a.large']);
    hasRoom = true;
    await messages.idle();
    assert.equal(handled.at(-1), 'a.small');
  });

  it('do not cause the rejection of messages behind them', async () => {
    let send = (_: Msg): void => {};
    const connection = {
      subscribe: (_: string, take: typeof send) => {
        send = take;
        return async () => {};
      },
      flush: async () => {},
    } as unknown as NatsConnection;
    const clusters = { call: () => assert.fail(), tell: () => turn() as Promise<void>, resolve: resolveIn.bind(undefined, ['shop.Order']) };
    const ofActors = { keyOf: actorReader('grain'), maxInFlight: 20 };
    const ofRoute = { limit: new CallLimit({ maxInFlight: 20, setting: 'inFlight of the route' }) };
    for (const options of [ofActors, ofRoute]) {
      const bridge = grainBridge({ connection, clusters, logger: silentLogger, ...options });
      bridge.start();
      for (let i = 0; i < 100; i++) {
        const kind = i % 2 === 0 ? 'Order' : 'shop%2EOrder';
        send({ subject: `grain.${kind}.x.Place`, data: new Uint8Array(i === 0 ? LARGE_BODY_BYTES + 1 : 1) } as Msg);
      }
      await bridge.drain();
      const { requests, errors } = countsOf(bridge);
      assert.deepEqual({ requests, errors }, { requests: 100, errors: 0 });
    }
  });
});
