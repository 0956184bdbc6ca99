import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import type { Cluster } from '../../member/cluster/index.ts';
import { type Dialect, isClusterDialect } from '../../member/dialects/index.ts';
import type { MembershipConfig } from '../config/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import type { KindDirectory } from './kind-directory.ts';

export interface PeerTypesDeps {
  readonly config: Pick<MembershipConfig, 'name' | 'wire'>;
  readonly dialect: Dialect;
  readonly schemas: Pick<LiveSchemas, 'current'>;
  readonly logger: Logger;
}

/** Maximum warnings in 10 s. Members choose which kinds they host. */
const MAX_WARNINGS = 10;

/**
 * The message types that the members of a cluster can receive. Go members can crash if their program does not contain a type. A program that
 * contains a service or a type of a `.proto` file contains all types of this file and of its imports.
 */
export class PeerTypes {
  readonly #deps: PeerTypesDeps;

  constructor(deps: PeerTypesDeps) {
    this.#deps = deps;
  }

  /** Tells why the members that host a kind cannot receive a type. Undefined if they can. */
  problemForHosts(typeName: string, kind: string, directory: KindDirectory): Problem | undefined {
    const service = this.serviceOf(kind);
    // A kind without generated code has the types of the other kinds of its members.
    const known = () => (service === undefined ? directory.kindsBeside(kind).map((other) => this.serviceOf(other)) : [service]);
    return this.#problem(typeName, `the members that host ${kind}`, known);
  }

  /**
   * Tells why a member that has called a kind of another cluster cannot receive a type. Undefined if it can.
   * @param known the service of the kind, and the type that the member has sent
   */
  problemForCaller(typeName: string, kind: string, known: readonly (string | undefined)[]): Problem | undefined {
    return this.#problem(typeName, `the callers of ${kind}`, () => known);
  }

  /** Declares the types to the guard of the cluster. */
  declare({ remote }: Cluster, { kinds }: KindDirectory): void {
    const { schemas, logger } = this.#deps;
    for (const name of [...kinds.flatMap((kind) => this.serviceOf(kind) ?? []), ...this.#listedFiles])
      remote.guard.declareTypes(schemas.current.typesLinkedWith(name));
    for (const problem of this.methodProblems(kinds))
      limited(logger, 'peer types', problem, { maxLines: MAX_WARNINGS })?.error({}, problem);
  }

  /** Calls of Kotlin nodes contain no method. So their type must select one. */
  methodProblems(kinds: readonly string[]): readonly string[] {
    const { dialect, schemas, config } = this.#deps;
    if (isClusterDialect(dialect)) return [];
    return [...new Set(kinds)].flatMap((kind) => findSharedArgument(schemas.current.serviceOf(kind, config.name))?.message ?? []);
  }

  /** The types of `wire.types` that allow their whole files. Kotlin programs register each file themselves. */
  get #listedFiles(): readonly string[] {
    return isClusterDialect(this.#deps.dialect) ? this.#deps.config.wire.types : [];
  }

  /** The service that the hosts of a kind contain. */
  serviceOf(kind: string): string | undefined {
    const { schemas, config } = this.#deps;
    return schemas.current.kinds.isOnlySimilar(kind, config.name) ? undefined : schemas.current.serviceOf(kind, config.name)?.name;
  }

  /** @param known services and types that the programs contain */
  #problem(typeName: string, who: string, known: () => readonly (string | undefined)[]): Problem | undefined {
    const { dialect, config, schemas } = this.#deps;
    const { failsOnUnknownTypes, isUnreadable, knownTypes } = dialect.envelope;
    if (isUnreadable?.(typeName)) return withRemedy(`Kotlin nodes cannot read ${typeName}`, 'use a type of your own');
    if (!failsOnUnknownTypes || knownTypes.has(typeName) || config.wire.types.includes(typeName)) return undefined;
    const has = (name: string | undefined) => name !== undefined && schemas.current.typesLinkedWith(name).has(typeName);
    if (known().some(has) || this.#listedFiles.some(has)) return undefined;
    const line = `wire: { types: [${[...config.wire.types, typeName].join(', ')}] }`;
    const addFile = schemas.current.message(typeName) === undefined ? 'add the .proto file of the kind to schemas; otherwise, ' : '';
    return withRemedy(
      `${who} are not known to have the type ${typeName}, and an unknown type can end their process`,
      `${addFile}if their program contains it, add \`${line}\` to the membership ${config.name}`,
    );
  }
}
