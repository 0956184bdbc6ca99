import assert from 'node:assert/strict';
import { execPath } from 'node:process';
import { describe, it } from 'node:test';
import { ManagedProcess, TestCluster } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';
import { type Context, Props } from '../../../src/member/actor/index.ts';
import { OrderDeskClient, OrderDeskGrainBase } from '../../codegen/gen/shop/order_grain.ts';
import type { Order } from '../../codegen/gen/shop/order_pb.ts';
import { elapse } from '../../elapse.ts';
import { quiet } from '../../member/actor/support.ts';

/** What a real program would have in a database. */
const saved = new Map<string, string>();
const events: string[] = [];
const releases: (() => void)[] = [];
const blocked = () => new Promise<void>((resolve) => void releases.push(resolve));

class Desk extends OrderDeskGrainBase {
  static override readonly idleTimeoutMs = 3_600_000;
  #customer = 'nobody';

  override onStarted({ system }: Context) {
    if (this.identity !== 'periodic') return;
    const tick = () => {
      events.push(`tick at ${system.clock.now()}`);
      // On another member.
      void OrderDeskClient.of(this.cluster, 'other').place({ customer: `tick ${events.length}` });
      system.clock.setTimer(tick, 1000);
    };
    system.clock.setTimer(tick, 1000);
  }
  override onStopped() {
    events.push(`${this.identity} stopped`);
  }
  place({ customer }: Order) {
    this.#customer = customer;
    saved.set(this.identity, customer);
    return {};
  }
  get() {
    return { customer: this.#customer, note: saved.get(this.identity) ?? '' };
  }
  cancel() {
    return blocked();
  }
  clear() {
    throw new Error('cannot clear');
  }
}

for (const dialect of ['csharp', 'go'] as const)
  describe(`TestCluster, ${dialect}`, () => {
    const start = async (members = 2) => {
      events.length = 0;
      return TestCluster.start({ kinds: [Desk.kind], dialect, members });
    };
    const hostsOf = (shop: TestCluster, identity: string) =>
      shop.members.findIndex((member) => [...member.system.registry.ids].some((id) => id.includes(`/${identity}$`)));

    it('runs actors on all members', async () => {
      await using shop = await start(3);
      for (let i = 0; i < 30; i++) await OrderDeskClient.of(shop.cluster, `desk${i}`).place({});
      assert.equal(new Set(Array.from({ length: 30 }, (_, i) => hostsOf(shop, `desk${i}`))).size, 3);
    });

    it('advances the time step by step, and the actors on all members handle their messages', async () => {
      await using shop = await start();
      await OrderDeskClient.of(shop.cluster, 'periodic').get();
      await shop.advance(3500);
      assert.deepEqual(events, ['tick at 1000', 'tick at 2000', 'tick at 3000']);
      assert.equal(saved.get('other'), 'tick 3');
    });

    it('advances the time step by step also after a slow turn of the event loop', async () => {
      await using shop = await start(1);
      const { root, clock } = shop.cluster.system;
      const times: number[] = [];
      const pid = root.spawn(Props.fromFunction(({ message }) => void (message === 'tick' && times.push(clock.now()))));
      for (const ms of [1000, 2000]) clock.setTimer(() => root.send(pid, 'tick'), ms);
      await Promise.resolve();
      // The actor has started in this turn. So mailboxes pause after it.
      for (const end = performance.now() + 60; performance.now() < end; );
      await shop.advance(3000);
      assert.deepEqual(times, [1000, 2000]);
    });

    it('advances the time also while a program calls actors in a loop', async () => {
      await using shop = await start();
      const desk = OrderDeskClient.of(shop.cluster, 'busy');
      let isOver = false;
      const loop = (async () => {
        while (!isOver) await desk.get();
      })();
      await shop.advance(1);
      isOver = true;
      await loop;
    });

    it('waits for the callbacks of reenterAfter', async () => {
      await using shop = await start();
      const save = async () => {
        await quiet();
        events.push('saved');
      };
      const { root } = shop.cluster.system;
      root.send(
        root.spawn(
          Props.fromFunction((ctx) => void (ctx.message === 'save' && ctx.reenterAfter(elapse(5, 'slow work in real time'), save))),
        ),
        'save',
      );
      await shop.advance(0);
      assert.deepEqual(events, ['saved']);
    });

    it('stops idle actors after days, but no member loses another one', async () => {
      await using shop = await start();
      const ids = shop.members.map(({ memberId }) => memberId);
      await OrderDeskClient.of(shop.cluster, 'idle').get();
      await shop.advance(86_400_000);
      assert.deepEqual(events, ['idle stopped']);
      await elapse(200, 'several intervals in which the members ask each other');
      for (const member of shop.members) {
        assert.deepEqual([member.joined, member.silentMembers, member.members.map(({ id }) => id)], [true, [], [...ids].sort()]);
      }
      await OrderDeskClient.of(shop.cluster, 'idle').get();
    });

    it('ends requests at their deadline on the clock of the test, and the limit for a stop in real time', async () => {
      await using shop = await start();
      const stuck = OrderDeskClient.of(shop.cluster, 'stuck', { timeoutMs: 60_000 });
      const message = /did not reply within \d+ ms; the actor may be busy or hung, or wait for its own caller$/;
      const call = assert.rejects(stuck.cancel(), { code: 'TIMEOUT', message });
      await shop.advance(60_000);
      await call;
      const { root } = shop.cluster.system;
      const pid = root.spawn(Props.fromFunction(({ message }) => (message === 'block' ? blocked() : undefined)));
      root.send(pid, 'block');
      await assert.rejects(root.poisonAsync(pid, { timeoutMs: 50 }), { code: 'TIMEOUT' });
      for (const release of releases) release();
    });

    it('restarts with the stored state, and earlier clients stay valid', async () => {
      await using shop = await start();
      const desk = OrderDeskClient.of(shop.cluster, 'roger');
      await desk.place({ customer: 'Roger' });
      const before = shop.members;
      await shop.restart();
      assert.deepEqual([events, shop.members.filter((member) => before.includes(member))], [['roger stopped'], []]);
      const { customer, note } = await desk.get();
      assert.deepEqual([customer, note], ['nobody', 'Roger']);
    });
  });

describe('a test process', () => {
  const run = async (...args: string[]) => {
    const child = await ManagedProcess.start(execPath, [...programInCheckout('test/kit/testkit/test-cluster-process.ts'), ...args]);
    const { code } = await child.endsWithin(60_000);
    return { code, log: child.log };
  };

  it('ends although nobody closes the cluster', async () => {
    assert.deepEqual(await run('forget'), { code: 0, log: ['called'] });
  });

  it('does not end while it awaits something', async () => {
    const steps = ['request', 'get', 'advance', 'eventually', 'leave', 'restart', 'request', 'close'];
    assert.deepEqual(await run('await'), { code: 0, log: steps });
  });
});
