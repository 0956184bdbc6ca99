import { type Problem, withRemedy } from '../../common/problem.ts';
import { addressOf, type ClusterKind, type Member } from '../../member/cluster/index.ts';
import type { CallPath } from '../calls/call-path.ts';
import type { KindOffer } from '../clusters/kind-source.ts';
import { homeClusterOf } from '../clusters/markers.ts';
import type { HomeKind } from './home-kind.ts';

/** One kind that members of another cluster can call. */
export interface Offer extends KindOffer {
  /** See `keyOf`. */
  readonly key: string;
  readonly home: HomeKind;
  readonly homeCluster: string;
  readonly kind: ClusterKind;
  readonly path: CallPath;
  /**
   * Why this process does not host the kind now. A change takes effect when the membership joins again or updates its kinds.
   * - `withheld`: members of the cluster host it themselves
   * - `left`: this process cannot reach the home cluster, and leaves the kind to other gateways
   */
  notHosted: 'withheld' | 'left' | undefined;
}

/** Members that host the kind themselves, or that forward its calls to another cluster. */
export function conflictingMembers(
  { name, homeCluster }: Pick<Offer, 'name' | 'homeCluster'>,
  members: readonly Member[],
): readonly Member[] {
  return members.filter(({ kinds }) => kinds.includes(name) && homeClusterOf(name, kinds) !== homeCluster);
}

/** Members that host the kind themselves. */
export function hostsOf(offer: Pick<Offer, 'name' | 'homeCluster'>, members: readonly Member[]): readonly Member[] {
  return conflictingMembers(offer, members).filter(({ kinds }) => homeClusterOf(offer.name, kinds) === undefined);
}

/** Gateways that offer the kind and forward its calls to the same home cluster. */
export function gatewaysOf({ name, homeCluster }: Pick<Offer, 'name' | 'homeCluster'>, members: readonly Member[]): readonly Member[] {
  return members.filter(({ kinds }) => homeClusterOf(name, kinds) === homeCluster);
}

export function describeLeft({ home, membership, name }: Pick<Offer, 'home' | 'membership' | 'name'>): string {
  return `this gateway cannot reach ${home.membership.name}, so it leaves ${name} in ${membership} to other gateways until it can`;
}

/** @param members see `conflictingMembers` */
export function describeConflict(
  { home, membership, name }: Pick<Offer, 'home' | 'membership' | 'name'>,
  members: readonly Member[],
): Problem {
  const addresses = members.map(addressOf).join(', ');
  const homes = new Set(members.map(({ kinds }) => homeClusterOf(name, kinds)));
  if (!homes.has(undefined))
    return withRemedy(
      `another gateway (${addresses}) also offers ${name} in ${membership}, but calls go to the cluster ${[...homes].join(', ')}, not to ${home.membership.name}`,
      'stop the wrong gateway, or offer the kind under another name (as)',
    );
  const exchange = home.fullName === undefined ? 'if these members are its home, exchange `from` and `to`; otherwise ' : '';
  return withRemedy(
    `members of ${membership} also host ${name} (${addresses}), so a part of the calls would not reach ${home.membership.name}`,
    `${exchange}offer the kind under another name (as), or remove it from these members`,
  );
}
