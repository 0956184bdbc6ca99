import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { eventually, freePort, ManagedProcess } from '../../../src/kit/testkit/index.ts';
import { CACHE, find, install } from './programs.ts';

const PEERS = resolve(PACKAGE_FOLDER, process.env['PROTOGATE_PEERS'] ?? '../shared/peers');

/** Installs missing programs in the cache, if this machine has their packages. Returns which program is missing, and how to get it. */
export async function missingProgram(): Promise<string | undefined> {
  mkdirSync(CACHE, { recursive: true });
  const archive = existsSync(PEERS) ? readdirSync(PEERS).find((file) => /^kube-apiserver-.*-linux-x64\.tar\.xz$/.test(file)) : undefined;
  if (find('kube-apiserver') === undefined && archive !== undefined) execFileSync('tar', ['-xJf', join(PEERS, archive), '-C', CACHE]);
  if (find('kube-apiserver') === undefined) return 'kube-apiserver is missing: put it on the PATH, or set PROTOGATE_KUBE_APISERVER';
  return install('etcd');
}

/** A real Kubernetes API server with an empty cluster. Nothing runs its pods. */
export class KubeApiServer {
  readonly #port: number;
  readonly #processes: readonly ManagedProcess[];
  readonly #folder: string;

  private constructor(port: number, processes: readonly ManagedProcess[], folder: string) {
    this.#port = port;
    this.#processes = processes;
    this.#folder = folder;
  }

  static async start(): Promise<KubeApiServer> {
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
    const api = new KubeApiServer(port, [server, etcd], folder);
    const isReady = async () => {
      if (!server.running) throw new Error(server.log.slice(-5).join('\n'));
      return (await api.send('GET', '/api/v1/namespaces/default')).status === 200;
    };
    try {
      await eventually(isReady, { timeoutMs: 120_000 });
      return api;
    } catch (error) {
      await api.stop();
      throw error;
    }
  }

  async send(method: 'GET' | 'POST', path: string, body?: object): Promise<{ readonly status: number; readonly body: string }> {
    const headers = { authorization: 'Bearer admin', 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      const options = { host: '127.0.0.1', port: this.#port, method, path, headers, rejectUnauthorized: false };
      const sent = request(options, (response) => {
        text(response).then((body) => resolve({ status: response.statusCode!, body }), reject);
      });
      sent.once('error', reject).end(body && JSON.stringify(body));
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.kill()));
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
