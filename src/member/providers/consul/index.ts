import type { ProviderFactory } from '../../cluster/members/provider.ts';
import { isClusterDialect } from '../../dialects/index.ts';
import { type ConsulOptions, settingsOf } from './options.ts';
import { PlainServices } from './plain-services.ts';
import { ConsulProvider } from './provider.ts';

export type { ConsulOptions } from './options.ts';

/**
 * Finds members through a Consul agent. Registers this member in the same way as the Consul provider of C# or Go (docs/protocol/consul.md).
 * Restarts of the agent, errors, empty responses and index resets do not remove a live member. Kotlin nodes are found by a plain service
 * definition, and this member is not registered.
 */
export function consul(options: ConsulOptions): ProviderFactory {
  return ({ dialect, logger }) =>
    isClusterDialect(dialect) ? new ConsulProvider(settingsOf(options), dialect, logger) : new PlainServices(settingsOf(options), logger);
}
