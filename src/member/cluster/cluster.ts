import type { Message } from '@bufbuild/protobuf';
import { consoleLogger } from '../../common/console-logger.ts';
import { notApplied, ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { keepRunning } from '../../common/waiting.ts';
import { ActorSystem } from '../actor/actor-system.ts';
import { systemClock } from '../actor/clock.ts';
import type { Headers } from '../actor/envelope.ts';
import type { PID } from '../actor/pid.ts';
import type { RootContext } from '../actor/root-context.ts';
import { type Dialect, dialects, isClusterDialect, type LookupName, type PeekResult } from '../dialects/index.ts';
import { BlockedByPeer, PeerBlockedItself } from '../remote/events.ts';
import { Remote } from '../remote/remote.ts';
import type { Persistence } from './activations/persistence.ts';
import type { GetResult } from './calls/actor-calls.ts';
import type { GrainCall } from './calls/grain-message.ts';
import { PidCache } from './calls/pid-cache.ts';
import { replaceRefusedReplies } from './calls/refused-replies.ts';
import { type ClusterRequestOptions, ClusterRequests } from './calls/request.ts';
import { Client } from './client.ts';
import { type ClusterOptions, checkKinds, checkOptionNames } from './cluster-options.ts';
import { Broadcast } from './gossip/broadcast.ts';
import type { MemberNews } from './gossip/gossip.ts';
import { Hosting } from './hosting.ts';
import { checkAdvertisedAddress } from './liveness/advertised-address.ts';
import { MemberConnections } from './liveness/member-connections.ts';
import { ownAddressOf } from './liveness/own-address.ts';
import { addressOf, type Member, newClientId, newFallbackId } from './members/member.ts';
import { MemberList } from './members/member-list.ts';
import { Registration } from './members/registration.ts';
import { Suspension } from './members/suspension.ts';
import type { ClusterTopology } from './members/topology.ts';
import { peek } from './placement/peek.ts';
import { PubSub } from './pub-sub/pub-sub.ts';
import type { Role } from './role.ts';

type Stage = 'new' | 'joined' | 'leaving' | 'left';

/** Makes this process a member or a client of a Proto.Actor cluster. Each Cluster has its own actor system, address, id and dialect. */
export class Cluster {
  readonly system: ActorSystem;
  /** The root context of `system`. It traces its messages if `ClusterOptions.telemetry` is set. */
  readonly root: RootContext;
  readonly remote: Remote;
  readonly dialect: Dialect;
  readonly name: string;
  /** See `ClusterOptions.store`. */
  readonly store: Persistence | undefined;
  readonly #options: ClusterOptions;
  readonly #logger: Logger;
  readonly #members: MemberList;
  readonly #connections: MemberConnections;
  readonly #cache: PidCache;
  readonly #requests: ClusterRequests;
  readonly #role: Role;
  /** Undefined if the dialect has no pub-sub. */
  readonly #pubSub: PubSub | undefined;
  /** Undefined if the nodes do not form a cluster themselves (Kotlin). */
  readonly #broadcast: Broadcast | undefined;
  readonly #suspension: Suspension;
  readonly #registration: Registration;
  /** True while `join` registers this member. */
  #isRegistering = false;
  #stage: Stage = 'new';
  /** Set when this member was evicted. It cannot use its id any more. */
  #eviction: ProtogateError | undefined;
  #listening: Promise<void> | undefined;
  #leaving: Promise<void> | undefined;

  constructor(options: ClusterOptions) {
    checkOptionNames(options);
    const dialect = typeof options.dialect === 'string' ? dialects[options.dialect] : options.dialect;
    this.#options = options;
    this.dialect = dialect;
    this.name = options.cluster;
    this.store = options.store;
    this.#logger = options.logger ?? consoleLogger();
    const isClient = isClusterDialect(dialect) && options.role === 'client';
    checkKinds(options, isClient, this.#logger);
    const { hostTopics = options.subscriberStore && !isClient ? true : undefined } = options;
    this.system = new ActorSystem({
      logger: this.#logger,
      timeoutHint: dialect.timeoutHint,
      nodeClock: systemClock,
      ...(options.clock && { clock: options.clock }),
      ...(isClusterDialect(dialect) && hostTopics !== true && { id: newFallbackId() }),
      ...(isClient && { id: newClientId() }),
      ...(options.metrics && { metrics: options.metrics }),
    });
    this.root = options.telemetry?.root(this.system.root) ?? this.system.root;
    this.#suspension = new Suspension(this.system, () => this.#registration.check());
    const { replies = 'auto' } = options;
    this.remote = new Remote(this.system, {
      ...options.remote,
      peers: dialect.envelope,
      delayFrames: this.#suspension.over,
      replyAdapter: dialect.grain.adaptReplies?.({
        logger: this.#logger,
        formOf: typeof replies === 'string' ? () => replies : replies,
        hasGossiped: (memberId, key) => this.#role.coordination?.gossip.read(memberId, key) !== undefined,
      }),
    });
    // The parts report events to methods of this class. The first event comes after `listen`, when all parts exist.
    this.#members = new MemberList({
      hash: dialect.topology.hash,
      selector: dialect.ownership.selector,
      reusesIds: !isClusterDialect(dialect),
      isClient,
      logger: this.#logger,
      onTopology: (topology) => this.#onTopology(topology),
    });
    this.remote.serialization.registerFramework(...dialect.messages);
    this.remote.guard.declareTypes([...(options.types ?? []), ...(options.kinds ?? []).flatMap(({ types }) => types ?? [])]);
    this.remote.markUrgent(...dialect.urgentTypes);
    replaceRefusedReplies(this.system, dialect.grain);
    this.#cache = new PidCache(options.pidCacheSize ?? 100_000);
    this.#connections = new MemberConnections({
      eventStream: this.system.eventStream,
      remote: this.remote,
      members: this.#members,
      cache: this.#cache,
      lingerMs: dialect.lingerMs,
      onAddressLost: (address, reason) => this.#onAddressLost(address, reason),
    });
    this.#requests = new ClusterRequests({
      system: this.system,
      members: this.#members,
      cache: this.#cache,
      find: async (identity, kind, lost) => {
        await this.#suspension.over();
        const { fenced, finder } = this.#role;
        // The member list is outdated, so it can name the wrong owner.
        return fenced === undefined
          ? finder.find(identity, kind, lost)
          : { status: 'UNAVAILABLE', why: `this member is fenced: ${fenced}` };
      },
      findHere: (identity, kind) => this.#role.finder.findHere?.(identity, kind),
      grain: this.dialect.grain,
      hasEnded: (isRetry) => this.#stage === 'left' || (isRetry && this.#eviction !== undefined),
      onMissing: (activation) => this.#broadcast?.activationMissing(activation),
    });
    this.system.eventStream.subscribe(BlockedByPeer, ({ memberId, address }) => {
      // Ignore non-members. Otherwise anyone who can reach the port could evict this member.
      if (this.#members.byAddress(address)?.id === memberId) this.#evict(`${memberId} has blocked this member`);
      else this.remote.reportMalformed(address, 'the block list of a node that is not a member');
    });
    this.system.eventStream.subscribe(PeerBlockedItself, ({ memberId }) => this.#members.departBlocked(memberId));
    const { random = Math.random, gossipIntervalMs = 300 } = options;
    const parts = { system: this.system, remote: this.remote, members: this.#members, logger: this.#logger, random };
    const evict = (reason: string) => this.#evict(reason);
    this.#registration = new Registration({
      ...parts,
      ...{ dialect, cluster: this.name, provider: options.provider, onSelfLost: evict },
      standingOf: (member) => this.#role.coordination?.gossip.standingOf(member) ?? 'mutual',
      ownAddressOf: isClusterDialect(dialect) ? (listed, how) => ownAddressOf({ ...parts, dialect }, listed, how) : undefined,
      onDelayed: (reason) => options.onDelayed?.(reason),
    });
    if (isClusterDialect(dialect)) {
      this.#pubSub = new PubSub({ ...parts, dialect, hostTopics, store: options.subscriberStore, cluster: this });
      this.#broadcast = new Broadcast({
        ...parts,
        dialect,
        onActivationStopped: (activation) => {
          this.#cache.removePid(activation.pid);
          this.#role.activationStopped?.(activation);
        },
      });
    }
    const roleDeps = { ...parts, registration: this.#registration, gossipIntervalMs };
    this.#role = isClient
      ? new Client({ ...roleDeps, dialect })
      : new Hosting({
          ...roleDeps,
          ...{ cluster: this, dialect, options, evict, connections: this.#connections, cache: this.#cache },
          ...{ pubSub: this.#pubSub, broadcast: this.#broadcast, suspension: this.#suspension },
        });
  }

  /**
   * Publishes to topics and subscribes to them.
   * @throws BAD_REQUEST if the dialect has no topics (Kotlin)
   */
  get pubSub(): PubSub {
    return required(this.#pubSub, 'topics');
  }

  get role(): 'member' | 'client' {
    return this.#role.name;
  }

  get memberId(): string {
    return this.system.id;
  }

  /** The `host:port` that this member advertises. Available after `listen`. */
  get address(): string {
    return this.system.address;
  }

  /** The identity lookup in use. It is final when `join` has resolved. A client always uses the lookup of the members. */
  get lookup(): LookupName {
    return this.#role.lookup;
  }

  get topology(): ClusterTopology {
    return this.#members.topology;
  }

  get members(): readonly Member[] {
    return this.#members.members;
  }

  /** Addresses of members that have not replied for some seconds. They are frozen or disconnected, and calls to them fail. */
  get silentMembers(): readonly string[] {
    return this.#role.silentMembers;
  }

  /** What gossip tells about a member. Undefined for a client, and if the nodes do not gossip (Kotlin). */
  newsOf(memberId: string): MemberNews | undefined {
    return this.#role.coordination?.gossip.newsOf(memberId);
  }

  /**
   * The member with the lowest id. All members that have the same member list return the same leader, so await `consensus` first. C# and Go
   * have no leader election (cluster.md §2.6), so this is only meaningful between your own programs.
   */
  get leader(): Member | undefined {
    return this.members[0];
  }

  /** True while this process can call actors: it has a member list, and is neither evicted nor fenced. For a client, a member has replied too. */
  get joined(): boolean {
    return this.#stage === 'joined' && this.#eviction === undefined && this.#role.isReady;
  }

  /**
   * Whether this member was evicted, or is fenced because it may have been. If this process was frozen, waits until the provider has checked
   * the registration. Messages wait for this check automatically. Call this method before other work that only one activation may do. Never
   * rejects.
   */
  async isEvicted(): Promise<boolean> {
    await this.#suspension.over();
    return this.#eviction !== undefined || this.#role.fenced !== undefined;
  }

  /** Whether the provider replies, and has had no recent problem. If not, a member that leaves perhaps cannot join again. Never rejects. */
  isProviderReliable(): Promise<boolean> {
    return this.#registration.isReliable();
  }

  /** Why this process cannot call actors yet. Undefined if nothing is wrong, or if it has joined. */
  get delay(): string | undefined {
    if (this.joined) return undefined;
    const fenced = this.#stage === 'joined' ? this.#role.fenced : undefined;
    return fenced ?? this.#registration.delay ?? (this.#isRegistering ? undefined : this.#role.problem);
  }

  /** Why this member is not listed and hosts no actors, and what to do. It can call actors. Undefined if nothing is wrong. */
  get obstacle(): string | undefined {
    return this.#registration.obstacle;
  }

  get pidCacheSize(): number {
    return this.#cache.size;
  }

  /** How many times a request was retried because its activation had moved, was lost or was not available yet. */
  get requestRetries(): number {
    return this.#requests.retries;
  }

  /**
   * Starts to listen and checks that the advertised address leads to this process. `join` calls this method. Call it before `join` to
   * detect an error before the other members see this one.
   * @throws UNREACHABLE
   */
  listen(): Promise<void> {
    this.#listening ??= keepRunning(this.remote.start().then(() => checkAdvertisedAddress(this.system, this.remote)));
    return this.#listening;
  }

  /**
   * Joins the cluster: listens, registers, and waits until this member is listed. It listens first, because peers connect within
   * milliseconds after the registration (cluster.md §7.1). A client only waits until it has read the member list. While the list is empty
   * or no member replies, it continues to try.
   * @throws UNREACHABLE (this member cannot bind its address, or the members cannot connect to the advertised address); CONFIG_INVALID (the
   * members use another identity lookup); PROVIDER_FAILED; STOPPED (this member left or was evicted during the call); the signal's reason
   */
  join(signal?: AbortSignal): Promise<void> {
    return keepRunning(this.#join(signal));
  }

  async #join(signal: AbortSignal | undefined): Promise<void> {
    if (this.#stage !== 'new') throw new ProtogateError('STOPPED', 'a Cluster can join only once: create a new one to join again');
    this.#stage = 'joined';
    try {
      await this.listen();
      this.#throwIfLeaving();
      this.#pubSub?.start();
      this.#role.start();
      this.#isRegistering = true;
      this.#suspension.start();
      await this.#role.register(signal);
      this.#isRegistering = false;
      this.#throwIfLeaving();
      if (this.#eviction !== undefined) throw this.#eviction;
    } catch (error) {
      await this.leave();
      throw error;
    }
    this.#role.joined?.();
  }

  /**
   * Returns the location of a virtual actor, and activates the actor if necessary. Lookup errors are returned in `status`.
   * @throws only the signal's reason
   */
  async get(identity: string, kind: string, signal?: AbortSignal): Promise<GetResult> {
    signal?.throwIfAborted();
    const found = await keepRunning(this.#requests.resolve(identity, kind));
    return found.status === 'OK' ? found : { pid: undefined, ...found };
  }

  /** Returns the location of a virtual actor if it is cached or the actor runs on this member. Sends no request and activates nothing. */
  known(identity: string, kind: string): PID | undefined {
    return this.#cache.get(identity, kind) ?? this.#role.activations?.find(identity, kind);
  }

  /**
   * Tells whether a virtual actor is active, without activating it. With most lookups, the status is UNKNOWN until this process has called the
   * actor (docs/http.md). In a cluster of Go members, it is then the last known location, and the actor may have stopped since.
   * @throws only the signal's reason
   */
  peek(identity: string, kind: string, signal?: AbortSignal): Promise<PeekResult> {
    const { system, dialect } = this;
    return keepRunning(peek({ system, dialect, finder: this.#role.finder, cache: this.#cache }, identity, kind, signal));
  }

  /** The address of the member that is responsible for an identity. Undefined if the members do not compute this (lookup `storage`). */
  ownerOf(identity: string, kind: string): string | undefined {
    return this.#role.finder.ownerOf(identity, kind);
  }

  /**
   * Waits until all members have the same member list, and returns it (`MemberList.TopologyConsensus` in C#). Each later consensus is
   * published on the event stream as a TopologyConsensus. Pass a signal, because there is no consensus while members keep joining and
   * leaving.
   * @throws STOPPED when this member leaves; BAD_REQUEST if the nodes do not gossip (Kotlin); the signal's reason
   */
  async consensus(signal?: AbortSignal): Promise<ClusterTopology> {
    return keepRunning(required(this.#role.coordination, 'gossip').consensus.wait(signal));
  }

  /**
   * Publishes a message on the event stream of every member (`MemberList.BroadcastEvent` in C#). Delivery is at most
   * once, and members that join later do not receive it. Messages of other members appear on `system.eventStream`, as an EncodedMessage if
   * their type has no codec. Go members receive only the types that they are known to have (`ClusterOptions.types`). Other types are not
   * sent to them, and this is logged.
   * @throws BAD_REQUEST if the nodes have no broadcasts (Kotlin)
   */
  broadcast(message: unknown): void {
    required(this.#broadcast, 'broadcasts').send(message);
  }

  /** Sends a request to a virtual actor and returns the reply. See `ClusterRequests.request` for the errors. */
  request(identity: string, kind: string, message: unknown, options?: ClusterRequestOptions): Promise<unknown> {
    const { telemetry } = this.#options;
    if (telemetry === undefined) return this.#request(identity, kind, message, options);
    const { method, headers } = options ?? {};
    const send = (traced: Headers) => this.#request(identity, kind, message, { ...options, headers: traced });
    return telemetry.request(this.root, { kind, method, message, headers }, send);
  }

  /** For generated clients: returns the output of the method. @throws the errors of `request` and of `GrainCall.readReply` */
  call(identity: string, kind: string, call: GrainCall, options?: ClusterRequestOptions): Promise<Message> {
    if (this.#options.telemetry === undefined) return this.#request(identity, kind, call, options, call) as Promise<Message>;
    const reply = this.request(identity, kind, call, { method: call.method.desc.name, ...options });
    return reply.then((message) => call.readReply(message, { identity, kind }));
  }

  #request(
    identity: string,
    kind: string,
    message: unknown,
    options: ClusterRequestOptions | undefined,
    call?: GrainCall,
  ): Promise<unknown> {
    // Requests are allowed while this member leaves: its activations may need other actors to finish their work.
    if (this.#stage === 'new' || this.#stage === 'left')
      return Promise.reject(
        notApplied(new ProtogateError('UNREACHABLE', `this member has ${this.#stage === 'new' ? 'not joined' : 'left'}`)),
      );
    const checked = this.#suspension.over();
    if (checked !== undefined)
      return checked.then(() => {
        if (this.#eviction !== undefined) throw notApplied(this.#eviction);
        return this.#requests.request(identity, kind, message, options, call);
      });
    return this.#requests.request(identity, kind, message, options, call);
  }

  /**
   * Creates no more activations, and waits until the existing ones have handled their pending messages, at most 3 s. This member can still
   * call actors on other members. `leave` calls this method. Call it before `leave` if the activations need other clusters that this
   * process leaves too. Idempotent, never rejects.
   */
  stopActivations(): Promise<void> {
    return this.#role.stopActivations?.() ?? Promise.resolve();
  }

  /**
   * Leaves the cluster gracefully. Idempotent, never rejects.
   *
   * 1. Stops its activations: see `stopActivations`.
   * 2. Announces its departure by gossip and deregisters.
   * 3. Keeps replying to peers until they have removed this member. Without peers, it does not wait.
   */
  leave(): Promise<void> {
    this.#leaving ??= keepRunning(this.#leave());
    return this.#leaving;
  }

  #throwIfLeaving(): void {
    if (this.#leaving !== undefined) throw new ProtogateError('STOPPED', 'this process left the cluster while it joined');
  }

  async #leave(): Promise<void> {
    this.#stage = 'leaving';
    this.#pubSub?.close();
    this.#registration.abort(new ProtogateError('STOPPED', 'this member left before it was listed'));
    await this.#role.leave();
    await this.#registration.close();
    this.#suspension.close();
    this.#connections.close();
    this.#role.close();
    await this.remote.shutdown();
    await this.system.shutdown();
    this.#stage = 'left';
  }

  #onTopology(topology: ClusterTopology): void {
    this.#connections.topologyChanged(topology);
    this.#role.topologyChanged(topology);
    this.#cache.retain((pid, identity, kind) => this.#role.finder.staysAt(pid.address, identity, kind));
    this.#logger.info(
      { members: topology.members.length, joined: topology.joined.map(addressOf), left: topology.left.map(addressOf) },
      'topology changed',
    );
    this.system.eventStream.publish(topology);
  }

  /** The process at an address is lost or unreachable. */
  #onAddressLost(address: string, reason: string): void {
    this.#role.finder.addressLost(address);
    // This member was removed from the list, but its own actors still reply.
    if (address !== this.address) this.#requests.addressLost(address, reason);
  }

  #evict(reason: string): void {
    if (this.#eviction !== undefined || this.#stage !== 'joined') return;
    this.#eviction = new ProtogateError('STOPPED', `this member was evicted: ${reason}; join again with a new Cluster`);
    this.#logger.error({ memberId: this.memberId, reason }, 'this member was evicted: it has to leave and join again with a new id');
    this.#role.evicted?.();
    if (this.#isRegistering) this.#registration.abort(this.#eviction);
    else this.#options.onEvicted?.(reason);
  }
}

/** @throws BAD_REQUEST if this process does not have a part of the protocol */
function required<T>(part: T | undefined, what: string): T {
  if (part !== undefined) return part;
  throw new ProtogateError('BAD_REQUEST', `only members of C# and Go clusters have ${what}`);
}
