import { toError } from '../../common/errors.ts';
import { nearest } from '../../common/nearest.ts';
import { shortNameOf } from './schema-source.ts';
import type { Schemas } from './schemas.ts';

/** Tells why the schemas do not define the methods of a kind. Undefined if they do. @param remedy what to do if no schema defines them */
export function findKindProblem(kind: string, schemas: Schemas, remedy = 'add its .proto file to schemas'): string | undefined {
  try {
    if (schemas.serviceFor(kind) !== undefined || schemas.hosted === undefined) return undefined;
  } catch (thrown) {
    return toError(thrown).message;
  }
  const services = schemas.services.map(({ name }) => name);
  return `no schema defines the kind ${kind}: ${remedy}${didYouMean(kind, services)}`;
}

/** The end of an error message about an unknown kind or method: `; did you mean Order?`. Empty if no known name is similar. */
export function didYouMean(name: string, known: readonly string[]): string {
  const names = known.flatMap((other) => [shortNameOf(other), other]);
  const similar = known.find((other) => shortNameOf(other) === shortNameOf(name)) ?? nearest(name, names);
  return similar === undefined ? '' : `; did you mean ${similar}?`;
}
