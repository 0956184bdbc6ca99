import { toError } from '../../common/errors.ts';
import { withRemedy } from '../../common/problem.ts';
import { dialects, isClusterDialect } from '../../member/dialects/index.ts';
import { isFrameworkType } from '../../member/remote/index.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import type { GatewayConfig, MembershipConfig, ProgramConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { findServiceProblem } from '../schemas/kind-problem.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import { cannotHost, memberTtlProblem } from './memberships.ts';
import { filterOf } from './streams.ts';

/** Finds entries of `programs` that cannot work. */
export function findProgramProblems(config: GatewayConfig): ConfigProblem[] {
  return inEach('programs', config.programs, (program, index) => [
    ...hostingProblems(program, config),
    ...subjectProblems(program, config),
    ...stateProblems(program, config.programs.slice(0, index), config),
  ]);
}

/** Finds entries whose kind the schemas do not define, or whose actors would be confused with others. */
export function findProgramSchemaProblems(
  { programs = [], memberships, federation }: Pick<GatewayConfig, 'memberships' | 'federation'> & Partial<Pick<GatewayConfig, 'programs'>>,
  schemas: Schemas,
): ConfigProblem[] {
  const serviceOf = (kind: string) => schemas.findService(kind)?.name ?? kind;
  return inEach('programs', programs, function* ({ kind, in: membership, state }, position): Iterable<ConfigProblem> {
    const dialect = dialectOf(membership, memberships);
    const problem =
      findServiceProblem(kind, schemas) ?? (isClusterDialect(dialect) ? undefined : findSharedArgument(schemas.findService(kind)));
    if (problem !== undefined) yield { key: 'kind', ...problem };
    for (const { name, output } of schemas.findService(kind)?.methods ?? [])
      if (isFrameworkType(output))
        yield {
          key: 'kind',
          ...withRemedy(`${name} returns ${output}, a message of Proto.Actor itself`, 'rename this message, or wrap it in another one'),
        };
    const nameOf = (other: string) => dialect.grain.kindNameOf(serviceOf(other));
    const name = nameOf(kind);
    for (const [index, other] of programs.slice(0, position).entries()) {
      if (nameOf(other.kind) !== name) continue;
      if (other.in === membership)
        yield { key: 'kind', ...withRemedy(`programs[${index}] also hosts ${name} in ${membership}`, 'remove one of the entries') };
      else if (state !== undefined && other.state?.bucket === state.bucket)
        yield {
          key: 'state.bucket',
          ...withRemedy(`programs[${index}] stores ${kind} there too`, 'use another bucket, or one entry and federation'),
        };
    }
    const offer = federation.findIndex((entry) => entry.to.includes(membership) && (entry.as ?? nameOf(entry.kind)) === name);
    if (offer >= 0)
      yield { key: 'kind', ...withRemedy(`federation[${offer}] offers ${name} in ${membership} too`, 'remove one of the entries') };
  });
}

function* hostingProblems({ in: name, timeout = 0 }: ProgramConfig, { nats, memberships, limits }: GatewayConfig): Iterable<ConfigProblem> {
  if (nats === undefined) yield { key: '', ...withRemedy('requires NATS', 'add a nats section') };
  const membership = memberships.find((each) => each.name === name);
  for (const message of [cannotHost(name, memberships), membership && memberTtlProblem(membership)])
    if (message !== undefined) yield { key: 'in', message };
  if (timeout > limits.maxTimeout) yield { key: 'timeout', message: 'is above limits.maxTimeout' };
}

function* subjectProblems(program: ProgramConfig, { nats, routes, streams }: GatewayConfig): Iterable<ConfigProblem> {
  let subject: ProgramSubject;
  try {
    subject = new ProgramSubject(program);
  } catch (thrown) {
    yield { key: 'subject', message: toError(thrown).message };
    return;
  }
  const { text, pattern } = subject;
  if (/^(?:\$|_INBOX|_R_\.)/.test(text)) yield { key: 'subject', message: `${text} is reserved for NATS` };
  if (text.startsWith('dlq.')) yield { key: 'subject', message: `${text} is reserved for dead letters` };
  if (nats !== undefined && overlaps(pattern, `${nats.prefix}.>`)) {
    const remedy = 'choose another subject; to call another gateway there, give this one another nats.prefix';
    yield { key: 'subject', ...withRemedy(`${text} leads back to this gateway, which receives ${nats.prefix}.>`, remedy) };
  }
  for (const [index, { from, subject: other = '' }] of routes.entries())
    if (from !== 'topic' && overlaps(pattern, other))
      yield {
        key: 'subject',
        ...withRemedy(`${text} leads back to this gateway, which receives ${other} (routes[${index}])`, 'choose another subject'),
      };
  // Without a filter, the subjects of the stream are not known.
  for (const [index, filter] of streams.map(filterOf).entries())
    if (filter !== '>' && overlaps(pattern, filter))
      yield {
        key: 'subject',
        ...withRemedy(`${text} leads back to this gateway, which consumes ${filter} (streams[${index}])`, 'choose another subject'),
      };
}

function* stateProblems(program: ProgramConfig, earlier: readonly ProgramConfig[], { nats }: GatewayConfig): Iterable<ConfigProblem> {
  const { state, reentrant, contentType } = program;
  if (state === undefined) return;
  if (reentrant) yield { key: 'reentrant', message: 'cannot be combined with state: concurrent calls would overwrite the same state' };
  if (contentType !== 'application/json')
    yield { key: 'contentType', message: 'must be application/json with state, because the state is a JSON document' };
  if (state.bucket === nats?.schemaBucket)
    yield { key: 'state.bucket', ...withRemedy('is also nats.schemaBucket', 'choose another bucket') };
  const other = earlier.findIndex((each) => each.state?.bucket === state.bucket && each.state.ttl !== state.ttl);
  if (other >= 0)
    yield {
      key: 'state.ttl',
      ...withRemedy(`differs from programs[${other}].state.ttl, but a bucket has only one TTL`, 'use another bucket'),
    };
}

/** False for an invalid subject, which the check of its own section reports. */
function overlaps(pattern: SubjectPattern, subject: string): boolean {
  try {
    return pattern.overlaps(SubjectPattern.parse(subject));
  } catch {
    return false;
  }
}

function dialectOf(membership: string, memberships: readonly MembershipConfig[]) {
  return dialects[memberships.find(({ name }) => name === membership)!.dialect];
}
