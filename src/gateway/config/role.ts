import type { GatewayConfig, MembershipConfig } from './schema.ts';

/** Whether the configuration makes the gateway a member of a cluster, and not a client. Assumes that the module in `host` has kinds for it. */
export function isMemberIn(
  { name, role, lookup, hostTopics }: MembershipConfig,
  { host, nats, federation, programs }: GatewayConfig,
): boolean {
  if (role !== undefined || lookup === 'storage') return role === 'member';
  const hasKinds = federation.some(({ to }) => to.includes(name)) || programs.some((program) => program.in === name);
  return hostTopics === true || host !== undefined || nats?.publish !== undefined || hasKinds;
}
