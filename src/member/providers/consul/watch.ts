import { backoffMs } from '../../../common/backoff.ts';
import { toError } from '../../../common/errors.ts';
import { pause } from '../../../common/waiting.ts';
import type { ConsulAgent } from './agent.ts';
import type { HealthEntry } from './entries.ts';

export interface WatchHandlers {
  onResponse(entries: readonly HealthEntry[]): void;
  /** Called when a query failed or, without `error`, when the index decreased. The next responses are unreliable. */
  onUnreliable(error?: Error): void;
}

/** Minimum average time between two queries, in ms. A service that changes constantly must not keep us busy. */
const MIN_INTERVAL_MS = 100;
/**
 * Number of queries without a pause. A join causes two changes, and a member that sees them late sends requests to the former owner of an
 * identity.
 */
const BURST = 5;
/** Pause between queries if the responses have no index, in ms. Without an index, queries do not block. */
const UNINDEXED_INTERVAL_MS = 1000;

/**
 * Watches a service with blocking queries until `signal` aborts. Never rejects. Follows Consul's rules for the index, cluster.md §1.7 step
 * 5.
 */
export async function watchService(
  agent: ConsulAgent,
  query: { readonly service: string; readonly waitMs: number; readonly signal: AbortSignal; readonly random: () => number },
  handlers: WatchHandlers,
): Promise<void> {
  const { service, waitMs, signal, random } = query;
  let index = 0n;
  let failures = 0;
  let earliest = 0;
  while (!signal.aborted) {
    earliest = Math.max(earliest, performance.now() - BURST * MIN_INTERVAL_MS) + MIN_INTERVAL_MS;
    let next = earliest;
    try {
      const response = await agent.health(service, { index, waitMs, signal });
      failures = 0;
      // The index decreased, so it no longer belongs to the current state. Query again without waiting for a change, and ignore this
      // response.
      if (response.index < index) {
        index = 0n;
        handlers.onUnreliable();
      } else {
        index = response.index;
        if (index === 0n) next = performance.now() + UNINDEXED_INTERVAL_MS;
        handlers.onResponse(response.entries);
      }
    } catch (error) {
      if (signal.aborted) return;
      // The next response may come from a restarted agent with a new index.
      index = 0n;
      handlers.onUnreliable(toError(error));
      next = performance.now() + backoffMs(failures++, { random });
    }
    await pause(Math.max(0, next - performance.now()), signal);
  }
}
