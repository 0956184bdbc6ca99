import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Context, type PID, Started } from '../../../../src/member/actor/index.ts';
import { Activations } from '../../../../src/member/cluster/activations/activations.ts';
import { type Cluster, type ClusterInit, Timers } from '../../../../src/member/cluster/index.ts';
import { codeIs, ManualClock, openSystem, quiet } from '../../actor/support.ts';

const IDLE_MS = 60_000;

/** Activates an actor that calls `onStarted`, and then adds each message to `log`. The message `slow` takes until `finish` is called. */
function activate(t: TestContext, onStarted: (timers: Timers, log: unknown[]) => void) {
  const clock = new ManualClock();
  const { system, logger } = openSystem(t, { clock });
  const log: unknown[] = [];
  let finish = () => {};
  const create = (init: ClusterInit) => {
    const timers = new Timers(init);
    return {
      async receive({ message }: Context) {
        if (message instanceof Started) onStarted(timers, log);
        if (typeof message !== 'string') return;
        log.push(message);
        if (message === 'fail') throw new Error('a defect');
        if (message !== 'slow') return;
        await new Promise<void>((resolve) => {
          finish = resolve;
        });
        log.push('finished');
      },
    };
  };
  const activations = new Activations({
    ...{ system, maxActivations: 10, idleTimeoutMs: IDLE_MS, onStopped() {}, isMember: () => true },
    kinds: new Map([['Cart', { names: 'Cart', create }]]),
    init: (activation) => ({ ...activation, cluster: { system } as Partial<Cluster> as Cluster }),
  });
  const pid: PID = activations.activate('roger', 'Cart');
  const send = async (message: string) => {
    system.root.send(pid, message);
    await quiet();
  };
  const advance = async (ms: number) => {
    clock.advance(ms);
    await quiet();
  };
  return { advance, finish: () => finish(), log, logger, pid, send, system };
}

test('a timer runs once or at intervals, until it is cancelled', async (t) => {
  let cancel = () => {};
  const { advance, log } = activate(t, (timers, log) => {
    timers.once(150, ({ self }) => void log.push(self.id));
    cancel = timers.every(100, () => void log.push('every'));
    timers.once(100, () => void log.push('cancelled'))();
  });
  await quiet();
  for (let i = 0; i < 3; i++) await advance(100);
  assert.deepEqual(log, ['every', 'Cart/roger$1', 'every', 'every']);
  cancel();
  await advance(1000);
  assert.equal(log.length, 4);
});

test('a callback and a message never run at the same time, and late ticks do not pile up', async (t) => {
  let finishTick = () => {};
  const { advance, finish, log, send } = activate(t, (timers, log) => {
    timers.every(100, async () => {
      log.push('tick');
      await new Promise<void>((resolve) => {
        finishTick = resolve;
      });
      log.push('ticked');
    });
  });
  await send('slow');
  for (let i = 0; i < 5; i++) await advance(100);
  assert.deepEqual(log, ['slow']);
  finish();
  await quiet();
  await send('next');
  for (let i = 0; i < 5; i++) await advance(100);
  assert.deepEqual(log, ['slow', 'finished', 'tick']);
  finishTick();
  await quiet();
  assert.deepEqual(log.slice(3), ['ticked', 'next']);
  await advance(100);
  assert.deepEqual(log.slice(5), ['tick']);
  finishTick();
});

test('after an error in a callback, the actor and the timer continue', async (t) => {
  let starts = 0;
  const { advance, log, logger } = activate(t, (timers, log) => {
    starts++;
    timers.every(100, () => {
      log.push('tick');
      throw new Error('no price');
    });
  });
  await quiet();
  await advance(100);
  await advance(100);
  assert.deepEqual([log, starts], [['tick', 'tick'], 1]);
  assert.match(logger.lines.map(({ message }) => message).join(), /the callback of a timer failed/);
});

test('timers end with the activation, and do not keep it active', async (t) => {
  const { advance, log, pid, system } = activate(t, (timers, log) => {
    timers.every(IDLE_MS / 10, () => void log.push('tick'));
  });
  await quiet();
  for (let i = 0; i < 20; i++) await advance(IDLE_MS / 10);
  assert.equal(system.registry.get(pid), system.deadLetters);
  assert.ok(log.length >= 8 && log.length <= 12, `${log.length} ticks`);
});

test('a restart ends the timers of the previous actor', async (t) => {
  const { advance, log, send } = activate(t, (timers, log) => void timers.every(100, () => void log.push('tick')));
  await send('fail');
  await advance(100);
  assert.deepEqual(log, ['fail', 'tick']);
});

test('a timer refuses times that Node.js cannot wait for', async (t) => {
  const errors: unknown[] = [];
  activate(t, (timers) => {
    for (const start of [() => timers.every(0, () => {}), () => timers.once(Number.NaN, () => {}), () => timers.once(2 ** 31, () => {})])
      try {
        start();
      } catch (error) {
        errors.push(error);
      }
  });
  await quiet();
  assert.ok(errors.length === 3 && errors.every(codeIs('BAD_REQUEST')));
});
