import { ClusterTopology } from '../members/topology.ts';
import { type ClusterInit, type ClusterKind, kindName } from './kind.ts';

/** Interval of the checks, in ms. An activation can end at any time, for example when its store fails. */
const CHECK_INTERVAL_MS = 5000;

/**
 * Activates the identities in `ClusterKind.alwaysActive`, now and whenever they are not active. All members that host a kind do this. While
 * nothing changes, the activations are in the cache, and a check sends nothing.
 * @returns a function that ends the checks
 */
export function keepActive(cluster: ClusterInit['cluster'], kinds: readonly ClusterKind[]): () => void {
  const activations = kinds.flatMap((kind) => {
    const name = kindName(kind, cluster.dialect.name);
    return (kind.alwaysActive ?? []).map((identity) => ({ identity, name }));
  });
  if (activations.length === 0) return () => {};
  const check = () => {
    if (cluster.joined) for (const { identity, name } of activations) void cluster.get(identity, name);
  };
  check();
  const timer = setInterval(check, CHECK_INTERVAL_MS).unref();
  const unsubscribe = cluster.system.eventStream.subscribe(ClusterTopology, check);
  return () => {
    clearInterval(timer);
    unsubscribe();
  };
}
