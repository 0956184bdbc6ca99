import type { ActorSystem } from '../../actor/actor-system.ts';
import type { ActivationFinder, Dialect, PeekResult } from '../../dialects/index.ts';
import type { PidCache } from '../calls/pid-cache.ts';
import { hasActor } from '../liveness/probe.ts';

export interface PeekDeps {
  readonly system: ActorSystem;
  readonly dialect: Dialect;
  readonly finder: ActivationFinder;
  readonly cache: PidCache;
}

/** See `Cluster.peek`. Asks the lookup. If the lookup cannot tell, checks the last known location. */
export async function peek(
  { system, dialect, finder, cache }: PeekDeps,
  identity: string,
  kind: string,
  signal: AbortSignal | undefined,
): Promise<PeekResult> {
  const found = await finder.peek(identity, kind);
  const cached = cache.get(identity, kind);
  if (found.status !== 'UNKNOWN' || cached === undefined) return found;
  // The code of the actor might log the question, or fail.
  if (dialect.envelope.passesTouchToActors) return { status: 'OK', pid: cached };
  // The actor may have stopped since it was called, and members do not tell clients about this.
  const isActive = await hasActor(cached, system, signal);
  if (isActive === undefined) return { status: 'UNKNOWN' };
  if (isActive) return { status: 'OK', pid: cached };
  cache.removePid(cached);
  return found;
}
