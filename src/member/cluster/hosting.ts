import { setTimeout as sleep } from 'node:timers/promises';
import { type Activation, type Dialect, type IdentityLookup, isClusterDialect, type LookupName } from '../dialects/index.ts';
import { Activations } from './activations/activations.ts';
import { PARTS } from './activations/actor-parts.ts';
import { keepActive } from './activations/always-active.ts';
import { hostedKinds } from './activations/hosted-kinds.ts';
import type { PidCache } from './calls/pid-cache.ts';
import type { Cluster } from './cluster.ts';
import type { ClusterOptions } from './cluster-options.ts';
import type { Broadcast } from './gossip/broadcast.ts';
import { Coordination } from './gossip/coordination.ts';
import { Fence } from './liveness/fence.ts';
import type { MemberConnections } from './liveness/member-connections.ts';
import { untilQuiet } from './members/linger.ts';
import type { Member } from './members/member.ts';
import type { Suspension } from './members/suspension.ts';
import type { ClusterTopology } from './members/topology.ts';
import { LookupChoice, sharedKindsProblem } from './placement/lookup-choice.ts';
import type { PubSub } from './pub-sub/pub-sub.ts';
import { ReadinessChanged, type Role, type RoleDeps } from './role.ts';

export interface HostingDeps extends RoleDeps {
  /** For the activations. */
  readonly cluster: Cluster;
  readonly dialect: Dialect;
  readonly connections: MemberConnections;
  readonly cache: PidCache;
  readonly options: ClusterOptions;
  /** Undefined if the dialect has no topics. */
  readonly pubSub: PubSub | undefined;
  /** Undefined if the nodes do not form a cluster themselves (Kotlin). */
  readonly broadcast: Broadcast | undefined;
  readonly suspension: Suspension;
  /** Called when this member must not continue: the other members have excluded it, use another lookup, or cannot reach it. */
  readonly evict: (reason: string) => void;
}

/** How long activations may take to handle their pending messages when this member leaves, in ms. */
const DRAIN_MS = 3000;
/** Pause before the lookups are compared again, in ms. */
const RETRY_MS = 1000;

/** The parts that only a member has, and not a client: activations, the identity lookup and gossip. */
export class Hosting implements Role {
  readonly name = 'member';
  readonly activations: Activations;
  /** Undefined if the nodes do not form a cluster themselves. */
  readonly coordination: Coordination | undefined;
  readonly #deps: HostingDeps;
  readonly #lookup: LookupChoice;
  readonly #fence: Fence | undefined;
  #endKeepActive = (): void => {};
  #stopping: Promise<void> | undefined;
  #isClosed = false;

