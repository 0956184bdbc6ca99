import assert from 'node:assert/strict';
import { it } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { MessageEnvelope, PID } from '../../../../src/member/actor/index.ts';
import { Gossip, type GossipDeps } from '../../../../src/member/cluster/gossip/gossip.ts';
import { addressOf, type Member } from '../../../../src/member/cluster/members/member.ts';
import { GossipRequestSchema } from '../../../../src/member/dialects/csharp/gen/gossip_pb.ts';
import { ClusterTopologySchema, MemberHeartbeatSchema } from '../../../../src/member/dialects/gen/cluster_pb.ts';
import { heartbeatMessage, readTopology, topologyMessage } from '../../../../src/member/dialects/gossip-values.ts';
import { dialects } from '../../../../src/member/dialects/index.ts';

it('gossip tells the age of the news, the member list, the blocked members and the activations of a member', () => {
  const listed = ['a', 'b'].map((id, i) => ({ id, host: 'h', port: i + 1, kinds: [] }));
  let now = 1000;
  const gossip = new Gossip({
    dialect: dialects.csharp,
    system: { id: 'self', nodeClock: { now: () => now }, root: { send() {} } },
    members: { members: listed, byId: (id: string) => listed.find((member) => member.id === id) },
    onTopologyHash() {},
    messages: [],
  } as unknown as GossipDeps);
  const entry = (typeName: string, value: Uint8Array) => ({
    sequenceNumber: 1n,
    value: { typeUrl: `type.googleapis.com/${typeName}`, value },
  });
  const topology = create(ClusterTopologySchema, { topologyHash: 7n, blocked: ['b', 'left long ago'], members: [{ id: 'a' }] });
  const values = {
    'cluster:topology': entry('cluster.ClusterTopology', toBinary(ClusterTopologySchema, topology)),
    'cluster:heartbeat': entry('cluster.MemberHeartbeat', toBinary(MemberHeartbeatSchema, heartbeatMessage({ Order: 3 }))),
  };
  const request = create(GossipRequestSchema, { memberId: 'a', state: { members: { a: { values } } } });
  gossip.sendUserMessage(new PID('', ''), new MessageEnvelope(request, new PID('h:1', '$gossip')));
  now += 500;
  assert.deepEqual({ ...gossip.newsOf('a') }, { ageMs: 500, topologyHash: 7n, blocked: ['b'], actorCount: { Order: 3 } });
  assert.deepEqual({ ...gossip.newsOf('b') }, { ageMs: undefined, topologyHash: undefined, blocked: [], actorCount: undefined });
});

it('a member gossips itself even if the others do not list it yet, because only blocked members are missing from their own lists', () => {
  const { csharp } = dialects;
  for (const others of [3, 12]) {
    const members = Array.from({ length: others }, (_, i) => ({ id: `m${i}`, host: 'h', port: i + 1, kinds: [] }));
    const gossip = new Gossip({
      dialect: csharp,
      system: { id: 'self', address: 'h:100' },
      members: { byId: () => undefined, byAddress: () => undefined },
      silentMembers: { retain() {} },
      messages: csharp.messages,
    } as unknown as GossipDeps);
    gossip.topologyChanged({ hash: 5n, members, joined: [], left: [] });
    const { hash, members: gossiped } = readTopology(gossip.read('self', csharp.gossip.keys.topology)!);
    assert.equal(hash, 5n);
    assert.equal(gossiped.length, others === 3 ? 4 : 1);
    assert.ok(gossiped.some((member) => addressOf(member) === 'h:100'));
  }
});

it('removes a blocked member although the others gossip only the hash of their long lists', async (t) => {
  const { go } = dialects;
  const ids = ['self', 'healthy', 'blocked', ...Array.from({ length: 9 }, (_, i) => `m${i}`)];
  const members = ids.map((id, i) => ({ id, host: 'h', port: i + 1, kinds: [] }));
  const withoutBlocked = members.filter(({ id }) => id !== 'blocked');
  let now = 0;
  let rounds = 0;
  const departed: string[] = [];
  const gossip = new Gossip({
    dialect: go,
    system: { id: 'self', nodeClock: { now: () => now }, root: { send() {} } },
    members: {
      members,
      byId: (id: string) => members.find((member) => member.id === id),
      byAddress: (address: string) => members.find((member) => addressOf(member) === address),
      departBlocked: (id: string) => void departed.push(id),
    },
    silentMembers: { tick: () => void rounds++, choose: () => [], close() {} },
    intervalMs: 1,
    actorCount: () => ({}),
    onTopologyHash() {},
    messages: go.messages,
  } as unknown as GossipDeps);
  const receive = (id: string, hash: bigint, list: readonly Member[]) => {
    const value = toBinary(ClusterTopologySchema, topologyMessage(go.topology, { hash, members: list }));
    const topology = { sequenceNumber: BigInt(++now), value: { typeUrl: 't', value }, localTimestampUnixMilliseconds: 0n };
    const request = go.gossip.request({ members: { [id]: { values: { topology } } } }, 'self');
    gossip.sendUserMessage(new PID('', ''), new MessageEnvelope(request, new PID(addressOf(members[ids.indexOf(id)]!), 'gossip')));
  };
  const only = (id: string) => members.filter((member) => member.id === id);
  receive('blocked', go.topology.hash(withoutBlocked.map(({ id }) => id)), withoutBlocked);
  receive('healthy', go.topology.hash(ids), only('healthy'));
  gossip.start();
  t.after(() => gossip.stop());
  now += 20_000;
  await eventually(() => rounds >= 5);
  assert.deepEqual(departed, [], 'all others list the member');
  receive('healthy', go.topology.hash(withoutBlocked.map(({ id }) => id)), only('healthy'));
  now += 20_000;
  await eventually(() => assert.deepEqual(departed, ['blocked']));
});
