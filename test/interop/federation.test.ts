// Real C# and Go members call each other's virtual actors through two gateway processes.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually, type GatewayProcess, skipWithout } from '../../src/kit/testkit/index.ts';
import { elapse } from '../elapse.ts';
import { Load } from './federation-load.ts';
import {
  absentPeers,
  addressesIn,
  type Call,
  CLUSTERS,
  type ClusterPair,
  EMPTY_CLUSTER,
  HybridSystem,
  inParallel,
  leftOut,
  PATIENCE,
  type Reply,
  tooFewClusters,
  ZOO,
} from './hybrid-system.ts';
import { withoutLossOfGo } from './lost-in-flight.ts';
import { checkZoo } from './zoo.ts';

/** For each pair of clusters. `npm run soak` uses more. */
const IDENTITIES = process.env['SOAK_SECONDS'] === undefined ? 100 : 1000;
/** The members remove a killed gateway after 10 s (`memberTtl`). */
const MAX_RECOVERY_MS = 15_000;
/** The errors of C# and Go at their own deadline. */
const CALLER_TIMEOUT = /TimeoutException|context deadline exceeded/;

/** The columns of the table. Each check returns the text of its cell. */
const CHECKS: Readonly<Record<string, (pair: ClusterPair) => Promise<string>>> = {
  request: async ({ caller, home }) => {
    const call: Call = { kind: 'Hello', identity: caller.name, type: 'HelloRequest', json: { name: caller.name } };
    const greeting = { message: `Hello ${caller.name} from ${home.dialect}` };
    // Both members need some time for their first lookup.
    for (let i = 0; i < 2; i++) await eventually(async () => assert.deepEqual((await caller.request(home, call)).json, greeting), PATIENCE);
    const startedMs = performance.now();
    assert.deepEqual((await caller.request(home, { ...call, raw: true })).json, greeting);
    return `${Math.ceil(performance.now() - startedMs)} ms`;
  },

  'empty messages': async ({ caller, home }) => {
    for (const raw of [false, true]) {
      const { type, json } = await caller.request(home, { kind: 'Slow', identity: caller.name, type: 'SleepRequest', raw });
      assert.deepEqual([type, json], ['hello.Empty', {}]);
    }
    return 'yes';
  },

  error: async ({ caller, home }) => {
    const isCsharp = home.dialect === 'csharp';
    const call: Call = { kind: 'Failing', identity: caller.name, type: 'HelloRequest', method: isCsharp ? 1 : 0 };
    const { code, text } = errorIn((await caller.request(home, call)).json);
    assert.deepEqual([code, text], isCsharp ? ['REFUSED', 'this grain refuses'] : ['FAILED_PRECONDITION', 'failing on purpose']);
    return code;
  },

  timeout: async ({ caller, home }) => {
    for (let attempt = 1; ; attempt++) {
      const identity = `${caller.name}-hangs-${attempt}`;
      const sleepFor = (millis: number) => caller.request(home, { kind: 'Slow', identity, type: 'SleepRequest', json: { millis } });
      // Both members look up the actor first, so that the measured time does not contain the lookup.
      for (let i = 0; i < 2; i++) await sleepFor(0);
      const startedMs = performance.now();
      // The error leaves 0.5 s before the deadline of the caller, which is 5 s. On a busy machine, it can be late.
      const reply = await sleepFor(6000).catch((error) => assert.ok(attempt < 3 && CALLER_TIMEOUT.test(String(error)), error));
      if (reply === undefined) continue;
      assert.equal(errorIn(reply.json).code, 'TIMEOUT');
      return `${((performance.now() - startedMs) / 1000).toFixed(1)} s`;
    }
  },

  // The home cluster sees the same counters, so each was activated there, and only once.
  [`${IDENTITIES} identities`]: async ({ caller, home }) => {
    const startedMs = performance.now();
    const identityOf = (index: number) => `${caller.name}-${index}`;
    // With many such checks at a time on a busy machine, a call can take longer than usual.
    await inParallel(IDENTITIES, 4, async (index) => assert.equal(await caller.increment(home, identityOf(index), 25_000), 1));
    const seconds = (performance.now() - startedMs) / 1000;
    await inParallel(IDENTITIES, 4, async (index) => assert.equal(await home.increment(home, identityOf(index), 25_000), 2));
    return `${seconds.toFixed(1)} s`;
  },

  watch: async ({ caller, home }) => {
    const [watcher, host] = [caller.peers[0], home.peers[0]];
    const identity = `${caller.name}-watched`;
    const proxy = await eventually(
      async () => (await watcher.call<{ id: string } | null>('where', { kind: caller.nameOf(home, 'Hello'), identity })) ?? false,
      PATIENCE,
    );
    await watcher.call('watch', proxy);
    const ended = watcher.waitFor('terminated', ({ who }) => (who as typeof proxy).id === proxy.id, PATIENCE);
    // The proxy starts to watch the actor a moment later. So end the actor until the watcher is notified.
    const endActor = async () => {
      const actor = await host.call<object | null>('where', { kind: 'Hello', identity });
      if (actor !== null) await host.call('kill', { ...actor, poison: true });
      return Promise.race([ended, elapse(500, 'the time limit of one attempt').then(() => false as const)]);
    };
    return String((await eventually(endActor, PATIENCE))['why']);
  },
};

