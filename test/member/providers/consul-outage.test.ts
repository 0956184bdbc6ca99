import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { ConsulServer } from '../../../src/kit/testkit/consul.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { freePort } from '../../../src/kit/testkit/free-port.ts';
import { elapse } from '../../elapse.ts';
import { consulNode, fastSettings, joinedNodes } from './consul-nodes.ts';
import { ConsulProxy, type Fault } from './consul-proxy.ts';
import { LinesLogger } from './lines-logger.ts';
import { idsOf, type TestNode } from './node.ts';

type Pair = [TestNode, TestNode];

async function startConsul(t: TestContext, persistent = false): Promise<ConsulServer> {
  const consul = await ConsulServer.start({ persistent });
  t.after(() => consul.stop());
  return consul;
}

/** Starts Consul and a proxy that no node uses yet. */
async function startProxy(t: TestContext): Promise<{ proxy: ConsulProxy; consul: ConsulServer }> {
  const consul = await startConsul(t);
  const proxy = await ConsulProxy.start(consul.url);
  t.after(() => proxy.stop());
  return { proxy, consul };
}

/** Starts Consul, a proxy, one node behind the proxy and one that connects directly. */
async function proxied(
  t: TestContext,
  options = {},
): Promise<{ proxy: ConsulProxy; node: TestNode; other: TestNode; consul: ConsulServer }> {
  const { proxy, consul } = await startProxy(t);
  const node = await consulNode(t, proxy.url, options);
  const other = await consulNode(t, consul.url);
  for (const each of [node, other]) await each.join();
  await eventually(() => [node, other].every((each) => each.ids.length === 2));
  return { proxy, node, other, consul };
}

async function registered(consul: ConsulServer): Promise<number> {
  return Object.keys((await (await fetch(`${consul.url}/v1/agent/services`)).json()) as object).length;
}

async function waitForMembers(nodes: readonly TestNode[], expected: readonly TestNode[]): Promise<void> {
  await eventually(() => {
    for (const node of nodes) assert.deepEqual(node.ids, idsOf(...expected));
  });
}

/** Writes enough data that Consul needs some time to read its log after a restart. */
async function growLog(consul: ConsulServer): Promise<void> {
  const changes = Array.from({ length: 64 }, (_, i) => ({
    KV: { Verb: 'set', Key: `key-${i}`, Value: Buffer.alloc(200).toString('base64') },
  }));
  const write = async () => {
    const { ok } = await fetch(`${consul.url}/v1/txn`, { method: 'PUT', body: JSON.stringify(changes) });
    assert.ok(ok);
  };
  for (let i = 0; i < 8; i++) await Promise.all(Array.from({ length: 50 }, write));
}

/** Returns the ModifyIndex of each check. It changes with the status that all members see. */
async function checkIndexes(consul: ConsulServer): Promise<ReadonlyMap<string, number>> {
  const entries = (await (await fetch(`${consul.url}/v1/health/service/orders`)).json()) as {
    Service: { Meta: { id: string }; ID: string };
    Checks: { CheckID: string; ModifyIndex: number }[];
  }[];
  const indexOf = ({ Service, Checks }: (typeof entries)[0]) =>
    Checks.find((check) => check.CheckID === `service:${Service.ID}`)?.ModifyIndex;
  return new Map(entries.map((entry) => [entry.Service.Meta.id, indexOf(entry) ?? 0]));
}

/**
 * Asserts that only members whose check was critical are lost. Each run differs: when Consul returns, other checks expire, and they stay
 * critical for different times.
 */
async function assertOnlyCriticalAreLost(
  t: TestContext,
  consul: ConsulServer,
  pair: Pair,
  before: ReadonlyMap<string, number>,
): Promise<void> {
  const third = await consulNode(t, consul.url);
  await third.join();
  await eventually(() => pair.every((node) => node.ids.includes(third.self.id)));
  const seenCritical = (node: TestNode, now: ReadonlyMap<string, number>) => now.get(node.self.id) !== before.get(node.self.id);
  await eventually(async () => {
    const now = await checkIndexes(consul);
    for (const node of pair) assert.equal(node.lost.length === 1, seenCritical(node, now), node.lost[0]);
  });
  const now = await checkIndexes(consul);
  for (const healthy of pair.filter((node) => !seenCritical(node, now)))
    for (const list of pair.flatMap((node) => node.lists.slice(1))) assert.ok(list.some((member) => member.id === healthy.self.id));
}

