import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import { orAborted, unlessAborted, withTimeLimit } from '../../common/waiting.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import type { Process } from '../actor/process.ts';
import type { Props } from '../actor/props.ts';
import { DEFAULT_FRAME_LIMITS, encodeClassicConnectResponse, type FrameLimits, type WireForm } from '../wire/index.ts';
import { Activator } from './activator.ts';
import { ACTIVATORS } from './activators.ts';
import { registerActorMessages } from './actor-messages.ts';
import { BlockChecks } from './block-checks.ts';
import { ClassicInbound } from './classic-inbound.ts';
import type { ClientEndpoint, ClientEndpointDeps } from './client-endpoint.ts';
import { Clients } from './clients.ts';
import { Delivery } from './delivery.ts';
import { Diagnostics } from './diagnostics.ts';
import { Endpoint } from './endpoint.ts';
import { Endpoints } from './endpoints.ts';
import { BlockedByPeer, PeerBlockedItself } from './events.ts';
import { GrpcTransport, type GrpcTransportOptions, MAX_RECEIVE_BYTES } from './grpc-transport.ts';
import { type PeerTraits, PLAIN_PEERS, WireGuard } from './guard.ts';
import { identify, identifyClassic } from './identify.ts';
import { Inbound, type InboundStreams } from './inbound.ts';
import { IncomingWatches } from './incoming-watches.ts';
import { isProofId, KnownPeers } from './known-peers.ts';
import { NonMembers } from './non-members.ts';
import { findOldLibrary, OldLibrary } from './old-library.ts';
import { NO_SENDER, Outbound } from './outbound.ts';
import { isReplyId, Replies } from './replies.ts';
import type { ReplyAdapter } from './reply-adapter.ts';
import { Serialization } from './serialization.ts';
import { type Spawned, type SpawnOptions, spawnAt } from './spawn.ts';
import { registerSpawnMessages } from './spawn-messages.ts';
import { newRemoteStats, type RemoteStats } from './stats.ts';
import type { Transport } from './transport.ts';
import { UnusableNodes } from './unusable-nodes.ts';

export interface RemoteOptions extends GrpcTransportOptions {
  /** Address to bind. @default 127.0.0.1 */
  readonly host?: string;
  /** Port to bind; 0 = any free port. @default 0 */
  readonly port?: number;
  /**
   * `host:port` where peers reach this node, exactly as it appears in every PID (Go: AdvertisedHost). Port 0 = the bound port.
   * @default the bound address
   */
  readonly advertise?: string;
  /** How all peers encode the target of a message: as a PID (`P`) or as a plain id (`S`). @default detected for each peer */
  readonly form?: 'S' | 'P';
  /**
   * Properties of the peers. They decide which messages are refused because they would harm a peer.
   * @default the properties of an unknown peer
   */
  readonly peers?: PeerTraits;
  /** How long a handshake may take, in ms. @default 5000 */
  readonly handshakeTimeoutMs?: number;
  /** Number of failed connection attempts after which a peer counts as unreachable. @default 4, as in C# */
  readonly dialAttempts?: number;
  /** Base of the backoff between connection attempts, in ms. @default 100, as in C# */
  readonly dialBackoffMs?: number;
  /**
   * Pause before this node connects to an unreachable address again, in ms. Until then, messages to the address fail immediately. The pause
   * ends early when the peer connects to this node.
   * @default 1000 (C#: 3000)
   */
  readonly holdMs?: number;
  /** Maximum bytes waiting for one peer. More messages fail with SHED. @default 16 MiB */
  readonly outboxBytes?: number;
  /** Maximum number of connected peers. @default 4096 */
  readonly maxEndpoints?: number;
  /** Maximum number of connected C# clients, which are nodes that do not listen. @default 1024 */
  readonly maxClients?: number;
  /** Actors that peers may spawn here, by kind (C#: `WithRemoteKinds`, Go: `WithKinds`). @default none */
  readonly kinds?: Readonly<Record<string, Props>>;
  /** Maximum number of running actors that peers have spawned. Further spawn requests are refused. @default 100000 */
  readonly maxSpawned?: number;
  /**
   * Lets peers and tools list the processes here and inspect them (`ListProcesses`, `GetProcessDiagnostics`). Callers are not
   * authenticated, so enable it in trusted networks only. If disabled, requests are refused as C# does (remote.md §9).
   * @default false
   */
  readonly diagnostics?: boolean;
  /** Limits of written frames. @default 64 KiB per frame, and 4 MiB for a single large message */
  readonly frame?: FrameLimits;
  /**
   * Called for each received frame. If it returns a promise, the frame and all later ones wait until the promise has resolved.
   * @default no delay
   */
  readonly delayFrames?: () => Promise<void> | undefined;
  /** Changes the replies to some callers. @default none */
  readonly replyAdapter?: ReplyAdapter | undefined;
  /** Transports the frames between nodes. @default gRPC */
  readonly transport?: Transport;
  /** Random numbers for the backoff, 0 ≤ x < 1. @default Math.random */
  readonly random?: () => number;
}

