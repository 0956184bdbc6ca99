// Kotlin nodes, NATS and HTTP clients, and real C# and Go members call each other through one gateway process.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually } from '../../src/kit/testkit/index.ts';
import { type Caller, clusters, KotlinSystem, kotlinNodes } from './kotlin-system.ts';
import { SteadyCalls } from './steady-calls.ts';

const MESSAGES = 1000;
const DELTAS = Array.from({ length: MESSAGES }, (_, index) => index + 1);
/** The values of a counter that has received `DELTAS` in order. */
const TOTALS = DELTAS.map((delta) => (delta * (delta + 1)) / 2);
const CALLERS = [{ name: 'nats', skip: false }, { name: 'http', skip: false }, ...clusters];

for (const { name: variant, absent, start } of kotlinNodes) {
  describe(`${variant} Kotlin nodes`, { skip: absent }, () => {
    let system: KotlinSystem;

    before(async () => {
      system = await KotlinSystem.start(start);
      // The first lookup of a C# or Go member can fail, because it does not list the gateway yet.
      await Promise.all(Object.values(system.callers).map((call) => eventually(() => call('Hello', 'first', { name: 'first' }))));
    });
    after(() => system.close());

    const add = async (caller: string, identity: string, timeoutMs?: number) =>
      Number((await system.callers[caller]!('Counter', identity, { delta: 1 }, timeoutMs))['value']);
    const addFromKotlin = async (id: string) =>
      Number((await system.node().ask(system.gatewayAddress, id, 'hello.Add', { delta: 1 }))['value']);

    for (const { name, skip } of CALLERS) {
      it(`${name} → Kotlin`, { skip }, async () => {
        assert.deepEqual(await system.callers[name]!('Hello', name, { name }), { message: `Hello ${name} from kotlin` });
        assert.deepEqual([await add(name, name), await add(name, name)], [1, 2]);
      });
    }

    for (const { name, skip } of [{ name: 'kotlin', skip: false }, ...clusters]) {
      it(`Kotlin → ${name}`, { skip }, async () => {
        const kind = (short: string) => (name === 'kotlin' ? short : `${name}.${short}`);
        const greeting = await system.node().ask(system.gatewayAddress, `${kind('Hello')}/a`, 'hello.HelloRequest', { name: 'Ann' });
        assert.deepEqual(greeting, { message: `Hello Ann from ${name}` });
        const counter = `${kind('Counter')}/from-kotlin`;
        assert.deepEqual([await addFromKotlin(counter), await addFromKotlin(counter)], [1, 2]);
        assert.deepEqual(await system.node().addAll(system.gatewayAddress, `${kind('Counter')}/in-order`, MESSAGES), TOTALS);
      });
    }

    it(`receive ${MESSAGES} messages of each caller in order`, async () => {
      const { nats, http: _, ...members } = system.callers;
      // The C# and Go programs do not start parallel calls in order, so each call waits for the reply. That would take too long in CI.
      const inTurn = variant === 'real' ? DELTAS : DELTAS.slice(0, 200);
      const addInTurn = async ([name, call]: [string, Caller]) => {
        for (const delta of inTurn) await call('Recorder', name, { delta });
      };
      await Promise.all([...DELTAS.map((delta) => nats!('Recorder', 'nats', { delta })), ...Object.entries(members).map(addInTurn)]);
      const recorded = [...(await system.node().recorded())].sort((a, b) => b.length - a.length);
      assert.deepEqual(recorded, [DELTAS, ...Object.keys(members).map(() => inTurn)]);
    });

    it('keep their state after messages without a sender', async () => {
      const value = async () => Number((await system.callers['nats']!('Counter', 'told', { delta: 0 }))['value']);
      await add('nats', 'told');
      system.publish('Counter', 'told', { delta: 10 });
      await eventually(async () => assert.equal(await value(), 11));
      let expected = 11;
      for (const member of system.members.values()) {
        const proxy = await member.call<object>('where', { kind: 'kotlin.Counter', identity: 'told' });
        await member.call('tell', { ...proxy, type: 'hello.Add', json: { delta: 10 } });
        expected += 10;
        await eventually(async () => assert.equal(await value(), expected));
      }
    });

    it('can be called, and can call, after a restart of the gateway', async (t) => {
      const names = Object.keys(system.callers);
      // A NATS request can get no reply while the gateway checks its permissions, so the time limit is short.
      const loads = names.map((name) => new SteadyCalls(() => add(name, `restart-${name}`, 2000)));
      await Promise.all(loads.map((load) => load.next(20)));
      const stoppedMs = performance.now();
      await system.restartGateway();
      const readyMs = performance.now();
      await Promise.all(loads.map((load) => load.next(20)));
      for (const [index, load] of loads.entries()) {
        await load.stop();
        t.diagnostic(`${names[index]}: ${load.calls} calls, ${load.failures.length} failed`);
        // A call that started just before can reach the NATS server when the gateway no longer listens.
        const unexpected = load.failures.filter(({ startedMs, durationMs }) => startedMs + durationMs < stoppedMs || startedMs > readyMs);
        assert.deepEqual(unexpected, [], `${names[index]}: the gateway was down for ${readyMs - stoppedMs} ms`);
      }
      for (const home of ['Counter', ...[...system.members.keys()].map((name) => `${name}.Counter`)])
        assert.equal(await addFromKotlin(`${home}/restarted`), 1);
    });

    it('can be called again after a crash', async (t) => {
      const port = Number(system.node().address.split(':')[1]);
      for (const [title, next] of [
        ['same port', port],
        ['another port', 0],
      ] as const) {
        assert.equal(await add('nats', title), 1);
        await system.node().kill();
        await system.startNode('first', next);
        const startedMs = performance.now();
        const counts = await Promise.all(Object.keys(system.callers).map((name) => eventually(() => add(name, `${title}-${name}`))));
        t.diagnostic(`${title}: all callers succeed after ${Math.round(performance.now() - startedMs)} ms`);
        assert.deepEqual(new Set(counts), new Set([1]));
        assert.equal(await add('nats', title), 1);
        assert.equal(await addFromKotlin(`Counter/${title}`), 2);
      }
    });

    it('share the identities, and take over those of a node that ends', async (t) => {
      const [first, second] = [system.node(), await system.startNode('second')];
      await eventually(async () => (await system.addressesInGateway()).includes(second.address));
      const identities = Array.from({ length: 20 }, (_, index) => `shared-${index}`);
      const addToAll = () => Promise.all(identities.map((identity) => add('nats', identity)));
      const locateAll = () => Promise.all(identities.map((identity) => system.locate('Counter', identity)));
      assert.deepEqual(new Set(await addToAll()), new Set([1]));
      const addresses = await locateAll();
      assert.deepEqual(new Set(addresses), new Set([first.address, second.address]));
      await first.kill();
      const killedMs = performance.now();
      const values = await eventually(addToAll);
      t.diagnostic(`all identities reply after ${Math.round(performance.now() - killedMs)} ms`);
      assert.deepEqual(new Set(await locateAll()), new Set([second.address]));
      // The second node has kept the state of its own actors.
      for (const [index, value] of values.entries()) if (addresses[index] === second.address) assert.ok(value > 1);
    });
  });
}