/** Waits for much less than the request timeout of these tests, but long enough for a busy machine. */
async function promptly(work: Promise<void>): Promise<void> {
  let done = false;
  const ended = work.then(() => {
    done = true;
  });
  await eventually(() => done);
  await ended;
}

/** Asserts that no node was missing or lost. */
function assertUnaffected(nodes: readonly TestNode[]): void {
  for (const node of nodes) {
    assert.deepEqual(node.lost, []);
    const sizes = node.lists.map((list) => list.length);
    assert.deepEqual(sizes, [...sizes].sort(), 'no list is shorter than the one before');
  }
}

describe('the Consul agent', () => {
  test('restarts with its data: no member is missing, and new members are seen', async (t) => {
    const consul = await startConsul(t, true);
    const pair = (await joinedNodes(t, consul.url, 2, { ttlMs: 30_000 })) as Pair;
    await consul.restart();
    const third = await consulNode(t, consul.url);
    await third.join();
    await waitForMembers([...pair, third], [...pair, third]);
    assertUnaffected(pair);
  });

  test('restarts with a long log: members are not lost while the agent has not yet read their registration', async (t) => {
    const consul = await startConsul(t, true);
    const pair = [await consulNode(t, consul.url, { ttlMs: 30_000 }), await consulNode(t, consul.url, { ttlMs: 30_000 })] as const;
    await pair[0].join();
    await growLog(consul);
    await pair[1].join();
    await waitForMembers(pair, pair);
    await consul.restart();
    const third = await consulNode(t, consul.url);
    await third.join();
    await waitForMembers([...pair, third], [...pair, third]);
    assertUnaffected(pair);
  });

  test('returns after all TTLs have expired: only members that were critical are lost', async (t) => {
    const consul = await startConsul(t, true);
    const pair = (await joinedNodes(t, consul.url, 2)) as Pair;
    const before = await checkIndexes(consul);
    await consul.kill();
    await elapse(fastSettings.ttlMs * 1.5, 'the agent is down for longer than the TTL');
    await consul.restart();
    await assertOnlyCriticalAreLost(t, consul, pair, before);
  });

  test('is frozen for less than the TTL: no effect', async (t) => {
    const consul = await startConsul(t);
    const pair = (await joinedNodes(t, consul.url, 2, { ttlMs: 10_000, requestTimeoutMs: 300, waitMs: 500 })) as Pair;
    consul.pause();
    await elapse(2000, 'the agent is frozen');
    consul.resume();
    const third = await consulNode(t, consul.url);
    await third.join();
    await waitForMembers(pair, [...pair, third]);
    assertUnaffected(pair);
  });

  test('is frozen for longer than the TTL: only members that were critical are lost', async (t) => {
    const consul = await startConsul(t);
    const pair = (await joinedNodes(t, consul.url, 2)) as Pair;
    const before = await checkIndexes(consul);
    consul.pause();
    await elapse(fastSettings.ttlMs * 2, 'the agent is frozen for longer than the TTL');
    consul.resume();
    await assertOnlyCriticalAreLost(t, consul, pair, before);
  });
});

describe('the Consul agent loses its data', { concurrency: 3 }, () => {
  test('while several members run: they do not register again until a new member registers', async (t) => {
    const consul = await startConsul(t);
    const logger = new LinesLogger();
    const pair = (await joinedNodes(t, consul.url, 2, { logger })) as Pair;
    await consul.restart();
    await eventually(() => logger.count(/^error: Consul has lost every registration/) === 2);
    await elapse(10 * fastSettings.refreshMs, 'ten refresh intervals');
    assertUnaffected(pair);
    assert.equal(await registered(consul), 0);
    assert.equal(logger.count(/^error/), 2, 'logged once by each member');

    const newcomer = await consulNode(t, consul.url);
    await newcomer.join();
    await eventually(() => pair.every((node) => node.lost.length === 1));
    await waitForMembers([newcomer], [newcomer]);
  });

  test('while only one member exists: the member registers again with the same id', async (t) => {
    const consul = await startConsul(t);
    const [node] = (await joinedNodes(t, consul.url, 1)) as [TestNode];
    await consul.restart();
    await eventually(async () => (await registered(consul)) === 1);
    const newcomer = await consulNode(t, consul.url);
    await newcomer.join();
    await waitForMembers([node, newcomer], [node, newcomer]);
    assertUnaffected([node]);
  });

  test('after all other members crashed: the member registers again, and removes them after the grace time', async (t) => {
    const consul = await startConsul(t);
    const [node, other] = (await joinedNodes(t, consul.url, 2)) as Pair;
    await consul.kill();
    await other.crash();
    await consul.restart();
    await eventually(async () => (await registered(consul)) === 1);
    assert.equal(node.ids.length, 2, 'kept at first');
    await waitForMembers([node], [node]);
    assert.deepEqual(node.lost, []);
  });
});

