import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { ProtogateError } from '../../../src/common/errors.ts';
import { ConsulServer } from '../../../src/kit/testkit/consul.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { Peer, type PeerKind, skipWithout } from '../../../src/kit/testkit/peer.ts';
import { Cluster } from '../../../src/member/cluster/index.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import type { ClusterDialect } from '../../../src/member/dialects/dialect.ts';
import { go } from '../../../src/member/dialects/go/index.ts';
import { consul as provide } from '../../../src/member/providers/consul/index.ts';
import { consulNode, fastSettings, joinedNodes } from './consul-nodes.ts';
import { ConsulProxy } from './consul-proxy.ts';
import { LinesLogger } from './lines-logger.ts';

let consul: ConsulServer;
let clusters = 0;
before(async () => {
  consul = await ConsulServer.start();
});
after(() => consul.stop());

const newCluster = () => `registration-${clusters++}`;

async function startProxy(t: TestContext): Promise<ConsulProxy> {
  const proxy = await ConsulProxy.start(consul.url);
  t.after(() => proxy.stop());
  return proxy;
}

async function put(path: string, body: object = {}): Promise<void> {
  const answer = await fetch(`${consul.url}/v1/${path}`, { method: 'PUT', body: JSON.stringify(body) });
  assert.equal(answer.status, 200, await answer.text());
}

interface Entry {
  readonly Service: { readonly ID: string; readonly Tags: string[]; readonly Address: string; readonly Port: number };
  readonly Checks: { readonly CheckID: string; readonly ServiceTags: string[] }[];
}

async function entriesOf(cluster: string): Promise<Entry[]> {
  return (await (await fetch(`${consul.url}/v1/health/service/${cluster}`)).json()) as Entry[];
}

/** Removes the parts of an entry that differ between two registrations of the same kind. */
function shapeOf(entry: Entry, names: Readonly<Record<string, string>>): unknown {
  const text = Object.entries(names).reduce((rest, [from, to]) => rest.replaceAll(from, to), JSON.stringify(entry));
  return JSON.parse(text, (key, value) =>
    /Index$/.test(key) ? 0 : key === 'Port' ? 1 : /Tags$/.test(key) && value ? [...value].sort() : value,
  );
}

describe('the calls of a member to Consul', () => {
  const parts: readonly [ClusterDialect, (id: string, address: string) => string, object, RegExp, string][] = [
    // The body as recorded from the C# provider, transcripts/csharp-cluster/consul-calls.jsonl; durations in ms.
    [
      csharp,
      (id, address) => `orders-${id}@${address}`,
      { TTL: '10000ms', DeregisterCriticalServiceAfter: '30000ms' },
      /^PUT \/v1\/agent\/check\/pass\/service/,
      '',
    ],
    [
      go,
      (id) => id,
      { TTL: '10000ms', DeregisterCriticalServiceAfter: '60000ms' },
      /^PUT \/v1\/agent\/check\/update\/service/,
      '{"Status":"passing","Output":""}',
    ],
  ];
  for (const [dialect, serviceId, Check, heartbeat, heartbeatBody] of parts)
    test(`are the same as those of a ${dialect.name} node`, async (t) => {
      const proxy = await startProxy(t);
      // Each further heartbeat would cause a query, at any place between those of the watch.
      const times = { ttlMs: dialect.consul.ttlMs, refreshMs: 60_000, waitMs: 20_000 };
      const node = await consulNode(t, proxy.url, { ...times, dialect, kinds: ['Hello', 'Counter'] });
      await node.join();
      await eventually(() => proxy.calls.some(({ path }) => path.includes('index=')));
      await node.leave();

      const ID = serviceId(node.self.id, node.address);
      const calls = proxy.calls.filter(({ path }) => path !== '/v1/agent/self');
      const plain = calls.map(({ method, path }) => `${method} ${decodeURIComponent(path)}`);
      assert.deepEqual(plain.slice(0, 2), ['GET /v1/health/service/orders?consistent', 'PUT /v1/agent/service/register']);
      assert.deepEqual(JSON.parse(calls[1]?.body ?? ''), {
        ID,
        Name: 'orders',
        Tags: ['Counter', 'Hello'],
        Port: node.port,
        Address: '127.0.0.1',
        Check,
        Meta: { id: node.self.id },
      });
      assert.match(plain[2] ?? '', heartbeat);
      assert.equal(calls[2]?.body, heartbeatBody);
      const queries = plain.slice(3).filter((line) => line.startsWith('GET'));
      assert.equal(queries[0], 'GET /v1/health/service/orders?consistent');
      assert.match(queries[1] ?? '', /^GET \/v1\/health\/service\/orders\?consistent&index=\d+&wait=20000ms$/);
      const passes = plain.filter((line) => heartbeat.test(line));
      assert.ok(passes.length >= 1 && passes.every((line) => line.endsWith(`service:${ID}`)));
      assert.equal(
        plain.findLast((line) => line.startsWith('PUT')),
        `PUT /v1/agent/service/deregister/${ID}`,
      );
    });
});

