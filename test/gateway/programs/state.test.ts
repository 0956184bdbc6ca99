import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { KV } from 'nats';
import { CounterClient } from '../../../demo/gen/hello_grain.ts';
import { ByteBudget } from '../../../src/common/byte-budget.ts';
import { deferred } from '../../../src/common/waiting.ts';
import type { ProgramCall } from '../../../src/gateway/programs/program.ts';
import { type Exchange, ProgramState } from '../../../src/gateway/programs/program-state.ts';
import { MemoryStore, type RunningGateway, storedValues } from '../../../src/index.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../src/member/actor/index.ts';
import type { ClusterInit } from '../../../src/member/cluster/index.ts';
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
  const stored = async (identity: string) =>
    storedValues((await bucket.get(`Counter.${identity}`))!.value).map((value) => Buffer.from(value).toString())[0];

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
    assert.equal(await stored('b'), undefined);
    assert.equal((await exchange('b', { state: 1 })).text, sent('null'));
    assert.equal(await stored('b'), '1');
  });

  for (const [what, body, headers] of [
    ['a reply without a state', { message: { value: 1 } }, undefined],
    ['an error of the program', 'no money', { 'Grain-Error': 'NO_MONEY' }],
    ['an invalid reply', { message: { value: 'x' } }, undefined],
  ] as const) {
    it(`is confirmed before ${what} leaves`, async () => {
      const identity = what.replaceAll(' ', '-');
      await exchange(identity, { state: 1 });
      await bucket.put(`Counter.${identity}`, '2');
      const call = increment(identity);
      assert.equal((await program.reply(body, headers)).text, sent('1'));
      assert.equal((await program.reply({ message: { value: 2 } })).text, sent('2'));
      assert.deepEqual(await call, { value: '2' });
    });
  }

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

  it('repeats a call after each conflict, before the calls that wait, and counts all conflicts', async () => {
    const client = CounterClient.of(await rig.join('a', CLIENT), 'd');
    await Promise.all([client.current(), program.reply()]);
    const calls = [1n, 2n].map((delta) => client.increment({ delta }));
    for (const other of ['10', '20', '30']) {
      const request = await program.next();
      await bucket.put('Counter.d', other);
      request.reply({ state: 1 });
    }
    const last = await program.reply({ state: 31 });
    assert.deepEqual([last.text, last.headers['Grain-Attempt']], [sent('30'), '4']);
    assert.equal((await program.reply({ state: 33 })).text, '{"state":31,"message":{"delta":"2"}}');
    await Promise.all(calls);
    assert.match(await metricsOf(gateway), /^protogate_multiple_activations_total{membership="a",kind="Counter"} 10$/m);
  });

  it('is current in the only request of a call with Grain-Resend: false', async () => {
    await exchange('once', { state: 1 });
    await bucket.put('Counter.once', '2');
    const call = increment('once', { 'Grain-Resend': 'false' });
    const request = await program.next();
    await bucket.put('Counter.once', '3');
    request.reply({ state: 4 });
    const { reason, outcome } = await call;
    assert.deepEqual([request.text, reason, outcome, await stored('once')], [sent('2'), 'STATE_CONFLICT', 'unknown', '3']);
  });

  for (const state of [5, null]) {
    it(`is changed to ${state} once by all attempts of a call, which get the same reply`, async () => {
      const [identity, copy, key] = [`key-${state}`, `copy-${state}`, { 'Idempotency-Key': 'k' }];
      await exchange(identity, { state: 1 });
      await exchange(copy, { state: 1 });
      const together = [increment(identity, key), increment(identity, key)];
      await program.reply({ state, message: { value: 5 } });
      assert.deepEqual(await Promise.all(together), [{ value: '5' }, { value: '5' }]);
      // For the other identity, another activation has now applied the call.
      await bucket.put(`Counter.${copy}`, (await bucket.get(`Counter.${identity}`))!.value);
      const [outdated] = await Promise.all([increment(copy, key), program.reply({ state: 9, message: { value: 9 } })]);
      assert.deepEqual([outdated, await stored(copy)], [{ value: '5' }, state?.toString()]);
      await exchange(identity, { state: 6 });
      assert.deepEqual(await increment(identity, key), { value: '5' });
      assert.equal((await rig.request(`a.Counter.${identity}.Increment`, { delta: 2 }, key))['code'], 'BAD_REQUEST');
      assert.deepEqual(program.waiting, []);
    });
  }

  it('does not say "not sent" of a call that can be a repetition', async () => {
    const first = increment('slow');
    const request = await program.next();
    const { message } = await increment('slow', { 'Idempotency-Key': 'k', 'Grain-Timeout': '500ms' });
    assert.doesNotMatch(String(message), /not sent/);
    request.reply();
    await first;
  });

  it('is not confirmed within maxStale', async () => {
    const stale = await TestProgram.start(rig, 'stale-program.>');
    await rig.gateway(config(rig, 'stale', { bucket: 'a', maxStale: '1m' }));
    await Promise.all([rig.request('stale.Counter.stale.Increment'), stale.reply({ state: 1 })]);
    await bucket.put('Counter.stale', '2');
    const [reply] = await Promise.all([rig.request('stale.Counter.stale.Current'), stale.reply({ message: { value: 1 } })]);
    assert.deepEqual(reply, { value: '1' });
  });

  it('is stored if the reply comes after the deadline of the caller, and before the next request', async () => {
    // The short deadline must not include the load of the state.
    await exchange('e', {});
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

  /** A state without a program. `call` stores `next`, and resolves with the state that it has seen. */
  const direct = async (store: MemoryStore, memory: ByteBudget, identity: string) => {
    const init = { kind: 'K', identity, cluster: await rig.join('direct', CLIENT) } as ClusterInit;
    const state = new ProgramState({ store: () => store, ttlMs: undefined, maxStaleMs: undefined, memory }, init);
    const call = async (next?: string, startNext = () => {}) => {
      const exchange: Exchange = async (json, commit) => {
        const output = new EncodedMessage('T', json ?? new Uint8Array());
        await commit(next === undefined ? undefined : Buffer.from(next), output);
        return output;
      };
      return Buffer.from((await state.run({ resend: true } as ProgramCall, exchange, startNext)).data).toString();
    };
    return { state, call };
  };

  it('stays in memory only up to a total size', async () => {
    const [store, memory] = [new MemoryStore(), new ByteBudget(10)];
    const both = [await direct(store, memory, 'a'), await direct(store, memory, 'b')];
    for (const { call } of both) await call('123456');
    assert.deepEqual([await both[1]!.call(), memory.used], ['123456', 6]);
    for (const { state } of both) await state.close();
    assert.equal(memory.used, 0);
  });

  it('is confirmed once for all reads that wait', async () => {
    const held = deferred();
    let confirmations = 0;
    const confirm = () => {
      confirmations++;
      return held.promise;
    };
    const { call } = await direct(Object.assign(new MemoryStore(), { confirm }), new ByteBudget(10), 'a');
    const reads: Promise<string>[] = [];
    for (let i = 0; i < 10; i++) await new Promise<void>((startNext) => reads.push(call(undefined, startNext)));
    held.resolve();
    await Promise.all(reads);
    assert.equal(confirmations, 2);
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
