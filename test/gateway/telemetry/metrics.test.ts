import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Histogram, Registry } from 'prom-client';
import { ApiMetrics } from '../../../src/gateway/telemetry/metrics.ts';
import { SeriesHistogram } from '../../../src/gateway/telemetry/series-histogram.ts';

it('counts and times the requests of an API, with one series for all unknown kinds', async () => {
  const registry = new Registry();
  const metrics = new ApiMetrics(registry, (kind) => kind === 'Echo');
  const end = metrics.begin('nats', 'Echo');
  assert.match(await registry.metrics(), /protogate_requests_in_flight\{door="nats"\} 1\n/);
  end('OK');
  for (let i = 0; i < 100; i++) metrics.begin('http', `made up ${i}`)('NO_SUCH_KIND');
  const text = await registry.metrics();
  assert.match(text, /protogate_requests_in_flight\{door="nats"\} 0\n/);
  assert.match(text, /_seconds_count\{door="nats",kind="Echo",code="OK"\} 1\n/);
  assert.match(text, /_seconds_count\{door="http",kind="unknown",code="NO_SUCH_KIND"\} 100\n/);
  assert.equal(text.match(/_seconds_count/g)?.length, 2);
});

it('gives a limited number of kinds their own series, because members can host any number of kinds over time', async () => {
  const registry = new Registry();
  const metrics = new ApiMetrics(registry, () => true);
  for (let i = 0; i < 2000; i++) metrics.begin('http', `kind ${i % 1500}`)('OK');
  const text = await registry.metrics();
  assert.equal(text.match(/_seconds_count/g)?.length, 1001);
  assert.match(text, /_seconds_count\{door="http",kind="kind 1",code="OK"\} 2\n/);
});

it('writes a histogram in the same format as prom-client', async () => {
  const [registry, expectedRegistry] = [new Registry(), new Registry()];
  const options = { name: 'took_seconds', help: 'Time taken.', buckets: [0.1, 1, 10] };
  const histogram = new SeriesHistogram(registry, options);
  const expectedHistogram = new Histogram({ ...options, labelNames: ['door', 'code'], registers: [expectedRegistry] });
  for (const labels of [
    { door: 'nats', code: 'OK' },
    { door: 'ht"tp', code: 'SHED' },
  ]) {
    const series = histogram.series(labels);
    for (const value of [0, 0.1, 0.100001, 0.5, 1, 9, 10, 11, 1e6]) {
      series.observe(value);
      expectedHistogram.observe(labels, value);
    }
  }
  assert.equal(await registry.metrics(), await expectedRegistry.metrics());
});
