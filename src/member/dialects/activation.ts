import { ByteBudget } from '../../common/byte-budget.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import type { ActorSystem, PID } from '../actor/index.ts';
import { MAX_IDENTITY_LENGTH } from '../wire/index.ts';
import type { PlacementReply } from './dialect.ts';
import type { HostedActivations, LookupResult } from './identity-lookup.ts';

interface PendingRequest {
  /** The member that received the request. */
  readonly address: string;
  readonly abort: AbortController;
  readonly result: Promise<LookupResult>;
}

/** Maximum memory of the pending requests to other members. */
const MAX_PENDING_BYTES = 64 * 1024 * 1024;
/** Approximate memory of a pending request besides its names. */
const REQUEST_OVERHEAD_BYTES = 1024;

/** Requests activations from other members. Callers that ask the same member for the same identity share one request. */
export class ActivationQuestions {
  readonly #system: ActorSystem;
  readonly #readReply: (message: unknown) => PlacementReply | undefined;
  readonly #trustAsActor: (pid: PID) => void;
  readonly #pending = new Map<string, PendingRequest>();
  readonly #memory = new ByteBudget(MAX_PENDING_BYTES);

  constructor(system: ActorSystem, readReply: (message: unknown) => PlacementReply | undefined, trustAsActor: (pid: PID) => void) {
    this.#system = system;
    this.#readReply = readReply;
    this.#trustAsActor = trustAsActor;
  }

  /** Never rejects. */
  ask(target: PID, identity: string, kind: string, request: object, timeoutMs: number): Promise<LookupResult> {
    if (identity.length > MAX_IDENTITY_LENGTH) return Promise.resolve({ status: 'INVALID_IDENTITY' });
    const key = `${target}\n${kind}\n${identity}`;
    const pending = this.#pending.get(key);
    if (pending !== undefined) return pending.result;
    // A request remains until its time limit, even if its caller has given up earlier.
    const bytes = 2 * key.length + REQUEST_OVERHEAD_BYTES;
    if (!this.#memory.reserve(bytes)) return Promise.resolve({ status: 'UNAVAILABLE', why: 'too many activations are pending' });
    const abort = new AbortController();
    const result = this.#request(target, request, { timeoutMs, signal: abort.signal }).finally(() => {
      this.#pending.delete(key);
      this.#memory.release(bytes);
    });
    this.#pending.set(key, { address: target.address, abort, result });
    return result;
  }

  /** Ends the pending requests to a lost member with UNAVAILABLE, without waiting for their time limit. */
  addressLost(address: string): void {
    for (const pending of this.#pending.values()) if (pending.address === address) pending.abort.abort();
  }

  async #request(
    target: PID,
    request: object,
    options: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<LookupResult> {
    try {
      const reply = this.#readReply(await this.#system.root.requestAsync(target, request, { ...options, background: true }));
      if (reply === undefined || 'failed' in reply) return { status: 'UNAVAILABLE', why: `${target.address} refused` };
      if ('invalidIdentity' in reply) return { status: 'INVALID_IDENTITY' };
      if ('full' in reply) return { status: 'FULL' };
      this.#trustAsActor(reply.pid);
      return { status: 'OK', pid: reply.pid };
    } catch (error) {
      const why = options.signal.aborted ? `${target.address} was lost` : toError(error).message;
      return { status: (error as { code?: string }).code === 'TIMEOUT' ? 'TIMEOUT' : 'UNAVAILABLE', why };
    }
  }
}

/** Maximum memory for the names of this many virtual actors, in bytes. Names of normal length need a fifth of it. */
export function maxNameBytes(maxActivations: number): number {
  return 16 * 1024 * 1024 + maxActivations * 1024;
}

export interface ActivationDeps {
  readonly activations: HostedActivations;
  readonly system: ActorSystem;
  /** See `Remote.reportMalformed`. */
  readonly reportMalformed: (peer: string, what: string) => void;
}

/** Activates an identity in this process. Never throws. */
export function activateHere(deps: ActivationDeps, identity: string, kind: string, asker: PID): PlacementReply {
  const { activations, reportMalformed, system } = deps;
  if (!activations.hosts(kind)) return { failed: true };
  if (identity.length > MAX_IDENTITY_LENGTH) {
    reportMalformed(asker.address, `a request to activate an identity of more than ${MAX_IDENTITY_LENGTH} characters`);
    return { invalidIdentity: true };
  }
  try {
    return { pid: activations.activate(identity, kind) };
  } catch (error) {
    if (error instanceof ProtogateError && error.code === 'SHED') return { full: true };
    const err = toError(error);
    system.limited('cannot activate', `${kind} ${err.message}`)?.error({ kind, identity, err }, 'cannot activate');
    return { failed: true };
  }
}
