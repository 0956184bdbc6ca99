import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { DiscardPolicy } from 'nats';
import { CounterClient } from '../../demo/gen/hello_grain.ts';
import type { Clusters } from '../../src/gateway/api/clusters.ts';
import { outagesOf } from '../../src/gateway/api/readiness.ts';
import type { DoctorReport } from '../../src/gateway/doctor/check.ts';
import type { KindInfo, RunningGateway } from '../../src/index.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { type Context, EncodedMessage } from '../../src/member/actor/index.ts';
import { faults } from './failing-store-module.ts';
import { metricsOf } from './in-process.ts';
import { CLIENT } from './programs/test-program.ts';
import { Rig } from './rig.ts';

const PATIENT = { timeoutMs: 60_000 };

const rig = await Rig.forFile({ jetStream: true });

const outageOf = ({ clusters }: RunningGateway, kind: string) => (clusters as Clusters).outage({ kind });

async function call({ addresses }: RunningGateway, path: string, body: object = {}) {
  const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`http://${addresses.http}/v1/grains/${path}`, request);
  return { status: response.status, text: await response.text() };
}

const get = ({ addresses }: RunningGateway, path: string) => fetch(`http://${addresses.http}${path}`);
const read = async <T>(gateway: RunningGateway, path: string) => (await (await get(gateway, path)).json()) as T;

