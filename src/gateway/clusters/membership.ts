import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../common/backoff.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Problem } from '../../common/problem.ts';
import { unlessAborted, within } from '../../common/waiting.ts';
import type { ActorMetrics, Telemetry } from '../../member/actor/index.ts';
import { ClientChanged, ClientsOnly, Cluster, type ClusterKind, ClusterTopology, kindName } from '../../member/cluster/index.ts';
import { type Dialect, dialects, isClusterDialect, MultipleActivations, TOPIC_KIND } from '../../member/dialects/index.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import { type PartStatus, RECOVERY_MS } from '../api/readiness.ts';
import type { Certificates } from '../config/certificates.ts';
import { ConfigError, type LimitsConfig, type MembershipConfig } from '../config/index.ts';
import { clusterOptions, providerOf } from '../config/membership-options.ts';
import type { Offers } from '../federation/offers.ts';
import { Nats } from '../gen/nats_pb.ts';
import type { Hosted } from '../hosting/host-module.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { KindDirectory } from './kind-directory.ts';
import { PeerTypes } from './peer-types.ts';

/** Delay before joining again after an eviction or a failed attempt. It doubles after each further failure. */
const MIN_DELAY_MS = 1000;
const MAX_DELAY_MS = 60_000;
/**
 * Maximum delay if other members cannot connect to this member, for example because of a firewall. This delay can be short, because such an
 * attempt fails before the member is registered.
 */
const MAX_UNREACHABLE_DELAY_MS = 5000;
/** Why this process leaves a cluster when it can host other kinds. */
const OTHER_KINDS = 'joining again with other kinds';
/** Maximum number of addresses in a status text. */
const MAX_LISTED = 5;

/** The error of a call that was not sent, because this process is not a member of the cluster at the moment. */
export class NotJoined extends ProtogateError {}

/** Whether a call has failed because this process was evicted before the reply arrived. */
export function isEviction(error: unknown): boolean {
  return error instanceof ProtogateError && error.code === 'STOPPED';
}

export interface MembershipDeps {
  readonly offers: Pick<Offers, 'checkHomes' | 'checkMembers' | 'drain' | 'replyTypesIn' | 'withheldIn'>;
  readonly hosted: Hosted;
  /** Kinds of the gateway itself that it can host now. When they change, call `updateKinds`. */
  readonly ownKinds: (membership: Membership) => readonly ClusterKind[];
  /** What such kinds wait for, for a status text. */
  readonly missingKinds: (membership: Membership) => readonly string[];
  /** Describes kinds of the configuration that no member hosts: see `UnhostedKinds`. */
  readonly unhostedKinds: (membership: Membership) => readonly Problem[];
  /** Kinds that only actors can call, not NATS and HTTP clients. */
  readonly internal: readonly ClusterKind[];
  readonly schemas: Pick<LiveSchemas, 'current' | 'onChange'>;
  readonly transcoder: Pick<Transcoder, 'check'>;
  /** All memberships of this process. Complete when the first one joins. */
  readonly memberships: readonly Membership[];
  readonly limits: LimitsConfig;
  readonly certificates: Certificates;
  readonly logger: Logger;
  /** Receives the metrics of the actor system, also after rejoining. @default none */
  readonly metrics?: ActorMetrics | undefined;
  /** See `ClusterOptions.telemetry`. */
  readonly telemetry?: Telemetry | undefined;
}

/**
 * This process as a member or a client of one cluster. It joins in the background and retries until it succeeds. After an eviction it joins
 * again under a new id, because members never accept an evicted id again.
 */
