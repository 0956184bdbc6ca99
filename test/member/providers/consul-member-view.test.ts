import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Member } from '../../../src/member/cluster/members/member.ts';
import { MemberView } from '../../../src/member/providers/consul/member-view.ts';

const member = (id: string, port = id.charCodeAt(0)): Member => ({ id, host: 'h', port, kinds: [] });
const [a, b, c, self] = ['a', 'b', 'c', 'self'].map((id) => member(id)) as [Member, Member, Member, Member];
const graceMs = 1000;

function newView(): MemberView {
  const view = new MemberView({ selfId: 'self', graceMs });
  view.observe([a, b, self], 7, 0);
  return view;
}
const ids = (view: MemberView) => view.members.map((each) => each.id).sort();

describe('without problems', () => {
  test('each reply takes effect immediately', () => {
    const view = newView();
    view.observe([a, self], 7, 1);
    assert.deepEqual(ids(view), ['a', 'self']);
    view.observe([a, c, self], 7, 2);
    assert.deepEqual(ids(view), ['a', 'c', 'self']);
    assert.equal(view.nextUpdateAt, undefined);
  });

  test('there are no members before the first reply, and an empty reply has no effect', () => {
    const view = new MemberView({ selfId: 'self', graceMs });
    view.observe([], undefined, 0);
    view.observe([a], undefined, 1);
    view.observe([], undefined, 2);
    assert.deepEqual([ids(view), view.listed, view.lossReason], [['a'], false, undefined]);
  });
});

describe('after a problem', () => {
  for (const [name, disturb] of [
    ['a failed call', (view: MemberView) => view.markUnreliable()],
    ['an empty answer', (view: MemberView) => view.observe([], undefined, 10)],
  ] as const) {
    test(`${name}: a missing member is kept for the grace time`, () => {
      const view = newView();
      assert.ok(view.isReliable(10));
      disturb(view);
      assert.ok(!view.isReliable(15));
      view.observe([self], 7, 20);
      view.observe([a, self], 7, 30);
      assert.deepEqual(ids(view), ['a', 'b', 'self']);
      assert.equal(view.nextUpdateAt, 20 + graceMs);
      view.update(19 + graceMs);
      assert.deepEqual(ids(view), ['a', 'b', 'self']);
      view.update(20 + graceMs);
      assert.deepEqual([ids(view), view.nextUpdateAt], [['a', 'self'], undefined]);
      assert.deepEqual([view.isReliable(19 + graceMs), view.isReliable(20 + graceMs)], [false, true]);
    });
  }

  test('new members are listed immediately, and replace a kept member with the same address', () => {
    const view = newView();
    view.markUnreliable();
    const successor = member('successor', b.port);
    view.observe([a, c, self, successor], 7, 20);
    assert.deepEqual(ids(view), ['a', 'c', 'self', 'successor']);
  });

  test('empty replies are ignored permanently', () => {
    const view = newView();
    view.observe([], undefined, 10);
    view.update(1e9);
    assert.deepEqual([ids(view), view.nextUpdateAt, view.lossReason], [['a', 'b', 'self'], undefined, undefined]);
  });
});

describe('this member', () => {
  test('is lost if a reply lists other members but not this one, even after a problem', () => {
    for (const isUnreliable of [false, true]) {
      const view = newView();
      if (isUnreliable) view.markUnreliable();
      view.observe([a, b], undefined, 10);
      assert.match(view.lossReason ?? '', /lists others but not us/);
    }
  });

  test('is lost with a reason that contains the failing check', () => {
    const view = newView();
    view.observe([a, b], 7, 10, 'the check "disk" of the node x is critical');
    assert.match(view.lossReason ?? '', /not us: the check "disk" of the node x is critical/);
  });

  test('is not lost before it was listed', () => {
    const view = new MemberView({ selfId: 'self', graceMs });
    view.observe([a, b], undefined, 10);
    assert.equal(view.lossReason, undefined);
  });

  test('is lost if its check was critical between two replies', () => {
    const view = newView();
    view.observe([a, b, self], 8, 10);
    assert.match(view.lossReason ?? '', /not pass for a while/);
  });

  test('can be listed again after a new registration', () => {
    const view = newView();
    view.resetListing();
    view.observe([self], 9, 10);
    assert.deepEqual([view.listed, view.lossReason], [true, undefined]);
  });
});
