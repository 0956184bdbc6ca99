import type { GatewayConfig } from '../config/index.ts';
import type { Membership } from '../membership.ts';
import type { Subject } from './check.ts';

/** Whether this gateway is a member of the cluster, or will be one when it starts. Other processes then depend on it. */
export function hostsActors({ config, isRunning }: Subject, { name, cluster }: Membership): boolean {
  if (isRunning) return cluster.role === 'member';
  const { role, lookup } = config.memberships.find((membership) => membership.name === name)!;
  if (role !== undefined || lookup === 'storage') return role === 'member';
  const { host, nats, federation, programs } = config;
  const hasKinds = federation.some(({ to }) => to.includes(name)) || programs.some((program) => program.in === name);
  return host !== undefined || nats?.publish !== undefined || hasKinds;
}

/** Whether the module in `host` can have kinds for a membership. Only a running gateway has loaded the module. */
export function canHostKinds({ host }: GatewayConfig, membership: string): boolean {
  return typeof host === 'object' ? (host.in ?? membership) === membership : host !== undefined;
}
