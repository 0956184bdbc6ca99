import { detached } from '../../common/excerpt.ts';
import { InFlight } from '../../common/in-flight.ts';
import { BARE_METHOD } from '../api/cluster-client.ts';
import type { Resolved } from '../api/clusters.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import { CallCounts } from './call-counts.ts';

/** Where calls come from: the value of the label `door`. `federation`: a member of another cluster. `source`: see `CallMetrics.newOrigin`. */
export type Door = 'nats' | 'http' | 'stream' | 'federation' | 'source';

/** What all calls of one table have in common. */
export interface CallOrigin {
  readonly door: Door;
  /** For `federation`: the names of the memberships of the callers and of the actors. */
  readonly memberships?: { readonly from: string; readonly to: string };
  /** For `source`: the name of the metric, and further attributes of the spans. */
  readonly metric?: string;
  readonly spanAttributes?: Readonly<Record<string, string>>;
  /** True if the requests only find an actor, and do not call it. */
  readonly isLookup?: boolean;
}

/** The calls of one method. */
export interface CallRow {
  /** The name of the kind that the callers have used, or `unknown`. */
  readonly name: string;
  /** Name of the membership that got the calls. Empty if there is none, or more than one. */
  readonly to: string;
  /** Full name. Undefined if no member hosts the kind. Empty for topics, and for actors that are not virtual. */
  readonly kind: string | undefined;
  /** `-` for bare messages, `unknown` if no schema defines the method. Empty without a kind. */
  readonly method: string;
  readonly counts: CallCounts;
}

const UNKNOWN = 'unknown';
/** Further calls are counted only by the name of their kind. Rows are never removed, because the counters of Prometheus must not decrease. */
const MAX_ROWS = 10_000;

/**
 * The calls of one `CallPath`. Only `ObservedCall` adds to it. The metrics, the dashboard and the statistics of the NATS service are sums of
 * its rows.
 */
export class CallTable {
  readonly origin: CallOrigin;
  readonly inFlight = new InFlight();
  readonly rows: CallRow[] = [];
  readonly #byName = new Map<string, CallRow[]>();

  constructor(origin: CallOrigin) {
    this.origin = origin;
  }

  /**
   * Callers can make up any number of names. So a name gets its own rows only if it is known, or was known before.
   * @param called the names of the kind and the method that the caller has used
   */
  rowOf(called: { readonly kind: string | undefined; readonly method: string | undefined }, resolved: Resolved | undefined): CallRow {
    const hasRows = called.kind !== undefined && (this.#byName.has(called.kind) || (resolved?.isKnown && this.#byName.size < MAX_KINDS));
    const name = hasRows ? called.kind : UNKNOWN;
    const to = resolved?.membership ?? '';
    const kind = called.kind === undefined ? '' : resolved?.kind;
    const method = kind ? (resolved?.method?.name ?? labelOf(called.method)) : '';
    return this.#find(name, to, kind, method) ?? this.#add(name, to, kind, method);
  }

  #find(name: string, to: string, kind: string | undefined, method: string): CallRow | undefined {
    for (const row of this.#byName.get(name) ?? []) if (row.method === method && row.kind === kind && row.to === to) return row;
    return undefined;
  }

  #add(called: string, to: string, kind: string | undefined, method: string): CallRow {
    if (this.rows.length >= MAX_ROWS && kind) return this.#find(called, '', undefined, '') ?? this.#add(called, '', undefined, '');
    const name = detached(called);
    const row = { name, to, kind: kind && detached(kind), method, counts: new CallCounts() };
    this.rows.push(row);
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), row]);
    return row;
  }
}

/** For a method that no schema defines. */
function labelOf(method: string | undefined): string {
  if (method === undefined) return '';
  return method === BARE_METHOD ? BARE_METHOD : UNKNOWN;
}

/** Adds up the rows that have the same labels. @param labelsOf returns undefined to leave a row out */
export function sumBy<Row extends { readonly counts: CallCounts }, Labels>(
  rows: readonly Row[],
  labelsOf: (row: Row) => Labels | undefined,
): (readonly [Labels, CallCounts])[] {
  const groups = new Map<string, { readonly labels: Labels; readonly rows: Row[] }>();
  for (const row of rows) {
    const labels = labelsOf(row);
    if (labels === undefined) continue;
    const key = JSON.stringify(labels);
    const group = groups.get(key) ?? { labels, rows: [] };
    groups.set(key, group);
    group.rows.push(row);
  }
  return Array.from(groups.values(), (group) => [group.labels, CallCounts.sum(group.rows)]);
}
