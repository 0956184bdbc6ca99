import type { ApiError } from '../../common/errors.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Clusters } from '../api/clusters.ts';
import { constantOf, findSchemaProblems } from '../checks/route-schemas.ts';
import { AmbiguousKind } from '../clusters/kind-catalog.ts';
import { NotJoined } from '../clusters/membership.ts';
import { ProgramUnavailable } from '../clusters/reply-errors.ts';
import type { RouteConfig } from '../config/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { KindNotDescribed } from '../schemas/schemas.ts';
import { type Backlog, MissingSubscribers } from './missing-subscribers.ts';

/**
 * Decides when a message waits without using its attempts. Such a wait has no limit, so its cause must be one that the gateway sees itself,
 * and that the message cannot choose. The code of an error proves neither: an actor can reply with any code.
 */
export interface StreamOutages {
  /** Why the call cannot succeed now. It is not sent then. Undefined if the gateway sees no cause. */
  of(call: AnyCall): string | undefined;
  /** Whether an outage has caused this error. @param sinceMs when the previous attempt failed, in ms of `performance.now` */
  explains(error: ApiError, call: AnyCall, sinceMs: number): boolean;
  /** Call it when an actor has confirmed a message. */
  onConfirmed(call: AnyCall): void;
}

/** @param ignoreCase see `compileRoute` */
export function outagesOf(
  route: RouteConfig,
  clusters: Pick<Clusters, 'resolve' | 'outage' | 'hasConfirmed'>,
  schemas: Pick<LiveSchemas, 'current'>,
  ignoreCase: boolean,
  backlog: Backlog,
): StreamOutages {
  const isFixed = route.kind === undefined || constantOf(route.kind) !== undefined;
  const subscribers = new MissingSubscribers({ clusters, backlog, isFixed: isFixed && constantOf(route.method) !== undefined });
  const of = (call: AnyCall): string | undefined => {
    if ('topic' in call) return clusters.outage(call);
    // A message can name a kind that will never have a host, or never have one meaning.
    return 'kind' in call && (isFixed || clusters.resolve(call).membership !== undefined) ? clusters.outage(call) : undefined;
  };
  return {
    of,
    onConfirmed: (call) => 'kind' in call && subscribers.onConfirmed(call),
    explains: (error, call, sinceMs) => {
      // Not `of`: the attempt itself may have caused the outage. Even its activation can crash the last host.
      if (error.outcome !== 'not-applied') return false;
      if (error instanceof NotJoined) return true;
      if (error instanceof ProgramUnavailable) return 'kind' in call && subscribers.isDown(call, sinceMs);
      if (error instanceof AmbiguousKind || error instanceof KindNotDescribed) return isFixed;
      return error.code === 'BAD_REQUEST' && [...findSchemaProblems(route, schemas.current, ignoreCase)].length > 0;
    },
  };
}
