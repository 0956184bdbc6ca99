import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { chooseSome } from '../../chosen.ts';
import { elapse } from '../../elapse.ts';
import { type ApiServer, type Json, setPodVariables } from '../../kubernetes/api-server.ts';
import { type Dialect, type PodGateway, type PodProcess, skipWithoutMembers, startGateway, startMember } from '../../kubernetes/members.ts';
import { TestNamespace } from '../../kubernetes/namespace.ts';
import { startApiServer } from '../../kubernetes/start-api-server.ts';
import { Departures } from './departures.ts';
import { Load } from './load.ts';

const LOOKUPS = ['identity', 'activator'] as const;
/** `go`, or the lookup of C#. */
const leftOut = chooseSome(1, [...(skipWithoutMembers('go') ? [] : ['go']), ...(skipWithoutMembers('csharp') ? [] : LOOKUPS)]);
const CALLS_PER_SECOND = process.env['SOAK_SECONDS'] === undefined ? 50 : 200;
/** Longer than a watch (30 s) and its request timeout (5 s). */
const FROZEN_SECONDS = process.env['SOAK_SECONDS'] === undefined ? 40 : 60;
const LONG = { timeoutMs: 90_000 };
/** Go waits 0.5 s for the reply to its gossip, and C# 1.5 s. On a busy machine, some replies are later. */
const LATE_GOSSIP = /sendGossipForMember failed.*timeout|Timeout in GossipReenterAfterSend/;

