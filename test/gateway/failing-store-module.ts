// A `host` module whose store fails on request.
import { MemoryStore, type Persistence, type StateKey } from '../../src/index.ts';

export { kinds } from './persistent-module.ts';

export const faults = { fails: (_operation: keyof Persistence, _key: StateKey, _bytes: number) => false };

const memory = new MemoryStore();

async function check(operation: keyof Persistence, key: StateKey, bytes = 0): Promise<void> {
  if (faults.fails(operation, key, bytes)) throw new Error(`${operation} failed`);
}

export const store: Persistence = {
  load: (key) => check('load', key).then(() => memory.load(key)),
  save: (key, state, expected) => check('save', key, state.length).then(() => memory.save(key, state, expected)),
  delete: (key, expected) => check('delete', key).then(() => memory.delete(key, expected)),
};
