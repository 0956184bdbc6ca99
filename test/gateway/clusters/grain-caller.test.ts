import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type NatsConnection as Client, connect } from 'nats';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { AnyCall, GrainCall, KindInfo } from '../../../src/gateway/api/cluster-client.ts';
import { LARGE_BODY_BYTES, Turns } from '../../../src/gateway/calls/turns.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import type { GrainCaller } from '../../../src/gateway/clusters/grain-caller.ts';
import { KindDirectory } from '../../../src/gateway/clusters/kind-directory.ts';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import type { LimitsConfig } from '../../../src/gateway/config/index.ts';
import { errorResponse } from '../../../src/gateway/http-api/http-error.ts';
import { HttpApi } from '../../../src/gateway/http-api/index.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import type { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { Schemas } from '../../../src/gateway/schemas/schemas.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { Transcoder } from '../../../src/gateway/transcode/transcode.ts';
import { eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import { ClusterTopology } from '../../../src/member/cluster/index.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { elapse } from '../../elapse.ts';
import { startInProcess, staticMembership } from '../in-process.ts';
import { callerOf, catalogOf, hosting, schemasWith } from '../kinds.ts';
import { grainBridge } from '../nats-api/echo-client.ts';
import { withFolder } from '../schemas/shop.ts';
import { StreamClient, StreamRig } from '../streams/stream-rig.ts';

const NEUTRAL = 'internal error of the gateway; see its log';

const onlyK = new KindDirectory(new ClusterTopology(0n, [{ id: 'a', host: 'h', port: 1, kinds: ['K'] }], [], []));

/** A caller whose schemas throw an unexpected error. */
function brokenCaller(): GrainCaller {
  const membership = {
    name: 'm',
    kinds: onlyK,
    cluster: { joined: true },
    dialect: { grain: {} },
  } as unknown as Membership;
  const schemas = {
    get current(): LiveSchemas['current'] {
      throw new TypeError('an internal secret');
    },
  };
  const limits = { maxPayload: 1000, requestTimeout: 1000 } as LimitsConfig;
  return callerOf([membership], schemas, {} as Transcoder, limits);
}

describe('a bug in the gateway', () => {
  let server: NatsServer;
  let client: Client;
  let logged: string;
  // The real logger, so that errors have their real format.
  const logger = pino(
    {},
    {
      write(line: string) {
        logged += line;
      },
    },
  );
  const clusters = brokenCaller();

  before(async () => {
    server = await NatsServer.start();
    client = await connect({ servers: server.url });
  });
  after(async () => {
    await client.close();
    await server.stop();
  });

  /** Asserts that callers do not get the message of the error, and that the log contains it with the stack trace. */
  function assertLogged(): void {
    const lines = logged
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .filter(({ err }) => err !== undefined);
    assert.equal(lines.length, 1, logged);
    assert.match(lines[0].err.stack, /TypeError: an internal secret\n\s+at .*grain-caller\.test\.[jt]s/);
  }

  it('rejects the call, with the original error as the cause', async () => {
    await assert.rejects(
      clusters.call({
        kind: 'K',
        identity: 'i',
        method: 'M',
        body: new Uint8Array(0),
        contentType: 'application/json',
        accept: 'application/json',
        headers: {},
      }),
      (error: Error & { code?: string }) => {
        assert.deepEqual([error.code, error.message], ['INTERNAL', NEUTRAL]);
        assert.ok(error.cause instanceof TypeError);
        return true;
      },
    );
  });

  it('is reported as INTERNAL over NATS', async (t) => {
    logged = '';
    const connection = new NatsConnection({ url: server.url, name: 'broken', logger });
    t.after(() => connection.close());
    await connection.ready();
    const bridge = grainBridge({ connection, clusters, logger });
    bridge.start();
    await connection.flush();
    const answer = await client.request('grain.K.i.M', '{}', { timeout: 30_000 });
    const error = { code: 500, err_code: 0, description: NEUTRAL };
    assert.deepEqual(answer.json(), { code: 'INTERNAL', message: NEUTRAL, retryable: false, outcome: 'unknown', error });
    assertLogged();
  });

  it('is reported as INTERNAL over HTTP', async (t) => {
    logged = '';
    const registry = new Registry();
    const http = new HttpApi({
      listen: { host: '127.0.0.1', port: 0 },
      clusters,
      status: () => ({ ready: true, draining: false, memberships: {} }),
      registry,
      metrics: new CallMetrics(registry),
      maxPayloadBytes: 1000,
      maxInFlight: 10,
      maxInFlightBytes: 1000,
      access: new Access([], catalogOf([])),
      turns: new Turns(),
      logger,
    });
    await http.open();
    t.after(() => http.drain());
    const init = { method: 'POST', body: '{}', headers: { 'content-type': 'application/json' } };
    const answer = await fetch(`http://${http.address}/v1/grains/K/i/M`, init);
    assert.equal(answer.status, 500);
    assert.deepEqual(await answer.json(), { code: 'INTERNAL', message: NEUTRAL, retryable: false, outcome: 'unknown' });
    assertLogged();
  });
});

it('finds the membership that hosts a kind, or says why there is none', async () => {
  const dotnet = hosting('dotnet', ['shop.Order', 'a.Twice', 'b.Twice', 'Both', 'shop.Cart']);
  const go = hosting('go', ['Both', 'Cart', 'Bill', '$offer.Bill@c']);
  const clusters = callerOf([dotnet, go]);
  for (const [kind, only, found] of [
    ['shop.Order', undefined, 'dotnet'],
    ['Order', undefined, 'dotnet'],
    ['Cart', undefined, 'go'],
    ['Cart', 'dotnet', 'dotnet'],
    ['Cart', 'go', 'go'],
    ['Both', 'go', 'go'],
  ] as const)
    assert.equal((await clusters.where(kind, 'i', only && { membership: only })).membership, found, kind);
  for (const [kind, only, code, message] of [
    ['Cart', 'java', 'BAD_REQUEST', 'unknown membership java; known memberships: dotnet, go'],
    ['Twice', undefined, 'UNREACHABLE', 'Twice can mean a.Twice (dotnet) or b.Twice (dotnet): use the full name of the kind'],
    ['Both', undefined, 'UNREACHABLE', 'kind Both is hosted in dotnet and go: choose one with the header Grain-Membership'],
    ['Order', 'go', 'NO_SUCH_KIND', 'no member hosts the kind Order'],
    ['Bill', undefined, 'NO_SUCH_KIND', 'no member hosts the kind Bill (gateways forward it from go to another cluster)'],
    ['Bill', 'dotnet', 'NO_SUCH_KIND', 'no member hosts the kind Bill'],
  ] as const)
    await assert.rejects(clusters.where(kind, 'i', only && { membership: only }), { code, message, retryable: code !== 'BAD_REQUEST' });
  // A membership that has not joined yet can host any kind.
  const starting = callerOf([dotnet, hosting('java', [], false)]);
  await assert.rejects(starting.where('Bill', 'i'), { code: 'UNREACHABLE', message: 'java: not a member yet' });
  await assert.rejects(starting.where('Bill', 'i', { membership: 'dotnet' }), { code: 'NO_SUCH_KIND' });
});

it('says how to call a kind whose name only members of another cluster use', async () => {
  const home = { membership: hosting('dotnet', ['Hello']), fullName: 'Hello' };
  const offer = { home, membership: 'go', name: 'dotnet.Hello', isAvailable: () => true };
  const offers = [offer, { ...offer, membership: 'kotlin', isAvailable: () => false }];
  home.membership.sources.all.push({ offersIn: () => offers });
  const clusters = callerOf([home.membership]);
  const [{ offeredIn, offeredAs }] = clusters.kinds() as [KindInfo];
  assert.deepEqual([offeredIn, offeredAs], [['go'], { go: 'dotnet.Hello' }]);
  const message = 'dotnet.Hello is the name of Hello only for members of go: call Hello with the header Grain-Membership: dotnet';
  await assert.rejects(clusters.where('dotnet.Hello', 'i'), { code: 'NO_SUCH_KIND', message });
});

it('an unknown kind is compared with the hosted ones, but not for each of many wrong calls', async (t) => {
  // After 100 ms, a call gets a hint again.
  t.mock.method(performance, 'now', () => 1000);
  const dotnet = hosting('dotnet', ['shop.Order']);
  const clusters = callerOf([dotnet]);
  const message = 'no member hosts the kind Odrer';
  await assert.rejects(clusters.where('Odrer', 'i'), { code: 'NO_SUCH_KIND', message: `${message}; did you mean Order?` });
  await assert.rejects(clusters.where('Odrer', 'i'), { message });
  const unknown = callerOf([{ ...hosting('dotnet', []), lacksKinds: true }]);
  await assert.rejects(unknown.where('Order', 'i'), {
    message: /the static member list of dotnet contains no kinds: write \{ address, kinds \}/,
  });
});

it('refuses names of more than 1024 characters, because caches store them', async () => {
  const clusters = callerOf([hosting('dotnet', ['Order'])]);
  const long = 'x'.repeat(1025);
  const call = { kind: 'Order', identity: 'i', method: 'Place', body: new Uint8Array(0), headers: {} } as GrainCall;
  const refused = { code: 'BAD_REQUEST', message: /1025.* the maximum is 1024/ };
  for (const name of ['kind', 'identity', 'method']) await assert.rejects(clusters.call({ ...call, [name]: long }), refused, name);
  await assert.rejects(clusters.where('Order', long), refused);
  assert.equal((await clusters.where('Order', long.slice(1))).membership, 'dotnet');
});

it('a kind with the same short name in another cluster does not get the calls of a kind that the schemas define', async () => {
  const [ours, evil] = [hosting('dotnet', ['hello.Slow']), hosting('other', ['evil.Slow'])];
  const clusters = callerOf([evil, ours], schemasWith(['hello.Slow']));
  assert.equal((await clusters.where('Slow', 'i')).membership, 'dotnet');
  assert.equal(clusters.resolve({ kind: 'Slow' }).kind, 'hello.Slow');
  assert.equal(clusters.resolve({ kind: 'Slow', membership: 'other' }).kind, undefined);
  await assert.rejects(callerOf([evil], schemasWith(['hello.Slow'])).where('Slow', 'i'), { code: 'NO_SUCH_KIND' });
});

it('a name keeps its meaning while the gateway joins a cluster again', async () => {
  const clusters = callerOf([hosting('dotnet', ['shop.Order']), hosting('go', ['Order'], false)]);
  await assert.rejects(clusters.where('Order', 'i'), { code: 'UNREACHABLE', message: 'go: not a member yet' });
});

it('a call follows its kind to another cluster, but never reaches another kind than the one that was admitted', async () => {
  const reached: string[] = [];
  const memberships = [hosting('a', ['shop.Order']), hosting('b', [])].map((each) => ({
    ...{ ...each, typeProblem: () => undefined, dialect: dialects.go },
    request: async (_: string, kind: string) => {
      reached.push(`${each.name} ${kind}`);
      return new EncodedMessage('google.protobuf.Empty', new Uint8Array(0));
    },
  }));
  const schemas = { current: Schemas.load([]) };
  const clusters = callerOf(memberships, schemas, new Transcoder(schemas), { maxPayload: 10, requestTimeout: 1000 } as LimitsConfig);
  const form = 'application/protobuf';
  const names = { kind: 'Order', identity: 'i', method: '-', messageType: 'google.protobuf.Empty' };
  const call = { ...names, body: new Uint8Array(0), contentType: form, accept: form, headers: {} } as const;
  const [moved, replaced] = [clusters.resolve(call), clusters.resolve(call)];
  memberships[0]!.kinds = hosting('a', []).kinds;
  memberships[1]!.kinds = hosting('b', ['shop.Order']).kinds;
  await clusters.call(call, moved);
  assert.equal(moved.membership, 'b');
  memberships[1]!.kinds = hosting('b', ['shop.Order', 'Order']).kinds;
  const refused = { code: 'UNREACHABLE', message: /^Order meant shop\.Order when the call arrived, and means Order now/ };
  await assert.rejects(clusters.call(call, replaced), refused);
  await assert.rejects(clusters.where('Order', 'i', {}, replaced), refused);
  // The name has no meaning in b at first. A rule for `Cart` would not allow the kind that b hosts later.
  memberships[0]!.kinds = hosting('a', ['good.Cart']).kinds;
  const cart = { ...call, kind: 'Cart', membership: 'b' };
  const unhosted = clusters.resolve(cart);
  memberships[1]!.kinds = hosting('b', ['other.Cart']).kinds;
  await assert.rejects(clusters.call(cart, unhosted), { code: 'UNREACHABLE', message: /^Cart meant no hosted kind/ });
  assert.deepEqual(reached, ['b shop.Order']);
});

it('waits until this process is a member, and counts the time of the wait', async () => {
  const deadlines: number[] = [];
  const noReply = async (options: { timeoutMs: number }): Promise<never> => {
    deadlines.push(options.timeoutMs);
    throw new ProtogateError('TIMEOUT', 'no answer');
  };
  const membership = (name: string, kind: string, joined: boolean) => {
    const joining = new EventEmitter();
    const cluster = {
      joined,
      request: (_identity: string, _kind: string, _message: unknown, options: { timeoutMs: number }) => noReply(options),
      pubSub: { publish: (_topic: string, _message: unknown, options: { timeoutMs: number }) => noReply(options) },
    };
    return {
      ...{ name, cluster, dialect: { grain: {} }, typeProblem: () => undefined, repliesFor: () => false },
      kinds: {
        hosts: (wanted: string) => cluster.joined && wanted === kind,
        withShortName: () => [],
        isForwarded: () => false,
        isProgram: () => false,
      },
      whyNotJoined: 'not a member yet',
      whenJoined: (timeoutMs: number) =>
        Promise.race([once(joining, 'joined').then(() => true), elapse(timeoutMs, 'the time limit of the call').then(() => false)]),
      join: () => {
        cluster.joined = true;
        joining.emit('joined');
      },
    };
  };
  const [dotnet, java] = [membership('dotnet', 'Order', true), membership('java', 'Cart', false)];
  const transcoder = { toProtobuf: () => new Uint8Array(0) } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 5000, maxTimeout: 5000 } as LimitsConfig;
  const memberships = [dotnet, java] as unknown as Membership[];
  const schemas = schemasWith([]);
  const caller = callerOf(memberships, schemas, transcoder, limits);
  const form = 'application/json';
  const call = (target: object, timeoutMs = 5000) =>
    caller.call({
      ...{ messageType: 'k.In', body: new Uint8Array(2), contentType: form, accept: form, headers: {}, timeoutMs },
      ...target,
    } as AnyCall);
  const grain = (kind: string) => ({ kind, identity: 'i', method: '-' });
  await assert.rejects(call(grain('Order')), { code: 'TIMEOUT' });
  assert.deepEqual(deadlines, [5000], 'a kind of another cluster does not wait');
  await assert.rejects(call(grain('Cart'), 50), { code: 'UNREACHABLE', message: 'java: not a member yet' });
  await assert.rejects(call({ topic: 't', membership: 'java' }, 50), { code: 'UNREACHABLE', message: 'java: not a member yet' });
  const waiting = [call(grain('Cart')), call({ topic: 't', membership: 'java' })];
  await elapse(100, 'the time of the wait, which the deadlines must not include');
  java.join();
  for (const each of waiting) await assert.rejects(each, { code: 'TIMEOUT' });
  assert.equal(deadlines.length, 3);
  java.cluster.joined = false;
  const late = call(grain('Cart'));
  caller.stopWaiting();
  for (const each of [late, call({ topic: 't', membership: 'java' })])
    await assert.rejects(each, { code: 'UNREACHABLE', message: 'the gateway is draining' });
  for (const remaining of deadlines.slice(1)) assert.ok(remaining > 0 && remaining < 4950, String(remaining));
});

