import { ProtogateError } from '../../common/errors.ts';
import { didYouMean } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { nearestKind } from '../schemas/kind-problem.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import type { CallNames, CallTarget } from '../telemetry/call-table.ts';
import { KindDirectory } from './kind-directory.ts';
import type { Membership } from './membership.ts';

/** A hosted kind. */
export interface HostedKind<T> {
  readonly membership: T;
  /** The full name. */
  readonly kind: string;
}

/**
 * The member lists allow several meanings for the name of a kind. Members can change this at any time, so it is not an error of the caller, and
 * a message in a stream waits.
 */
export class AmbiguousKind extends ProtogateError {
  constructor(summary: string, remedy: string) {
    super('UNREACHABLE', summary, { remedy });
  }
}

/**
 * Returns the hosted kinds that a name can mean. This rule applies everywhere: to calls, access rules, limits and offered kinds.
 *
 * 1. A kind with exactly this name comes first, in all clusters.
 * 2. If the schemas define one service with this short name, the name means the kind of this service. So no member can get its calls by hosting
 *    a kind with the same short name.
 * 3. Otherwise, the name can mean every kind with this short name.
 */
export function kindsNamed<T extends { readonly kinds: KindDirectory }>(
  name: string,
  memberships: readonly T[],
  schemas: Pick<LiveSchemas, 'current'>,
): readonly HostedKind<T>[] {
  const found: HostedKind<T>[] = [];
  for (const membership of memberships) if (membership.kinds.hosts(name)) found.push({ membership, kind: name });
  if (found.length > 0) return found;
  const service = schemas.current.findService(name)?.name;
  for (const membership of memberships) {
    for (const kind of membership.kinds.withShortName(name)) {
      if (service === undefined || service === kind) found.push({ membership, kind });
    }
  }
  return found;
}

/** Returns the only kind that a name can mean, or undefined if no member hosts one. @throws AmbiguousKind */
export function onlyKind<T extends { readonly name: string }>(name: string, found: readonly HostedKind<T>[]): HostedKind<T> | undefined {
  const [first] = found;
  if (first === undefined || found.length === 1) return first;
  if (found.every(({ kind }) => kind === first.kind)) {
    const hosts = found.map(({ membership }) => membership.name).join(' and ');
    throw new AmbiguousKind(`kind ${name} is hosted in ${hosts}`, 'choose one with the header Grain-Membership');
  }
  const kinds = found.map(({ membership, kind }) => `${kind} (${membership.name})`).join(' or ');
  throw new AmbiguousKind(`${name} can mean ${kinds}`, 'use the full name of the kind');
}

/** Returns what a call reaches, for `CallTable`. */
export function callTarget<T extends { readonly name: string; readonly kinds: KindDirectory }>(
  { kind: name, method, membership }: CallNames,
  memberships: readonly T[],
  schemas: Pick<LiveSchemas, 'current'>,
): CallTarget {
  const candidates = membership === '' ? memberships : memberships.filter((each) => each.name === membership);
  if (name === '') return { to: candidates.length === 1 ? candidates[0]!.name : '', kind: '', method: '' };
  const found = kindsNamed(name, candidates, schemas);
  const [first] = found;
  if (first === undefined || found.length > 1) return { to: '', kind: 'unknown', method: '' };
  const { kind } = first;
  const isKnown = method === '' || method === '-' || schemas.current.findService(kind)?.methods.some((known) => known.name === method);
  return { to: first.membership.name, kind, method: isKnown ? method : 'unknown' };
}

/**
 * Whether the name in an access rule means the called kind. Undefined while this is not known: a name without a package can mean another kind
 * as soon as the member lists change.
 *
 * @param hosted full name of the called kind. Undefined if no member hosts the kind, or if its name is ambiguous
 * @param called the name that the caller used
 * @param memberships all memberships. If a caller could choose one, it could choose the meaning of the rule
 */
export function ruleMeans(
  name: string,
  hosted: string | undefined,
  called: string,
  memberships: readonly { readonly kinds: KindDirectory }[],
  schemas: Pick<LiveSchemas, 'current'>,
): boolean | undefined {
  // The list could give the called name another meaning.
  if (hosted === undefined && memberships.some(({ kinds }) => kinds === KindDirectory.unknown)) return undefined;
  const kind = hosted ?? called;
  if (name === kind) return true;
  const isShort = name === shortNameOf(kind) || (hosted === undefined && called === shortNameOf(name));
  if (!isShort) return false;
  const service = schemas.current.findService(shortNameOf(name))?.name;
  if (service !== undefined && service !== name) return service === kind;
  const sameName = new Set(memberships.flatMap(({ kinds }) => kinds.withShortName(name)));
  return hosted !== undefined && sameName.size === 1 ? true : undefined;
}

/** The end of an error message about a kind that no member of these memberships hosts. Can be empty. */
export function unhostedHint(name: string, memberships: readonly Pick<Membership, 'name' | 'kinds' | 'lacksKinds'>[]): Problem {
  const unknown = memberships.find(({ lacksKinds }) => lacksKinds);
  if (unknown !== undefined)
    return withRemedy(`; the static member list of ${unknown.name} contains no kinds`, 'write { address, kinds } for each member');
  const hosted = memberships.flatMap(({ kinds }) => kinds.kinds);
  return { message: didYouMean(nearestKind(name, hosted)) };
}
