import { ProtogateError } from '../../../common/errors.ts';
import { FALLBACK_TOPIC_KIND, TOPIC_KIND } from '../../dialects/index.ts';
import type { ConsulAgent } from './agent.ts';
import type { HealthCheck, HealthEntry } from './entries.ts';

const MAX_NAMED = 10;
const USE_ONE_AGENT = 'set provider.consul.url to the address of one agent, the one on this machine';

/**
 * Checks that the URL leads to one agent only, because only the agent with the registration can pass its check.
 *
 * @throws CONFIG_INVALID if several agents respond at the URL
 */
export async function requireOneAgent(agent: ConsulAgent, signal: AbortSignal): Promise<void> {
  const nodeNames = await agent.nodeNames(signal);
  if (nodeNames.length > 1)
    throw new ProtogateError('CONFIG_INVALID', `${agent.url} leads to several Consul agents (${nodeNames.join(', ')})`, {
      remedy: USE_ONE_AGENT,
    });
}

/**
 * Call it if Consul lists no members. Consul also returns an empty list if the ACL token may not read the service or its nodes.
 * @param access what this process does with the service
 * @throws PROVIDER_FAILED
 */
export async function requireAccess(
  agent: ConsulAgent,
  service: string,
  access: 'read' | 'write',
  signal: AbortSignal | undefined,
): Promise<void> {
  const [isAllowed, showsNodes] = await Promise.all([agent.allows(access, service, signal), agent.showsNodes(signal)]);
  const missing = [
    ...(isAllowed === false ? [`service "${service}" { policy = "${access}" }`] : []),
    ...(showsNodes ? [] : ['node_prefix "" { policy = "read" }']),
  ];
  if (missing.length === 0) return;
  const token = agent.hasToken ? 'the ACL token' : 'set memberships[].provider.consul.token. It';
  const remedy = `${token} needs ${missing.join(' and ')}`;
  throw new ProtogateError('PROVIDER_FAILED', `Consul at ${agent.url} hides members from this process`, { retryable: false, remedy });
}

/** Returns an error text if the URL no longer leads to the agent with our registration. */
export async function findOtherAgent(agent: ConsulAgent, own: HealthEntry): Promise<string | undefined> {
  const registeredWith = own.Node.Node;
  const other = (await agent.nodeNames()).find((name) => name !== registeredWith);
  if (other === undefined) return undefined;
  return `this member is registered with the Consul agent ${registeredWith}, but ${agent.url} now leads to ${other}: ${USE_ONE_AGENT}`;
}

/**
 * Describes the first check of an instance or its node that does not pass. Other members accept an instance only if all its checks pass.
 * @param service describes the instance
 */
export function failingCheck(entry: HealthEntry | undefined, service = 'our service'): string | undefined {
  return entry && findFailing(entry.Checks ?? [], entry.Node.Node, service);
}

/** Describes the first check that does not pass. */
export function findFailing(checks: readonly HealthCheck[], node: string, service: string): string | undefined {
  const check = checks.find(({ Status }) => Status !== 'passing');
  if (check === undefined) return undefined;
  const owner = check.ServiceID === '' ? `the node ${node}` : service;
  const details = (check.Output || check.Notes).trim().slice(0, 200);
  return `the check "${check.Name}" of ${owner} is ${check.Status}${details && `: ${details}`}`;
}

/** Called a few seconds after the registration. Returns a text if this member is not listed. */
export async function diagnose(agent: ConsulAgent, cluster: string, serviceId: string): Promise<string | undefined> {
  const { entries } = await agent.health(cluster);
  const own = entries.find(({ Service }) => Service.ID === serviceId);
  if (own === undefined)
    return 'registered, but Consul does not show it to us: the ACL token needs node_prefix "" { policy = "read" }, or the agent cannot reach its servers';
  const failing = failingCheck(own);
  return failing && `registered, but not a member until all checks in Consul pass: ${failing}`;
}

/**
 * Returns a hint if other clusters exist, because the name of this one may be wrong.
 * @param joined clusters that this process has joined on purpose
 */
export async function findOtherClusters(agent: ConsulAgent, cluster: string, joined = [cluster]): Promise<string | undefined> {
  // Each member has one of these kinds, so they find the clusters of all dialects.
  const others = (await agent.servicesTagged(TOPIC_KIND, FALLBACK_TOPIC_KIND)).filter((name) => !joined.includes(name)).sort();
  const named = others.length > MAX_NAMED ? [...others.slice(0, MAX_NAMED), '…'] : others;
  return others.length === 0
    ? undefined
    : `no other member in ${cluster}; other clusters in Consul: ${named.join(', ')} (memberships[].cluster)`;
}