describe('replies of Consul', { concurrency: 3 }, () => {
  const isHealth = (path: string) => path.startsWith('/v1/health/');
  const faults: Record<string, Fault> = {
    'error 500': ({ path }) => (isHealth(path) ? { status: 500, body: 'No cluster leader' } : undefined),
    'cut connections': ({ path }) => (isHealth(path) ? 'cut' : undefined),
    'no answer at all': ({ path }) => (isHealth(path) ? 'hang' : undefined),
    'an empty list': ({ path }) => (isHealth(path) ? { headers: { 'x-consul-index': '9' }, body: '[]' } : undefined),
    null: ({ path }) => (isHealth(path) ? { headers: { 'x-consul-index': '9' }, body: 'null' } : undefined),
    'no JSON': ({ path }) => (isHealth(path) ? { body: '<html>' } : undefined),
    'a list of others with a lower index than before': ({ path }) =>
      isHealth(path) && path.includes('index=') ? { headers: { 'x-consul-index': '1' }, body: othersOnly } : undefined,
  };
  const othersOnly = JSON.stringify([{ Service: { ID: 'o', Address: 'h', Port: 1, Tags: [], Meta: { id: 'o' } }, Checks: [] }]);
  for (const [name, fault] of Object.entries(faults))
    test(`${name}: no member is missing, and later changes are seen`, async (t) => {
      const { proxy, node, other, consul } = await proxied(t, { requestTimeoutMs: 400, waitMs: 200 });
      proxy.fault = fault;
      proxy.cutAll();
      const from = proxy.calls.length;
      await eventually(() => proxy.calls.slice(from).filter(({ path }) => isHealth(path)).length >= 3);
      proxy.fault = () => undefined;
      const third = await consulNode(t, consul.url);
      await third.join();
      await waitForMembers([node], [node, other, third]);
      assertUnaffected([node]);
    });

  test('replies with a constantly changing index, or without an index, do not cause a busy loop', async (t) => {
    let next = 1_000_000;
    for (const header of [() => ({ 'x-consul-index': String(next++) }), () => ({})]) {
      const { proxy, node } = await proxied(t);
      const list = JSON.stringify([
        {
          Service: { ID: 'x', Address: '127.0.0.1', Port: node.port, Tags: [], Meta: { id: node.self.id } },
          Checks: [],
        },
      ]);
      proxy.fault = ({ path }) => (isHealth(path) ? { headers: header(), body: list } : undefined);
      proxy.cutAll();
      const from = proxy.calls.length;
      const startedAt = performance.now();
      await elapse(1000, 'the window in which queries are counted');
      const queries = proxy.calls.slice(from).filter(({ path }) => isHealth(path)).length;
      // The limit is ten calls per second, after a burst of five. On a busy machine, the pause may be longer than requested.
      const limit = 7 + (performance.now() - startedAt) / 100;
      assert.ok(queries <= limit, `${queries} queries, at most ${limit} expected`);
      await node.crash();
    }
  });

  test('a member is not lost if heartbeats fail with error 500, until its check expires', async (t) => {
    const { proxy, node, other } = await proxied(t);
    proxy.fault = ({ path }) =>
      path.includes('/check/') ? { status: 500, headers: { 'content-type': 'text/plain' }, body: 'busy' } : undefined;
    const from = proxy.calls.length;
    await eventually(() => proxy.calls.slice(from).some(({ path }) => path.includes('/agent/services')));
    assertUnaffected([node, other]);
    // The check no longer passes. The other node removes this node from its list, so this node must notice that it is lost.
    await eventually(() => node.lost.length === 1);
    await waitForMembers([other], [other]);
  });

  test('a member is lost if it is deregistered while others are listed', async (t) => {
    const { node, other, consul } = await proxied(t);
    const id = encodeURIComponent(`orders-${node.self.id}@${node.address}`);
    await fetch(`${consul.url}/v1/agent/service/deregister/${id}`, { method: 'PUT' });
    await eventually(() => node.lost.length === 1);
    await waitForMembers([other], [other]);
  });
});

