import { BARE_METHOD } from '../api/cluster-client.ts';
import type { ConfigProblem } from '../config/problem.ts';
import type { RouteConfig } from '../config/schema.ts';
import { Template } from '../routes/template.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import type { Schemas } from '../schemas/schemas.ts';
import { findBodyProblem } from './route-bodies.ts';

/**
 * Finds kinds, methods, types and fields that a route uses but the schemas do not define. Ignores names that depend on the message.
 *
 * The keys are relative to the route.
 *
 * @param ignoreCase accept names in `body` that differ in upper and lower case
 */
export function* findSchemaProblems(
  { kind, method, type, body, membership }: RouteConfig,
  schemas: Schemas,
  ignoreCase: boolean,
): Iterable<ConfigProblem> {
  if (type !== undefined) {
    if (schemas.message(type) !== undefined) yield* bodyProblems(body, type, schemas, ignoreCase);
    else if (schemas.hosted !== undefined) yield { key: 'type', message: `no schema defines the message type ${type}` };
  }
  const name = constantOf(kind);
  const rpc = constantOf(method);
  if (name === undefined || rpc === undefined || rpc === BARE_METHOD) return;
  const service = schemas.serviceOf(name, membership);
  const problem = findKindProblem(name, membership, schemas, 'set type instead of method');
  if (problem !== undefined) yield { key: 'kind', ...problem };
  else if (service !== undefined) {
    const found = service.methods.find((known) => known.name === rpc);
    if (found !== undefined) yield* bodyProblems(body, found.input, schemas, ignoreCase);
    else {
      const names = service.methods.map((known) => known.name).join(', ');
      yield { key: 'method', message: `${service.name} has no method ${rpc}; known methods: ${names}` };
    }
  }
}

function* bodyProblems(body: unknown, typeName: string, schemas: Schemas, ignoreCase: boolean): Iterable<ConfigProblem> {
  const type = schemas.message(typeName);
  const message = body === undefined || type === undefined ? undefined : findBodyProblem(body, type, schemas.registry, ignoreCase);
  if (message !== undefined) yield { key: 'body', message };
}

/** Undefined if the text depends on the message. */
export function constantOf(text: string | undefined): string | undefined {
  return text === undefined ? undefined : Template.parse(text).constant;
}
