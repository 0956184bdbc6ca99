import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { create, type DescMessage, isMessage, type Message, type MessageShape, toBinary } from '@bufbuild/protobuf';
import { ActorSystem, MessageEnvelope, messageOf, PID, type Process, Stop, senderOf } from '../../../src/member/actor/index.ts';
import { type ActivationResponse, ActivationResponseSchema } from '../../../src/member/dialects/csharp/gen/activation_pb.ts';
import {
  IdentityHandoverRequestSchema,
  ReadyForRebalanceSchema,
  RebalanceCompletedSchema,
} from '../../../src/member/dialects/csharp/gen/partition_identity_pb.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import { partitionIdentity } from '../../../src/member/dialects/csharp/partition-identity/index.ts';
import { activationRequest, handoverMessage } from '../../../src/member/dialects/csharp/partition-identity/messages.ts';
import type { DialectMember } from '../../../src/member/dialects/dialect.ts';
import { ActivationRequestSchema, ClusterTopologySchema } from '../../../src/member/dialects/gen/cluster_pb.ts';
import { topologyMessage } from '../../../src/member/dialects/gossip-values.ts';
import type { GossipBoard } from '../../../src/member/dialects/identity-lookup.ts';
import type { Activation, HostedActivations, IdentityLookup, MemberStrategy } from '../../../src/member/dialects/index.ts';
import { MemberRing } from '../../../src/member/hashing/member-ring.ts';
import { ManualClock, MemoryLogger } from '../actor/support.ts';

export const OWN = '10.0.0.1:1';
export const member = (id: string, port: number, ...kinds: string[]): DialectMember => ({ id, host: '10.0.0.1', port, kinds });
export const us = member('a', 1);
export const bob = member('b', 2, 'Hello');
export const eve = member('c', 3, 'Hello');

export const placementOf = ({ host, port }: DialectMember) => new PID(`${host}:${port}`, '$partition-activator');

/** Identities that the hash ring of these members assigns to the address. */
export function owned(address: string, members: readonly DialectMember[], count = 1): string[] {
  const ring = new MemberRing(members);
  const found: string[] = [];
  for (let i = 0; found.length < count; i++) if (ring.ownerOf(`id-${i}`) === address) found.push(`id-${i}`);
  return found;
}

export type Spawn = Pick<Sent, 'to' | 'sender'>;

export interface Sent {
  readonly to: PID;
  readonly message: Message;
  readonly sender: PID | undefined;
}

/** The gossip state of all members. */
export class Board implements GossipBoard {
  readonly values = new Map<string, { bytes: Uint8Array; message: Message }>();
  readonly #listeners = new Set<() => void>();

  set(key: string, message: Message): void {
    this.tell(us.id, key, message);
  }

