import type { ConfigProblem } from '../config/problem.ts';
import type { GatewayConfig } from '../config/schema.ts';
import { findAccessProblems } from './access.ts';
import { findFederationProblems } from './federation.ts';
import { findHostProblems } from './host.ts';
import { findMembershipProblems } from './memberships.ts';
import { findProgramProblems } from './programs.ts';
import { findRouteProblems } from './routes.ts';
import { findStreamProblems } from './streams.ts';
import { findTopicLoops } from './topic-loop.ts';

/** Values that are valid on their own but conflict with another part of the configuration. */
export function findConflicts(config: GatewayConfig): ConfigProblem[] {
  return [
    ...findMembershipProblems(config),
    ...findHostProblems(config),
    ...findRouteProblems(config),
    ...findTopicLoops(config),
    ...findStreamProblems(config),
    ...findAccessProblems(config),
    ...findFederationProblems(config),
    ...findProgramProblems(config),
  ];
}
