import { ProtogateError, toError } from '../../common/errors.ts';
import { toGrainError } from '../cluster/index.ts';
import { nameOf, type StateKey } from './state-key.ts';

/** Converts a state to bytes and back. */
export interface StateCodec<S> {
  /** If it throws, nothing changes. */
  encode(state: S): Uint8Array;
  /** Must be able to read the bytes of all earlier versions of the program. If it throws, the activation ends. */
  decode(bytes: Uint8Array): S;
}

/**
 * Returns the bytes to store, and the state as it will be loaded from them. Actors keep this copy in memory. So it is equal to the stored state,
 * and later changes of the object that the program passed have no effect.
 * @throws GrainError BAD_REQUEST
 */
export function encodeState<S>(codec: StateCodec<S>, state: S, key: StateKey): { readonly bytes: Uint8Array; readonly copy: S } {
  try {
    const bytes = codec.encode(state);
    // A codec can return views into the bytes, and into the state.
    return { bytes, copy: codec.decode(new Uint8Array(bytes)) };
  } catch (thrown) {
    const cause = toError(thrown);
    throw toGrainError(new ProtogateError('BAD_REQUEST', `cannot encode the state of ${nameOf(key)}: ${cause.message}`, { cause }));
  }
}

/** @throws ProtogateError INTERNAL */
export function decodeState<S>(codec: StateCodec<S>, bytes: Uint8Array, key: StateKey): S {
  try {
    return codec.decode(bytes);
  } catch (thrown) {
    const cause = toError(thrown);
    throw new ProtogateError('INTERNAL', `cannot decode the stored state of ${nameOf(key)}: ${cause.message}`, { cause });
  }
}
