import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import type { Clusters } from '../../../src/gateway/api/clusters.ts';
import type { RunningGateway } from '../../../src/index.ts';
import { eventually, freePort } from '../../../src/kit/testkit/index.ts';
import { NatsStore } from '../../../src/nats.ts';
import { elapse } from '../../elapse.ts';
import { ConsulProxy } from '../../member/providers/consul-proxy.ts';
import { TcpProxy } from '../../tcp-proxy.ts';
import { kinds } from '../persistent-module.ts';
import { Rig } from '../rig.ts';
import { events } from './cut-off-module.ts';

const PATIENT = { timeoutMs: 90_000, everyMs: 250 };
const TTL_MS = 6000;

const rig = await Rig.forFile({ jetStream: true });

async function call({ clusters }: RunningGateway, path: string, timeoutMs = 10_000): Promise<Record<string, string>> {
  const [kind, identity, method] = path.split('/') as [string, string, string];
  const json = 'application/json' as const;
  const request = { kind, identity, method, contentType: json, accept: json, body: Buffer.from('{}'), headers: {}, timeoutMs };
  return JSON.parse(Buffer.from((await clusters.call(request)).body).toString());
}

const idOf = ({ clusters }: RunningGateway) => clusters.members().find(({ self }) => self)?.id;
const addressOf = ({ addresses }: RunningGateway) => Object.values(addresses.memberships)[0]!;
const detailOf = (gateway: RunningGateway) => Object.values(gateway.status().memberships)[0]!.detail;

