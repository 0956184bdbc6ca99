import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../../common/logger.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import type { PID } from '../actor/pid.ts';
import {
  type Activation,
  type ActivationFinder,
  type Dialect,
  isClusterDialect,
  type LookupName,
  type LookupResult,
  type PeekResult,
} from '../dialects/index.ts';
import type { Remote } from '../remote/remote.ts';
import { Activations } from './activations/activations.ts';
import { hostedKinds } from './activations/hosted-kinds.ts';
import type { ClusterInit } from './activations/kind.ts';
import type { PidCache } from './calls/pid-cache.ts';
import type { ClusterOptions } from './cluster-options.ts';
import type { Broadcast } from './gossip/broadcast.ts';
import { Coordination } from './gossip/coordination.ts';
import type { Member } from './members/member.ts';
import type { MemberList } from './members/member-list.ts';
import type { Suspension } from './members/suspension.ts';
import type { ClusterTopology } from './members/topology.ts';
import { LookupChoice } from './placement/lookup-choice.ts';
import type { PubSub } from './pub-sub/pub-sub.ts';

export interface HostingDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: Dialect;
  readonly members: MemberList;
  readonly cache: PidCache;
  readonly logger: Logger;
  readonly random: () => number;
  readonly gossipIntervalMs: number;
  readonly options: ClusterOptions;
  /** Undefined if the dialect has no topics. */
  readonly pubSub: PubSub | undefined;
  /** Undefined if the nodes do not form a cluster themselves (Kotlin). */
  readonly broadcast: Broadcast | undefined;
  readonly init: (activation: Omit<ClusterInit, 'cluster'>) => ClusterInit;
  readonly suspension: Suspension;
  /** Called when this member must not continue, because the other members excluded it or use another lookup. */
  readonly onExcluded: (reason: string) => void;
  /** See `ReachabilityDeps`. */
  readonly onUnreachable: (reason: string) => void;
}

/** How long activations may take to handle their pending messages when this member leaves, in ms. */
const DRAIN_MS = 3000;
/** Pause before the lookups are compared again, in ms. */
const RETRY_MS = 1000;

/** The parts that only a member has, and not a client: activations, the identity lookup and gossip. */
export class Hosting implements ActivationFinder {
  readonly activations: Activations;
  /** Undefined if the nodes do not form a cluster themselves. */
  readonly coordination: Coordination | undefined;
  readonly #deps: HostingDeps;
  readonly #lookup: LookupChoice;
  #stopping: Promise<void> | undefined;
  #isClosed = false;