/** Waits until exactly these dependencies (`<type> <name>`) are not available. Then all views must agree. */
async function expectOutages(gateway: RunningGateway, expected: readonly string[], findings = expected.length): Promise<void> {
  const names = () => outagesOf(gateway.status()).map(({ type, name }) => `${type} ${name}`);
  await eventually(() => assert.deepEqual(names(), expected), PATIENT);
  const statuses = await Promise.all(['', '?started', '?all'].map(async (query) => (await get(gateway, `/readyz${query}`)).status));
  assert.deepEqual(statuses, [200, 200, expected.length === 0 ? 200 : 503]);
  const zeros = (await metricsOf(gateway)).matchAll(/^protogate_dependency_ready\{type="(.*?)",name="(.*?)".* 0$/gm);
  assert.deepEqual(
    Array.from(zeros, ([, type, name]) => `${type} ${name}`),
    expected,
  );
  const { checks } = await read<DoctorReport>(gateway, '/v1/doctor');
  assert.equal(checks.filter(({ code, status }) => code === 'PG404' && status === 'error').length, findings);
}

describe('the health of a gateway', { concurrency: true }, () => {
  const echo = (ctx: Context) => void (ctx.message instanceof EncodedMessage && ctx.respond(ctx.message));

  it('treats each kind of the configuration without a host as an outage, and no other kind', async (t) => {
    const own = rig.sharedWith(t);
    const names = ['Counter', 'Hello', 'Slow'];
    await own.join('home', { kinds: [{ names: 'Failing', create: () => ({ receive: echo }) }] });
    const gateway = await own.gateway({
      memberships: [rig.membership('home'), rig.membership('callers')],
      http: {},
      nats: { prefix: 'kinds', queue: 'kinds' },
      federation: [{ kind: 'Counter', from: 'home', to: ['callers'] }],
      routes: [{ subject: 'sleep.*', kind: 'Slow', identity: '$1', method: 'Sleep' }],
      access: [{ door: 'http' }, { door: 'nats', kinds: names }],
    });
    const expectMissing = async () => {
      await expectOutages(
        gateway,
        names.map((name) => `kind ${name}`),
      );
      for (const name of names) assert.equal((await call(gateway, `${name}/a/Any`)).status, 503, name);
      assert.equal((await get(gateway, '/v1/grains/Hello/a')).status, 503);
      assert.equal((await own.request('sleep.a'))['code'], 'UNREACHABLE');
      assert.equal((await call(gateway, 'Nobody/a/Any')).status, 404);
      const kinds = await read<KindInfo[]>(gateway, '/v1/kinds');
      assert.deepEqual(
        kinds.map(({ kind, members, outage }) => [kind, members.length, outage]),
        [['Failing', 1, undefined], ...names.map((name) => [name, 0, `no member hosts the kind ${name}`])],
      );
      assert.equal((await read<KindInfo[]>(gateway, '/v1/kinds/Hello'))[0]?.outage, 'no member hosts the kind Hello');
    };
    await expectMissing();
    const host = await own.join('home', { kinds: names.map((name) => ({ names: name, create: () => ({ receive: echo }) })) });
    await expectOutages(gateway, []);
    assert.equal(outageOf(gateway, 'shop.Slow'), 'no member hosts the kind shop.Slow; did you mean Slow?');
    await host.leave();
    await expectMissing();
    await assert.rejects(CounterClient.of(await own.join('callers', CLIENT), 'a').current(), { reason: 'UNREACHABLE' });
  });

  it('shows a program without a subscriber, and a bucket that takes no more state', async (t) => {
    const own = rig.sharedWith(t);
    const gateway = await own.gateway({
      memberships: [rig.membership('programs')],
      http: {},
      nats: { prefix: 'programs', queue: 'programs' },
      programs: [{ kind: 'hello.Counter', in: 'programs', subject: 'counter.{identity}.{method}', state: { bucket: 'counters' } }],
    });
    const increment = async (identity = 'a') => (await call(gateway, `Counter/${identity}/Increment`)).status;
    await expectOutages(gateway, []);
    assert.equal(await increment(), 503);
    await expectOutages(gateway, ['program hello.Counter']);
    assert.match(outagesOf(gateway.status())[0]!.detail, / for the method Increment$/);
    // An identity can choose a subject without a subscriber, so this is not a reason for free attempts.
    assert.equal(outageOf(gateway, 'Counter'), undefined);

    const program = await own.connect();
    program.subscribe('counter.>', { callback: (_, request) => void request.respond(`{"state":"${'x'.repeat(1500)}","message":{}}`) });
    await program.flush();
    assert.equal(await increment(), 200);
    assert.notEqual(await increment('ü'.repeat(200)), 200);
    await expectOutages(gateway, []);

    const { streams } = await rig.nats.jetstreamManager();
    // Small values still fit.
    await streams.update('KV_counters', { max_bytes: 2500, discard: 'new' as DiscardPolicy });
    assert.equal(await increment('b'), 503);
    await expectOutages(gateway, ['kind hello.Counter', 'store bucket/counters'], 1);
    await streams.update('KV_counters', { max_bytes: -1 });
    await expectOutages(gateway, []);
  });

  it('shows each stream whose messages wait without progress, also on a gateway without the lease', async (t) => {
    const own = rig.sharedWith(t);
    let replies = false;
    await own.join('streams', { kinds: [{ names: 'Hello', create: () => ({ receive: (ctx) => void (replies && echo(ctx)) }) }] });
    const manager = await rig.nats.jetstreamManager();
    const names = ['A', 'B', 'IDLE'];
    const route = { kind: 'Hello', identity: 'x', method: '-', type: 'hello.HelloRequest', timeout: '500ms' };
    const config = {
      memberships: [rig.membership('streams')],
      http: {},
      nats: { prefix: 'streams', queue: 'streams' },
      streams: names.map((stream) => ({ stream, durable: 'd', ordered: 'key', maxDeliver: 1000, backoff: ['500ms'], route })),
    };
    const first = await own.gateway(config);
    // The application can create its streams after the start of the gateway.
    await expectOutages(
      first,
      names.map((name) => `stream ${name}/d`),
    );
    for (const name of names) await manager.streams.add({ name, subjects: [name] });
    await expectOutages(first, []);
    const gateways = [first, await own.gateway(config)];
    for (const subject of ['A', 'B']) await rig.nats.jetstream().publish(subject, '{}');
    for (const gateway of gateways) await expectOutages(gateway, ['stream A/d', 'stream B/d']);
    assert.match(outagesOf(gateways[1]!.status())[0]!.detail, /^no progress for more than .*, and 1 message waits$/);
    const { checks } = await read<DoctorReport>(first, '/v1/doctor');
    assert.match(checks.find(({ code }) => code === 'PG404')?.remedy ?? '', /"messages wait"/);
    replies = true;
    for (const gateway of gateways) await expectOutages(gateway, []);
  });

  it('sees that the store of `host` fails, but not because of one identity', async (t) => {
    const gateway = await rig
      .sharedWith(t)
      .gateway({ memberships: [rig.membership('a')], http: {}, host: 'test/gateway/failing-store-module.ts' });
    assert.equal(outageOf(gateway, 'Counter'), undefined);
    assert.equal(outageOf(gateway, 'Nobody'), 'no member hosts the kind Nobody');

    faults.fails = (_, { identity }) => identity === 'bad';
    assert.equal((await call(gateway, 'Counter/bad/Increment')).status, 422);
    assert.equal(outageOf(gateway, 'Counter'), undefined);

    // No call is needed.
    faults.fails = () => true;
    await eventually(
      () => assert.equal(outageOf(gateway, 'Counter'), 'the store of the module in `host` cannot be used: load failed'),
      PATIENT,
    );
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 503);
    await expectOutages(gateway, ['store host']);

    // A read does not prove that the store can be used again.
    faults.fails = (operation) => operation === 'save';
    await eventually(() => assert.match(outageOf(gateway, 'Counter') ?? '', /save failed/), PATIENT);
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 503);

    faults.fails = () => false;
    await eventually(() => assert.equal(outageOf(gateway, 'Counter'), undefined), PATIENT);
    assert.equal((await call(gateway, 'Counter/a/Increment')).status, 200);

    // The store is nearly full.
    faults.fails = (_, { kind }, bytes) => bytes > (kind === '$probe' ? 20 : 0);
    assert.notEqual((await call(gateway, 'Counter/a/Increment')).status, 200);
    await expectOutages(gateway, ['store host']);
    faults.fails = () => false;
    await expectOutages(gateway, []);
  });
});
