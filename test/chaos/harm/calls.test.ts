import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../src/kit/testkit/index.ts';
import { Calls } from './calls.ts';

it('the counters show lost state, second activations and lost calls', async () => {
  const activations = [new Map<string, number>(), new Map<string, number>()] as const;
  let active = 0;
  const add = async (_: string, identity: string) => {
    const values = activations[active]!;
    values.set(identity, (values.get(identity) ?? 0) + 1);
    return values.get(identity)!;
  };
  let fails = false;
  const caller = {
    name: 'test',
    add: (home: string, identity: string) => (fails ? Promise.reject(new Error('cut')) : add(home, identity)),
  };
  const calls = new Calls(20_000, { callers: [caller], whereIs: async () => `member-${active}` });
  const next = async () => {
    const end = calls.count + 1000;
    await eventually(() => calls.count >= end);
  };
  await next();
  assert.deepEqual(calls.jumps, []);
  fails = true;
  await next();
  fails = false;
  await next();
  assert.deepEqual(calls.jumps, [], 'a lost call may have been counted or not');
  assert.equal(calls.lost[0]?.reason, 'cut');
  active = 1;
  await next();
  assert.deepEqual(new Set(calls.jumps.map(({ what, from, to }) => `${what} ${from} ${to}`)), new Set(['lost member-0 member-1']));
  active = 0;
  await next();
  await calls.stop();
  assert.ok(calls.jumps.some(({ what }) => what === 'twice'));
});
