// @slow
import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { eventually } from '../../../../src/kit/testkit/index.ts';
import { type ActorProcess, EncodedMessage, PID, Props, Terminated } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterOptions, type Member, type ProviderStart } from '../../../../src/member/cluster/index.ts';
import { ClusterTopologySchema } from '../../../../src/member/dialects/gen/cluster_pb.ts';
import { dialects } from '../../../../src/member/dialects/index.ts';
import {
  blankEnvelope,
  DEFAULT_FRAME_LIMITS,
  encodeBatch,
  encodeConnectRequest,
  encodeConnectResponse,
  envelopeCount,
  OutgoingEnvelope,
  readEnvelope,
  readFrame,
} from '../../../../src/member/wire/index.ts';
import { hello } from '../../remote/nodes.ts';
import { type Opened, openRaw, RawPeer } from '../../remote/raw-peer.ts';

const MEMBER_ID = 'd'.repeat(32);
const EMPTY = new Uint8Array(0);

/** A member controlled by the test. It opens its own stream for replies, as all members do. */
class ScriptedMember {
  readonly peer: RawPeer;
  out: Opened | undefined;
  /** True if this member has blocked our member. Its handshake then says so. */
  blocks = false;
  /** Type names of the messages it received. */
  readonly received: string[] = [];

  private constructor(peer: RawPeer) {
    this.peer = peer;
  }

  static async start(id = MEMBER_ID): Promise<ScriptedMember> {
    const member: ScriptedMember = new ScriptedMember(
      await RawPeer.start((frame, stream) => {
        const read = readFrame(frame);
        if (read.kind === 'connect-request')
          stream.write(member.blocks ? Buffer.from(`1a241220${Buffer.from(id).toString('hex')}1801`, 'hex') : encodeConnectResponse(id));
        if (read.kind !== 'batch') return;
        const envelope = blankEnvelope();
        for (let i = 0; i < envelopeCount(read.batch); i++) {
          readEnvelope(read.batch, i, envelope);
          member.received.push(envelope.typeName);
          const { typeName, target, sender, senderRequestId } = envelope;
          if (sender === undefined) continue;
          const requester = new PID('', sender.id, senderRequestId || sender.requestId);
          // Reply only for this actor. Replies for other actors would indicate an identity lookup.
          if (typeName === 'actor.Touch' && target.id === '$pubsub-delivery')
            member.out?.write(batch('actor.Touched', Buffer.from('0a00', 'hex'), requester));
          // If the scripted member did not reply to gossip, our member would close the connections to it after some seconds.
          if (typeName.endsWith('.GossipRequest')) member.out?.write(batch(typeName.replace('Request', 'Response'), EMPTY, requester));
        }
      }),
    );
    return member;
  }

  connect(cluster: Cluster, blockList: readonly string[] = []): void {
    this.out = openRaw(cluster.address);
    this.out.write(connectRequest(this.peer.address, blockList));
  }

  close(): void {
    this.out?.cancel();
    this.peer.kill();
  }
}

function batch(typeName: string, data: Uint8Array, target: string | PID, sender?: PID): Buffer {
  const to = typeof target === 'string' ? new PID('', target) : target;
  return encodeBatch('S', [new OutgoingEnvelope(typeName, data, 0, to, sender, undefined)], 0, DEFAULT_FRAME_LIMITS).frame;
}

/** The member's handshake, byte by byte. Any client of the port can learn the id and the address. */
function connectRequest(address: string, blockList: readonly string[]): Buffer {
  const field = (tag: number, bytes: Buffer) => Buffer.concat([Buffer.from([tag, bytes.length]), bytes]);
  const blocked = blockList.map((id) => field(0x1a, Buffer.from(id)));
  return field(0x12, field(0x12, Buffer.concat([field(0x0a, Buffer.from(MEMBER_ID)), field(0x12, Buffer.from(address)), ...blocked])));
}