it('says that an actor is busy or hung only if it had the default time', async () => {
  const asked: string[] = [];
  const request = async (identity: string) => {
    asked.push(identity);
    if (identity === 'responsive') return 'a system message, which is also a reply';
    throw new ProtogateError('TIMEOUT', 'no answer');
  };
  const membership = {
    name: 'm',
    typeProblem: () => undefined,
    repliesFor: () => true,
    kinds: onlyK,
    dialect: { grain: {} },
    cluster: { joined: true, request },
  } as unknown as Membership;
  const schemas = { current: {} } as unknown as LiveSchemas;
  const transcoder = { toProtobuf: () => new Uint8Array(0) } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const clusters = callerOf([membership], schemas, transcoder, limits);
  const form = 'application/json';
  const ask = (identity: string, timeoutMs?: number) =>
    clusters
      .call({
        ...{ kind: 'K', identity, method: '-', messageType: 'k.In', timeoutMs },
        ...{ body: new Uint8Array(2), contentType: form, accept: form, headers: {} },
      })
      .then(
        () => assert.fail(),
        (error: ProtogateError) => {
          const isHung = identity !== 'responsive' && timeoutMs === undefined;
          assert.equal(error.textForCaller.includes('its member replies, so the actor is busy or hung'), isHung);
          assert.equal(error.textForCaller.includes('limits.maxTimeout'), timeoutMs !== undefined && timeoutMs > limits.maxTimeout);
        },
      );
  await ask('a', 10);
  await ask('a');
  await ask('responsive');
  assert.deepEqual(asked, ['a', 'a', 'responsive']);
});

