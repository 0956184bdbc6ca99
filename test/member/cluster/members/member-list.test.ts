import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../../src/common/logger.ts';
import type { Member } from '../../../../src/member/cluster/members/member.ts';
import { MemberList } from '../../../../src/member/cluster/members/member-list.ts';
import type { ClusterTopology } from '../../../../src/member/cluster/members/topology.ts';
import { csharp, dialects, go } from '../../../../src/member/dialects/index.ts';

const member = (id: string, port: number, ...kinds: string[]): Member => ({ id, host: '10.0.0.1', port, kinds });

function listOf(dialect: typeof csharp): { list: MemberList; seen: ClusterTopology[] } {
  const seen: ClusterTopology[] = [];
  const list = new MemberList({
    hash: dialect.topology.hash,
    selector: dialect.ownership.selector,
    logger: silentLogger,
    onTopology: (topology) => seen.push(topology),
  });
  return { list, seen };
}

for (const dialect of [csharp, go]) {
  describe(`the member list, ${dialect.name}`, () => {
    it('publishes each change once, with the members sorted by id', () => {
      const { list, seen } = listOf(dialect);
      list.update([member('b', 2, 'Hello'), member('a', 1)]);
      list.update([member('a', 1), member('b', 2, 'Hello')]);
      assert.equal(seen.length, 1);
      assert.deepEqual(
        seen[0]?.members.map(({ id }) => id),
        ['a', 'b'],
      );
      assert.equal(seen[0]?.hash, dialect.topology.hash(['a', 'b']));
      list.update([member('b', 2, 'Hello'), member('c', 3, 'Hello')]);
      assert.deepEqual(
        seen[1]?.joined.map(({ id }) => id),
        ['c'],
      );
      assert.deepEqual(
        seen[1]?.left.map(({ id }) => id),
        ['a'],
      );
    });

    it('never accepts the id of a former member again, because the peers have blocked this id permanently', () => {
      const { list } = listOf(dialect);
      list.update([member('a', 1), member('b', 2)]);
      list.update([member('a', 1)]);
      list.update([member('a', 1), member('b', 2)]);
      assert.deepEqual(
        list.members.map(({ id }) => id),
        ['a'],
      );
    });

    it('drops a member that announced its departure, even if the provider still lists it', () => {
      const { list, seen } = listOf(dialect);
      list.update([member('a', 1, 'Hello'), member('b', 2, 'Hello')]);
      list.depart('b', 'announced by gossip');
      assert.deepEqual(
        list.members.map(({ id }) => id),
        ['a'],
      );
      assert.equal(seen.length, 2);
      assert.equal(list.ownerOf('Roger', 'Hello'), '10.0.0.1:1');
    });

    it('selects an owner only among members that host the kind', () => {
      const { list } = listOf(dialect);
      list.update([member('a', 1, 'Hello'), member('b', 2, 'Other'), member('c', 3)]);
      for (let i = 0; i < 20; i++) assert.equal(list.ownerOf(`id${i}`, 'Hello'), '10.0.0.1:1');
      assert.equal(list.ownerOf('x', 'Nothing'), undefined);
    });
  });
}

it('a Kotlin node can leave and return under its id, with other kinds', () => {
  const { topology, ownership } = dialects.classic;
  const seen: ClusterTopology[] = [];
  const list = new MemberList({
    hash: topology.hash,
    selector: ownership.selector,
    reusesIds: true,
    logger: silentLogger,
    onTopology: (changed) => seen.push(changed),
  });
  list.update([member('a', 1, 'Hello')]);
  list.update([]);
  list.update([member('a', 1, 'Hello')]);
  list.update([member('a', 1, 'Hello')]);
  list.update([member('a', 1, 'Counter')]);
  assert.deepEqual(
    seen.map(({ members }) => members.flatMap(({ kinds }) => kinds)),
    [['Hello'], [], ['Hello'], ['Counter']],
  );
  assert.equal(list.ownerOf('x', 'Counter'), '10.0.0.1:1');
  assert.equal(list.ownerOf('x', 'Hello'), undefined);
});

describe('members with two ids', () => {
  const listedAs = (listedId: string, id: string): Member => ({ listedId, ...member(id, 1, 'Hello') });
  const idsIn = ({ members }: MemberList) => members.map(({ id }) => id);

  it('are hashed and blocked by their listed id', () => {
    const { list } = listOf(go);
    list.update([listedAs('label', 'first')]);
    assert.equal(list.topology.hash, go.topology.hash(['label']));
    list.update([]);
    list.update([listedAs('label', 'restarted')]);
    assert.deepEqual(idsIn(list), []);
    // The handshake with a former pod had reached the new pod with the same address.
    list.update([listedAs('new-label', 'first')]);
    assert.deepEqual(idsIn(list), ['first']);
  });

  it('stay when their other id becomes known', () => {
    const { list } = listOf(go);
    list.update([member('label', 1)]);
    for (let i = 0; i < 2; i++) {
      list.update([listedAs('label', 'system')]);
      assert.deepEqual(idsIn(list), ['system']);
    }
  });
});
