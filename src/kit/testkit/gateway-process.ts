import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { GatewayAddresses } from '../../gateway/contract.ts';
import { eventually } from './eventually.ts';
import { ManagedProcess, type ProcessExit, type ProcessOptions } from './process.ts';
import { inCheckout, isCheckout, programInCheckout } from './programs.ts';

const COMMAND = isCheckout ? programInCheckout('src/cli/main.ts') : ['dist/cli/main.js'];

/** Runs `protogate up -c …` in its own process. */
export class GatewayProcess {
  readonly process: ManagedProcess;
  readonly addresses: GatewayAddresses;
  readonly #folder: string;

  private constructor(process: ManagedProcess, addresses: GatewayAddresses, folder: string) {
    this.process = process;
    this.addresses = addresses;
    this.#folder = folder;
  }

  /**
   * Starts a gateway and resolves when it is ready.
   * @param config the content of the configuration file, with absolute paths
   * @param isComplete false if a part of the gateway will never be ready. Then `addresses` is empty
   * @throws Error with the last log lines if the gateway exits before it is ready
   */
  static async start(config: object, isComplete = true, options: ProcessOptions = {}): Promise<GatewayProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-gateway-'));
    const file = join(folder, 'gateway.json');
    await writeFile(file, JSON.stringify(config));
    // In a checkout, tsconfig.json resolves the import of `protogate` in hosted modules.
    const cwd = inCheckout('.');
    const args = [...COMMAND, 'up', '-c', file, '--json', '--log-level', 'warn'];
    const gateway = await ManagedProcess.start(process.execPath, args, { cwd, ...options });
    try {
      return new GatewayProcess(gateway, await addressesOf(gateway, isComplete), folder);
    } catch (error) {
      await gateway.kill();
      await rm(folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** The log line that starts with `ready`. */
  get ready(): string {
    return this.process.log.find((line) => line.startsWith('ready ')) ?? '';
  }

  /** Log lines of level `error`. */
  get errorLines(): readonly string[] {
    return this.process.log.filter((line) => /"level":"error"/.test(line));
  }

  /** Sends SIGTERM, so that the gateway drains and leaves the clusters. Kills it after `graceMs` (default 30000). */
  async stop(graceMs = 30_000): Promise<ProcessExit> {
    const exit = await this.process.stop(graceMs);
    await rm(this.#folder, { recursive: true, force: true });
    return exit;
  }
}

async function addressesOf(gateway: ManagedProcess, isComplete: boolean): Promise<GatewayAddresses> {
  const readyLine = () => gateway.log.find((line) => line.startsWith(isComplete ? '{"ready":' : 'running, but not complete'));
  await eventually(() => !gateway.running || readyLine() !== undefined, { timeoutMs: 60_000 });
  const line = readyLine();
  if (line === undefined) throw new Error(`the gateway exited before it was ready:\n${gateway.log.slice(-20).join('\n')}`);
  return isComplete ? (JSON.parse(line) as GatewayAddresses) : { memberships: {} };
}
