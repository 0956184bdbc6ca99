import { ProtogateError } from '../../../common/errors.ts';
import { printable } from '../../../common/output.ts';
import { addressOf, type Member } from '../../cluster/members/member.ts';
import type { DialectName } from '../../dialects/index.ts';
import { identifyClassic } from '../../remote/identify.ts';
import { GrpcTransport } from '../../remote/index.ts';
import { ConsulAgent } from './agent.ts';
import { dialectOf, isPassing } from './entries.ts';
import type { ConsulTarget } from './http.ts';
import { memberOf } from './plain-services.ts';

export interface FoundClusters {
  readonly clusters: readonly FoundCluster[];
  /** Services that were ignored: no configuration can contain their names, and Consul refuses to read some of them. */
  readonly ignored: readonly string[];
}

export interface FoundCluster {
  /** Name of the cluster and of its Consul service. */
  readonly name: string;
  readonly dialect: DialectName;
  readonly members: readonly Member[];
}

const REQUEST_TIMEOUT_MS = 3000;
const HANDSHAKE_TIMEOUT_MS = 2000;
/** Requests at the same time. Consul accepts 200 connections from one address. */
const MAX_REQUESTS = 50;

/**
 * Finds the Proto.Actor clusters in Consul, and registers nothing. Members of C# and Go clusters have records of their own. A service with
 * other records can belong to Kotlin nodes, whose kinds are its tags: one of its instances gets a handshake, unless they have no tags.
 * @throws PROVIDER_FAILED if Consul does not respond or hides its nodes from the token
 */
export async function findClusters(target: ConsulTarget): Promise<FoundClusters> {
  const agent = new ConsulAgent({ ...target, requestTimeoutMs: REQUEST_TIMEOUT_MS });
  try {
    const services = await agent.services();
    if (Object.values(services).every((tags) => tags.length === 0) && !(await agent.showsNodes())) {
      const rules = 'service_prefix "" { policy = "read" } and node_prefix "" { policy = "read" }';
      throw new ProtogateError('PROVIDER_FAILED', `Consul at ${agent.url} hides all members from this ACL token: it needs ${rules}`);
    }
    const clusters: FoundCluster[] = [];
    const names = Object.keys(services);
    const ignored = names.filter((name) => !isPlainName(name) && services[name]!.length > 0);
    const remaining = names.filter(isPlainName).values();
    const read = async () => {
      for (const name of remaining) clusters.push(...(await clustersIn(agent, name)));
    };
    await Promise.all(Array.from({ length: MAX_REQUESTS }, read));
    return { clusters: clusters.sort((a, b) => (a.name < b.name ? -1 : 1)), ignored };
  } finally {
    agent.close();
  }
}

/** Whether a configuration can contain the name of a cluster or a kind. */
export function isPlainName(name: string): boolean {
  return name === printable(name).trim();
}

async function clustersIn(agent: ConsulAgent, name: string): Promise<readonly FoundCluster[]> {
  const byDialect = new Map<DialectName, Member[]>();
  for (const entry of (await agent.health(name)).entries.filter(isPassing)) {
    const dialect = dialectOf(name, entry)?.name ?? 'classic';
    byDialect.set(dialect, [...(byDialect.get(dialect) ?? []), memberOf(entry)]);
  }
  const node = byDialect.get('classic')?.find(({ kinds }) => kinds.length > 0);
  if (node === undefined || !(await isClassic(addressOf(node)))) byDialect.delete('classic');
  return Array.from(byDialect, ([dialect, members]) => ({ name, dialect, members }));
}

async function isClassic(address: string): Promise<boolean> {
  const handshake = identifyClassic(new GrpcTransport(), address, { address: '' }, AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS));
  return handshake.then(
    () => true,
    () => false,
  );
}