/** Three real members, two gateways that host a kind, and one gateway that is a client. Each test continues with the pods of the one before. */
export function kubernetesTests(dialect: Dialect, lookup?: (typeof LOOKUPS)[number]): void {
  describe(`${dialect} members on Kubernetes ${lookup ?? ''}`, {
    skip: skipWithoutMembers(dialect) || leftOut(lookup ?? dialect),
  }, () => {
    let server: ApiServer;
    let namespace: TestNamespace;
    let members: PodProcess[];
    let gateways: PodGateway[];
    let client: PodGateway;
    const started: PodProcess[] = [];
    let pods = 0;

    /** Like the kubelet: a pod is ready when its process has started. */
    async function inNewPod<T extends PodProcess>(start: (pod: PodProcess['pod']) => Promise<T>): Promise<T> {
      const process = await start(await namespace.pod({ ip: `127.0.0.${++pods + 1}`, isReady: false }));
      started.push(process);
      await process.pod.setReady(true);
      return process;
    }
    const newMember = () => inNewPod((pod) => startMember(dialect, namespace, pod, { lookup }));
    const newGateway = (role: 'member' | 'client' = 'member') => inNewPod((pod) => startGateway(dialect, namespace, pod, role));
    const everyone = () => [...members, ...gateways, client];
    const listedIds = async (gateway: PodGateway) => (await gateway.get('/v1/members')).map(({ id }: Json) => id).sort();
    const ownId = async (gateway: PodGateway) => (await gateway.get('/v1/members')).find(({ self }: Json) => self)?.id;

    function untilListed(observers: readonly PodProcess[] = everyone(), listed = [...members, ...gateways]): Promise<void> {
      return eventually(async () => {
        for (const observer of observers) assert.deepEqual(await observer.members(), listed.map(({ address }) => address).sort());
      }, LONG);
    }

    async function callFromEveryone(prefix: string): Promise<void> {
      for (const caller of everyone()) await Promise.all(Array.from({ length: 20 }, (_, i) => caller.call(`${prefix}-${i}`)));
    }

    async function endLoad(load: Load, t: TestContext, departures = new Departures()): Promise<void> {
      await load.stop();
      t.diagnostic(`${load.calls} calls, ${load.failures.length} failed, the slowest took ${Math.round(load.slowestMs)} ms`);
      assert.deepEqual(departures.unexplained(load.failures).slice(0, 10), []);
    }

    before(async () => {
      server = await startApiServer();
      setPodVariables(server);
      namespace = await TestNamespace.create(server);
      members = await Promise.all([newMember(), newMember(), newMember()]);
      [client, ...gateways] = await Promise.all([newGateway('client'), newGateway(), newGateway()]);
      await untilListed();
    });

    after(async () => {
      await Promise.all(started.map(({ process }) => process.kill()));
      await server.stop();
      namespace.close();
    });

    it('members and gateways call each other, and agree on the member list', async () => {
      await callFromEveryone('first');
      await eventually(async () => {
        const { memberships } = await gateways[0]!.get('/v1/state');
        assert.deepEqual(
          memberships[0].members.map(({ sameTopology }: Json) => sameTopology),
          [true, true, true, true, true],
        );
      }, LONG);
      assert.deepEqual(await client.pod.metadata(), { labels: { app: 'test' }, annotations: undefined });
    });

    it('doctor finds no fault', async () => {
      for (const gateway of [gateways[0]!, client])
        await eventually(async () => {
          const checks = (await gateway.get('/v1/doctor')).checks.filter(({ group }: Json) => ['kubernetes', 'members'].includes(group));
          assert.deepEqual(
            checks.filter(({ status }: Json) => ['warning', 'error'].includes(status)),
            [],
          );
          assert.equal(checks.filter(({ group, status }: Json) => group === 'kubernetes' && status === 'ok').length, 6);
        });
    });

    it(`a frozen API server evicts nobody for ${FROZEN_SECONDS} s, and calls continue`, async (t) => {
      const ids = await listedIds(gateways[0]!);
      const logs = () => members.flatMap(({ process }) => process.log);
      const earlier = new Set(logs());
      const load = new Load(everyone(), 10);
      server.freeze();
      await elapse(FROZEN_SECONDS * 1000, 'the API server is frozen');
      server.resume();
      await endLoad(load, t);
      for (const gateway of [...gateways, client]) assert.deepEqual(await listedIds(gateway), ids);
      await untilListed();
      // Go warns about each gossip message with the wrong one of its two ids.
      const lines = logs().filter((line) => !earlier.has(line) && !line.includes('INF'));
      const warnings = lines.filter((line) => /gossip|blocked/i.test(line));
      assert.deepEqual(warnings.filter((line) => !LATE_GOSSIP.test(line)).slice(0, 5), []);
      // A member that never replied would cause several warnings per second.
      assert.ok(warnings.length < 2 * FROZEN_SECONDS, warnings.slice(0, 5).join('\n'));
    });

    it(`a rolling restart of all pods at ${CALLS_PER_SECOND} calls per second: gateways lose no call`, async (t) => {
      const load = new Load(everyone(), CALLS_PER_SECOND);
      const departures = new Departures();
      async function replace<T extends PodProcess>(group: T[], start: () => Promise<T>): Promise<void> {
        for (const old of [...group]) {
          const listed = [...members, ...gateways];
          const successor = await start();
          group.push(successor);
          await untilListed([successor]);
          load.add(successor);
          await load.remove(old);
          group.shift();
          await departures.record(old, listed, async () => {
            await old.stop();
            assert.deepEqual(await old.pod.metadata(), { labels: { app: 'test' }, annotations: undefined });
            await old.pod.setReady(false);
            await old.pod.delete();
            await untilListed([...members, ...gateways]);
          });
        }
      }
      try {
        await replace(members, newMember);
        await replace(gateways, newGateway);
        const clients = [client];
        await replace(clients, () => newGateway('client'));
        client = clients[0]!;
      } finally {
        await endLoad(load, t, departures);
      }
      await untilListed();
    });

    it('a gateway whose pod was not ready returns with a new id', async () => {
      const [gateway, other] = gateways as [PodGateway, PodGateway];
      const id = await ownId(gateway);
      await gateway.pod.setReady(false);
      await untilListed([...members, other, client], [...members, other]);
      await eventually(async () => assert.match((await gateway.get('/readyz')).memberships.shop.detail, /but hosts no actors: pod/), LONG);
      await gateway.call('not-ready');
      await gateway.pod.setReady(true);
      await untilListed();
      assert.notEqual(await ownId(gateway), id);
      await callFromEveryone('returned');
    });

    it('a member whose pod was not ready stays out of all lists, also of those of new gateways', async () => {
      const blocked = members.pop()!;
      await blocked.pod.setReady(false);
      await untilListed();
      if (dialect === 'go') {
        // A restarted Go member announces its blocked id again, but does not know that it is blocked.
        await blocked.process.kill();
        started.push(await startMember(dialect, namespace, blocked.pod, { port: Number(blocked.address.split(':')[1]) }));
      }
      await blocked.pod.setReady(true);
      // A C# member removes its labels when it is blocked. A Go member keeps them, and looks like any other.
      if (dialect === 'go')
        await eventually(async () => {
          const { checks } = await client.get('/v1/doctor');
          for (const expected of ['PG214', 'PG305'])
            assert.match(checks.find(({ code }: Json) => code === expected).remedy, /delete the pod/);
        }, LONG);
      else await eventually(async () => (await blocked.pod.metadata()).annotations === undefined, LONG);
      const [laterClient, laterMember] = await Promise.all([newGateway('client'), newGateway()]);
      for (const later of [laterClient, laterMember]) assert.ok(!(await later.members()).includes(blocked.address));
      gateways.push(laterMember);
      await untilListed([laterClient, ...everyone()]);
      await callFromEveryone('without');
    });

    if (dialect === 'csharp')
      it('the only C# member returns after its pod was not ready', async () => {
        await members.pop()!.stop();
        await untilListed();
        const [{ pod }] = members as [PodProcess];
        await pod.setReady(false);
        await untilListed([...gateways, client], gateways);
        await pod.setReady(true);
        await untilListed();
        await callFromEveryone('only');
      });
  });
}