describe('a gateway that is cut off', { concurrency: true }, () => {
  /** Starts two gateways with proxies to Consul and in front of themselves, and an actor on the first one. */
  async function twoMembers(t: TestContext, name: string, settings: object = {}, consulUrl = rig.consul.url) {
    const own = rig.sharedWith(t);
    const start = async (url: string) => {
      const port = await freePort();
      const [consul, inbound] = [await TcpProxy.start(own, url), await TcpProxy.start(own, port)];
      const addresses = {
        listen: `127.0.0.1:${port}`,
        advertise: inbound.address,
        provider: { consul: { url: `http://${consul.address}` } },
      };
      const memberships = [rig.membership(name, { memberTtl: TTL_MS, ...addresses, ...settings })];
      return { consul, inbound, gateway: await own.gateway({ memberships, host: 'test/gateway/clusters/cut-off-module.ts' }) };
    };
    const [a, b] = [await start(consulUrl), await start(rig.consul.url)];
    await eventually(() => [a, b].every(({ gateway }) => gateway.clusters.members().length === 2), PATIENT);
    const hostOf = async (gateway: RunningGateway, identity: string, timeoutMs?: number) =>
      (await call(gateway, `Hello/${identity}/SayHello`, timeoutMs))['message'];
    let number = 0;
    while ((await hostOf(a.gateway, `${name}${number}`)) !== a.inbound.address) number++;
    const identity = `${name}${number}`;
    return { a, b, identity, hostFor: (gateway: RunningGateway, timeoutMs?: number) => hostOf(gateway, identity, timeoutMs) };
  }

  for (const [from, dialect] of [
    ['Consul', 'csharp'],
    ['Consul', 'go'],
    ['Consul and the members', 'go'],
  ] as const) {
    it(`from ${from} stops its actors before another starts them, and returns: ${dialect}`, async (t) => {
      const { a, b, identity, hostFor } = await twoMembers(t, `${dialect}-${from.length}-`, { dialect });
      const proxies = from === 'Consul' ? [a.consul] : [a.consul, a.inbound, b.inbound];
      for (const proxy of proxies) proxy.cut();
      await eventually(async () => (await hostFor(b.gateway, 500)) === b.inbound.address, PATIENT);
      assert.deepEqual(events.get(identity), [`start ${a.inbound.address}`, `stop ${a.inbound.address}`, `start ${b.inbound.address}`]);
      await assert.rejects(hostFor(a.gateway, 200), { code: 'UNREACHABLE', outcome: 'not-applied' });
      assert.equal(a.gateway.status().ready, false);
      assert.match(detailOf(a.gateway), /cannot renew its registration/);
      await eventually(() => b.gateway.clusters.members().length === 1, PATIENT);
      const former = idOf(a.gateway);
      for (const proxy of proxies) proxy.heal();
      await eventually(() => a.gateway.status().ready, PATIENT);
      assert.notEqual(idOf(a.gateway), former);
      await hostFor(a.gateway);
    });
  }

  it('with its Consul agent stops its actors before its TTL, because the servers give up the agent', async (t) => {
    const agent = await ConsulProxy.start(rig.consul.url);
    const { a, b, identity } = await twoMembers(t, 'agent', { memberTtl: '10m' }, agent.url);
    t.after(() => agent.stop());
    agent.fault = ({ path }) => (path.startsWith('/v1/agent/') ? undefined : { status: 500 });
    for (const proxy of [a.inbound, b.inbound]) proxy.cut();
    await eventually(() => events.get(identity)?.length === 2, PATIENT);
    assert.doesNotMatch(detailOf(b.gateway), /cannot renew/);
  });

  it('from Consul, like all members, keeps its actors, and needs no Consul to recover from other faults', async (t) => {
    const { a, b, identity, hostFor } = await twoMembers(t, 'outage');
    for (const proxy of [a.consul, b.consul]) proxy.cut();
    await elapse(1.5 * TTL_MS, 'Consul is down for longer than the TTL');
    for (const { gateway } of [a, b]) assert.equal(await hostFor(gateway), a.inbound.address);
    assert.equal(events.get(identity)?.length, 1);

    for (const proxy of [a.inbound, b.inbound]) proxy.cut();
    await eventually(() => events.get(identity)?.length === 2, PATIENT);
    const waiting = hostFor(a.gateway, 60_000);
    // For the first gateway, the process of the second one has ended.
    b.inbound.close();
    assert.equal(await waiting, a.inbound.address);
  });

  /** Starts two gateways whose kind Counter needs a server that each reaches through its own proxy. */
  async function twoHosts(t: TestContext, name: string, configOf: (url: string, index: number) => Promise<object> | object) {
    const own = rig.sharedWith(t);
    const start = async (index: number) => {
      const proxy = await TcpProxy.start(own, rig.server.url);
      const memberships = [rig.membership(name, { dialect: 'csharp' })];
      return { proxy, gateway: await own.gateway({ memberships, ...(await configOf(`nats://${proxy.address}`, index)) }) };
    };
    const [a, b] = [await start(0), await start(1)];
    const hosts = ({ clusters }: RunningGateway) => clusters.kinds().find(({ kind }) => kind.endsWith('Counter'))?.members ?? [];
    const expectHosts = (...expected: readonly (typeof a)[]) =>
      eventually(() => {
        const addresses = expected.map(({ gateway }) => addressOf(gateway)).sort();
        assert.ok(a.gateway.status().memberships[name]?.ready);
        assert.deepEqual([...hosts(a.gateway)].sort(), addresses);
      }, PATIENT);
    const callAll = () => Promise.all(Array.from({ length: 12 }, (_, index) => call(a.gateway, `Counter/${index}/Increment`)));
    await expectHosts(a, b);
    await callAll();
    return {
      a,
      b,
      start,
      logger: own.logger,
      expectHosts,
      callAll,
      outage: () => (a.gateway.clusters as Clusters).outage({ kind: 'Counter' }),
    };
  }

  const withStore = (t: TestContext, name: string) =>
    twoHosts(t, name, async (url, index) => {
      const host = join(rig.folder, `${name}${index}.mjs`);
      const store = new NatsStore({ url, bucket: name });
      t.after(() => store.close());
      // Each gateway needs its own module.
      Object.assign(globalThis, { [host]: { kinds, store } });
      await writeFile(host, `export const { kinds, store } = globalThis[${JSON.stringify(host)}];`);
      return { host };
    });

  const withProgram = async (t: TestContext, name: string) => {
    const program = await rig.sharedWith(t).connect();
    program.subscribe(`${name}.>`, { callback: (_, request) => void request.respond('{}') });
    await program.flush();
    const programs = [{ kind: 'hello.Counter', in: name, subject: `${name}.{identity}.{method}` }];
    return twoHosts(t, name, (url) => ({ programs, http: {}, nats: { url, prefix: `api-${name}`, queue: name } }));
  };

  for (const [from, start] of [
    ['store', withStore],
    ['connection', withProgram],
  ] as const) {
    it(`from its ${from} leaves the actors to the other one, and takes its share again`, async (t) => {
      const { a, b, expectHosts, callAll, outage } = await start(t, from);
      a.proxy.cut();
      await expectHosts(b);
      await callAll();
      await eventually(() => assert.equal(outage(), undefined), PATIENT);
      assert.match(detailOf(a.gateway), /leaves \S*Counter to other gateways/);
      a.proxy.heal();
      await expectHosts(a, b);
      await callAll();
    });
  }

  it('from its data keeps its kinds, and a gateway that starts after the loss refuses calls too', async (t) => {
    const { a, b, start, logger, expectHosts, outage } = await withStore(t, 'lost');
    assert.equal(logger.lines.filter(({ message }) => message.startsWith('created the NATS bucket lost')).length, 1);
    await (await rig.nats.jetstreamManager()).streams.delete('KV_lost');
    await eventually(() => assert.match(outage() ?? '', /did not load a test value: the bucket was deleted/), PATIENT);
    await b.gateway.close();
    const c = await start(2);
    await eventually(() => assert.match(c.gateway.status().dependencies?.[0]?.detail ?? '', /reports that its data is lost/), PATIENT);
    assert.match(c.gateway.status().dependencies?.[0]?.remedy ?? '', /^restore the data/);
    const isAdvisedOnce = ({ message }: Error) => message.split('restore the data').length === 2;
    await Promise.all(
      Array.from({ length: 12 }, (_, index) => assert.rejects(call(c.gateway, `Counter/${index}/Increment`), isAdvisedOnce)),
    );
    await expectHosts(a, c);
    await a.gateway.close();
    await eventually(() => call(c.gateway, 'Counter/0/Increment'), PATIENT);
  });

  it('from its store keeps its kinds if the other one is cut off too, and takes them back if it is alone', async (t) => {
    const { a, b, expectHosts, outage } = await withStore(t, 'all');
    const ids = [a, b].map(({ gateway }) => idOf(gateway));
    const expectOutage = () => eventually(() => assert.match(outage() ?? '', /the store of the module in `host` cannot be used/), PATIENT);
    for (const { proxy } of [a, b]) proxy.cut();
    await expectOutage();
    await elapse(6000, 'a handover would begin');
    assert.deepEqual([idOf(a.gateway), idOf(b.gateway)], ids);

    b.proxy.heal();
    await expectHosts(b);
    b.proxy.cut();
    await expectOutage();
    await b.gateway.close();
    await assert.rejects(call(a.gateway, 'Counter/0/Increment', 1000), ({ code }: { code: string }) => code !== 'NO_SUCH_KIND');
    await expectHosts(a);
  });
});
