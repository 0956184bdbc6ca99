import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Histogram, Registry } from 'prom-client';
import { deferred } from '../../../src/common/waiting.ts';
import { CallPath } from '../../../src/gateway/calls/call-path.ts';
import type { OutcomeCode } from '../../../src/gateway/telemetry/call-counts.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { SeriesHistogram } from '../../../src/gateway/telemetry/series-histogram.ts';
import { resolveIn } from '../kinds.ts';

/** Returns a function that makes a call. @param isHosted decides for each kind */
function callerAt(door: 'nats' | 'http', metrics: CallMetrics, isHosted: (kind: string) => boolean) {
  const path = new CallPath({ origin: { door }, metrics, kinds: { resolve: (names) => resolveIn([names.kind!].filter(isHosted), names) } });
  const unused = { admit() {}, fail: () => assert.fail() };
  return (kind: string, code: OutcomeCode | Promise<OutcomeCode>) =>
    path.run({ ...unused, read: () => ({ kind, headers: undefined }), send: async () => code, reply: (code) => ({ code }) });
}

it('counts and times the requests of an API, with one series for all unknown kinds', async () => {
  const registry = new Registry();
  const metrics = new CallMetrics(registry);
  const http = callerAt('http', metrics, (kind) => kind === 'Echo');
  const code = deferred<OutcomeCode>();
  const ended = callerAt('nats', metrics, () => true)('Echo', code.promise);
  assert.match(await registry.metrics(), /protogate_requests_in_flight\{door="nats"\} 1\n/);
  code.resolve('OK');
  await ended;
  for (let i = 0; i < 100; i++) await http(`made up ${i}`, 'NO_SUCH_KIND');
  const text = await registry.metrics();
  assert.match(text, /protogate_requests_in_flight\{door="nats"\} 0\n/);
  assert.match(text, /_seconds_count\{door="nats",kind="Echo",code="OK"\} 1\n/);
  assert.match(text, /_seconds_count\{door="http",kind="unknown",code="NO_SUCH_KIND"\} 100\n/);
  assert.equal(text.match(/_seconds_count/g)?.length, 2);
});

it('gives a limited number of kinds their own series, because members can host any number of kinds over time', async () => {
  const registry = new Registry();
  const http = callerAt('http', new CallMetrics(registry), () => true);
  for (let i = 0; i < 2000; i++) await http(`kind ${i % 1500}`, 'OK');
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
