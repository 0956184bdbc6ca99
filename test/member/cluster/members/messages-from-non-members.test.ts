// @slow
// A node outside the cluster sends gossip, activation and handover messages to a member. The member must ignore, count and log them.
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { LogFields, Logger } from '../../../../src/common/logger.ts';
import { silentLogger } from '../../../../src/common/logger.ts';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type Actor, EncodedMessage, PID, Started, Stopped } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, type Member, type ProviderFactory, type ProviderStart } from '../../../../src/member/cluster/index.ts';
import { ActivationResponseSchema } from '../../../../src/member/dialects/csharp/gen/activation_pb.ts';
import { GossipRequestSchema } from '../../../../src/member/dialects/csharp/gen/gossip_pb.ts';
import { IdentityHandoverRequestSchema, IdentityHandoverSchema } from '../../../../src/member/dialects/csharp/gen/partition_identity_pb.ts';
import {
  ActivationRequestSchema,
  ActivationTerminatedSchema,
  ClusterTopologySchema,
} from '../../../../src/member/dialects/gen/cluster_pb.ts';
import { GossipRequestSchema as GoGossipRequestSchema } from '../../../../src/member/dialects/go/gen/gossip_pb.ts';
import {
  DEFAULT_FRAME_LIMITS,
  encodeBatch,
  encodeConnectRequest,
  encodeConnectResponse,
  OutgoingEnvelope,
  readFrame,
} from '../../../../src/member/wire/index.ts';
import { type Opened, openRaw, RawPeer } from '../../remote/raw-peer.ts';

const NAMES = Array.from({ length: 20 }, (_, i) => `name-${i}`);
const MAX_INT64 = 2n ** 63n - 1n;

/** A cluster provider in this process. */
class MemoryRegistry {
  readonly #members = new Map<string, Member>();
  readonly #watchers = new Map<string, ProviderStart['onMembers']>();

  readonly provider: ProviderFactory = () => {
    let id = '';
    return {
      startMember: async ({ self, onMembers }) => {
        id = self.id;
        this.#members.set(id, self);
        this.#watchers.set(id, onMembers);
        this.#notify();
      },
      deregister: async () => {
        this.#members.delete(id);
        this.#notify();
      },
      close: async () => void this.#watchers.delete(id),
    };
  };

  #notify(): void {
    for (const onMembers of this.#watchers.values()) onMembers([...this.#members.values()]);
  }
}

/** Records warnings and errors. */
class WarningLog {
  readonly lines: string[] = [];
  readonly logger: Logger = {
    ...silentLogger,
    warn: (_fields: LogFields, message: string) => void this.lines.push(message),
    error: (_fields: LogFields, message: string) => void this.lines.push(`error: ${message}`),
    child: () => this.logger,
  };
}