/**
 * Ignores replies to messages without a sender, and late messages from members that prove their identity (see `KnownPeers`). Otherwise they
 * would be reported as dead letters.
 */
const IGNORE: Process = { sendUserMessage() {}, sendSystemMessage() {} };
const STABLE_AFTER_MS = 5000;
/** Time limit of each of the two waits in `shutdown`: until messages are written, and until peers end their streams. */
const SHUTDOWN_MS = 2000;

/**
 * Connects an actor system with other nodes. Actors here can send messages to PIDs of other nodes, and other nodes can send messages here.
 */
export class Remote {
  readonly serialization = new Serialization();
  readonly stats: RemoteStats = newRemoteStats();
  readonly guard: WireGuard;
  /** Ids of system actors, which peers cannot stop. The cluster layer adds its own. */
  readonly protectedIds = new Set<string>();
  /** Kinds of the virtual actors here. The cluster layer adds them. */
  readonly hostedKinds = new Set<string>();
  /** Decides which peers are members. The cluster layer gives it the member list. */
  readonly knownPeers: KnownPeers;
  readonly unusable: UnusableNodes;
  readonly #system: ActorSystem;
  readonly #options: RemoteOptions;
  readonly #transport: Transport;
  readonly #traits: PeerTraits;
  /** Undefined if the form is detected for each peer. */
  readonly #form: WireForm | undefined;
  readonly #endpoints: Endpoints;
  readonly #clients: Clients;
  readonly #blockChecks: BlockChecks;
  readonly #inbound: InboundStreams;
  readonly #outbound: Outbound;
  readonly #incomingWatches: IncomingWatches;
  #starting: Promise<void> | undefined;
  #port = 0;
  #stopped = false;

