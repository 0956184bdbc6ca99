import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { GossipStore } from '../../../../src/member/cluster/gossip/gossip-state.ts';
import type { GossipState } from '../../../../src/member/dialects/dialect.ts';

const everyone = () => true;
const value = (text: string) => new TextEncoder().encode(text);

function stateOf(memberId: string, entries: Record<string, [sequence: number, text: string]>): GossipState {
  return {
    members: {
      [memberId]: {
        values: Object.fromEntries(
          Object.entries(entries).map(([key, [sequence, text]]) => [
            key,
            { sequenceNumber: BigInt(sequence), value: { typeUrl: 't', value: value(text) }, localTimestampUnixMilliseconds: 0n },
          ]),
        ),
      },
    },
  };
}

describe('gossip state', () => {
  it('numbers the entries of this member with one counter, from 1', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 7, Math.random);
    store.setOwn('a', 't', value('1'));
    store.setOwn('b', 't', value('2'));
    store.setOwn('a', 't', value('3'));
    assert.equal(store.get('me', 'a')?.sequenceNumber, 3n);
    assert.equal(store.get('me', 'b')?.sequenceNumber, 2n);
    assert.equal(store.get('me', 'a')?.localTimestampUnixMilliseconds, 7n);
  });

  it('accepts newer entries, but no entries about this member or about non-members', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    assert.equal(store.merge(stateOf('x', { k: [5, 'five'] }), 'another', everyone).news.length, 1);
    assert.equal(store.merge(stateOf('x', { k: [5, 'again'] }), 'another', everyone).news.length, 0);
    assert.equal(store.merge(stateOf('x', { k: [4, 'older'] }), 'another', everyone).news.length, 0);
    assert.equal(store.merge(stateOf('x', { k: [6, 'six'] }), 'another', everyone).news.length, 1);
    assert.equal(store.merge(stateOf('me', { k: [99, 'forged'] }), 'another', everyone).news.length, 0);
    assert.equal(store.merge(stateOf('y', { k: [1, 'non-member'] }), 'another', (id) => id === 'x').news.length, 0);
    assert.equal(store.get('me', 'k'), undefined);
    assert.deepEqual(store.get('x', 'k')?.value?.value, value('six'));
  });

  it('sends a target only entries that the target has not acknowledged, and no entries about the target', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.setOwn('k', 't', value('1'));
    store.merge(stateOf('x', { k: [1, 'x'] }), 'another', everyone);
    const first = store.delta('x', 'all');
    assert.deepEqual(Object.keys(first.state.members), ['me']);
    assert.deepEqual(Object.keys(store.delta('x', 'all').state.members), ['me'], 'not acknowledged, so sent again');
    first.commit();
    assert.ok(store.delta('x', 'all').empty);
    assert.deepEqual(Object.keys(store.delta('y', 'all').state.members).sort(), ['me', 'x']);
    store.setOwn('k', 't', value('2'));
    assert.deepEqual(Object.keys(store.delta('x', 'all').state.members), ['me']);
  });

  it('sends the entries of other members only if asked to', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.setOwn('k', 't', value('1'));
    store.merge(stateOf('x', { k: [1, 'x'] }), 'another', everyone);
    const own = store.delta('y', 'none');
    assert.deepEqual(Object.keys(own.state.members), ['me']);
    own.commit();
    assert.deepEqual(Object.keys(store.delta('y', 'all').state.members), ['x']);
  });

  it('passes on a heartbeat as news only together with another entry of the same member', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.merge(stateOf('x', { heartbeat: [1, 'x'] }), 'x', everyone);
    assert.ok(store.delta('y', 'news').empty);
    store.merge(stateOf('x', { k: [2, 'x'] }), 'x', everyone);
    assert.deepEqual(Object.keys(store.delta('y', 'news').state.members['x']!.values), ['heartbeat', 'k']);
  });

  it('sends the rest in further messages if one would be too large', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    const owners = Array.from({ length: 20 }, (_, i) => `x${i}`);
    for (const owner of owners) store.merge(stateOf(owner, { k: [1, 'v'.repeat(200_000)] }), owner, everyone);
    const received: string[] = [];
    for (let delta = store.delta('y', 'all'); !delta.empty; delta = store.delta('y', 'all')) {
      const sent = Object.keys(delta.state.members);
      assert.ok(sent.length <= 6);
      received.push(...sent);
      delta.commit();
    }
    assert.deepEqual(received.sort(), owners.sort());
  });

  it('sends no entry for a member that has no values, because such an entry would make the gossip actor of Go fail', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.merge({ members: { x: { values: {} } } }, 'another', everyone);
    store.setOwn('k', 't', value('1'));
    assert.deepEqual(Object.keys(store.delta('y', 'all').state.members), ['me']);
  });

  it('keeps the entry that a member sent about itself, even if another member has sent an entry with a higher number', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.merge(stateOf('x', { k: [9_000_000, 'forged'] }), 'another', everyone);
    assert.equal(store.merge(stateOf('x', { k: [7, 'true'] }), 'another', everyone).news.length, 0, 'sent by another member');
    assert.equal(store.merge(stateOf('x', { k: [7, 'true'] }), 'x', everyone).news.length, 1, 'sent by the member itself');
    assert.equal(store.merge(stateOf('x', { k: [7, 'true'] }), 'x', everyone).news.length, 0, 'sent twice');
    assert.deepEqual(store.get('x', 'k')?.value?.value, value('true'));
  });

  it('refuses sequence numbers that a counter cannot reach', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    for (const number of [-1n, 2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n)]) {
      const state = {
        members: { x: { values: { k: { ...stateOf('x', { k: [1, 'v'] }).members['x']!.values['k']!, sequenceNumber: number } } } },
      };
      assert.deepEqual(store.merge(state, 'x', everyone), { news: [], refused: 1 }, String(number));
    }
    assert.equal(store.get('x', 'k'), undefined);
  });

  it('limits the number and the size of entries', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    const many = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`k${i}`, [1, 'v'] as [number, string]]));
    assert.ok(store.merge(stateOf('x', many), 'another', everyone).news.length <= 64);
    assert.equal(store.merge(stateOf('y', { big: [1, 'v'.repeat(1_000_000)] }), 'another', everyone).news.length, 0);
  });

  it('has room for 1 MiB of entries per member, half of it only for entries that the member itself sends', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    const large = 'v'.repeat(200_000);
    const many = Object.fromEntries(Array.from({ length: 9 }, (_, i) => [`k${i}`, [1, large] as [number, string]]));
    assert.equal(store.merge(stateOf('x', many), 'another', everyone).news.length, 2);
    assert.equal(store.merge(stateOf('x', { heartbeat: [1, large] }), 'x', everyone).news.length, 1);
    assert.equal(store.merge(stateOf('x', { heartbeat: [2, large] }), 'x', everyone).news.length, 1, 'replaces the old value');
    assert.equal(store.merge(stateOf('x', { ...many, last: [3, large] }), 'x', everyone).news.length, 2);
  });

  it('removes the entries of members that left', () => {
    const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
    store.merge(stateOf('x', { k: [1, 'x'] }), 'another', everyone);
    store.retain((id) => id !== 'x');
    assert.equal(store.get('x', 'k'), undefined);
  });

  it('has the same result for any order of updates', () => {
    const news = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.constantFrom('k', 'l'), fc.integer({ min: 1, max: 20 }));
    fc.assert(
      fc.property(fc.array(news, { maxLength: 30 }), fc.func(fc.integer()), (all, shuffle) => {
        const result = (list: typeof all) => {
          const store = new GossipStore('me', ['heartbeat'], () => 0, Math.random);
          for (const [member, key, sequence] of list)
            store.merge(stateOf(member, { [key]: [sequence, `${member}${key}${sequence}`] }), 'another', everyone);
          return ['a', 'b', 'c'].flatMap((member) => ['k', 'l'].map((key) => store.get(member, key)));
        };
        const other = [...all].sort((x, y) => shuffle(x) - shuffle(y));
        assert.deepEqual(result(all), result(other));
      }),
    );
  });
});
