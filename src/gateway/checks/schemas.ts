import { toError } from '../../common/errors.ts';
import { dialects, isClusterDialect } from '../../member/dialects/index.ts';
import { ConfigError, type ConfigProblem, type GatewayConfig } from '../config/index.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import type { LiveSchemasOptions } from '../schemas/live-schemas.ts';
import { Schemas } from '../schemas/schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import { findUnknownMethods } from './access.ts';
import { findProgramSchemaProblems } from './programs.ts';
import { findSchemaProblems } from './route-schemas.ts';

/** The parts of the configuration that depend on schemas. */
export type SchemaUsers = Pick<GatewayConfig, 'routes' | 'streams' | 'federation' | 'access' | 'memberships'> &
  Partial<Pick<GatewayConfig, 'fieldNames' | 'programs'>>;

/**
 * Loads the schemas of a configuration and compares the routes with them. Blocking.
 * @param hosted the services of the kinds that this gateway hosts; by default unknown if the configuration has `host`
 * @throws ConfigError (CONFIG_INVALID)
 */
export function loadSchemas(
  config: SchemaUsers & Pick<GatewayConfig, 'schemas' | 'nats' | 'host'>,
  hosted: Schemas['hosted'] = config.host === undefined ? [] : undefined,
): Schemas {
  const schemas = readSchemas(config.schemas).withHosted(hosted);
  // With a bucket, the routes are compared later: the bucket has not been read yet and may contain the missing types.
  const problems = config.nats?.schemaBucket === undefined ? findSchemaConflicts(config, schemas) : [];
  if (problems.length === 0) return schemas;
  throw new ConfigError(problems);
}

/** The options with which `LiveSchemas` compares all schemas with a configuration. The parameters are those of `loadSchemas`. */
export function checkedAgainst(...[config, hosted]: Parameters<typeof loadSchemas>): Omit<LiveSchemasOptions, 'logger'> {
  return { config, load: () => loadSchemas(config, hosted), findConflicts: (schemas) => findSchemaConflicts(config, schemas) };
}

/**
 * Finds kinds, methods and types that a route uses but the schemas do not define. Also checks the routes of streams, kinds that
 * cannot be offered to other clusters without a schema, the kinds of programs, and the methods of access rules.
 */
export function findSchemaConflicts(
  { routes, streams, federation, access, memberships, fieldNames, programs = [] }: SchemaUsers,
  schemas: Schemas,
): ConfigProblem[] {
  const ignoreCase = fieldNames === 'ignoreCase';
  const inRoutes = findSchemaProblems(routes, schemas, ignoreCase).map(({ index, key, message }) => ({
    key: `routes[${index}].${key}`,
    message,
  }));
  const streamRoutes = streams.map(({ route }) => route);
  const inStreams = findSchemaProblems(streamRoutes, schemas, ignoreCase).map(({ index, key, message }) => ({
    key: `streams[${index}].route.${key}`,
    message,
  }));
  const dialectOf = (membership: string) => dialects[memberships.find(({ name }) => name === membership)!.dialect];
  const inFederation = federation.flatMap(({ kind, from, to }, index) => {
    const [home, callers] = [dialectOf(from), to.map(dialectOf)];
    const hasKotlin = [home, ...callers].some((dialect) => !isClusterDialect(dialect));
    // Go members do not send the type of the argument.
    const needsSchema = hasKotlin || (home.grain.needsTypeName && callers.some((dialect) => dialect !== home));
    const message =
      (needsSchema ? findKindProblem(kind, schemas) : undefined) ?? (hasKotlin ? findSharedArgument(schemas.findService(kind)) : undefined);
    return message === undefined ? [] : [{ key: `federation[${index}].kind`, message }];
  });
  const inAccess = findUnknownMethods(access, schemas).map(({ index, key, message }) => ({ key: `access[${index}].${key}`, message }));
  return [
    ...inRoutes,
    ...inStreams,
    ...inFederation,
    ...findProgramSchemaProblems({ programs, memberships, federation }, schemas),
    ...inAccess,
  ];
}

function readSchemas(folders: readonly string[]): Schemas {
  try {
    return Schemas.load(folders);
  } catch (error) {
    throw new ConfigError([{ key: 'schemas', message: toError(error).message }], { cause: error });
  }
}