for (const [dialect, lookup] of [
  ['csharp', 'partition-activator'],
  ['csharp', 'partition-identity'],
  ['go', 'disthash'],
] as const) {
  describe(`${dialect} members with ${lookup}`, () => {
    const registry = new MemoryRegistry();
    const warnings = new WarningLog();
    const active = new Map<string, number>();
    const clusters: Cluster[] = [];
    const evictions: string[] = [];
    let victim: Cluster;
    let other: Cluster;
    let outsider: RawPeer;
    let stream: Opened;

    const kind: ClusterKind = {
      names: 'Resident',
      create: ({ identity }): Actor => ({
        receive: (ctx) => {
          if (ctx.message instanceof Started) active.set(identity, (active.get(identity) ?? 0) + 1);
          if (ctx.message instanceof Stopped) active.set(identity, (active.get(identity) ?? 0) - 1);
          if (ctx.message instanceof EncodedMessage && ctx.sender) ctx.respond(new EncodedMessage('test.Hello', new Uint8Array()));
        },
      }),
    };
    const join = async () => {
      const cluster = new Cluster({
        dialect,
        cluster: 'hostile',
        lookup,
        provider: registry.provider,
        kinds: [kind],
        types: ['test.Hello'],
        logger: warnings.logger,
        remote: { form: 'S' },
        onEvicted: (reason) => evictions.push(reason),
      });
      clusters.push(cluster);
      await cluster.join();
      return cluster;
    };
    const { names } = {
      names:
        dialect === 'csharp'
          ? { gossip: '$gossip', placement: '$partition-activator', eventStream: '$eventstream' }
          : { gossip: 'gossip', placement: 'partition-activator', eventStream: 'eventstream' },
    };
    const gossipSchema = dialect === 'csharp' ? GossipRequestSchema : GoGossipRequestSchema;
    const topologyKey = dialect === 'csharp' ? 'cluster:topology' : 'topology';
    const leftKey = dialect === 'csharp' ? 'cluster:left' : 'left';
    const sendRaw = (target: string, typeName: string, data: Uint8Array, sender?: PID) => {
      const envelope = new OutgoingEnvelope(typeName, data, 0, new PID('', target), sender, undefined);
      stream.write(encodeBatch('S', [envelope], 0, { ...DEFAULT_FRAME_LIMITS, maxBytes: 64 * 1024 * 1024 }).frame);
    };
    const send = <Desc extends DescMessage>(target: string, schema: Desc, message: MessageInitShape<Desc>, sender?: PID) =>
      sendRaw(target, schema.typeName, toBinary(schema, create(schema, message)), sender);
    const me = () => new PID(outsider.address, 'me');
    let marks = 0;
    /** Waits until all sent messages are processed: messages of one stream keep their order, and the last one gets a reply. */
    const waitUntilProcessed = async () => {
      const mark = new PID(outsider.address, `mark-${++marks}`);
      sendRaw('nobody', 'actor.Touch', new Uint8Array(), mark);
      const answered = () => batches().some(({ targets }) => targets.some((target) => target?.id === mark.id));
      await eventually(answered, { timeoutMs: 60_000 });
    };
    const batches = () =>
      outsider.streams.flatMap(({ frames }) =>
        frames.flatMap((bytes) => {
          const frame = readFrame(bytes);
          return frame.kind === 'batch' ? [frame.batch] : [];
        }),
      );
    const countReceived = (typeName: string) => batches().filter(({ typeNames }) => typeNames.includes(typeName)).length;
    const callAll = () =>
      Promise.all(
        clusters.flatMap((cluster) =>
          NAMES.map((name) => cluster.request(name, 'Resident', new EncodedMessage('test.Hello', new Uint8Array()), { timeoutMs: 60_000 })),
        ),
      );

    before(async () => {
      victim = await join();
      other = await join();
      await eventually(() => clusters.every(({ members }) => members.length === 2));
      await victim.consensus(AbortSignal.timeout(60_000));
      await callAll();
      outsider = await RawPeer.start((_frame, accepted) => {
        if (accepted.frames.length === 1) accepted.write(encodeConnectResponse('outsider'));
      });
      stream = openRaw(victim.address);
      stream.write(encodeConnectRequest('outsider', outsider.address));
    });
    after(async () => {
      stream?.cancel();
      outsider?.kill();
      await Promise.all(clusters.map((cluster) => cluster.leave()));
    });

    /** At least `counted` messages were counted as malformed, at most `maxLines` warnings were logged, and members and activations are unchanged. */
    const assertUnharmed = async (counted: number, before: { malformed: number; lines: number }, maxLines: number) => {
      await waitUntilProcessed();
      assert.ok(victim.remote.stats.malformed - before.malformed >= counted, `${victim.remote.stats.malformed - before.malformed} counted`);
      const lines = warnings.lines.slice(before.lines);
      assert.ok(lines.length <= maxLines, lines.join('\n'));
      assert.ok(
        lines.every((line) => !line.startsWith('error')),
        lines.join('\n'),
      );
      assert.deepEqual(evictions, []);
      assert.deepEqual(
        clusters.map(({ members }) => members.length),
        [2, 2],
      );
      await callAll();
      for (const name of NAMES) assert.equal(active.get(name), 1, name);
    };
    const now = () => ({ malformed: victim.remote.stats.malformed, lines: warnings.lines.length });

    it('ignore gossip from a non-member, also when it uses the id of a member', async () => {
      const before = now();
      const blocked = toBinary(ClusterTopologySchema, create(ClusterTopologySchema, { topologyHash: 1n, blocked: [victim.memberId] }));
      const any = (typeUrl: string, value: Uint8Array) => ({ typeUrl: `type.googleapis.com/${typeUrl}`, value });
      const values = {
        [topologyKey]: { sequenceNumber: 1_000_000n, value: any('cluster.ClusterTopology', blocked) },
        [leftKey]: { sequenceNumber: 1_000_001n, value: any('google.protobuf.Empty', new Uint8Array()) },
      };
      const state = { members: { [other.memberId]: { values }, [victim.memberId]: { values }, outsider: { values } } };
      for (const memberId of ['outsider', other.memberId, victim.memberId, '']) send(names.gossip, gossipSchema, { state, memberId }, me());
      send(names.gossip, gossipSchema, { state, memberId: other.memberId });
      await assertUnharmed(dialect === 'csharp' ? 2 : 0, before, 1);
    });

    it('tolerate extreme sequence numbers, thousands of keys, and invalid or huge values in gossip of a member', async () => {
      const before = now();
      const { address } = other;
      const member = new PID(address, names.gossip);
      const invalid = { typeUrl: 'type.googleapis.com/no.Such', value: Buffer.alloc(300, 0xff) };
      const gossip = (values: Record<string, { sequenceNumber: bigint; value?: { typeUrl: string; value: Uint8Array } }>) =>
        send(
          names.gossip,
          gossipSchema,
          { state: { members: { [other.memberId]: { values } } }, memberId: dialect === 'csharp' ? other.memberId : victim.memberId },
          member,
        );
      for (const sequenceNumber of [MAX_INT64, -1n, -MAX_INT64 - 1n]) gossip({ [topologyKey]: { sequenceNumber, value: invalid } });
      gossip(Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`key ${i}`, { sequenceNumber: 1n, value: invalid }])));
      gossip({ large: { sequenceNumber: 1n, value: { typeUrl: 'x', value: Buffer.alloc(1024 * 1024) } }, none: { sequenceNumber: 1n } });
      gossip({ [topologyKey]: { sequenceNumber: 1_000_000_000n, value: invalid } });
      sendRaw(names.gossip, gossipSchema.typeName, Buffer.alloc(100, 0xff), member);
      await assertUnharmed(6, before, 4);
      await victim.consensus(AbortSignal.timeout(60_000));
    });

    it('do not activate actors for invalid requests, and reply to valid ones', async () => {
      const before = now();
      const answered = countReceived(ActivationResponseSchema.typeName);
      const ask = (clusterIdentity: { identity: string; kind: string } | undefined, sender?: PID) =>
        send(names.placement, ActivationRequestSchema, clusterIdentity === undefined ? {} : { clusterIdentity }, sender);
      const count = () => clusters.map(({ system }) => system.registry.size);
      const processes = count();
      ask(undefined, me());
      ask({ identity: 'x', kind: 'Resident' });
      sendRaw(names.placement, ActivationRequestSchema.typeName, Buffer.alloc(100, 0xff), me());
      sendRaw(names.placement, 'hello.Whatever', Buffer.alloc(100), me());
      sendRaw(names.placement, 'actor.PoisonPill', new Uint8Array());
      if (lookup === 'partition-identity') ask({ identity: 'huge'.repeat(100_000), kind: 'Resident' }, me());
      ask({ identity: 'x', kind: '' }, me());
      ask({ identity: 'x', kind: 'Nope\0\u{1f600}' }, me());
      await assertUnharmed(lookup === 'partition-identity' ? 6 : 4, before, 5);
      await eventually(() => countReceived(ActivationResponseSchema.typeName) > answered, { timeoutMs: 60_000 });
      assert.deepEqual(
        count().map((size, i) => size <= processes[i]! + 1),
        [true, true],
      );
    });

    it('ignore a non-member that claims that actors have stopped or moved', async () => {
      const before = now();
      for (const name of NAMES) {
        const { pid } = await victim.get(name, 'Resident');
        const clusterIdentity = { identity: name, kind: 'Resident' };
        send(names.eventStream, ActivationTerminatedSchema, { pid: pid!, clusterIdentity });
        send(names.eventStream, ActivationTerminatedSchema, { pid: { address: '', id: '' }, clusterIdentity });
        send(names.eventStream, ActivationTerminatedSchema, {});
        sendRaw(pid!.id, 'actor.Terminated', Buffer.from([0x0a, 0x04, 0x0a, 0x02, 0x78, 0x3a]));
        // The non-member claims to host the actor, in a handover that it never completes.
        const actors = [{ pid: { address: outsider.address, id: 'mine' }, clusterIdentity }];
        for (const chunkId of [3, 1, 1, -1, 2 ** 31 - 1])
          send(
            '$partition-identity',
            IdentityHandoverSchema,
            { actors, chunkId, final: chunkId === 3, topologyHash: victim.topology.hash },
            me(),
          );
      }
      const members = Array.from({ length: 5000 }, (_, i) => ({ id: `${i}`, host: '127.0.0.1', port: i, kinds: [] }));
      send(names.placement, IdentityHandoverRequestSchema, { currentTopology: { topologyHash: 1n, members }, address: 'x:1' }, me());
      send(names.placement, IdentityHandoverRequestSchema, {}, me());
      await assertUnharmed(NAMES.length, before, 5);
    });
  });
}
