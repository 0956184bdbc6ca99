import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { after, afterEach, before, beforeEach, describe, it, test } from 'node:test';
import { type NatsConnection as Client, connect, headers, type Msg, type MsgHdrs } from 'nats';
import { Registry } from 'prom-client';
import { API_ERRORS } from '../../../src/common/errors.ts';
import { within } from '../../../src/common/waiting.ts';
import type { GrainReply } from '../../../src/gateway/api/cluster-client.ts';
import { NatsConnection } from '../../../src/gateway/nats/client/connection.ts';
import type { Message } from '../../../src/gateway/nats/client/message.ts';
import { formatSubject } from '../../../src/gateway/nats/subject.ts';
import { kindEndpoints } from '../../../src/gateway/nats-api/endpoints.ts';
import type { RequestBridge, RequestBridgeOptions } from '../../../src/gateway/nats-api/request-bridge.ts';
import { MicroService } from '../../../src/gateway/nats-api/service.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { NatsServer } from '../../../src/kit/testkit/nats-server.ts';
import { GrainError } from '../../../src/member/cluster/index.ts';
import { resolveIn } from '../kinds.ts';
import { capacityOf, countsOf, type Echo, EchoClient, grainBridge, recordingLogger } from './echo-client.ts';

const empty = new Uint8Array();

function withHeaders(entries: Readonly<Record<string, string>>): MsgHdrs {
  const made = headers();
  for (const [name, value] of Object.entries(entries)) made.append(name, value);
  return made;
}

