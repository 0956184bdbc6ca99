import assert from 'node:assert/strict';
import { it } from 'node:test';
import { neighborsOf } from '../../../../src/member/cluster/gossip/neighbors.ts';

it('news passes from neighbor to neighbor to every member in a few steps', () => {
  for (let count = 1; count <= 200; count++) {
    const members = Array.from({ length: count }, (_, i) => ({ id: `m${i}`, host: 'h', port: i, kinds: [] }));
    const reached = new Set(['m0']);
    let steps = 0;
    for (; reached.size < count && steps < 20; steps++) {
      for (const id of [...reached]) {
        const neighbors = neighborsOf(id, members);
        assert.equal(neighbors.length, Math.min(3, count - 1), `neighbors among ${count} members`);
        for (const neighbor of neighbors) reached.add(neighbor.id);
      }
    }
    assert.equal(reached.size, count);
    assert.ok(steps <= 3 * Math.cbrt(count), `${steps} steps for ${count} members`);
  }
});
