import { notApplied, ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import { Listeners } from '../../common/listeners.ts';
import type { Logger } from '../../common/logger.ts';
import type { Problem } from '../../common/problem.ts';
import { deferred, within } from '../../common/waiting.ts';
import type { ActorMetrics, Telemetry } from '../../member/actor/index.ts';
import {
  CallInterrupted,
  ClientsOnly,
  Cluster,
  type ClusterKind,
  type ClusterRequestOptions,
  ClusterTopology,
  errorAfterLoss,
  kindName,
  type Member,
  type Persistence,
  ReadinessChanged,
  replyAfterLoss,
} from '../../member/cluster/index.ts';
import {
  type Dialect,
  dialects,
  FALLBACK_TOPIC_KIND,
  isClusterDialect,
  MultipleActivations,
  TOPIC_KIND,
} from '../../member/dialects/index.ts';
import { SaveFailed } from '../../member/state/transactions/transactions.ts';
import { TIMEOUT_HEADER } from '../api/call-timeout.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import type { Certificates } from '../config/certificates.ts';
import { ConfigError, type LimitsConfig, type MembershipConfig } from '../config/index.ts';
import { clusterOptions, providerOf } from '../config/membership-options.ts';
import { Nats } from '../gen/nats_pb.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { type Dependency, Handover } from './handover.ts';
import { KindDirectory } from './kind-directory.ts';
import type { KindSource } from './kind-source.ts';
import { KindSources } from './kind-sources.ts';
import { PeerTypes } from './peer-types.ts';
import { Rejoin } from './rejoin.ts';
import type { Stores } from './stores.ts';

/** Why this process leaves a cluster when it can host other kinds. */
const OTHER_KINDS = 'joining again with other kinds';

/** The error of a call that cannot be sent, because this process is not a member of the cluster at the moment. */
export class NotJoined extends ProtogateError {}

export function notJoined(...memberships: readonly Pick<Membership, 'name' | 'whyNotJoined'>[]): NotJoined {
  return new NotJoined('UNREACHABLE', memberships.map(({ name, whyNotJoined }) => `${name}: ${whyNotJoined}`).join('; '));
}

export interface MembershipDeps {
  readonly schemas: Pick<LiveSchemas, 'current' | 'onChange'>;
  readonly transcoder: Pick<Transcoder, 'check'>;
  readonly limits: LimitsConfig;
  readonly certificates: Certificates;
  readonly logger: Logger;
  /** See `ClusterOptions.store`. */
  readonly store?: Persistence | undefined;
  /** Learns that an actor could not save its state. @default none */
  readonly stores?: Stores;
  /** Receives the metrics of the actor system, also after rejoining. @default none */
  readonly metrics?: ActorMetrics | undefined;
  /** See `ClusterOptions.telemetry`. */
  readonly telemetry?: Telemetry | undefined;
}

/** This process as a member or a client of one cluster, across evictions. Call `open` before all other methods. */
export class Membership {
  readonly name: string;
  readonly config: MembershipConfig;
  readonly dialect: Dialect;
  readonly handover: Handover;
  readonly #deps: MembershipDeps;
  readonly #logger: Logger;
  readonly #watchers = new Listeners();
  readonly types: PeerTypes;
  readonly #multipleActivations = new Map<string, number>();
  #sources = new KindSources([]);
  /** The memberships of this process that use the same Consul service with another dialect. */
  #neighbors: readonly Membership[] = [];
  #rejoin!: Rejoin;
  #unwatchSchemas = (): void => {};
  #directory = KindDirectory.unknown;
  /** Names of the kinds that `cluster` hosts, without those of fixed sources, and the names of those that it has handed over. */
  #hostedNames = '';
  /** The source of each kind that `cluster` hosts or has handed over, by full name. */
  #sourceOf = new Map<string, KindSource>();
  /** The last cluster object that got a member list which it can join. */
  #checked: Cluster | undefined;
  #port: number;
  #wasRefusedAsMember = false;
  /** Outlives the cluster object, so that joining again does not bring back the fallback topics. */
  #hasSeenTopicHost = false;
  #evictions = 0;

  constructor(config: MembershipConfig, deps: MembershipDeps) {
    this.name = config.name;
    this.config = config;
    this.dialect = dialects[config.dialect];
    this.#deps = deps;
    this.#port = config.listen.port;
    this.#logger = deps.logger.child({ membership: config.name });
    this.handover = new Handover({
      logger: this.#logger,
      cluster: () => (this.#rejoin.state === 'joined' ? this.cluster : undefined),
      kinds: () => this.#sourceOf.keys(),
      dependenciesOf: (kind) => this.#dependenciesOf(kind),
      onChange: () => this.updateKinds(),
    });
    this.types = new PeerTypes({ config, dialect: this.dialect, schemas: deps.schemas, logger: this.#logger });
  }

  /**
   * Creates the first cluster object. This is not part of the constructor, because sources need the memberships.
   * @param memberships all memberships of this process
   * @throws the errors of `KindSource.kindsIn`
   */
  open(sources: KindSources, memberships: readonly Membership[]): void {
    this.#sources = sources;
    this.#neighbors = memberships.filter(({ clusterName, dialect }) => clusterName === this.clusterName && dialect !== this.dialect);
    this.#rejoin = new Rejoin({
      create: () => this.#newCluster(),
      onJoined: () => this.#onJoined(),
      onFailure: (error) => this.#onFailure(error),
    });
    this.#unwatchSchemas = this.#deps.schemas.onChange(() => this.types.declare(this.cluster, this.#directory));
  }

  get cluster(): Cluster {
    return this.#rejoin.cluster;
  }

  /** Name of the Proto.Actor cluster. */
  get clusterName(): string {
    return this.config.cluster;
  }

  get sources(): KindSources {
    return this.#sources;
  }

  /** True if the configuration demands a client, or if the cluster accepts only clients, because it stores identities. */
  get isOnlyClient(): boolean {
    return this.config.role === 'client' || this.config.lookup === 'storage' || this.#wasRefusedAsMember;
  }

  /** True if this process is a client because the cluster accepts no other members, and not because of the configuration. */
  get wasRefusedAsMember(): boolean {
    return this.#wasRefusedAsMember;
  }

  /** While this process joins again, these are the kinds of the last member list, so that the names of kinds keep their meaning. */
  get kinds(): KindDirectory {
    return this.#directory;
  }

  /** True if the static member list does not say which kinds the members host. Then none can be called, because nodes do not tell it. */
  get lacksKinds(): boolean {
    const { provider } = this.config;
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
    const { joined, members, silentMembers, memberId, remote } = this.cluster;
    // A static list leaves out unusable nodes. If no other member remains, this process is not in the cluster that the list means.
    if (!joined || (silentMembers.length === 0 && remote.unusable.isEmpty)) return joined;
    // A client is not in the list, and neither is a member whose pod is not ready.
    return silentMembers.length < members.filter(({ id }) => id !== memberId).length;
  }

  /** True if this process has joined, or is joining and knows the members. So two memberships that join can wait for each other. */
  get isReachable(): boolean {
    return this.cluster.joined || (this.#checked !== undefined && this.#rejoin.uses(this.#checked));
  }

  /** The status text while `cluster` has not joined. */
  get whyNotJoined(): string {
    const { role, delay = this.#rejoin.problem } = this.cluster;
    return `not a ${role} of ${this.clusterName}: ${delay}`;
  }

  /** Whether the member that runs this actor still replies to this process. Kotlin nodes do not show it. */
  repliesFor(identity: string, kind: string): boolean {
    const pid = isClusterDialect(this.dialect) ? this.cluster.known(identity, kind) : undefined;
    return pid !== undefined && !this.cluster.silentMembers.includes(pid.address);
  }

  /** See `PeerTypes.problemForHosts`. If this gateway hosts the kind, the module of the kind declares its types. */
  typeProblem(typeName: string, kind: string): Problem | undefined {
    const isDeclared = this.#directory.hostsOf(kind).includes(this.cluster.address);
    return isDeclared ? undefined : this.types.problemForHosts(typeName, kind, this.#directory);
  }

  /** Calls the listener after every change of the members or of `cluster`. @returns a function that removes the listener */
  watch(listener: () => void): () => void {
    return this.#watchers.add(listener);
  }

  /** Waits until this process has joined, at most `timeoutMs`. Returns whether it has. @throws the signal's reason */
  async whenJoined(timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    signal?.throwIfAborted();
    if (this.cluster.joined || this.#rejoin.state === 'closed') return this.cluster.joined;
    const joined = deferred();
    const unwatch = this.watch(() => this.cluster.joined && joined.resolve());
    await within(joined.promise, timeoutMs, signal).finally(unwatch);
    return this.cluster.joined;
  }

  /**
   * Like `Cluster.request`. If this process is evicted before the reply, sends the message again when it has joined again. The deadline stays
   * the same. With `resend: false`, it does so only if the message has reached no actor.
   * @param kind full name
   * @param stopWaiting ends the wait for the join, like the signal of the options
   * @throws NotJoined; the errors of `Cluster.request`
   */
  request(identity: string, kind: string, message: unknown, options: RequestOptions, stopWaiting?: AbortSignal): Promise<unknown> {
    const deadlineMs = performance.now() + options.timeoutMs;
    return this.#send(identity, kind, message, options).catch(async (error: unknown) => {
      if (!(error instanceof ProtogateError) || error.code !== 'STOPPED') throw error;
      const isLost = error.outcome === 'unknown';
      if (isLost && options.resend === false) throw error;
      const signal = AbortSignal.any([options.signal, stopWaiting].filter((each) => each !== undefined));
      const callId = error instanceof CallInterrupted ? error.callId : options.callId;
      const resent = this.#requireJoined(deadlineMs - performance.now(), signal).then(() =>
        this.#send(identity, kind, message, { ...options, callId, timeoutMs: Math.max(1, deadlineMs - performance.now()) }),
      );
      if (!isLost) return resent;
      const loss = `the gateway left ${this.clusterName} before the reply`;
      return resent.then(
        (reply) => replyAfterLoss(loss, reply, this.dialect.grain, `${kind}/${identity}`),
        (thrown: unknown) => Promise.reject(thrown instanceof ProtogateError ? errorAfterLoss(loss, thrown) : thrown),
      );
    });
  }

  /** @throws NotJoined; the signal's reason */
  async #requireJoined(timeoutMs: number, signal: AbortSignal): Promise<void> {
    try {
      if (!(await this.whenJoined(timeoutMs, signal))) throw notJoined(this);
    } catch (error) {
      throw notApplied(error);
    }
  }

  /** Programs get the deadline of their caller. */
  #send(identity: string, kind: string, message: unknown, options: RequestOptions): Promise<unknown> {
    const all = this.#directory.isProgram(kind) ? { timeoutHeader: TIMEOUT_HEADER, ...options } : options;
    return this.cluster.request(identity, kind, message, all);
  }

  /** Listens on the configured address. @throws UNREACHABLE if the address is in use */
  async listen(): Promise<void> {
    const { remote } = this.cluster;
    await remote.start();
    // Keep the port when joining again, so that peers find this member at the same address.
    this.#port = remote.port;
  }

  /** Joins the cluster, and joins again after each eviction, until `leave`. See `Rejoin.start`. */
  start(): Promise<void> {
    // A need of a source may have been found missing since `open`.
    if (this.#hasOtherKinds) this.#rejoin.restart(OTHER_KINDS);
    // A static list tells the members which kinds this gateway hosts, whatever it does.
    if (isClusterDialect(this.dialect) && !('static' in this.config.provider)) this.handover.start();
    return this.#rejoin.start();
  }

  /** Joins again if this process can now host other kinds. Members learn the kinds of another member only when it joins. */
  updateKinds(): void {
    // In the other states, the kinds are read again anyway.
    if (this.#rejoin.state === 'joined' && this.#hasOtherKinds) void this.#joinAgain(this.cluster);
  }

  /** Stops the activations, and waits for the calls that this gateway handles for other members. Does not join again. */
  async drain(deadline: AbortSignal): Promise<void> {
    await this.#close();
    await this.#stopHosting(deadline);
  }

  /** Leaves the cluster and does not join again. Idempotent. Never rejects. */
  async leave(): Promise<void> {
    await this.#close();
    await this.cluster.leave();
  }

  #close(): Promise<void> {
    this.#unwatchSchemas();
    this.handover.close();
    return this.#rejoin.close();
  }

  async #joinAgain(cluster: Cluster): Promise<void> {
    if (cluster.joined) await this.#stopHosting(AbortSignal.timeout(this.#deps.limits.drainTimeout));
    if (cluster === this.cluster && this.#rejoin.state === 'joined') this.#rejoin.restart(OTHER_KINDS);
  }

  async #stopHosting(deadline: AbortSignal): Promise<void> {
    const stopped = deferred();
    // First the sources, because their actors must know why they stop.
    const drained = this.#sources.all.map((source) => source.drain?.(this, stopped.promise, deadline));
    stopped.resolve(this.cluster.stopActivations());
    await Promise.all([stopped.promise, ...drained]);
  }

  /** @param isFixed selects the sources */
  #kindsOfSources(isFixed: boolean): readonly SourceKind[] {
    const isWanted = (source: KindSource) => (source.isFixed ?? false) === isFixed && this.#sources.hasNeeds(source);
    const kinds = this.#sources.all.filter(isWanted).flatMap((source) => source.kindsIn(this).map((kind) => ({ source, kind })));
    return this.isOnlyClient ? [] : kinds;
  }

  #dependenciesOf(kind: string): readonly Dependency[] {
    const source = this.#sourceOf.get(kind);
    return [source && this.#sources.natsOf(source), this.#deps.stores?.of(this.name, kind)].filter((each) => each !== undefined);
  }

  #namesOf(changing: readonly SourceKind[]): string {
    return JSON.stringify([changing.map(({ kind }) => kind.names), this.handover.kinds]);
  }

  get #hasOtherKinds(): boolean {
    return this.#namesOf(this.#kindsOfSources(false)) !== this.#hostedNames;
  }

  #newCluster(): Cluster {
    const { limits, certificates, store, metrics, telemetry, transcoder } = this.#deps;
    const changing = this.#kindsOfSources(false);
    const all = [...this.#kindsOfSources(true), ...changing];
    const nameOf = (kind: ClusterKind) => kindName(kind, this.dialect.name);
    const kinds = all.map(({ kind }) => kind).filter((kind) => !this.handover.has(nameOf(kind)));
    this.#sourceOf = new Map(all.map(({ kind, source }) => [nameOf(kind), source]));
    this.#hostedNames = this.#namesOf(changing);
    const options = clusterOptions(this.config, limits, certificates);
    const hostsTopics = this.config.hostTopics === true && !this.isOnlyClient;
    const cluster: Cluster = new Cluster({
      ...options,
      ...{ dialect: this.dialect, logger: this.#logger, kinds, store, metrics, telemetry },
      remote: { ...options.remote, port: this.#port },
      provider: providerOf(this.config, certificates, () => this.#allowsOtherDialect()),
      role: this.config.role ?? (all.length > 0 || hostsTopics ? 'member' : 'client'),
      hostTopics: hostsTopics || (this.config.hostTopics === undefined && !this.#hasSeenTopicHost ? undefined : false),
      checkMembers: (members) => this.#checkMembers(cluster, members),
      onDelayed: (reason) => this.#rejoin.report(reason),
      onEvicted: (reason) => {
        this.#evictions++;
        this.#rejoin.restart(reason);
      },
    });
    if (!isClusterDialect(this.dialect)) cluster.remote.guard.checkBodies((message) => transcoder.check(message));
    this.handover.replyIn(cluster);
    const { eventStream } = cluster.system;
    eventStream.subscribe(MultipleActivations, ({ kind }) => this.#countMultipleActivations(kind));
    eventStream.subscribe(SaveFailed, ({ kind, bytes }) => void this.#deps.stores?.of(this.name, kind)?.suspect(bytes));
    eventStream.subscribe(ClusterTopology, (topology) => this.#rejoin.uses(cluster) && this.#onTopology(topology));
    eventStream.subscribe(ReadinessChanged, () => this.#watchers.emit());
    return cluster;
  }

  /** @throws ConfigError if this process must not join these members */
  async #checkMembers(cluster: Cluster, members: readonly Member[]): Promise<void> {
    const problems = members.flatMap(({ kinds }) => this.types.methodProblems(kinds));
    if (problems.length > 0) throw new ConfigError(problems.map((message) => ({ key: 'schemas', message })));
    this.#checked = cluster;
    try {
      for (const source of this.#sources.all) await source.checkMembers?.(this, members);
    } catch (error) {
      this.#checked = undefined;
      throw error;
    }
  }

  #onJoined(): void {
    const { members, memberId } = this.cluster;
    const hostsActors = members.some(
      ({ id, kinds }) => id === memberId && kinds.some((kind) => kind !== FALLBACK_TOPIC_KIND && !kind.startsWith('$')),
    );
    if (hostsActors && this.dialect.canEvictItself && !('kubernetes' in this.config.provider))
      this.#logger.info(
        {},
        'this gateway hosts actors for Go members: start these members with a TTL of 15 s (consul.WithTTL), see docs/OPERATING.md',
      );
    // The kinds may have changed during the join.
    this.updateKinds();
  }

  #onFailure(err: unknown): void {
    if (err instanceof ClientsOnly && !this.isOnlyClient) this.#wasRefusedAsMember = true;
    const { message } = toError(err);
    limited(this.#logger, 'cannot join', message)?.error({ err }, `cannot join ${this.clusterName} yet: ${message}`);
  }

  #onTopology(topology: ClusterTopology): void {
    this.#hasSeenTopicHost ||= topology.members.some(({ kinds }) => kinds.includes(TOPIC_KIND));
    this.#directory = new KindDirectory(topology, this.#hiddenKinds(), this.handover.kinds);
    this.types.declare(this.cluster, this.#directory);
    this.#watchers.emit();
  }

  /**
   * Kinds that NATS and HTTP clients cannot call: the internal kinds of this gateway, and the kind `gateway.Nats` of other gateways. In Go
   * clusters, `gateway.Nats` has the name `Nats`. If the schemas define another service with this name, `Nats` is not hidden.
   */
  #hiddenKinds(): readonly string[] {
    const internal = this.#sources.all.flatMap((source) => source.internal ?? []);
    const publisher = this.dialect.grain.kindNameOf(Nats.typeName);
    const service = this.#deps.schemas.current.serviceOf(publisher, this.name)?.name ?? Nats.typeName;
    return [...internal.map((kind) => kindName(kind, this.dialect.name)), ...(service === Nats.typeName ? [publisher] : [])];
  }

  /** The kind can come from a peer. Unknown kinds share one metric label, so that peers cannot create an unlimited number of labels. */
  #countMultipleActivations(kind: string): void {
    const counts = this.#multipleActivations;
    const label = (counts.size < MAX_KINDS || counts.has(kind)) && this.#directory.hosts(kind) ? kind : 'unknown';
    counts.set(label, (counts.get(label) ?? 0) + 1);
  }

  /** Whether this process has memberships of other dialects in the same Consul service, and all of them tolerate this one. */
  async #allowsOtherDialect(): Promise<boolean> {
    const tolerant = await Promise.all(this.#neighbors.map((neighbor) => neighbor.#toleratesOtherDialect()));
    return tolerant.length > 0 && tolerant.every(Boolean);
  }

  /** In a cluster with the identity lookup PartitionIdentity, members of another dialect would stop the activation of actors. */
  async #toleratesOtherDialect(): Promise<boolean> {
    if (!('partition-identity' in this.dialect.lookups)) return true;
    // The identity lookup of the other members is known only after joining.
    await this.#rejoin.settled();
    const { joined, lookup, members, memberId } = this.cluster;
    return joined && (lookup === 'partition-activator' || members.every(({ id }) => id === memberId));
  }
}

type RequestOptions = ClusterRequestOptions & { readonly timeoutMs: number };

interface SourceKind {
  readonly source: KindSource;
  readonly kind: ClusterKind;
}