  tell(memberId: string, key: string, message: Message): void {
    const schema = [ReadyForRebalanceSchema, RebalanceCompletedSchema, ClusterTopologySchema].find((one) =>
      isMessage(message, one as DescMessage),
    );
    this.values.set(`${memberId} ${key}`, { bytes: toBinary(schema as DescMessage, message), message });
    if (memberId !== us.id) for (const listener of this.#listeners) listener();
  }

  read(memberId: string, key: string): Uint8Array | undefined {
    return this.values.get(`${memberId} ${key}`)?.bytes;
  }

  hash(memberId: string, key: string): bigint | undefined {
    return (this.values.get(`${memberId} ${key}`)?.message as { topologyHash?: bigint } | undefined)?.topologyHash;
  }

  onNews(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** The lookup of one member. `sent` contains all messages to other addresses. */
export class Stage {
  readonly clock = new ManualClock();
  readonly logger = new MemoryLogger();
  readonly system = new ActorSystem({ clock: this.clock, logger: this.logger });
  readonly board = new Board();
  readonly sent: Sent[] = [];
  readonly stopped: string[] = [];
  readonly trustedActors: string[] = [];
  readonly misbehaviours: string[] = [];
  readonly hosted = new Map<string, Activation>();
  readonly lookup: IdentityLookup;
  hasOutdatedMessages = false;
  #topology: { hash: bigint; members: readonly DialectMember[] } = { hash: 0n, members: [] };

  constructor(t: TestContext, hosts: readonly string[] = [], memberStrategy: MemberStrategy = 'round-robin') {
    const { system } = this;
    t.after(() => system.shutdown());
    system.setAddress(OWN);
    const wire: Process = {
      sendUserMessage: (to, message) => void this.sent.push({ to, message: messageOf(message) as Message, sender: senderOf(message) }),
      sendSystemMessage: (to, message) => void (message instanceof Stop && this.stopped.push(String(to))),
    };
    system.registry.registerResolver(() => wire);
    const activations: HostedActivations = {
      hosts: (kind) => hosts.includes(kind),
      find: (identity, kind) => this.hosted.get(`${kind}/${identity}`)?.pid,
      afterStop: () => false,
      activate: (identity, kind) => {
        const pid = this.hosted.get(`${kind}/${identity}`)?.pid ?? new PID(OWN, `$${this.hosted.size + 100}`);
        this.hosted.set(`${kind}/${identity}`, { identity, kind, pid });
        return pid;
      },
      tryActivate: (identity, kind) => activations.activate(identity, kind),
      isStopping: () => false,
      all: () => this.hosted.values(),
    };
    const topology = () => this.#topology;
    this.lookup = partitionIdentity.create({
      system,
      logger: this.logger,
      activations,
      gossip: this.board,
      hasOutdatedMessages: () => this.hasOutdatedMessages,
      linked: () => true,
      strategyOf: () => memberStrategy,
      maxActivations: 100,
      idleTimeoutMs: 0,
      forget() {},
      canRead: () => true,
      identify: async () => {},
      trustAsActor: (pid) => void this.trustedActors.push(String(pid)),
      reportMalformed: (_peer, what) => void this.misbehaviours.push(what),
      members: {
        get topology() {
          return topology();
        },
        byAddress: (address) => this.#topology.members.find(({ host, port }) => `${host}:${port}` === address),
        hosts: (kind) => this.#topology.members.some(({ kinds }) => kinds.includes(kind)),
      },
    });
    for (const [id, process] of this.lookup.processes) system.registry.add(id, process);
  }

  get hash(): bigint {
    return this.#topology.hash;
  }

  topology(...members: DialectMember[]): void {
    const hash = csharp.topology.hash(members.map(({ id }) => id));
    this.#topology = { hash, members };
    this.board.set('cluster:topology', topologyMessage(csharp.topology, this.#topology));
    this.lookup.topologyChanged(this.#topology);
  }

  /** The member gossips that it has the same member list and no pending activations. */
  agrees({ id }: DialectMember): void {
    this.board.tell(id, 'cluster:topology', topologyMessage(csharp.topology, this.#topology));
    this.board.tell(id, 'reb:ready', create(ReadyForRebalanceSchema, { topologyHash: this.hash }));
  }

  /** The members agree and have no activations. */
  settle(...others: DialectMember[]): void {
    this.topology(us, ...others);
    for (const other of others) this.agrees(other);
    for (const other of others) this.handOver(other);
    assert.equal(this.board.hash(us.id, 'reb:done'), this.hash);
  }

  said<Desc extends DescMessage>(schema: Desc): (Omit<Sent, 'message'> & { message: MessageShape<Desc> })[] {
    return this.sent.flatMap(({ message, ...rest }) => (isMessage(message, schema) ? [{ ...rest, message }] : []));
  }

  /** The last request for a handover to the member. */
  pull({ port }: DialectMember): PID {
    const asked = this.said(IdentityHandoverRequestSchema).filter(({ to }) => to.address.endsWith(`:${port}`));
    assert.ok(asked.length > 0, `asked ${port}`);
    return asked.at(-1)?.sender as PID;
  }

  chunk(
    from: DialectMember,
    id: number,
    final: boolean,
    activations: readonly (readonly [string, string])[] = [],
    hash = this.hash,
  ): Message {
    const address = `${from.host}:${from.port}`;
    return handoverMessage(
      {
        id,
        final,
        topologyHash: hash,
        sent: 0,
        skipped: 0,
        activations: activations.map(([identity, pid]) => ({ identity, kind: 'Hello', pid: new PID(address, pid) })),
      },
      address,
    );
  }

  handOver(from: DialectMember, ...activations: (readonly [string, string])[]): void {
    this.tell(this.pull(from), this.chunk(from, 1, true, activations), new PID(`10.0.0.1:${from.port}`, '$7'));
  }

  tell(to: PID, message: unknown, sender?: PID): void {
    this.system.registry.get(to).sendUserMessage(to, sender === undefined ? message : new MessageEnvelope(message, sender));
  }

  /** Sends a request of another member to our directory. The replies are in `answers`. */
  ask(identity: string, requestId: number, hash = this.hash, kind = 'Hello'): void {
    this.tell(new PID(OWN, '$partition-identity'), activationRequest(identity, kind, hash), new PID('10.0.0.1:9', 'asker', requestId));
  }

  answers(requestId: number): ActivationResponse[] {
    return this.said(ActivationResponseSchema)
      .filter(({ to }) => to.requestId === requestId)
      .map(({ message }) => message);
  }

  /** Activation requests to placement actors. */
  get spawns() {
    return this.said(ActivationRequestSchema).filter(({ to }) => to.id === '$partition-activator');
  }

  activated(spawn: { readonly to: PID; readonly sender: PID | undefined }, id: string): void {
    this.tell(spawn.sender as PID, create(ActivationResponseSchema, { pid: new PID(spawn.to.address, id), topologyHash: this.hash }));
  }
}

export const pidOf = (answers: readonly ActivationResponse[]) =>
  answers.map(({ pid, failed }) => (failed ? 'failed' : `${pid?.address}/${pid?.id}`));
