import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { type NatsConnection as Client, connect, headers, type Msg } from 'nats';
import { CallLimit } from '../../../src/gateway/calls/call-limit.ts';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { Access } from '../../../src/gateway/clusters/access.ts';
import type { AccessConfig, RouteConfig } from '../../../src/gateway/config/index.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { RequestBridge } from '../../../src/gateway/nats-api/request-bridge.ts';
import { compileRoute } from '../../../src/gateway/routes/index.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { NatsServer } from '../../../src/kit/testkit/nats-server.ts';
import { capacityOf, countsOf, type Echo, EchoClient, recordingLogger } from './echo-client.ts';

describe('routes over NATS', () => {
  let server: NatsServer;
  let client: Client;
  let clusters: EchoClient;
  const opened: NatsConnection[] = [];

  before(async () => {
    server = await NatsServer.start();
    client = await connect({ servers: server.url });
  });
  after(async () => {
    await client.close();
    await server.stop();
  });
  afterEach(async () => {
    await Promise.all(opened.splice(0).map((connection) => connection.close()));
  });

  async function open(config: RouteConfig, rules: readonly AccessConfig[] = []): Promise<RequestBridge> {
    const connection = new NatsConnection({ url: server.url, name: 'route', logger: recordingLogger() });
    opened.push(connection);
    await connection.ready();
    clusters = new EchoClient();
    const { pattern, callOf, contentType } = compileRoute(config);
    const access = new Access(rules, clusters);
    const { inFlight = 1000, rate } = config;
    const bridge = new RequestBridge({
      connection,
      clusters,
      subject: pattern.text,
      callOf,
      contentType,
      capacity: capacityOf(),
      limit: new CallLimit({ maxInFlight: inFlight, setting: 'inFlight of the route', ...(rate && { rate }) }),
      turns: new Turns(),
      admit: access.admitNats.bind(access),
      logger: recordingLogger(),
    });
    bridge.start();
    await connection.flush();
    return bridge;
  }

  async function ask(subject: string, body = '', given: Readonly<Record<string, string>> = {}): Promise<Msg> {
    const made = headers();
    for (const [name, value] of Object.entries(given)) made.append(name, value);
    return client.request(subject, body, { timeout: 20_000, ...(Object.keys(given).length > 0 && { headers: made }) });
  }
  const codeOf = (answer: Msg) => answer.headers?.get('Grain-Error') ?? 'OK';

  it('build the call from the subject, the body and headers', async () => {
    await open({ subject: 'orders.*.place', kind: 'Order', identity: '$1/$json.customer.id/$header.X-Shop', method: 'Place' });
    const echo = (await ask('orders.7.place', '{"customer":{"id":"c"}}', { 'X-Shop': 'north' })).json<Echo>();
    assert.deepEqual([echo.kind, echo.identity, echo.method], ['Order', '7/c/north', 'Place']);
    assert.equal(echo.text, '{"customer":{"id":"c"}}');
  });

  it('accept a plain publish', async () => {
    await open({ subject: 'orders.>', kind: 'Order', identity: '$1', method: 'Place' });
    client.publish('orders.a.b', '{}');
    await eventually(() => assert.equal(clusters.tells.length, 1));
    assert.equal((clusters.tells[0] as { identity: string }).identity, 'a.b');
  });

  it('ignore headers that name another actor, and forward only X- headers', async () => {
    await open({ subject: 'legacy.*', kind: 'Order', identity: '$1', type: 'shop.Bare', membership: 'dotnet' });
    const echo = (
      await ask('legacy.me', '{}', {
        'Grain-Identity': 'somebody else',
        'Grain-Membership': 'go',
        'Grain-Type': 'other.Type',
        'Grain-Timeout': '2s',
        Authorization: 'Bearer s3cret',
        'Nats-Msg-Id': '1',
        Accept: 'application/protobuf',
        'X-Tenant': 'north',
      })
    ).json<Echo>();
    assert.deepEqual(
      [echo.kind, echo.identity, echo.method, echo.messageType, echo.membership, echo.timeoutMs],
      ['Order', 'me', '-', 'shop.Bare', 'dotnet', 2000],
    );
    assert.deepEqual(echo.headers, { 'X-Tenant': 'north' });
  });

  it('can set a fixed body format and a fixed deadline', async () => {
    await open({ subject: 'fixed', kind: 'K', identity: 'one', method: 'M', contentType: 'application/msgpack', timeout: 700 });
    const bare = (await ask('fixed')).json<Echo>();
    assert.deepEqual([bare.contentType, bare.accept, bare.timeoutMs], ['application/msgpack', 'application/msgpack', 700]);
    const odd = (await ask('fixed', '', { 'Content-Type': 'text/x-cobol', Accept: 'text/x-cobol', 'Grain-Timeout': '9s' })).json<Echo>();
    assert.deepEqual([odd.contentType, odd.accept, odd.timeoutMs], ['application/msgpack', 'application/msgpack', 700]);
  });

  it('can call an actor that is not virtual', async () => {
    const actor = { membership: 'go', address: '127.0.0.1:1', id: 'echo' };
    await open({ subject: 'kt.echo', actor, type: 'a.B' });
    const echo = (await ask('kt.echo', 'x')).json<Echo>();
    assert.deepEqual([echo.actor, echo.messageType, echo.kind], [actor, 'a.B', undefined]);
  });

  it('reply BAD_REQUEST to an invalid message, and continue', async () => {
    const bridge = await open({ subject: 'orders.place', kind: 'Order', identity: '$json.id', method: 'Place' });
    for (const body of ['', '{', '{}', '{"id":{}}', '{"id":[1.5]}', '{"id":""}'])
      assert.equal(codeOf(await ask('orders.place', body)), 'BAD_REQUEST', body);
    assert.equal((await ask('orders.place', '{"id":5}')).json<Echo>().identity, '5');
    const { requests, errors } = countsOf(bridge);
    assert.deepEqual([requests, errors, countsOf(bridge).inFlight], [7, 6, 0]);
  });

  it('reject messages above their rate', async () => {
    await open({ subject: 'slow.lane', kind: 'K', identity: 'one', method: 'Echo', rate: 5 });
    const codes = (await Promise.all(Array.from({ length: 50 }, () => ask('slow.lane')))).map(codeOf);
    const passed = codes.filter((code) => code === 'OK').length;
    // A busy machine spreads the burst over some seconds.
    assert.ok(passed >= 5 && passed < 45, `${passed}`);
    assert.equal(codes.filter((code) => code === 'SHED').length, 50 - passed);
    await eventually(async () => assert.equal(codeOf(await ask('slow.lane')), 'OK'));
  });

  it('reject messages above their in-flight limit', async () => {
    await open({ subject: 'narrow', kind: 'K', identity: 'one', method: 'Hold', inFlight: 2 });
    const held = [ask('narrow'), ask('narrow')];
    await eventually(() => assert.equal(clusters.calls.length, 2));
    const shed = await ask('narrow');
    assert.equal(codeOf(shed), 'SHED');
    assert.match(shed.json<{ message: string }>().message, /inFlight of the route/);
    clusters.release();
    for (const answer of await Promise.all(held)) assert.equal(codeOf(answer), 'OK');
  });

  it('apply access rules to the subject of the message', async () => {
    await open({ subject: 'orders.*.*', kind: 'Order', identity: '$1', method: '$2' }, [
      { door: 'nats', subject: 'orders.*.Get', kinds: ['Order'] },
      { door: 'nats', subject: 'orders.7.>', allow: ['Place'] },
    ]);
    assert.equal(codeOf(await ask('orders.1.Get')), 'OK');
    assert.equal(codeOf(await ask('orders.7.Place')), 'OK');
    const denied = await ask('orders.1.Place');
    assert.equal(codeOf(denied), 'DENIED');
    assert.equal(denied.headers?.get('Nats-Service-Error-Code'), '403');
    assert.equal(codeOf(await ask('orders.7.Drop')), 'DENIED');
    assert.equal(clusters.calls.length, 2);
  });
});
