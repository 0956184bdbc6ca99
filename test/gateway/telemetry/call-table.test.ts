import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { CallNames } from '../../../src/gateway/api/clusters.ts';
import { CallCounts, type OutcomeCode } from '../../../src/gateway/telemetry/call-counts.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { CallTable } from '../../../src/gateway/telemetry/call-table.ts';
import { catalogOf, hosting, resolveIn, schemasWith } from '../kinds.ts';

it('counts calls, but not lookups, by their target, and follows a kind that moves to another cluster', () => {
  const memberships = [hosting('dotnet', ['shop.Order', 'Both']), hosting('go', ['Both'])];
  const catalog = catalogOf(memberships, schemasWith(['shop.Order']));
  const metrics = new CallMetrics();
  const nats = metrics.newTable({ door: 'nats' });
  const http = metrics.newTable({ door: 'http' });
  const lookups = metrics.newTable({ door: 'http', isLookup: true });
  const add = (table: CallTable, kind: string, names: CallNames, code: OutcomeCode, ms: number) =>
    table.rowOf({ kind, method: names.method }, catalog.resolve({ kind, ...names })).counts.add({ code }, ms);
  const shown = () => metrics.byMethod.map(({ from, to, kind, method, codes }) => [from, to, kind, method, codes]);
  add(nats, 'Order', { method: 'Place' }, 'OK', 3);
  add(nats, 'shop.Order', { method: 'Place' }, 'TIMEOUT', 20_000);
  for (let i = 0; i < 3000; i++) {
    add(http, `made up ${i}`, { method: 'Place' }, 'NO_SUCH_KIND', 0);
    add(http, 'Order', { method: `made up ${i}` }, 'BAD_REQUEST', 0);
  }
  add(lookups, 'Order', {}, 'OK', 0);
  add(nats, 'Both', { membership: 'go' }, 'OK', 0);
  assert.deepEqual(shown(), [
    ['nats', 'dotnet', 'shop.Order', 'Place', { OK: 1, TIMEOUT: 1 }],
    ['nats', 'go', 'Both', '', { OK: 1 }],
    ['http', '', 'unknown', '', { NO_SUCH_KIND: 3000 }],
    ['http', 'dotnet', 'shop.Order', 'unknown', { BAD_REQUEST: 3000 }],
  ]);
  assert.deepEqual(metrics.byMethod[0]?.durations, [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

  memberships[0]!.kinds = hosting('dotnet', []).kinds;
  memberships[1]!.kinds = hosting('go', ['shop.Order']).kinds;
  add(nats, 'Order', { method: 'Place' }, 'OK', 3);
  assert.deepEqual(shown()[2], ['nats', 'go', 'shop.Order', 'Place', { OK: 1 }]);
});

it('has a limited number of rows, however often a name changes its meaning, and loses no call', () => {
  const table = new CallTable({ door: 'nats' });
  for (let i = 0; i < 12_000; i++) {
    const call = { kind: `K${i % 500}`, method: '-' };
    table.rowOf(call, resolveIn([`p${i}.${call.kind}`], call)).counts.add({ code: 'OK' }, 1);
  }
  assert.deepEqual([table.rows.length, CallCounts.sum(table.rows).totals.calls], [10_500, 12_000]);
});
