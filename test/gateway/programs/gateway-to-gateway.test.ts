import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { CounterClient, FailingClient, HelloClient, SlowClient } from '../../../demo/gen/hello_grain.ts';
import { Hello } from '../../../demo/gen/hello_pb.ts';
import { type Cluster, defineGrain } from '../../../src/index.ts';
import { callIdOf } from '../../../src/member/cluster/index.ts';
import { failing } from '../demo-kinds.ts';
import { Rig } from '../rig.ts';
import { CLIENT, TestProgram } from './test-program.ts';

/** Replies with its identity, the headers that it has received, and the id of the call. */
const mirror = defineGrain({
  service: Hello,
  create: ({ identity, cluster }) => ({
    sayHello: (_, { headers, sender }) => ({ message: JSON.stringify({ identity, headers, id: callIdOf(cluster, headers, sender) }) }),
  }),
});

describe('a program that is another gateway', () => {
  let rig: Rig;
  let csharp: Cluster;
  let go: Cluster;
  let slow: TestProgram;

  // Callers use the gateway `east`. The actors are behind the gateway `grain`, in the cluster `west`.
  before(async () => {
    rig = await Rig.start({ jetStream: true });
    slow = await TestProgram.start(rig, 'actor.Slow.>');
    await rig.join('west', { kinds: [mirror, failing], types: CLIENT.types });
    const toWest = (kind: string, name: string) => ({ kind, in: name, subject: 'grain.{kind}.{identity}.{method}' });
    const west = rig.membership('west');
    await Promise.all([
      rig.gateway({
        nats: { prefix: 'east' },
        memberships: [rig.membership('east-cs', { dialect: 'csharp' }), rig.membership('east-go')],
        programs: [
          ...['Hello', 'Failing', 'Slow', 'Counter'].map((kind) => toWest(kind, 'east-cs')),
          { ...toWest('Failing', 'east-go'), contentType: 'application/protobuf', reentrant: true },
          { kind: 'Hello', in: 'east-go', subject: 'guarded.Hello.{identity}.{method}' },
        ],
      }),
      rig.gateway({
        nats: { prefix: 'grain' },
        memberships: [west],
        routes: [{ subject: 'hello.*.*', kind: 'Hello', membership: 'west', identity: '$(1|unescape)', method: '$2' }],
        programs: [
          { kind: 'Slow', in: 'west' },
          { kind: 'Counter', in: 'west', subject: 'east.Counter.{identity}.{method}' },
        ],
      }),
      rig.gateway({
        nats: { prefix: 'guarded' },
        memberships: [west],
        access: [{ door: 'nats', subject: 'guarded.Hello.a.*', headers: ['Tenant'] }],
      }),
    ]);
    [csharp, go] = await Promise.all([rig.join('east-cs', { ...CLIENT, dialect: 'csharp' }), rig.join('east-go', CLIENT)]);
  });
  after(() => rig.close());

  const received = async (cluster: Cluster, identity: string, headers = {}) =>
    JSON.parse((await HelloClient.of(cluster, identity).sayHello({}, { headers })).message);

  it('calls the actor with the same identity', async () => {
    for (const identity of ['a', '_', 'a.b *', ' Zürich\n', '%41']) assert.equal((await received(csharp, identity)).identity, identity);
  });

  it('passes on the headers of the caller with their names', async () => {
    const headers = { tenant: 'north', 'x-user': 'Jörg', 'Idempotency-Key': '7', traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` };
    const passed = 'Hello in east-cs to grain.Hello.{identity}.{method}';
    assert.deepEqual((await received(csharp, 'a', headers)).headers, { ...headers, 'protogate-passed': passed });
  });

  it('gives all attempts of a call one id, and each call another one', async () => {
    for (const cluster of [csharp, go]) {
      const idOf = async (callId?: string) => JSON.parse((await HelloClient.of(cluster, 'a').sayHello({}, { callId })).message).id.text;
      assert.equal(await idOf('first attempt'), await idOf('first attempt'));
      assert.equal(new Set([await idOf('first attempt'), await idOf('other'), await idOf(), await idOf()]).size, 4);
    }
  });

  it('lets no NATS client choose the id of a call from a member, or reuse the id in a request that it has received', async () => {
    const idOf = async (fields: Record<string, string>) =>
      JSON.parse(String((await rig.request('grain.Hello.a.SayHello', {}, fields))['message']));
    const asGateway = { 'Grain-Kind': 'Hello' };
    for (const forged of [{ 'protogate-call': 'grain.Hello.a.SayHello x' }, { 'protogate-call': 'actor.Slow.a.Sleep x', ...asGateway }]) {
      const [first, second] = [await idOf(forged), await idOf(forged)];
      assert.notEqual(first.id.text, second.id.text);
      assert.equal(first.headers?.['protogate-call'], undefined);
    }
    assert.equal((await idOf({ 'protogate-call': 'grain.Hello.a.SayHello x', ...asGateway })).id.text, 'nats x');
  });

  it('passes on only the headers that its access rules allow', async () => {
    assert.equal((await received(go, 'a', { tenant: 'north', 'X-User': 'Ann' })).headers.tenant, 'north');
    await assert.rejects(received(go, 'a', { role: 'admin' }), {
      reason: 'DENIED',
      message: /with the headers role \(access\[\].headers\)/,
    });
    await assert.rejects(received(go, 'b'), {
      reason: 'DENIED',
      message: 'DENIED: reply from guarded.Hello.b.SayHello: no access rule allows guarded.Hello.b.SayHello',
    });
    // The header of gateways does not change the identity that the rule has allowed.
    const { message } = await rig.request('guarded.Hello.a.SayHello', {}, { 'Grain-Kind': 'Hello', 'Grain-Identity': 'b' });
    assert.equal(JSON.parse(String(message)).identity, 'a');
  });

  it('keeps the typed errors of the actor', async () => {
    const error = { name: 'GrainError', reason: 'OUT_OF_STOCK', message: 'no more books', retryable: false };
    await assert.rejects(FailingClient.of(csharp, 'a').fail({}), error);
    await assert.rejects(FailingClient.of(go, 'a').fail({}), { ...error, metadata: { isbn: '42', retryable: 'false' } });
    const direct = await rig.request('grain.Failing.a.Fail');
    assert.deepEqual(direct, {
      code: 'GRAIN_FAILED',
      reason: 'OUT_OF_STOCK',
      message: 'OUT_OF_STOCK: no more books',
      retryable: false,
      outcome: 'unknown',
    });
    assert.deepEqual(await rig.request('east.Failing.a.Fail', {}, { 'Grain-Membership': 'east-cs' }), direct);
  });

  it('reaches the same identity through a route', async () => {
    const { message } = await rig.request('hello.a%2Eb%20100%25.SayHello', {}, { 'Grain-Kind': 'Hello', 'Grain-Identity': 'a.b 100%' });
    assert.equal(JSON.parse(String(message)).identity, 'a.b 100%');
  });

  it('gets no values of the body in errors, because it logs them', async () => {
    const messageOf = async (headers = {}) => String((await rig.request('grain.Slow.a.Sleep', { millis: 'secret' }, headers))['message']);
    assert.match(await messageOf({ 'X-A': 'b' }), /secret/);
    assert.equal(await messageOf({ 'Grain-Kind': 'Slow' }), 'millis: expected int32');
  });

  it('keeps the deadline', async () => {
    const [{ timeoutMs }] = await Promise.all([slow.reply(), rig.request('east.Slow.a.Sleep', {}, { 'Grain-Timeout': '20s' })]);
    assert.ok(timeoutMs > 10_000 && timeoutMs < 20_000, String(timeoutMs));
    await assert.rejects(SlowClient.of(csharp, 'a').sleep({}, { headers: { 'Grain-Timeout': '1s' } }), { reason: 'TIMEOUT' });
    assert.ok((await slow.reply()).timeoutMs < 1000);
  });

  it('keeps the error codes of the other gateway', async () => {
    await slow.stop();
    const error = {
      code: 'UNREACHABLE',
      message: 'reply from grain.Slow.b.Sleep: actor.Slow.b.Sleep has no subscriber',
      retryable: true,
      outcome: 'not-applied',
    };
    assert.deepEqual(await rig.request('east.Slow.b.Sleep'), error);
  });

  it('refuses a loop at once, and names its entries', async () => {
    const message =
      /in a loop.*: Counter in east-cs to grain.Counter.{identity}.{method}, Counter in west to east.Counter.{identity}.{method}\./;
    await assert.rejects(CounterClient.of(csharp, 'a').current(), { reason: 'NO_SUCH_KIND', message });
  });
});
