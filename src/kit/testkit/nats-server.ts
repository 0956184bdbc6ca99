import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from './eventually.ts';
import { freePort } from './free-port.ts';
import { ManagedProcess } from './process.ts';
import { programOf } from './programs.ts';

export interface NatsServerOptions {
  /** Enables JetStream. Its store survives a restart. @default false */
  readonly jetStream?: boolean;
  /** Additional flags for `nats-server`, such as `['--user', 'u', '--pass', 'p']`. @default [] */
  readonly flags?: readonly string[];
  /** IP address for clients. @default '127.0.0.1' */
  readonly host?: string;
  /** See `ProcessOptions.within`. */
  readonly within?: readonly string[];
}

/** A real nats-server on a free port. */
export class NatsServer {
  readonly url: string;
  readonly #folder: string;
  readonly #start: () => Promise<ManagedProcess>;
  #process: ManagedProcess;

  private constructor(url: string, folder: string, start: () => Promise<ManagedProcess>, process: ManagedProcess) {
    this.url = url;
    this.#folder = folder;
    this.#start = start;
    this.#process = process;
  }

  /** Resolves when the server accepts clients. @throws ProtogateError CONFIG_INVALID if nats-server is not installed */
  static async start(options: NatsServerOptions = {}): Promise<NatsServer> {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-nats-'));
    const port = await freePort();
    const { host = '127.0.0.1', within = [] } = options;
    const url = `nats://${host}:${port}`;
    const args = ['--addr', host, '--port', String(port), ...(options.flags ?? [])];
    if (options.jetStream) args.push('--jetstream', '--store_dir', folder);
    const start = () => startServer(url, args, within);
    try {
      return new NatsServer(url, folder, start, await start());
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** The newest output lines of the server. */
  get log(): readonly string[] {
    return this.#process.log;
  }

  /** Sends SIGSTOP. Until `resume`, connections stay open but the server does not reply. */
  pause(): void {
    this.#process.signal('SIGSTOP');
  }

  resume(): void {
    this.#process.signal('SIGCONT');
  }

  /**
   * Starts lame duck mode. The server refuses new connections and notifies its clients. It closes their connections after the
   * `lame_duck_grace_period` of 10 s.
   */
  lameDuck(): void {
    this.#process.signal('SIGUSR2');
  }

  /** Loads the configuration file again. */
  reload(): void {
    this.#process.signal('SIGHUP');
  }

  /** Kills the server. Use `restart` to start it again. */
  async kill(): Promise<void> {
    await this.#process.kill();
  }

  /** Kills the server and starts it on the same port, with its JetStream store. */
  async restart(): Promise<void> {
    await this.#process.kill();
    this.#process = await this.#start();
  }

  /** Kills the server and removes its files. */
  async stop(): Promise<void> {
    await this.#process.kill();
    await rm(this.#folder, { recursive: true, force: true });
  }
}

async function startServer(url: string, args: readonly string[], within: readonly string[]): Promise<ManagedProcess> {
  const server = await ManagedProcess.start(programOf('nats-server'), args, { within });
  try {
    await eventually(async () => !server.running || sendsInfo(new URL(url)), { timeoutMs: 20_000, everyMs: 50 });
    if (!server.running) throw new Error(`nats-server exited during startup:\n${server.log.slice(-10).join('\n')}`);
    return server;
  } catch (error) {
    await server.kill();
    throw error;
  }
}

/** Connects and returns whether the server sends its INFO line, the first line for each client. */
async function sendsInfo({ port, hostname }: URL): Promise<boolean> {
  const socket = connect(Number(port), hostname).setTimeout(2000);
  try {
    return await new Promise((resolve) => {
      socket.once('data', (data) => resolve(data.toString().startsWith('INFO ')));
      for (const event of ['error', 'close', 'timeout']) socket.once(event, () => resolve(false));
    });
  } finally {
    socket.destroy();
  }
}
