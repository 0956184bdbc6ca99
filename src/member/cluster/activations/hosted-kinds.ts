import { ProtogateError } from '../../../common/errors.ts';
import type { Dialect } from '../../dialects/index.ts';
import { deduplicating } from './deduplication.ts';
import { type ClusterKind, kindName } from './kind.ts';

export interface HostedKindsOptions {
  /** Name of the cluster. */
  readonly cluster: string;
  readonly dialect: Dialect;
  readonly kinds: readonly ClusterKind[];
  /** See `PubSub`. Undefined if the dialect has no topics. */
  readonly pubSub: { readonly topics: ClusterKind; subscribing(kind: ClusterKind): ClusterKind } | undefined;
  readonly isMember: (address: string) => boolean;
}

/**
 * The kinds that a member hosts, by the name that it advertises. One of them is for topics.
 * @throws CONFIG_INVALID if two kinds have the same name
 */
export function hostedKinds({ cluster, dialect, kinds, pubSub, isMember }: HostedKindsOptions): ReadonlyMap<string, ClusterKind> {
  const hosted = kinds.map((kind) => deduplicating(kind, isMember));
  const byName = new Map<string, ClusterKind>();
  for (const kind of pubSub === undefined ? hosted : [...hosted.map((each) => pubSub.subscribing(each)), pubSub.topics]) {
    const name = kindName(kind, dialect.name);
    if (byName.has(name)) throw new ProtogateError('CONFIG_INVALID', `${cluster}: two hosted kinds have the name ${name}; rename one`);
    byName.set(name, kind);
  }
  return byName;
}
