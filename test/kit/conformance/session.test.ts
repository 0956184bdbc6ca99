import assert from 'node:assert/strict';
import { after, before, describe, it, mock } from 'node:test';
import { ExpectedFailures } from '../../../src/kit/conformance/expected.ts';
import { formatCase, unexpectedIn } from '../../../src/kit/conformance/report.ts';
import { Runner } from '../../../src/kit/conformance/runner.ts';
import { readScenarios } from '../../../src/kit/conformance/scenario.ts';
import { runSession } from '../../../src/kit/conformance/session.ts';
import { callConsul, entriesIn, runningTarget, type Target } from '../../../src/kit/conformance/target.ts';
import { ConsulServer, eventually, freePort, Peer, skipWithout } from '../../../src/kit/testkit/index.ts';
import { BrokenTarget } from './broken-target.ts';
import { withoutTypes } from './frame-changes.ts';
import { CSHARP_RELEASES, MUTATIONS } from './mutations.ts';

const patient = { destructive: false, strict: true };
/** For sessions with cases that must fail: these wait for the whole time limit. */
const options = { ...patient, timeoutMs: 1000 };
const all = readScenarios();
const cases = (id: string) => all.filter((scenario) => scenario.id === id);

describe('a node that no longer works correctly', () => {
  let consul: ConsulServer;
  before(async () => {
    consul = await ConsulServer.start();
  });
  after(() => consul?.stop());

  it('does not run its failed cases again: a new copy does', async () => {
    const node = { dialect: 'csharp', diagnostics: false, consulUrl: consul.url } as const;
    const sick = new BrokenTarget({ ...node, mutation: { forAll: true, send: withoutTypes(/DeadLetterResponse$/) } });
    const healthy = new BrokenTarget({ ...node, mutation: {} });
    const target: Target = {
      node: () => sick.node(),
      member: () => sick.member(),
      copy: () => healthy,
      close: async () => void (await Promise.all([sick.close(), healthy.close()])),
    };
    const scenarios = cases('remote/5.5/dead-letter');
    const report = await runSession(target, { ...options, scenarios, expected: () => new ExpectedFailures([]) });
    assert.deepEqual(
      report.cases.map(({ outcome, reason }) => [outcome, reason]),
      [['pass', undefined]],
    );
  });

  it('does not skip cases because a program replies too late to a Touch', async () => {
    const mutation = { forAll: true, send: withoutTypes(/Touched$/) } as const;
    const target = new BrokenTarget({ dialect: 'csharp', diagnostics: false, consulUrl: consul.url, mutation });
    const runner = new Runner(target, patient);
    try {
      assert.equal((await runner.run(cases('remote/2.6/no-headers-in-answer')[0]!)).outcome, 'pass');
    } finally {
      await runner.close();
      await target.close();
    }
  });

  it('is started again after its eviction, also if the kit was evicted too', async () => {
    const target = new BrokenTarget({ dialect: 'csharp', diagnostics: false, consulUrl: consul.url, mutation: {} });
    const runner = new Runner(target, patient);
    const [scenario] = cases('cluster/0.2/pub-sub-delivery');
    try {
      assert.equal((await runner.run(scenario!)).outcome, 'pass');
      const { cluster, consulUrl } = await target.member();
      // Consul does the same if the machine was too busy to renew the checks. A renewal at the same moment hides the failure.
      await eventually(async () => {
        const entries = await entriesIn({ cluster, consulUrl });
        for (const { Service } of entries)
          await callConsul(consulUrl, 'PUT', `/v1/agent/check/fail/service:${encodeURIComponent(Service.ID)}`);
        return entries.length === 0;
      });
      assert.equal((await runner.run(scenario!)).outcome, 'pass');
    } finally {
      await runner.close();
      await target.close();
    }
  });
});

describe('a node that others have started', () => {
  it('is tested again when it is back after its eviction', { skip: skipWithout('go-s') }, async () => {
    const consul = await ConsulServer.start();
    const cluster = 'orders';
    const start = async (port: number) => {
      const peer = await Peer.start({ kind: 'go-s', cluster, consulUrl: consul.url, kinds: ['Hello'], flags: ['--port', `${port}`] });
      await peer.ready;
      return peer;
    };
    const port = await freePort();
    let peer = await start(port);
    const target = await runningTarget({ cluster, consulUrl: consul.url });
    const runner = new Runner(target, { ...patient, destructive: true, hasContract: true });
    const [scenario] = cases('cluster/0.2/pub-sub-delivery');
    try {
      assert.equal((await runner.run(scenario!)).outcome, 'pass');
      const [evicting] = cases('cluster/1.6/own-check-in-go');
      // The case has no effect if the node renews its check before its own watch has seen the failure.
      await eventually(async () => (await runner.run({ ...evicting!, needsProgram: false })).evicted === true, { timeoutMs: 60_000 });
      const isListed = async () => (await entriesIn({ cluster, consulUrl: consul.url })).some(({ Service }) => Service.Port === port);
      await eventually(isListed);
      const searches = mock.method(target, 'member');
      const next = runner.run(scenario!);
      // Consul lists the node again, but the node stays blocked. So the runner searches again.
      await eventually(() => searches.mock.callCount() > 1, { timeoutMs: 60_000 });
      await peer.kill9();
      peer = await start(port);
      assert.equal((await next).outcome, 'pass');
    } finally {
      await runner.close();
      await peer.stop();
      await consul.stop();
    }
  });

  it('fails the run if it does not come back after a case', async () => {
    const mutation = MUTATIONS['ends after a call of a diagnostics method'];
    const target = new BrokenTarget({ dialect: 'csharp', diagnostics: false, consulUrl: '', mutation });
    const { address } = await target.node();
    const scenarios = ['remote/9/list-processes', 'remote/9/get-process-diagnostics'].flatMap(cases);
    const report = await runSession(
      { node: async () => ({ address }), member: async () => 'needs a cluster', close: () => target.close() },
      { ...options, destructive: true, returnMs: 0, scenarios, expected: () => new ExpectedFailures(['remote/9/list-processes']) },
    );
    assert.deepEqual(
      report.cases.map(({ outcome, expected, reason }) => [outcome, expected, reason]),
      [
        ['fail', true, 'the node no longer replies'],
        ['skipped', false, 'the node is missing since remote/9/list-processes'],
      ],
    );
  });
});

describe('an older release of C#', () => {
  let consul: ConsulServer;
  before(async () => {
    consul = await ConsulServer.start();
  });
  after(() => consul?.stop());

  const ids = ['cluster/8/delivery-with-sender', 'cluster/8/answered-delivery', 'cluster/6.5/stranger', 'cluster/6.5/rejected'];
  const run = async (release: keyof typeof CSHARP_RELEASES) => {
    const target = new BrokenTarget({ dialect: 'csharp', diagnostics: false, consulUrl: consul.url, mutation: CSHARP_RELEASES[release] });
    return runSession(target, { ...options, scenarios: ids.flatMap(cases), expected: () => new ExpectedFailures([]) });
  };

  it('may fail what only later releases pass', async () => {
    for (const report of await Promise.all((['1.0 and 1.3', '1.6'] as const).map(run))) {
      assert.deepEqual(unexpectedIn(report).map(formatCase), []);
      assert.match(formatCase(report.cases[0]!), /^fail .*: releases before 1\.8 send deliveries without a sender; /);
    }
  });

  it('is recognized: the same failures of 1.8 are unexpected', async () => {
    const report = await run('1.8 with the defects of 1.0');
    assert.deepEqual(
      unexpectedIn(report).map(({ scenario }) => scenario.id),
      ids,
    );
  });
});
