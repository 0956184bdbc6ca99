import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { pack, unpack } from 'msgpackr';
import { CounterClient, FailingClient, HelloClient, SlowClient } from '../../../demo/gen/hello_grain.ts';
import { HelloRequestSchema, HelloResponseSchema } from '../../../demo/gen/hello_pb.ts';
import { type Cluster, EncodedMessage, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { failing } from '../demo-kinds.ts';
import { metricsOf } from '../in-process.ts';
import { natsHeaders, Rig } from '../rig.ts';
import { CLIENT, TestProgram } from './test-program.ts';

const rig = await Rig.forFile({ jetStream: true });

describe('a program in a C# cluster', () => {
  let gateway: RunningGateway;
  let csharp: Cluster;
  let go: Cluster;
  let hello: TestProgram;
  let counter: TestProgram;

  before(async () => {
    [hello, counter] = await Promise.all([TestProgram.start(rig, 'actor.Hello.>'), TestProgram.start(rig, 'counter.>')]);
    const dotnet = rig.membership('dotnet', { dialect: 'csharp' });
    gateway = await rig.gateway({
      nats: { prefix: 'grain' },
      http: {},
      memberships: [dotnet, rig.membership('go')],
      programs: [
        { kind: 'Hello', in: 'dotnet' },
        {
          kind: 'hello.Counter',
          in: 'dotnet',
          subject: 'counter.{method}.{identity}',
          reentrant: true,
          contentType: 'application/msgpack',
        },
        { kind: 'Failing', in: 'dotnet', contentType: 'application/protobuf' },
        { kind: 'Slow', in: 'dotnet', timeout: '300ms' },
      ],
      federation: ['Hello', 'Failing'].map((kind) => ({ kind, from: 'dotnet', to: ['go'] })),
      limits: { maxPayload: '64KiB' },
    });
    // The gateway `other` has no programs, and is only a client.
    const other = rig.gateway({ nats: { prefix: 'other' }, memberships: [dotnet] });
    [csharp, go] = await Promise.all([rig.join('dotnet', { ...CLIENT, dialect: 'csharp' }), rig.join('go', CLIENT), other]);
  });

  const greet = (cluster: Cluster, identity: string, options = {}) => HelloClient.of(cluster, identity).sayHello({ name: 'Ann' }, options);

  it('gets each call as a request with the message and headers, and its reply is the output', async () => {
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const reserved = { 'Grain-Identity': 'forged', 'grain-method': 'forged', 'Nats-Expected-Stream': 'X', accept: 'text/html' };
    const call = greet(csharp, 'Roger 1.0', { headers: { tenant: 'north', traceparent, ...reserved } });
    const { subject, text, headers, timeoutMs } = await hello.reply({ message: 'Hi' });
    assert.equal((await call).message, 'Hi');
    assert.deepEqual([subject, text], ['actor.Hello.Roger%201%2E0.SayHello', '{"name":"Ann"}']);
    const { 'protogate-call': callId, ...others } = headers;
    assert.ok(callId?.startsWith(`${subject} ${csharp.address}/${csharp.memberId}/`), callId);
    assert.deepEqual(others, {
      ...{ 'Grain-Kind': 'Hello', 'Grain-Identity': 'Roger 1.0', 'Grain-Method': 'SayHello', 'Grain-Membership': 'dotnet' },
      ...{ 'Grain-Timeout': `${timeoutMs}ms`, 'Grain-Attempt': '1', 'Content-Type': 'application/json', tenant: 'north', traceparent },
      'protogate-passed': 'Hello in dotnet to actor.Hello.{identity}.{method}',
    });
    assert.ok(timeoutMs > 1000 && timeoutMs <= 4500, String(timeoutMs));
  });

  it('is called by members of another cluster, and over NATS and HTTP', async () => {
    const url = `http://${gateway.addresses.http}/v1/grains/Hello/a`;
    const post = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' };
    for (const call of [
      () => greet(go, 'a'),
      () => rig.request('grain.Hello.a.SayHello'),
      async () => (await (await fetch(`${url}/SayHello`, post)).json()) as Record<string, unknown>,
    ]) {
      const [{ message }] = await Promise.all([call(), hello.reply({ message: 'Hi' })]);
      assert.equal(message, 'Hi');
    }
    const { pid } = (await (await fetch(url)).json()) as { pid: { address: string } };
    assert.equal(pid.address, gateway.addresses.memberships['dotnet']);
  });

  it('gets one request of an identity at a time, in order, and requests of other identities meanwhile', async () => {
    await Promise.all([greet(csharp, 'ordered'), hello.reply()]);
    const calls = ['1', '2', '3'].map((name) => HelloClient.of(csharp, 'ordered').sayHello({ name }));
    for (const name of ['1', '2', '3']) {
      const request = await hello.next();
      assert.equal(request.text, `{"name":"${name}"}`);
      const [, { subject }] = await Promise.all([greet(csharp, 'other'), hello.reply()]);
      assert.equal(subject, 'actor.Hello.other.SayHello');
      request.reply({ message: name });
    }
    assert.deepEqual(
      (await Promise.all(calls)).map(({ message }) => message),
      ['1', '2', '3'],
    );
  });

  it('gets several requests of an identity at a time if it is reentrant, here as MessagePack', async () => {
    const calls = [1n, 2n ** 60n].map((delta) => CounterClient.of(csharp, 'a').increment({ delta }));
    const requests = [await counter.next(), await counter.next()];
    assert.deepEqual([requests[0]!.subject, requests[0]!.headers['Grain-Kind']], ['counter.Increment.a', 'hello.Counter']);
    for (const request of requests.reverse()) request.reply(pack({ value: unpack(request.data).delta }));
    assert.deepEqual(
      (await Promise.all(calls)).map(({ value }) => value),
      [1n, 2n ** 60n],
    );
  });

  it('can use protobuf, and an invalid reply does not reach the caller', async () => {
    const program = await TestProgram.start(rig, 'actor.Failing.>');
    const call = FailingClient.of(go, 'a').fail({ name: 'Ann' });
    const { data } = await program.reply(toBinary(HelloResponseSchema, create(HelloResponseSchema, { message: 'Hi' })));
    assert.deepEqual([fromBinary(HelloRequestSchema, data).name, (await call).message], ['Ann', 'Hi']);
    const invalid = assert.rejects(FailingClient.of(go, 'a').fail({}), { reason: 'GRAIN_FAILED', message: /not valid protobuf/ });
    await Promise.all([invalid, program.reply(Uint8Array.of(0x0a, 5))]);
    await program.stop();
  });

  const errors: [what: string, headers: Record<string, string>, body: string, reason: string, message: string, retryable: boolean][] = [
    ['a NATS service', { 'Nats-Service-Error': 'sold out', 'Nats-Service-Error-Code': '409' }, '', '409', 'sold out', false],
    ['a busy NATS service', { 'nats-service-error': 'busy', 'nats-service-error-code': '503' }, '', '503', 'busy', true],
    ['Grain-Error', { 'Grain-Error': 'SOLD_OUT' }, 'no tea\nleft', 'SOLD_OUT', 'no tea left', false],
    ['Grain-Error with JSON', { 'Grain-Error': 'SOLD_OUT' }, '{"message":"no \\ud800"}', 'SOLD_OUT', 'no \ufffd', false],
    ['other JSON', { 'Grain-Error': 'SOLD_OUT' }, '{"error":1}', 'SOLD_OUT', '{"error":1}', false],
    ['only a code', { 'Grain-Error': 'SOLD_OUT', 'Nats-Service-Error-Code': '409' }, '', 'SOLD_OUT', 'SOLD_OUT', false],
  ];
  for (const [what, headers, body, reason, message, retryable] of errors) {
    it(`gives typed errors to all callers: ${what}`, async () => {
      for (const cluster of [csharp, go])
        await Promise.all([
          assert.rejects(greet(cluster, 'e'), { name: 'GrainError', reason, message, retryable }),
          hello.reply(body, headers),
        ]);
      const [error] = await Promise.all([rig.request('grain.Hello.e.SayHello'), hello.reply(body, headers)]);
      assert.deepEqual(error, {
        code: 'GRAIN_FAILED',
        reason,
        message: message === reason ? reason : `${reason}: ${message}`,
        retryable,
        outcome: 'unknown',
      });
    });
  }

  it('can reply with an error code of the NATS API', async () => {
    const [error] = await Promise.all([rig.request('other.Hello.e.SayHello'), hello.reply('who?', { 'Grain-Error': 'DENIED' })]);
    assert.deepEqual(error, { code: 'DENIED', message: 'reply from actor.Hello.e.SayHello: who?', retryable: false, outcome: 'unknown' });
  });

  it('without a subscriber, all callers get UNREACHABLE with the subject', async () => {
    const message = 'actor.Failing.a.Fail has no subscriber';
    const error = { reason: 'UNREACHABLE', message: `UNREACHABLE: ${message}`, retryable: true };
    await assert.rejects(FailingClient.of(csharp, 'a').fail({}), error);
    await assert.rejects(FailingClient.of(go, 'a').fail({}), { ...error, metadata: { retryable: 'true' } });
    for (const prefix of ['grain', 'other'])
      assert.deepEqual(await rig.request(`${prefix}.Failing.a.Fail`), {
        code: 'UNREACHABLE',
        message,
        retryable: true,
        outcome: 'not-applied',
      });
    assert.ok(
      rig.logger.lines.some((line) => line.level === 'warn' && line.message === `a call of a program failed: UNREACHABLE: ${message}`),
    );
  });

  it('an invalid reply is GRAIN_FAILED, and neither callers nor the log get its values', async () => {
    for (const [body, problem] of [
      ['{"message":["secret"]}', /^the reply from actor.Hello.e.SayHello is invalid: message: expected string$/],
      ['{"stream":"ALL", "seq":1}', /is invalid: it comes from a JetStream stream/],
      ['secret', /is invalid: the body is not valid JSON$/],
    ] as const) {
      const [{ code, message }] = await Promise.all([rig.request('grain.Hello.e.SayHello'), hello.reply(body)]);
      assert.equal(code, 'GRAIN_FAILED');
      assert.match(String(message), problem);
    }
    assert.doesNotMatch(JSON.stringify(rig.logger.lines), /secret/);
  });

  it('a call without a reply is TIMEOUT', async () => {
    const slow = await TestProgram.start(rig, 'actor.Slow.>');
    const message = /^TIMEOUT: no reply from actor.Slow.a.Sleep within 300 ms/;
    await assert.rejects(SlowClient.of(csharp, 'a').sleep({}), { reason: 'TIMEOUT', message, retryable: true });
    assert.equal((await rig.request('grain.Slow.b.Sleep', {}, { 'Grain-Timeout': '20s' }))['code'], 'TIMEOUT');
    assert.ok(slow.waiting.every(({ timeoutMs }) => timeoutMs <= 300));
  });

  it('gets the deadline of the caller, also through another gateway and through federation', async () => {
    const timeoutOf = async (call: Promise<unknown>) => (await Promise.all([hello.reply(), call]))[0].timeoutMs;
    for (const prefix of ['grain', 'other']) {
      const timeoutMs = await timeoutOf(rig.request(`${prefix}.Hello.d.SayHello`, {}, { 'Grain-Timeout': '20s' }));
      assert.ok(timeoutMs > 10_000 && timeoutMs <= 20_000, String(timeoutMs));
    }
    for (const cluster of [csharp, go]) assert.ok((await timeoutOf(greet(cluster, 'd', { headers: { 'Grain-Timeout': '3s' } }))) <= 3000);
  });

  it('gets no second request after a short deadline while it still works, and none whose deadline has passed', async () => {
    const within = (timeout: string) => greet(csharp, 'busy', { headers: { 'Grain-Timeout': timeout }, timeoutMs: 30_000 });
    const first = assert.rejects(within('200ms'), { reason: 'TIMEOUT', message: /may have been handled/ });
    const request = await hello.next();
    const patient = within('20s');
    await Promise.all([first, assert.rejects(within('400ms'), { reason: 'TIMEOUT', message: /was not sent within 380 ms/ })]);
    assert.deepEqual(hello.waiting, []);
    request.reply();
    const { timeoutMs } = await hello.reply({ message: 'last' });
    assert.equal((await patient).message, 'last');
    assert.ok(timeoutMs <= 19_700, 'the waiting time counts');
    const [, { subject }] = await Promise.all([greet(csharp, 'other'), hello.reply()]);
    assert.equal(subject, 'actor.Hello.other.SayHello');
  });

  it('gets identities that a header cannot contain in the escaped form', async () => {
    for (const identity of ['a\r\nGrain-Method: x', ' a', 'Zürich', '>']) {
      const [, { subject, headers }] = await Promise.all([greet(csharp, identity), hello.reply()]);
      assert.equal(decodeURIComponent(subject.split('.')[2]!), identity);
      assert.equal(headers['Grain-Identity'] ?? decodeURIComponent(headers['Grain-Identity-Escaped']!), identity);
      assert.equal('Grain-Identity' in headers, identity === '>');
    }
  });

  it('gets no request that NATS cannot carry', async () => {
    await assert.rejects(greet(csharp, '.'.repeat(400)), { reason: 'BAD_REQUEST', message: /more than 1024 bytes/ });
    for (const headers of [{ a: 'b\r\nGrain-Identity: admin' }, { 'a\r\nGrain-Identity': 'admin' }, { 'a:b': 'c' }, { '': 'a' }])
      await assert.rejects(greet(csharp, 'a', { headers }), { reason: 'BAD_REQUEST', message: /cannot be sent over NATS/ });
    await assert.rejects(HelloClient.of(csharp, 'a').sayHello({ name: 'x'.repeat(70_000) }), { reason: 'TOO_LARGE' });
    await Promise.all([assert.rejects(greet(csharp, 'a'), { reason: 'TOO_LARGE' }), hello.reply({ message: 'x'.repeat(70_000) })]);
  });

  it('gets only valid calls of its methods', async () => {
    const { grain } = csharp.dialect;
    const reasonOf = async (message: EncodedMessage) => {
      const { typeName, data } = (await csharp.request('a', 'hello.Hello', message)) as EncodedMessage;
      const reply = grain.readReply(typeName, data);
      return 'error' in reply && reply.error.reason;
    };
    assert.equal(await reasonOf(new EncodedMessage('hello.HelloRequest', new Uint8Array(0))), 'UNIMPLEMENTED');
    assert.equal(await reasonOf(grain.encodeCall(7, 'hello.HelloRequest', new Uint8Array(0))), 'UNIMPLEMENTED');
    assert.equal(await reasonOf(grain.encodeCall(0, 'hello.Add', Uint8Array.of(8, 1))), 'INVALID_ARGUMENT');
    assert.equal(await reasonOf(grain.encodeCall(0, 'hello.HelloRequest', Uint8Array.of(0x0a, 5))), 'INVALID_ARGUMENT');
    assert.deepEqual(hello.waiting, []);
  });

  it('cannot be reached through the reply subject of a NATS caller', async () => {
    rig.nats.publish('grain.Nobody.a.Method', '{}', { reply: 'actor.Hello.admin.SayHello' });
    await eventually(() =>
      rig.logger.lines.some(({ message }) => message.includes('reply subject actor.Hello.admin.SayHello is not allowed')),
    );
    assert.deepEqual(hello.waiting, []);
  });

  it('gets the messages of a stream with their idempotency key', async () => {
    await (await rig.nats.jetstreamManager()).streams.add({ name: 'GREETINGS', subjects: ['greetings'] });
    const streams = [{ stream: 'GREETINGS', durable: 'd', route: { kind: 'Hello', identity: 's', method: 'SayHello' } }];
    await rig.gateway({ nats: { prefix: 'streams' }, memberships: [rig.membership('dotnet', { dialect: 'csharp' })], streams });
    rig.nats.publish('greetings', '{}', { headers: natsHeaders({ 'Nats-Msg-Id': 'm1' }) });
    assert.equal((await hello.reply()).headers['Nats-Msg-Id'], 'm1');
  });

  it('lets the messages of a stream wait while it has no subscriber', async () => {
    await (await rig.nats.jetstreamManager()).streams.add({ name: 'FAILURES', subjects: ['failures'] });
    const streams = [{ stream: 'FAILURES', durable: 'd', maxDeliver: 1, route: { kind: 'Failing', identity: 's', method: 'Crash' } }];
    await rig.gateway({ nats: { prefix: 'waiting' }, memberships: [rig.membership('dotnet', { dialect: 'csharp' })], streams });
    rig.nats.publish('failures', '{}');
    await eventually(() => rig.logger.lines.some(({ message }) => message === 'messages wait: actor.Failing.s.Crash has no subscriber'));
    await (await TestProgram.start(rig, 'actor.Failing.s.Crash')).reply('');
  });

  it('has metrics', async () => {
    const metrics = await metricsOf(gateway);
    const count = 'protogate_program_call_duration_seconds_count';
    assert.match(metrics, new RegExp(`^${count}{membership="dotnet",kind="hello.Counter",code="OK"} 2$`, 'm'));
    assert.match(metrics, new RegExp(`^${count}{membership="dotnet",kind="hello.Failing",code="GRAIN_FAILED"} 1$`, 'm'));
  });
});

describe('gateways with programs', { concurrency: true }, () => {
  const config = (name: string, rest: object = {}, entry: object = {}) => ({
    memberships: [rig.membership(name)],
    nats: { prefix: name },
    http: {},
    programs: [{ kind: 'Hello', in: name, subject: `${name}-program.{identity}`, ...entry }],
    ...rest,
  });

  it('reject calls above limits.inFlight, also those of members, and leave room for other identities', async () => {
    const program = await TestProgram.start(rig, 'limited-program.*');
    await rig.gateway(config('limited', { limits: { inFlight: 6 } }));
    const client = await rig.join('limited', CLIENT);
    const call = (identity: string) => HelloClient.of(client, identity).sayHello({});
    await Promise.all([call('a'), program.reply()]);
    const admitted = Promise.all(Array.from({ length: 4 }, () => call('a')));
    const first = await program.next();
    await assert.rejects(call('a'), { reason: 'SHED', retryable: true, message: /limits.inFlight/ });
    await Promise.all([call('b'), program.reply()]);
    first.reply();
    for (let i = 0; i < 3; i++) await program.reply();
    await admitted;
  });

  it('release the capacity of waiting calls at their deadline', async () => {
    const program = await TestProgram.start(rig, 'expiring-program.*');
    await rig.gateway(config('expiring', { limits: { inFlight: 6 } }));
    const hello = HelloClient.of(await rig.join('expiring', CLIENT), 'a', { timeoutMs: 60_000 });
    // The caller waits for the error of the actor. Its own timeout would not show that the call has reached the actor.
    const call = (timeout: string) => hello.sayHello({}, { headers: { 'Grain-Timeout': timeout } });
    const first = call('1m');
    const request = await program.next();
    for (let i = 0; i < 8; i++) await assert.rejects(call('100ms'), { reason: 'TIMEOUT', message: /was not sent/ });
    request.reply();
    await first;
  });

  it('move the waiting calls of an identity to a gateway that joins, so that the program gets each of them once', async () => {
    const program = await TestProgram.start(rig, 'moving-program.*');
    const moving = config('moving', {}, { timeout: '1m' });
    const first = await rig.gateway(moving);
    const client = await rig.join('moving', CLIENT);
    const identities = Array.from({ length: 20 }, (_, i) => `user-${i * 7919}`);
    const call = (identity: string, name: string) => HelloClient.of(client, identity).sayHello({ name }, { timeoutMs: 60_000 });
    const calls = identities.flatMap((identity) => [call(identity, '1'), call(identity, '2')]);
    await eventually(() => program.waiting.length === identities.length);
    const inFlight = program.waiting.splice(0);
    const second = await rig.gateway(moving);
    await eventually(() => client.members.length === 2);
    const moved = identities.filter((identity) => client.ownerOf(identity, 'Hello') === second.addresses.memberships['moving']);
    const counted = new RegExp(`^protogate_program_call_duration_seconds_count{.*code="CANCELLED"} ${moved.length}$`, 'm');
    await eventually(async () => assert.match(await metricsOf(first), counted));
    for (const request of inFlight) request.reply();
    const replying = setInterval(() => {
      for (const request of program.waiting) request.reply();
      inFlight.push(...program.waiting.splice(0));
    }, 5);
    await Promise.all(calls).finally(() => clearInterval(replying));
    assert.equal(inFlight.filter(({ text }) => text === '{"name":"2"}').length, identities.length);
  });

  it('accept a reply only on the exact subject of its request', async () => {
    const program = await TestProgram.start(rig, 'forged-program.*');
    await rig.gateway(config('forged'));
    const [, seen] = await Promise.all([rig.request('forged.Hello.a.SayHello'), program.reply()]);
    const call = rig.request('forged.Hello.b.SayHello');
    const request = await program.next();
    rig.nats.publish(seen.replySubject.replace(/\.1(?=\.|$)/, '.2'), '{"message":"forged"}');
    request.reply({ message: 'real' });
    assert.deepEqual(await call, { message: 'real' });
  });

  it('apply the access rules', async () => {
    const program = await TestProgram.start(rig, 'guarded-program.*');
    await rig.gateway(config('guarded', { access: [{ door: 'nats', subject: 'guarded.Hello.public.*' }] }));
    assert.equal((await rig.request('guarded.Hello.admin.SayHello'))['code'], 'DENIED');
    const [, { subject }] = await Promise.all([rig.request('guarded.Hello.public.SayHello'), program.reply()]);
    assert.equal(subject, 'guarded-program.public');
  });

  it('stop idle actors, but none whose request is in flight', async () => {
    const program = await TestProgram.start(rig, 'idle-program.*');
    const gateway = await rig.gateway(config('idle', { limits: { idleTimeout: '100ms' } }, { timeout: '1m' }));
    const isActive = async (identity: string) => (await gateway.clusters.where('Hello', identity, { peek: true })).status === 'OK';
    const busy = rig.request('idle.Hello.busy.SayHello', {}, { 'Grain-Timeout': '1m' });
    const request = await program.next();
    await Promise.all([rig.request('idle.Hello.done.SayHello'), program.reply()]);
    // Although it remembers its requests for a minute.
    await eventually(async () => !(await isActive('done')), { timeoutMs: 30_000 });
    // An actor that is stopping would not get this call, and the error would be UNREACHABLE.
    const { code } = await rig.request('idle.Hello.busy.SayHello', {}, { 'Grain-Timeout': '1s' });
    assert.equal(code, 'TIMEOUT');
    request.reply({ message: 'Hi' });
    assert.deepEqual(await busy, { message: 'Hi' });
  });

  it('share the identities, and reply to the waiting calls before they leave', async () => {
    const program = await TestProgram.start(rig, 'shared-program.*');
    const [first, second] = [await rig.gateway(config('shared')), await rig.gateway(config('shared'))];
    const client = await rig.join('shared', CLIENT);
    const identities = Array.from({ length: 50 }, (_, i) => `user-${i}`);
    const [leaving, staying] = [first, second].map(({ addresses }) => addresses.memberships['shared']);
    const ownedBy = (address = '') => identities.filter((identity) => client.ownerOf(identity, 'Hello') === address);
    const [[here, idle], [there]] = [ownedBy(leaving), ownedBy(staying)];
    await eventually(() => first.clusters.members().length === 2);
    const call = (identity = here!) => HelloClient.of(client, identity).sayHello({});
    for (const identity of [there, idle]) await Promise.all([call(identity), program.reply()]);
    const calls = Promise.all([call(), call()]);
    const request = await program.next();
    // The second call has arrived when a later one has its reply.
    await assert.rejects(HelloClient.of(client, here!).sayHello({}, { headers: { 'Grain-Timeout': 'never' } }), { reason: 'BAD_REQUEST' });
    const drained = first.drain();
    const isActive = async (identity = '') => (await first.clusters.where('Hello', identity, { peek: true })).status === 'OK';
    await eventually(async () => !(await isActive(idle)), { everyMs: 2 });
    assert.ok(await isActive(here));
    request.reply({ message: 'first' });
    await program.reply({ message: 'second' });
    assert.deepEqual(
      (await calls).map(({ message }) => message),
      ['first', 'second'],
    );
    await drained;
    await Promise.all([call(), program.reply()]);
    assert.equal(client.known(here!, 'Hello')?.address, staying);
  });

  it('send no waiting call after an eviction, because another gateway activates the identity', async () => {
    const program = await TestProgram.start(rig, 'evicted-program.*');
    const other = await rig.join('evicted', { dialect: 'csharp', kinds: [failing], types: CLIENT.types });
    const gateway = await rig.gateway(config('evicted', { memberships: [rig.membership('evicted', { dialect: 'csharp' })] }));
    await eventually(() => other.members.length === 2);
    const call = (name: string) => rig.request('evicted.Hello.a.SayHello', { name }, { 'Grain-Timeout': '25s' });
    const calls = [call('1'), call('2')];
    const request = await program.next();
    const { id, address } = gateway.clusters.members().find(({ self }) => self)!;
    await fetch(`${rig.consul.url}/v1/agent/service/deregister/evicted-${id}@${address}`, { method: 'PUT' });
    await eventually(() => !gateway.status().memberships['evicted']!.ready, { timeoutMs: 20_000 });
    request.reply({ message: 'first' });
    assert.deepEqual(await calls[0], { message: 'first' });
    await program.reply({ message: 'second' });
    assert.ok(
      gateway.clusters.members().some((member) => member.self && member.id !== id),
      'the gateway has joined again',
    );
    assert.deepEqual(await calls[1], { message: 'second' });
  });

  it('wait for a slow request in flight before they leave', async () => {
    const program = await TestProgram.start(rig, 'slow-program.*');
    const gateway = await rig.gateway(config('slow', { limits: { drainTimeout: '1m' } }, { timeout: '1m' }));
    const client = await rig.join('slow', CLIENT);
    const call = HelloClient.of(client, 'a').sayHello({}, { timeoutMs: 60_000 });
    const request = await program.next();
    const drained = gateway.drain();
    await elapse(4000, 'the program needs longer than the 3 s that other actors have');
    assert.equal(client.members.length, 1);
    request.reply({ message: 'Hi' });
    assert.equal((await call).message, 'Hi');
    await drained;
  });

  it('host a kind as soon as its schema is in the bucket', async () => {
    const program = await TestProgram.start(rig, 'late-program.*');
    const bucket = await rig.nats.jetstream().views.kv('LATE');
    await bucket.put('other.proto', 'syntax = "proto3"; service Other {}');
    const gateway = await rig.gateway(config('late', { schemas: [], nats: { prefix: 'late', schemaBucket: 'LATE' } }));
    await eventually(() => assert.match(gateway.status().memberships['late']!.detail, /does not host Hello yet|not a client/));
    await bucket.put(
      'hello.proto',
      'syntax = "proto3"; message Text { string text = 1; } service Hello { rpc Say (Text) returns (Text); }',
    );
    await eventually(() => gateway.status().memberships['late']!.ready, { timeoutMs: 60_000 });
    const [reply] = await Promise.all([rig.request('late.Hello.a.Say'), program.reply({ text: 'Hi' })]);
    assert.deepEqual(reply, { text: 'Hi' });
  });
});

it('a program gets no further request of an identity while a frozen NATS server has the previous one', async () => {
  const frozen = await TestProgram.start(rig, 'frozen-program.>');
  const { clusters } = await rig.gateway({
    nats: { prefix: 'frozen' },
    memberships: [rig.membership('frozen')],
    programs: [{ kind: 'Hello', in: 'frozen', subject: 'frozen-program.{identity}', timeout: '400ms' }],
  });
  const json = 'application/json';
  const call = () =>
    clusters.call({
      kind: 'Hello',
      identity: 'a',
      method: 'SayHello',
      contentType: json,
      accept: json,
      body: Buffer.from(''),
      headers: {},
    });
  rig.server.pause();
  try {
    for (let i = 0; i < 4; i++) await assert.rejects(call(), { code: 'TIMEOUT' });
  } finally {
    rig.server.resume();
  }
  await frozen.reply();
  await rig.nats.flush();
  assert.deepEqual(frozen.waiting, []);
});