for (const [kind, dialect] of [
  ['csharp', csharp],
  ['go-p', go],
  ['go-s', go],
] as [PeerKind, ClusterDialect][])
  test(`our entry equals that of a live ${kind} node`, { skip: skipWithout(kind) }, async (t) => {
    const cluster = newCluster();
    const peer = await Peer.start({ kind, cluster, consulUrl: consul.url, kinds: ['Hello'] });
    t.after(() => peer.kill9());
    const { memberId, address } = await peer.ready;
    const node = await consulNode(t, consul.url, { cluster, dialect, kinds: ['Hello', 'prototopic'] });
    await node.join();
    await eventually(() => node.ids.length === 2);
    const byId = new Map((await entriesOf(cluster)).map((entry) => [JSON.stringify(entry).includes(memberId), entry]));
    assert.deepEqual(
      shapeOf(byId.get(false)!, { [node.self.id]: 'ID', [node.address]: 'ADDRESS' }),
      shapeOf(byId.get(true)!, { [memberId]: 'ID', [address]: 'ADDRESS' }),
    );
    const seen = node.lists.at(-1)?.find((member) => member.id === memberId);
    assert.deepEqual([`${seen?.host}:${seen?.port}`, [...(seen?.kinds ?? [])].sort()], [address, ['Hello', 'prototopic']]);
  });

test('a member waits until the others can be reached, and does not blame Consul', async (t) => {
  const logger = new LinesLogger();
  const node = await consulNode(t, consul.url, { cluster: newCluster(), logger, random: () => 1 });
  const attempts: number[] = [];
  await node.join(undefined, async () => {
    attempts.push(performance.now());
    if (attempts.length < 7) throw new ProtogateError('UNREACHABLE', 'a member has crashed');
  });
  assert.deepEqual(
    logger.lines.filter((line) => /fails|works/.test(line)),
    ['warn: checking the other members fails; retrying', 'info: checking the other members works again'],
  );
  const [previous = 0, last = 0] = attempts.slice(-2);
  assert.ok(last - previous < 4000, 'the pauses stay short, because a crashed member is soon removed from the list');
});

test('registrations of an earlier process at the address are removed before the new one', async (t) => {
  const cluster = newCluster();
  const proxy = await startProxy(t);
  const observer = await consulNode(t, consul.url, { cluster });
  const [old] = (await joinedNodes(t, consul.url, 1, { cluster, ttlMs: 60_000 })) as [typeof observer];
  await observer.join();
  await eventually(() => observer.ids.length === 2);
  await old.crash();
  const successor = await consulNode(t, proxy.url, { cluster, port: old.port });
  let listedWhenExamined: readonly string[] = [];
  await successor.join(undefined, async () => {
    listedWhenExamined = observer.ids;
  });
  // After a member has left, C# sends nothing to its address for 3 s. The examination waits for a reply, so it has to come later.
  assert.deepEqual(listedWhenExamined, [observer.self.id]);
  await eventually(() => assert.deepEqual(observer.ids, [observer.self.id, successor.self.id].sort()));
  const puts = proxy.calls.filter((call) => call.method === 'PUT').map((call) => call.path.split('/').slice(3, 5).join('/'));
  assert.deepEqual(puts.slice(0, 2), ['service/deregister', 'service/register']);
  // Two changes, because C# blocks a member that joins in the same update in which another leaves.
  assert.deepEqual(
    observer.lists.slice(-3).map((list) => list.length),
    [2, 1, 2],
  );
});

