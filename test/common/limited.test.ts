import assert from 'node:assert/strict';
import { it } from 'node:test';
import { limited } from '../../src/common/limited.ts';
import { recordingLogger } from '../gateway/nats-api/echo-client.ts';

it('logs one line per detail and interval, with the number of lines dropped since the last one', () => {
  const logger = recordingLogger();
  for (const peer of ['a', 'b', 'a', 'a']) limited(logger, 'dial', peer, { intervalMs: 1000, nowMs: 0 })?.warn({ peer }, 'unreachable');
  limited(logger, 'dial', 'a', { intervalMs: 1000, nowMs: 1000 })?.error({ peer: 'a' }, 'unreachable');
  assert.deepEqual(logger.lines, [
    { level: 'warn', fields: { peer: 'a', suppressed: 0 }, message: 'unreachable' },
    { level: 'warn', fields: { peer: 'b', suppressed: 0 }, message: 'unreachable' },
    { level: 'error', fields: { peer: 'a', suppressed: 2 }, message: 'unreachable' },
  ]);
});

it('logs at most 100 lines of a topic, and a flood does not affect other topics', () => {
  const logger = recordingLogger();
  const passes = (topic: string, detail: string) => limited(logger, topic, detail, { nowMs: 0 }) !== undefined;
  assert.ok(passes('quiet', '0'));
  assert.equal(Array.from({ length: 5000 }, (_, i) => passes('flood', `${i}`)).filter(Boolean).length, 100);
  assert.deepEqual([passes('quiet', '0'), passes('quiet', '1')], [false, true]);
});

it('keeps loggers apart', () => {
  for (const logger of [recordingLogger(), recordingLogger()]) assert.ok(limited(logger, 'dial'));
});

it('is not silenced by a clock that is ahead', () => {
  const logger = recordingLogger();
  for (const nowMs of [1e12, 0]) assert.ok(limited(logger, 'dial', '', { maxLines: 1, nowMs }));
});
