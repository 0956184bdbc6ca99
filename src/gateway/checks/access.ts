import { toError } from '../../common/errors.ts';
import { didYouMean } from '../../common/nearest.ts';
import { BARE_METHOD } from '../api/cluster-client.ts';
import { type ConfigProblem, inEach } from '../config/problem.ts';
import type { AccessConfig, GatewayConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { nearestKind } from '../schemas/kind-problem.ts';
import type { Schemas } from '../schemas/schemas.ts';

/** Finds keys of access rules that have no effect. */
export function findAccessProblems({ access, nats }: GatewayConfig): ConfigProblem[] {
  return inEach('access', access, (rule) => problemsOf(rule, nats?.prefix));
}

/** Finds methods that no kind of the rule has. Ignores rules with a kind that the schemas do not define. */
export function findAccessSchemaProblems({ access }: Pick<GatewayConfig, 'access'>, schemas: Schemas): ConfigProblem[] {
  return inEach('access', access, ({ kinds = [], allow = [] }) => {
    const services = kinds.flatMap((kind) => schemas.findService(kind) ?? []);
    if (kinds.length === 0 || services.length < kinds.length) return [];
    const methods = services.flatMap((service) => service.methods.map(({ name }) => name));
    const unknown = allow.filter((name) => name !== BARE_METHOD && !methods.includes(name));
    return unknown.map((name) => {
      const hint = didYouMean(nearestKind(name, methods), `known methods: ${methods.join(', ')}`);
      return { key: 'allow', message: `${name} is not a method of ${kinds.join(' or ')}${hint}` };
    });
  });
}

function* problemsOf({ door, subject, token, headers }: AccessConfig, prefix: string | undefined): Iterable<ConfigProblem> {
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
    if (subject.startsWith(`${prefix}.`) && !pattern.overlaps(SubjectPattern.parse(`${prefix}.*.*.*`))) {
      const message = `matches no call: subjects are ${prefix}.<kind>.<identity>.<method>, with %2E for a dot inside a part`;
      yield { key: 'subject', message };
    }
  } catch (thrown) {
    yield { key: 'subject', message: toError(thrown).message };
  }
}
