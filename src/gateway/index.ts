// The gateway for library users. The first call loads its modules: programs that only use actors do not load NATS, HTTP and the
// configuration.

import type { GatewayConfig, LoadedConfig } from './config/index.ts';
import type { GatewayDependencies, RunningGateway } from './contract.ts';
import type { ConfigSources } from './load-config.ts';

export type { GatewayConfig, LoadedConfig } from './config/index.ts';
export type { GatewayAddresses, GatewayDependencies, RunningGateway } from './contract.ts';
export type { HostModule } from './hosting/host-module.ts';
export type { ConfigSources } from './load-config.ts';

/**
 * Loads a configuration. Flags override the environment, which overrides the file, which overrides the defaults.
 * @throws ConfigError (CONFIG_INVALID) with all problems, each with its key and source
 */
export async function loadConfig(sources: ConfigSources): Promise<LoadedConfig> {
  const config = await import('./load-config.ts');
  return config.loadConfig(sources);
}

/**
 * Starts a gateway. Resolves when it has joined all clusters and accepts requests. If a part has to wait for something else, for example
 * because Consul is down, it resolves when the reason is known, and the part continues to start in the background: see
 * `RunningGateway.status`.
 * @throws ProtogateError if the configuration is wrong or an address is in use; everything is stopped then
 */
export async function startGateway(config: GatewayConfig, dependencies: GatewayDependencies): Promise<RunningGateway> {
  const gateway = await import('./gateway.ts');
  return gateway.startGateway(config, dependencies);
}
