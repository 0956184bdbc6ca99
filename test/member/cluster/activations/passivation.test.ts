// @slow

import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import {
  type Actor,
  type Context,
  EncodedMessage,
  MessageEnvelope,
  notInfluenceReceiveTimeout,
  PID,
  Props,
  Stopped,
} from '../../../../src/member/actor/index.ts';
import type { Cluster, ClusterInit, ClusterKind } from '../../../../src/member/cluster/index.ts';
import { elapse } from '../../../elapse.ts';
import { TestCluster } from '../test-cluster.ts';

const call = new EncodedMessage('test.Call', new Uint8Array());
const IDLE_MS = 100;

/** Counts active and stopped activations per identity. */
class ActivationCounter {
  readonly active = new Map<string, number>();
  stopped = 0;
  /** Identities that were active twice at the same time. */
  readonly duplicates: string[] = [];

  started({ identity }: ClusterInit): void {
    const count = (this.active.get(identity) ?? 0) + 1;
    this.active.set(identity, count);
    if (count > 1) this.duplicates.push(identity);
  }

  onStopped({ identity }: ClusterInit): void {
    this.active.set(identity, (this.active.get(identity) ?? 0) - 1);
    this.stopped++;
  }

  has(identity: string): boolean {
    return this.active.get(identity) === 1;
  }
}

/** Calls `more`, then replies with the received message. */
function kindOf(
  names: string,
  counter: ActivationCounter,
  options: Partial<ClusterKind> & { more?: (ctx: Context) => void | Promise<void> } = {},
) {
  const { more, ...rest } = options;
  const create = (init: ClusterInit): Actor => {
    counter.started(init);
    return {
      async receive(ctx: Context) {
        await more?.(ctx);
        if (ctx.message instanceof Stopped) counter.onStopped(init);
        else if (ctx.message instanceof EncodedMessage && ctx.sender !== undefined) ctx.respond(ctx.message);
      },
    };
  };
  return { names, create, ...rest };
}