describe('the NATS API', () => {
  let server: NatsServer;
  let client: Client;
  let connection: NatsConnection;
  let clusters: EchoClient;
  let bridge: RequestBridge;
  let logger: ReturnType<typeof recordingLogger>;
  const opened: NatsConnection[] = [];

  before(async () => {
    server = await NatsServer.start();
  });
  after(() => server.stop());

  async function openBridge(options: Partial<RequestBridgeOptions> & { maxInFlight?: number } = {}): Promise<RequestBridge> {
    const own = new NatsConnection({ url: server.url, name: 'bridge', logger });
    opened.push(own);
    await own.ready();
    const made = grainBridge({ connection: own, clusters, logger, ...options });
    made.start();
    await own.flush();
    connection = own;
    return made;
  }

  beforeEach(async () => {
    logger = recordingLogger();
    clusters = new EchoClient();
    bridge = await openBridge();
    client = await connect({ servers: server.url });
  });
  afterEach(async () => {
    await client.close();
    await Promise.all(opened.splice(0).map((own) => own.close()));
  });

  const ask = (subject: string, body: string | Uint8Array = empty, given?: Readonly<Record<string, string>>): Promise<Msg> =>
    client.request(subject, body, { timeout: 10_000, ...(given ? { headers: withHeaders(given) } : {}) });
  const echoOf = async (...args: Parameters<typeof ask>): Promise<Echo> => {
    const answer = await ask(...args);
    assert.equal(answer.headers?.get('Grain-Error') ?? '', '', answer.string());
    return answer.json<Echo>();
  };
  /** Asserts that the reply is a complete error, and returns its text. */
  function errorOf(answer: Msg, code: keyof typeof API_ERRORS): string {
    const body = answer.json<{ code: string; message: string; retryable: boolean }>();
    assert.deepEqual(
      [answer.headers?.get('Grain-Error'), answer.headers?.get('Nats-Service-Error-Code'), answer.headers?.get('Content-Type')],
      [code, String(API_ERRORS[code].number), 'application/json'],
      body.message,
    );
    assert.equal(answer.headers?.get('Nats-Service-Error'), body.message);
    assert.deepEqual([body.code, body.retryable], [code, API_ERRORS[code].retryable]);
    return body.message;
  }

  it('forwards a call, and replies without headers to a request without headers', async () => {
    const answer = await ask('grain.hello%2EHello.Roger.Echo', '{"name":"x"}');
    assert.equal(answer.headers, undefined);
    assert.deepEqual(answer.json(), {
      kind: 'hello.Hello',
      identity: 'Roger',
      method: 'Echo',
      contentType: 'application/json',
      accept: 'application/json',
      headers: {},
      text: '{"name":"x"}',
    });
  });

  it('reads every header, case-insensitively', async () => {
    const trace = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    const answer = await ask('grain.K._.-', 'b', {
      'Grain-Membership': 'dotnet',
      'grain-identity': 'any text: ✓ .*> %41',
      'GRAIN-TYPE': 'hello.HelloRequest',
      'Grain-Timeout': '2s',
      'content-type': 'Application/MsgPack; charset=binary',
      Accept: 'text/html, application/protobuf;q=0.9, */*',
      TraceParent: trace,
      'X-User': 'u',
      'x-tenant': 't',
      Authorization: 'secret',
    });
    assert.deepEqual(answer.json(), {
      kind: 'K',
      identity: 'any text: ✓ .*> %41',
      method: '-',
      membership: 'dotnet',
      messageType: 'hello.HelloRequest',
      timeoutMs: 2000,
      contentType: 'application/msgpack',
      accept: 'application/protobuf',
      headers: { traceparent: trace, 'X-User': 'u', 'X-Tenant': 't' },
      text: 'b',
    });
    const given = answer.headers as MsgHdrs;
    assert.deepEqual(
      [given.get('Content-Type'), given.get('Grain-Type'), given.get('traceparent')],
      ['application/protobuf', 'test.Echo', trace],
    );
    assert.equal(
      (await echoOf('grain.K.i.Echo', '', { 'Content-Type': 'application/x-protobuf', Accept: '*/*' })).accept,
      'application/protobuf',
    );
    for (const [text, ms] of [
      ['300ms', 300],
      ['1.5s', 1500],
      ['250', 250],
      ['1m', 60_000],
    ] as const) {
      assert.equal((await echoOf('grain.K.i.Echo', '', { 'Grain-Timeout': text })).timeoutMs, ms);
    }
  });

  it('forwards identities with special characters', async () => {
    const identities = Array.from({ length: 128 }, (_, code) => `a${String.fromCharCode(code)}b`);
    identities.push(
      'ä ö',
      'дом',
      '家',
      '\u{1F600}',
      '%',
      '%%',
      '%2E',
      '. .',
      '...',
      '*',
      '>',
      ' ',
      '\u00a0',
      '\u2028',
      '\u{FFFD}',
      'a/b?c=d&e#f',
      '__proto__',
    );
    for (const identity of identities) {
      const echo = await echoOf(formatSubject('grain', { kind: 'K', identity, method: 'Echo' }));
      assert.equal(echo.identity, identity, JSON.stringify(identity));
    }
  });

  it('replies with the correct number for each error code', async () => {
    for (const code of Object.keys(API_ERRORS) as (keyof typeof API_ERRORS)[]) {
      assert.equal(errorOf(await ask('grain.K.i.Fail', `${code}|no "${code}"`), code), `no "${code}"`);
    }
    assert.match(errorOf(await ask('grain.K.i.Fail', 'NONE|inside'), 'INTERNAL'), /internal error/);
  });

  it('replies with the reason of an error that the actor returned', async () => {
    clusters.call = async () => {
      throw new GrainError('SOLD_OUT', 'SOLD_OUT: no tea left');
    };
    const { code, message, reason } = (await ask('grain.K.i.Buy')).json<Readonly<Record<string, string>>>();
    assert.deepEqual([code, message, reason], ['GRAIN_FAILED', 'SOLD_OUT: no tea left', 'SOLD_OUT']);
  });

  it('replies to a JetStream publisher with an error that its library recognizes', async () => {
    for (const [code, { number }] of Object.entries(API_ERRORS)) {
      await assert.rejects(client.jetstream().publish('grain.K.i.Fail', `${code}|not stored`), {
        api_error: { code: number, err_code: 0, description: 'not stored' },
      });
    }
  });

  it('makes error texts safe for a header', async () => {
    const sent = 'BAD_REQUEST|first\r\nGrain-Error: FORGED\r\n\r\nsecond\u2028\u0000 ü';
    assert.equal(errorOf(await ask('grain.K.i.Fail', sent), 'BAD_REQUEST'), 'first Grain-Error: FORGED second ü');
    const long = errorOf(await ask('grain.K.i.Fail', `BAD_REQUEST|${'x'.repeat(100_000)}`), 'BAD_REQUEST');
    assert.equal(long.length, 1001);
  });

  it('names the part of a request that is invalid', async () => {
    const bad = async (subject: string, given?: Readonly<Record<string, string>>): Promise<string> =>
      errorOf(await ask(subject, '', given), 'BAD_REQUEST');
    assert.match(await bad('grain.K.i'), /subject grain\.K\.i is not grain\.<kind>\.<identity>\.<method>/);
    assert.match(await bad('grain.K.%zz.M'), /write a percent sign as %25/);
    assert.match(
      await bad('grain.K.i.M', { 'Content-Type': 'text/plain' }),
      /Content-Type: "text\/plain" is not supported; use application\/json/,
    );
    assert.match(await bad('grain.K.i.M', { Accept: 'text/html' }), /Accept: "text\/html"/);
    // Names that every JavaScript object has as properties.
    assert.match(await bad('grain.K.i.M', { 'Content-Type': 'constructor' }), /Content-Type: "constructor" is not supported/);
    assert.match(await bad('grain.K.i.M', { Accept: 'toString' }), /Accept: "toString" is not supported/);
    for (const text of ['soon', '0', '-1', '1d', '9999999999'])
      assert.match(await bad('grain.K.i.M', { 'Grain-Timeout': text }), /Grain-Timeout/);
    assert.match(await bad('grain.K._.M', { 'Grain-Identity': '' }), /Grain-Identity is empty/);
    assert.match(await bad('grain.K.i.M', { 'Grain-Identity': 'j' }), /the identity in the subject or path must be _, not i/);
    assert.match(await bad('grain.K.i.-'), /Grain-Type/);
    const trace = { traceparent: 't', 'Content-Type': 'x/y' };
    assert.equal((await ask('grain.K.i.M', '', trace)).headers?.get('Grain-Error'), 'BAD_REQUEST');
    assert.equal(clusters.calls.length, 0);
  });

  it('delivers a plain publish without a reply, and continues after a failure', async () => {
    client.publish('grain.K.i.Echo', 'one');
    client.publish('grain.K.i.Fail', 'UNREACHABLE');
    client.publish('grain.K.i.Crash');
    client.publish('grain.nonsense');
    client.publish('grain.K.i.Echo', 'two');
    await eventually(() => assert.equal(clusters.tells.length, 4));
    assert.equal((await echoOf('grain.K.i.Echo')).identity, 'i');
    assert.deepEqual(countsOf(bridge), { requests: 6, errors: 3, inFlight: 0, droppedReplies: 0 });
    assert.deepEqual(
      clusters.tells.map(({ body }) => Buffer.from(body).toString()),
      ['one', 'UNREACHABLE', '', 'two'],
    );
  });

  it('sends the replies of one turn of the event loop in one write', async (t) => {
    await connection.close();
    const held: ((reply: GrainReply) => void)[] = [];
    const call = () => new Promise<GrainReply>((resolve) => held.push(resolve));
    const heldBack = { call, tell: async () => {}, resolve: resolveIn.bind(undefined, ['K']) };
    bridge = await openBridge({ clusters: heldBack });
    const texts: string[] = [];
    client.subscribe('answers', { callback: (_, message) => texts.push(message.string()) });
    for (let i = 0; i < 10; i++) client.publish('grain.K.i.Echo', '', { reply: 'answers' });
    await eventually(() => assert.equal(held.length, 10));
    const written: string[] = [];
    const { write } = Socket.prototype;
    t.mock.method(Socket.prototype, 'write', function (this: Socket, ...given: Parameters<Socket['write']>) {
      const frame = Buffer.from(given[0] as Uint8Array).toString('latin1');
      if (frame.startsWith('PUB answers ')) written.push(frame);
      return write.apply(this, given);
    });
    for (const [i, answer] of held.entries()) {
      answer({ contentType: 'application/json', messageType: 'test.Echo', body: Buffer.from(String(i)) });
      // Wait until the microtasks of this reply have run. The NATS library alone would write now, but the turn of the event loop goes on.
      await new Promise<void>((resolve) => process.nextTick(resolve));
    }
    assert.deepEqual([written.length, countsOf(bridge).inFlight], [0, 10]);
    await eventually(() => assert.equal(texts.length, 10));
    assert.deepEqual(texts, ['0', '1', '2', '3', '4', '5', '6', '7', '8', '9']);
    assert.equal(written.length, 1, written.join('|'));
    assert.equal(countsOf(bridge).inFlight, 0);
  });

  it('counts messages without a reply subject, and only logs their failures', async () => {
    const registry = new Registry();
    await connection.close();
    bridge = await openBridge({ metrics: new CallMetrics(registry), maxInFlight: 1, maxPayloadBytes: 100 });
    const answers: string[] = [];
    const sent: [string, string][] = [
      ['grain.K.i.Echo', 'fine'],
      ['grain.K.i.Fail', 'DENIED|not you'],
      ['grain.K.i.Crash', ''],
      ['grain.nonsense', ''],
      ['grain.K.i.Echo', 'x'.repeat(101)],
      ['grain.K.i.Hold', ''],
      ['grain.K.i.Echo', 'one too many'],
    ];
    const ours = new Set(sent.map(([subject]) => subject));
    client.subscribe('>', { callback: (_, { subject }) => ours.has(subject) || answers.push(subject) });
    for (const [i, [subject, body]] of sent.entries()) {
      client.publish(subject, body);
      await eventually(() => assert.equal(countsOf(bridge).requests, i + 1));
      await eventually(() => assert.equal(countsOf(bridge).inFlight, i < 5 ? 0 : 1));
    }
    clusters.release();
    await eventually(() => assert.deepEqual(countsOf(bridge), { requests: 7, errors: 5, inFlight: 0, droppedReplies: 0 }));
    assert.deepEqual([clusters.tells.length, clusters.calls.length], [4, 0]);
    await connection.flush();
    await client.flush();
    assert.deepEqual([answers, connection.dropped], [[], 0]);
    const lines = logger.lines.filter(({ level }) => level === 'warn' || level === 'error');
    assert.deepEqual(
      lines.map(({ level, fields, message }) => [level, fields['code'], message]),
      [
        ['warn', 'DENIED', 'a message over NATS was lost: not you'],
        ['error', 'INTERNAL', 'a call over NATS failed with an internal error'],
        ['warn', 'BAD_REQUEST', lines[2]?.message],
        ['warn', 'TOO_LARGE', 'a message over NATS was lost: the body has 101 bytes, the limit is 100 (limits.maxPayload)'],
        ['warn', 'SHED', lines[4]?.message],
      ],
    );
    assert.match(String(lines[1]?.fields['err']), /an internal secret/);
    const { requests, errors } = countsOf(bridge);
    assert.deepEqual([requests, errors], [7, 5]);
    const text = await registry.metrics();
    for (const [code, count] of Object.entries({ OK: 2, DENIED: 1, INTERNAL: 1, BAD_REQUEST: 1, TOO_LARGE: 1, SHED: 1 })) {
      const counted = text
        .split('\n')
        .filter((line) => line.startsWith('protogate_request_duration_seconds_count{') && line.includes(`code="${code}"`));
      assert.equal(
        counted.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0),
        count,
        code,
      );
    }
  });

  it('replies INTERNAL to an unexpected error, logs it once and does not reveal its text', async () => {
    for (const method of ['Crash', 'Throw', 'Crash']) {
      assert.doesNotMatch(errorOf(await ask(`grain.K.i.${method}`), 'INTERNAL'), /secret/);
    }
    const lines = logger.lines.filter(({ level }) => level === 'error');
    assert.equal(lines.length, 1);
    assert.match(String(lines[0]?.fields['err']), /an internal secret/);
  });

  it('logs each error code once per interval, with the number of suppressed lines', async () => {
    let nowMs = 0;
    await connection.close();
    bridge = await openBridge({ now: () => nowMs });
    for (let i = 0; i < 50; i++) await ask('grain.K.i.Fail', 'TIMEOUT');
    await ask('grain.K.i.Fail', 'DENIED');
    nowMs = 10_000;
    await ask('grain.K.i.Fail', 'TIMEOUT');
    const warnings = logger.lines.filter(({ level }) => level === 'warn').map(({ fields }) => [fields['code'], fields['suppressed']]);
    assert.deepEqual(warnings, [
      ['TIMEOUT', 0],
      ['DENIED', 0],
      ['TIMEOUT', 49],
    ]);
  });

  it('logs and counts lost messages separately, whatever errors other callers get', async () => {
    const registry = new Registry();
    clusters.hosted = ['shop.Order', 'shop.Stock'].map((kind) => ({ kind, membership: 'm', members: [], offeredIn: [], methods: [] }));
    await connection.close();
    bridge = await openBridge({ metrics: new CallMetrics(registry), now: () => 0 });
    await ask('grain.Order.a.Fail', 'BAD_REQUEST|known to the caller');
    client.publish('grain.Order.a.Fail', 'BAD_REQUEST|unknown field');
    client.publish('grain.Stock.a.Fail', 'BAD_REQUEST|unknown field');
    client.publish('grain.Stock.b.Fail', 'BAD_REQUEST|unknown field');
    await eventually(() => assert.equal(countsOf(bridge).errors, 4));
    assert.deepEqual(
      logger.lines.filter(({ level }) => level === 'warn').map(({ fields, message }) => `${fields['subject']}: ${message}`),
      [
        'grain.Order.a.Fail: a call over NATS failed: known to the caller',
        'grain.Order.a.Fail: a message over NATS was lost: unknown field',
        'grain.Stock.a.Fail: a message over NATS was lost: unknown field',
      ],
    );
    const text = await registry.metrics();
    assert.deepEqual(text.match(/^protogate_lost_messages_total\{.*/gm), [
      'protogate_lost_messages_total{kind="Order",code="BAD_REQUEST"} 1',
      'protogate_lost_messages_total{kind="Stock",code="BAD_REQUEST"} 2',
    ]);
  });

  it('rejects bodies above the limit of the gateway or the server', async () => {
    await connection.close();
    bridge = await openBridge({ maxPayloadBytes: 1000 });
    assert.equal((await echoOf('grain.K.i.Echo', 'x'.repeat(1000))).text.length, 1000);
    assert.match(errorOf(await ask('grain.K.i.Echo', 'x'.repeat(1001)), 'TOO_LARGE'), /1001 bytes, the limit is 1000/);
    assert.match(errorOf(await ask('grain.K.i.Grow', '1048577'), 'TOO_LARGE'), /reply has 1048577 bytes/);
    assert.equal((await ask('grain.K.i.Grow', '1048576')).data.length, 1048576);
    // With headers, the same reply exceeds the limit.
    assert.match(errorOf(await ask('grain.K.i.Grow', '1048576', { 'X-A': 'b' }), 'TOO_LARGE'), /reply has 1048576 bytes/);
  });

  it('counts the headers towards the limits', async () => {
    await connection.close();
    bridge = await openBridge({ maxPayloadBytes: 10_000, capacity: capacityOf(4096, 100_000) });
    const hold = (i: number, bytes: number) => ask(`grain.K.${i}.Hold`, '', { 'X-A': 'x'.repeat(bytes) });
    assert.match(errorOf(await hold(0, 10_000), 'TOO_LARGE'), /the limit is 10000/);
    const replies = Array.from({ length: 20 }, (_, i) => hold(i, 9000));
    // A request that arrives after `release` would be held forever.
    await eventually(() => assert.equal(countsOf(bridge).requests, 21));
    await eventually(() => countsOf(bridge).errors > 5);
    assert.ok(clusters.calls.length < 12);
    clusters.release();
    await Promise.all(replies);
  });

  it('immediately rejects requests above the in-flight limit, and accepts requests again afterwards', async () => {
    await connection.close();
    // One actor can use two thirds of the limit.
    bridge = await openBridge({ maxInFlight: 14 });
    const slow = Array.from({ length: 10 }, () => ask('grain.K.i.Hold', 'held'));
    const shed = await Promise.all(Array.from({ length: 20 }, () => ask('grain.K.i.Echo')));
    for (const answer of shed) errorOf(answer, 'SHED');
    clusters.release();
    for (const answer of await Promise.all(slow)) assert.equal(answer.json<Echo>().text, 'held');
    assert.equal((await echoOf('grain.K.i.Echo')).kind, 'K');
  });

  it('applies the in-flight limit to a kind, not to each of its names', async () => {
    await connection.close();
    bridge = await openBridge({ maxInFlight: 10 });
    clusters.hosted = [{ kind: 'shop.Order', membership: 'm', members: [], offeredIn: [], methods: [] }];
    const held = Array.from({ length: 8 }, (_, i) => ask(`grain.Order.${i}.Hold`));
    await eventually(() => assert.equal(countsOf(bridge).inFlight, 8));
    assert.match(errorOf(await ask('grain.shop%2EOrder.x.Echo'), 'SHED'), /8 of them for shop\.Order/);
    assert.equal((await echoOf('grain.Cart.x.Echo')).kind, 'Cart');
    clusters.release();
    await Promise.all(held);
  });

  it('forwards the deadline: a slow actor causes TIMEOUT', async () => {
    assert.match(errorOf(await ask('grain.K.i.Wait', '60000', { 'Grain-Timeout': '100ms' }), 'TIMEOUT'), /within 100 ms/);
  });

  it('matches the replies of 1,000 concurrent requests', async () => {
    const texts = Array.from({ length: 1000 }, (_, i) => `request ${i}`);
    const answers = await Promise.all(texts.map((text, i) => echoOf(`grain.K.id-${i}.Echo`, text)));
    assert.deepEqual(
      answers.map(({ text, identity }) => `${identity} ${text}`),
      texts.map((text, i) => `id-${i} ${text}`),
    );
    assert.deepEqual(countsOf(bridge), { requests: 1000, errors: 0, inFlight: 0, droppedReplies: 0 });
  });

  it('shares the requests among the bridges of one queue group, with one reply each', async () => {
    const second = await openBridge();
    const inbox = 'answers.here';
    let answers = 0;
    client.subscribe(inbox, { callback: () => answers++ });
    for (let i = 0; i < 500; i++) client.publish('grain.K.i.Echo', `${i}`, { reply: inbox });
    await eventually(() => answers >= 500);
    const last = await ask('grain.K.i.Echo');
    assert.ok(last);
    assert.equal(answers, 500);
    assert.equal(countsOf(bridge).requests + countsOf(second).requests, 501);
    assert.ok(countsOf(bridge).requests > 0 && countsOf(second).requests > 0);
  });

  it('drains: accepts no new requests, and replies to those in flight', async () => {
    const slow = Array.from({ length: 5 }, () => ask('grain.K.i.Hold', 'held'));
    await eventually(() => assert.equal(countsOf(bridge).inFlight, 5));
    const drained = bridge.drain();
    assert.deepEqual(bridge.status(), { ready: false, detail: 'draining, 5 calls in flight' });
    await eventually(() => assert.rejects(ask('grain.K.i.Echo'), { code: '503' }));
    assert.equal(
      await within(
        drained.then(() => 'drained'),
        100,
      ),
      undefined,
      'waits for the calls',
    );
    clusters.release();
    await drained;
    assert.equal(countsOf(bridge).inFlight, 0);
    await connection.close();
    for (const answer of await Promise.all(slow)) assert.equal(answer.json<Echo>().text, 'held');
  });

  it('stops waiting in drain when the signal is aborted', async () => {
    const slow = ask('grain.K.i.Hold', 'held');
    await eventually(() => assert.equal(countsOf(bridge).inFlight, 1));
    await bridge.drain(AbortSignal.timeout(50));
    assert.equal(countsOf(bridge).inFlight, 1);
    clusters.release();
    assert.equal((await slow).json<Echo>().text, 'held');
  });

  it('measures calls by kind and outcome', async () => {
    clusters.hosted = [{ kind: 'K', membership: 'm', members: [], offeredIn: [], methods: [] }];
    const registry = new Registry();
    await connection.close();
    bridge = await openBridge({ metrics: new CallMetrics(registry) });
    await echoOf('grain.K.i.Echo');
    await ask('grain.K.i.Fail', 'DENIED');
    await ask('grain.Other.i.Echo');
    await ask('grain.nonsense');
    const text = await registry.metrics();
    for (const labels of [
      'kind="K",code="OK"',
      'kind="K",code="DENIED"',
      'kind="unknown",code="OK"',
      'kind="unknown",code="BAD_REQUEST"',
    ]) {
      assert.ok(text.includes(`protogate_request_duration_seconds_count{door="nats",${labels}} 1`), labels);
    }
    assert.match(text, /protogate_requests_in_flight\{door="nats"\} 0/);
  });

  it('shows the calls to viewers, also those that cannot be read', async () => {
    const metrics = new CallMetrics(new Registry());
    await connection.close();
    bridge = await openBridge({ metrics });
    await ask('grain.K.unseen.Echo');
    const seen: unknown[] = [];
    const close = metrics.tap.open(({ at, ms, ...call }) => void seen.push(call));
    await ask('grain.K.i.Echo', 'x'.repeat(2000));
    await ask('grain.nonsense');
    close();
    await ask('grain.K.unseen.Echo');
    const names = { subject: 'grain.K.i.Echo', kind: 'K', identity: 'i', method: 'Echo' };
    assert.deepEqual(seen, [
      { from: 'nats', code: 'OK', ...names, body: `${'x'.repeat(1024)}…` },
      { from: 'nats', code: 'BAD_REQUEST', subject: 'grain.nonsense' },
    ]);
  });

  it('appears as the micro service protogate, with correct statistics', async () => {
    const service = new MicroService({
      connection,
      id: 'one',
      version: '1.2.3',
      description: 'd',
      endpoints: () => kindEndpoints([], bridge.calls, 'grain', 'protogate'),
    });
    await connection.flush();
    // A timer can fire a little early.
    await echoOf('grain.K.i.Wait', '210');
    await ask('grain.K.i.Fail', 'DENIED|not you');
    const micro = client.services.client();
    const all = async <T>(found: AsyncIterable<T>): Promise<T[]> => {
      const items: T[] = [];
      for await (const item of found) items.push(item);
      return items;
    };
    const identity = { name: 'protogate', id: 'one', version: '1.2.3', metadata: {} };
    assert.deepEqual(await all(await micro.ping()), [{ type: 'io.nats.micro.v1.ping_response', ...identity }]);
    const [info] = await all(await micro.info('protogate'));
    assert.deepEqual(info, {
      type: 'io.nats.micro.v1.info_response',
      ...identity,
      description: 'd',
      endpoints: [{ name: 'grains', subject: 'grain.>', queue_group: 'protogate', metadata: {} }],
    });
    const [stats] = await all(await micro.stats('protogate', 'one'));
    const [endpoint] = stats?.endpoints ?? [];
    assert.deepEqual([endpoint?.num_requests, endpoint?.num_errors, endpoint?.last_error], [2, 1, 'DENIED: not you']);
    assert.ok((endpoint?.processing_time ?? 0) >= 200e6, 'the time until the reply, not until the handler returned');
    assert.ok(Math.abs((endpoint?.average_processing_time ?? 0) - (endpoint?.processing_time ?? 0) / 2) <= 1);
    assert.ok(Date.parse(String(stats?.started)) <= Date.now());
    await service.stop();
    await eventually(() => assert.rejects(client.request('$SRV.PING.protogate'), { code: '503' }));
  });
});

