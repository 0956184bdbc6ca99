import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { KV } from 'nats';
import { CounterClient } from '../../../demo/gen/hello_grain.ts';
import { ByteBudget } from '../../../src/common/byte-budget.ts';
import { ProgramState } from '../../../src/gateway/programs/program-state.ts';
import { MemoryStore, type RunningGateway } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { failing } from '../demo-kinds.ts';
import { metricsOf } from '../in-process.ts';
import { Rig } from '../rig.ts';
import { CLIENT, TestProgram } from './test-program.ts';

const config = (rig: Rig, name: string, state: object = { bucket: name }) => ({
  memberships: [rig.membership(name)],
  nats: { prefix: name },
  http: {},
  programs: [{ kind: 'Counter', in: name, subject: `${name}-program.{identity}.{method}`, state }],
  limits: { maxPayload: '64KiB' },
});

describe('the state of a program', () => {
  let rig: Rig;
  let gateway: RunningGateway;
  let program: TestProgram;
  let bucket: KV;

  before(async () => {
    rig = await Rig.start({ jetStream: true });
    program = await TestProgram.start(rig, 'a-program.>');
    gateway = await rig.gateway(config(rig, 'a'));
    await eventually(() => rig.logger.lines.some(({ message }) => message.startsWith('storing state in a NATS bucket')));
    bucket = await rig.nats.jetstream().views.kv('a', { bindOnly: true });
  });
  after(() => rig.close());

  const increment = (identity: string, headers?: Record<string, string>) =>
    rig.request(`a.Counter.${identity}.Increment`, { delta: 1 }, headers);
  /** Makes a call. Returns the body of the request, and what the caller gets. */
  const exchange = async (identity: string, reply: object | string, headers?: Record<string, string>) => {
    const [result, { text }] = await Promise.all([increment(identity), program.reply(reply, headers)]);
    return { text, result };
  };
  const sent = (state: string) => `{"state":${state},"message":{"delta":"1"}}`;
  const stored = async (identity: string) => (await bucket.get(`Counter.${identity}`))?.string();

  it('is stored with its exact text, and comes with the next request', async () => {
    const state = '{"2": 18446744073709551615, "1": 12.50}';
    assert.deepEqual(await exchange('a', `{"message":{"value":1},"state":${state}}`), { text: sent('null'), result: { value: '1' } });
    assert.equal(await stored('a'), state);
    assert.equal((await exchange('a', {})).text, sent(state));
  });

  it('is unchanged after a reply without a state, an error and an invalid reply, and is deleted by null', async () => {
    await exchange('b', { state: 7 });
    await exchange('b', { message: {} });
    assert.equal((await exchange('b', { state: 8 }, { 'Grain-Error': 'NO' })).result['reason'], 'NO');
    assert.match(
      String((await exchange('b', { state: 8, message: { value: 'x' } })).result['message']),
      /is invalid: value: expected int64/,
    );
    assert.match(String((await exchange('b', { value: 8 })).result['message']), /is invalid: .* no other keys than "state" and "message"/);
    assert.equal((await exchange('b', { state: 'x'.repeat(40_000) })).result['code'], 'TOO_LARGE');
    assert.equal(await stored('b'), '7');
    assert.equal((await exchange('b', { state: null })).text, sent('7'));
    assert.equal((await bucket.get('Counter.b'))?.operation, 'DEL');
    assert.equal((await exchange('b', { state: 1 })).text, sent('null'));
    assert.equal(await stored('b'), '1');
  });

  it('stays in memory while the actor is active', async () => {
    await exchange('c', { state: 1 });
    await bucket.put('Counter.c', '2');
    assert.equal((await exchange('c', {})).text, sent('1'));
  });

  for (const [what, first, next] of [
    ['replaced', 1, 2],
    ['deleted', 1, null],
    ['created', null, 2],
    ['deleted while it seems missing', null, null],
  ] as const) {
    it(`is loaded again after a conflict when it is ${what}, and the call is repeated`, async () => {
      const identity = what.replaceAll(' ', '-');
      await exchange(identity, { state: first });
      await bucket.put(`Counter.${identity}`, '10');
      const call = increment(identity);
      const lost = await program.reply({ state: next, message: { value: 2 } });
      const repeated = await program.reply({ state: 11, message: { value: 11 } });
      assert.deepEqual([lost.headers['Grain-Attempt'], repeated.headers['Grain-Attempt'], repeated.text], ['1', '2', sent('10')]);
      assert.deepEqual([await call, await stored(identity)], [{ value: '11' }, '11']);
    });
  }

  it('gives the caller STATE_CONFLICT after a second conflict, and counts all conflicts', async () => {
    const call = increment('d');
    for (const other of ['10', '20']) {
      const request = await program.next();
      await bucket.put('Counter.d', other);
      request.reply({ state: 1 });
    }
    const { code, reason, retryable } = await call;
    assert.deepEqual([code, reason, retryable, await stored('d')], ['GRAIN_FAILED', 'STATE_CONFLICT', true, '20']);
    assert.match(await metricsOf(gateway), /^protogate_multiple_activations_total{membership="a",kind="Counter"} 6$/m);
  });

  it('is stored if the reply comes after the deadline of the caller, and before the next request', async () => {
    const late = increment('e', { 'Grain-Timeout': '500ms' });
    const request = await program.next();
    assert.equal((await late)['code'], 'TIMEOUT');
    request.reply({ state: 1 });
    assert.equal((await exchange('e', {})).text, sent('1'));
  });

  it('is not sent if the stored value is not JSON', async () => {
    await bucket.put('Counter.f', '1,"message":{"delta":"1000"}');
    assert.match(String((await increment('f'))['message']), /^INTERNAL: the stored state of Counter\/f is not JSON/);
    await bucket.put('Counter.f', '1');
    assert.equal((await exchange('f', {})).text, sent('1'));
  });

  it('expires after its TTL, also in memory', async () => {
    const expiring = await TestProgram.start(rig, 'ttl-program.>');
    await rig.gateway(config(rig, 'ttl', { bucket: 'ttl', ttl: '1s' }));
    const call = async (reply: object) => (await Promise.all([expiring.reply(reply), rig.request('ttl.Counter.a.Current')]))[0].text;
    await call({ state: 1 });
    await eventually(async () => assert.equal(await call({}), '{"state":null,"message":{}}'));
  });

  it('can have a TTL that is longer than any timer', async () => {
    const lasting = await TestProgram.start(rig, 'long-program.>');
    await rig.gateway(config(rig, 'long', { bucket: 'long', ttl: '87600h' }));
    const [reply] = await Promise.all([rig.request('long.Counter.a.Current'), lasting.reply({ state: 1 })]);
    assert.deepEqual(reply, {});
  });

  it('is refused if the bucket has another TTL, and the log says so at the start', async () => {
    await rig.gateway(config(rig, 'wrong', { bucket: 'a', ttl: '1h' }));
    const problem = 'NATS bucket a has no TTL: change its TTL to 1h';
    await eventually(() => rig.logger.lines.some(({ level, message }) => level === 'error' && message.includes(problem)));
    const { code, message } = await rig.request('wrong.Counter.a.Current');
    assert.match(`${code} ${message}`, new RegExp(`^UNREACHABLE ${problem}`));
  });

  it('is not changed by a gateway that was evicted while its request was in flight', async () => {
    const evicted = await TestProgram.start(rig, 'evicted-program.>');
    const memberships = [rig.membership('evicted', { dialect: 'csharp' })];
    const other = await rig.join('evicted', { dialect: 'csharp', kinds: [failing], types: CLIENT.types });
    const host = await rig.gateway({ ...config(rig, 'evicted', { bucket: 'a' }), memberships });
    await eventually(() => other.members.length === 2);
    const call = rig.request('evicted.Counter.a.Increment', {}, { 'Grain-Timeout': '25s' });
    const request = await evicted.next();
    const { id, address } = host.clusters.members().find(({ self }) => self)!;
    await fetch(`${rig.consul.url}/v1/agent/service/deregister/evicted-${id}@${address}`, { method: 'PUT' });
    await eventually(() => !host.status().memberships['evicted']!.ready);
    await bucket.put('hello=2ECounter.a', '30');
    request.reply({ state: 6 });
    // Only the caller sends the call again, and only if it still waits.
    assert.equal((await evicted.reply()).headers['Grain-Attempt'], '1');
    await call;
  });

  it('survives the end of NATS, and a request stays in flight meanwhile', async () => {
    const client = CounterClient.of(await rig.join('a', CLIENT), 'g', { timeoutMs: 60_000 });
    await Promise.all([client.increment({ delta: 1n }), program.reply({ state: 1 })]);
    const inFlight = client.increment({ delta: 1n }, { headers: { 'Grain-Timeout': '1m' } });
    const request = await program.next();
    await rig.server.kill();
    await eventually(() => gateway.status().nats?.ready === false);
    await assert.rejects(CounterClient.of(await rig.join('a', CLIENT), 'h').current(), { reason: 'UNREACHABLE', retryable: true });
    await rig.server.restart();
    await eventually(() => gateway.status().nats?.ready === true);
    await eventually(() => rig.nats.flush().then(() => true));
    request.reply({ state: 2, message: { value: 2 } });
    assert.deepEqual([(await inFlight).value, await stored('g')], [2n, '2']);
  });
});

