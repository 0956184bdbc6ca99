import type { Metric, MetricValueWithName, Registry } from 'prom-client';

type Labels = Readonly<Record<string, string>>;

/** The values that were observed with one set of labels. */
export class Series {
  readonly #buckets: readonly number[];
  /** One count per bucket, and a last count for values above all buckets. */
  readonly counts: Float64Array;
  sum = 0;

  /** @param buckets upper bounds, ascending */
  constructor(buckets: readonly number[]) {
    this.#buckets = buckets;
    this.counts = new Float64Array(buckets.length + 1);
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count);
  }

  observe(value: number): void {
    const buckets = this.#buckets;
    let i = 0;
    while (i < buckets.length && value > (buckets[i] as number)) i++;
    (this.counts[i] as number)++;
    this.sum += value;
  }

  /** Adds the values of a series with the same buckets. */
  add({ counts, sum }: Series): void {
    for (const [i, count] of counts.entries()) (this.counts[i] as number) += count;
    this.sum += sum;
  }

  *values(name: string, labels: Labels): Iterable<MetricValueWithName<string>> {
    let count = 0;
    for (const [i, own] of this.counts.entries()) {
      count += own;
      yield { metricName: `${name}_bucket`, labels: { le: this.#buckets[i] ?? '+Inf', ...labels }, value: count };
    }
    yield { metricName: `${name}_sum`, labels, value: this.sum };
    yield { metricName: `${name}_count`, labels, value: count };
  }
}

/** Creates a histogram for values that are stored elsewhere. @param read called at every scrape */
export function readHistogram(registry: Registry, name: string, help: string, read: () => readonly (readonly [Labels, Series])[]): void {
  const get = async () => {
    const values = read().flatMap(([labels, series]) => [...series.values(name, labels)]);
    return { name, help, type: 'histogram', values, aggregator: 'sum' };
  };
  // A registry reads only these two properties.
  registry.registerMetric({ name, get } as unknown as Metric);
}

/**
 * A fast histogram for a registry of prom-client. The histogram of prom-client checks, copies and hashes the labels of each value, which
 * took 4 % of a gateway's time. Here the caller gets the series for its labels once and keeps it.
 */
export class SeriesHistogram {
  readonly #buckets: readonly number[];
  readonly #series: [Labels, Series][] = [];

  constructor(registry: Registry, { name, help, buckets }: { name: string; help: string; buckets: readonly number[] }) {
    this.#buckets = buckets;
    readHistogram(registry, name, help, () => this.#series);
  }

  /** Call once for each set of labels. */
  series(labels: Labels): Series {
    const series = new Series(this.#buckets);
    this.#series.push([labels, series]);
    return series;
  }
}
