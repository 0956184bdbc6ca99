// A gateway that hosts nothing, beside C# members. It must not disturb them, whatever happens to it.

import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { ActivationInfo } from '../../src/gateway/api/cluster-client.ts';
import { eventually, type GatewayProcess, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../src/member/actor/index.ts';
import { Cluster } from '../../src/member/cluster/index.ts';
import { consul } from '../../src/member/providers/consul/index.ts';
import { chooseSome } from '../chosen.ts';
import { elapse } from '../elapse.ts';
import { Rig } from '../gateway/rig.ts';
import { untilConsensus } from './consensus.ts';

/** Longer than the TTL of a registration. A frozen member would be evicted. */
const FREEZE_MS = 10_500;
const PATIENT = { timeoutMs: 60_000 };
const IDENTITIES = Array.from({ length: 30 }, (_, i) => `${i}`);

const LOOKUPS = ['identity', 'storage'];
const leftOut = chooseSome(1, LOOKUPS);

for (const lookup of LOOKUPS)
  describe(`a client of a C# cluster with the lookup ${lookup}`, { skip: skipWithout('csharp') || leftOut(lookup) }, () => {
    let rig: Rig;
    let peers: readonly [Peer, Peer];
    let gateway: GatewayProcess;

    before(async () => {
      rig = await Rig.start();
      const start = () => rig.peer('csharp', 'shop', { kinds: ['Counter'], flags: ['--lookup', lookup] });
      peers = await Promise.all([start(), start()]);
      gateway = await rig.gatewayProcess({ memberships: [rig.membership('m', { dialect: 'csharp', cluster: 'shop' })], http: {} });
      await untilConsensus(peers, 2);
    });
    after(() => rig.close());

    /** Adds 1 to a counter, and returns its value. */
    const addViaGateway = async (identity: string) => {
      const headers = { 'Content-Type': 'application/json', 'Grain-Type': 'hello.Add' };
      const url = `http://${gateway.addresses.http}/v1/grains/Counter/${identity}/-`;
      const response = await fetch(url, { method: 'POST', headers, body: '{"delta":"1"}' });
      const text = await response.text();
      assert.equal(response.status, 200, text);
      return Number(JSON.parse(text).value);
    };
    const addViaMember = async (identity: string, i: number) => {
      const request = { kind: 'Counter', identity, type: 'hello.Add', json: { delta: '1' }, timeoutMs: 10_000 };
      const { json } = await peers[i % 2]!.call<{ json: { value: string } }>('request', request);
      return Number(json.value);
    };

    it('calls the same actors as the members, and is not registered', async () => {
      const first = await Promise.all(IDENTITIES.map((id, i) => (i % 2 ? addViaGateway(id) : addViaMember(id, i))));
      const second = await Promise.all(IDENTITIES.map((id, i) => (i % 2 ? addViaMember(id, i) : addViaGateway(id))));
      assert.deepEqual([new Set(first), new Set(second)], [new Set([1]), new Set([2])]);
      const services = (await (await fetch(`${rig.consul.url}/v1/health/service/shop`)).json()) as unknown[];
      assert.equal(services.length, 2);
    });

    it('looks for an actor without activating it', async () => {
      const peek = async () => (await fetch(`http://${gateway.addresses.http}/v1/grains/Counter/asleep?peek`)).json();
      const activations = async () => {
        const states = await Promise.all(peers.map((peer) => peer.call<{ actors: { Counter: number } }>('state')));
        return states.reduce((sum, { actors }) => sum + actors.Counter, 0);
      };
      const before = await activations();
      const inactive = (await peek()) as ActivationInfo;
      const addresses = await Promise.all(peers.map(async ({ ready }) => (await ready).address));
      // Only the database knows the actors of the lookup `storage`.
      const isKnown = lookup === 'identity';
      assert.deepEqual([inactive.status, inactive.pid], [isKnown ? 'NOT_ACTIVE' : 'UNKNOWN', null]);
      assert.equal(addresses.includes(inactive.owner ?? ''), isKnown);
      assert.equal(await activations(), before);
      await (isKnown ? addViaMember : addViaGateway)('asleep', 0);
      const active = (await peek()) as ActivationInfo;
      assert.deepEqual([active.status, addresses.includes(active.pid?.address ?? '')], ['OK', true]);
      assert.equal(await activations(), before + 1);
    });

    it('uses topics in both directions', async (t) => {
      const client = new Cluster({ dialect: 'csharp', cluster: 'shop', provider: consul({ url: rig.consul.url }), role: 'client' });
      t.after(() => client.leave());
      await client.join();
      const received: unknown[] = [];
      await client.pubSub.subscribe('to-client', (message) => void received.push((message as EncodedMessage).data[1]), PATIENT);
      const mark = peers[0].mark;
      await peers[0].call('subscribe', { topic: 'from-client' });
      const deltas = [1, 2, 3, 4, 5];
      for (const delta of deltas) {
        await peers[1].call('publish', { topic: 'to-client', type: 'hello.Add', json: { delta: `${delta}` }, timeoutMs: 20_000 });
        await client.pubSub.publish('from-client', new EncodedMessage('hello.Add', Buffer.from([8, delta])), PATIENT);
      }
      await eventually(() => assert.deepEqual(received, deltas), PATIENT);
      const seen: number[] = [];
      for await (const event of peers[0].events(mark, AbortSignal.timeout(PATIENT.timeoutMs))) {
        if (event.event !== 'message' || event['type'] !== 'hello.Add') continue;
        seen.push(Number((event['json'] as { delta: string }).delta));
        if (seen.length === deltas.length) break;
      }
      assert.deepEqual(seen, deltas);
    });

    // Only members with the lookup `identity` ever waited for a frozen gateway.
    if (lookup !== 'identity') return;

    // Regression: 4 % of the actors that were started during such a freeze lost their state, when the gateway was a member.
    it('can be frozen without effect on the members, and calls actors immediately afterwards', async () => {
      await addViaGateway('before');
      gateway.process.signal('SIGSTOP');
      const frozenUntil = Date.now() + FREEZE_MS;
      const started: string[] = [];
      for (; Date.now() < frozenUntil; await elapse(50, 'the pace of the load')) {
        const identity = `new-${started.length}`;
        assert.equal(await addViaMember(identity, started.length), 1);
        started.push(identity);
      }
      gateway.process.signal('SIGCONT');
      assert.equal(await addViaGateway('before'), 2);
      const counts = await Promise.all(started.map((id, i) => (i % 2 ? addViaGateway(id) : addViaMember(id, i))));
      assert.deepEqual(new Set(counts), new Set([2]));
    });
  });
