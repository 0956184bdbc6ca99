import { BoundedMap } from '../../../../common/bounded-map.ts';
import { ByteBudget, heldBytes } from '../../../../common/byte-budget.ts';
import type { Logger } from '../../../../common/logger.ts';
import { type ActorSystem, MessageEnvelope, messageOf, PID, type Process, senderOf, Touch, Touched } from '../../../actor/index.ts';
import { memberAddress } from '../../../hashing/member.ts';
import { MemberRing } from '../../../hashing/member-ring.ts';
import { isProven } from '../../../remote/unproven-sender.ts';
import type { PlacementReply } from '../../dialect.ts';
import type { Activation, GossipBoard, MemberStrategy, MembersView, Topology } from '../../identity-lookup.ts';
import { MultipleActivations, reportMultipleActivations } from '../../multiple-activations.ts';
import { type Asker, AskerBudget } from './askers.ts';
import { activationResponse, DIRECTORY, type HandoverChunk, handoverAck, readActivationRequest, readHandover } from './messages.ts';
import { Rebalance } from './rebalance.ts';
import { Spawns } from './spawns.ts';

/** `GetPidTimeout` of C#: the caller of a request gives up after this time. */
const CALLER_TIMEOUT_MS = 5000;
/**
 * Maximum memory of the directory. No new activations begin when half of it is used, about 1.5 million activations. The rest is for those
 * that are already running on other members: if their locations were lost, they would be activated twice.
 */
const MAX_BYTES = 1024 * 1024 * 1024;
/** Maximum memory of the requests that wait for the end of a rebalance. */
const MAX_WAITING_BYTES = 8 * 1024 * 1024;
const MAX_FORMER = 10_000;
const MAX_FORMER_BYTES = 8 * 1024 * 1024;

export interface DirectoryDeps {
  readonly system: ActorSystem;
  readonly logger: Logger;
  readonly members: MembersView;
  readonly strategyOf: (kind: string) => MemberStrategy;
  readonly gossip: GossipBoard;
  readonly trustAsActor: (pid: PID) => void;
  readonly reportMalformed: (peer: string, what: string) => void;
  /** Called when a member sent its activations without a request. The members then use push mode. */
  readonly onPushed: (topology: Topology) => void;
}

/**
 * `$partition-identity`: stores the location of all activations whose identities the hash ring assigns to this member. For a missing
 * activation it selects a member that hosts the kind, round-robin (cluster.md §4.4).
 */
