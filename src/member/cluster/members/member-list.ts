import type { Logger } from '../../../common/logger.ts';
import { makeRoom } from '../../../common/make-room.ts';
import type { DialectMember, OwnerSelector } from '../../dialects/dialect.ts';
import { addressOf, asListed, listedIdOf, type Member } from './member.ts';
import { ClusterTopology, EMPTY_TOPOLOGY } from './topology.ts';

export interface MemberListDeps {
  readonly hash: (memberIds: readonly string[]) => bigint;
  readonly selector: (members: readonly DialectMember[]) => OwnerSelector;
  /** A member that left can return under its id, with other kinds: Kotlin nodes, because their id is their address. @default false */
  readonly reusesIds?: boolean;
  /** A client accepts members again after the list was empty. Then nobody is left who could disagree. @default false */
  readonly isClient?: boolean;
  readonly logger: Logger;
  onTopology(topology: ClusterTopology): void;
}

const MAX_DEPARTED = 100_000;

/**
 * The members of one cluster. A C# or Go member that left never returns under its id: every C# and Go node blocks the id permanently
 * (cluster.md §2.4, §2.5). If this node listed it again, it would disagree with them about which member owns an identity.
 */
export class MemberList {
  readonly #deps: MemberListDeps;
  readonly #departed = new Set<string>();
  #provided: readonly Member[] = [];
  #topology: ClusterTopology = EMPTY_TOPOLOGY;
  #byId = new Map<string, Member>();
  #byAddress = new Map<string, Member>();
  #owners: OwnerSelector;

  constructor(deps: MemberListDeps) {
    this.#deps = deps;
    this.#owners = deps.selector([]);
  }

  get topology(): ClusterTopology {
    return this.#topology;
  }

  get members(): readonly Member[] {
    return this.#topology.members;
  }

  /** Returns the address of the member that owns the identity, or undefined if no member hosts the kind. */
  ownerOf(identity: string, kind: string): string | undefined {
    return this.#owners.ownerOf(identity, kind);
  }

  hosts(kind: string): boolean {
    return this.members.some((member) => member.kinds.includes(kind));
  }

  byId(id: string): Member | undefined {
    return this.#byId.get(id);
  }

  byAddress(address: string): Member | undefined {
    return this.#byAddress.get(address);
  }

  /** Whether the member has left. The provider may still list it. */
  hasDeparted(id: string): boolean {
    return this.#departed.has(id);
  }

  /** Processes the complete member list of the provider. */
  update(provided: readonly Member[]): void {
    this.#provided = provided;
    this.#apply();
  }

  /** Removes a member that announced its departure by gossip. The provider may still list it. */
  depart(id: string, reason: string): void {
    if (this.#departed.has(id)) return;
    this.#addDeparted(id);
    this.#deps.logger.info({ memberId: id, reason }, 'member leaves');
    this.#apply();
  }

  /** Removes a member that the others have blocked. Go members continue to run and stay registered then, but host nothing. */
  departBlocked(memberId: string): void {
    if (this.#departed.has(memberId)) return;
    this.#deps.logger.warn({ memberId }, 'a member was blocked by others and hosts nothing: restart it');
    this.depart(memberId, 'blocked by others');
  }

  #apply(): void {
    const members = unique(this.#provided.filter((member) => !this.#departed.has(member.id) && !this.#departed.has(listedIdOf(member))));
    members.sort(byId);
    const listedIds = members.map(listedIdOf);
    const hash = this.#deps.hash(listedIds);
    // A static list can learn the real address of a member later.
    const isKnown = ({ id, host, port }: Member) => this.#byId.get(id)?.host === host && this.#byId.get(id)?.port === port;
    const isSame = hash === this.#topology.hash && members.length === this.members.length && members.every(isKnown);
    if (isSame && !(this.#deps.reusesIds && this.#haveOtherKinds(members))) return;
    const before = this.#byId;
    const now = new Map(members.map((member) => [member.id, member]));
    const joined = members.filter((member) => !before.has(member.id));
    const left = this.members.filter((member) => !now.has(member.id));
    // A member stays for the others as long as its listed id stays, even if it has a different process now.
    if (!this.#deps.reusesIds) for (const id of left.map(listedIdOf)) if (!listedIds.includes(id)) this.#addDeparted(id);
    this.#byId = now;
    this.#byAddress = new Map(members.map((member) => [addressOf(member), member]));
    this.#owners = this.#deps.selector(members.map(asListed));
    this.#topology = new ClusterTopology(hash, members, joined, left);
    if (this.#deps.isClient && members.length === 0) this.#departed.clear();
    this.#deps.onTopology(this.#topology);
  }

  #haveOtherKinds(members: readonly Member[]): boolean {
    return members.some(({ id, kinds }) => String(this.#byId.get(id)?.kinds) !== String(kinds));
  }

  #addDeparted(id: string): void {
    makeRoom(this.#departed, MAX_DEPARTED);
    this.#departed.add(id);
  }
}

/**
 * Sorts in byte order. C# sorts according to the locale, which gives the same order for its own ids, because they are lowercase hex
 * (cluster.md §2.2).
 */
function byId(a: Member, b: Member): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}

function unique(members: readonly Member[]): Member[] {
  return [...new Map(members.map((member) => [member.id, member])).values()];
}