  /** @throws CONFIG_INVALID if two kinds have the same name, or for a lookup that the dialect does not have */
  constructor(deps: HostingDeps) {
    const { cluster, system, remote, dialect, members, cache, logger, options, pubSub, broadcast } = deps;
    this.#deps = deps;
    const { idleTimeoutMs = 900_000, maxActivations = 100_000, memberStrategy = 'round-robin' } = options;
    const strategyOf = typeof memberStrategy === 'string' ? () => memberStrategy : memberStrategy;
    const kinds = hostedKinds({
      cluster: options.cluster,
      dialect,
      kinds: options.kinds ?? [],
      pubSub,
      isMember: (address) => members.byAddress(address) !== undefined,
    });
    for (const name of kinds.keys()) remote.hostedKinds.add(name);
    this.activations = new Activations({
      ...{ system, kinds, idleTimeoutMs, maxActivations },
      telemetry: options.telemetry,
      isMember: deps.suspension.isMember,
      isFenced: () => this.fenced !== undefined,
      init: ({ identity, kind, self }) => ({ identity, kind, self, cluster, [PARTS]: undefined }),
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
        onBlocked: deps.evict,
        onUnreachable: (reason) => void this.#onUnreachable(reason),
      });
    const { coordination } = this;
    if (isClusterDialect(dialect) && coordination !== undefined)
      this.#fence = new Fence({
        ...{ system, remote, dialect, members, logger, suspension: deps.suspension },
        renewal: () => deps.registration.renewal,
        isHeardOf: (memberId) => coordination.gossip.isHeardOf(memberId),
        onChange: () => {
          if (this.fenced !== undefined) this.activations.stopAll();
          system.eventStream.publish(new ReadinessChanged());
        },
      });
    this.#lookup = new LookupChoice({
      ...{ dialect, remote, members },
      configured: options.lookup,
      context: {
        ...{ system, logger, members, strategyOf, maxActivations, idleTimeoutMs },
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

  get finder(): IdentityLookup {
    return this.#lookup.current;
  }

  get isReady(): boolean {
    return this.#deps.registration.isComplete && this.fenced === undefined;
  }

  get fenced(): string | undefined {
    return this.#fence?.reason;
  }

  get silentMembers(): readonly string[] {
    return this.coordination?.silentMembers.addresses ?? [];
  }

  start(): void {
    this.coordination?.start();
  }

  register(signal: AbortSignal | undefined): Promise<void> {
    return this.#deps.registration.register(this.activations.kinds, (others, abort) => this.#examine(others, abort), signal);
  }

  joined(): void {
    const { cluster, logger, members, options, system } = this.#deps;
    this.#fence?.start();
    this.#endKeepActive = keepActive(cluster, options.kinds ?? []);
    logger.info({ memberId: system.id, address: system.address, members: members.members.length }, 'joined the cluster');
  }

  topologyChanged(topology: ClusterTopology): void {
    this.coordination?.topologyChanged(topology);
    this.finder.topologyChanged(topology);
    const { address } = this.#deps.system;
    void this.activations.retain((identity, kind) => this.finder.staysAt(address, identity, kind));
    void this.#compareLookups(topology);
  }

  activationStopped(activation: Activation): void {
    this.finder.ended(activation);
  }

  stopActivations(): Promise<void> {
    if (this.#stopping === undefined) {
      this.finder.refuseActivations();
      this.#stopping = this.activations.retain(() => false, DRAIN_MS);
    }
    return this.#stopping;
  }

  /** Stops at once. Other members now activate the same identities, so pending messages must not be handled here too. */
  evicted(): void {
    this.#fence?.close();
    this.finder.close();
    this.activations.stopAll();
  }

  async leave(): Promise<void> {
    const { dialect, registration, remote } = this.#deps;
    this.#fence?.close();
    this.#endKeepActive();
    this.coordination?.consensus.close();
    // Stop the activations before the announcement, because after it other members activate the same identities.
    await this.stopActivations();
    if (!registration.hasStarted) return;
    this.finder.close();
    await Promise.all([this.coordination?.gossip.leave(this.#isAlone), registration.deregister()]);
    await untilQuiet(() => remote.stats.framesReceived, dialect.lingerMs, this.#isAlone);
  }

  close(): void {
    this.#isClosed = true;
    this.finder.close();
    this.coordination?.close();
    this.activations.close();
  }

  /** Whether nobody needs a reply from this member any more: all other members have left, and all clients have disconnected. */
  readonly #isAlone = (): boolean => {
    const { members, remote, system } = this.#deps;
    const isGone = (id: string) => id === system.id || members.hasDeparted(id);
    return members.members.every(({ id }) => isGone(id)) && remote.connectedIds.every(isGone);
  };

  /** See `ProviderStart.examine`. @throws the errors of `ClusterOptions.checkMembers`, `Reachability.checkMembers` and `LookupChoice.agree` */
  async #examine(others: readonly Member[], signal: AbortSignal | undefined): Promise<void> {
    await this.#deps.options.checkMembers?.(others, signal);
    this.#deps.connections.expect(others);
    if (this.coordination === undefined) return;
    await this.coordination.checkMembers(others, signal);
    await this.#lookup.agree(others, signal);
    this.coordination.gossip.expect(others);
  }

  /** This member and another one cannot connect to each other. */
  async #onUnreachable(reason: string): Promise<void> {
    const { cluster, evict, members, registration } = this.#deps;
    const { topology } = members;
    // The other one may have crashed, and the new list may already lack it. The check is repeated later.
    if (!(await registration.isReliable()) || topology !== members.topology) return;
    evict(reason);
    // Leave now, because the registration still exists and would prevent new activations on other members. In all other cases of eviction,
    // the registration is already lost.
    void cluster.leave();
  }

  /** Repeats the comparison until a member replies or the members change. */
  async #compareLookups(topology: ClusterTopology): Promise<void> {
    const { dialect, members, evict } = this.#deps;
    while (members.topology === topology && !this.#isClosed) {
      try {
        const theirs = await this.#lookup.findMismatch(topology);
        if (theirs !== undefined) evict(`the other members use the identity lookup ${theirs}, not ${this.lookup}`);
        const problem = sharedKindsProblem(dialect, this.lookup, topology.members, (kind) => this.activations.hosts(kind));
        if (theirs === undefined && problem !== undefined) evict(problem);
        return;
      } catch {
        await sleep(RETRY_MS, undefined, { ref: false });
      }
    }
  }
}