for (const [ours, theirs] of [
  [go, csharp],
  [csharp, go],
] as const)
  test(`a ${ours.name} member does not register if all members are ${theirs.name}`, async (t) => {
    const cluster = newCluster();
    const [member] = await joinedNodes(t, consul.url, 1, { cluster, dialect: theirs });
    const node = await consulNode(t, consul.url, { cluster, dialect: ours });
    await assert.rejects(node.join(), { code: 'CONFIG_INVALID', message: new RegExp(`${cluster}.*dialect ${theirs.name}`) });
    assert.equal((await entriesOf(cluster)).length, 1);
    assert.deepEqual(member?.lost, []);
  });

test('a process that advertises the address of a live member does not remove its registration', async (t) => {
  const name = newCluster();
  const member = (advertise?: string) =>
    new Cluster({
      dialect: 'csharp',
      cluster: name,
      provider: provide({ url: consul.url, ...fastSettings }),
      remote: advertise ? { advertise } : {},
    });
  const owner = member();
  await owner.join();
  const copy = member(owner.address);
  t.after(() => Promise.all([owner.leave(), copy.leave()]));
  await assert.rejects(copy.join(), { code: 'UNREACHABLE', message: new RegExp(`${owner.address}.*${owner.memberId}.*advertise`) });
  assert.deepEqual(
    (await entriesOf(name)).map(({ Service }) => Service.ID),
    [`${name}-${owner.memberId}@${owner.address}`],
  );
});

test('a member waits while its address has an earlier registration that only another agent can remove', async (t) => {
  const cluster = newCluster();
  const node = await consulNode(t, consul.url, { cluster });
  const Service = { ID: 'elsewhere', Service: cluster, Address: '127.0.0.1', Port: node.port, Meta: { id: 'elsewhere' } };
  await put('catalog/register', { Node: 'elsewhere', Address: '127.0.0.1', Service });
  let joined = false;
  const joining = node.join().then(() => {
    joined = true;
  });
  await assert.rejects(eventually(() => joined, { timeoutMs: 400 }));
  await put('catalog/deregister', { Node: 'elsewhere', ServiceID: 'elsewhere' });
  await joining;
});

test('entries without Meta.id, or with the Meta.id of another entry, are skipped with one warning each', async (t) => {
  const cluster = newCluster();
  const logger = new LinesLogger();
  const [node] = (await joinedNodes(t, consul.url, 1, { cluster, logger })) as [Awaited<ReturnType<typeof consulNode>>];
  await put('agent/service/register', { ID: `${cluster}-a`, Name: cluster, Address: 'h', Port: 1 });
  await put('agent/service/register', { ID: `${cluster}-b`, Name: cluster, Address: 'h', Port: 2, Meta: { id: 'twice' } });
  await put('agent/service/register', { ID: `${cluster}-c`, Name: cluster, Address: 'h', Port: 3, Meta: { id: 'twice' } });
  await put('agent/service/register', { ID: `${cluster}-d`, Name: cluster, Address: 'h', Port: 4, Meta: { id: 'z' } });
  await eventually(() => assert.deepEqual(node.ids, [node.self.id, 'twice', 'z'].sort()));
  assert.equal(logger.count(/without Meta.id/), 1);
  assert.equal(logger.count(/same Meta.id/), 1);
});

test('members of another dialect are skipped, and one error lists both groups', async (t) => {
  const cluster = newCluster();
  const logger = new LinesLogger();
  const [node] = (await joinedNodes(t, consul.url, 1, { cluster, logger })) as [Awaited<ReturnType<typeof consulNode>>];
  for (const id of ['gopher', 'vole']) await put('agent/service/register', { ID: id, Name: cluster, Address: id, Port: 1, Meta: { id } });
  await put('agent/service/register', { ID: `${cluster}-x@own:1`, Name: cluster, Address: 'own', Port: 1, Meta: { id: 'x' } });
  await eventually(() => assert.deepEqual(node.ids, [node.self.id, 'x'].sort()));
  const errors = logger.lines.filter((line) => line.startsWith('error'));
  assert.equal(errors.length, 1, errors.join('\n'));
  assert.match(errors[0] ?? '', new RegExp(`csharp \\(.*${node.address}.*gopher:1.*memberships\\[\\]\\.cluster`));
});