for (const dialect of ['csharp', 'go'] as const) {
  describe(`idle virtual actors of a ${dialect} member`, () => {
    const testCluster = new TestCluster({ dialect, types: [call.typeName] });
    after(() => testCluster.close());

    it('stop after the idle timeout, unless their kind disables it, and are activated again by the next request', async () => {
      const [short, never] = [new ActivationCounter(), new ActivationCounter()];
      const kinds = [kindOf('Short', short), kindOf('Never', never, { idleTimeoutMs: 0 })];
      const host = await testCluster.join({ kinds, idleTimeoutMs: IDLE_MS });
      await Promise.all([host.request('a', 'Short', call), host.request('a', 'Never', call)]);
      await host.get('a', 'Short');
      const size = host.pidCacheSize;
      await eventually(() => assert.equal(short.stopped, 1));
      await eventually(() => assert.equal(host.pidCacheSize, size - 1));
      assert.equal(never.stopped, 0);
      await host.request('a', 'Short', call);
      assert.ok(short.has('a') && never.has('a'));
    });

    it('keep running while they have a pending reply or a child, or while `mayPassivate` returns false', async () => {
      const counter = new ActivationCounter();
      let finish = () => {};
      const slow = new Promise<void>((resolve) => {
        finish = resolve;
      });
      let wishes = 0;
      const pending: ClusterKind = {
        names: 'Pending',
        create: (init) => {
          counter.started(init);
          return {
            receive(ctx) {
              if (ctx.message instanceof Stopped) counter.onStopped(init);
              if (!(ctx.message instanceof EncodedMessage)) return;
              const { sender, message } = ctx;
              if (init.identity === 'parent') ctx.spawn(Props.fromFunction(() => {}));
              if (init.identity === 'awaits') ctx.reenterAfter(slow, () => ctx.send(sender!, message));
              else ctx.respond(message);
            },
            mayPassivate() {
              if (init.identity === 'broken') throw new Error('a bug');
              return init.identity !== 'wishes' || ++wishes > 2;
            },
          };
        },
      };
      const host = await testCluster.join({ kinds: [pending], idleTimeoutMs: IDLE_MS });
      const answer = host.request('awaits', 'Pending', call, { timeoutMs: 60_000 });
      for (const identity of ['plain', 'parent', 'wishes', 'broken']) await host.request(identity, 'Pending', call);
      await eventually(() => assert.deepEqual([wishes, counter.has('wishes'), counter.has('plain')], [3, false, false]));
      assert.deepEqual([counter.has('awaits'), counter.has('parent'), counter.has('broken')], [true, true, true]);
      finish();
      assert.equal(((await answer) as EncodedMessage).typeName, 'test.Call');
      await eventually(() => !counter.has('awaits'));
    });

    it('keep running while they remember requests for deduplication; topics keep running while they have subscribers', async (context) => {
      // A cluster of one member, because topics can be on any member.
      const testCluster = new TestCluster({ dialect, hostTopics: true, types: [call.typeName] });
      context.after(() => testCluster.close());
      const [once, plain] = [new ActivationCounter(), new ActivationCounter()];
      const kinds = [kindOf('Once', once, { deduplicationWindowMs: 60_000 }), kindOf('Plain', plain)];
      const host = await testCluster.join({ kinds, idleTimeoutMs: IDLE_MS });
      const { pid } = await host.get('a', 'Once');
      host.system.root.send(pid!, new MessageEnvelope(call, new PID('127.0.0.1:1', '$1', 7, 'a C# process')));
      await host.pubSub.subscribe('with-subscriber', { identity: 'a', kind: 'Plain' });
      await host.pubSub.publish('without-subscriber', call);
      const topics = () => [...host.system.registry.ids].filter((id) => id.startsWith('prototopic/')).map((id) => id.split(/[/$]/)[1]);
      assert.deepEqual(topics().sort(), ['with-subscriber', 'without-subscriber']);
      await host.request('a', 'Plain', call);
      await eventually(() => assert.deepEqual([topics(), plain.stopped], [['with-subscriber'], 1]));
      assert.ok(once.has('a'));
    });

    it('keep running while they receive messages, except messages that do not influence the timeout', async () => {
      const counter = new ActivationCounter();
      const host = await testCluster.join({ kinds: [kindOf('Timed', counter)], idleTimeoutMs: 500 });
      const { scheduler } = host.system;
      for (const [identity, message] of [
        ['counts', { tick: 1 }],
        ['does not', { tick: 1, [notInfluenceReceiveTimeout]: true }],
      ] as const) {
        const { pid } = await host.get(identity, 'Timed');
        scheduler.sendRepeatedly(20, 20, pid!, message);
      }
      await eventually(() => !counter.has('does not'));
      assert.ok(counter.has('counts'));
    });

    it('lose no request while they stop, and are never active twice', async () => {
      const counter = new ActivationCounter();
      const idleTimeoutMs = 1000;
      const calls = kindOf('Busy', counter, {
        idleTimeoutMs,
        more: ({ message }) => (message instanceof Stopped ? elapse(20, 'an actor that stops slowly') : undefined),
      });
      const hosts = await Promise.all([0, 1].map(() => testCluster.join({ kinds: [calls] })));
      const caller = await testCluster.join();
      await eventually(() => testCluster.clusters.every(({ members }) => members.length === testCluster.clusters.length));
      const callers = [caller, ...hosts];
      const end = performance.now() + 4000;
      let answered = 0;
      const isEnough = () => answered > 300 && counter.stopped > 100;
      const callRepeatedly = async (identity: string, cluster: Cluster) => {
        // On a busy machine, the first replies alone may take 4 s. Then continue until there are enough replies.
        while (performance.now() < end || (!isEnough() && performance.now() < end + 60_000)) {
          await cluster.request(identity, 'Busy', call, { timeoutMs: 60_000 });
          answered++;
          // Sleep for about the idle timeout, so that many requests arrive while the activation stops or just after that.
          await elapse(idleTimeoutMs * (0.95 + Math.random() * 0.2), 'about the idle timeout');
        }
      };
      await Promise.all(Array.from({ length: 300 }, (_, i) => callRepeatedly(`id-${i}`, callers[i % callers.length] as Cluster)));
      assert.ok(isEnough(), `${answered} answers, ${counter.stopped} ended`);
      assert.deepEqual(counter.duplicates, []);
    });
  });

  describe(`a ${dialect} member with a limit of virtual actors`, () => {
    const testCluster = new TestCluster({ dialect, types: [call.typeName] });
    after(() => testCluster.close());

    it('stops the actor that was idle for longest when it needs room, and rejects requests with SHED while no actor is idle', async () => {
      const counter = new ActivationCounter();
      let finish = () => {};
      const work = new Promise<void>((resolve) => {
        finish = resolve;
      });
      const slow = kindOf('Slow', counter, { more: ({ message }) => (message instanceof EncodedMessage ? work : undefined) });
      const quick = kindOf('Quick', counter);
      const host = await testCluster.join({ kinds: [slow, quick], maxActivations: 3 });
      const caller = await testCluster.join();
      await eventually(() => assert.equal(caller.members.length, 2));
      for (const identity of ['a', 'b', 'c']) await caller.request(identity, 'Quick', call);
      await host.request('a', 'Quick', call);
      // No actor counts as idle yet, because all were used a moment ago.
      const refused = { code: 'SHED', message: /Quick\/d was not activated, because the limit/, retryable: true };
      await assert.rejects(caller.request('d', 'Quick', call), refused);
      await eventually(() => caller.request('d', 'Quick', call));
      assert.deepEqual(
        ['a', 'b', 'c', 'd'].map((identity) => counter.has(identity)),
        [true, false, true, true],
      );

      const answers: Promise<unknown>[] = [];
      for (const identity of ['x', 'y', 'z']) {
        await eventually(async () => assert.equal((await caller.get(identity, 'Slow')).status, 'OK'));
        answers.push(caller.request(identity, 'Slow', call, { timeoutMs: 60_000 }));
      }
      await elapse(1100, 'longer than the second after which an unused actor counts as idle');
      assert.equal((await caller.get('d', 'Quick')).status, 'FULL');
      await assert.rejects(host.request('d', 'Quick', call), { code: 'SHED' });
      finish();
      await Promise.all(answers);
      await eventually(() => caller.request('d', 'Quick', call));
    });
  });
}