export class Directory implements Process {
  readonly #deps: DirectoryDeps;
  readonly #entries = new Map<string, Activation>();
  readonly #memory = new ByteBudget(MAX_BYTES);
  /** Keys of the entries that are older than the member list, and whose host has not reported the activation again yet. */
  #unconfirmed = new Set<string>();
  /** Activations that were reported while the directory had an unconfirmed activation of the same identity, by key. */
  readonly #rivals = new Map<string, Activation>();
  /** The last address of activations that were reported as ended. */
  readonly #former = new BoundedMap<string, string>({
    ...{ maxEntries: MAX_FORMER, maxBytes: MAX_FORMER_BYTES },
    sizeOf: (key, address) => heldBytes(key, address),
  });
  readonly #spawns: Spawns;
  /** Requests that arrived during a rebalance, and the time when their callers give up. */
  readonly #waiting = new Set<{ readonly asker: Asker; readonly until: number }>();
  readonly #waitingBudget = new AskerBudget(MAX_WAITING_BYTES);
  /** How often a member was selected for an activation, by kind. Needed for round-robin. */
  readonly #turns = new Map<string, number>();
  #topology: Topology = { hash: 0n, members: [] };
  #ring = new MemberRing([]);
  #rebalance: Rebalance | undefined;
  #closed = false;

  constructor(deps: DirectoryDeps) {
    this.#deps = deps;
    const { system, trustAsActor } = deps;
    this.#spawns = new Spawns({
      system,
      trustAsActor,
      register: (activation) => this.#register(activation),
      onIdle: () => this.#rebalance?.ready(),
    });
  }

  topologyChanged(topology: Topology): void {
    if (this.#closed) return;
    const { system, members, logger, gossip } = this.#deps;
    const before = new Set(this.#topology.members.map(({ id }) => id));
    // Compares ids, because a new process at the same address does not have the old activations.
    const stayed = new Set(topology.members.filter(({ id }) => before.has(id)).map(memberAddress));
    this.#rebalance?.cancel();
    this.#rebalance = undefined;
    this.#removeRivals();
    this.#former.clear();
    this.#topology = topology;
    this.#ring = new MemberRing(topology.members);
    this.#spawns.fail((activator) => !stayed.has(activator));
    for (const [key, { identity, pid }] of this.#entries) {
      if (!stayed.has(pid.address) || this.#ring.ownerOf(identity) !== system.address) this.#remove(key);
    }
    this.#unconfirmed = new Set(this.#entries.keys());
    // If this member is not in the list, it owns no identities.
    if (members.byAddress(system.address) === undefined) {
      this.#release();
      return;
    }
    this.#rebalance = new Rebalance(topology, {
      system,
      logger,
      gossip,
      onActivations: (activations) => this.#takeOver(activations),
      onDone: () => {
        this.#rebalance = undefined;
        // All members have reported. A reported activation replaces one that nobody has reported. Without such a replacement, the old one stays
        // in the directory, because a missing report must not cause a second activation.
        this.#takeOver(this.#removeRivals());
        this.#release();
      },
    });
    this.#rebalance.start();
    if (this.#spawns.size === 0) this.#rebalance?.ready();
  }

  /**
   * Removes the activation, unless a newer one has replaced it. Any node can send this notification, so it may be false. Therefore the next
   * request for the identity goes to the same host first, because this host knows whether the activation is still running. This avoids a
   * second activation.
   */
  ended({ identity, kind, pid }: Activation): void {
    const key = keyOf(identity, kind);
    if (!this.#entries.get(key)?.pid.equals(pid)) return;
    this.#remove(key);
    this.#former.set(key, pid.address);
  }

  /** This member is leaving: return known activations, but create no new ones. */
  close(): void {
    this.#closed = true;
    this.#rebalance?.cancel();
    this.#rebalance = undefined;
    this.#spawns.close();
    this.#release();
  }

  /** See `IdentityLookup.findHere`. @param activate activates the identity on this member */
  findHere(identity: string, kind: string, activate: () => PID | undefined): PID | undefined {
    const key = keyOf(identity, kind);
    const known = this.#entries.get(key);
    if (known !== undefined) return known.pid;
    const { address } = this.#deps.system;
    const mustWait = this.#closed || this.#rebalance !== undefined || this.#spawns.has(key) || this.#memory.used > MAX_BYTES / 2;
    if (mustWait || this.#ring.ownerOf(identity) !== address) return undefined;
    if ((this.#former.get(key) ?? this.#activatorFor(kind, address, address)) !== address) return undefined;
    const pid = activate();
    if (pid === undefined) return undefined;
    this.#former.delete(key);
    this.#register({ identity, kind, pid });
    return pid;
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    const message = messageOf(messageOrEnvelope);
    const sender = senderOf(messageOrEnvelope);
    const question = readActivationRequest(message);
    const chunk = readHandover(message);
    if (sender !== undefined && question !== undefined) {
      const isMember = isProven(sender) && this.#deps.members.byAddress(sender.address) !== undefined;
      this.#reply({ question, pid: sender, isMember });
    } else if (sender !== undefined && chunk !== undefined) this.#takePushed(chunk, sender);
    else if (sender !== undefined && message instanceof Touch) this.#deps.system.root.send(sender, new Touched(pid));
    else
      this.#deps.reportMalformed(
        sender?.address ?? '',
        'a message to the identity directory without an identity or a sender, or of another type',
      );
  }

  sendSystemMessage(): void {}

  #reply(asker: Asker): void {
    const { system } = this.#deps;
    const { identity, kind, topologyHash, message } = asker.question;
    const key = keyOf(identity, kind);
    const known = this.#entries.get(key);
    if (known !== undefined) {
      system.root.send(asker.pid, activationResponse({ pid: known.pid }, 0n));
      return;
    }
    if (this.#rebalance !== undefined) {
      this.#wait(asker);
      return;
    }
    const owner = this.#ring.ownerOf(identity);
    // With equal hashes the caller has selected the same owner.
    if (owner !== undefined && owner !== system.address && topologyHash !== this.#topology.hash) {
      system.root.send(new PID(owner, DIRECTORY), new MessageEnvelope(message, asker.pid));
      return;
    }
    if (this.#spawns.join(key, asker)) return;
    if (this.#memory.used > MAX_BYTES / 2) {
      system.root.send(asker.pid, activationResponse({ full: true }, topologyHash));
      return;
    }
    const activator = this.#closed ? undefined : (this.#formerHost(key) ?? this.#activatorFor(kind, asker.pid.address));
    if (activator === undefined) this.#refuse(asker);
    else this.#spawns.begin(key, asker, activator);
  }

  #refuse({ pid, question }: Asker): void {
    this.#deps.system.root.send(pid, activationResponse({ failed: true }, question.topologyHash));
  }

  /** Returns the former host, but only the first time: it may no longer be able to activate the identity. */
  #formerHost(key: string): string | undefined {
    const host = this.#former.get(key);
    this.#former.delete(key);
    return host;
  }

  /**
   * Round-robin over the members that host the kind, as in C# by default. With `local-affinity` the calling member comes first.
   * @param only the turn ends only if this member is selected
   */
  #activatorFor(kind: string, asker: string, only?: string): string | undefined {
    const hosts = this.#topology.members.filter(({ kinds }) => kinds.includes(kind));
    if (hosts.length === 0) return undefined;
    if (this.#deps.strategyOf(kind) === 'local-affinity' && hosts.some((host) => memberAddress(host) === asker)) return asker;
    const turn = this.#turns.get(kind) ?? 0;
    const selected = memberAddress(hosts[turn % hosts.length]!);
    if (only === undefined || only === selected) this.#turns.set(kind, turn + 1);
    return selected;
  }

  #register(activation: Activation): PlacementReply {
    const { system, members } = this.#deps;
    const { identity, kind, pid } = activation;
    const key = keyOf(identity, kind);
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (!known.pid.equals(pid)) system.root.stop(pid);
      return { pid: known.pid };
    }
    if (members.byAddress(pid.address) === undefined) return { failed: true };
    // If the members have changed in the meantime, the host reports the activation to the new owner.
    if (this.#ring.ownerOf(identity) === system.address) this.#store(key, activation);
    return { pid };
  }

  /**
   * Adds activations that their hosts have reported. If an identity has several, the one in the directory stays, because callers use it. C#
   * keeps the one that was reported last.
   */
  #takeOver(activations: readonly Activation[]): void {
    const { system, trustAsActor } = this.#deps;
    for (const activation of activations) {
      const { identity, kind, pid } = activation;
      if (this.#ring.ownerOf(identity) !== system.address) continue;
      trustAsActor(pid);
      const key = keyOf(identity, kind);
      const known = this.#entries.get(key);
      const rival = this.#rivals.get(key);
      if (known === undefined) this.#store(key, activation);
      else if (known.pid.equals(pid)) this.#unconfirmed.delete(key);
      else if (!this.#unconfirmed.has(key)) this.#stopSecond(activation, known);
      else if (this.#rebalance === undefined) this.#store(key, activation);
      else if (rival !== undefined) this.#stopSecond(activation, rival);
      else if (this.#memory.reserve(sizeOf(activation))) this.#rivals.set(key, activation);
    }
  }

  /** Does nothing if both are the same activation. */
  #stopSecond({ identity, kind, pid }: Activation, first: Activation): void {
    if (first.pid.equals(pid)) return;
    const { system } = this.#deps;
    reportMultipleActivations(system, new MultipleActivations(identity, kind, pid, first.pid));
    system.root.stop(pid);
  }

  #store(key: string, activation: Activation): void {
    this.#remove(key);
    if (this.#memory.reserve(sizeOf(activation))) this.#entries.set(key, activation);
    else this.#deps.reportMalformed(activation.pid.address, 'the location of an activation, because the identity directory is full');
  }

  #remove(key: string): void {
    const known = this.#entries.get(key);
    if (known === undefined) return;
    this.#memory.release(sizeOf(known));
    this.#entries.delete(key);
    this.#unconfirmed.delete(key);
  }

  #removeRivals(): readonly Activation[] {
    const rivals = [...this.#rivals.values()];
    this.#rivals.clear();
    for (const rival of rivals) this.#memory.release(sizeOf(rival));
    return rivals;
  }

  /** Push mode. Without an acknowledgement the sender repeats the chunk (cluster.md §4.4). */
  #takePushed(chunk: HandoverChunk, sender: PID): void {
    // Only members may hand over identities, because a new location replaces and stops the known activation.
    if (this.#deps.members.byAddress(sender.address) === undefined) {
      this.#deps.reportMalformed(sender.address, 'identities handed over by a node that is not a member');
      return;
    }
    const current = chunk.topologyHash === this.#topology.hash;
    this.#deps.system.root.send(sender, handoverAck(chunk, current));
    if (!current) return;
    this.#takeOver(chunk.activations.filter(({ pid: { address } }) => address === sender.address));
    this.#deps.onPushed(this.#topology);
  }

  #wait(asker: Asker): void {
    const now = this.#deps.system.nodeClock.now();
    for (const waiter of this.#waiting) {
      if (waiter.until >= now) break;
      this.#waiting.delete(waiter);
      this.#waitingBudget.release(waiter.asker);
    }
    if (this.#waitingBudget.reserve(asker)) {
      this.#waiting.add({ asker, until: now + CALLER_TIMEOUT_MS });
      return;
    }
    this.#refuse(asker);
    this.#deps.reportMalformed(asker.pid.address, 'a request, because too many wait for identities to be handed over');
  }

  #release(): void {
    const now = this.#deps.system.nodeClock.now();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const { asker } of waiting) this.#waitingBudget.release(asker);
    for (const { asker, until } of waiting) if (until >= now) this.#reply(asker);
  }
}

function sizeOf({ identity, kind, pid }: Activation): number {
  return heldBytes(keyOf(identity, kind), identity, pid.id);
}

/** Unambiguous, because kinds do not contain line breaks. */
function keyOf(identity: string, kind: string): string {
  return `${kind}\n${identity}`;
}