it('the caller gets no reply of the program if the state cannot be stored, and NATS permissions are named', async (t) => {
  const gatewayUser = '{ user: gateway, password: p, permissions: { publish: { deny: ["$KV.*.*.*", "a-program.denied.*"] } } }';
  const natsConfig = `authorization { users: [${gatewayUser}, { user: all, password: p }] }\nno_auth_user: all`;
  const rig = await Rig.forTest(t, { jetStream: true, natsConfig });
  const program = await TestProgram.start(rig, 'a-program.>');
  await rig.gateway({ ...config(rig, 'a'), nats: { prefix: 'a', url: rig.natsUrl('gateway', 'p') } });
  const [{ code, message }] = await Promise.all([rig.request('a.Counter.a.Increment'), program.reply({ state: 1, message: { value: 1 } })]);
  assert.equal(code, 'UNREACHABLE');
  assert.match(String(message), /^NATS bucket a did not save the state of Counter\/a/);
  assert.match(String((await rig.request('a.Counter.denied.Current'))['message']), /does not permit .* a-program.denied.Current/);
});

it('states stay in memory only up to a total size', async () => {
  const store = new MemoryStore();
  const memory = new ByteBudget(10);
  const [first, second] = ['a', 'b'].map(
    (identity) => new ProgramState({ store: () => store, onSaveFailed() {}, ttlMs: undefined, memory }, { kind: 'K', identity }),
  );
  for (const state of [first!, second!]) await state.replace(await state.read(), Buffer.from('123456'));
  assert.equal(Buffer.from((await second!.read()).json!).toString(), '123456');
  assert.equal(memory.used, 6);
  first!.forget();
  second!.forget();
  assert.equal(memory.used, 0);
});
