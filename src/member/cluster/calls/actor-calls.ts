import type { PID } from '../../actor/pid.ts';
import type { LookupResult } from '../../dialects/index.ts';
import type { ClusterRequestOptions } from './request.ts';

/** Activations move between members, so call `get` again before each use of the PID. */
export type GetResult =
  | { readonly pid: PID; readonly status: 'OK' }
  | (Exclude<LookupResult, { readonly status: 'OK' }> & { readonly pid: undefined });

/** The methods of `Cluster` that its own parts use to reach virtual actors. */
export interface ActorCalls {
  get(identity: string, kind: string): Promise<GetResult>;
  request(identity: string, kind: string, message: unknown, options?: ClusterRequestOptions): Promise<unknown>;
}
