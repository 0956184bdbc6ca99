import { errorFor } from '../../../common/problem.ts';
import { handshake } from '../../cluster/liveness/probe.ts';
import { addressOf, listedIdOf, type Member } from '../../cluster/members/member.ts';
import type { ProviderContext } from '../../cluster/members/provider.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { reachable } from '../reachable.ts';
import { Handshakes } from './handshakes.ts';
import { hasSecondId } from './labels.ts';
import { type Listing, listingOf, type PodMember } from './listing.ts';
import { ReturnedMembers } from './returned-members.ts';

/** Time limit of a connection to a member on a lost node, in ms. */
const CONNECT_MS = 1000;

export interface OtherMembersDeps extends ProviderContext {
  readonly dialect: ClusterDialect;
  /** See `KubernetesOptions`. */
  readonly returnMs: number;
  /** Resolves after a call of `update` with a new list of the pods. */
  refresh(): Promise<void>;
  /** Called when a handshake has changed `members`. */
  onChange(): void;
  /** Called when this process has removed a member that the others still list. */
  onRemovedWrongly(reason: string): void;
}

/** The members in the other pods of the cluster, as C# and Go members list them. */
export class OtherMembers {
  readonly #deps: OtherMembersDeps;
  readonly #handshakes: Handshakes | undefined;
  readonly #returned: ReturnedMembers;
  readonly #closed = new AbortController();
  #listing: Listing;
  #loggedProblems: ReadonlySet<string> = new Set();

  constructor(deps: OtherMembersDeps) {
    const { dialect, identify, logger, onChange, returnMs } = deps;
    this.#deps = deps;
    this.#listing = listingOf([], dialect);
    this.#returned = new ReturnedMembers(returnMs, (id) => this.#onReturned(id));
    const afterHandshake = () => {
      this.#findReturned();
      onChange();
    };
    this.#handshakes = identify && new Handshakes({ identify, logger, recheckMs: returnMs, onChange: afterHandshake });
  }

  get members(): readonly Member[] {
    return this.#resolve(this.#listing.members);
  }

  /** False while `members` may lack a member, or have a blocked one, because a handshake has not ended. */
  get isSettled(): boolean {
    return this.#handshakes?.isSettled ?? true;
  }

  /** Whether a member is on a node that does not respond. */
  get hasStranded(): boolean {
    return this.#listing.stranded.length > 0;
  }

  /** Takes a new state of the other pods, and logs each new problem. */
  update(listing: Listing): void {
    const { dialect, logger } = this.#deps;
    this.#listing = listing;
    this.#handshakes?.update(listing.members.filter(({ pod }) => hasSecondId(pod, dialect)));
    this.#findReturned();
    const problems = [...listing.incomplete, ...listing.foreign, ...listing.stranded];
    for (const { pod, message } of problems) if (!this.#loggedProblems.has(message)) logger.error({ pod: pod.name }, message);
    this.#loggedProblems = new Set(problems.map(({ message }) => message));
  }

  /**
   * The members that must reply before this process registers.
   * @throws PROVIDER_FAILED while C# members would not see the registration. This member would own identities that they give to others
   */
  async toExamine(): Promise<readonly Member[]> {
    const { members, incomplete, foreign } = this.#listing;
    const blocking = incomplete[0] ?? foreign.find(({ pod }) => pod.annotations === undefined);
    if (blocking !== undefined && members.length > 0 && this.#deps.dialect.kubernetes.stopsAtIncompletePod)
      throw errorFor('PROVIDER_FAILED', blocking);
    await this.#handshakes?.settled();
    // A member on a lost node can stay listed for hours. It must not prevent each new gateway from joining, but it may also still run.
    const running = await reachable(this.#resolve(members.filter(({ pod }) => pod.lostNode !== undefined)), CONNECT_MS);
    return this.#resolve(members.filter(({ pod, member }) => pod.lostNode === undefined || running.includes(addressOf(member))));
  }

  close(): void {
    this.#closed.abort();
    this.#handshakes?.close();
    this.#returned.close();
  }

  #resolve(members: readonly PodMember[]): readonly Member[] {
    return members.flatMap(({ member }) => (this.#handshakes === undefined ? member : (this.#handshakes.resolve(member) ?? [])));
  }

  #findReturned(): void {
    const { members, notReady } = this.#listing;
    this.#returned.update(new Set(this.members.map(listedIdOf)), new Set([...members, ...notReady].map(({ member }) => member.id)));
  }

  /** Never rejects. @param id in the label */
  async #onReturned(id: string): Promise<void> {
    const { identify, hasDeparted, refresh, onRemovedWrongly } = this.#deps;
    if (identify === undefined || !hasDeparted?.(id)) return;
    // A silent watch does not show that the member has removed its labels.
    await refresh();
    const returned = this.#listing.members.find(({ member }) => member.id === id);
    const [listed] = this.#resolve(returned ? [returned] : []);
    if (returned === undefined || listed === undefined) return;
    // C# members that were not ready at the same time have blocked each other, and continue. If this process listed them all, it would pass
    // their block lists on, and they would all stop. So every member must agree.
    const others = this.#resolve(this.#listing.members.filter((each) => each !== returned && each.pod.lostNode === undefined));
    for (const asked of [listed, ...others]) {
      const reply = await handshake({ identify }, addressOf(asked), { signal: this.#closed.signal, member: returned.member });
      if (reply instanceof Error || reply.id !== asked.id || reply.blocked) return;
    }
    onRemovedWrongly(`pod ${returned.pod.name} was not ready, and its member is running again: only a new member list can contain it`);
  }
}
