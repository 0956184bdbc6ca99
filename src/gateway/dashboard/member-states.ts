import type { MemberInfo } from '../api/cluster-client.ts';
import type { Membership } from '../clusters/membership.ts';
import type { MemberState } from './gateway-state.ts';

/** How long a lost member stays in the list, in ms. */
const LOST_MS = 3_600_000;
const MAX_LOST = 100;

type Listed = Pick<MemberInfo, 'id' | 'address' | 'self' | 'kinds' | 'offeredKinds'>;

/** The members of one cluster, and those that have left lately. */
export class MemberStates {
  readonly #membership: Membership;
  readonly #listed: () => readonly Listed[];
  #last: readonly Listed[] = [];
  #lost: readonly (Listed & { readonly lostAt: number })[] = [];

  /** @param listed returns the current members of this membership */
  constructor(membership: Membership, listed: () => readonly Listed[]) {
    this.#membership = membership;
    this.#listed = listed;
    membership.watch(() => this.#onChange());
  }

  current(): readonly MemberState[] {
    const { cluster } = this.#membership;
    const endpoints = new Map(cluster.remote.endpoints.map((endpoint) => [endpoint.address, endpoint]));
    const silent = new Set(cluster.silentMembers);
    const listed = this.#listed().map((member) => ({ ...member, news: cluster.newsOf(member.id) }));
    const blockers = new Map<string, string[]>();
    for (const { id, news } of listed)
      for (const blocked of news?.blocked ?? []) {
        const others = blockers.get(blocked);
        if (others === undefined) blockers.set(blocked, [id]);
        else others.push(id);
      }
    const members = listed.map(({ news, ...member }): MemberState => {
      const { id, address, self } = member;
      const endpoint = endpoints.get(address);
      const hash = self ? cluster.topology.hash : news?.topologyHash;
      return {
        ...member,
        ...(endpoint?.state === 'ready' && { wireForm: endpoint.form }),
        silent: silent.has(address),
        ...(news?.ageMs !== undefined && { gossipAgeMs: Math.round(news.ageMs) }),
        ...(hash !== undefined && { sameTopology: hash === cluster.topology.hash }),
        ...(news && { blockedBy: blockers.get(id) ?? [] }),
        waitingBytes: endpoint?.waiting.bytes ?? 0,
      };
    });
    const lost = this.#lost.filter(({ lostAt }) => lostAt > Date.now() - LOST_MS);
    return [...members, ...lost.map((member) => ({ ...member, silent: false, waitingBytes: 0 }))];
  }

  #onChange(): void {
    const now = this.#listed();
    const ids = new Set(now.map(({ id }) => id));
    const addresses = new Set(now.map(({ address }) => address));
    const left = this.#last.filter(({ id, self }) => !self && !ids.has(id)).map((member) => ({ ...member, lostAt: Date.now() }));
    // A member that was restarted has another id, but usually the same address.
    this.#lost = [...left, ...this.#lost].filter(({ address }) => !addresses.has(address)).slice(0, MAX_LOST);
    this.#last = now;
  }
}
