import { toError } from '../../common/errors.ts';
import { didYouMean } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { BARE_METHOD } from '../api/cluster-client.ts';
import { AccessRule, addRules, type CalledKind } from '../config/access-rule.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { AccessConfig, GatewayConfig, NatsConfig, RouteConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { nearestKind } from '../schemas/kind-problem.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { constantOf } from './route-schemas.ts';
import { filterOf } from './streams.ts';

/** A route or a stream whose messages become calls. The rules for `door: nats` apply to them. */
interface Source {
  /** Such as `streams[0]`. */
  readonly key: string;
  readonly subjects: SubjectPattern;
  readonly route: RouteConfig;
  readonly isStream: boolean;
}

type Calls = Pick<Source, 'subjects' | 'route'>;

/** Finds keys of access rules that have no effect, and routes and streams whose messages would all be denied. */
export function findAccessProblems(config: GatewayConfig): ConfigProblem[] {
  const { access, nats } = config;
  const sources = sourcesOf(config);
  const problems = inEach('access', access, (rule) => problemsOf(rule, nats?.prefix, sources));
  if (problems.length > 0 || access.length === 0 || nats === undefined) return problems;
  const rules = access.map((rule) => new AccessRule(rule));
  return sources.flatMap((source) => {
    const problem = findDenial(source, rules, nats);
    return problem === undefined ? [] : { key: source.key, ...problem };
  });
}

/**
 * The problem if the rules deny all messages of a route or a stream.
 * @param stored the subjects of the stream that overlap its filter, if they are known
 */
export function findDenial(
  source: Calls,
  rules: readonly AccessRule[],
  nats: Pick<NatsConfig, 'prefix'>,
  stored: readonly SubjectPattern[] = [source.subjects],
): Problem | undefined {
  if (rulesFor(source, rules).some(({ subject }) => stored.some((each) => subject?.overlaps(each) ?? true))) return undefined;
  const denied = [...new Set(stored.map((each) => (source.subjects.covers(each) ? each : source.subjects)))];
  return withRemedy(
    `no access rule allows its calls, so every message on ${denied.map(({ text }) => text).join(', ')} would be denied`,
    denied.map((subjects) => allow({ subjects, route: source.route }, nats)).join(', and '),
  );
}

/** See `findDoubts`. */
export function findAccessDoubts(config: GatewayConfig): ConfigProblem[] {
  const { access, nats, routes, streams, programs } = config;
  const rules = access.map((rule) => new AccessRule(rule));
  const sources = sourcesOf(config);
  const api = nats === undefined ? [] : [SubjectPattern.parse(`${nats.prefix}.>`)];
  const received = [...api, ...sources.map(({ subjects }) => subjects)];
  const doubts = inEach('access', rules, function* ({ door, subject }) {
    if (config[door] === undefined)
      yield { key: 'door', ...withRemedy(`allows nothing, because there is no ${door} section`, 'correct the key, or add the section') };
    else if (subject !== undefined && !received.some((other) => other.overlaps(subject))) {
      const summary = `allows nothing, because this gateway receives only ${received.map(({ text }) => text).join(', ')}`;
      yield { key: 'subject', ...withRemedy(summary, 'correct the subject') };
    }
  });
  if (nats === undefined || rules.length === 0) return doubts;
  const hasOtherUse = routes.length + streams.length + programs.length > 0 || (nats.publish ?? nats.schemaBucket) !== undefined;
  if (!hasOtherUse && rules.every(({ door }) => door !== 'nats'))
    doubts.push({ key: 'access', ...withRemedy('denies every call over NATS', addRules({ door: 'nats' })) });
  // The caller of a route gets the error, but the publisher of a stream does not.
  for (const source of sources.filter(({ isStream }) => isStream)) {
    const { text } = source.subjects;
    const [all, narrow] =
      text === '>' ? ['the subjects that a stream without a filter can have', 'set a filter'] : [text, 'narrow the filter'];
    const summary = `the access rules allow only a part of ${all}, so the other messages reach no actor`;
    if (!rulesFor(source, rules).some(({ subject }) => subject?.covers(source.subjects) ?? true))
      doubts.push({ key: source.key, ...withRemedy(summary, `${allow(source, nats)}, or ${narrow}`) });
  }
  const feeds = inEach('routes', routes, function* ({ from, subject = '' }) {
    if (from !== 'topic' || !received.some((other) => other.text !== '>' && other.matches(subject))) return;
    if (rules.some((rule) => rule.allowsNats(subject, [], ANY_KIND) !== false)) return;
    const summary = `this gateway receives ${subject}, but no access rule allows it, so the messages of the topic reach no actor`;
    yield { key: 'subject', ...withRemedy(summary, addRules({ door: 'nats', subject })) };
  });
  return [...doubts, ...feeds];
}

