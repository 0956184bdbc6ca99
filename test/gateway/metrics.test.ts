// @slow

import assert from 'node:assert/strict';
import { it } from 'node:test';
import { freePort } from '../../src/kit/testkit/index.ts';
import { metricsOf, startInProcess, staticMembership } from './in-process.ts';

/** Metrics that the Node.js dashboards on grafana.com use. */
const DASHBOARD = [
  'nodejs_active_handles',
  'nodejs_active_requests',
  'nodejs_eventloop_lag_seconds',
  'nodejs_external_memory_bytes',
  'nodejs_gc_duration_seconds',
  'nodejs_heap_size_total_bytes',
  'nodejs_heap_size_used_bytes',
  'nodejs_heap_space_size_used_bytes',
  'nodejs_version_info',
  'process_cpu_seconds_total',
  'process_cpu_system_seconds_total',
  'process_cpu_user_seconds_total',
  'process_resident_memory_bytes',
  'process_start_time_seconds',
];

it('metrics follow the Prometheus conventions, and process metrics have the names of prom-client', async (t) => {
  const start = async () => {
    const listen = `127.0.0.1:${await freePort()}`;
    return startInProcess(t, { memberships: [staticMembership([listen], { role: 'member', listen })], http: {}, schemas: [] });
  };
  // Two gateways in one process share the process metrics.
  const gateways = [await start(), await start()];
  for (const gateway of gateways) {
    const text = await metricsOf(gateway);
    const types = new Map(Array.from(text.matchAll(/^# TYPE (\S+) (\w+)$/gm), ([, name, type]) => [name as string, type as string]));
    assert.deepEqual(
      DASHBOARD.filter((name) => !types.has(name)),
      [],
    );
    for (const [name, type] of types)
      if (/^proto/.test(name)) assert.equal(type === 'counter', name.endsWith('_total'), `${name} is a ${type}`);
    assert.match(text, /^protogate_members\{membership="m"\} 1$/m);
    // Without a section `nats`, an alert on 0 must not fire.
    assert.doesNotMatch(text, /^protogate_nats_connected /m);
    assert.match(text, /^process_resident_memory_bytes [1-9]/m);
  }
});
