import { detached } from '../../common/excerpt.ts';
import { makeRoom } from '../../common/make-room.ts';
import type { ClusterClient, KindMethod } from '../api/cluster-client.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import { escapeToken } from '../nats/subject.ts';
import { CallCounts, type OutcomeCode } from '../telemetry/call-counts.ts';
import type { EndpointStats } from './service.ts';

/** Counts the requests of one endpoint of the micro service. */
export class EndpointCounters {
  #requests = 0;
  #errors = 0;
  #lastError = '';
  #lastErrorAt = 0;
  #lastCode: OutcomeCode = 'OK';
  #processingMs = 0;
  readonly #calls = new CallCounts();

  /** @param error the error text sent to the caller, which begins with the code; undefined after a successful call */
  add(processingMs: number, code: OutcomeCode, error: string | undefined): void {
    this.#requests++;
    this.#processingMs += processingMs;
    this.#calls.add(code, processingMs);
    if (error === undefined) return;
    this.#errors++;
    this.#lastErrorAt = Date.now();
    this.#lastCode = code;
    if (error !== this.#lastError) this.#lastError = detached(error);
  }

  get stats(): Pick<EndpointStats, 'requests' | 'errors' | 'lastError' | 'processingMs'> {
    return { requests: this.#requests, errors: this.#errors, lastError: this.#lastError, processingMs: this.#processingMs };
  }

  /** The same requests by result and duration, for the dashboard. */
  get results() {
    const code = this.#lastCode;
    const lastError = { at: this.#lastErrorAt, code, message: this.#lastError.slice(code.length + 2) };
    return { ...this.#calls, ...(this.#errors > 0 && { lastError }) };
  }
}

/** Statistics of a kind without requests. */
const NONE = new EndpointCounters().stats;

/** One endpoint of the micro service for each kind that a member hosts. */
export class KindEndpoints {
  readonly #clusters: Pick<ClusterClient, 'kinds'>;
  readonly #counters = new Map<string, EndpointCounters>();

  constructor(clusters: Pick<ClusterClient, 'kinds'>) {
    this.#clusters = clusters;
  }

  stats(prefix: string, queue: string): readonly EndpointStats[] {
    const kinds = new Map<string, { readonly methods: readonly KindMethod[]; readonly memberships: string[] }>();
    for (const { kind, methods, membership } of this.#clusters.kinds()) {
      const known = kinds.get(kind);
      if (known === undefined) kinds.set(kind, { methods, memberships: [membership] });
      else known.memberships.push(membership);
    }
    return Array.from(kinds, ([kind, { methods, memberships }]) => ({
      name: endpointName(kind),
      subject: `${prefix}.${escapeToken(kind)}.*.*`,
      queue,
      metadata: {
        kind,
        memberships: list(memberships),
        methods: list(methods.map(({ name }) => name)),
      },
      ...(this.#counters.get(kind)?.stats ?? NONE),
    }));
  }

  /** @param kind full name of a kind that a member hosts */
  countersOf(kind: string): EndpointCounters {
    let counters = this.#counters.get(kind);
    if (counters === undefined) {
      counters = new EndpointCounters();
      makeRoom(this.#counters, MAX_KINDS);
      this.#counters.set(kind, counters);
    }
    return counters;
  }
}

/** Metadata values must be strings. */
function list(names: readonly string[]): string {
  return names.join(', ');
}

/** Replaces the characters that ADR-32 does not allow in a name. */
export function endpointName(text: string): string {
  return text.replaceAll(/[^\w-]/g, '_');
}
