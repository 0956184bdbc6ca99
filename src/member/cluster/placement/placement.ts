import type { Message } from '@bufbuild/protobuf';
import { limited } from '../../../common/limited.ts';
import type { Logger } from '../../../common/logger.ts';
import {
  type ActorSystem,
  EncodedMessage,
  MessageEnvelope,
  messageOf,
  PID,
  type Process,
  senderOf,
  type Timer,
  Touch,
  Touched,
} from '../../actor/index.ts';
import { activateHere } from '../../dialects/activation.ts';
import type { Activation, ClusterDialect, DirectoryDialect, HostedActivations, PlacementReply } from '../../dialects/index.ts';
import { MAX_PASSERS } from '../../dialects/passed-on.ts';
import { MAX_IDENTITY_LENGTH } from '../../wire/index.ts';
import { TopologyConsensus } from '../gossip/consensus.ts';
import { addressOf } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';

/** How long a request may wait for the owner to reply to a handshake, in ms. */
const PROBE_MS = 750;

export interface PlacementDeps {
  readonly system: ActorSystem;
  readonly dialect: ClusterDialect;
  readonly directory?: DirectoryDialect | undefined;
  readonly members: MemberList;
  readonly activations: HostedActivations;
  readonly logger: Logger;
  readonly linked: (address: string) => boolean;
  readonly identify: (address: string, signal: AbortSignal) => Promise<unknown>;
  /** See `Remote.reportMalformed`. */
  readonly reportMalformed: (peer: string, what: string) => void;
}

interface ActivationRequest {
  readonly identity: string;
  readonly kind: string;
  readonly passedOnBy: readonly string[];
}

/** How long an activation may run on a member that does not own its identity, in ms. Member lists may differ for that long. */
const MISPLACED_MS = 10_000;

/**
 * Handles requests of other members to activate a virtual actor.
 *
 * It is a plain process and not an actor, because it must reply immediately. A Go member that waits for about two seconds may lose its
 * membership (go-s.md §4.2), and C# waits for one second (cluster.md §4.3). A reply is delayed in only two cases. First, while the previous
 * activation stops: a Go caller has three attempts, and a dead PID costs one of them (cluster.md §5.1). Second, while this member connects
 * to the owner for the first time.
 */
export class Placement implements Process {
  readonly #deps: PlacementDeps;
  #leaving = false;
  /** Activations that run on this member although another member owns their identity, by PID id. */
  readonly #misplaced = new Map<string, { readonly activation: Activation; readonly timer: Timer }>();
  readonly #unsubscribe: () => void;
  /** Handshakes in progress, by the owner's address. */
  readonly #probes = new Map<string, Promise<boolean>>();

  constructor(deps: PlacementDeps) {
    this.#deps = deps;
    // All members have the same list now, so no more requests for misplaced activations arrive.
    this.#unsubscribe = deps.system.eventStream.subscribe(TopologyConsensus, () => this.#stopAllMisplaced());
  }

