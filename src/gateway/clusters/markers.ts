// Gateways tell each other about their kinds with markers: kinds without actors, whose names begin with `$`.
import type { ClusterKind } from '../../member/cluster/index.ts';

const OFFER = '$offer.';
const PROGRAM = '$program.';

/**
 * Tells where an offered kind is hosted: `$offer.<kind>@<home cluster>`. Without it, other gateways could not distinguish this gateway from
 * a member that hosts the kind.
 */
export function offerMarker(kind: string, homeCluster: string): ClusterKind {
  return marker(`${OFFER}${kind}@${homeCluster}`);
}

/** The cluster to which a member forwards calls of `kind`. Undefined if the member hosts the kind. @param kinds all kinds of the member */
export function homeClusterOf(kind: string, kinds: readonly string[]): string | undefined {
  const prefix = `${OFFER}${kind}@`;
  return kinds.find((other) => other.startsWith(prefix))?.slice(prefix.length);
}

/**
 * Tells that the actors of a kind are a program: `$program.<kind>`. Gateways then send the deadline with each call, and pass error codes on
 * to their callers.
 */
export function programMarker(kind: string): ClusterKind {
  return marker(`${PROGRAM}${kind}`);
}

/** The kind that a `programMarker` describes. Undefined for other kinds. */
export function markedProgram(kind: string): string | undefined {
  return kind.startsWith(PROGRAM) ? kind.slice(PROGRAM.length) : undefined;
}

function marker(names: string): ClusterKind {
  return { names, create: () => ({ receive() {} }) };
}
