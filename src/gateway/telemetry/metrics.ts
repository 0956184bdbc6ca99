import { Counter, collectDefaultMetrics, Gauge, Registry, register } from 'prom-client';
import { type ByName, byName } from '../../common/by-name.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';
import { DURATION_BOUNDS_MS, type OutcomeCode } from './call-counts.ts';
import type { CallDetails, CallTable } from './call-table.ts';
import { CallTap } from './call-tap.ts';
import { type Series, SeriesHistogram } from './series-histogram.ts';
import type { Tracing } from './tracing.ts';

/** Where a request came from: the value of the label `door`. `federation`: a member of another cluster. */
export type Door = 'nats' | 'http' | 'stream' | 'federation';

/** Counts and measures the requests of all APIs of a gateway. For calls, use `ObservedCall`. */
export class ApiMetrics {
  readonly tap = new CallTap();
  /** Undefined without traces. */
  readonly tracing: Tracing | undefined;
  readonly #duration: SeriesHistogram;
  readonly #lost: Counter;
  /** Series by API, by the label for the kind, by the memberships of the caller and of the actor, and by code. */
  readonly #series: Readonly<Record<Door, Map<string, ByName<ByName<ByName<Series>>>>>> = {
    nats: new Map(),
    http: new Map(),
    stream: new Map(),
    federation: new Map(),
  };
  readonly #inFlight = { nats: 0, http: 0, stream: 0, federation: 0 };
  readonly #isKnownKind: (kind: string) => boolean;
  readonly #calls: CallTable | undefined;

  /**
   * @param isKnownKind returns false for unknown kinds. They share one label value, because callers could otherwise create any number of
   * time series
   * @param calls counts the same requests by method
   */
  constructor(registry = new Registry(), isKnownKind: (kind: string) => boolean = () => false, calls?: CallTable, tracing?: Tracing) {
    this.tracing = tracing;
    this.#isKnownKind = isKnownKind;
    this.#calls = calls;
    this.#duration = new SeriesHistogram(registry, {
      name: 'protogate_request_duration_seconds',
      help: 'Time from a request to its reply; _count is the number of requests.',
      buckets: DURATION_BOUNDS_MS.map((ms) => ms / 1000),
    });
    this.#lost = new Counter({
      name: 'protogate_lost_messages_total',
      help: 'Failed NATS messages without an allowed reply subject.',
      labelNames: ['kind', 'code'],
      registers: [registry],
    });
    readGauge(registry, {
      name: 'protogate_requests_in_flight',
      help: 'Requests in flight.',
      labelNames: ['door'],
      read: () => Object.entries(this.#inFlight).map(([door, count]) => [{ door }, count]),
    });
  }

  /** Number of requests in flight, from all sides. */
  get inFlight(): number {
    return Object.values(this.#inFlight).reduce((sum, count) => sum + count);
  }

  /**
   * Call this method once per request, and the returned function when the request has ended. Times are from `performance.now`. `isLost` means that
   * the request failed and its sender does not know.
   */
  begin(
    door: Door,
    kind: string,
    startedMs = performance.now(),
    details: CallDetails = {},
  ): (code: OutcomeCode, endedMs?: number, isLost?: boolean) => void {
    this.#inFlight[door]++;
    return (code, endedMs = performance.now(), isLost = false) => {
      this.#inFlight[door]--;
      const ms = endedMs - startedMs;
      const label = this.#labelOf(door, kind);
      this.#seriesOf(door, label, code, details).observe(ms / 1000);
      const { from = door, tapped } = details;
      this.#calls?.add(from, kind, details, code, ms);
      if (tapped !== undefined) this.tap.show({ at: Math.round(Date.now() - ms), from, code, ms, ...tapped });
      if (isLost) this.#lost.inc({ kind: label, code });
    };
  }

  /** Once a kind has its own series, it keeps them, because `#isKnownKind` takes long. */
  #labelOf(door: Door, kind: string): string {
    const kinds = this.#series[door];
    return kinds.has(kind) || (kinds.size < MAX_KINDS && this.#isKnownKind(kind)) ? kind : 'unknown';
  }

  #seriesOf(door: Door, kind: string, code: OutcomeCode, { from = '', membership = '' }: CallDetails): Series {
    let ofKind = this.#series[door].get(kind);
    if (ofKind === undefined) {
      // Only calls between clusters have the labels `from` and `to`. Their number is limited by the configuration.
      const labels = (from: string, to: string) => (from === '' ? {} : { from, to });
      ofKind = byName((from) => byName((to) => byName((code) => this.#duration.series({ door, kind, code, ...labels(from, to) }))));
      this.#series[door].set(kind, ofKind);
    }
    return ofKind(from)(from === '' ? '' : membership)(code);
  }
}

type Labels = Readonly<Record<string, string>>;
type Values = Iterable<readonly [labels: Labels, value: number]>;

export interface ReadMetric {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  /** Called at every scrape. */
  read(): Values | Promise<Values>;
}

/** Creates a counter for a number that is counted elsewhere. The name of the counter ends in `_total`. */
export function readCounter(registry: Registry, { name, help, labelNames = [], read }: ReadMetric): void {
  new Counter({
    name,
    help,
    labelNames,
    registers: [registry],
    async collect() {
      const values = await read();
      this.reset();
      for (const [labels, value] of values) this.inc(labels, value);
    },
  });
}

/** Creates a gauge for a value that is stored elsewhere. */
export function readGauge(registry: Registry, { name, help, labelNames = [], read }: ReadMetric): void {
  new Gauge({
    name,
    help,
    labelNames,
    registers: [registry],
    async collect() {
      const values = await read();
      this.reset();
      for (const [labels, value] of values) this.set(labels, value);
    },
  });
}

/**
 * The registry of a gateway together with prom-client's default metrics of the process. All gateways of a process share the default
 * metrics, because prom-client cannot stop collecting them.
 */
export function withProcessMetrics(registry: Registry): Pick<Registry, 'contentType' | 'metrics'> {
  if (register.getSingleMetric('process_cpu_seconds_total') === undefined) collectDefaultMetrics();
  return { contentType: registry.contentType, metrics: () => Registry.merge([registry, register]).metrics() };
}
