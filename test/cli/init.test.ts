import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { parse } from 'yaml';
import { firstConfig } from '../../src/cli/init/first-config.ts';
import { silentLogger } from '../../src/common/logger.ts';
import { startGateway } from '../../src/gateway/gateway.ts';
import { loadConfig } from '../../src/gateway/load-config.ts';
import { Schemas } from '../../src/gateway/schemas/schemas.ts';
import { ConsulServer, eventually } from '../../src/kit/testkit/index.ts';
import { Cluster, type ClusterKind } from '../../src/member/cluster/index.ts';
import type { DialectName } from '../../src/member/dialects/index.ts';
import { findClusters } from '../../src/member/providers/consul/clusters.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { elapse } from '../elapse.ts';
import { withFolder } from '../gateway/schemas/shop.ts';
import { run } from './run.ts';

const folder = mkdtempSync(join(tmpdir(), 'protogate-init-'));
after(() => rmSync(folder, { recursive: true }));
// The command searches the current folder for schemas.
process.chdir(folder);
const file = join(folder, 'gateway.yaml');
const proto = join(folder, 'order.proto');
writeFileSync(proto, 'syntax = "proto3"; package shop; message Id { string id = 1; } service Order { rpc Place(Id) returns (Id); }');

const kind = (names: string): ClusterKind => ({ names, create: () => ({ receive() {} }) });

async function checked(): Promise<string> {
  const { code, stderr } = await run(['config', 'check', '-c', file]);
  assert.equal(code, 0, stderr);
  return readFileSync(file, 'utf8');
}

it('writes names in one line, and not as references to environment variables', () => {
  const odd = `a${'\nhost: ./evil.mjs\n'.repeat(4)}`;
  const membership = { name: 'a', dialect: 'go', cluster: `\${HOME}${odd}`, listen: '127.0.0.1:1', kinds: [odd] } as const;
  const text = firstConfig({
    memberships: [membership, { ...membership, name: 'b', kinds: [] }],
    isTemplate: false,
    consul: { url: 'http://127.0.0.1:1', hasToken: false },
    http: '127.0.0.1:2',
    nats: undefined,
    schemaPaths: [],
    schemas: Schemas.load([]),
  });
  assert.doesNotMatch(text, /^ *host:/m);
  assert.equal(parse(text).memberships[0].cluster, `$\${HOME}${odd}`);
  assert.equal(parse(text).federation[0].kind, odd);
});

it('says that kinds are plain actors if the schemas have no service, and lets the user confirm their types', () => {
  const membership = (dialect: DialectName) => ({
    name: dialect,
    dialect,
    cluster: dialect,
    listen: '127.0.0.1:1',
    kinds: [`${dialect}Chat`],
  });
  const text = withFolder({ 'chat.proto': 'syntax = "proto3"; package chat; message Say {} message Said {}' }, (schemas) =>
    firstConfig({
      ...{ memberships: [membership('go'), membership('csharp')], isTemplate: false, nats: undefined, schemaPaths: [] },
      ...{ consul: { url: 'http://127.0.0.1:1', hasToken: false }, http: '127.0.0.1:2', schemas: Schemas.load([schemas]) },
    }),
  );
  const { memberships, federation } = parse(text);
  assert.deepEqual([memberships[1].kinds, memberships[0].wire], [[{ kind: 'csharpChat', service: false }], undefined]);
  assert.equal(federation.length, 2);
  const confirmed = parse(text.replaceAll('# wire:', 'wire:')).memberships;
  assert.deepEqual([confirmed[0].wire, confirmed[1].wire], [{ types: ['chat.Say'] }, undefined]);
});

