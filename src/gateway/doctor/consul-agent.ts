import { ConsulAgent } from '../../member/providers/consul/agent.ts';
import type { MembershipConfig } from '../config/index.ts';
import { consulTarget } from '../config/membership-options.ts';
import type { Subject } from './check.ts';

/** Time limit of a call to Consul, in ms. */
const REQUEST_TIMEOUT_MS = 2500;

/** Calls the Consul agent of a membership. Returns an empty list if the membership does not use Consul. @throws the error of `work` */
export async function withAgent<T>(
  { provider }: MembershipConfig,
  { certificates }: Pick<Subject, 'certificates'>,
  work: (agent: ConsulAgent) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  if (!('consul' in provider)) return [];
  const agent = new ConsulAgent({ ...consulTarget(provider.consul, certificates), requestTimeoutMs: REQUEST_TIMEOUT_MS });
  try {
    return await work(agent);
  } finally {
    agent.close();
  }
}