it('converts each large reply in a separate turn of the event loop', async () => {
  let turn = 0;
  const turns: number[] = [];
  const data = new Uint8Array(LARGE_BODY_BYTES + 1);
  const grain = { readReply: () => ({ typeName: 'k.Out', data }) };
  const cluster = { joined: true, request: async () => new EncodedMessage('k.Out', data) };
  const membership = {
    name: 'm',
    typeProblem: () => undefined,
    kinds: onlyK,
    dialect: { grain },
    cluster,
  } as unknown as Membership;
  const transcoder = { toProtobuf: () => new Uint8Array(0), fromProtobuf: () => turns.push(turn) } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const clusters = callerOf([membership], { current: {} } as unknown as LiveSchemas, transcoder, limits);
  const form = 'application/json';
  const call = {
    kind: 'K',
    identity: 'i',
    method: '-',
    messageType: 'k.In',
    body: data.subarray(0, 2),
    contentType: form,
    accept: form,
  } as const;
  const count = (): void => {
    turn++;
    if (turns.length < 10) setImmediate(count);
  };
  count();
  await Promise.all(Array.from({ length: 10 }, () => clusters.call({ ...call, headers: {} })));
  assert.equal(new Set(turns).size, 10);
});

it('refuses large replies when too many bytes wait for their conversion', async () => {
  const data = new Uint8Array(4 * 1024 ** 2);
  const cluster = { joined: true, request: async () => new EncodedMessage('k.Out', data) };
  const dialect = { grain: { readReply: () => ({ typeName: 'k.Out', data }) } };
  const membership = { name: 'm', typeProblem: () => undefined, kinds: onlyK, dialect, cluster } as unknown as Membership;
  const transcoder = { toProtobuf: () => data, fromProtobuf: () => data } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const schemas = { current: {} } as unknown as LiveSchemas;
  const clusters = callerOf([membership], schemas, transcoder, limits);
  const form = 'application/json';
  const call = { kind: 'K', identity: 'i', method: '-', messageType: 'k.In', contentType: form, accept: form, headers: {} } as const;
  const callAll = async () => {
    const calls = Array.from({ length: 100 }, () => clusters.call({ ...call, body: new Uint8Array(0) }));
    const refused = (await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected') as PromiseRejectedResult[];
    for (const { reason } of refused) assert.deepEqual([reason.code, reason.retryable, reason.outcome], ['SHED', false, 'unknown']);
    return refused.length;
  };
  assert.equal(await callAll(), 36);
  assert.equal(await callAll(), 36, 'the memory is free again');
});

it('returns a .NET record as JSON, and ignores its format if the caller ignores the reply', async () => {
  const record = new EncodedMessage('Shop.Receipt, Shop', Buffer.from('{"Id":7}'), 1);
  const membership = {
    name: 'm',
    typeProblem: () => undefined,
    kinds: onlyK,

    dialect: dialects.csharp,
    cluster: { joined: true, request: async () => record, root: { requestAsync: async () => record } },
  } as unknown as Membership;
  const schemas = { current: Schemas.load([]) };
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const clusters = callerOf([membership], schemas, new Transcoder(schemas), limits);
  const base = { messageType: 'google.protobuf.Empty', body: new Uint8Array(0), contentType: 'application/json', headers: {} } as const;
  const calls = [
    { ...base, kind: 'K', identity: 'i', method: '-' },
    { ...base, actor: { membership: 'm', address: 'h:1', id: 'a' } },
  ];
  for (const call of calls) {
    const { body, contentType } = await clusters.call({ ...call, accept: 'application/json' });
    assert.deepEqual([Buffer.from(body).toString(), contentType], ['{"Id":7}', 'application/json']);
    await assert.rejects(clusters.call({ ...call, accept: 'application/protobuf' }), /Shop\.Receipt, Shop.*\.NET record/);
    await clusters.call({ ...call, accept: 'application/protobuf', ignoresReply: true });
  }
});

it('a method call without a reply subject fails with every error of the actor, but a bare message needs no reply', async () => {
  const proto = `syntax = "proto3"; import "google/protobuf/wrappers.proto";
    service K { rpc Do (google.protobuf.StringValue) returns (google.protobuf.StringValue); }`;
  const schemas = { current: withFolder({ 'k.proto': proto }, (folder) => Schemas.load([folder])) };
  const { grain } = dialects.csharp;
  const refusal = grain.errorReply({ message: 'out of stock', reason: '', metadata: {} }).data;
  const request = async (identity: string) => {
    if (identity === 'refusing') return new EncodedMessage(grain.errorTypeName, refusal);
    if (identity === 'silent') throw new ProtogateError('TIMEOUT', 'no answer');
    if (identity === 'other') return new EncodedMessage('google.protobuf.Int32Value', new Uint8Array(0));
    return new EncodedMessage('Shop.Receipt, Shop', Buffer.from('{"Id":7}'), 1);
  };
  const membership = {
    ...{ name: 'm', typeProblem: () => undefined, kinds: onlyK },
    ...{ dialect: dialects.csharp, cluster: { joined: true, request } },
  } as unknown as Membership;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const clusters = callerOf([membership], schemas, new Transcoder(schemas), limits);
  const form = 'application/protobuf';
  const tell = (identity: string, method: string) =>
    clusters.tell({
      ...{ kind: 'K', identity, method, messageType: 'google.protobuf.Empty' },
      ...{ body: new Uint8Array(0), contentType: form, accept: form, headers: {} },
    });
  await assert.rejects(tell('refusing', 'Do'), { code: 'GRAIN_FAILED', message: 'out of stock' });
  await assert.rejects(tell('silent', 'Do'), { code: 'TIMEOUT' });
  // The schemas lack a method, so the member has called another one.
  const call = {
    kind: 'K',
    identity: 'other',
    method: 'Do',
    body: new Uint8Array(0),
    contentType: form,
    accept: form,
    headers: {},
  } as const;
  await assert.rejects(clusters.call(call), { code: 'GRAIN_FAILED', message: /replied with google\.protobuf\.Int32Value instead of/ });
  for (const identity of ['refusing', 'silent']) await tell(identity, '-');
  // Nobody reads the reply, so it does not matter that it cannot be converted to protobuf.
  await tell('successful', 'Do');
});

it('callers get the reason of an error, and whether they can call again', async () => {
  for (const dialect of [dialects.csharp, dialects.go]) {
    const { grain } = dialect;
    const request = async (reason: string) => grain.errorReply({ reason, message: 'no tea left', metadata: {} });
    const membership = { name: 'm', typeProblem: () => undefined, kinds: onlyK, dialect, cluster: { joined: true, request } };
    const schemas = { current: Schemas.load([]) };
    const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
    const memberships = [membership as unknown as Membership];
    const clusters = callerOf(memberships, schemas, new Transcoder(schemas), limits);
    for (const [reason, retryable] of [
      ['SOLD_OUT', false],
      ['STATE_CONFLICT', true],
    ] as const) {
      const form = 'application/protobuf';
      const call = { kind: 'K', identity: reason, method: '-', messageType: 'google.protobuf.Empty', body: new Uint8Array(0) };
      const error = await clusters.call({ ...call, contentType: form, accept: form, headers: {} }).catch((thrown: unknown) => thrown);
      const message = `${reason}: no tea left`;
      assert.deepEqual(errorResponse(error).body, { code: 'GRAIN_FAILED', message, retryable, outcome: 'unknown', reason });
    }
  }
});

it('accepts a number for text if a route has built the body', async () => {
  const proto = `syntax = "proto3"; import "google/protobuf/wrappers.proto";
    service K { rpc Do (google.protobuf.StringValue) returns (google.protobuf.StringValue); }`;
  const schemas = { current: withFolder({ 'k.proto': proto }, (folder) => Schemas.load([folder])) };
  const sent: string[] = [];
  const reply = (message: EncodedMessage) => {
    sent.push(Buffer.from(message.data).toString('latin1'));
    return Promise.resolve(new EncodedMessage('google.protobuf.StringValue', new Uint8Array(0)));
  };
  const root = { requestAsync: (_: unknown, message: EncodedMessage) => reply(message) };
  const request = (_: string, __: string, message: EncodedMessage) => reply(message);
  const cluster = { joined: true, request, root };
  const membership = { name: 'm', typeProblem: () => undefined, kinds: onlyK, dialect: dialects.csharp, cluster } as unknown as Membership;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 60_000 } as LimitsConfig;
  const clusters = callerOf([membership], schemas, new Transcoder(schemas), limits);
  const form = 'application/json';
  const base = {
    messageType: 'google.protobuf.StringValue',
    body: Buffer.from('12.50'),
    contentType: form,
    accept: form,
    headers: {},
  } as const;
  for (const target of [
    { kind: 'K', identity: 'i', method: 'Do' },
    { kind: 'K', identity: 'i', method: '-' },
    { actor: { membership: 'm', address: 'h:1', id: 'a' } },
  ]) {
    await clusters.call({ ...base, ...target, isFromTemplate: true });
    assert.ok(sent.pop()?.includes('12.50'));
    await assert.rejects(clusters.call({ ...base, ...target }), { code: 'BAD_REQUEST', textForCaller: /expected string, got 12\.5$/ });
  }
});

