import { ONE_MEMBER_PER_POD } from '../../member/providers/kubernetes/own-pod.ts';
import { formatPath } from '../config/path.ts';
import type { ConfigProblem } from '../config/problem.ts';
import { isMemberIn } from '../config/role.ts';
import type { GatewayConfig } from '../config/schema.ts';
import type { HostPort } from '../config/values.ts';
import { findAccessProblems } from './access.ts';
import { findFederationProblems, unknownMembership, whyOnlyClient } from './federation.ts';
import { findProgramProblems } from './programs.ts';
import { findRouteProblems } from './routes.ts';
import { findStreamProblems } from './streams.ts';

/** Values that are valid on their own but conflict with another part of the configuration. */
export function findConflicts(config: GatewayConfig): ConfigProblem[] {
  const context = { prefix: config.nats?.prefix, memberships: config.memberships };
  const routeProblems = findRouteProblems(config.routes, context).map(({ index, key, message }) => ({
    key: formatPath(['routes', index, ...(key === undefined ? [] : [key])]),
    message,
  }));
  const streamProblems = findStreamProblems(config.streams, context).map(({ path, message }) => ({
    key: formatPath(['streams', ...path]),
    message,
  }));
  const accessProblems = findAccessProblems(config.access, config.nats?.prefix).map(({ index, key, message }) => ({
    key: formatPath(['access', index, key]),
    message,
  }));
  const federationProblems = findFederationProblems(config.federation, config.memberships).map(({ index, key, message }) => ({
    key: formatPath(['federation', index, key]),
    message,
  }));
  return [
    ...findDuplicates(config),
    ...findSecondPodMembers(config),
    ...findLongTimeouts(config),
    ...findUnusablePublisher(config),
    ...findUnusableHost(config),
    ...routeProblems,
    ...streamProblems,
    ...accessProblems,
    ...federationProblems,
    ...findProgramProblems(config),
  ];
}

/** Finds names and addresses that are used twice: by two memberships, or by a membership and the HTTP API. */
function* findDuplicates({ memberships, http }: GatewayConfig): Iterable<ConfigProblem> {
  for (const [index, { name, listen }] of memberships.entries()) {
    const earlier = memberships.slice(0, index);
    if (earlier.some((other) => other.name === name)) {
      yield { key: `memberships[${index}].name`, message: `${name} is the name of another membership` };
    }
    if (earlier.some((other) => isSameAddress(other.listen, listen))) {
      yield { key: `memberships[${index}].listen`, message: 'is the address of another membership' };
    }
  }
  const membership = http && memberships.find(({ listen }) => isSameAddress(listen, http.listen));
  if (membership) yield { key: 'http.listen', message: `is the address of the membership ${membership.name}` };
}

function findSecondPodMembers(config: GatewayConfig): ConfigProblem[] {
  const [first, ...others] = config.memberships.filter(
    (membership) => 'kubernetes' in membership.provider && isMemberIn(membership, config),
  );
  return others.map((other) => ({
    key: `memberships[${config.memberships.indexOf(other)}].provider`,
    message: `${ONE_MEMBER_PER_POD}, but this gateway is a member in ${first?.name} and in ${other.name}: use one gateway for each of them. A gateway can call a cluster with the role client (docs/kubernetes.md#hybrid-systems)`,
  }));
}

function findLongTimeouts({ routes, streams, limits }: GatewayConfig): ConfigProblem[] {
  const timeouts = [
    ...routes.map(({ timeout = 0 }, index) => ({ timeout, key: `routes[${index}].timeout` })),
    ...streams.map(({ route: { timeout = 0 } }, index) => ({ timeout, key: `streams[${index}].route.timeout` })),
  ];
  return timeouts.filter(({ timeout }) => timeout > limits.maxTimeout).map(({ key }) => ({ key, message: 'is above limits.maxTimeout' }));
}

/** Actors publish through the kind `gateway.Nats`, and clients host no kinds. */
function* findUnusablePublisher({ nats, memberships }: GatewayConfig): Iterable<ConfigProblem> {
  if (nats?.publish === undefined || memberships.some(({ role, lookup }) => role !== 'client' && lookup !== 'storage')) return;
  const message = 'has no effect, because all memberships are clients: remove it, or set role: member in one membership';
  yield { key: 'nats.publish', message };
}

function* findUnusableHost({ host, memberships }: GatewayConfig): Iterable<ConfigProblem> {
  if (typeof host !== 'object') return;
  const key = 'host.in';
  const home = memberships.find(({ name }) => name === host.in);
  const reason = home && whyOnlyClient(home);
  if (host.in === undefined) {
    const names = memberships.map(({ name }) => name).join(' or ');
    if (memberships.length > 1) yield { key, message: `is missing: write the membership that hosts the actors (${names})` };
  } else if (home === undefined) yield { key, message: unknownMembership(host.in, memberships) };
  else if (reason !== undefined)
    yield { key, message: `${host.in} cannot host actors, because this gateway is only a client there (${reason})` };
}

/** Port 0 never conflicts: each listener gets a free port. */
function isSameAddress(a: HostPort, b: HostPort): boolean {
  return a.port !== 0 && a.port === b.port && a.host === b.host;
}
