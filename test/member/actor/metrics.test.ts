import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Actor, type ActorMetrics, type Context, Props } from '../../../src/member/actor/index.ts';
import { elapse } from '../../elapse.ts';
import { codeIs, ManualClock, openSystem, quiet } from './support.ts';

/** Records each call as a line such as `spawned Greeter`. */
class RecordedMetrics implements ActorMetrics {
  readonly seen: string[] = [];
  readonly seconds: number[] = [];
  actorSpawned = (type: string) => void this.seen.push(`spawned ${type}`);
  actorStopped = (type: string) => void this.seen.push(`stopped ${type}`);
  actorRestarted = (type: string) => void this.seen.push(`restarted ${type}`);
  actorFailed = (type: string) => void this.seen.push(`failed ${type}`);
  messageReceived = (type: string, message: string, seconds: number) => {
    this.seen.push(`received ${type} ${message}`);
    this.seconds.push(seconds);
  };
  mailboxLength = (type: string, length: number) => void this.seen.push(`length ${type} ${length}`);
  deadLetter = (message: string) => void this.seen.push(`dead ${message}`);
  futureStarted = () => void this.seen.push('future started');
  futureCompleted = () => void this.seen.push('future completed');
  futureTimedOut = () => void this.seen.push('future timed out');
  count = (line: string) => this.seen.filter((each) => each === line).length;
}

class Hello {}

class Greeter implements Actor {
  receive(ctx: Context): void | Promise<void> {
    if (ctx.message === 'fail') throw new Error('asked to');
    if (ctx.message === 'wait') return elapse(20, 'a slow actor');
    if (ctx.message instanceof Hello) ctx.respond('hi');
    return undefined;
  }
}

describe('metrics', () => {
  it('count spawns, stops, restarts and failures, and measure the handling of messages', async (t) => {
    const metrics = new RecordedMetrics();
    const { system } = openSystem(t, { metrics });
    const pid = system.root.spawn(Props.fromClass(Greeter));
    system.root.spawn(Props.fromFunction(() => {}));
    await quiet();
    for (let i = 0; i < 3; i++) system.root.send(pid, new Hello());
    system.root.send(pid, 'fail');
    system.root.send(pid, 'wait');
    await system.root.poisonAsync(pid);
    await quiet();
    for (const [line, times] of [
      ['spawned Greeter', 1],
      ['spawned function', 1],
      ['failed Greeter', 1],
      ['restarted Greeter', 1],
      ['stopped Greeter', 1],
      ['received Greeter Hello', 3],
      ['received Greeter string', 2],
      ['received Greeter Restarting', 1],
      ['received Greeter Stopped', 1],
      ['received function Started', 1],
      ['length Greeter 5', 1],
    ] as const) {
      assert.equal(metrics.count(line), times, `${line}: ${metrics.seen.join(', ')}`);
    }
    const waited = metrics.seconds[metrics.seen.filter((line) => line.startsWith('received')).lastIndexOf('received Greeter string')]!;
    assert.ok(waited >= 0.015, `the slow handler was measured with ${waited} s`);
  });

  it('count dead letters and futures', async (t) => {
    const metrics = new RecordedMetrics();
    const clock = new ManualClock();
    const { system } = openSystem(t, { metrics, clock });
    const pid = system.root.spawn(Props.fromClass(Greeter));
    assert.equal(await system.root.requestAsync(pid, new Hello()), 'hi');
    const late = assert.rejects(system.root.requestAsync(pid, 'ignored', { timeoutMs: 100 }), codeIs('TIMEOUT'));
    const controller = new AbortController();
    const aborted = assert.rejects(system.root.requestAsync(pid, 'ignored', { signal: controller.signal }));
    await quiet();
    clock.advance(200);
    controller.abort();
    await Promise.all([late, aborted]);
    await system.root.stopAsync(pid);
    system.root.send(pid, new Hello());
    assert.equal(metrics.count('dead Hello'), 1);
    // The fourth future belongs to stopAsync.
    assert.equal(metrics.count('future started'), 4);
    assert.equal(metrics.count('future completed'), 2);
    assert.equal(metrics.count('future timed out'), 2);
  });
});