test('after a break of the process, a member knows whether it was missing before the watch reports it', async (t) => {
  const { proxy, node, other, consul } = await proxied(t, { ttlMs: 60_000, refreshMs: 60_000 });
  await node.provider.checkRegistration?.();
  assertUnaffected([node, other]);
  const from = proxy.calls.length;
  proxy.fault = ({ path }) => (path.includes('index=') ? 'hang' : undefined);
  await eventually(() => proxy.calls.slice(from).some(({ path }) => path.includes('index=')));
  const id = encodeURIComponent(`service:orders-${node.self.id}@${node.address}`);
  await fetch(`${consul.url}/v1/agent/check/fail/${id}`, { method: 'PUT' });
  await waitForMembers([other], [other]);
  assert.deepEqual(node.lost, []);
  await node.provider.checkRegistration?.();
  assert.equal(node.lost.length, 1);
});

describe('the start of a member', () => {
  test('waits for an agent that is not running yet, and logs this once', async (t) => {
    const consul = await startConsul(t);
    const logger = new LinesLogger();
    await consul.kill();
    const node = await consulNode(t, consul.url, { logger });
    const joining = node.join();
    await elapse(1500, 'the agent is down for several retries');
    await consul.restart();
    await joining;
    await waitForMembers([node], [node]);
    assert.deepEqual(
      logger.lines.filter((line) => line.includes('registering with Consul')),
      ['warn: registering with Consul fails; retrying', 'info: registering with Consul works again'],
    );
  });

  test('rejects with PROVIDER_FAILED, the agent and the reason when it is aborted', async (t) => {
    const url = `http://127.0.0.1:${await freePort()}`;
    const logger = new LinesLogger();
    const node = await consulNode(t, url, { logger });
    const stop = new AbortController();
    const joining = node.join(stop.signal);
    joining.catch(() => {});
    await eventually(() => logger.lines.includes('warn: registering with Consul fails; retrying'));
    stop.abort();
    await assert.rejects(joining, (error: Error & { code?: string }) => {
      assert.equal(error.code, 'PROVIDER_FAILED');
      assert.ok(error.message.includes(url) && error.message.includes('ECONNREFUSED'), error.message);
      return true;
    });
  });

  test('rejects with the last real error when it is aborted during a call', async (t) => {
    // The queries of another node behind the proxy would count as attempts.
    const { proxy } = await startProxy(t);
    let attempts = 0;
    proxy.fault = ({ path }) => {
      if (!path.includes('/health/')) return undefined;
      return attempts++ === 0 ? { status: 500, body: 'no leader today' } : 'hang';
    };
    const node = await consulNode(t, proxy.url, { requestTimeoutMs: 60_000 });
    const stop = new AbortController();
    const joining = assert.rejects(node.join(stop.signal), { code: 'PROVIDER_FAILED', message: /aborted: .*no leader today/ });
    await eventually(() => attempts > 1);
    stop.abort();
    await joining;
    proxy.fault = () => undefined;
  });

  test('stops immediately when it is aborted while the agent hangs, and leaves no registration', async (t) => {
    const { proxy, consul } = await startProxy(t);
    await joinedNodes(t, consul.url, 2);
    const before = await registered(consul);
    for (const hanging of ['/health/', '/service/register', '/check/pass']) {
      proxy.fault = ({ path }) => (path.includes(hanging) ? 'hang' : undefined);
      const node = await consulNode(t, proxy.url, { requestTimeoutMs: 60_000 });
      const stop = new AbortController();
      const from = proxy.calls.length;
      const joining = assert.rejects(node.join(stop.signal), { code: 'PROVIDER_FAILED' });
      await eventually(() => proxy.calls.slice(from).some(({ path }) => path.includes(hanging)));
      stop.abort();
      await promptly(joining);
      proxy.fault = () => undefined;
      await node.leave();
    }
    assert.equal(await registered(consul), before);
  });
});

test('a member can leave while the agent is down', async (t) => {
  const consul = await startConsul(t);
  const [node] = (await joinedNodes(t, consul.url, 1)) as [TestNode];
  await consul.kill();
  await node.leave();
  assert.deepEqual(node.lost, []);
});

test('a member closes immediately while the agent hangs', async (t) => {
  const { proxy, node } = await proxied(t, { requestTimeoutMs: 60_000, waitMs: 60_000 });
  proxy.fault = () => 'hang';
  const from = proxy.calls.length;
  await eventually(() => proxy.calls.slice(from).some(({ path }) => path.includes('/check/')));
  await promptly(node.crash());
});
