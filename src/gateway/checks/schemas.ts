import { toError } from '../../common/errors.ts';
import { ConfigError, type ConfigProblem, type GatewayConfig } from '../config/index.ts';
import { inEach } from '../config/problem.ts';
import { findServiceProblem } from '../schemas/kind-problem.ts';
import type { LiveSchemasOptions } from '../schemas/live-schemas.ts';
import { Schemas } from '../schemas/schemas.ts';
import { findAccessSchemaProblems } from './access.ts';
import { findFederationSchemaProblems } from './federation.ts';
import { findProgramSchemaProblems } from './programs.ts';
import { findSchemaProblems } from './route-schemas.ts';
import { findStreamSchemaProblems } from './streams.ts';

/** The parts of the configuration that depend on schemas. */
type SchemaUsers = Pick<GatewayConfig, 'routes' | 'streams' | 'federation' | 'access' | 'memberships'> &
  Partial<Pick<GatewayConfig, 'fieldNames' | 'programs'>>;

/**
 * Loads the schemas of a configuration and compares the routes with them. Blocking.
 * @param hosted the services of the kinds that this gateway hosts; by default unknown if the configuration has `host`
 * @throws ConfigError (CONFIG_INVALID)
 */
export function loadSchemas(
  config: SchemaUsers & Pick<GatewayConfig, 'schemas' | 'schemaImports' | 'nats' | 'host'>,
  hosted: Schemas['hosted'] = config.host === undefined ? [] : undefined,
): Schemas {
  const schemas = readSchemas(config).withHosted(hosted, config);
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
export function findSchemaConflicts(config: SchemaUsers, schemas: Schemas): ConfigProblem[] {
  const ignoreCase = config.fieldNames === 'ignoreCase';
  return [
    ...inEach('memberships', config.memberships, ({ kinds = [] }) =>
      inEach('kinds', kinds, ({ service }) => {
        const problem = service ? findServiceProblem(service, schemas) : undefined;
        return problem === undefined ? [] : [{ key: 'service', ...problem }];
      }),
    ),
    ...inEach('routes', config.routes, (route) => findSchemaProblems(route, schemas, ignoreCase)),
    ...findStreamSchemaProblems(config, schemas, ignoreCase),
    ...findFederationSchemaProblems(config, schemas),
    ...findProgramSchemaProblems(config, schemas),
    ...findAccessSchemaProblems(config, schemas),
  ];
}

function readSchemas({ schemas, schemaImports }: Pick<GatewayConfig, 'schemas' | 'schemaImports'>): Schemas {
  try {
    return Schemas.load(schemas, undefined, schemaImports);
  } catch (error) {
    throw new ConfigError([{ key: 'schemas', message: toError(error).message }], { cause: error });
  }
}
