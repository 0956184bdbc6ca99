import type { DescMessage } from '@bufbuild/protobuf';
import type { Logger } from '../../../common/logger.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import type { Remote } from '../../remote/remote.ts';
import { Reachability } from '../liveness/reachability.ts';
import { SilentMembers } from '../liveness/silent-members.ts';
import type { Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { ClusterTopology } from '../members/topology.ts';
import type { Broadcast } from './broadcast.ts';
import { Consensus } from './consensus.ts';
import { Gossip } from './gossip.ts';

export interface CoordinationDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly logger: Logger;
  readonly random: () => number;
  readonly gossipIntervalMs: number;
  /** Number of activations per hosted kind, including zeros. */
  readonly actorCount: () => Readonly<Record<string, number>>;
  /** See `ReachabilityDeps`. */
  readonly needsAll: () => boolean;
  readonly broadcast: Broadcast;
  /** Called when other members have blocked this member. */
  readonly onBlocked: (reason: string) => void;
  /** See `ReachabilityDeps`. */
  readonly onUnreachable: (reason: string) => void;
}

/** What the members of a C# or Go cluster exchange besides calls: gossip, broadcasts and checks of their connections. */
export class Coordination {
  readonly consensus: Consensus;
  readonly gossip: Gossip;
  readonly silentMembers: SilentMembers;
  readonly #deps: CoordinationDeps;
  readonly #reachability: Reachability;

  constructor(deps: CoordinationDeps) {
    const { system, remote, dialect, members, logger, random, onBlocked } = deps;
    this.#deps = deps;
    this.consensus = new Consensus((consensus) => system.eventStream.publish(consensus));
    this.silentMembers = new SilentMembers({
      remote,
      random,
      onLost: (address) => {
        // A member that is not listed hosts nothing, so nobody waits for it.
        if (members.byId(system.id) === undefined) return;
        const isAlone = this.silentMembers.addresses.length === members.members.length - 1;
        // Leaving helps only if the others need every member, and can reach the lost one.
        const isReachedByOthers = this.gossip.isHeardOf(members.byAddress(address)?.id ?? '');
        if (isAlone || (deps.needsAll() && isReachedByOthers)) void this.#reachability.leaveIfUnreachable(address);
      },
      logger,
    });
    const messages: readonly DescMessage[] = [...dialect.messages, ...Object.values(dialect.lookups).flatMap((lookup) => lookup.messages)];
    this.gossip = new Gossip({
      ...{ system, dialect, members, messages, random, onBlocked },
      intervalMs: deps.gossipIntervalMs,
      actorCount: deps.actorCount,
      silentMembers: this.silentMembers,
      onTopologyHash: (memberId, hash) => this.consensus.onHash(memberId, hash),
      reportMalformed: (peer, what) => remote.reportMalformed(peer, what),
    });
    this.#reachability = new Reachability({
      ...{ system, remote, dialect, members, logger },
      needsAll: deps.needsAll,
      onUnreachable: deps.onUnreachable,
    });
  }

  start(): void {
    const { system, remote, dialect, broadcast } = this.#deps;
    for (const [id, process] of [
      [dialect.names.gossip, this.gossip],
      [dialect.names.eventStream, broadcast],
    ] as const) {
      system.registry.add(id, process);
      remote.protectedIds.add(id);
    }
    this.gossip.start();
  }

  /** See `Reachability.checkMembers`. Call it before the other members can see this one. */
  checkMembers(others: readonly Member[], signal?: AbortSignal): Promise<void> {
    return this.#reachability.checkMembers(others, signal);
  }

  topologyChanged(topology: ClusterTopology): void {
    this.gossip.topologyChanged(topology);
    this.consensus.topologyChanged(topology, this.#deps.system.id);
  }

  close(): void {
    this.#reachability.close();
    this.gossip.stop();
  }
}
