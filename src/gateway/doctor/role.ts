import type { Membership } from '../clusters/membership.ts';
import type { GatewayConfig } from '../config/index.ts';
import { isMemberIn } from '../config/role.ts';
import type { Finding, Subject } from './check.ts';

/** Whether this gateway is a member of the cluster, or will be one when it starts. Other processes then depend on it. */
export function hostsActors({ config, isRunning }: Subject, { name, cluster }: Membership): boolean {
  if (isRunning) return cluster.role === 'member';
  return isMemberIn(config.memberships.find((membership) => membership.name === name)!, config);
}

/** Whether the module in `host` can have kinds for a membership. Only a running gateway has loaded the module. */
export function canHostKinds({ host }: GatewayConfig, membership: string): boolean {
  return typeof host === 'object' ? (host.in ?? membership) === membership : host !== undefined;
}

/** The finding for a cluster without other members. @param hint names the clusters that exist */
export function noMembers(subject: Subject, membership: Membership, hint: string | undefined): Finding {
  const { clusterName } = membership;
  const detail = hint && { detail: hint };
  if (!needsMembers(subject, membership)) return { status: 'info', title: `the cluster ${clusterName} has no other members`, ...detail };
  const remedy = 'correct memberships[].cluster, or start the members';
  return { status: 'error', title: `the cluster ${clusterName} has no members`, ...detail, remedy };
}

/** Whether the configuration names actors of this cluster that only other members can host. */
function needsMembers(subject: Subject, membership: Membership): boolean {
  const { name } = membership;
  const { host, federation, programs, routes, streams } = subject.config;
  if (!hostsActors(subject, membership)) return true;
  if (canHostKinds(subject.config, name) || programs.some((program) => program.in === name)) return false;
  const called = [...routes, ...streams.map(({ route }) => route)];
  // The module in `host` can have the kinds of routes without a membership.
  const isCalled = called.some(({ membership: home = host === undefined ? name : undefined }) => home === name);
  return isCalled || federation.some(({ from }) => from === name);
}
