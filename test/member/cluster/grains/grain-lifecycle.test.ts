import assert from 'node:assert/strict';
import { it } from 'node:test';
import fc from 'fast-check';
import { ActorSystem, PID, TurnDispatcher } from '../../../../src/member/actor/index.ts';
import { Activations } from '../../../../src/member/cluster/activations/activations.ts';
import { type Cluster, type ClusterInit, defineGrain, type GrainHooks } from '../../../../src/member/cluster/index.ts';
import { dialects } from '../../../../src/member/dialects/index.ts';
import { OrderDeskGrainBase } from '../../../codegen/gen/shop/order_grain.ts';
import { OrderDesk } from '../../../codegen/gen/shop/order_pb.ts';
import { ManualClock, quiet } from '../../actor/support.ts';

const message = fc.constantFrom('ok', 'throw', 'reject', 'slow', 'break start', 'break stop');
const action = fc.record({
  identity: fc.nat(3).map(String),
  what: fc.oneof(message, fc.constantFrom('stop', 'poison', 'idle', 'wait', 'evict')),
});

it('every grain starts once and stops once, however it ends', async () => {
  await fc.assert(
    fc.asyncProperty(fc.boolean(), fc.array(action, { maxLength: 12 }), async (reentrant, actions) => {
      const clock = new ManualClock();
      const system = new ActorSystem({ clock, dispatcher: new TurnDispatcher(300, () => 0) });
      /** The calls of `onStarted` and `onStopped` of each grain. */
      const lives: string[][] = [];
      const broken = new Set<unknown>();
      const create = (): GrainHooks => {
        const life: string[] = [];
        const hook = (name: string) => () => {
          life.push(name);
          if (broken.delete(`break ${name}`)) throw new Error(name);
        };
        lives.push(life);
        return {
          onStarted: hook('start'),
          onStopped: hook('stop'),
          onReceive({ message }) {
            broken.add(message);
            if (message === 'throw') throw new Error('thrown');
            if (message === 'reject') return Promise.reject(new Error('rejected'));
            return message === 'slow' ? quiet() : undefined;
          },
        };
      };
      const kind = defineGrain({ service: OrderDesk, reentrant, create: create as never });
      const cluster = { dialect: dialects.go, system } as Partial<Cluster> as Cluster;
      const activations = new Activations({
        ...{ system, maxActivations: 10, idleTimeoutMs: 60_000, onStopped() {}, isMember: () => true },
        kinds: new Map([['K', kind]]),
        init: (activation) => ({ ...activation, cluster }),
      });
      for (const { identity, what } of actions) {
        if (what === 'wait') await quiet();
        else if (what === 'idle') clock.advance(120_000);
        else if (what === 'evict') activations.stopAll();
        else {
          const pid = activations.activate(identity, 'K');
          if (what === 'stop') system.root.stop(pid);
          else if (what === 'poison') system.root.poison(pid);
          else system.root.send(pid, what);
        }
      }
      await activations.retain(() => false);
      activations.close();
      await system.shutdown();
      for (const life of lives) assert.deepEqual(life, ['start', 'stop']);
    }),
    { seed: 1, numRuns: 60 },
  );
});

it('kindWith passes further arguments to each constructor, and keeps the settings of the class', () => {
  const created: unknown[] = [];
  class Desk extends OrderDeskGrainBase {
    static override readonly idleTimeoutMs = 5;
    constructor(init: ClusterInit, database: string) {
      super(init);
      created.push([this.identity, database]);
    }
    place = () => ({});
    get = () => ({});
    cancel() {}
    clear() {}
  }
  // @ts-expect-error the argument has the wrong type
  Desk.kindWith(1);
  assert.throws(() => Desk.kind, { code: 'CONFIG_INVALID', message: /use Desk\.kindWith\(…\)$/ });
  const kind = Desk.kindWith('orders');
  const cluster = { dialect: dialects.go } as Partial<Cluster> as Cluster;
  for (const identity of ['a', 'b']) kind.create({ identity, kind: 'Desk', cluster, self: new PID('', identity) });
  assert.deepEqual(
    [kind.idleTimeoutMs, created],
    [
      5,
      [
        ['a', 'orders'],
        ['b', 'orders'],
      ],
    ],
  );
});
