import type { ActorSystem } from '../../actor/actor-system.ts';
import type { ClusterDialect } from '../../dialects/dialect.ts';
import type { GossipedTopology } from '../../dialects/gossip-values.ts';
import { addressOf, listedIdOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { ClusterTopology } from '../members/topology.ts';

/** A member may be missing from its own list for this long, in ms. A Go member that has just joined may wait 5 s for its next list. */
const MISSING_MS = 10_000;
/** If another member sends this many replies but no gossip of its own, it has probably blocked this member. */
const MIN_REPLIES = 100;

/**
 * Counts the replies that a member sends between two gossip messages of its own. The normal number depends on its gossip interval and the
 * cluster size.
 */
interface ReplyCount {
  /** Replies since its last gossip message. */
  replies: number;
  /** The highest value of `replies` so far. */
  readonly maxReplies: number;
}

export interface BlocksDeps {
  readonly system: ActorSystem;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  /** Also finds the members that were listed before this one had its own list. */
  byId(memberId: string): Member | undefined;
  /** The last list that a member has gossiped. */
  topologyOf(memberId: string): GossipedTopology | undefined;
  /** See `GossipDeps`. */
  onBlocked(reason: string): void;
}

/** Reads from gossip which members are blocked: this one, or others. Go members do not always report their blocks. */
export class Blocks {
  readonly #deps: BlocksDeps;
  /** Members that have gossiped to this one, by address. */
  readonly #replyCounts = new Map<string, ReplyCount>();
  /** Members that are missing from their own list, by id, with the time when this was first seen. */
  readonly #missing = new Map<string, number>();

  constructor(deps: BlocksDeps) {
    this.#deps = deps;
  }

  topologyChanged({ left }: ClusterTopology): void {
    const { members } = this.#deps;
    for (const id of this.#missing.keys()) if (members.byId(id) === undefined) this.#missing.delete(id);
    for (const address of this.#replyCounts.keys()) if (members.byAddress(address) === undefined) this.#replyCounts.delete(address);
    // Another process may have the address now.
    for (const member of left) this.#replyCounts.delete(addressOf(member));
  }

  /** Whether the member at an address has gossiped to this one. */
  hasGossiped(address: string): boolean {
    return this.#replyCounts.has(address);
  }

  onGossipFrom(address: string): void {
    const { replies = 0, maxReplies = 0 } = this.#replyCounts.get(address) ?? {};
    this.#replyCounts.set(address, { replies: 0, maxReplies: Math.max(maxReplies, replies) });
  }

  /**
   * Detects that a Go member has blocked this one. Go does this permanently after 20 s of silence and does not report it. It still replies,
   * but never gossips to this member again (cluster.md §6.6).
   */
  onReply(address: string): void {
    const count = this.#replyCounts.get(address);
    if (count === undefined || ++count.replies !== MIN_REPLIES + 10 * count.maxReplies) return;
    this.#deps.onBlocked(`${address} replies to this member's gossip but no longer sends its own: it has blocked this member`);
  }

  /** A member has gossiped its list. */
  onTopology(memberId: string, topology: GossipedTopology): void {
    const { system, onBlocked } = this.#deps;
    if (topology.blocked.includes(system.id)) onBlocked(`${memberId} gossips that this member is blocked`);
    if (this.#isListedIn(topology, memberId)) this.#missing.delete(memberId);
    else if (!this.#missing.has(memberId)) this.#missing.set(memberId, system.nodeClock.now());
  }

  /**
   * Removes Go members that other members have blocked. A blocked Go member keeps running and stays registered, but it hosts nothing, and
   * only the members that saw its registration expire have removed it (cluster.md §2.5). Activation requests to it would create duplicates.
   * A blocked member is missing from its own list. But that list may be outdated, so a member is removed here only if the list of another
   * member does not contain it either.
   */
  dropBlocked(): void {
    const { members, system, dialect } = this.#deps;
    const now = system.nodeClock.now();
    for (const [memberId, since] of this.#missing) {
      if (now - since < MISSING_MS) continue;
      this.#missing.set(memberId, now);
      const ids = members.members.map(({ id }) => id);
      const hash = dialect.topology.hash(members.members.filter(({ id }) => !this.#missing.has(id)).map(listedIdOf));
      if (!ids.some((id) => id !== memberId && id !== system.id && this.#isMissingIn(id, memberId, hash))) continue;
      members.departBlocked(memberId);
    }
  }

  /** Whether `other` is missing from the list of `memberId`. `hash` is that of the own list without all `#missing` members. */
  #isMissingIn(memberId: string, other: string, hash: bigint): boolean {
    const topology = this.#deps.topologyOf(memberId);
    if (topology === undefined) return false;
    // The sender may have left out the other members (`MAX_GOSSIPED_LIST` in gossip.ts).
    return topology.members.length === 1 ? topology.hash === hash : !this.#isListedIn(topology, other);
  }

  #isListedIn({ members }: GossipedTopology, memberId: string): boolean {
    const listedId = this.#deps.byId(memberId)?.listedId ?? memberId;
    return members.some(({ id }) => id === listedId);
  }
}
