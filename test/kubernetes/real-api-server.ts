import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually, freePort, ManagedProcess } from '../../src/kit/testkit/index.ts';
import { extract, find, install } from '../programs.ts';
import { type ApiServer, send } from './api-server.ts';

/** Installs missing programs in the cache, if this machine has their packages. Returns which program is missing, and how to get it. */
export async function missingProgram(): Promise<string | undefined> {
  return extract('kube-apiserver') ?? install('etcd');
}

/** A real `kube-apiserver` with an empty cluster. */
export class RealApiServer implements ApiServer {
  readonly url: string;
  readonly #server: ManagedProcess;
  readonly #etcd: ManagedProcess;
  readonly #folder: string;

  private constructor(port: number, server: ManagedProcess, etcd: ManagedProcess, folder: string) {
    this.url = `https://127.0.0.1:${port}`;
    this.#server = server;
    this.#etcd = etcd;
    this.#folder = folder;
  }

  /** @throws Error if a program is missing */
  static async start(): Promise<RealApiServer> {
    const missing = await missingProgram();
    if (missing !== undefined) throw new Error(missing);
    const folder = mkdtempSync(join(tmpdir(), 'protogate-kubernetes-'));
    const [port, etcdPort, peerPort] = [await freePort(), await freePort(), await freePort()];
    const [client, peer] = [`http://127.0.0.1:${etcdPort}`, `http://127.0.0.1:${peerPort}`];
    const key = join(folder, 'key.pem');
    const tokens = join(folder, 'tokens.csv');
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    writeFileSync(key, privateKey.export({ type: 'sec1', format: 'pem' }));
    writeFileSync(tokens, 'admin,admin,admin,system:masters\n');
    const flags = (values: Readonly<Record<string, string>>) => Object.entries(values).map(([name, value]) => `--${name}=${value}`);
    const etcd = await ManagedProcess.start(
      find('etcd')!,
      flags({
        'data-dir': join(folder, 'etcd'),
        'listen-client-urls': client,
        'advertise-client-urls': client,
        'listen-peer-urls': peer,
        'initial-advertise-peer-urls': peer,
        'initial-cluster': `default=${peer}`,
        // Without it, the watches of C# and Go members fail after 3 s with etcd 3.4.
        'experimental-watch-progress-notify-interval': '400ms',
      }),
    );
    const server = await ManagedProcess.start(
      find('kube-apiserver')!,
      flags({
        'etcd-servers': client,
        'bind-address': '127.0.0.1',
        'advertise-address': '127.0.0.1',
        'secure-port': String(port),
        'cert-dir': join(folder, 'certs'),
        'service-account-issuer': 'https://test',
        'service-account-signing-key-file': key,
        'service-account-key-file': key,
        'service-cluster-ip-range': '10.0.0.0/24',
        'endpoint-reconciler-type': 'none',
        'authorization-mode': 'RBAC',
        'token-auth-file': tokens,
      }),
    );
    const api = new RealApiServer(port, server, etcd, folder);
    const isReady = async () => {
      if (!server.running) throw new Error(server.log.slice(-5).join('\n'));
      return send(api, 'GET', '/api/v1/namespaces/default');
    };
    try {
      await eventually(isReady, { timeoutMs: 120_000 });
      return api;
    } catch (error) {
      await api.stop();
      throw error;
    }
  }

  get ca(): string {
    return readFileSync(join(this.#folder, 'certs/apiserver.crt'), 'utf8');
  }

  freeze(): void {
    this.#server.signal('SIGSTOP');
  }

  resume(): void {
    this.#server.signal('SIGCONT');
  }

  async stop(): Promise<void> {
    await Promise.all([this.#server.kill(), this.#etcd.kill()]);
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