  /** Called when this member leaves. It creates no more activations. */
  close(): void {
    this.#leaving = true;
    this.#unsubscribe();
    for (const { timer } of this.#misplaced.values()) timer.cancel();
  }

  /** See `IdentityLookup`. */
  findHere(identity: string, kind: string): PID | undefined {
    const { activations, members, system } = this.#deps;
    const known = activations.find(identity, kind);
    if (known !== undefined)
      return activations.isStopping(known) || (this.#misplaced.size > 0 && this.#misplaced.has(known.id)) ? undefined : known;
    if (this.#leaving) return undefined;
    const isOurs = identity.length <= MAX_IDENTITY_LENGTH && members.ownerOf(identity, kind) === system.address;
    return isOurs ? activations.tryActivate(identity, kind) : undefined;
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    const { dialect, directory, members, reportMalformed, system } = this.#deps;
    const message = messageOf(messageOrEnvelope) as Message | EncodedMessage;
    const sender = senderOf(messageOrEnvelope);
    if (message instanceof EncodedMessage && sender !== undefined && message.typeName === directory?.handoverRequestType) {
      system.root.send(sender, directory.emptyHandover);
      return;
    }
    if (message instanceof EncodedMessage && sender !== undefined && members.byAddress(sender.address) !== undefined) {
      this.#logLookupMismatch(message.typeName);
      return;
    }
    // Others find out with a Touch whether this member has this actor.
    if (message instanceof Touch && sender !== undefined) {
      system.root.send(sender, new Touched(pid));
      return;
    }
    const request = dialect.placement.readRequest(message as Message);
    // Without an identity there is nothing to activate. Without a sender there is nobody to reply to.
    if (sender === undefined || request === undefined) {
      reportMalformed(sender?.address ?? '', 'a placement message without a name or a sender, or of another type');
      return;
    }
    if (!this.#waitForStop(request, sender)) this.#handle(request, sender);
  }

  sendSystemMessage(): void {}

  #waitForStop(request: ActivationRequest, requester: PID): boolean {
    const { system, dialect, activations } = this.#deps;
    const { identity, kind } = request;
    const { stopMs } = dialect.placement;
    let settled = false;
    const settle = (respond: () => void) => {
      if (settled) return;
      settled = true;
      timer?.cancel();
      respond();
    };
    const waits = activations.afterStop(identity, kind, () => settle(() => this.#handle(request, requester)));
    const timer = waits ? system.nodeClock.setTimer(() => settle(() => this.#reply(requester, { failed: true })), stopMs) : undefined;
    return waits;
  }

  /** `isOwnerReachable`: the result of the probe; undefined before the probe. */
  #handle(request: ActivationRequest, requester: PID, isOwnerReachable?: boolean): void {
    const { system, dialect, members } = this.#deps;
    const { identity, kind, passedOnBy } = request;
    const owner = this.#leaving ? this.#nextOwnerOf(request) : members.ownerOf(identity, kind);
    const isOurs = !this.#leaving && (owner === undefined || owner === system.address);
    const forwards = !isOurs && owner !== undefined && isOwnerReachable !== false && this.#shouldForward(owner, request);
    if (forwards && isOwnerReachable === undefined && !this.#isReachable(owner)) {
      void this.#probe(owner).then((reached) => this.#handle(request, requester, reached));
    } else if (forwards) {
      const next = new PID(owner, dialect.names.placement);
      system.root.send(next, new MessageEnvelope(dialect.placement.request(identity, kind, [...passedOnBy, system.address]), requester));
    } else if (isOurs || (!this.#leaving && !dialect.placement.forwardsToOwner)) {
      const reply = activateHere(this.#deps, identity, kind, requester);
      this.#reply(requester, reply);
      if (!isOurs && 'pid' in reply) this.#trackMisplaced({ identity, kind, pid: reply.pid });
    } else this.#reply(requester, { failed: true });
  }

  /** Whether to forward the request to the owner. Called if the requester's member list differs from ours, or if this member leaves. */
  #shouldForward(owner: string, { passedOnBy }: ActivationRequest): boolean {
    // C# callers retry until they get an activation, so the request may fail. If it were forwarded twice, or while this member leaves, a
    // member with a different list could send it back again and again.
    if (this.#deps.dialect.placement.forwardsToOwner) return !this.#leaving && passedOnBy.length === 0;
    // Go callers give up after three failed attempts in a row, so the request should not fail. If the owner has already forwarded it, the
    // first member that is not leaving activates the actor, as Go members do for every request.
    return passedOnBy.length < MAX_PASSERS && (this.#leaving || !passedOnBy.includes(owner));
  }

  /**
   * Whether to forward without a probe. A Go caller would wait five seconds if the owner were dead. A member that leaves must always
   * forward.
   */
  #isReachable(owner: string): boolean {
    return this.#deps.dialect.placement.forwardsToOwner || this.#leaving || this.#deps.linked(owner);
  }

  /**
   * Checks whether an owner without a connection is alive. The owner may be alive, for example if one of the two members has just joined.
   * If it is alive, activating the actor here would create a duplicate.
   */
  #probe(owner: string): Promise<boolean> {
    const pending = this.#probes.get(owner);
    if (pending !== undefined) return pending;
    const { system, identify } = this.#deps;
    const limit = new AbortController();
    const timer = system.nodeClock.setTimer(() => limit.abort(), PROBE_MS);
    const probe = identify(owner, limit.signal)
      .then(
        () => true,
        () => false,
      )
      .finally(() => {
        timer.cancel();
        this.#probes.delete(owner);
      });
    this.#probes.set(owner, probe);
    return probe;
  }

  /**
   * The member that owns the identity after this one has left. Members that have forwarded the request may be leaving too, so they are
   * chosen only if there is no other member.
   */
  #nextOwnerOf({ identity, kind, passedOnBy }: ActivationRequest): string | undefined {
    const { system, dialect, members } = this.#deps;
    const others = members.members.filter(({ id }) => id !== system.id);
    const notAsked = others.filter((member) => !passedOnBy.includes(addressOf(member)));
    return dialect.ownership.selector(notAsked).ownerOf(identity, kind) ?? dialect.ownership.selector(others).ownerOf(identity, kind);
  }

  /**
   * Limits the lifetime of an activation whose identity another member owns. The activation was created here because the requester has an
   * older member list. The activation must not keep running beside an activation on the owner.
   */
  #trackMisplaced(activation: Activation): void {
    const { id } = activation.pid;
    if (this.#misplaced.has(id)) return;
    const timer = this.#deps.system.nodeClock.setTimer(() => this.#stopIfMisplaced(activation), MISPLACED_MS);
    timer.unref();
    this.#misplaced.set(id, { activation, timer });
  }

  #stopAllMisplaced(): void {
    for (const { activation, timer } of this.#misplaced.values()) {
      timer.cancel();
      this.#stopIfMisplaced(activation);
    }
  }

  #stopIfMisplaced({ identity, kind, pid }: Activation): void {
    const { system, members } = this.#deps;
    this.#misplaced.delete(pid.id);
    if (members.ownerOf(identity, kind) !== system.address) system.root.poison(pid);
  }

  #reply(requester: PID, reply: PlacementReply): void {
    this.#deps.system.root.send(requester, this.#deps.dialect.placement.reply(reply));
  }

  /** The members use another identity lookup. They wait for a reply that this member cannot give. */
  #logLookupMismatch(typeName: string): void {
    const { logger, system } = this.#deps;
    const advice =
      'the other members use another identity lookup: they cannot create new activations until this member leaves. Set memberships[].lookup (library: lookup) to their lookup';
    limited(logger, 'lookup mismatch', system.id, { intervalMs: 24 * 60 * 60_000 })?.error({ typeName }, advice);
  }
}
