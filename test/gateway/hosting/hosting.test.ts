import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { silentLogger } from '../../../src/common/logger.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import type { WhereOptions } from '../../../src/gateway/api/cluster-client.ts';
import type { RunningGateway } from '../../../src/gateway/contract.ts';
import type { DoctorReport } from '../../../src/gateway/doctor/check.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { loadHosted } from '../../../src/gateway/hosting/host-module.ts';
import { loadConfig } from '../../../src/gateway/load-config.ts';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../../src/kit/testkit/programs.ts';
import { work } from '../greeter-module.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

const module = moduleInCheckout('test/gateway/greeter-module.ts');

describe('kinds hosted by a gateway', () => {
  let folder: string;
  let consul: ConsulServer;
  const gateways: RunningGateway[] = [];

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'protogate-host-'));
    consul = await ConsulServer.start();
    const membership = (dialect: string) => ({
      name: dialect,
      dialect,
      cluster: `host-${dialect}`,
      role: 'member',
      listen: '127.0.0.1:0',
      provider: { consul: { url: consul.url } },
      // No schema defines the kind, so its types must be declared.
      wire: { types: ['hello.HelloRequest'] },
    });
    for (const host of [module, undefined]) {
      const file = join(folder, `gateway-${gateways.length}.json`);
      const config = { memberships: [membership('csharp'), membership('go')], schemas: [join(PACKAGE_FOLDER, 'proto/demo')], host };
      await writeFile(file, JSON.stringify(config));
      const loaded = await loadConfig({ file, env: {} });
      gateways.push(await startGateway(loaded.config, { logger: silentLogger, signal: new AbortController().signal }));
    }
    await eventually(() => gateways.every((gateway) => gateway.clusters.members().length === 4));
  });
  after(async () => {
    await Promise.all(gateways.map((gateway) => gateway.drain()));
    await Promise.all(gateways.map((gateway) => gateway.close()));
    await consul.stop();
    await rm(folder, { recursive: true, force: true });
  });

  /** Calls an actor of the first gateway through the second one. */
  const greet = async (identity: string, membership: string) => {
    const reply = await gateways[1]!.clusters.call({
      kind: 'Greeter',
      identity,
      membership,
      method: '-',
      messageType: 'hello.HelloRequest',
      contentType: 'application/json',
      accept: 'application/json',
      body: Buffer.from('{"name":"you"}'),
      headers: {},
    });
    return JSON.parse(Buffer.from(reply.body).toString());
  };

  for (const [dialect, kind] of [
    ['csharp', 'hello.Greeter'],
    ['go', 'Greeter'],
  ] as const) {
    it(`can be called through another gateway of the ${dialect} cluster`, async () => {
      for (let i = 0; i < 50; i++) assert.deepEqual(await greet(`id ${i}`, dialect), { message: `${kind}/id ${i} heard you` });
    });
  }

  it('are not activated by a look-up', async () => {
    const [host, caller] = gateways as [RunningGateway, RunningGateway];
    for (const membership of ['csharp', 'go']) {
      const find = (gateway: RunningGateway, options: WhereOptions) =>
        gateway.clusters.where('Greeter', 'unborn', { membership, ...options });
      const inactive = async (gateway: RunningGateway, options: WhereOptions) => {
        const { owner, ...found } = await find(gateway, options);
        assert.ok([caller, host].some(({ addresses }) => addresses.memberships[membership] === owner));
        return found;
      };
      for (const gateway of [caller, host]) assert.deepEqual(await inactive(gateway, {}), { pid: null, status: 'UNKNOWN', membership });
      // A Go member cannot be asked without activating the actor.
      const status = membership === 'go' ? 'UNKNOWN' : 'NOT_ACTIVE';
      assert.deepEqual(await inactive(caller, { peek: true }), { pid: null, status, membership });
      assert.deepEqual(await inactive(host, { peek: true }), { pid: null, status: 'NOT_ACTIVE', membership });
      const found = await find(caller, { activate: true });
      assert.deepEqual([found.status, found.pid?.address], ['OK', host.addresses.memberships[membership]]);
      for (const gateway of [caller, host]) for (const peek of [false, true]) assert.deepEqual(await find(gateway, { peek }), found);
    }
  });

  it('finish their work before the gateway leaves any cluster, because they may call actors there', async () => {
    const [host] = gateways as [RunningGateway];
    const started = once(work, 'start');
    const reply = greet('slow', 'go');
    await started;
    const drained = host.drain();
    await sleep(300);
    const { csharp } = host.status().memberships;
    assert.equal(csharp?.ready, true, csharp?.detail);
    work.emit('finish');
    await reply;
    await drained;
  });

  it('keep their methods if a file in `schemas` is outdated, and the gateway reports the file', async (t) => {
    const schemas = join(folder, 'outdated');
    await mkdir(schemas);
    const demo = await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto'), 'utf8');
    const reset = /^.*rpc Reset.*\n/m;
    await writeFile(join(schemas, 'hello.proto'), demo.replace(reset, '').replace('service Counter {', `$&\n${reset.exec(demo)![0]}`));
    const file = join(folder, 'outdated.json');
    const go = { name: 'go', dialect: 'go', cluster: 'outdated', listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } };
    const host = moduleInCheckout('test/gateway/persistent-module.ts');
    await writeFile(file, JSON.stringify({ memberships: [go], http: { listen: '127.0.0.1:0' }, schemas: [schemas], host }));
    const { config } = await loadConfig({ file, env: {} });
    const gateway = await startGateway(config, { logger: silentLogger, signal: new AbortController().signal });
    t.after(() => gateway.close());
    const call = async (method: string, body: string) => {
      const json = 'application/json' as const;
      const names = { kind: 'Counter', identity: 'x', method };
      return String(
        (await gateway.clusters.call({ ...names, contentType: json, accept: json, body: Buffer.from(body), headers: {} })).body,
      );
    };
    await call('Increment', '{"delta":"2"}');
    assert.equal(await call('Current', '{}'), '{"value":"2"}');
    const problem = /hello\.proto defines hello\.Counter differently/;
    assert.match(gateway.status().memberships['go']!.detail, problem);
    const { checks } = (await (await fetch(`http://${gateway.addresses.http}/v1/doctor`)).json()) as DoctorReport;
    const found = checks.find(({ title, code }) => code === 'PG001' && problem.test(title));
    assert.deepEqual([found?.status, found?.remedy], ['warning', 'replace the file with the .proto file of the module']);
  });

  it('can be missing in the module, and the gateway warns', async () => {
    await writeFile(join(folder, 'no-kinds.mjs'), 'export const kinds = [];');
    const file = join(folder, 'no-kinds.json');
    const go = { name: 'go', dialect: 'go', cluster: 'no-kinds', listen: '127.0.0.1:0', provider: { consul: { url: consul.url } } };
    await writeFile(file, JSON.stringify({ memberships: [go], host: join(folder, 'no-kinds.mjs') }));
    const logger = recordingLogger();
    const { config } = await loadConfig({ file, env: {} });
    const gateway = await startGateway(config, { logger, signal: new AbortController().signal });
    await gateway.close();
    assert.ok(logger.lines.some(({ level, message }) => level === 'warn' && /hosts no actors/.test(message)));
  });

  it('require a module that exports them', async () => {
    await assert.rejects(loadHosted(join(folder, 'missing.js')), { code: 'CONFIG_INVALID', message: /missing\.js cannot be loaded/ });
    const empty = join(folder, 'empty.mjs');
    await writeFile(empty, 'export const nothing = 1;');
    await assert.rejects(loadHosted(empty), { code: 'CONFIG_INVALID', message: /does not export `kinds`/ });
  });
});
