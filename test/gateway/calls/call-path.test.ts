import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Registry } from 'prom-client';
import { ProtogateError } from '../../../src/common/errors.ts';
import { deferred } from '../../../src/common/waiting.ts';
import type { CallNames } from '../../../src/gateway/api/clusters.ts';
import { CallCapacity } from '../../../src/gateway/calls/call-capacity.ts';
import { CallLimit } from '../../../src/gateway/calls/call-limit.ts';
import { CallPath, failure, type IncomingCall, OK } from '../../../src/gateway/calls/call-path.ts';
import type { Outcome } from '../../../src/gateway/telemetry/call-counts.ts';
import { CallMetrics } from '../../../src/gateway/telemetry/call-metrics.ts';
import { resolveIn } from '../kinds.ts';

const STEPS = ['read', 'resolve', 'admit', 'load', 'send', 'reply'] as const;

/** A path with room for one call. */
function open() {
  const steps: string[] = [];
  const registry = new Registry();
  const state = { failing: '' };
  const step = <T>(name: string, result: T): T => {
    steps.push(name);
    if (state.failing === name) throw new ProtogateError('DENIED', name);
    return result;
  };
  const path = new CallPath({
    origin: { door: 'nats' },
    metrics: new CallMetrics(registry),
    kinds: { resolve: (names: CallNames) => step('resolve', resolveIn(['shop.Order'], names)) },
    capacity: new CallCapacity({ maxCalls: 1, maxBytes: 100 }),
    limit: new CallLimit({ maxInFlight: 2, setting: 'inFlight' }),
  });
  const call = (reply: Promise<Outcome> = Promise.resolve(OK)): IncomingCall<Outcome> => ({
    read: () => step('read', { kind: 'Order', headers: undefined }),
    admit: ({ kind }) => step('admit', assert.equal(kind, 'shop.Order')),
    load: () => step('load', { target: { identity: 'i' }, bytes: 1 }),
    send: () => step('send', reply),
    reply: (outcome) => step('reply', outcome),
    fail: (thrown) => step('fail', failure(thrown)),
  });
  return { path, call, steps, state, registry };
}

it('resolves the name once, and has sent the call when it returns', async () => {
  const { path, call, steps } = open();
  const outcome = path.run(call());
  assert.deepEqual([steps, path.table.inFlight.count], [STEPS.slice(0, -1), 1]);
  assert.equal(await outcome, OK);
  assert.deepEqual([steps, path.table.inFlight.count], [STEPS, 0]);
});

it('after an error in any step, no later step runs, the call is counted once, and its limits are free again', async () => {
  const { path, call, steps, state, registry } = open();
  for (const [index, failing] of STEPS.entries()) {
    state.failing = failing;
    assert.deepEqual(await path.run(call()), { code: 'DENIED', problem: failing });
    assert.deepEqual(steps.splice(0), [...STEPS.slice(0, index + 1), 'fail']);
  }
  state.failing = '';
  assert.equal(await path.run(call()), OK);
  assert.deepEqual((await registry.metrics()).match(/_count\{.*|in_flight\{door="nats".*/g), [
    '_count{door="nats",kind="unknown",code="DENIED"} 2',
    '_count{door="nats",kind="Order",code="DENIED"} 4',
    '_count{door="nats",kind="Order",code="OK"} 1',
    'in_flight{door="nats"} 0',
  ]);
});

it('a call holds its capacity until it has ended, and the limit of the path refuses calls before they are read', async () => {
  const { path, call, steps } = open();
  const [reply, body] = [deferred<Outcome>(), deferred()];
  const first = path.run(call(reply.promise));
  assert.match((await path.run(call())).problem ?? '', /limits\.inFlight/);
  const second = path.run({ ...call(), admit: () => body.promise });
  steps.length = 0;
  assert.equal((await path.run(call())).code, 'SHED');
  assert.deepEqual(steps, ['fail']);
  reply.resolve(OK);
  assert.equal(await first, OK);
  body.resolve();
  assert.equal(await second, OK);
});

it('a call that is refused before it is read takes nothing from the rate', async () => {
  const { call, steps } = open();
  const limit = new CallLimit({ maxInFlight: 10, setting: 'inFlight', rate: 1, now: () => 0 });
  const kinds = { resolve: (names: CallNames) => resolveIn(['shop.Order'], names) };
  const path = new CallPath({ origin: { door: 'nats' }, metrics: new CallMetrics(), kinds, limit });
  assert.equal((await path.run({ refusal: new ProtogateError('DENIED', 'no'), ...call() })).code, 'DENIED');
  assert.deepEqual(steps, ['fail']);
  assert.equal(await path.run(call()), OK);
});

it('the calls of a source have their own histogram, and do not count as requests', async () => {
  const registry = new Registry();
  const metrics = new CallMetrics(registry);
  const kinds = { resolve: (names: CallNames) => resolveIn(['shop.Order'], names) };
  await new CallPath({ origin: metrics.newOrigin('echo_seconds', 'Echoes.'), metrics, kinds }).run(open().call());
  assert.deepEqual((await registry.metrics()).match(/.*_count\{.*/g), ['echo_seconds_count{membership="m",kind="Order",code="OK"} 1']);
});
