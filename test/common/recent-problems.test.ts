import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ProtogateError } from '../../src/common/errors.ts';
import { silentLogger } from '../../src/common/logger.ts';
import { RecentProblems } from '../../src/common/recent-problems.ts';

function setUp() {
  let now = 0;
  const problems = new RecentProblems(() => now);
  const logger = problems.watch(silentLogger);
  const pass = (ms: number) => {
    now += ms;
  };
  return { logger, pass, found: () => problems.all.map(({ count, text }) => `${count} ${text}`) };
}

it('counts the warnings and errors of the last 10 minutes, errors and frequent ones first', () => {
  const { logger, pass, found } = setUp();
  logger.error({}, 'old');
  pass(10 * 60_000);
  for (const ms of [1, 20]) logger.child({ membership: 'go' }).warn({}, `no reply within ${ms} ms`);
  logger.error({}, 'once');
  logger.error({ operation: 'publish', subject: '_INBOX.x', suppressed: 2 }, 'NATS reports PERMISSIONS_VIOLATION');
  logger.warn({}, 'cannot reach 10.0.0.1:80');
  logger.warn({}, 'cannot reach 10.0.0.2:80');
  logger.info({}, 'not a problem');
  assert.deepEqual(found(), [
    '3 NATS reports PERMISSIONS_VIOLATION (operation publish, subject _INBOX.x)',
    '1 once',
    '2 no reply within 20 ms (membership go)',
    '1 cannot reach 10.0.0.1:80',
    '1 cannot reach 10.0.0.2:80',
  ]);
});

it('keeps no values of messages, and a limited number of bytes', () => {
  const { logger, found } = setUp();
  logger.error({ code: 'BAD_REQUEST' }, 'a call over NATS failed: the field pin has the value 1234');
  logger.error({ code: 'GRAIN_FAILED' }, 'a message cannot be handled (no money: 1234) and is stored in X');
  logger.error({ err: new Error('cannot pay 1234'), body: '1234' }, 'actor failed');
  logger.warn({ err: new ProtogateError('PROVIDER_FAILED', 'Consul: socket hang up') }, 'cannot read');
  assert.deepEqual(found(), [
    '1 a call over NATS failed (BAD_REQUEST)',
    '1 a message cannot be handled (GRAIN_FAILED)',
    '1 actor failed (Error)',
    '1 cannot read (Consul: socket hang up)',
  ]);
  for (let i = 0; i < 1000; i++) logger.error({}, `${'x'.repeat(i)} ${'long '.repeat(1000)}`);
  assert.ok(JSON.stringify(found()).length < 50_000);
});

it('leaves out problems of pods, because the doctor checks their current state', () => {
  const { logger, found } = setUp();
  logger.error({ pod: 'web-1' }, 'delete the pod');
  assert.deepEqual(found(), []);
});