describe('members of different clusters', { skip: tooFewClusters }, () => {
  let system: HybridSystem;
  let gateways: GatewayProcess[];

  before(async () => {
    system = await HybridSystem.start();
    gateways = await Promise.all([system.startGateway(), system.startGateway()]);
    // The first calls can be slow, because all processes have just started.
    await Promise.all(system.pairs.map(({ caller, home }) => eventually(() => caller.increment(home, 'first'), PATIENCE)));
  });
  after(() => system.close());

  for (const { kind, absent } of absentPeers) it(`not available: ${kind}`, { skip: absent ?? false }, () => {});
  for (const { name } of CLUSTERS) if (leftOut(name)) it(`left out: ${name}`, { skip: leftOut(name) }, () => {});

  it('receive the messages of topics in other clusters', async () => {
    const [first, last] = [system.clusters[0]!.peers, system.clusters.at(-1)!.peers];
    const transfer = async (topic: string, [publisher]: typeof first, [, subscriber]: typeof first) => {
      await subscriber.call('subscribe', { topic });
      const received = subscriber.waitFor('message', ({ json }) => (json as { name?: string }).name === topic, PATIENCE);
      // Topics do not store messages, and the gateway has possibly not subscribed yet.
      await eventually(async () => {
        await publisher.call('publish', { topic, type: 'hello.HelloRequest', json: { name: topic } });
        return Promise.race([received, elapse(500, 'the time limit of one attempt').then(() => false as const)]);
      }, PATIENCE);
    };
    await Promise.all([transfer('prices', first, last), transfer('orders', last, first)]);
  });

  it('lose at most one call of Go when a gateway leaves and another one joins', async (t) => {
    const load = new Load(system.pairs);
    await load.next();
    const leavingMs = performance.now();
    assert.equal((await gateways.shift()!.stop()).code, 0);
    const leftMs = performance.now();
    await load.next();
    gateways.push(await system.startGateway());
    await load.next();
    await load.stop();
    const lost = withoutLossOfGo(load.failures, ({ startedMs }) => startedMs >= leavingMs && startedMs < leftMs);
    assert.deepEqual(lost, []);
    t.diagnostic(`${load.calls} calls, ${load.failures.length} failed`);
  });

  it('reach each other again when a killed gateway was removed', async (t) => {
    const load = new Load(system.pairs);
    await load.next();
    const killed = gateways.shift()!;
    const killedMs = performance.now();
    await killed.process.kill();
    const secondsUntil = (endMs: number) => ((endMs - killedMs) / 1000).toFixed(1);
    const removed = eventually(async () => (await system.countPeersThatList(killed)) === 0, PATIENCE);
    const [removedMs, gateway] = await Promise.all([removed.then(() => performance.now()), system.startGateway()]);
    gateways.push(gateway);
    await load.stop();
    const lastFailureMs = Math.max(killedMs, ...load.failures.map(({ startedMs }) => startedMs));
    await elapse(Math.max(0, killedMs + MAX_RECOVERY_MS - performance.now()), 'the promised time of the recovery');
    const later = new Load(system.pairs);
    await later.next();
    await later.stop();
    assert.deepEqual(later.failures, []);
    t.diagnostic(`${load.calls} calls, ${load.failures.length} failed, the last one after ${secondsUntil(lastFailureMs)} s`);
    t.diagnostic(`removed after ${secondsUntil(removedMs)} s`);
  });

  // The other tests call these kinds under other names, for which Go has no generated clients.
  it('reply to generated clients of Go from C#', { skip: skipWithout('csharp', 'go-p2', 'go-s') }, async () => {
    const caller = await system.joinEmptyCluster([]);
    const call = async (kind: string, method: number, type: string) =>
      (await caller.call<Reply>('request', { kind, identity: 'generated', method, type: `hello.${type}`, timeoutMs: 25_000 })).json;
    await eventually(async () => assert.deepEqual(await call('Hello', 0, 'HelloRequest'), { message: 'Hello  from csharp' }), PATIENCE);
    assert.deepEqual([await call('Counter', 1, 'Empty'), await call('Slow', 0, 'SleepRequest')], [{}, {}]);
    assert.deepEqual(await call('Failing', 1, 'HelloRequest'), { reason: 'REFUSED', message: 'this grain refuses' });
    await caller.stop();
  });

  it('are warned if members of two clusters host the same kind', async () => {
    const newcomer = await system.joinEmptyCluster(['Hello']);
    const { address } = await newcomer.ready;
    const conflict = `members of ${EMPTY_CLUSTER} also host Hello (${address})`;
    for (const gateway of gateways) {
      await eventually(() => gateway.errorLines.some((line) => line.includes(conflict)), PATIENCE);
      const metrics = await (await fetch(`http://${gateway.addresses.http}/metrics`)).text();
      assert.ok(metrics.includes(`protogate_federation_conflicts{membership="${EMPTY_CLUSTER}",kind="Hello"} 1\n`), metrics);
    }
    // A new gateway does not offer the kind there.
    const latest = await system.startIncompleteGateway();
    assert.ok(latest.errorLines.some((line) => line.includes(`cannot join ${EMPTY_CLUSTER} yet`) && line.includes(conflict)));
    await latest.stop();
    await newcomer.stop();
  });

  it('call each other', async (t) => {
    const table = [['caller → home'], ['---'], ...system.pairs.map(({ caller, home }) => [`${caller.name} → ${home.name}`])];
    for (const [column, check] of Object.entries(CHECKS)) {
      const cells = system.pairs.map((pair) =>
        check(pair).catch((cause) => {
          throw new Error(`${pair.caller.name} → ${pair.home.name}, ${column}: ${cause}`, { cause });
        }),
      );
      for (const [row, cell] of [column, '---', ...(await Promise.all(cells))].entries()) table[row]!.push(cell);
    }
    for (const row of table) t.diagnostic(`| ${row.join(' | ')} |`);
  });

  for (const { service, home, skip } of ZOO)
    it(`call ${service} with each form of argument and result, as generated clients do`, { skip }, async () => {
      for (const { name, peers } of system.clusters) if (name !== home) await checkZoo(peers[0], service);
    });

  it('are all still running, and list each other', async () => {
    for (const { name, peers } of system.clusters) {
      const nodes = await Promise.all(peers.map((peer) => peer.ready));
      const members = [...nodes.map(({ address }) => address), ...gateways.map(({ addresses }) => addresses.memberships[name]!)];
      for (const peer of peers) assert.deepEqual([...(await addressesIn(peer))].sort(), members.sort(), name);
    }
  });
});

/** Reads an error as C# or Go callers receive it. */
function errorIn({ reason, message, code = reason, err = message }: Readonly<Record<string, unknown>>) {
  return { code: String(code), text: err };
}