  /** @throws CONFIG_INVALID if two kinds have the same name, or for a lookup that the dialect does not have */
  constructor(deps: HostingDeps) {
    const { system, remote, dialect, members, cache, logger, options, pubSub, broadcast } = deps;
    this.#deps = deps;
    const { idleTimeoutMs = 900_000, maxActivations = 100_000, memberStrategy = 'round-robin' } = options;
    const kinds = hostedKinds({
      cluster: options.cluster,
      dialect,
      kinds: options.kinds ?? [],
      pubSub,
      memberIdAt: (address) => members.byAddress(address)?.id,
    });
    for (const name of kinds.keys()) remote.hostedKinds.add(name);
    this.activations = new Activations({
      ...{ system, kinds, idleTimeoutMs, maxActivations },
      telemetry: options.telemetry,
      isMember: deps.suspension.isMember,
      init: deps.init,
      onStopped: (activation) => {
        cache.removePid(activation.pid);
        broadcast?.activationStopped(activation);
      },
    });
    if (isClusterDialect(dialect) && broadcast !== undefined)
      this.coordination = new Coordination({
        ...{ system, remote, dialect, members, logger, broadcast },
        random: deps.random,
        gossipIntervalMs: deps.gossipIntervalMs,
        actorCount: () => this.activations.counts(),
        needsAll: () => dialect.lookups[this.lookup]?.needsAll === true,
        onBlocked: deps.onExcluded,
        onUnreachable: deps.onUnreachable,
      });
    const { coordination } = this;
    this.#lookup = new LookupChoice({
      ...{ dialect, remote, members },
      configured: options.lookup,
      context: {
        ...{ system, logger, members, memberStrategy, maxActivations, idleTimeoutMs },
        activations: this.activations,
        hasOutdatedMessages: deps.suspension.hasOutdatedMessages,
        get gossip() {
          return (coordination as Coordination).gossip;
        },
        linked: (address) => remote.isConnected(address),
        identify: (address, abort) => remote.identify(address, abort),
        trustAsActor: (pid) => remote.guard.trustAsActor(pid),
        forget: (pid) => cache.removePid(pid),
        canRead: (typeName) => remote.guard.canRead(typeName),
        reportMalformed: (peer, what) => remote.reportMalformed(peer, what),
      },
    });
  }

  get lookup(): LookupName {
    return this.#lookup.name;
  }

  start(): void {
    this.coordination?.start();
  }

  /** Call it before the other members can see this one. @throws the errors of `Reachability.checkMembers` and of `LookupChoice.agree` */
  async checkMembers(others: readonly Member[], signal?: AbortSignal): Promise<void> {
    if (this.coordination === undefined) return;
    await this.coordination.checkMembers(others, signal);
    await this.#lookup.agree(others, signal);
    this.coordination.gossip.expect(others);
  }

  find(identity: string, kind: string, lost?: PID): Promise<LookupResult> {
    return this.#lookup.current.find(identity, kind, lost);
  }

  findHere(identity: string, kind: string): PID | undefined {
    return this.#lookup.current.findHere?.(identity, kind);
  }

  peek(identity: string, kind: string): Promise<PeekResult> {
    return this.#lookup.current.peek(identity, kind);
  }

  ownerOf(identity: string, kind: string): string | undefined {
    return this.#lookup.current.ownerOf(identity, kind);
  }

  staysAt(address: string, identity: string, kind: string): boolean {
    return this.#lookup.current.staysAt(address, identity, kind);
  }

  addressLost(address: string): void {
    this.#lookup.current.addressLost(address);
  }

  topologyChanged(topology: ClusterTopology): void {
    this.coordination?.topologyChanged(topology);
    this.#lookup.current.topologyChanged(topology);
    const { address } = this.#deps.system;
    void this.activations.retain((identity, kind) => this.staysAt(address, identity, kind));
    void this.#compareLookups(topology);
  }

  /** A member has reported that an activation has stopped. */
  activationStopped(activation: Activation): void {
    this.#lookup.current.ended(activation);
  }

  /** See `Cluster.stopActivations`. */
  stopActivations(): Promise<void> {
    if (this.#stopping === undefined) {
      this.#lookup.current.refuseActivations();
      this.#stopping = this.activations.retain(() => false, DRAIN_MS);
    }
    return this.#stopping;
  }

  /** Stops at once. Other members now activate the same identities, so pending messages must not be handled here too. */
  abort(): void {
    this.#lookup.current.close();
    this.activations.stopAll();
  }

  /** Activates nothing any more, and announces that this member leaves. @param isAlone see `Gossip.leave` */
  async leave(isAlone: () => boolean): Promise<void> {
    this.#lookup.current.close();
    await this.coordination?.gossip.leave(isAlone);
  }

  close(): void {
    this.#isClosed = true;
    this.#lookup.current.close();
    this.coordination?.close();
    this.activations.close();
  }

  /** Repeats the comparison until a member replies or the members change. */
  async #compareLookups(topology: ClusterTopology): Promise<void> {
    const { members, onExcluded } = this.#deps;
    while (members.topology === topology && !this.#isClosed) {
      try {
        const theirs = await this.#lookup.findMismatch(topology);
        if (theirs !== undefined) onExcluded(`the other members use the identity lookup ${theirs}, not ${this.lookup}`);
        return;
      } catch {
        await sleep(RETRY_MS, undefined, { ref: false });
      }
    }
  }
}