it('does not keep the body in memory while it waits for the reply', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const waiting: ((answer: unknown) => void)[] = [];
  const cluster = { joined: true, request: () => new Promise((resolve) => waiting.push(resolve)) };
  const membership = {
    name: 'm',
    typeProblem: () => undefined,
    kinds: onlyK,
    dialect: { grain: {} },
    cluster,
  } as unknown as Membership;
  const transcoder = { toProtobuf: () => new Uint8Array(0) } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 2000 } as LimitsConfig;
  const clusters = callerOf([membership], { current: {} } as unknown as LiveSchemas, transcoder, limits);
  const form = 'application/json';
  const base = { kind: 'K', identity: 'i', method: '-', messageType: 'k.In', contentType: form, accept: form, headers: {} } as const;
  const ask = (how: 'call' | 'tell') => {
    const body = new Uint8Array(1000);
    void clusters[how]({ ...base, body });
    return new WeakRef(body);
  };
  const bodies = [ask('call'), ask('tell')];
  await eventually(() => {
    collect();
    assert.deepEqual(
      bodies.map((body) => body.deref()?.length),
      [undefined, undefined],
    );
  });
  assert.equal(waiting.length, 2);
});

it('shortens deadlines above limits.maxTimeout for all kinds of calls', async () => {
  const deadlines: (number | undefined)[] = [];
  const answer = (timeoutMs: number | undefined): never => {
    deadlines.push(timeoutMs);
    throw new ProtogateError('TIMEOUT', 'no answer');
  };
  const cluster = {
    joined: true,
    request: async (_identity: string, _kind: string, _message: unknown, options: { timeoutMs: number }) => answer(options.timeoutMs),
    pubSub: { publish: async (_topic: string, _message: unknown, options: { timeoutMs: number }) => answer(options.timeoutMs) },
    root: { requestAsync: async (_pid: unknown, _message: unknown, options: { timeoutMs: number }) => answer(options.timeoutMs) },
  };
  const membership = {
    name: 'm',
    typeProblem: () => undefined,
    repliesFor: () => false,
    kinds: onlyK,
    dialect: { grain: {} },
    cluster,
  } as unknown as Membership;
  const transcoder = { toProtobuf: () => new Uint8Array(0) } as unknown as Transcoder;
  const limits = { maxPayload: 1000, requestTimeout: 1000, maxTimeout: 2000 } as LimitsConfig;
  const clusters = callerOf([membership], { current: {} } as unknown as LiveSchemas, transcoder, limits);
  const form = 'application/json';
  const base = { messageType: 'k.In', body: new Uint8Array(2), contentType: form, accept: form, headers: {} } as const;
  for (const target of [
    { kind: 'K', identity: 'i', method: '-' },
    { topic: 't' },
    { actor: { membership: 'm', address: 'h:1', id: 'a' } },
  ]) {
    await assert.rejects(clusters.call({ ...base, ...target, timeoutMs: 3_600_000 }), { code: 'TIMEOUT', message: /limits\.maxTimeout/ });
    await assert.rejects(clusters.call({ ...base, ...target, timeoutMs: 2000 }), { code: 'TIMEOUT', message: 'no answer' });
    await assert.rejects(clusters.call({ ...base, ...target }), { code: 'TIMEOUT', message: /^no answer; .*limits\.requestTimeout$/ });
  }
  assert.deepEqual(deadlines, [2000, 2000, 1000, 2000, 2000, 1000, 2000, 2000, 1000]);
});

