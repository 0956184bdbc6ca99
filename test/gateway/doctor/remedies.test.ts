import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../src/common/logger.ts';
import { RecentProblems } from '../../../src/common/recent-problems.ts';
import type { Subject } from '../../../src/gateway/doctor/check.ts';
import { examine } from '../../../src/gateway/doctor/doctor.ts';
import { kindChecks } from '../../../src/gateway/doctor/kinds.ts';
import { logChecks } from '../../../src/gateway/doctor/log.ts';
import { catalogOf, hosting } from '../kinds.ts';

/** Title and remedy of `--probe Order/1`, if the lookup has this result. */
async function probe(result: object, kinds = ['Order']) {
  const hosted = hosting('dotnet', kinds);
  const memberships = [{ ...hosted, cluster: { ...hosted.cluster, get: async () => result } }];
  const subject = {
    config: { programs: [] },
    memberships,
    catalog: catalogOf(memberships),
    probe: { kind: 'Order', identity: '1' },
  } as unknown as Subject;
  const checks = kindChecks.filter(({ code }) => code === 'PG402');
  const [found] = (await examine(subject, checks)).checks;
  return [found?.title, found?.remedy];
}

it('the end of an error is not its remedy', async () => {
  assert.deepEqual(await probe({ status: 'UNAVAILABLE', why: 'its owner has changed' }), [
    'no activation of Order/1: its owner has changed',
    'correct --probe, or start the members that host the kind',
  ]);
});

it('a remedy can contain a colon', async () => {
  assert.deepEqual(await probe({ status: 'FULL' }), [
    'Order/1 was not activated, because the limit of actors is reached',
    'raise limits.activations (library: maxActivations), or add members',
  ]);
});

it('the remedy of an error is not a part of the title', async () => {
  assert.deepEqual(await probe({}, ['old.Order', 'shop.Order']), [
    'Order can mean old.Order (dotnet) or shop.Order (dotnet)',
    'use the full name of the kind',
  ]);
});

it('the code of a log line selects its remedy, not its text', async () => {
  const problems = new RecentProblems();
  const logger = problems.watch(silentLogger);
  logger.error({ code: 'PERMISSIONS_VIOLATION' }, 'NATS refuses a subject');
  logger.warn({}, 'no member hosts PERMISSIONS_VIOLATION');
  const { checks } = await examine({ memberships: [], logged: problems.all } as unknown as Subject, logChecks);
  assert.match(checks[0]?.remedy ?? '', /^allow this subject/);
  assert.equal(checks[1]?.remedy, 'see the lines of the log at this time');
});
