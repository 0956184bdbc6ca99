import { type Problem, withRemedy } from '../../common/problem.ts';
import { type Dialect, dialects, isClusterDialect } from '../../member/dialects/index.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { FederationConfig } from '../config/schema.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import type { KindSettings, SchemaService } from '../schemas/kind-services.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import { type Memberships, memberTtlProblem, unknownMembership, whyOnlyClient } from './memberships.ts';

/** An entry that the gateway adds for a kind of the module in `host`. */
export interface HostedEntry extends FederationConfig {
  readonly host: true;
}

/** The configuration key that error messages name for an entry. */
export function keyOf(entry: FederationConfig | HostedEntry, index: number): string {
  return 'host' in entry ? 'host' : `federation[${index}]`;
}

interface Federation {
  readonly federation: readonly FederationConfig[];
  readonly memberships: Memberships;
}

/** Finds entries of `federation` that cannot work. */
export function findFederationProblems(config: Federation): ConfigProblem[] {
  return inEach('federation', config.federation, (_, index) => problemsOfEntry(index, config));
}

/** Finds kinds that cannot be offered to other clusters with these schemas. */
export function findFederationSchemaProblems(
  { federation, memberships }: Pick<Federation, 'federation'> & Pick<KindSettings, 'memberships'>,
  schemas: Schemas,
): ConfigProblem[] {
  const dialectOf = (membership: string) => dialects[memberships.find(({ name }) => name === membership)!.dialect];
  const nameIn = (target: string, entry: FederationConfig) =>
    offeredName(entry, schemas.serviceOf(entry.kind, entry.from), dialectOf(target));
  return inEach('federation', federation, function* (entry, index): Iterable<ConfigProblem> {
    const { kind, from, to } = entry;
    const [home, callers] = [dialectOf(from), to.map(dialectOf)];
    const hasKotlin = [home, ...callers].some((dialect) => !isClusterDialect(dialect));
    // Go members do not send the type of the argument.
    const lacksType = home.grain.needsTypeName && callers.some((dialect) => dialect !== home);
    const needsSchema = hasKotlin || lacksType || schemas.kinds.of(kind, from).length > 1;
    const problem =
      (needsSchema ? findKindProblem(kind, from, schemas) : undefined) ??
      (hasKotlin ? findSharedArgument(schemas.serviceOf(kind, from)) : undefined);
    if (problem !== undefined) yield { key: 'kind', ...problem };
    for (const target of to) {
      const name = nameIn(target, entry);
      if (federation.slice(0, index).some((earlier) => earlier.to.includes(target) && nameIn(target, earlier) === name))
        yield { key: 'as', ...offeredTwice(name, target) };
    }
  });
}

/** The name with which members of another cluster call a kind: by default, the one that their generated clients use. */
export function offeredName(
  { kind, as }: Pick<FederationConfig, 'kind' | 'as'>,
  service: SchemaService | undefined,
  callers: Dialect,
): string {
  return as ?? (service === undefined ? kind : callers.grain.kindNameOf(service.name));
}

function offeredTwice(name: string, target: string): Problem {
  return withRemedy(`${name} is already offered in ${target} by another entry`, 'choose another name with as');
}

/** The keys are relative to the entry. */
export function* problemsOfEntry(index: number, { federation: entries, memberships }: Federation): Iterable<ConfigProblem> {
  const { kind, from, to, as: name = kind } = entries[index]!;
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
    if (entries.slice(0, index).some((earlier) => isOfferedIn(target, name, earlier)))
      yield { key: name === kind ? 'kind' : 'as', ...offeredTwice(name, target) };
    const message = memberTtlProblem(membership);
    if (message !== undefined) yield { key: 'to', message };
  }
  const forwarding = entries.find((other, position) => position !== index && isOfferedIn(from, kind, other));
  if (forwarding !== undefined) {
    const summary = `another entry already offers ${kind} from ${forwarding.from} to ${from}`;
    yield { key: 'from', ...withRemedy(summary, 'keep one of them, or choose another name with as') };
  }
}

function isOfferedIn(membership: string, name: string, { kind, to, as = kind }: FederationConfig): boolean {
  return to.includes(membership) && as === name;
}
