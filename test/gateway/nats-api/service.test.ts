import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { KindInfo } from '../../../src/gateway/api/cluster-client.ts';
import type { Message, NatsConnection } from '../../../src/gateway/nats/index.ts';
import { kindEndpoints } from '../../../src/gateway/nats-api/endpoints.ts';
import { MicroService } from '../../../src/gateway/nats-api/service.ts';
import { CallTable } from '../../../src/gateway/telemetry/call-table.ts';
import { resolveIn } from '../kinds.ts';

const hosted = (kind: string, membership: string): KindInfo => ({ kind, membership, members: ['h:1'], offeredIn: [], methods: [] });

it('many requests for statistics in a short time cost as much as one', () => {
  const handlers = new Map<string, (message: Message) => void>();
  let replies = 0;
  const connection = {
    subscribe: (subject: string, handler: (message: Message) => void) => {
      handlers.set(subject, handler);
      return async () => {};
    },
    publish: () => {
      replies++;
      return 'sent';
    },
  } as unknown as NatsConnection;
  let created = 0;
  const endpoints = () => {
    created++;
    return [];
  };
  new MicroService({ connection, id: 'one', version: '1.2.3', endpoints });
  for (let i = 0; i < 1000; i++) {
    for (const subject of ['$SRV.STATS', '$SRV.STATS.protogate.one', '$SRV.INFO'])
      handlers.get(subject)?.({ subject, reply: '_INBOX.x', data: new Uint8Array() });
  }
  assert.equal(replies, 3000);
  // One per verb. More if the machine is so slow that this takes longer than a second.
  assert.ok(created <= 20, `${created}`);
});

it('the statistics of many kinds list the clusters of each kind, and do not reset its counters', () => {
  const infos = Array.from({ length: 3000 }, (_, i) => [hosted(`K${i}`, 'a'), hosted(`K${i}`, 'b')]).flat();
  const table = new CallTable({ door: 'nats' });
  const call = { kind: 'K5', method: 'Get' };
  table.rowOf(call, resolveIn(['K5'], call)).counts.add({ code: 'OK' }, 10);
  for (let i = 0; i < 2; i++) {
    const stats = kindEndpoints(infos, table, 'grain', 'q');
    assert.deepEqual([stats.length, stats.at(-1)?.name, stats.at(-1)?.requests], [3001, 'grains', 0]);
    assert.deepEqual([stats[5]?.name, stats[5]?.requests, stats[5]?.metadata['memberships']], ['K5', 1, 'a, b']);
  }
});
