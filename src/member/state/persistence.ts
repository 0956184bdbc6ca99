import { ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Persistence, StateKey } from '../cluster/index.ts';
import { nameOf } from './state-key.ts';

export type { Persistence, VersionedState } from '../cluster/index.ts';

/** The expected version for the first `save` of a key. */
export const NEW = 'new';

/** What to do if a store has lost its data. */
export const AFTER_LOSS = 'restore the data, or restart all processes that use the store to continue without it';

/** The cause of each error of a store that has lost its data. */
export class DataLost extends Error {}

/** Gateways test their stores with this key. No caller can reach it, because kinds that begin with `$` have no actors. */
export const PROBE_KEY: StateKey = { kind: '$probe', identity: 'gateway' };

/** What a gateway gives to the stores of its kinds. */
export interface StoreOwner {
  readonly logger: Logger;
  /** Call it before each request. @throws ProtogateError UNREACHABLE while another gateway reports that the data is lost */
  check(key: StateKey): void;
}

/** The method of a store that takes a `StoreOwner`. It is a symbol, because it is not a part of the public API. */
export const SET_OWNER = Symbol('set owner');

export function conflict(key: StateKey, expected: string, cause?: unknown): ProtogateError {
  const problem = expected === NEW ? 'already exists' : `no longer has version ${expected}`;
  const text = `the stored state of ${nameOf(key)} ${problem}: another activation or process changed it`;
  return new ProtogateError('STATE_CONFLICT', `${text}; load it before the next change`, {
    cause,
    textForCaller: `${text}; check the state before you repeat the call`,
  });
}

/** See `Persistence.confirm`, which is optional. @throws ProtogateError STATE_CONFLICT */
export async function confirmVersion(store: Persistence, key: StateKey, version: string): Promise<void> {
  if (store.confirm !== undefined) await store.confirm(key, version);
  else if (((await store.load(key))?.version ?? NEW) !== version) throw conflict(key, version);
}

/** @throws ProtogateError TOO_LARGE */
export function checkSize(key: StateKey, state: Uint8Array, limitBytes: number): void {
  if (state.length <= limitBytes) return;
  throw new ProtogateError('TOO_LARGE', `the state of ${nameOf(key)} has ${state.length} bytes, the limit of its store is ${limitBytes}`);
}

/** The space that a state needs with its key, in bytes. An escaped key is up to three times as long. */
export function spaceOf({ kind, identity }: StateKey, state: Uint8Array): number {
  return state.length + 3 * Buffer.byteLength(kind + identity);
}

/** The error for a failed request. `final`: the server rejected the request and would reject it again. */
export function unreachable(store: string, what: string, key: StateKey | undefined, cause: Error, final: boolean): ProtogateError {
  const state = key === undefined ? '' : key === PROBE_KEY ? ' a test value' : ` the state of ${nameOf(key)}`;
  // The message is empty when the connection to a host with several addresses is refused.
  const reason = cause.message || (cause as { code?: string }).code || cause.name;
  const remedy = cause instanceof DataLost ? AFTER_LOSS : undefined;
  return new ProtogateError('UNREACHABLE', `${store} did not ${what}${state}: ${reason}`, { cause, retryable: !final, remedy });
}
