import { nearest } from '../../common/nearest.ts';
import { formatDuration } from '../../common/units.ts';
import { dialects } from '../../member/dialects/index.ts';
import type { FederationConfig, MembershipConfig } from '../config/schema.ts';

/** An entry that the gateway adds for a kind of the module in `host`. */
export interface HostedEntry extends FederationConfig {
  readonly host: true;
}

/** The configuration key that error messages name for an entry. */
export function keyOf(entry: FederationConfig | HostedEntry, index: number): string {
  return 'host' in entry ? 'host' : `federation[${index}]`;
}

/** A federation entry that cannot work. */
export interface FederationProblem {
  /** Index of the entry. */
  readonly index: number;
  readonly key: keyof FederationConfig;
  readonly message: string;
}

/**
 * If a gateway hosts kinds in a Go cluster and is killed, Go members built since 2025-08 can be evicted too, unless the gateway stays in the
 * member list for this time, in ms (docs/federation.md).
 */
const MIN_TTL_MS = 10_000;

type Memberships = readonly Pick<MembershipConfig, 'name' | 'dialect' | 'memberTtl' | 'role' | 'lookup'>[];

export function findFederationProblems(entries: readonly FederationConfig[], memberships: Memberships): FederationProblem[] {
  return entries.flatMap((entry, index) => [...problemsOf(entry, index, entries, memberships)].map((problem) => ({ index, ...problem })));
}

function* problemsOf(
  { kind, from, to, as: name = kind }: FederationConfig,
  index: number,
  entries: readonly FederationConfig[],
  memberships: Memberships,
): Iterable<Omit<FederationProblem, 'index'>> {
  for (const [key, names] of [
    ['from', [from]],
    ['to', to],
  ] as const)
    for (const unknown of names.filter((wanted) => memberships.every((membership) => membership.name !== wanted)))
      yield { key, message: unknownMembership(unknown, memberships) };
  if (to.includes(from)) yield { key: 'to', message: `contains ${from}, which is also the value of from` };
  if (new Set(to).size < to.length) yield { key: 'to', message: 'contains a membership twice' };
  for (const membership of memberships) {
    const target = membership.name;
    if (!to.includes(target)) continue;
    const reasonForClient = whyOnlyClient(membership);
    if (reasonForClient !== undefined)
      yield { key: 'to', message: `${target} cannot get ${name}, because this gateway is only a client there (${reasonForClient})` };
    if (entries.slice(0, index).some((earlier) => isOfferedIn(target, name, earlier))) {
      const message = `${name} is already offered in ${target} by another entry: choose another name with as`;
      yield { key: name === kind ? 'kind' : 'as', message };
    }
    const message = memberTtlProblem(membership);
    if (message !== undefined) yield { key: 'to', message };
  }
  const forwarding = entries.find((other, position) => position !== index && isOfferedIn(from, kind, other));
  if (forwarding !== undefined) {
    const message = `another entry already offers ${kind} from ${forwarding.from} to ${from}: keep one of them, or choose another name with as`;
    yield { key: 'from', message };
  }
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

export function unknownMembership(name: string, memberships: readonly Pick<MembershipConfig, 'name'>[]): string {
  const known = memberships.map((membership) => membership.name);
  const similar = nearest(name, known);
  return `unknown membership ${name}; ${similar === undefined ? `known memberships: ${known.join(', ')}` : `did you mean ${similar}?`}`;
}

function isOfferedIn(membership: string, name: string, { kind, to, as = kind }: FederationConfig): boolean {
  return to.includes(membership) && as === name;
}
