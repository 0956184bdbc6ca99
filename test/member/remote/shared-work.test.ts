import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage, PID, Props, TurnDispatcher } from '../../../src/member/actor/index.ts';
import { HELLO_TYPES, hello, startNode } from './nodes.ts';

it('a node replies to the first of many messages before it has handled all of them, so that both nodes work at the same time', async (t) => {
  const [caller, host] = await Promise.all([startNode(), startNode()]);
  t.after(() => Promise.all([caller.stop(), host.stop()]));
  for (const { remote } of [caller, host]) remote.guard.declareTypes(HELLO_TYPES);
  const echo = new PID(host.system.address, 'echo');
  const ask = (count: number) => Promise.all(Array.from({ length: count }, () => caller.system.root.requestAsync(echo, hello('x'))));
  await ask(1);
  const before = host.remote.stats.framesSent;
  await ask(256);
  assert.ok(host.remote.stats.framesSent - before > 1);
});

it('a node sends many messages without a reply in one frame', async (t) => {
  // With a real clock, a stall of this process would end the turn, and the frame with it.
  const [target, host] = await Promise.all([startNode(), startNode({}, { dispatcher: new TurnDispatcher(300, () => 0) })]);
  t.after(() => Promise.all([target.stop(), host.stop()]));
  for (const { remote } of [target, host]) remote.guard.declareTypes(HELLO_TYPES);
  let received = 0;
  const sink = target.system.root.spawn(Props.fromFunction(({ message }) => void (message instanceof EncodedMessage && received++)));
  const forward = Props.fromFunction((ctx) => {
    if (ctx.message instanceof EncodedMessage) ctx.send(sink, ctx.message);
  });
  const forwarder = host.system.root.spawn(forward);
  host.system.root.send(forwarder, hello('x'));
  await eventually(() => received === 1);
  const before = host.remote.stats.framesSent;
  for (let i = 0; i < 256; i++) host.system.root.send(forwarder, hello('x'));
  await eventually(() => received === 257);
  assert.equal(host.remote.stats.framesSent - before, 1);
});
