import { toError } from '../../common/errors.ts';
import type { AccessConfig } from '../config/schema.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { didYouMean } from '../schemas/kind-problem.ts';
import type { Schemas } from '../schemas/schemas.ts';

/** A key of an access rule that has no effect. */
export interface AccessProblem {
  /** Index of the rule. */
  readonly index: number;
  readonly key: keyof AccessConfig;
  readonly message: string;
}

/** @param prefix `nats.prefix`; undefined without the NATS API */
export function findAccessProblems(rules: readonly AccessConfig[], prefix: string | undefined): AccessProblem[] {
  return rules.flatMap((rule, index) => [...problemsOf(rule, prefix)].map((problem) => ({ index, ...problem })));
}

/** Finds methods that no kind of the rule has. Ignores rules with a kind that the schemas do not define. */
export function findUnknownMethods(rules: readonly AccessConfig[], schemas: Schemas): AccessProblem[] {
  return rules.flatMap(({ kinds = [], allow = [] }, index) => {
    const services = kinds.flatMap((kind) => schemas.findService(kind) ?? []);
    if (kinds.length === 0 || services.length < kinds.length) return [];
    const methods = services.flatMap((service) => service.methods.map(({ name }) => name));
    const unknown = allow.filter((name) => name !== '-' && !methods.includes(name));
    return unknown.map((name) => {
      const remedy = didYouMean(name, methods) || `; known methods: ${methods.join(', ')}`;
      return { index, key: 'allow', message: `${name} is not a method of ${kinds.join(' or ')}${remedy}` };
    });
  });
}

function* problemsOf({ door, subject, token, headers }: AccessConfig, prefix: string | undefined): Iterable<Omit<AccessProblem, 'index'>> {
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
