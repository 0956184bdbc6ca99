import type { ClusterKind } from '../../member/cluster/index.ts';

const PREFIX = '$program.';

/**
 * A kind that tells all gateways that the actors of another kind are a program: `$program.<kind>`. Gateways then send the deadline with each
 * call, and pass error codes on to their callers.
 */
export function programMarker(kind: string): ClusterKind {
  return { names: `${PREFIX}${kind}`, create: () => ({ receive() {} }) };
}

/** The kind that a marker describes. Undefined for other kinds. */
export function markedProgram(marker: string): string | undefined {
  return marker.startsWith(PREFIX) ? marker.slice(PREFIX.length) : undefined;
}
