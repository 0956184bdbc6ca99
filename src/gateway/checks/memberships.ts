import { didYouMean, nearest } from '../../common/nearest.ts';
import { withRemedy } from '../../common/problem.ts';
import { formatDuration } from '../../common/units.ts';
import { dialects } from '../../member/dialects/index.ts';
import { ONE_MEMBER_PER_POD } from '../../member/providers/kubernetes/own-pod.ts';
import type { ConfigProblem } from '../config/problem.ts';
import { isMemberIn } from '../config/role.ts';
import type { GatewayConfig, MembershipConfig } from '../config/schema.ts';
import type { HostPort } from '../config/values.ts';

/**
 * If a gateway hosts kinds in a Go cluster and is killed, Go members built since 2025-08 can be evicted too, unless the gateway stays in the
 * member list for this time, in ms (docs/federation.md).
 */
const MIN_TTL_MS = 10_000;

export type Memberships = readonly Pick<MembershipConfig, 'name' | 'dialect' | 'memberTtl' | 'role' | 'lookup'>[];

export function findMembershipProblems(config: GatewayConfig): ConfigProblem[] {
  return [...findDuplicates(config), ...findSecondPodMembers(config), ...findUnusablePublisher(config)];
}

/** Finds names and addresses that are used twice: by two memberships, or by a membership and the HTTP API. */
function* findDuplicates({ memberships, http }: GatewayConfig): Iterable<ConfigProblem> {
  for (const [index, { name, listen }] of memberships.entries()) {
    const earlier = memberships.slice(0, index);
    if (earlier.some((other) => other.name === name)) {
      yield { key: `memberships[${index}].name`, message: `${name} is the name of another membership` };
    }
    if (earlier.some((other) => isSameAddress(other.listen, listen))) {
      yield { key: `memberships[${index}].listen`, message: 'is the address of another membership' };
    }
  }
  const membership = http && memberships.find(({ listen }) => isSameAddress(listen, http.listen));
  if (membership) yield { key: 'http.listen', message: `is the address of the membership ${membership.name}` };
}

function findSecondPodMembers(config: GatewayConfig): ConfigProblem[] {
  const [first, ...others] = config.memberships.filter(
    (membership) => 'kubernetes' in membership.provider && isMemberIn(membership, config),
  );
  return others.map((other) => ({
    key: `memberships[${config.memberships.indexOf(other)}].provider`,
    ...withRemedy(
      `${ONE_MEMBER_PER_POD}, but this gateway is a member in ${first?.name} and in ${other.name}`,
      'use one gateway for each of them. A gateway can call a cluster with the role client (docs/kubernetes.md#hybrid-systems)',
    ),
  }));
}

/** Actors publish through the kind `gateway.Nats`, and clients host no kinds. */
function* findUnusablePublisher({ nats, memberships }: GatewayConfig): Iterable<ConfigProblem> {
  if (nats?.publish === undefined || memberships.some(({ role, lookup }) => role !== 'client' && lookup !== 'storage')) return;
  // A cluster that stores identities accepts no members.
  const index = memberships.findIndex(({ lookup }) => lookup !== 'storage');
  const remedy = `remove nats.publish${index < 0 ? '' : `, or set memberships[${index}].role to member`}`;
  yield { key: 'nats.publish', ...withRemedy('has no effect, because all memberships are clients', remedy) };
}

/** Returns why the gateway can host no actors in a membership. Undefined if it can. */
export function whyOnlyClient({ role, lookup }: { role?: string | undefined; lookup?: string | undefined }): string | undefined {
  if (role === 'client') return 'role is client';
  return lookup === 'storage' ? 'lookup is storage' : undefined;
}

/** Returns why `memberTtl` is too short for a membership in which the gateway hosts actors. Undefined if it is not. */
export function memberTtlProblem({ name, dialect, memberTtl = MIN_TTL_MS }: Memberships[number]): string | undefined {
  if (!dialects[dialect].canEvictItself || memberTtl >= MIN_TTL_MS) return undefined;
  const reason = 'otherwise Go members can be evicted when this gateway is killed';
  return `memberships[].memberTtl of ${name} must be at least ${formatDuration(MIN_TTL_MS)}, ${reason}`;
}

/** Returns why the gateway can host no actors in the membership with this name. Undefined if it can. */
export function cannotHost(name: string, memberships: Memberships): string | undefined {
  const membership = memberships.find((each) => each.name === name);
  if (membership === undefined) return unknownMembership(name, memberships);
  const reason = whyOnlyClient(membership);
  return reason && `${name} cannot host actors, because this gateway is only a client there (${reason})`;
}

export function unknownMembership(name: string, memberships: Memberships): string {
  const known = memberships.map((membership) => membership.name);
  return `unknown membership ${name}${didYouMean(nearest(name, known), `known memberships: ${known.join(', ')}`)}`;
}

/** Port 0 never conflicts: each listener gets a free port. */
function isSameAddress(a: HostPort, b: HostPort): boolean {
  return a.port !== 0 && a.port === b.port && a.host === b.host;
}
