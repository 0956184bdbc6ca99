import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually, TestCluster } from '../../../src/kit/testkit/index.ts';
import { type ClusterInit, GrainError } from '../../../src/member/cluster/index.ts';
import { EventLog, jsonCodec, MemoryStore, NEW, StoredState } from '../../../src/member/state/index.ts';
import { OrderDeskClient, OrderDeskGrainBase, OrderDeskKind } from '../../codegen/gen/shop/order_grain.ts';

const store = new MemoryStore();
const events: string[] = [];

/** Cannot start. The identity says why. */
class Broken extends OrderDeskGrainBase {
  constructor(init: ClusterInit) {
    super(init);
    events.push(`${this.identity} created`);
    if (this.identity === 'constructor') throw new TypeError('no database');
    if (this.identity === 'two states') for (const initial of [1, 2]) new StoredState(this, { initial });
    if (this.identity === 'state') new StoredState(this, { initial: 0 });
    if (this.identity === 'events') new EventLog(this, { initial: 0, apply: () => assert.fail('unknown event') });
  }
  override onStarted(): void | Promise<void> {
    if (this.identity === 'onStarted') throw new GrainError('NOT_FOUND', 'no such desk');
    return this.identity === 'promise' ? Promise.reject(new Error('no such desk')) : undefined;
  }
  override onStopped() {
    events.push(`${this.identity} stopped`);
  }
  place = () => ({});
  get = () => ({});
  cancel() {}
  clear() {}
}

for (const dialect of ['csharp', 'go'] as const)
  describe(`a virtual actor that cannot start, ${dialect}`, () => {
    const kind = OrderDeskKind[dialect];
    let shop: TestCluster;
    before(async () => {
      await store.save({ kind, identity: 'state' }, Buffer.from('{'), NEW);
      await store.save({ kind: `${kind}/events`, identity: 'events/1' }, jsonCodec.encode('sold'), NEW);
      shop = await TestCluster.start({ kinds: [Broken.kind], dialect, store, logger: silentLogger });
    });
    after(() => shop.close());
    beforeEach(() => {
      events.length = 0;
    });

    const failures = [
      ['constructor', '', /^no database$/],
      ['two states', 'BAD_REQUEST', /is stored twice/],
      ['state', 'INTERNAL', /cannot decode/],
      ['events', 'INTERNAL', /unknown event/],
      ['onStarted', 'NOT_FOUND', /^no such desk$/],
      ['promise', '', /^no such desk$/],
    ] as const;
    for (const [identity, reason, message] of failures)
      it(`${identity}: each call gets the error after one attempt`, async () => {
        for (const member of shop.members) {
          events.length = 0;
          // An error without a reason has the reason UNKNOWN in Go.
          const expected = { code: 'GRAIN_FAILED', reason: reason || (dialect === 'go' ? 'UNKNOWN' : ''), message };
          await assert.rejects(OrderDeskClient.of(member, identity).get(), expected);
          assert.equal(events.filter((event) => event.endsWith('created')).length, 1);
        }
      });

    it('each of many waiting callers gets the error', async () => {
      const calls = shop.members.flatMap((member) => Array.from({ length: 50 }, () => OrderDeskClient.of(member, 'state').get()));
      for (const { reason } of (await Promise.allSettled(calls)) as PromiseRejectedResult[]) assert.equal(reason.reason, 'INTERNAL');
    });

    it('ends without a call too, and calls `onStopped` only if it has called `onStarted`', async () => {
      for (const identity of ['onStarted', 'state']) {
        const { pid } = await shop.cluster.get(identity, kind);
        const host = shop.members.find(({ address }) => address === pid?.address);
        await eventually(() => assert.equal(host?.system.registry.find(pid?.id ?? ''), undefined));
      }
      assert.deepEqual(events, ['onStarted created', 'onStarted stopped', 'state created']);
    });
  });