export class Membership {
  readonly name: string;
  readonly dialect: Dialect;
  readonly #config: MembershipConfig;
  readonly #deps: MembershipDeps;
  readonly #logger: Logger;
  readonly #closed = new AbortController();
  /** The current or last attempt to join. */
  #joining: Promise<void> | undefined;
  #isJoining = false;
  /** True if the configuration demands a client, or if the cluster accepts only clients, because it stores identities. */
  #isOnlyClient: boolean;
  readonly #watchers = new Set<() => void>();
  readonly #types: PeerTypes;
  #cluster: Cluster;
  #directory = KindDirectory.unknown;
  readonly #unwatchSchemas: () => void;
  /** Runs from `start` to `leave`. */
  #running: Promise<void> | undefined;
  /** The last cluster object that was evicted, or could not join. Its member list may still change, but it accepts no calls. */
  #ended: Cluster | undefined;
  /** True if `#cluster` got a member list before it joined. */
  #knowsMembers = false;
  /** Ends the use of `#cluster`. This process then joins again. */
  #end = (): void => {};
  /** Why this process is not a member. */
  #problem = 'joining';
  /** Resolves the promise that `start` returned. */
  #started = (): void => {};
  #port: number;
  /** Names of the kinds of the gateway itself that `#cluster` hosts. */
  #ownNames = '';
  #evictions = 0;
  readonly #multipleActivations = new Map<string, number>();

