import { didYouMean, nearest } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { addKind, ambiguousService } from './kind-services.ts';
import { shortNameOf } from './schema-source.ts';
import type { Schemas } from './schemas.ts';

/**
 * Tells why the schemas do not define the methods of a kind. Undefined if they do.
 * @param membership undefined if each can host the kind
 * @param ifPlain what to do if the kind has no generated code. Without it, a kind with `service: false` has no problem
 */
export function findKindProblem(kind: string, membership: string | undefined, schemas: Schemas, ifPlain?: string): Problem | undefined {
  const found = schemas.kinds.of(kind, membership);
  if (found.length > 1) return ambiguousService(kind, found, membership);
  if (found.length === 1 || schemas.hosted === undefined) return undefined;
  if (schemas.kinds.isPlain(kind, membership)) return ifPlain === undefined ? undefined : withRemedy(`${kind} has no methods`, ifPlain);
  const services = schemas.services.map(({ name }) => name);
  const ways = [
    'add the .proto file of its service to schemas',
    ...(services.length > 0 ? [`if its service has another name, ${addKind(kind, 'NAME', membership)}`] : []),
    `if it has no generated code, ${ifPlain ?? addKind(kind, false, membership)}`,
  ];
  return withRemedy(`no schema defines the kind ${kind}`, ways.join('; ') + didYouMean(nearestKind(kind, services)));
}

/** Like `findKindProblem`, for a name that must be that of a service. */
export function findServiceProblem(name: string, schemas: Schemas): Problem | undefined {
  const found = schemas.kinds
    .named(name)
    .slice(0, 5)
    .map((service) => service.name);
  if (found.length > 1) return withRemedy(`${name} can mean the service ${found.join(' or ')}`, 'write the full name');
  if (found.length === 1 || schemas.hosted === undefined) return undefined;
  const services = schemas.services.map((service) => service.name);
  return withRemedy(`no schema defines the service ${name}`, `add its .proto file to schemas${didYouMean(nearestKind(name, services))}`);
}

/** Like `nearest`, but also compares the names without their packages. */
export function nearestKind(name: string, known: readonly string[]): string | undefined {
  const names = known.flatMap((other) => [shortNameOf(other), other]);
  return known.find((other) => shortNameOf(other) === shortNameOf(name)) ?? nearest(name, names);
}