it('logs the bug when the last attempt of a stream message fails because of it', async (t) => {
  const rig = await StreamRig.start();
  t.after(() => rig.stop());
  const clusters = new StreamClient(() => {
    throw new TypeError('an internal secret');
  });
  const { ingestion } = await rig.open({ clusters, deadLetter: 'ORDERS_DLQ', maxDeliver: 1 });
  await rig.publish('a', '1');
  await eventually(() => assert.equal(ingestion.counts().deadLettered, 1), { timeoutMs: 60_000 });
  const line = rig.logger.lines.find(({ fields }) => fields['code'] === 'INTERNAL');
  assert.equal(line?.message, `a message cannot be handled (${NEUTRAL}) and is stored in ORDERS_DLQ`);
  const err = line?.fields['err'];
  assert.ok(err instanceof Error && err.cause instanceof TypeError);
});

it('puts large requests and large replies into the same queue, which handles each in its own turn of the event loop', async (t) => {
  const memberships = [staticMembership(['127.0.0.1:1'])];
  const gateway = await startInProcess(t, { memberships, http: {}, host: 'test/gateway/echo-module.ts' });
  const next = t.mock.method(Turns.prototype, 'next');
  const headers = { 'content-type': 'application/json', 'grain-type': 'hello.HelloRequest' };
  const body = JSON.stringify({ name: 'x'.repeat(LARGE_BODY_BYTES + 1) });
  const answer = await fetch(`http://${gateway.addresses.http}/v1/grains/Echo/Roger/-`, { method: 'POST', headers, body });
  assert.equal(await answer.text(), body);
  const [request, reply, ...others] = next.mock.calls;
  assert.ok(request !== undefined && reply !== undefined && others.length === 0);
  assert.equal(request.this, reply.this);
});
