import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Cluster } from '../../member/cluster/index.ts';
import { type Dialect, isClusterDialect } from '../../member/dialects/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { findSharedArgument } from '../schemas/shared-argument.ts';
import type { KindDirectory } from './kind-directory.ts';

export interface PeerTypesDeps {
  readonly dialect: Dialect;
  /** `memberships[].wire.types` */
  readonly types: readonly string[];
  readonly schemas: Pick<LiveSchemas, 'current'>;
  /** See `KindSource.replyTypesIn`. */
  readonly replyTypes: () => Iterable<string>;
  readonly logger: Logger;
}

/** Maximum warnings in 10 s. Members choose which kinds they host. */
const MAX_WARNINGS = 10;

/** The message types that the members of a cluster can receive. Go members can crash if their program does not contain a type. */
export class PeerTypes {
  readonly #deps: PeerTypesDeps;

  constructor(deps: PeerTypesDeps) {
    this.#deps = deps;
  }

  /**
   * Whether the members that host or call a kind can receive a type. Always true if no schema describes the kind: then only the guard of the
   * cluster decides.
   * @param isHostedHere whether this gateway hosts the kind, so that the module of the kind decides
   */
  canReceive(typeName: string, kind: string, isHostedHere: boolean): boolean {
    const { dialect, types, schemas } = this.#deps;
    const { failsOnUnknownTypes, isUnreadable, knownTypes } = dialect.envelope;
    if (isUnreadable?.(typeName)) return false;
    if (!failsOnUnknownTypes || knownTypes.has(typeName) || types.includes(typeName) || isHostedHere) return true;
    const service = schemas.current.findService(kind);
    return service === undefined || schemas.current.typesLinkedWith(service.name).has(typeName);
  }

  /**
   * Declares the types to the guard of the cluster. A Go member that hosts a kind was compiled with the `.proto` file of the kind, so it has
   * all types of this file.
   */
  declare({ remote }: Cluster, { kinds }: KindDirectory): void {
    const { dialect, schemas } = this.#deps;
    for (const kind of kinds) {
      const service = schemas.current.findService(kind);
      if (service !== undefined) remote.guard.declareTypes(schemas.current.typesLinkedWith(service.name));
    }
    const replyTypes = this.#deps.replyTypes();
    // The ids of Kotlin nodes do not show which messages are replies.
    if (isClusterDialect(dialect)) remote.guard.declareReplyTypes(replyTypes);
    else remote.guard.declareTypes(replyTypes);
    for (const problem of this.methodProblems(kinds))
      limited(this.#deps.logger, 'peer types', problem, { maxLines: MAX_WARNINGS })?.error({}, problem);
  }

  /** Calls of Kotlin nodes contain no method. So their type must select one. */
  methodProblems(kinds: readonly string[]): readonly string[] {
    const { dialect, schemas } = this.#deps;
    if (isClusterDialect(dialect)) return [];
    return [...new Set(kinds)].flatMap((kind) => findSharedArgument(schemas.current.findService(kind))?.message ?? []);
  }
}
