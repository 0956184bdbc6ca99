import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import type { WhereOptions } from '../../../src/gateway/api/cluster-client.ts';
import type { RunningGateway } from '../../../src/gateway/contract.ts';
import type { DoctorReport } from '../../../src/gateway/doctor/check.ts';
import { loadHosted } from '../../../src/gateway/hosting/host-module.ts';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { active, work } from '../greeter-module.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';
import { Rig } from '../rig.ts';

const rig = await Rig.forFile();
const { folder } = rig;

describe('kinds hosted by a gateway', () => {
  const gateways: RunningGateway[] = [];

  before(async () => {
    // No schema defines the kind, so its types must be declared.
    const settings = { role: 'member', wire: { types: ['hello.HelloRequest'] } };
    const memberships = ['csharp', 'go'].map((dialect) => rig.membership(dialect, { dialect, ...settings }));
    for (const host of ['test/gateway/greeter-module.ts', undefined]) gateways.push(await rig.gateway({ memberships, host }));
    await eventually(() => gateways.every((gateway) => gateway.clusters.members().length === 4));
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
    // Now nothing else keeps the gateway in the C# cluster.
    await eventually(() => assert.deepEqual([...active], ['Greeter/slow']));
    const { csharp } = host.status().memberships;
    assert.equal(csharp?.ready, true, csharp?.detail);
    work.emit('finish');
    await reply;
    await drained;
  });

  it('keep their methods if a file in `schemas` is outdated, and the gateway reports the file', async () => {
    const schemas = join(folder, 'outdated');
    await mkdir(schemas);
    const demo = await readFile(join(PACKAGE_FOLDER, 'proto/demo/hello.proto'), 'utf8');
    const reset = /^.*rpc Reset.*\n/m;
    await writeFile(join(schemas, 'hello.proto'), demo.replace(reset, '').replace('service Counter {', `$&\n${reset.exec(demo)![0]}`));
    const memberships = [rig.membership('go', { cluster: 'outdated' })];
    const gateway = await rig.gateway({ memberships, http: {}, schemas: [schemas], host: 'test/gateway/persistent-module.ts' });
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
    const logger = recordingLogger();
    await rig.gateway({ memberships: [rig.membership('no-kinds')], schemas: [], host: join(folder, 'no-kinds.mjs') }, logger);
    assert.ok(logger.lines.some(({ level, message }) => level === 'warn' && /hosts no actors/.test(message)));
  });

  it('require a module that exports them', async () => {
    await assert.rejects(loadHosted(join(folder, 'missing.js')), { code: 'CONFIG_INVALID', message: /missing\.js cannot be loaded/ });
    const empty = join(folder, 'empty.mjs');
    await writeFile(empty, 'export const nothing = 1;');
    await assert.rejects(loadHosted(empty), { code: 'CONFIG_INVALID', message: /does not export `kinds`/ });
  });
});