it('asks for at most 50 services at the same time, because Consul limits the connections', async (t) => {
  const waiting: ServerResponse[] = [];
  let most = 0;
  const busy = createServer(async ({ url }, response) => {
    if (url?.startsWith('/v1/catalog/services'))
      return void response.end(JSON.stringify(Object.fromEntries(Array.from({ length: 120 }, (_, i) => [`s${i}`, ['x']]))));
    waiting.push(response.setHeader('x-consul-index', '1'));
    await elapse(50, 'a slow Consul agent');
    most = Math.max(most, waiting.length);
    for (const each of waiting.splice(0)) each.end('[]');
  }).listen(0, '127.0.0.1');
  t.after(() => busy.close());
  await once(busy, 'listening');
  const { clusters } = await findClusters({ url: `http://127.0.0.1:${(busy.address() as AddressInfo).port}` });
  assert.deepEqual(clusters, []);
  assert.ok(most > 1 && most <= 50, `${most} requests at the same time`);
});

describe('protogate init', () => {
  let server: ConsulServer;
  const nodes: Cluster[] = [];
  before(async () => {
    server = await ConsulServer.start();
  });
  after(async () => {
    await Promise.all(nodes.map((node) => node.leave()));
    await server.stop();
  });
  const start = async (cluster: string, dialect: DialectName, ...kinds: string[]) => {
    const options = { dialect, cluster, provider: consul({ url: server.url }), kinds: kinds.map(kind), logger: silentLogger };
    const node = new Cluster(options);
    nodes.push(node);
    await node.join();
    return node;
  };

  it('writes a template and says what to do if there are no members yet', async () => {
    const { code, stdout } = await run(['init', '--consul', server.url, '--out', file]);
    assert.equal(code, 0);
    assert.match(
      stdout,
      /^no members of Proto\.Actor clusters in Consul .*\n.*gateway\.yaml is only a template\. Start the members and run/,
    );
    assert.match(await checked(), /cluster: my-cluster/);
    const again = await run(['init', '--consul', server.url, '--out', file]);
    assert.deepEqual([again.code, again.stdout], [2, '']);
    assert.match(again.stderr, /gateway\.yaml exists: pass --force/);
    const absent = await run(['init', '--consul', 'http://127.0.0.1:1', '--out', '-']);
    assert.match(absent.stderr, /^Consul at http:\/\/127\.0\.0\.1:1: cannot .*ECONNREFUSED.*\nThis is only a template.*--consul URL/);
    assert.equal(absent.code, 1);
  });

  it('finds the schemas of an application, and leaves out those that cannot be used', async (t) => {
    const files = {
      'Grains/grains.proto': 'package a; import "Messages.proto"; service A { rpc Run(Job) returns (Job); }',
      'Messages/Messages.proto': 'package a; import "Proto.Actor/Protos.proto"; message Job { actor.PID who = 1; }',
      'Messages/obj/Messages.proto': 'package a; message Job {}',
      'Old/Messages.proto': 'package a; message Job {}',
      'tests/broken.proto': 'nonsense',
    };
    t.after(() => rmSync('app', { recursive: true }));
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join('app', name)), { recursive: true });
      writeFileSync(join('app', name), `syntax = "proto3"; ${text}`);
    }
    rmSync(file);
    const { stdout } = await run(['init', '--consul', server.url, '--out', file]);
    assert.match(stdout, /Left out app\/Old\/Messages\.proto: .* a\.Job is defined differently.*\nLeft out app\/tests\/broken\.proto: /);
    assert.deepEqual(parse(await checked()).schemas, ['./app/Messages', './order.proto', './app/Grains/grains.proto']);
  });

  it('does not replace a configuration by a template', async () => {
    writeFileSync(file, 'name: mine');
    const { code, stdout } = await run(['init', '--consul', 'http://127.0.0.1:1', '--out', file, '--force']);
    assert.equal(code, 1);
    assert.match(stdout, /gateway\.yaml stays unchanged/);
    assert.equal(readFileSync(file, 'utf8'), 'name: mine');
  });

  it('finds a cluster without tags by its records, and does not connect to other services without tags', async (t) => {
    let connections = 0;
    const other = createServer()
      .on('connection', () => connections++)
      .listen(0, '127.0.0.1');
    t.after(() => other.close());
    await once(other, 'listening');
    const service = { Address: '127.0.0.1', Port: (other.address() as AddressInfo).port };
    const agent = (path: string, body = {}) =>
      fetch(`${server.url}/v1/agent/service/${path}`, { method: 'PUT', body: JSON.stringify(body) });
    await agent('register', { ...service, Name: 'callers', ID: 'callers@a', Meta: { id: 'callers@a' } });
    t.after(() => agent('deregister/callers@a'));
    await agent('register', { ...service, Name: 'cache' });
    const { clusters } = await findClusters({ url: server.url });
    assert.deepEqual([clusters.map(({ name, dialect }) => `${name} ${dialect}`), connections], [['callers go'], 0]);
  });

  it('writes a configuration with which the gateway joins all clusters and offers their kinds', async (t) => {
    await Promise.all([start('shop', 'csharp', 'shop.Order', 'Hello'), start('shop-go', 'go', 'Stock', 'Order', 'Hello')]);
    const kotlin = await start('prices', 'classic', 'Price');
    const [Address, port] = kotlin.address.split(':');
    for (const service of [
      { Name: 'prices', Address, Port: Number(port), Tags: ['Price'] },
      // Consul registers this service, but refuses to read it.
      { Name: 'bad\n\u001b[2J', Address: '127.0.0.1', Port: 1, Tags: ['x'] },
      { Name: 'database', Address: '127.0.0.1', Port: 1, Tags: ['primary'] },
    ]) {
      await fetch(`${server.url}/v1/agent/service/register`, { method: 'PUT', body: JSON.stringify(service) });
    }
    const { code, stdout, stderr } = await run(['init', '--consul', server.url, '--out', file, '--force', '--schemas', proto]);
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /^prices +classic +Price\nshop +csharp +Hello, shop\.Order\nshop-go +go +Hello, Order, Stock$/m);
    assert.match(stdout, /^Ignored the Consul service bad\\x0a\\x1b\[2J: /m);
    assert.match(stdout, /^Members of prices and shop can call Order of shop-go as shop-go\.Order\.$/m);
    assert.doesNotMatch(stdout, /can call (?:Price|Stock)/);
    const text = await checked();
    assert.deepEqual(text.slice(text.indexOf('federation')).trimEnd().split('\n'), [
      'federation:',
      '  - { kind: shop.Order, from: shop, to: [ prices ] }',
      '  - { kind: shop.Order, from: shop, to: [ shop-go ], as: shop.Order }',
      '  - { kind: Order, from: shop-go, to: [ prices, shop ], as: shop-go.Order }',
      '  # These also need the .proto file of the kind in `schemas`:',
      '  # - { kind: Price, from: prices, to: [ shop, shop-go ] }',
      '  # - { kind: Stock, from: shop-go, to: [ prices, shop ] }',
    ]);
    const httpPort = Number(parse(text).http.listen.split(':')[1]);
    // A running gateway uses its ports. They must stay the same.
    const running = createServer().on('error', () => {});
    await new Promise((resolve) => running.once('error', resolve).listen(httpPort, '127.0.0.1', () => resolve(undefined)));
    t.after(() => running.close());
    const again = await run(['init', '--consul', server.url, '--out', file, '--force', '--schemas', proto]);
    assert.deepEqual([again.code, readFileSync(file, 'utf8')], [0, text]);
    // Other tests may use the ports in the meantime.
    const settings = ['http', 'memberships[0]', 'memberships[1]', 'memberships[2]'].map((key) => `${key}.listen=127.0.0.1:0`);
    const { nats: _, ...config } = (await loadConfig({ file, env: {}, settings })).config;
    const gateway = await startGateway(config, { logger: silentLogger, signal: new AbortController().signal });
    t.after(() => gateway.close());
    await eventually(() => {
      const offered = gateway.clusters.kinds().map((found) => `${found.kind}: ${found.offeredIn}`);
      assert.deepEqual(offered.sort(), ['Hello: ', 'Hello: ', 'Order: prices,shop', 'Price: ', 'Stock: ', 'shop.Order: prices,shop-go']);
    });
  });
});
