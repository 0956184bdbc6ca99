import { Counter, Registry } from 'prom-client';
import { type CallOrigin, type CallRow, CallTable, type Door, sumBy } from './call-table.ts';
import { CallTap } from './call-tap.ts';
import { readGauge } from './metrics.ts';
import { readHistogram } from './series-histogram.ts';
import type { Tracing } from './tracing.ts';

/** Sources are left out, because their calls have often passed one of these before. */
const REQUEST_DOORS: readonly Door[] = ['nats', 'http', 'stream', 'federation'];

/** The calls of a gateway: the tables of all its call paths, their metrics, and the tap. */
export class CallMetrics {
  readonly tap = new CallTap();
  /** Undefined without traces. */
  readonly tracing: Tracing | undefined;
  readonly lost: Counter<'kind' | 'code'>;
  readonly #registry: Registry;
  readonly #tables: CallTable[] = [];

  constructor(registry = new Registry(), tracing?: Tracing) {
    this.#registry = registry;
    this.tracing = tracing;
    readHistogram(
      registry,
      'protogate_request_duration_seconds',
      'Time from a request to its reply; _count is the number of requests.',
      () => this.#series(({ door, memberships, name }) => (door === 'source' ? undefined : [{ door, kind: name }, memberships])),
    );
    this.lost = new Counter({
      name: 'protogate_lost_messages_total',
      help: 'Failed NATS messages without an allowed reply subject.',
      labelNames: ['kind', 'code'],
      registers: [registry],
    });
    readGauge(registry, {
      name: 'protogate_requests_in_flight',
      help: 'Requests in flight.',
      labelNames: ['door'],
      read: () => REQUEST_DOORS.map((door) => [{ door }, this.#inFlightAt(door)]),
    });
  }

  /**
   * Returns the origin for the call paths of a source of kinds. Their calls do not count as requests. They have a histogram of their own, in
   * seconds, with the labels `membership`, `kind` and `code`. Call it once for each name.
   */
  newOrigin(name: string, help: string, spanAttributes: Labels = {}): CallOrigin {
    readHistogram(this.#registry, name, help, () =>
      this.#series((row) => (row.metric === name ? [{ membership: row.to, kind: row.name }] : undefined)),
    );
    return { door: 'source', metric: name, spanAttributes };
  }

  /** Creates the table of a call path. */
  newTable(origin: CallOrigin): CallTable {
    const table = new CallTable(origin);
    this.#tables.push(table);
    return table;
  }

  /** Number of requests in flight, from all sides. */
  get inFlight(): number {
    return REQUEST_DOORS.reduce((sum, door) => sum + this.#inFlightAt(door), 0);
  }

  /** The calls of each method by the side that they came from, for the dashboard. */
  get byMethod() {
    const sums = sumBy(this.#rows(), (row) => {
      const from = sideOf(row);
      return from === undefined ? undefined : { from, to: row.to, kind: row.kind ?? 'unknown', method: row.method };
    });
    return sums.map(([names, { totals }]) => ({ ...names, codes: totals.codes, durations: totals.durations }));
  }

  #inFlightAt(door: Door): number {
    return this.#tables.reduce((sum, { origin, inFlight }) => sum + (origin.door === door ? inFlight.count : 0), 0);
  }

  #rows(): readonly (CallOrigin & CallRow)[] {
    return this.#tables.flatMap(({ origin, rows }) => rows.map((row) => ({ ...origin, ...row })));
  }

  /** @param labelsOf returns the labels before and after the label `code` */
  #series(labelsOf: (row: CallOrigin & CallRow) => readonly [Labels, (Labels | undefined)?] | undefined) {
    return sumBy(this.#rows(), labelsOf).flatMap(([[before, after], { byCode }]) =>
      Array.from(byCode, ([code, series]) => [{ ...before, code, ...after }, series] as const),
    );
  }
}

type Labels = Readonly<Record<string, string>>;

/** How the dashboard and the tap name the callers: the door, or their membership. Undefined for requests that they do not show. */
export function sideOf({ door, memberships, isLookup }: CallOrigin): string | undefined {
  return door === 'source' || isLookup ? undefined : (memberships?.from ?? door);
}
