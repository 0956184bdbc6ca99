import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { ManualClock, TestProbe } from '../../../src/kit/testkit/index.ts';
import { ActorSystem, Props } from '../../../src/member/actor/index.ts';

function open(t: TestContext, clock?: ManualClock) {
  const system = new ActorSystem(clock === undefined ? {} : { clock });
  t.after(() => system.shutdown());
  return { system, probe: new TestProbe(system) };
}

class Hello {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

const asserts = (text: RegExp) => (error: unknown) => error instanceof assert.AssertionError && text.test(error.message);

describe('test probe', () => {
  it('returns messages in order, whether they arrive before or after the expectation', async (t) => {
    const { system, probe } = open(t);
    system.root.send(probe.pid, 1);
    assert.equal(await probe.expectMessage(), 1);
    const waiting = probe.expectMessage(Hello);
    setImmediate(() => {
      system.root.send(probe.pid, new Hello('a'));
      system.root.send(probe.pid, 'b');
    });
    assert.equal((await waiting).name, 'a');
    assert.equal(await probe.expectMessage((message) => message === 'b'), 'b');
    assert.equal(probe.waiting, 0);
  });

  it('rejects if an unexpected message or no message arrives', async (t) => {
    const { system, probe } = open(t);
    system.root.send(probe.pid, 'x');
    await assert.rejects(probe.expectMessage(Hello), asserts(/expected Hello/));
    await assert.rejects(probe.expectMessage(Hello, { timeoutMs: 20 }), asserts(/no Hello within 20 ms/));
    system.root.send(probe.pid, 'y');
    assert.equal(await probe.expectMessage(), 'y');
  });

  it('rejects a second expectation at the same time', async (t) => {
    const { probe, system } = open(t);
    const first = probe.expectMessage();
    await assert.rejects(probe.expectMessage(), asserts(/already/));
    system.root.send(probe.pid, 'x');
    assert.equal(await first, 'x');
  });

  it('returns the first matching message and drops those before it', async (t) => {
    const { system, probe } = open(t);
    for (const message of [1, new Hello('a'), 2, new Hello('b'), 3]) system.root.send(probe.pid, message);
    assert.equal((await probe.receiveWhere<Hello>((message) => message instanceof Hello && message.name === 'b')).name, 'b');
    assert.equal(await probe.expectMessage(), 3);
    await assert.rejects(probe.receiveWhere(Hello, { timeoutMs: 20 }), asserts(/no Hello/));
  });

  it('sends messages, requests and replies', async (t) => {
    const { system, probe } = open(t);
    const echo = system.root.spawn(Props.fromFunction((ctx) => (ctx.message === 'ping' ? ctx.respond('pong', { a: 'b' }) : undefined)));
    probe.request(echo, 'ping');
    assert.equal(await probe.expectMessage(), 'pong');
    assert.deepEqual(probe.headers, { a: 'b' });
    const answer = system.root.requestAsync(probe.pid, 'question');
    await probe.expectMessage((message) => message === 'question');
    probe.reply('answer');
    assert.equal(await answer, 'answer');
    probe.send(probe.pid, 'self');
    await probe.expectMessage((message) => message === 'self');
    assert.throws(() => probe.reply('x'), asserts(/no sender/));
  });

  it('watches actors', async (t) => {
    const { system, probe } = open(t);
    const [a, b] = [system.root.spawn(Props.fromFunction(() => {})), system.root.spawn(Props.fromFunction(() => {}))];
    probe.watch(a);
    probe.watch(b);
    probe.unwatch(b);
    system.root.stop(b);
    system.root.stop(a);
    assert.ok((await probe.expectTerminated(a)).who.equals(a));
    probe.watch(a);
    await assert.rejects(probe.expectTerminated(b), asserts(/another actor/));
  });

  it('rejects expectNoMessage if a message arrives', async (t) => {
    const { system, probe } = open(t);
    await probe.expectNoMessage(10);
    setImmediate(() => system.root.send(probe.pid, 'x'));
    await assert.rejects(probe.expectNoMessage(500), asserts(/expected no message/));
    await assert.rejects(probe.expectNoMessage(1), asserts(/expected no message/), 'the message is still queued');
  });

  it('advances a ManualClock instead of waiting', async (t) => {
    const { system, probe } = open(t, new ManualClock());
    system.scheduler.sendOnce(3_600_000, probe.pid, 'in an hour');
    await probe.expectNoMessage(3_599_999);
    await assert.rejects(probe.expectNoMessage(1), asserts(/expected no message/));
    assert.equal(await probe.expectMessage(), 'in an hour');
  });

  it('stops, and its watchers receive Terminated', async (t) => {
    const { system } = open(t);
    const [watched, watcher] = [new TestProbe(system, 'named'), new TestProbe(system)];
    assert.equal(watched.pid.id, 'named');
    watcher.watch(watched.pid);
    await watched.stop();
    await watcher.expectTerminated(watched.pid);
  });
});
