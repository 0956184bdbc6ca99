import { toError } from '../../common/errors.ts';
import { withRemedy } from '../../common/problem.ts';
import { dialects, isClusterDialect } from '../../member/dialects/index.ts';
import { BARE_METHOD } from '../api/cluster-client.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { GatewayConfig, RouteConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { BodyTemplate } from '../routes/body-template.ts';
import { Template } from '../routes/template.ts';
import { unknownMembership } from './memberships.ts';

const TARGETS = ['kind', 'topic', 'actor'] as const;
/** Keys that each target supports. */
const KEYS: Readonly<Record<'kind' | 'actor' | 'topic' | 'subject', readonly (keyof RouteConfig)[]>> = {
  kind: ['identity', 'method', 'type', 'body', 'membership', 'contentType', 'timeout', 'resend', 'rate', 'inFlight', 'errorReplies'],
  actor: ['type', 'body', 'contentType', 'timeout', 'resend', 'rate', 'inFlight', 'errorReplies'],
  topic: ['from', 'membership', 'type', 'body', 'contentType', 'timeout', 'resend', 'rate', 'inFlight', 'errorReplies'],
  subject: ['from', 'topic', 'membership', 'contentType'],
};
const REQUIRED: typeof KEYS = { kind: ['subject', 'identity'], actor: ['subject', 'type'], topic: ['subject'], subject: [] };
const TEMPLATES = ['kind', 'identity', 'method', 'topic', 'body'] as const;

/** Finds errors in each route, and routes that would receive the same message. */
export function findRouteProblems(config: GatewayConfig): ConfigProblem[] {
  const { routes, nats } = config;
  const patterns = routes.map(({ subject, from }) =>
    subject === undefined || from === 'topic' ? undefined : tryParse(() => SubjectPattern.parse(subject)),
  );
  return inEach('routes', routes, (route, index) => {
    const pattern = patterns[index];
    const problems = [...problemsOf(route, config)];
    if (route.from === 'topic') problems.push(...topicSourceProblems(route));
    else if (pattern instanceof SubjectPattern) {
      problems.push(...templateProblems(route, pattern), ...subjectProblems(pattern, nats?.prefix));
      const earlier = patterns.findIndex((other, place) => place < index && other instanceof SubjectPattern && other.overlaps(pattern));
      if (earlier >= 0) {
        const message = `${pattern.text} overlaps routes[${earlier}].subject, ${routes[earlier]?.subject}: both would receive the same messages`;
        problems.push({ key: 'subject', message });
      }
    } else if (pattern !== undefined) problems.push({ key: 'subject', message: pattern.message });
    return problems;
  });
}

/** Finds errors in the route of a stream. @param pattern the subjects that the stream consumes */
export function findTargetProblems(route: RouteConfig, pattern: SubjectPattern, config: GatewayConfig): ConfigProblem[] {
  return [...problemsOf(route, config), ...templateProblems(route, pattern)];
}