test('a client that sends more calls than the gateway can read gets SHED for the surplus', async () => {
  const codes = new Map<string, number>();
  let receive = (_message: Message): void => {};
  const connection = {
    subscribe(_subject: string, handler: typeof receive) {
      receive = handler;
      return async () => {};
    },
    publish(_subject: string, _body: Uint8Array, replied?: MsgHdrs) {
      const code = replied?.get('Grain-Error') || 'OK';
      codes.set(code, (codes.get(code) ?? 0) + 1);
      return 'sent';
    },
    flush: async () => {},
  } as unknown as NatsConnection;
  const [logger, registry] = [recordingLogger(), new Registry()];
  const metrics = new CallMetrics(registry);
  const bridge = grainBridge({ connection, clusters: new EchoClient(), logger, metrics, maxInFlight: 100_000 });
  bridge.start();
  for (let i = 0; i < 10_000; i++) receive({ subject: 'grain.Echo.a.Say', reply: '_INBOX.a', data: empty });
  receive({ subject: 'grain.Echo.a.Say', data: empty });
  assert.deepEqual([...codes], [['SHED', 10_000 - 32 - 8192]]);
  assert.deepEqual(
    logger.lines.map(({ message }) => message.replace(/:.*/, '')),
    ['rejected calls over NATS', 'a message over NATS was lost'],
  );
  assert.match(await registry.metrics(), /^protogate_lost_messages_total\{kind="unknown",code="SHED"\} 1$/m);
  await bridge.drain();
  assert.equal(codes.get('OK'), 32 + 8192);
});

test('the lost messages of one route do not suppress the log lines of another', async () => {
  const logger = recordingLogger();
  for (const subject of ['a', 'b']) {
    const subscribe = (_: string, receive: (message: Message) => void) => receive({ subject, data: empty });
    grainBridge({ connection: { subscribe } as unknown as NatsConnection, clusters: new EchoClient(), logger, subject }).start();
  }
  await eventually(() =>
    assert.deepEqual(
      logger.lines.map(({ fields }) => fields['subject']),
      ['a', 'b'],
    ),
  );
});