test('only entries with all checks passing are members', async (t) => {
  const cluster = newCluster();
  const [node] = (await joinedNodes(t, consul.url, 1, { cluster })) as [Awaited<ReturnType<typeof consulNode>>];
  const checks = [
    { CheckID: `${cluster}-1`, TTL: '60s' },
    { CheckID: `${cluster}-2`, TTL: '60s', Status: 'passing' },
  ];
  await put('agent/service/register', { ID: `${cluster}-a`, Name: cluster, Address: 'h', Port: 1, Meta: { id: 'x' }, Checks: checks });
  for (const [state, listed] of [
    ['pass', true],
    ['warn', false],
    ['pass', true],
    ['fail', false],
  ] as const) {
    await put(`agent/check/${state}/${cluster}-1`);
    await eventually(() => node.ids.includes('x') === listed);
  }
});

describe('two agents of one Consul', () => {
  let client: ConsulServer;
  before(async () => {
    client = await ConsulServer.start({ clientOf: consul });
  });
  after(() => client.stop());

  test('a URL that leads to both agents is rejected before the registration', async (t) => {
    const cluster = newCluster();
    const proxy = await ConsulProxy.start(consul.url, client.url);
    t.after(() => proxy.stop());
    const node = await consulNode(t, proxy.url, { cluster });
    await assert.rejects(node.join(), {
      code: 'CONFIG_INVALID',
      message: `${proxy.url} leads to several Consul agents (protogate, protogate-client): set provider.consul.url to the address of one agent, the one on this machine`,
    });
    assert.ok(proxy.calls.every(({ method }) => method === 'GET'));
  });

  test('if the URL later leads to another agent, the eviction reason contains both agents', async (t) => {
    const proxy = await ConsulProxy.start(client.url);
    t.after(() => proxy.stop());
    const [node] = await joinedNodes(t, proxy.url, 1, { cluster: newCluster() });
    proxy.targets = [consul.url];
    await eventually(() => assert.equal(node?.lost.length, 1));
    assert.match(node?.lost[0] ?? '', /registered with the Consul agent protogate-client, but .* now leads to protogate: set provider/);
  });

  test('a member notices that it was missing while its agent was down', async (t) => {
    const cluster = newCluster();
    const proxy = await ConsulProxy.start(client.url);
    t.after(() => proxy.stop());
    const [observer] = await joinedNodes(t, consul.url, 1, { cluster });
    const node = await consulNode(t, proxy.url, { cluster, ttlMs: 60_000 });
    await node.join();
    await eventually(() => observer?.ids.length === 2 && node.ids.length === 2);
    proxy.fault = () => 'cut';
    proxy.cutAll();
    await client.kill();
    await eventually(() => observer?.ids.length === 1);
    await client.restart();
    await eventually(() => observer?.ids.length === 2);
    proxy.fault = () => undefined;
    await eventually(() => assert.deepEqual(node.lost, ['our check in Consul, or the check of our agent, did not pass for a while']));
  });
});

describe('a warning after the registration', () => {
  const joined = async (t: TestContext, cluster = newCluster()) => {
    const logger = new LinesLogger();
    const node = await consulNode(t, consul.url, { cluster, logger, kinds: ['prototopic'] });
    await node.join();
    return { node, logs: (text: RegExp) => eventually(() => assert.equal(logger.count(text), 1, logger.lines.join('\n'))) };
  };

  test('is logged if a check of the node does not pass', async (t) => {
    await put('agent/check/register', { ID: 'disk', Name: 'disk space', TTL: '1h', Status: 'warning' });
    t.after(() => put('agent/check/deregister/disk'));
    const { node, logs } = await joined(t);
    await logs(/^warn: registered, but not a member .* check "disk space" of the node protogate is warning/);
    await put('agent/check/pass/disk');
    await eventually(() => node.ids.length === 1);
  });

  test('is logged if the node is in maintenance mode', async (t) => {
    await put('agent/maintenance?enable=true&reason=kernel+update');
    t.after(() => put('agent/maintenance?enable=false'));
    const { logs } = await joined(t);
    await logs(/check "Node Maintenance Mode" of the node protogate is critical: kernel update$/);
  });

  test('is only a hint if a member is alone in its cluster, because it can host all actors', async (t) => {
    await joined(t, 'orders');
    const { logs } = await joined(t, 'order');
    await logs(/^info: no other member in order; other clusters in Consul: .*orders/);
  });

  test('is also the reason why a client cannot call actors', async (t) => {
    await joined(t, 'orders');
    const client = new Cluster({ dialect: 'go', cluster: 'ordesr', role: 'client', provider: provide({ url: consul.url }) });
    t.after(() => client.leave());
    await client.join();
    assert.match(client.delay ?? '', /^no other member in ordesr; other clusters in Consul: .*orders/);
  });
});
