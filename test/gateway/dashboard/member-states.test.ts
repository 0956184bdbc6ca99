import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Membership } from '../../../src/gateway/clusters/membership.ts';
import { MemberStates } from '../../../src/gateway/dashboard/member-states.ts';

it('shows lost members for an hour, but not this gateway and members that were restarted', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 1000 });
  let listed: ReturnType<ConstructorParameters<typeof MemberStates>[1]> = [];
  let onChange = (): void => {};
  const cluster = { remote: { endpoints: [] }, silentMembers: [], newsOf: () => undefined, topology: { hash: 1n } };
  const watch = (listener: () => void) => {
    onChange = listener;
    return () => {};
  };
  const states = new MemberStates({ cluster, watch } as unknown as Membership, () => listed);
  const change = (...members: [id: string, address: string][]) => {
    listed = members.map(([id, address]) => ({ id, address, self: id.startsWith('self'), kinds: ['K'], offeredKinds: [] }));
    onChange();
  };
  const shown = () => states.current().map(({ id, lostAt }) => (lostAt === undefined ? id : `${id} lost at ${lostAt}`));
  change(['a', 'h:1'], ['b', 'h:2'], ['self', 'h:3']);
  change(['b', 'h:2']);
  assert.deepEqual(shown(), ['b', 'a lost at 1000']);
  t.mock.timers.tick(1000);
  change();
  assert.deepEqual(shown(), ['b lost at 2000', 'a lost at 1000']);
  change(['a2', 'h:1']);
  assert.deepEqual(shown(), ['a2', 'b lost at 2000']);
  t.mock.timers.tick(3_600_000);
  assert.deepEqual(shown(), ['a2']);
});
