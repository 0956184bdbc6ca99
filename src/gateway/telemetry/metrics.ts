import { Counter, collectDefaultMetrics, Gauge, Registry, register } from 'prom-client';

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