  constructor(system: ActorSystem, options: RemoteOptions = {}) {
    const { stats, serialization, protectedIds, hostedKinds } = this;
    const { logger, nodeClock: clock, eventStream, registry } = system;
    this.#system = system;
    this.#options = options;
    this.unusable = new UnusableNodes(logger);
    const traits = options.peers ?? PLAIN_PEERS;
    this.#traits = traits;
    this.#form = traits.form ?? options.form;
    const transport = options.transport ?? new GrpcTransport(options, logger);
    this.#transport = transport;
    const endpointOptions = {
      handshakeTimeoutMs: options.handshakeTimeoutMs ?? 5000,
      dialAttempts: options.dialAttempts ?? 4,
      dialBackoffMs: options.dialBackoffMs ?? 100,
      stableAfterMs: STABLE_AFTER_MS,
      outboxBytes: options.outboxBytes ?? 16 * 1024 * 1024,
      frame: options.frame ?? DEFAULT_FRAME_LIMITS,
      maxEndpoints: options.maxEndpoints ?? 4096,
      holdMs: options.holdMs ?? 1000,
      form: this.#form,
    };
    const guard = new WireGuard(traits, endpointOptions.frame);
    this.guard = guard;
    registerActorMessages(serialization);
    registerSpawnMessages(serialization);
    const peers = new KnownPeers({ clock, requestProof: (...request) => this.#outbound.requestProof(...request) });
    this.knownPeers = peers;
    const endpointDeps = {
      stats,
      onPeerGone: (watches) => this.#outbound.onPeerGone(watches),
      onUndeliverable: (envelope, reason) => this.#outbound.onUndeliverable(envelope, reason),
    } satisfies ClientEndpointDeps;
    const clients = new Clients(options.maxClients ?? 1024, endpointOptions, endpointDeps);
    this.#clients = clients;
    const nonMembers = new NonMembers(endpointOptions, peers, clients);
    const endpoints = new Endpoints(endpointOptions, {
      ...endpointDeps,
      system,
      transport,
      peers,
      clients,
      nonMembers,
      random: options.random ?? Math.random,
    });
    this.#endpoints = endpoints;
    const replies = new Replies(registry);
    const incomingWatches = new IncomingWatches({ clock, registry, peers });
    this.#incomingWatches = incomingWatches;
    const { replyAdapter } = options;
    this.#outbound = new Outbound({
      system,
      serialization,
      guard,
      traits,
      endpoints,
      nonMembers,
      peers,
      incomingWatches,
      replies,
      replyAdapter,
      stats,
    });
    const onBlocked = (memberId: string, address: string) => eventStream.publish(new BlockedByPeer(memberId, address));
    this.#blockChecks = new BlockChecks({ clock, identify: (address, signal) => this.identify(address, signal), onBlocked });
    const delivery = new Delivery({
      system,
      peers,
      incomingWatches,
      maxWaitingBytes: options.maxReceiveBytes ?? MAX_RECEIVE_BYTES,
      memberTypes: traits.memberTypes,
      topicRequests: traits.topicRequests,
      memberRequests: traits.memberRequests,
      sentOnce: traits.sentOnce,
      requestSlots: traits.requestSlots,
      serialization,
      stats,
      logger,
      protectedIds,
      hostedKinds,
      reportsMissing: guard.canRead('actor.DeadLetterResponse'),
      delayFrames: options.delayFrames,
      replyAdapter,
      onTerminated: (watcher, terminated, caller) => this.#outbound.onTerminated(watcher, terminated, caller),
      onAnonymousTerminated: (watcher, terminated) => this.#outbound.onAnonymousTerminated(watcher, terminated),
    });
    const inboundDeps = { delivery, peers, stats, logger };
    this.#inbound = this.#isClassic
      ? new ClassicInbound({
          ...inboundDeps,
          replyAddressOf: (target) => {
            const asked = replies.isExpected(target) ? registry.requests.targetOf(target.requestId) : undefined;
            const endpoint = endpoints.get(asked?.address ?? '');
            return endpoint instanceof Endpoint ? endpoint.localAddress : undefined;
          },
          onReplyAddressLost: (address) => endpoints.localAddressLost(address),
        })
      : new Inbound({
          ...inboundDeps,
          memberId: system.id,
          clients,
          handshakeTimeoutMs: 6 * endpointOptions.handshakeTimeoutMs,
          onBlocked: (caller) => {
            if (caller.isKnown) onBlocked(caller.memberId, caller.address);
            else if (peers.claimsMembership(caller)) this.#blockChecks.check(caller.address);
          },
          onSelfBlocked: ({ memberId }) => eventStream.publish(new PeerBlockedItself(memberId)),
          onConnected: (address) => endpoints.markReachable(address),
          onForm: (memberId, address, form) => endpoints.setForm(memberId, address, form),
        });
    registry.registerResolver(() => this.#outbound);
    const proxies = clients.proxyProcess(this.#outbound);
    registry.registerLocalResolver((pid) => {
      if (isReplyId(pid.id)) return replies;
      if (isProofId(pid.id)) return IGNORE;
      return clients.resolveProxy(pid) === undefined ? undefined : proxies;
    });
    if (traits.needsSender) registry.add(NO_SENDER.id, IGNORE);
    const { kinds = {}, maxSpawned = 100_000 } = options;
    const activator = new Activator({ system, kinds, maxSpawned, protectedIds, peers });
    for (const id of Object.keys(ACTIVATORS)) {
      registry.add(id, activator);
      protectedIds.add(id);
    }
  }

  /** The port that this node listens on. 0 before `start`. It can differ from the advertised one. */
  get port(): number {
    return this.#port;
  }

  /**
   * Starts to listen. The system has its address from then on. Idempotent.
   * @throws UNREACHABLE when the address cannot be bound
   */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    const { port = 0, advertise, diagnostics = false } = this.#options;
    const host = inBrackets(this.#options.host ?? '127.0.0.1');
    const { id } = this.#system;
    // Peers call `Connect` to find out whether a node uses form L, so only nodes of form L have it.
    const calls = this.#isClassic
      ? { Connect: async () => encodeClassicConnectResponse(id) }
      : new Diagnostics(this.#system, diagnostics).calls;
    const bound = await this.#transport.listen(host, port, this.#inbound.accept, calls);
    this.#port = bound;
    this.#system.setAddress((advertise ?? `${host}:0`).replace(/:0$/, `:${bound}`));
  }

  /**
   * Messages of these types are sent before all others. Use this method for messages that keep this node in the cluster, such as gossip.
   */
  markUrgent(...typeNames: readonly string[]): void {
    this.#outbound.markUrgent(typeNames);
  }

  /** The peers that this node sends messages to, including clients. */
  get endpoints(): readonly (Endpoint | ClientEndpoint)[] {
    return this.#endpoints.all;
  }

  /** Whether this node is connected to the node at the address. */
  isConnected(address: string): boolean {
    return this.#endpoints.isConnected(address);
  }

  /** Member ids of the nodes that this node is connected to, or that are connected to this one. Empty for a node whose id is unknown. */
  get connectedIds(): readonly string[] {
    const connected = this.endpoints.filter((endpoint) => endpoint instanceof Endpoint && endpoint.state === 'ready');
    return [...connected.map(({ memberId }) => memberId), ...this.#inbound.callerIds];
  }

  /** Number of streams that peers have opened to this node. */
  get inboundStreams(): number {
    return this.#inbound.count;
  }

  /** See `Transport.certificateProblem`. */
  get certificateProblem(): string | undefined {
    return this.#transport.certificateProblem;
  }

  /**
   * Returns the member id of the node that listens at an address, and whether that node has blocked this node. Opens a new connection.
   * @throws UNREACHABLE (an OldLibrary if this is the reason), or the signal's reason
   */
  async identify(address: string, signal?: AbortSignal): Promise<{ readonly id: string; readonly blocked: boolean }> {
    const self = { memberId: this.#system.id, address: this.#system.address };
    if (this.#isClassic) return identifyClassic(this.#transport, address, self, signal);
    try {
      const found = await identify(this.#transport, address, self, signal);
      const { doubtedIds } = this.#endpoints;
      const old = doubtedIds.has(found.id) ? await orAborted(findOldLibrary(this.#transport, address, true), signal) : undefined;
      if (old !== undefined) throw old;
      doubtedIds.delete(found.id);
      if (this.unusable.reasons.get(address) instanceof OldLibrary) this.unusable.delete(address);
      return found;
    } catch (error) {
      throw error instanceof OldLibrary ? this.unusable.add(address, error) : error;
    }
  }

  /**
   * Like `identify`, but tells whether the node has blocked a different member. Nodes tell this only to the member itself, so the handshake
   * contains its id.
   * @throws UNREACHABLE, or the signal's reason
   */
  identifyAs(
    address: string,
    member: { readonly memberId: string; readonly address: string },
    signal?: AbortSignal,
  ): Promise<{ readonly id: string; readonly blocked: boolean }> {
    return identify(this.#transport, address, member, signal);
  }

  /**
   * Spawns an actor on another node, of a kind registered there (C#: `SpawnNamedAsync`, Go: `SpawnNamed`). For a Go node, declare its kinds
   * first: `guard.declareKinds` (remote.md §8).
   *
   * @throws SPAWN_FAILED (unknown kind, or its producer failed), TIMEOUT (also from a C# node that does not have the kind), WIRE_REFUSED
   * (kind not declared), DEAD_LETTER (the node has no activator), UNREACHABLE, WIRE_MALFORMED, STOPPED, or the signal's reason
   */
  async spawn(address: string, kind: string, options: SpawnOptions = {}): Promise<Spawned> {
    const spawned = await spawnAt(this.#system, this.#traits.activator, address, kind, options);
    // After NAME_EXISTS the PID may belong to any process, for example a future. Only the PID of a newly spawned process is certainly an
    // actor.
    if (spawned.status === 'OK' && spawned.pid.address === address) this.guard.trustAsActor(spawned.pid);
    return spawned;
  }

  /**
   * Counts an invalid message as malformed and logs `ignored <what>`. `what` must be a fixed text, because it is logged once per interval.
   */
  reportMalformed(peer: string, what: string): void {
    this.stats.malformed++;
    limited(this.#system.logger, 'malformed message', what)?.warn({ peer: excerpt(peer) }, `ignored ${what}`);
  }

  /** Disconnects from a member that has left. Watchers are notified immediately, not after failed connection attempts. */
  disconnect(address: string, reason: string): void {
    this.#endpoints.disconnect(address, reason);
  }

  /** Number of bytes received from the member at the address, over the connections that are open now. */
  receivedFrom(address: string): number {
    return this.#inbound.receivedFrom(address);
  }

  /**
   * Ends the connections to and from a peer, for example when they are dead but report no error. Messages sent over them are lost. Each
   * side connects again when it has something to send.
   */
  reconnect(address: string, reason: string): void {
    this.disconnect(address, reason);
    this.#inbound.closeConnections(address);
  }

  /** Sends the waiting messages and a DisconnectRequest to every peer, then ends all streams. Idempotent; never rejects. */
  async shutdown(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#blockChecks.close();
    this.#endpoints.close();
    const endpoints = this.endpoints;
    const flushed = Promise.all(endpoints.map((endpoint) => endpoint.flushed()));
    await withTimeLimit(SHUTDOWN_MS, undefined, (limited) => unlessAborted(flushed, limited));
    const disconnected = this.#inbound.disconnect(SHUTDOWN_MS);
    for (const endpoint of endpoints) endpoint.close();
    await disconnected;
    for (const endpoint of endpoints) endpoint.destroy();
    this.#endpoints.clear();
    this.#clients.clear();
    await this.#transport.close();
    this.knownPeers.close();
    this.#incomingWatches.close();
  }

  /** Whether the peers are nodes of the 0.x generation, such as Kotlin nodes. */
  get #isClassic(): boolean {
    return this.#form === 'L';
  }
}

/** Adds the brackets that an IPv6 address needs before a port. */
function inBrackets(host: string): string {
  return host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
}
