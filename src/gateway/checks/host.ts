import { withRemedy } from '../../common/problem.ts';
import type { ConfigProblem } from '../config/problem.ts';
import type { GatewayConfig } from '../config/schema.ts';
import { cannotHost } from './memberships.ts';

export function* findHostProblems({ host, memberships }: GatewayConfig): Iterable<ConfigProblem> {
  if (typeof host !== 'object') return;
  const key = 'host.in';
  const names = memberships.map(({ name }) => name).join(' or ');
  if (host.in === undefined && memberships.length > 1)
    yield { key, ...withRemedy('is missing', `write the membership that hosts the actors (${names})`) };
  const message = host.in === undefined ? undefined : cannotHost(host.in, memberships);
  if (message !== undefined) yield { key, message };
}
