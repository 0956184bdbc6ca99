import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Listeners } from '../../src/common/listeners.ts';

it('calls listeners in order, and a listener can remove itself', () => {
  const listeners = new Listeners<[value: number]>();
  const calls: string[] = [];
  const remove = listeners.add((value) => {
    calls.push(`first ${value}`);
    remove();
  });
  listeners.add((value) => calls.push(`second ${value}`));
  listeners.emit(1);
  listeners.emit(2);
  assert.deepEqual(calls, ['first 1', 'second 1', 'second 2']);
  assert.equal(listeners.size, 1);
});