for (const dialect of ['csharp', 'go'] as const) {
  describe(`a ${dialect} member and non-members`, () => {
    const closing: (() => unknown)[] = [];
    after(() => Promise.all(closing.map((close) => close())));

    /** Starts our member and a scripted member. After `beforeList`, both are in the member list. `list` changes the member list. */
    const start = async (
      remote: ClusterOptions['remote'] = {},
      beforeList = async (_member: ScriptedMember, _cluster: Cluster, _start: ProviderStart): Promise<void> => {},
    ) => {
      const member = await ScriptedMember.start();
      closing.push(() => member.close());
      const evicted: string[] = [];
      let list = (_others: readonly Member[]) => {};
      const cluster: Cluster = new Cluster({
        dialect,
        cluster: 'x',
        remote: { form: 'S', ...remote },
        onEvicted: (reason) => evicted.push(reason),
        provider: () => ({
          startMember: async (start) => {
            list = (others) => start.onMembers([start.self, ...others]);
            await beforeList(member, cluster, start);
            list([memberAt(member.peer.address)]);
          },
          deregister: async () => {},
          close: async () => {},
        }),
      });
      await cluster.join();
      closing.push(() => cluster.leave());
      return { member, cluster, evicted, list: (others: readonly Member[]) => list(others) };
    };
    const memberAt = (address: string, id = MEMBER_ID): Member => ({
      id,
      host: '127.0.0.1',
      port: Number(address.split(':')[1]),
      kinds: [],
    });

    /** Gossip that would evict this member and remove the sender. */
    const gossip = (cluster: Cluster, blocked = [cluster.memberId]) => {
      const { gossip: codec } = dialects[dialect];
      const value = toBinary(ClusterTopologySchema, create(ClusterTopologySchema, { blocked }));
      const entry = (typeUrl: string, bytes: Uint8Array) => ({
        sequenceNumber: 1n,
        value: { typeUrl, value: bytes },
        localTimestampUnixMilliseconds: 1n,
      });
      const values = {
        [codec.keys.topology]: entry('type.googleapis.com/cluster.ClusterTopology', value),
        [codec.keys.left]: entry('type.googleapis.com/google.protobuf.Empty', EMPTY),
      };
      const request = codec.request({ members: { [MEMBER_ID]: { values } } }, dialect === 'go' ? cluster.memberId : MEMBER_ID);
      return cluster.remote.serialization.serialize(request);
    };

    it('is not evicted by a non-member that uses the id and the address of a member', async () => {
      const { member, cluster, evicted } = await start();
      member.connect(cluster);
      const ended: Terminated[] = [];
      const watcher = cluster.system.root.spawn(
        Props.fromFunction((ctx) => {
          if (ctx.message instanceof Terminated) ended.push(ctx.message);
          else if (ctx.message === 'watch') ctx.watch(new PID(member.peer.address, 'worker'));
        }),
      );
      cluster.system.root.send(watcher, 'watch');
      await eventually(() => member.received.includes('actor.Watch'));
      const { typeName, data } = gossip(cluster);
      const { names } = dialects[dialect];
      const encodedPid = Buffer.concat([
        Buffer.from([0x0a, member.peer.address.length]),
        Buffer.from(member.peer.address),
        Buffer.from('1206776f726b6572', 'hex'),
      ]);
      const attackers = Array.from({ length: 10 }, (_, i) => {
        const attacker = openRaw(cluster.address);
        // Use the member's address and the attacker's own address in turn.
        attacker.write(
          i % 2 === 0 ? connectRequest(member.peer.address, [cluster.memberId]) : encodeConnectRequest('e'.repeat(32), '127.0.0.1:9'),
        );
        attacker.write(batch(typeName, data, names.gossip, new PID(member.peer.address, 'gossip')));
        attacker.write(batch('actor.Terminated', Buffer.concat([Buffer.from([0x0a, encodedPid.length]), encodedPid]), watcher.id));
        return attacker;
      });
      await eventually(() => attackers.every(({ frames }) => frames.length > 0));
      // The member was asked to prove its identity.
      await eventually(() => member.received.includes('actor.Touch'));
      // These rounds of gossip arrive behind the proof.
      const rounds = () => member.received.filter((type) => type.endsWith('.GossipRequest')).length;
      const before = rounds();
      await eventually(() => rounds() >= before + 3);
      assert.deepEqual([evicted, cluster.members.length, ended], [[], 2, []]);
      for (const attacker of attackers) attacker.cancel();
    });

    it('is evicted by the handshake of a member', async () => {
      const { member, cluster, evicted } = await start();
      member.blocks = true;
      member.connect(cluster, [cluster.memberId]);
      await eventually(() => evicted.length === 1);
    });

    it('is evicted by the gossip of a member', async () => {
      const { member, cluster, evicted } = await start();
      member.connect(cluster);
      const { typeName, data } = gossip(cluster);
      member.out?.write(batch(typeName, data, dialects[dialect].names.gossip, new PID(member.peer.address, 'gossip')));
      await eventually(() => evicted.length === 1);
      await eventually(() => cluster.members.length === 1);
    });

    // Go sends each gossip entry only once (cluster.md §6.4).
    if (dialect === 'go')
      for (const isExamined of [false, true])
        it(`accepts gossip that ${isExamined ? 'an older' : 'a newer'} member sent before it was listed`, async () => {
          const { cluster } = await start({}, async (member, cluster, { examine }) => {
            member.connect(cluster);
            await examine?.(isExamined ? [memberAt(member.peer.address)] : []);
            const { typeName, data } = gossip(cluster, []);
            member.out?.write(batch(typeName, data, dialects[dialect].names.gossip, new PID(member.peer.address, 'gossip')));
            await eventually(() => member.received.includes('cluster.GossipResponse'));
            assert.equal(cluster.members.length, 0);
          });
          // The gossip announced the departure of the member.
          await eventually(() => cluster.members.length === 1);
        });

    it('connects to a new member after non-members have used up their share of the connections', async () => {
      const { member, cluster, list } = await start({ maxEndpoints: 16 });
      const nonMembers = await Promise.all(
        Array.from({ length: 20 }, (_, i) =>
          RawPeer.start((frame, stream) => {
            if (readFrame(frame).kind === 'connect-request') stream.write(encodeConnectResponse(`non-member ${i}`));
          }),
        ),
      );
      const { envelopesReceived } = cluster.remote.stats;
      for (const nonMember of nonMembers) {
        closing.push(() => nonMember.kill());
        const out = openRaw(cluster.address);
        closing.push(() => out.cancel());
        out.write(encodeConnectRequest('e'.repeat(32), nonMember.address));
        out.write(batch('actor.Touch', EMPTY, '$pubsub-delivery', new PID(nonMember.address, 'me')));
      }
      await eventually(() => nonMembers.filter(({ streams }) => streams.length > 0).length >= 4);
      // Our member has tried to reply to all. It must keep the connections that are reserved for members.
      await eventually(() => cluster.remote.stats.envelopesReceived >= envelopesReceived + nonMembers.length);
      const newcomer = await ScriptedMember.start();
      closing.push(() => newcomer.close());
      list([memberAt(member.peer.address), memberAt(newcomer.peer.address, 'f'.repeat(32))]);
      await eventually(() => {
        cluster.system.root.send(new PID(newcomer.peer.address, 'ear'), new EncodedMessage('google.protobuf.Empty', EMPTY));
        return newcomer.received.includes('google.protobuf.Empty');
      });
    });

    it('limits the number of watchers and of spawned actors, and reserves a part of both limits for members', async () => {
      const { member, cluster } = await start({ kinds: { Idle: Props.fromFunction(() => {}) }, maxSpawned: 4 });
      member.connect(cluster);
      const field = (tag: number, bytes: Uint8Array) => Buffer.concat([Buffer.from([tag, bytes.length]), bytes]);
      const spawn = (out: Opened | undefined, address: string, name: string) => {
        const request = Buffer.concat([field(0x0a, Buffer.from(name)), field(0x12, Buffer.from('Idle'))]);
        out?.write(batch('remote.ActorPidRequest', request, '$activator', new PID(address, 'me')));
      };
      const nonMember = openRaw(cluster.address);
      closing.push(() => nonMember.cancel());
      nonMember.write(encodeConnectRequest('e'.repeat(32), '127.0.0.1:9'));
      for (let i = 0; i < 10; i++) spawn(nonMember, '127.0.0.1:9', `non-member ${i}`);
      const spawned = () => [...cluster.system.registry.ids].filter((id) => /^(non-member|member) \d/.test(id));
      await eventually(() => spawned().length === 2);
      for (let i = 0; i < 10; i++) spawn(member.out, member.peer.address, `member ${i}`);
      await eventually(() => assert.deepEqual(spawned(), ['non-member 0', 'non-member 1', 'member 0', 'member 1']));

      const watched = cluster.system.registry.find('non-member 0') as ActorProcess;
      const watch = (out: Opened | undefined, address: string, id: string) => {
        const pid = Buffer.concat([field(0x0a, Buffer.from(address)), field(0x12, Buffer.from(id))]);
        out?.write(batch('actor.Watch', field(0x0a, pid), 'non-member 0'));
      };
      const { stats } = cluster.remote;
      const refused = stats.malformed;
      for (let i = 0; i < 1500; i++) watch(nonMember, '127.0.0.1:9', `watcher ${i}`);
      await eventually(() => stats.malformed - refused >= 100);
      await eventually(() => (watched.cell?.watcherCount ?? 0) >= 1000);
      const before = watched.cell?.watcherCount ?? 0;
      assert.ok(before < 1500);
      await eventually(() => {
        // The member counts as a non-member until it has proved its id.
        watch(member.out, member.peer.address, 'watcher');
        return (watched.cell?.watcherCount ?? 0) > before;
      });
    });

    it('reports dead letters immediately to members, but not to non-members', async () => {
      const { member, cluster } = await start();
      member.connect(cluster);
      const ask = (out: Opened | undefined, address: string) =>
        out?.write(batch('hello.HelloRequest', hello('x').data, 'nobody', new PID(address, 'me')));
      ask(member.out, member.peer.address);
      await eventually(() => member.received.includes('actor.DeadLetterResponse'));
      // C# sends up to a thousand messages per frame. Here, the name of the target has 4 KiB.
      const target = new PID('', 'n'.repeat(4096));
      const { data } = hello('x');
      const requests = Array.from(
        { length: 1000 },
        (_, i) => new OutgoingEnvelope('hello.HelloRequest', data, 0, target, new PID(member.peer.address, '$9', i + 1), undefined),
      );
      member.out?.write(encodeBatch('S', requests, 0, DEFAULT_FRAME_LIMITS).frame);
      await eventually(() => member.received.filter((type) => type === 'actor.DeadLetterResponse').length === 1001);
      const nonMember = await ScriptedMember.start('e'.repeat(32));
      closing.push(() => nonMember.close());
      nonMember.out = openRaw(cluster.address);
      nonMember.out.write(encodeConnectRequest('e'.repeat(32), nonMember.peer.address));
      ask(nonMember.out, nonMember.peer.address);
      nonMember.out.write(batch('actor.Touch', EMPTY, '$pubsub-delivery', new PID(nonMember.peer.address, 'me')));
      await eventually(() => nonMember.received.includes('actor.Touched'));
      assert.deepEqual(nonMember.received, ['actor.Touched']);
      // If a client of the cluster has cached the location of a virtual actor, it may send a request after the actor has stopped.
      nonMember.out.write(batch('hello.HelloRequest', hello('x').data, 'protogate-topic/gone$1', new PID(nonMember.peer.address, 'me')));
      await eventually(() => nonMember.received.includes('actor.DeadLetterResponse'));
    });
  });
}
