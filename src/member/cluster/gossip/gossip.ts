import { type DescMessage, type Message, toBinary } from '@bufbuild/protobuf';
import { Listeners } from '../../../common/listeners.ts';
import { until } from '../../../common/waiting.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import { MessageEnvelope, messageOf, senderOf } from '../../actor/envelope.ts';
import { PID } from '../../actor/pid.ts';
import type { Process } from '../../actor/process.ts';
import type { ClusterDialect, GossipState } from '../../dialects/dialect.ts';
import { type GossipedTopology, heartbeatMessage, readActorCount, readTopology, topologyMessage } from '../../dialects/gossip-values.ts';
import type { GossipBoard } from '../../dialects/identity-lookup.ts';
import type { SilentMembers } from '../liveness/silent-members.ts';
import { addressOf, asListed, hostAndPortOf, listedIdOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { Standing } from '../members/provider.ts';
import type { ClusterTopology } from '../members/topology.ts';
import { Blocks } from './blocks.ts';
import { type GossipDelta, GossipStore, type GossipUpdate } from './gossip-state.ts';
import { neighborsOf } from './neighbors.ts';

/**
 * A member gossips its whole list only if it is not longer. Otherwise it gossips the hash of the list and only itself, so that the traffic does
 * not grow with the square of the number of members. C# and Go read only the hash (cluster.md §6.1).
 */
const MAX_GOSSIPED_LIST = 10;
/** Members gossip a heartbeat in each interval. So a member without news for this long, in ms, has probably ended, or nobody can reach it. */
const NEWS_MS = 10_000;
/** Time limit of a reply to gossip, in ms. Members reply immediately unless they or the network are busy. */
const REPLY_TIMEOUT_MS = 5000;

/** News about a member, from gossip. */
export interface MemberNews {
  /** Time since the last news arrived, directly or through others, in ms. Undefined for this member. */
  readonly ageMs: number | undefined;
  /** Hash of its member list (`ClusterTopology.hash`). */
  readonly topologyHash: bigint | undefined;
  /** Ids of the listed members that it has blocked. */
  readonly blocked: readonly string[];
  /** Number of its activations by kind. */
  readonly actorCount: Readonly<Record<string, number>> | undefined;
}

export interface GossipDeps {
  readonly system: ActorSystem;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly intervalMs: number;
  readonly random: () => number;
  /** All messages that can be gossiped. */
  readonly messages: readonly DescMessage[];
  /** Number of activations per hosted kind, including zeros. */
  readonly actorCount: () => Readonly<Record<string, number>>;
  /** Called when other members have blocked this member. This member must leave and join again with a new id. */
  onBlocked(reason: string): void;
  /** Called when a member has gossiped the hash of its member list. */
  onTopologyHash(memberId: string, hash: bigint): void;
  readonly silentMembers: SilentMembers;
  /** See `Remote.reportMalformed`. */
  reportMalformed(peer: string, what: string): void;
}

/**
 * Sends gossip to three members per interval, and replies to the gossip of other members. Members that receive no gossip from this one
 * regard it as dead.
 *
 * It is a plain process and not an actor, so that pending user messages cannot delay a reply. Go waits only 500 ms for a reply.
 */
export class Gossip implements Process, GossipBoard {
  readonly #deps: GossipDeps;
  readonly #store: GossipStore;
  readonly #schemas: ReadonlyMap<string, DescMessage>;
  readonly #listeners = new Listeners();
  readonly #blocks: Blocks;
  /** Addresses of nodes that have replied to gossip. */
  readonly #repliers = new Set<string>();
  /** When the last news of a member arrived, directly or through others, by id. */
  readonly #lastNews = new Map<string, number>();
  /** From the last topology of each member: the hash of its list, and which listed members it has blocked. */
  readonly #topologies = new Map<string, Pick<GossipedTopology, 'hash' | 'blocked'>>();
  /** The members that were listed when this one registered. Used until this member has its own list. Undefined before the registration. */
  #expected: readonly Member[] | undefined;
  /** See `neighborsOf`. */
  #neighbors: readonly Member[] = [];
  /** Whether anything except heartbeats has changed since the last tick. */
  #hasNews = false;
  #ticks = 0;
  /** Members that have acknowledged that this one leaves. Undefined until `leave` is called. */
  #informed: Set<string> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: GossipDeps) {
    this.#deps = deps;
    this.#store = new GossipStore(deps.system.id, deps.dialect.gossip.keys.heartbeats, Date.now, deps.random);
    this.#schemas = new Map(deps.messages.map((schema) => [schema.typeName, schema]));
    this.#blocks = new Blocks({
      ...deps,
      byId: (memberId) => this.#byId(memberId),
      topologyOf: (memberId) => {
        const value = this.read(memberId, deps.dialect.gossip.keys.topology);
        return value && readable(readTopology, value);
      },
    });
  }

  /** The timer must not pause after this call, because a Go member that has received heartbeats blocks this one after 20 s of silence. */
  start(): void {
    this.#timer = setInterval(() => this.#tick(), this.#deps.intervalMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#deps.silentMembers.close();
  }

  /**
   * Call it before the registration. Accepts gossip from these members until this one has its own list, because Go sends each entry only once
   * (cluster.md §6.4).
   */
  expect(members: readonly Member[]): void {
    this.#expected = members;
  }

  topologyChanged(topology: ClusterTopology): void {
    const { dialect, members, silentMembers, system } = this.#deps;
    this.#expected = [];
    this.#neighbors = neighborsOf(system.id, topology.members);
    silentMembers.retain((address) => members.byAddress(address) !== undefined);
    this.#store.retain((id) => members.byId(id) !== undefined);
    this.#blocks.topologyChanged(topology);
    for (const id of this.#lastNews.keys()) if (members.byId(id) === undefined) this.#lastNews.delete(id);
    for (const id of this.#topologies.keys()) if (members.byId(id) === undefined) this.#topologies.delete(id);
    for (const address of this.#repliers) if (members.byAddress(address) === undefined) this.#repliers.delete(address);
    // Another process may have the address now.
    for (const member of [...topology.left, ...topology.joined]) this.#repliers.delete(addressOf(member));
    const { hash, members: all } = topology;
    const others = all.length > MAX_GOSSIPED_LIST ? [] : all.filter(({ id }) => id !== system.id);
    // With static lists, a new member is missing from its own list until the others list it. It must not look like a blocked Go member.
    const self = members.byId(system.id) ?? { id: system.id, ...hostAndPortOf(system.address), kinds: [] };
    this.set(dialect.gossip.keys.topology, topologyMessage(dialect.topology, { hash, members: [...others.map(asListed), self] }));
  }

  set(key: string, message: Message): void {
    this.#hasNews = true;
    this.#setOwn(key, message);
  }

  #setOwn(key: string, message: Message): void {
    const schema = this.#schemas.get(message.$typeName) as DescMessage;
    this.#store.setOwn(key, `type.googleapis.com/${message.$typeName}`, toBinary(schema, message));
  }

  read(memberId: string, key: string): Uint8Array | undefined {
    return this.#store.get(memberId, key)?.value?.value;
  }

  standingOf(member: Member): Standing {
    if (this.#deps.members.hasDeparted(member.id)) return 'left';
    // Members send gossip only to members that they list.
    if (this.#blocks.hasGossiped(addressOf(member))) return 'mutual';
    return this.#repliers.has(addressOf(member)) ? 'other' : 'silent';
  }

  /** Whether gossip of this member arrived lately, directly or through others. */
  isHeardOf(memberId: string): boolean {
    return this.#deps.system.nodeClock.now() - (this.#lastNews.get(memberId) ?? Number.NEGATIVE_INFINITY) < NEWS_MS;
  }

  newsOf(memberId: string): MemberNews {
    const { dialect, system } = this.#deps;
    const lastNews = this.#lastNews.get(memberId);
    const topology = this.#topologies.get(memberId);
    const heartbeat = dialect.gossip.keys.heartbeats.map((key) => this.read(memberId, key)).find((value) => value !== undefined);
    return {
      ageMs: lastNews && system.nodeClock.now() - lastNews,
      topologyHash: topology?.hash,
      blocked: topology?.blocked ?? [],
      get actorCount() {
        return heartbeat && readable(readActorCount, heartbeat);
      },
    };
  }

  onNews(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  /**
   * Announces that this member leaves, waits for two intervals or until it is alone, and stops. A member that has replied gets no more gossip. Otherwise a C#
   * member that has already removed this one would reconnect to reply, and log an error (remote.md §3.4).
   */
  async leave(isAlone: () => boolean): Promise<void> {
    const { keys } = this.#deps.dialect.gossip;
    // The value is google.protobuf.Empty. Only the presence of the key matters.
    this.#informed = new Set();
    this.#hasNews = true;
    this.#store.setOwn(keys.left, 'type.googleapis.com/google.protobuf.Empty', new Uint8Array(0));
    this.#tick();
    await until(isAlone, 2 * this.#deps.intervalMs);
    this.stop();
  }

  sendUserMessage(_pid: PID, messageOrEnvelope: unknown): void {
    const message = messageOf(messageOrEnvelope) as Message;
    const senderPid = senderOf(messageOrEnvelope);
    const { reportMalformed, dialect, system } = this.#deps;
    const { gossip } = dialect;
    if (message.$typeName !== gossip.requestTypeName || senderPid === undefined) return;
    const { state, memberId } = gossip.readRequest(message);
    // Go's requests contain the receiver's id (cluster.md §6.4). For Go, the sender's address identifies the member.
    const sender = gossip.memberIdIs === 'sender' ? this.#byId(memberId) : this.#byAddress(senderPid.address);
    // Ignore non-members. Otherwise anyone could end memberships with a `left` or `blocked` entry.
    const isAccepted = sender !== undefined && addressOf(sender) === senderPid.address;
    if (isAccepted) this.#blocks.onGossipFrom(senderPid.address);
    if (isAccepted && state !== undefined) this.#merge(state, sender);
    if (!isAccepted && sender !== undefined) reportMalformed(senderPid.address, 'gossip in the name of another member');
    // A member that cannot register yet does not reply, so that the others see it (`standingOf`).
    if (this.#expected !== undefined) system.root.send(senderPid, gossip.response(!isAccepted && gossip.rejectsStrangers));
  }

  sendSystemMessage(): void {}

  #byId(memberId: string): Member | undefined {
    return this.#deps.members.byId(memberId) ?? this.#expected?.find(({ id }) => id === memberId);
  }

  #byAddress(address: string): Member | undefined {
    return this.#deps.members.byAddress(address) ?? this.#expected?.find((member) => addressOf(member) === address);
  }

  #merge(state: GossipState, sender: Member): void {
    const { news, refused } = this.#store.merge(state, sender.id, (id) => this.#byId(id) !== undefined);
    if (refused > 0) this.#deps.reportMalformed(addressOf(sender), 'gossip with impossible numbers, too many keys or too large values');
    for (const update of news) this.#onUpdate(update, sender);
    if (news.length > 0) this.#listeners.emit();
  }

  #onUpdate({ memberId, key, value }: GossipUpdate, sender: Member): void {
    const { keys } = this.#deps.dialect.gossip;
    this.#lastNews.set(memberId, this.#deps.system.nodeClock.now());
    if (!keys.heartbeats.includes(key)) this.#hasNews = true;
    if (key === keys.left) this.#deps.members.depart(memberId, 'it announced its departure');
    else if (key === keys.topology) this.#onTopology(memberId, value, sender);
  }

  #onTopology(memberId: string, value: Uint8Array, sender: Member): void {
    const { members, reportMalformed, onTopologyHash } = this.#deps;
    const topology = readable(readTopology, value);
    if (topology === undefined) {
      reportMalformed(addressOf(sender), 'a gossiped topology that cannot be read');
      return;
    }
    const { hash, blocked } = topology;
    // Members keep the ids of all members that have ever left.
    const known = [...(this.#expected ?? []), ...members.members];
    const blockedIds = new Set(blocked);
    const blockedMembers = known.filter((member) => blockedIds.has(member.id) || blockedIds.has(listedIdOf(member)));
    this.#topologies.set(memberId, { hash, blocked: blockedMembers.map(({ id }) => id) });
    onTopologyHash(memberId, hash);
    this.#blocks.onTopology(memberId, topology);
  }

  #tick(): void {
    const { dialect, members, system, silentMembers } = this.#deps;
    silentMembers.tick();
    this.#blocks.dropBlocked();
    const heartbeat = heartbeatMessage(this.#deps.actorCount());
    for (const key of dialect.gossip.keys.heartbeats) this.#setOwn(key, heartbeat);
    const others = members.members.filter(({ id }) => id !== system.id && !this.#informed?.has(id));
    const chosen = silentMembers.choose(others);
    const neighbors = this.#neighbors.filter((member) => others.includes(member) && !silentMembers.isLate(addressOf(member)));
    // Heartbeats are most of the traffic, so only one neighbor per tick gets all of them.
    const next = neighbors[this.#ticks++ % neighbors.length];
    const told = this.#hasNews ? neighbors : neighbors.filter((member) => member === next);
    this.#hasNews = false;
    for (const member of new Set([...chosen, ...told])) {
      const passedOn = member === next ? 'all' : told.includes(member) ? 'news' : 'none';
      const delta = this.#store.delta(member.id, passedOn);
      if (!delta.empty) this.#send(member, delta, chosen.includes(member));
    }
  }

  /** @param isChosen whether the member was chosen at random */
  #send(member: Member, delta: GossipDelta, isChosen: boolean): void {
    const { dialect, system, silentMembers } = this.#deps;
    const { gossip } = dialect;
    const target = new PID(addressOf(member), dialect.names.gossip);
    const memberId = gossip.memberIdIs === 'sender' ? system.id : listedIdOf(member);
    const informed = this.#informed;
    // Entries without a reply are sent again, because `commit` is only called after the reply.
    const senderPid = system.registry.requests.open(
      (error, reply) => {
        if (error !== undefined) return;
        silentMembers.onReply(target.address);
        this.#repliers.add(target.address);
        // Neighbors reply more often than they gossip to this member.
        if (isChosen) this.#blocks.onReply(target.address);
        informed?.add(member.id);
        if (gossip.readResponse(messageOf(reply))?.rejected === false) delta.commit();
      },
      REPLY_TIMEOUT_MS,
      target,
      true,
    );
    silentMembers.onRequest(target.address);
    system.registry.get(target).sendUserMessage(target, new MessageEnvelope(gossip.request(delta.state, memberId), senderPid));
  }
}

/** Returns undefined for a value that cannot be read. */
function readable<T>(read: (value: Uint8Array) => T, value: Uint8Array): T | undefined {
  try {
    return read(value);
  } catch {
    return undefined;
  }
}
