import assert from 'node:assert/strict';
import { it } from 'node:test';
import { KindDirectory } from '../../../src/gateway/clusters/kind-directory.ts';
import { callTarget } from '../../../src/gateway/clusters/kind-names.ts';
import type { LiveSchemas } from '../../../src/gateway/schemas/live-schemas.ts';
import { CallTable } from '../../../src/gateway/telemetry/call-table.ts';
import { ClusterTopology } from '../../../src/member/cluster/index.ts';

it('counts calls, but not lookups, by their target, and follows a kind that moves to another cluster', () => {
  const hosting = (...kinds: string[]) => new KindDirectory(new ClusterTopology(1n, [{ id: 'm', host: 'h', port: 1, kinds }], [], []));
  const memberships = [
    { name: 'dotnet', kinds: hosting('shop.Order', 'Both') },
    { name: 'go', kinds: hosting('Both') },
  ];
  const service = { name: 'shop.Order', methods: [{ name: 'Place' }] };
  const schemas = { current: { findService: (kind: string) => (/Order$/.test(kind) ? service : undefined) } } as unknown as LiveSchemas;
  const table = new CallTable((names) => callTarget(names, memberships, schemas));
  const shown = () => Array.from(table.entries, ({ from, to, kind, method, counts }) => [from, to, kind, method, counts.codes]);
  table.add('nats', 'Order', { method: 'Place' }, 'OK', 3);
  table.add('nats', 'shop.Order', { method: 'Place' }, 'TIMEOUT', 20_000);
  for (let i = 0; i < 3000; i++) {
    table.add('http', `made up ${i}`, { method: 'Place' }, 'NO_SUCH_KIND', 0);
    table.add('http', 'Order', { method: `made up ${i}` }, 'BAD_REQUEST', 0);
  }
  table.add('http', 'Order', {}, 'OK', 0);
  table.add('nats', 'Both', { membership: 'go' }, 'OK', 0);
  assert.deepEqual(shown(), [
    ['nats', 'dotnet', 'shop.Order', 'Place', { OK: 1, TIMEOUT: 1 }],
    ['http', '', 'unknown', '', { NO_SUCH_KIND: 3000 }],
    ['http', 'dotnet', 'shop.Order', 'unknown', { BAD_REQUEST: 3000 }],
    ['nats', 'go', 'Both', '', { OK: 1 }],
  ]);
  assert.deepEqual([...table.entries][0]?.counts.durations, [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

  memberships[0]!.kinds = hosting();
  memberships[1]!.kinds = hosting('shop.Order');
  table.forgetNames();
  table.add('nats', 'Order', { method: 'Place' }, 'OK', 3);
  assert.deepEqual(shown().at(-1), ['nats', 'go', 'shop.Order', 'Place', { OK: 1 }]);
});
