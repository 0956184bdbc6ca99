import type { Metric, MetricValueWithName, Registry } from 'prom-client';

export interface SeriesHistogramOptions {
  readonly name: string;
  readonly help: string;
  /** Upper bounds, ascending. */
  readonly buckets: readonly number[];
}

/** The values that were observed with one set of labels. */
export class Series {
  readonly #buckets: readonly number[];
  /** One count per bucket, and a last count for values above all buckets. */
  readonly #counts: Float64Array;
  #sum = 0;

  constructor(buckets: readonly number[]) {
    this.#buckets = buckets;
    this.#counts = new Float64Array(buckets.length + 1);
  }

  observe(value: number): void {
    const buckets = this.#buckets;
    let i = 0;
    while (i < buckets.length && value > (buckets[i] as number)) i++;
    (this.#counts[i] as number)++;
    this.#sum += value;
  }

  *values(name: string, labels: Readonly<Record<string, string>>): Iterable<MetricValueWithName<string>> {
    let count = 0;
    for (const [i, own] of this.#counts.entries()) {
      count += own;
      yield { metricName: `${name}_bucket`, labels: { le: this.#buckets[i] ?? '+Inf', ...labels }, value: count };
    }
    yield { metricName: `${name}_sum`, labels, value: this.#sum };
    yield { metricName: `${name}_count`, labels, value: count };
  }
}

/**
 * A fast histogram for a registry of prom-client. The histogram of prom-client checks, copies and hashes the labels of each value, which
 * took 4 % of a gateway's time. Here the caller gets the series for its labels once and keeps it.
 */
export class SeriesHistogram {
  readonly #options: SeriesHistogramOptions;
  readonly #series: { readonly labels: Readonly<Record<string, string>>; readonly series: Series }[] = [];

  constructor(registry: Registry, options: SeriesHistogramOptions) {
    this.#options = options;
    const { name } = options;
    // A registry reads only these two properties.
    registry.registerMetric({ name, get: () => this.#read() } as unknown as Metric);
  }

  /** Call once for each set of labels. */
  series(labels: Readonly<Record<string, string>>): Series {
    const series = new Series(this.#options.buckets);
    this.#series.push({ labels, series });
    return series;
  }

  async #read(): Promise<object> {
    const { name, help } = this.#options;
    const values = this.#series.flatMap(({ labels, series }) => [...series.values(name, labels)]);
    return { name, help, type: 'histogram', values, aggregator: 'sum' };
  }
}
