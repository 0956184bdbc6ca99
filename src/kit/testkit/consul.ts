import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually } from './eventually.ts';
import { freePort } from './free-port.ts';
import { ManagedProcess } from './process.ts';
import { programOf } from './programs.ts';

export interface ConsulServerOptions {
  /** Stores the data on disk, so that registrations survive a restart. @default false */
  readonly persistent?: boolean;
  /** Enables ACLs with the default policy `deny`. This token has all permissions. @default no ACLs */
  readonly managementToken?: string;
  /** Starts a client agent that joins the cluster of this server. @default the agent is a server itself */
  readonly clientOf?: ConsulServer;
  /** IP address of the HTTP API. @default '127.0.0.1' */
  readonly host?: string;
}

/** Part of the Consul configuration file. */
interface AgentConfig {
  readonly node_name: string;
  readonly client_addr: string;
  readonly ports: { readonly http: number; readonly serf_lan: number };
}

/** A real Consul agent, server or client, on free ports. Its files are in a temporary folder. */
export class ConsulServer {
  readonly url: string;
  readonly #config: AgentConfig;
  readonly #folder: string;
  readonly #options: ConsulServerOptions;
  #process: ManagedProcess;

  private constructor(config: AgentConfig, folder: string, options: ConsulServerOptions, process: ManagedProcess) {
    this.url = urlOf(config);
    this.#config = config;
    this.#folder = folder;
    this.#options = options;
    this.#process = process;
  }

  /** Resolves when services can be registered. @throws ProtogateError CONFIG_INVALID if Consul is not installed */
  static async start(options: ConsulServerOptions = {}): Promise<ConsulServer> {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-consul-'));
    for (let attempt = 1; ; attempt++) {
      const config = await agentConfig(options, options.clientOf === undefined ? undefined : options.clientOf.#config);
      await writeFile(join(folder, 'agent.json'), JSON.stringify(config));
      try {
        return new ConsulServer(config, folder, options, await startAgent(config, folder, options));
      } catch (error) {
        // Another program may use the UDP port of serf_lan: `freePort` reserves only TCP ports.
        if (attempt < 3) continue;
        await rm(folder, { recursive: true, force: true });
        throw error;
      }
    }
  }

  /** The newest output lines of the agent. */
  get log(): readonly string[] {
    return this.#process.log;
  }

  /** Sends SIGSTOP. Until `resume`, the agent accepts connections but does not reply. */
  pause(): void {
    this.#process.signal('SIGSTOP');
  }

  resume(): void {
    this.#process.signal('SIGCONT');
  }

  /** Kills the agent. Use `restart` to start it again. */
  async kill(): Promise<void> {
    await this.#process.kill();
  }

  /** Kills the agent and starts it on the same ports. Registrations survive only if it is `persistent` or a client. */
  async restart(): Promise<void> {
    await this.#process.kill();
    this.#process = await startAgent(this.#config, this.#folder, this.#options);
  }

  /** Kills the agent and removes its files. */
  async stop(): Promise<void> {
    await this.#process.kill();
    await rm(this.#folder, { recursive: true, force: true });
  }
}

function urlOf({ client_addr, ports }: AgentConfig): string {
  return `http://${client_addr}:${ports.http}`;
}

/** The output of `consul version`, by program. It costs half as much as the start of an agent. */
const versions = new Map<string, Promise<{ readonly stdout: string }>>();

async function agentConfig(
  { persistent = false, managementToken, host = '127.0.0.1' }: ConsulServerOptions,
  server: AgentConfig | undefined,
) {
  const program = programOf('consul');
  if (!versions.has(program)) versions.set(program, promisify(execFile)(program, ['version']));
  const { stdout } = await versions.get(program)!;
  const [major = 0, minor = 0] = /v(\d+)\.(\d+)/.exec(stdout)?.slice(1).map(Number) ?? [];
  const since = (release: number) => major > 1 || minor >= release;
  return {
    node_name: server === undefined ? 'protogate' : 'protogate-client',
    bind_addr: '127.0.0.1',
    client_addr: host,
    log_level: 'warn',
    disable_update_check: true,
    ports: {
      http: await freePort(),
      server: await freePort(),
      serf_lan: await freePort(),
      serf_wan: -1,
      dns: -1,
      grpc: -1,
      // Older agents reject this key. Without this key, newer agents use a fixed port.
      ...(since(14) ? { grpc_tls: -1 } : {}),
    },
    ...(server === undefined ? {} : { retry_join: [`127.0.0.1:${server.ports.serf_lan}`] }),
    ...(persistent ? { server: true, bootstrap_expect: 1, performance: { raft_multiplier: 1 } } : {}),
    ...(managementToken
      ? {
          acl: {
            enabled: true,
            default_policy: 'deny',
            tokens: { [since(11) ? 'initial_management' : 'master']: managementToken, agent: managementToken },
          },
        }
      : {}),
  };
}

/** Resolves when the cluster has a leader and the agent's own node is registered. Then services can be registered. */
async function startAgent(
  config: AgentConfig,
  folder: string,
  { persistent, managementToken, clientOf }: ConsulServerOptions,
): Promise<ManagedProcess> {
  const mode = persistent || clientOf !== undefined ? ['-data-dir', join(folder, 'data')] : ['-dev'];
  const agent = await ManagedProcess.start(programOf('consul'), ['agent', ...mode, '-config-file', join(folder, 'agent.json')]);
  try {
    await eventually(
      async () => {
        if (!agent.running) return true;
        const headers = managementToken ? { 'x-consul-token': managementToken } : {};
        const response = await fetch(`${urlOf(config)}/v1/health/node/${config.node_name}`, { headers, signal: AbortSignal.timeout(2000) });
        return response.ok && ((await response.json()) as unknown[]).length > 0;
      },
      { timeoutMs: 30_000, everyMs: 100 },
    );
    if (!agent.running) throw new Error(`consul exited during startup:\n${agent.log.slice(-10).join('\n')}`);
    return agent;
  } catch (error) {
    await agent.kill();
    throw error;
  }
}
