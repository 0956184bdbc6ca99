import { toError } from '../../common/errors.ts';
import { didYouMean, nearest } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { shortNameOf } from './schema-source.ts';
import type { Schemas } from './schemas.ts';

/** Tells why the schemas do not define the methods of a kind. Undefined if they do. @param remedy what to do if no schema defines them */
export function findKindProblem(kind: string, schemas: Schemas, remedy = 'add its .proto file to schemas'): Problem | undefined {
  try {
    if (schemas.serviceFor(kind) !== undefined || schemas.hosted === undefined) return undefined;
  } catch (thrown) {
    return { message: toError(thrown).message, remedy: 'write the full name' };
  }
  const services = schemas.services.map(({ name }) => name);
  return withRemedy(`no schema defines the kind ${kind}`, remedy + didYouMean(nearestKind(kind, services)));
}

/** Like `nearest`, but also compares the names without their packages. */
export function nearestKind(name: string, known: readonly string[]): string | undefined {
  const names = known.flatMap((other) => [shortNameOf(other), other]);
  return known.find((other) => shortNameOf(other) === shortNameOf(name)) ?? nearest(name, names);
}
