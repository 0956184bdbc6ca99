import { randomBytes } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { silentLogger } from '../../common/logger.ts';
import { EncodedMessage } from '../../member/actor/index.ts';
import { Cluster, type ClusterKind } from '../../member/cluster/index.ts';
import type { LookupName } from '../../member/dialects/index.ts';
import { MemberRing } from '../../member/hashing/member-ring.ts';
import { consul } from '../../member/providers/consul/index.ts';
import { eventually } from '../testkit/index.ts';
import { Inbox } from './inbox.ts';
import type { KitNode } from './kit-node.ts';
import type { Schema } from './schema.ts';
import { type KitStream, TappedTransport } from './tapped-transport.ts';
import type { TranscriptLine } from './transcript.ts';

export interface MemberNodeOptions {
  readonly schema: Schema;
  readonly host: string;
  readonly dialect: 'csharp' | 'go';
  readonly cluster: string;
  readonly consulUrl: string;
  /** @default the lookup of the other members */
  readonly lookup?: LookupName;
  /** See `TappedTransport`. */
  readonly name?: string;
  readonly transcript?: TranscriptLine[];
}

/** The kind that the kit hosts in a cluster. Its actors send each message back. */
export const KIT_KIND = 'ConformanceEcho';

/** How many identities the kit tries to find one at a certain member. */
const MAX_IDENTITIES = 100;

/** Types that every peer program has. */
const HELLO_TYPES = ['HelloRequest', 'HelloResponse', 'Add', 'Total', 'SleepRequest', 'Empty'].map((name) => `hello.${name}`);

const echo: ClusterKind = {
  names: KIT_KIND,
  types: HELLO_TYPES,
  create: () => ({
    receive(ctx) {
      if (ctx.message instanceof EncodedMessage) ctx.respond(ctx.message);
    },
  }),
};

/**
 * A real member of the cluster, so that scenarios do not need to handle gossip, renewals and placement themselves. Scenarios add frames of
 * their own to the streams of this member.
 */
export class MemberNode implements KitNode {
  readonly inbox: Inbox;
  readonly transport: TappedTransport;
  readonly cluster: Cluster;

  private constructor(inbox: Inbox, transport: TappedTransport, cluster: Cluster) {
    this.inbox = inbox;
    this.transport = transport;
    this.cluster = cluster;
  }

  /** @throws the errors of `Cluster.join` */
  static async join({ schema, host, dialect, cluster, consulUrl, lookup, name, transcript }: MemberNodeOptions): Promise<MemberNode> {
    const inbox = new Inbox();
    const transport = new TappedTransport(schema, inbox, name, transcript);
    const member = new Cluster({
      dialect,
      cluster,
      provider: consul({ url: consulUrl }),
      kinds: [echo],
      hostTopics: true,
      logger: silentLogger,
      remote: { host, transport },
      ...(lookup && { lookup }),
    });
    await member.join();
    return new MemberNode(inbox, transport, member);
  }

  get address(): string {
    return this.cluster.address;
  }

  get memberId(): string {
    return this.cluster.memberId;
  }

  /** The stream to a member exists soon after the join, because this member sends gossip. */
  async stream(address: string): Promise<KitStream> {
    const connected = () => {
      const stream = this.transport.streams.findLast((open) => open.address === address && open.isInUse && open.status === undefined);
      if (stream === undefined) throw new ProtogateError('UNREACHABLE', `this member has no stream to ${address}`);
      return stream;
    };
    return eventually(connected);
  }

  open(address: string): KitStream {
    return this.transport.openStream(address);
  }

  /** Finds a new identity whose activation runs at this address. @throws UNREACHABLE if there is none */
  async findActivation(address: string, kind: string): Promise<{ readonly identity: string; readonly id: string }> {
    for (let i = 0; i < MAX_IDENTITIES; i++) {
      const identity = randomBytes(6).toString('hex');
      const { pid } = await this.cluster.get(identity, kind);
      if (pid?.address === address) return { identity, id: pid.id };
    }
    throw new ProtogateError('UNREACHABLE', `no activation of ${kind} runs at ${address}`);
  }

  /**
   * Finds a new identity that the hash of the members assigns to this address.
   * @param kind undefined: the member is the directory node of the identity (PartitionIdentity)
   * @throws UNREACHABLE if there is none
   */
  async findIdentity(address: string, kind?: string): Promise<{ readonly identity: string }> {
    const { members, dialect } = this.cluster;
    const owners = kind === undefined ? new MemberRing(members) : dialect.ownership.selector(members);
    for (let i = 0; i < MAX_IDENTITIES; i++) {
      const identity = randomBytes(6).toString('hex');
      if (owners.ownerOf(identity, kind!) === address) return { identity };
    }
    throw new ProtogateError('UNREACHABLE', `${address} owns no identity`);
  }

  close(): Promise<void> {
    return this.cluster.leave();
  }

  /** Ends without a leave message. */
  async crash(): Promise<void> {
    await this.transport.cut();
    await this.close();
  }
}
