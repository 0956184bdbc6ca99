import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { execPath } from 'node:process';
import { after, describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { eventually, ManualClock } from '../../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../../src/kit/testkit/programs.ts';
import { ActorSystem, type Context, EncodedMessage, Props, Started, Stopped } from '../../../../src/member/actor/index.ts';
import { Activations } from '../../../../src/member/cluster/activations/activations.ts';
import type { ClusterInit } from '../../../../src/member/cluster/activations/kind.ts';
import { TestCluster } from '../test-cluster.ts';

const call = new EncodedMessage('test.Call', new Uint8Array());

describe('an activation', () => {
  const testCluster = new TestCluster({ dialect: 'csharp' });
  after(() => testCluster.close());

  it('stops if its actor cannot be recreated after a failure, and can be activated again', async () => {
    let broken = false;
    let made = 0;
    const host = await testCluster.join({
      kinds: [
        {
          names: 'Fragile',
          create: () => {
            if (broken) throw new Error('no database');
            made++;
            return {
              receive: (ctx: Context) => {
                if (!(ctx.message instanceof EncodedMessage)) return;
                if (broken) throw new Error('the connection is lost');
                ctx.respond(ctx.message);
              },
            };
          },
        },
      ],
    });
    await host.request('Roger', 'Fragile', call);
    const { pid } = await host.get('Roger', 'Fragile');
    broken = true;
    host.system.root.send(pid!, call);
    await eventually(() => host.system.registry.find(pid!.id) === undefined);
    broken = false;
    await host.request('Roger', 'Fragile', call);
    assert.equal(made, 2);
  });

  it('has an identity of at most 1024 characters: a longer one is refused at once, without retries', async () => {
    const host = await testCluster.join({ kinds: [{ names: 'Long', create: () => ({ receive: (ctx) => ctx.respond(call) }) }] });
    await host.request('x'.repeat(1024), 'Long', call);
    const refused = { code: 'BAD_REQUEST', message: /^the identity x{200}… has 1025 characters; the maximum is 1024$/ };
    await assert.rejects(host.request('x'.repeat(1025), 'Long', call), refused);
  });

  it('reports to its actor that it is watched, but not when the member only waits for its end', async () => {
    const watched: string[] = [];
    const host = await testCluster.join({
      kinds: [
        {
          names: 'Watched',
          deduplicationWindowMs: 1000,
          create: ({ identity }) => ({ receive() {}, onWatched: () => void watched.push(identity) }),
        },
      ],
    });
    const { pid } = await host.get('Roger', 'Watched');
    await host.get('Anna', 'Watched');
    host.system.root.spawn(Props.fromFunction((ctx) => void (ctx.message instanceof Started && ctx.watch(pid!))));
    await eventually(() => watched.length > 0);
    await host.leave();
    assert.deepEqual(watched, ['Roger']);
  });
});

it('an idle grain needs at most 1,100 bytes', async () => {
  // The promise hooks of the test runner would need memory too.
  const program = ['--expose-gc', ...programInCheckout('test/member/cluster/activations/idle-grains.ts')];
  const { stdout } = await promisify(execFile)(execPath, program);
  const bytes = Number(stdout.trim().split('\n').at(-1));
  assert.ok(bytes > 0 && bytes <= 1100, stdout);
});

describe('the activations of a member', () => {
  /** Actors that stop only when `finish` is called. */
  function setUp(t: TestContext, maxActivations: number) {
    let finish = () => {};
    const promise = new Promise<void>((resolve) => {
      finish = resolve;
    });
    const clock = new ManualClock();
    const system = new ActorSystem({ clock });
    const create = () => ({ receive: ({ message }: Context) => (message instanceof Stopped ? promise : undefined) });
    const activations = new Activations({
      ...{ system, maxActivations, idleTimeoutMs: 60_000, onStopped() {}, isMember: () => true },
      kinds: new Map([['K', { names: 'K', create }]]),
      init: (activation) => activation as ClusterInit,
    });
    t.after(() => {
      finish();
      activations.close();
      return system.shutdown();
    });
    return { activations, clock, finish, system };
  }

  it('limits the memory of their names: for an actor with a long name, it stops as many idle ones as necessary', async (t) => {
    const { activations, clock } = setUp(t, 20_000);
    const count = () => activations.counts()['K'] as number;
    const activate = () => activations.activate(`${count()}`.padEnd(1024, 'x'), 'K');
    for (let i = 0; i < 1000; i++) activations.activate(`${i}`, 'K');
    assert.throws(
      () => {
        while (true) activate();
      },
      { code: 'SHED' },
    );
    const full = count();
    assert.ok(full > 10_000 && full < 18_000, `${full}`);
    await eventually(() => {
      clock.advance(2000);
      activate();
    });
    let stopping = 0;
    for (let i = 0; i < 1000; i++) if (activations.afterStop(`${i}`, 'K', () => {})) stopping++;
    assert.ok(stopping > 1 && stopping < 40, `${stopping}`);
  });

  it('lets a limited number of callers wait for the end of an activation', async (t) => {
    const { activations, finish, system } = setUp(t, 10);
    const pid = activations.activate('x', 'K');
    let ended = 0;
    const wait = () => activations.afterStop('x', 'K', () => ended++);
    assert.equal(wait(), false, 'it is not stopping');
    system.root.stop(pid);
    await eventually(() => assert.ok(wait()));
    let waiting = 1;
    while (waiting < 10_000 && wait()) waiting++;
    assert.equal(waiting, 4096);
    finish();
    await eventually(() => assert.equal(ended, waiting));
  });
});
