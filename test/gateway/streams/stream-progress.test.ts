import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import type { LimitsConfig, StreamConfig } from '../../../src/gateway/config/index.ts';
import type { ConsumerInfo } from '../../../src/gateway/nats/client/jetstream.ts';
import { StreamProgress } from '../../../src/gateway/streams/stream-progress.ts';

type Counts = Partial<Record<'pending' | 'open' | 'floor' | 'deliveries' | 'sequence', number>>;

/** Whether the stream was ready in each second of one minute. @param countsAt undefined if the server does not reply */
async function staysReady(countsAt: (second: number) => Counts | undefined, { waitsInOutage = false, ...config } = {}): Promise<boolean> {
  let second = 0;
  const info = async () => {
    const { pending = 0, open = 0, floor = 0, deliveries = 0, sequence = 0 } = countsAt(second) ?? assert.fail('timeout');
    const delivered = { consumer_seq: deliveries, stream_seq: sequence };
    return { num_pending: pending, num_ack_pending: open, ack_floor: { consumer_seq: floor }, delivered } as ConsumerInfo;
  };
  const limits = { requestTimeout: 5000, maxTimeout: 60_000 } as LimitsConfig;
  const progress = new StreamProgress(
    { route: {}, backoff: [0], maxDeliver: 5, ...config } as unknown as StreamConfig,
    { info, waitsInOutage, status: () => ({ ready: true, detail: '' }) },
    limits,
    silentLogger,
  );
  for (; second < 60; second++) {
    await progress.sample(second * 1000);
    if (!progress.status().ready) return false;
  }
  return true;
}

const SLOW = { backoff: [300_000] };
const CASES: readonly (readonly [string, boolean, (second: number) => Counts | undefined, object?])[] = [
  ['it is idle', true, () => ({})],
  ['it has a backlog that grows while messages end', true, (s) => ({ pending: 9 * s, open: 5, floor: s })],
  ['one message waits while others pass', true, (s) => ({ open: 1, deliveries: s, sequence: s })],
  ['one call takes nearly its timeout', true, (s) => ({ open: s < 50 ? 1 : 0 }), { route: { timeout: 50_000 } }],
  ['messages wait in their backoff', true, (s) => ({ open: s < 20 ? 1 : 2 }), SLOW],
  ['one message waits in the default backoff', true, () => ({ open: 1 }), { backoff: [1000, 5000, 30_000] }],
  ['one message waits longer than its backoff', false, () => ({ open: 1 }), { backoff: [5000] }],
  ['one message waits in an outage, whatever the backoff', false, () => ({ open: 1 }), { ...SLOW, waitsInOutage: true }],
  ['messages wait behind those in their backoff', false, () => ({ open: 1, pending: 1 }), SLOW],
  ['each new message fails and waits in its backoff', false, (s) => ({ open: s + 1, deliveries: s, sequence: s }), SLOW],
  ['nobody pulls', false, () => ({ pending: 1 })],
  ['messages are delivered, but none ends', false, (s) => ({ open: s + 1, deliveries: s, sequence: s })],
  ['one message is delivered again and again', false, (s) => ({ open: 1, deliveries: s })],
  ['the server only skips messages outside of the filter', false, (s) => ({ open: 1, sequence: s })],
  ['the server does not reply', false, () => undefined],
];

for (const [name, isReady, countsAt, config] of CASES)
  it(`a stream is ${isReady ? '' : 'not '}ready if ${name}`, async () => assert.equal(await staysReady(countsAt, config), isReady));