  constructor(config: MembershipConfig, deps: MembershipDeps) {
    this.name = config.name;
    this.#config = config;
    this.#deps = deps;
    this.#logger = deps.logger.child({ membership: config.name });
    this.#port = config.listen.port;
    this.dialect = dialects[config.dialect];
    this.#isOnlyClient = config.role === 'client' || config.lookup === 'storage';
    const { schemas, offers } = deps;
    this.#types = new PeerTypes({
      membership: this.name,
      dialect: this.dialect,
      types: config.wire.types,
      schemas,
      offers,
      logger: this.#logger,
    });
    this.#cluster = this.#newCluster();
    this.#unwatchSchemas = deps.schemas.onChange(() => this.#types.declare(this.#cluster, this.#directory));
  }

  get cluster(): Cluster {
    return this.#cluster;
  }

  /** True if this process is a client because the cluster accepts no other members, and not because of the configuration. */
  get wasRefusedAsMember(): boolean {
    return this.#isOnlyClient && this.#config.role !== 'client' && this.#config.lookup !== 'storage';
  }

  /** Name of the Proto.Actor cluster. */
  get clusterName(): string {
    return this.#config.cluster;
  }

  /** While this process joins again, these are the kinds of the last member list, so that the names of kinds keep their meaning. */
  get kinds(): KindDirectory {
    return this.#directory;
  }

  /** True if the static member list does not say which kinds the members host. Then none can be called, because nodes do not tell it. */
  get lacksKinds(): boolean {
    const { provider } = this.#config;
    return 'static' in provider && provider.static.members.every((member) => typeof member === 'string' || member.kinds.length === 0);
  }

  /** Number of evictions since the start. */
  get evictions(): number {
    return this.#evictions;
  }

  /** For each kind: how often an identity had two activations. */
  get multipleActivations(): ReadonlyMap<string, number> {
    return this.#multipleActivations;
  }

  /** Whether actors of the cluster can be called: this process has joined, and a member replies. One frozen member has no effect. */
  get canCall(): boolean {
    const { joined, members, silentMembers, memberId } = this.#cluster;
    if (!joined || silentMembers.length === 0) return joined;
    // A client is not in the list, and neither is a member whose pod is not ready.
    return silentMembers.length < members.filter(({ id }) => id !== memberId).length;
  }

  /** True if this process has joined, or is joining and knows the members. So two memberships that join can wait for each other. */
  get isReachable(): boolean {
    return this.#cluster.joined || this.#knowsMembers;
  }

  /** Whether the member that runs this actor still replies to this process. Kotlin nodes do not show it. */
  repliesFor(identity: string, kind: string): boolean {
    const { silentMembers } = this.#cluster;
    const pid = isClusterDialect(this.dialect) ? this.#cluster.known(identity, kind) : undefined;
    return pid !== undefined && !silentMembers.includes(pid.address);
  }

  /** Ready if actors can be called, and this process hosts all kinds of the configuration. */
  get status(): PartStatus {
    const { joined, members, address, silentMembers, role, obstacle, delay = this.#problem } = this.#cluster;
    if (!joined) return { ready: false, detail: `not a ${role} of ${this.clusterName}: ${delay}` };
    const details = [`${role} ${address} of ${this.clusterName}`, `${members.length} ${members.length === 1 ? 'member' : 'members'}`];
    const withheld = this.#deps.offers.withheldIn(this.name);
    if (withheld.length > 0) details.push(`does not offer ${withheld.join(', ')} because other members host it`);
    const missing = this.#deps.missingKinds(this);
    if (missing.length > 0) details.push(`does not host ${missing.join(', ')}${this.#isOnlyClient ? ', because it is a client' : ' yet'}`);
    details.push(...[...this.#deps.unhostedKinds(this), ...this.#deps.schemas.current.ignored].map(({ message }) => message));
    if (silentMembers.length > 0) details.push(`no reply from ${this.canCall ? '' : 'any of them: '}${formatAddresses(silentMembers)}`);
    const ready = this.canCall && withheld.length === 0 && missing.length === 0;
    if (obstacle === undefined) return { ready, detail: details.join(', ') };
    const detail = `can call ${this.clusterName}, but hosts no actors: ${obstacle}`;
    return { ready: false, detail, ...(ready && 'kubernetes' in this.#config.provider && { waitsForPod: true }) };
  }

  /** Calls the listener after every change of the members or of `cluster`. @returns a function that removes the listener */
  watch(listener: () => void): () => void {
    this.#watchers.add(listener);
    return () => this.#watchers.delete(listener);
  }

  /** See `PeerTypes.canReceive`. */
  canReceive(typeName: string, kind: string): boolean {
    return this.#types.canReceive(typeName, kind, this.#directory.hostsOf(kind).includes(this.#cluster.address));
  }

  /** Waits until this process is a member, at most `timeoutMs`. Returns whether it is one. */
  async whenJoined(timeoutMs: number): Promise<boolean> {
    if (!this.#cluster.joined && !this.#closed.signal.aborted) {
      let unwatch = (): void => {};
      const joined = new Promise<void>((resolve) => {
        unwatch = this.watch(() => this.#cluster.joined && resolve());
      });
      await within(joined, timeoutMs);
      unwatch();
    }
    return this.#cluster.joined;
  }

  /** Listens on the configured address. @throws UNREACHABLE if the address is in use */
  async listen(): Promise<void> {
    const { remote } = this.#cluster;
    await remote.start();
    // Keep the port when joining again, so that peers find this member at the same address.
    this.#port = remote.port;
  }

  /**
   * Joins the cluster, and joins again after each eviction, until `leave`. Resolves when this process is a member, or RECOVERY_MS after the
   * first failure. Never rejects.
   */
  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#started = resolve;
      // Something may have become unavailable since the constructor was called.
      this.updateKinds();
      this.#running = this.#stayJoined().finally(resolve);
    });
  }

  /** Joins again if this process can now host other kinds. Members learn the kinds of another member only when it joins. */
  updateKinds(): void {
    // The next cluster object gets the current kinds anyway.
    const isTemporary = this.#isJoining || this.#ended === this.#cluster;
    if (isTemporary || this.#closed.signal.aborted || namesOf(this.#ownKinds()) === this.#ownNames) return;
    if (this.#cluster.joined) void this.#joinAgain(this.#cluster);
    else this.#endCluster(OTHER_KINDS);
  }

  /** Leaves after the calls that this gateway forwards have their replies. */
  async #joinAgain(cluster: Cluster): Promise<void> {
    const startedMs = performance.now();
    await cluster.stopActivations();
    await this.#deps.offers.drain(startedMs, this.name);
    if (cluster === this.#cluster && cluster !== this.#ended && !this.#closed.signal.aborted) this.#endCluster(OTHER_KINDS);
  }

  /** Whether Go and C# members can activate actors here, apart from topics. */
  get #hostsActors(): boolean {
    const { cluster } = this;
    return cluster.members.some(
      ({ id, kinds }) => id === cluster.memberId && kinds.some((kind) => kind !== TOPIC_KIND && !kind.startsWith('$')),
    );
  }

  /** See `Cluster.stopActivations`. Does not join again after this call. */
  async stopActivations(): Promise<void> {
    await this.#stop();
    await this.#cluster.stopActivations();
  }

  /** Leaves the cluster and does not join again. Idempotent. Never rejects. */
  async leave(): Promise<void> {
    await this.#stop();
    await this.#cluster.leave();
  }

  /** Does not join any more. Ends an attempt to join. */
  async #stop(): Promise<void> {
    this.#closed.abort();
    this.#unwatchSchemas();
    await this.#running;
  }

  /**
   * Whether members of another dialect can use the same Consul service without harm to this cluster. In a cluster with the identity lookup
   * PartitionIdentity, members of another dialect would stop the activation of actors.
   */
  async toleratesOtherDialect(): Promise<boolean> {
    if (!('partition-identity' in this.dialect.lookups)) return true;
    // The identity lookup of the other members is known only after joining.
    await this.#joining?.catch(() => {});
    const { joined, lookup, members, memberId } = this.#cluster;
    return joined && (lookup === 'partition-activator' || members.every(({ id }) => id === memberId));
  }

  /** Whether this process has memberships of other dialects in the same Consul service, and all of them tolerate this one. */
  async #allowOtherDialect(): Promise<boolean> {
    const neighbours = this.#deps.memberships.filter(
      ({ clusterName, dialect }) => clusterName === this.clusterName && dialect !== this.dialect,
    );
    const tolerant = await Promise.all(neighbours.map((neighbour) => neighbour.toleratesOtherDialect()));
    return neighbours.length > 0 && tolerant.every(Boolean);
  }

  /** @throws ConfigError if the module in `host` has kinds for a client */
  #hostedKinds(): readonly ClusterKind[] {
    const kinds = this.#deps.hosted.kindsIn({ name: this.name, dialect: this.dialect.name });
    if (!this.#isOnlyClient || kinds.length === 0) return kinds;
    const names = kinds.map((kind) => kindName(kind, this.dialect.name)).join(', ');
    const reason = this.#config.role === 'client' ? 'its role is client' : 'its members store identities';
    const message = `cannot be hosted in the membership ${this.name} (${names}), because ${reason}: name another membership in host.in, or let the module return no kinds for this one`;
    throw new ConfigError([{ key: 'host', message }]);
  }

  #ownKinds(): readonly ClusterKind[] {
    return this.#isOnlyClient ? [] : this.#deps.ownKinds(this);
  }

  #newCluster(): Cluster {
    const ownKinds = this.#ownKinds();
    const hosted = this.#hostedKinds();
    const kinds = [...hosted, ...ownKinds];
    this.#ownNames = namesOf(ownKinds);
    const options = clusterOptions(this.#config, this.#deps.limits, this.#deps.certificates);
    const created = new Cluster({
      ...options,
      remote: { ...options.remote, port: this.#port },
      dialect: this.dialect,
      provider: providerOf(this.#config, this.#deps.certificates, () => this.#allowOtherDialect()),
      logger: this.#logger,
      metrics: this.#deps.metrics,
      telemetry: this.#deps.telemetry,
      kinds,
      store: this.#deps.hosted.store,
      role: this.#config.role ?? (kinds.length > 0 ? 'member' : 'client'),
      checkMembers: async (members) => {
        const problems = members.flatMap(({ kinds }) => this.#types.methodProblems(kinds));
        if (problems.length > 0) throw new ConfigError(problems.map((message) => ({ key: 'schemas', message })));
        const names = hosted.map((kind) => kindName(kind, this.dialect.name));
        this.#deps.offers.checkMembers(this.name, members, names);
        this.#knowsMembers = true;
        await this.#deps.offers.checkHomes(this.name, members);
      },
      onDelayed: (reason) => this.#onFailure(reason),
      onEvicted: (reason) => {
        this.#evictions++;
        this.#endCluster(reason);
      },
    });
    if (!isClusterDialect(this.dialect)) created.remote.guard.checkBodies((message) => this.#deps.transcoder.check(message));
    created.system.eventStream.subscribe(MultipleActivations, ({ kind }) => {
      // The kind can come from a peer. Unknown kinds share one metric label, so that peers cannot create an unlimited number of labels.
      const hasRoom = this.#multipleActivations.size < MAX_KINDS || this.#multipleActivations.has(kind);
      const known = hasRoom && this.#directory.hosts(kind) ? kind : 'unknown';
      this.#multipleActivations.set(known, (this.#multipleActivations.get(known) ?? 0) + 1);
    });
    created.system.eventStream.subscribe(ClusterTopology, (topology) => this.#onTopology(created, topology));
    created.system.eventStream.subscribe(ClientChanged, () => this.#notify());
    return created;
  }

  #onTopology(cluster: Cluster, topology: ClusterTopology): void {
    if (cluster !== this.#cluster || cluster === this.#ended) return;
    this.#directory = new KindDirectory(topology, this.#hiddenKinds());
    this.#types.declare(cluster, this.#directory);
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#watchers) listener();
  }

  /**
   * Kinds that NATS and HTTP clients cannot call: the internal kinds of this gateway, and the kind `gateway.Nats` of other gateways. In Go
   * clusters, `gateway.Nats` has the name `Nats`. If the schemas define another service with this name, `Nats` is not hidden.
   */
  #hiddenKinds(): readonly string[] {
    const { internal, schemas } = this.#deps;
    const publisher = this.dialect.grain.kindNameOf(Nats.typeName);
    const service = schemas.current.findService(publisher)?.name ?? Nats.typeName;
    return [...internal.map((kind) => kindName(kind, this.dialect.name)), ...(service === Nats.typeName ? [publisher] : [])];
  }

  #endCluster(reason: string): void {
    this.#problem = reason;
    this.#ended = this.#cluster;
    this.#knowsMembers = false;
    void this.#cluster.leave();
    this.#end();
  }

  #onFailure(reason: string): void {
    this.#problem = reason;
    setTimeout(this.#started, RECOVERY_MS).unref();
  }

  async #stayJoined(): Promise<void> {
    const { signal } = this.#closed;
    for (let failures = 0; !signal.aborted; ) {
      let delay = MIN_DELAY_MS;
      const ended = new Promise<void>((resolve) => {
        this.#end = resolve;
      });
      try {
        if (this.#ended === this.#cluster) {
          await this.#cluster.leave();
          // This can throw, because it calls the module in `host` again.
          this.#cluster = this.#newCluster();
        }
        this.#isJoining = true;
        this.#joining = this.#cluster.join(signal).finally(() => {
          this.#isJoining = false;
        });
        await this.#joining;
        failures = 0;
        this.#started();
        this.#adviseOnTtl();
        // The kinds may have changed during the join.
        this.updateKinds();
        await unlessAborted(ended, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof ClientsOnly) this.#isOnlyClient = true;
        const { message } = toError(error);
        limited(this.#logger, 'cannot join', message)?.error({ err: error }, `cannot join ${this.clusterName} yet: ${message}`);
        this.#endCluster(message);
        this.#onFailure(message);
        const isUnreachable = error instanceof ProtogateError && error.code === 'UNREACHABLE';
        delay = backoffMs(failures++, { firstMs: MIN_DELAY_MS, maxMs: isUnreachable ? MAX_UNREACHABLE_DELAY_MS : MAX_DELAY_MS });
      }
      // `drain` stops the activations of all memberships before one of them leaves.
      if (signal.aborted) return;
      await this.#cluster.leave();
      await sleep(delay, undefined, { signal }).catch(() => {});
    }
  }

  #adviseOnTtl(): void {
    if (!this.dialect.canEvictItself || !this.#hostsActors || 'kubernetes' in this.#config.provider) return;
    const text = 'this gateway hosts actors for Go members: start these members with a TTL of 15 s (consul.WithTTL), see docs/OPERATING.md';
    this.#logger.info({}, text);
  }
}

function namesOf(kinds: readonly ClusterKind[]): string {
  return JSON.stringify(kinds.map(({ names }) => names));
}

function formatAddresses(addresses: readonly string[]): string {
  const rest = addresses.length - MAX_LISTED;
  return `${addresses.slice(0, MAX_LISTED).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
}