function* problemsOf(route: RouteConfig, { nats, memberships, limits }: GatewayConfig): Iterable<ConfigProblem> {
  if ((route.timeout ?? 0) > limits.maxTimeout) yield { key: 'timeout', message: 'is above limits.maxTimeout' };
  if (nats === undefined) yield { key: '', ...withRemedy('requires the NATS API', 'add a nats section') };
  const [target, second] = TARGETS.filter((key) => route[key] !== undefined);
  if (target === undefined) {
    yield { key: '', ...withRemedy('has no target', 'set kind, topic or actor') };
    return;
  }
  if (second !== undefined) {
    yield { key: second, ...withRemedy(`cannot be combined with ${target}`, `set only one of ${TARGETS.join(', ')}`) };
    return;
  }
  const destination = route.from === 'topic' ? 'subject' : target;
  const unsupported = (Object.keys(route) as (keyof RouteConfig)[]).filter(
    (key) => key !== 'subject' && key !== target && !KEYS[destination].includes(key),
  );
  for (const key of unsupported) yield { key, message: `is not supported in a route to ${withArticle(destination)}` };
  for (const key of REQUIRED[destination])
    if (route[key] === undefined) yield { key, message: `is required in a route to ${withArticle(destination)}` };
  if (target === 'topic' && route.membership === undefined && memberships.length > 1) {
    yield { key: 'membership', message: 'is required: a topic belongs to one membership, and there are several memberships' };
  }
  if (target === 'kind') yield* methodProblems(route);
  const membership = route.actor?.membership ?? route.membership;
  const known = memberships.find(({ name }) => name === membership);
  if (membership !== undefined && known === undefined)
    yield { key: route.actor === undefined ? 'membership' : 'actor', message: unknownMembership(membership, memberships) };
  if (target === 'topic' && memberships.some(({ name, dialect }) => name === (membership ?? name) && !isClusterDialect(dialects[dialect])))
    yield { key: 'topic', message: 'is not supported with dialect classic: Kotlin nodes have no topics' };
  const { actor } = route;
  if (actor !== undefined && known !== undefined && dialects[known.dialect].envelope.isSystemId(actor.id)) {
    yield { key: 'actor', message: `${actor.id} is a system actor` };
  }
}

/** Finds errors in a route from a topic to a subject. */
function* topicSourceProblems(route: RouteConfig): Iterable<ConfigProblem> {
  const { subject = '', topic = '' } = route;
  const pattern = tryParse(() => SubjectPattern.parse(subject));
  if (pattern instanceof Error) yield { key: 'subject', message: pattern.message };
  else if (pattern.wildcards > 0)
    yield { key: 'subject', message: `${subject} has wildcards: messages from a topic need a single subject` };
  else yield* systemSubjectProblems(pattern);
  if (tryParse(() => Template.parse(topic).constant) !== topic) {
    yield { key: 'topic', message: `${topic} must not be a template if messages come from the topic` };
  }
}

function* methodProblems({ method, type }: RouteConfig): Iterable<ConfigProblem> {
  if (method === undefined && type === undefined) {
    yield { key: 'method', message: 'is required in a route to a kind, unless type is set' };
  } else if (method === BARE_METHOD && type === undefined) yield { key: 'type', message: 'is required by method -' };
  else if (method !== undefined && method !== BARE_METHOD && type !== undefined) {
    yield { key: 'type', message: `is not supported with method ${method}: the schemas define the type for this method` };
  }
}

function* templateProblems(route: RouteConfig, pattern: SubjectPattern): Iterable<ConfigProblem> {
  for (const key of TEMPLATES) {
    const written = route[key];
    if (written === undefined) continue;
    const template = tryParse(() => (key === 'body' ? BodyTemplate.parse(written) : Template.parse(written as string)));
    if (template instanceof Error) yield { key, message: template.message };
    else if (template.highestCapture > pattern.wildcards) {
      yield { key, message: `$${template.highestCapture} has no value: ${pattern.text} has ${pattern.wildcards} wildcards` };
    } else if (template.readsJson && route.contentType === 'application/protobuf') {
      yield { key, message: `$json has no value with contentType ${route.contentType}` };
    }
  }
}

function* subjectProblems(pattern: SubjectPattern, prefix: string | undefined): Iterable<ConfigProblem> {
  if (prefix !== undefined && pattern.overlaps(SubjectPattern.parse(`${prefix}.>`))) {
    yield { key: 'subject', message: `${pattern.text} overlaps ${prefix}.>, the subjects of virtual actors (nats.prefix)` };
  }
  yield* systemSubjectProblems(pattern);
}

function* systemSubjectProblems({ text }: SubjectPattern): Iterable<ConfigProblem> {
  if (/^(?:\$|_INBOX(?:\.|$))/.test(text)) yield { key: 'subject', message: `${text} is reserved for NATS` };
}

function withArticle(noun: string): string {
  return noun === 'actor' ? 'an actor' : `a ${noun}`;
}

/** Returns the error instead of throwing it. */
function tryParse<T>(parse: () => T): T | Error {
  try {
    return parse();
  } catch (thrown) {
    return toError(thrown);
  }
}
