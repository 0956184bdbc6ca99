import { entriesOf } from '../../common/entries-of.ts';
import { isPlainObject } from './json-codec.ts';

/**
 * Makes the plain objects and arrays of a state immutable, so that a change without a save fails at once. Without this, the memory of the actor
 * would differ from the stored state.
 */
export function freeze<S>(state: S): S {
  // A frozen part comes from the previous state, and all its parts are frozen too.
  if (Object.isFrozen(state)) return state;
  if (Array.isArray(state)) for (const part of Object.freeze(state)) freeze(part);
  else if (isPlainObject(state)) for (const [, part] of entriesOf(Object.freeze(state))) freeze(part);
  return state;
}
