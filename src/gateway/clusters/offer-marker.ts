import type { ClusterKind } from '../../member/cluster/index.ts';

const PREFIX = '$offer.';

/**
 * A kind that tells other gateways where an offered kind is hosted: `$offer.<kind>@<home cluster>`. Without it, they could not distinguish
 * this gateway from a member that hosts the kind.
 */
export function offerMarker(kind: string, homeCluster: string): ClusterKind {
  return { names: `${PREFIX}${kind}@${homeCluster}`, create: () => ({ receive() {} }) };
}

/** The cluster to which a member forwards calls of `kind`. Undefined if the member hosts the kind. @param kinds all kinds of the member */
export function homeClusterOf(kind: string, kinds: readonly string[]): string | undefined {
  const prefix = `${PREFIX}${kind}@`;
  return kinds.find((other) => other.startsWith(prefix))?.slice(prefix.length);
}
