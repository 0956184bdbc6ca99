import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ThrottledLogger } from '../../src/common/throttled-logger.ts';
import { recordingLogger } from '../gateway/nats-api/echo-client.ts';

it('logs one line per key and interval, with the number of lines dropped since the last one', () => {
  let now = 0;
  const recorded = recordingLogger();
  const logger = new ThrottledLogger(recorded, { intervalMs: 1000, now: () => now });
  for (const peer of ['a', 'b', 'a', 'a']) logger.warn(peer, { peer }, 'unreachable');
  now = 1000;
  logger.error('a', { peer: 'a' }, 'unreachable');
  assert.deepEqual(recorded.lines, [
    { level: 'warn', fields: { peer: 'a', suppressed: 0 }, message: 'unreachable' },
    { level: 'warn', fields: { peer: 'b', suppressed: 0 }, message: 'unreachable' },
    { level: 'error', fields: { peer: 'a', suppressed: 2 }, message: 'unreachable' },
  ]);
});
