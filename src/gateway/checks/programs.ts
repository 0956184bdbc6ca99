import { toError } from '../../common/errors.ts';
import { dialects, isClusterDialect } from '../../member/dialects/index.ts';
import type { ConfigProblem } from '../config/problem.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import type { GatewayConfig, MembershipConfig, ProgramConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import { memberTtlProblem, unknownMembership, whyOnlyClient } from './federation.ts';
import { filterOf } from './streams.ts';

/** A key of one entry, and what is wrong with it. The key is empty if the problem concerns the whole entry. */
type Problem = readonly [key: string, message: string];

/** Finds entries of `programs` that cannot work. */
export function findProgramProblems(config: GatewayConfig): ConfigProblem[] {
  return inEach(config.programs, (program, earlier) => [
    ...hostingProblems(program, config),
    ...subjectProblems(program, config),
    ...stateProblems(program, earlier, config),
  ]);
}

/** Finds entries whose kind the schemas do not define, or whose actors would be confused with others. */
export function findProgramSchemaProblems(
  { programs, memberships, federation }: Pick<GatewayConfig, 'programs' | 'memberships' | 'federation'>,
  schemas: Schemas,
): ConfigProblem[] {
  const serviceOf = (kind: string) => schemas.findService(kind)?.name ?? kind;
  return inEach(programs, function* ({ kind, in: membership, state }, earlier): Iterable<Problem> {
    const dialect = dialectOf(membership, memberships);
    const problem =
      findKindProblem(kind, schemas) ?? (isClusterDialect(dialect) ? undefined : findSharedArgument(schemas.findService(kind)));
    if (problem !== undefined) yield ['kind', problem];
    const nameOf = (other: string) => dialect.grain.kindNameOf(serviceOf(other));
    const name = nameOf(kind);
    for (const [index, other] of earlier.entries()) {
      if (nameOf(other.kind) !== name) continue;
      if (other.in === membership) yield ['kind', `programs[${index}] also hosts ${name} in ${membership}: remove one of the entries`];
      else if (state !== undefined && other.state?.bucket === state.bucket)
        yield ['state.bucket', `programs[${index}] stores ${kind} there too: use another bucket, or one entry and federation`];
    }
    const offer = federation.findIndex((entry) => entry.to.includes(membership) && (entry.as ?? nameOf(entry.kind)) === name);
    if (offer >= 0) yield ['kind', `federation[${offer}] offers ${name} in ${membership} too: remove one of the entries`];
  });
}

function inEach(
  programs: readonly ProgramConfig[],
  problemsOf: (program: ProgramConfig, earlier: readonly ProgramConfig[]) => Iterable<Problem>,
): ConfigProblem[] {
  return programs.flatMap((program, index) =>
    Array.from(problemsOf(program, programs.slice(0, index)), ([key, message]) => ({
      key: `programs[${index}]${key && `.${key}`}`,
      message,
    })),
  );
}

function* hostingProblems({ in: name, timeout = 0 }: ProgramConfig, { nats, memberships, limits }: GatewayConfig): Iterable<Problem> {
  if (nats === undefined) yield ['', 'requires NATS: add a nats section'];
  const membership = memberships.find((each) => each.name === name);
  const reason = membership && whyOnlyClient(membership);
  if (membership === undefined) yield ['in', unknownMembership(name, memberships)];
  else if (reason !== undefined) yield ['in', `${name} cannot host actors, because this gateway is only a client there (${reason})`];
  const tooShort = membership && memberTtlProblem(membership);
  if (tooShort !== undefined) yield ['in', tooShort];
  if (timeout > limits.maxTimeout) yield ['timeout', 'is above limits.maxTimeout'];
}

function* subjectProblems(program: ProgramConfig, { nats, routes, streams }: GatewayConfig): Iterable<Problem> {
  let subject: ProgramSubject;
  try {
    subject = new ProgramSubject(program);
  } catch (thrown) {
    yield ['subject', toError(thrown).message];
    return;
  }
  const { text, pattern } = subject;
  if (/^(?:\$|_INBOX|_R_\.)/.test(text)) yield ['subject', `${text} is reserved for NATS`];
  if (text.startsWith('dlq.')) yield ['subject', `${text} is reserved for dead letters`];
  if (nats !== undefined && overlaps(pattern, `${nats.prefix}.>`)) {
    const remedy = 'choose another subject; to call another gateway there, give this one another nats.prefix';
    yield ['subject', `${text} leads back to this gateway, which receives ${nats.prefix}.>: ${remedy}`];
  }
  for (const [index, { from, subject: other = '' }] of routes.entries())
    if (from !== 'topic' && overlaps(pattern, other))
      yield ['subject', `${text} leads back to this gateway, which receives ${other} (routes[${index}]): choose another subject`];
  // Without a filter, the subjects of the stream are not known.
  for (const [index, filter] of streams.map(filterOf).entries())
    if (filter !== '>' && overlaps(pattern, filter))
      yield ['subject', `${text} leads back to this gateway, which consumes ${filter} (streams[${index}]): choose another subject`];
}

function* stateProblems(program: ProgramConfig, earlier: readonly ProgramConfig[], { nats }: GatewayConfig): Iterable<Problem> {
  const { state, reentrant, contentType } = program;
  if (state === undefined) return;
  if (reentrant) yield ['reentrant', 'cannot be combined with state: concurrent calls would overwrite the same state'];
  if (contentType !== 'application/json')
    yield ['contentType', 'must be application/json with state, because the state is a JSON document'];
  if (state.bucket === nats?.schemaBucket) yield ['state.bucket', 'is also nats.schemaBucket: choose another bucket'];
  const other = earlier.findIndex((each) => each.state?.bucket === state.bucket && each.state.ttl !== state.ttl);
  if (other >= 0) yield ['state.ttl', `differs from programs[${other}].state.ttl, but a bucket has only one TTL: use another bucket`];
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