const ANY_KIND: CalledKind = { method: undefined, is: () => undefined };

/** Leaves out those with an invalid subject or template, which the check of their own section reports. */
function sourcesOf({ routes, streams }: GatewayConfig): Source[] {
  const all = [
    ...routes.map((route, index) => ({ key: `routes[${index}]`, text: route.subject ?? '', route, isStream: false })),
    ...streams.map((stream, index) => ({ key: `streams[${index}]`, text: filterOf(stream), route: stream.route, isStream: true })),
  ];
  return all.flatMap(({ text, ...source }) => {
    try {
      calledBy(source.route);
      return source.route.from === 'topic' ? [] : [{ subjects: SubjectPattern.parse(text), ...source }];
    } catch {
      return [];
    }
  });
}

/** The rules that can allow some of the messages. */
function rulesFor({ subjects, route }: Calls, rules: readonly AccessRule[]): AccessRule[] {
  return rules.filter((rule) => rule.allowsNats(subjects, [], calledBy(route)) !== false);
}

/** A name that depends on the message can be any name. The members decide whether a short and a full name mean the same kind. */
function calledBy({ kind, method = BARE_METHOD }: RouteConfig): CalledKind | undefined {
  if (kind === undefined) return undefined;
  const called = constantOf(kind);
  const mayBe = (name: string) => called === undefined || [called, shortNameOf(called)].includes(name) || called === shortNameOf(name);
  return { method: constantOf(method), is: (name) => (mayBe(name) ? undefined : false) };
}

/** Advises a rule for all messages of the source. If its subjects include those of the NATS API, the rule opens as little as possible. */
function allow({ subjects, route }: Calls, { prefix }: Pick<NatsConfig, 'prefix'>): string {
  const opensApi = subjects.overlaps(SubjectPattern.parse(`${prefix}.>`));
  const [kind, method] = opensApi ? [constantOf(route.kind), calledBy(route)?.method] : [];
  const advice = addRules({ door: 'nats', subject: subjects.text, ...(kind && { kinds: [kind] }), ...(method && { allow: [method] }) });
  if (opensApi) return `${advice} (it allows these calls for NATS callers too, unless the stream gets a narrower filter)`;
  return `${advice} (it does not allow calls on ${prefix}.>; NATS callers need a rule for those subjects too)`;
}

/** Finds methods that no kind of the rule has. Ignores rules with a kind that the schemas do not define. */
export function findAccessSchemaProblems({ access }: Pick<GatewayConfig, 'access'>, schemas: Schemas): ConfigProblem[] {
  return inEach('access', access, ({ kinds = [], allow = [] }) => {
    const services = kinds.flatMap((kind) => schemas.serviceOf(kind, undefined) ?? []);
    if (kinds.length === 0 || services.length < kinds.length) return [];
    const methods = services.flatMap((service) => service.methods.map(({ name }) => name));
    const unknown = allow.filter((name) => name !== BARE_METHOD && !methods.includes(name));
    return unknown.map((name) => {
      const hint = didYouMean(nearestKind(name, methods), `known methods: ${methods.join(', ')}`);
      return { key: 'allow', message: `${name} is not a method of ${kinds.join(' or ')}${hint}` };
    });
  });
}

function* problemsOf(
  { door, subject, token, headers }: AccessConfig,
  prefix: string | undefined,
  sources: readonly Source[],
): Iterable<ConfigProblem> {
  if (door === 'http' && subject !== undefined) yield { key: 'subject', message: 'has no effect with door: http; use kinds' };
  if (door === 'http' && headers !== undefined) yield { key: 'headers', message: 'has no effect with door: http; gateways call over NATS' };
  if (door === 'nats' && token !== undefined) {
    yield {
      key: 'token',
      message: 'has no effect with door: nats; the NATS server authenticates clients',
    };
  }
  if (subject === undefined) return;
  try {
    const pattern = SubjectPattern.parse(subject);
    if (sources.some(({ subjects }) => subjects.text !== '>' && subjects.overlaps(pattern))) return;
    if (subject.startsWith(`${prefix}.`) && !pattern.overlaps(SubjectPattern.parse(`${prefix}.*.*.*`))) {
      const message = `matches no call: subjects are ${prefix}.<kind>.<identity>.<method>, with %2E for a dot inside a part`;
      yield { key: 'subject', message };
    }
  } catch (thrown) {
    yield { key: 'subject', message: toError(thrown).message };
  }
}
