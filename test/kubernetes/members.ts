import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { PACKAGE_FOLDER } from '../../src/common/package.ts';
import { eventually, freePort, GatewayProcess, ManagedProcess, Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { moduleInCheckout } from '../../src/kit/testkit/programs.ts';
import { extract, find } from '../programs.ts';
import type { Json } from './api-server.ts';
import type { TestNamespace, TestPod } from './namespace.ts';

export const CLUSTER = 'shop';
const STRING = 'google.protobuf.StringValue';

/** A process in a pod. Call `setPodVariables` before you start one. Members in C# and Go host the kind `Hello`, gateways the kind `TsEcho`. */
export interface PodProcess {
  /** For C#, with its lookup. */
  readonly program: 'gateway' | 'go' | `csharp ${string}`;
  readonly pod: TestPod;
  readonly process: ManagedProcess;
  /** The sorted addresses in its member list. */
  members(): Promise<readonly string[]>;
  readonly address: string;
  /** A gateway calls `Hello`, the others call `TsEcho`. Rejects without the right reply. */
  call(identity: string): Promise<void>;
  /** Leaves the cluster and exits. */
  stop(): Promise<void>;
}

export type Dialect = 'csharp' | 'go';

const UNSHARE = ['--user', '--map-root-user', '--mount', '--uts'];

/** Value for the `skip` option of a test. */
export function skipWithoutMembers(dialect: Dialect): string | false {
  if (dialect === 'csharp') return skipWithout('csharp');
  if (process.env['PROTOGATE_PEERS'] === 'none') return 'go-s-kubernetes: disabled by PROTOGATE_PEERS=none: unset it';
  if (spawnSync('unshare', [...UNSHARE, 'mount', '-t', 'tmpfs', 'none', '/run']).status !== 0)
    return 'go-s-kubernetes needs its own host name and mounts: allow user namespaces (unshare --user)';
  return extract('go-s-kubernetes') ?? false;
}

export interface MemberOptions {
  /** For C#. */
  readonly lookup?: string | undefined;
  /** For Go. */
  readonly port?: number;
}

export async function startMember(
  dialect: Dialect,
  namespace: TestNamespace,
  pod: TestPod,
  { lookup = 'identity', port }: MemberOptions = {},
): Promise<PodProcess> {
  return dialect === 'csharp' ? startCsharp(namespace, pod, lookup) : startGo(namespace, pod, port ?? (await freePort()));
}

async function startCsharp(namespace: TestNamespace, pod: TestPod, lookup: string): Promise<PodProcess> {
  const { url, serviceAccount } = namespace.optionsOf(pod);
  const flags = ['--host', pod.ip, '--kubernetes', url, '--service-account', serviceAccount, '--pod', pod.name, '--lookup', lookup];
  const peer = await Peer.start({ kind: 'csharp', cluster: CLUSTER, consulUrl: 'unused', kinds: ['Hello'], flags });
  const { address } = await peer.ready;
  return {
    ...{ program: `csharp ${lookup}`, pod, address, process: peer.process },
    async members() {
      const { members } = await peer.call<{ members: { host: string; port: number }[] }>('members');
      return members.map(({ host, port }) => `${host}:${port}`).sort();
    },
    async call(identity) {
      const request = { kind: 'TsEcho', identity, type: 'hello.HelloRequest', json: { name: identity }, raw: true, timeoutMs: 20_000 };
      expect(JSON.stringify(await peer.call('request', request)), `"name":"${identity}"`);
    },
    stop: async () => void (await peer.stop()),
  };
}

/** The provider of Go takes the name of its pod from the host name, and its token from a fixed folder. */
const IN_POD = `hostname "$1" && mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io &&
  ln -s "$2" /run/secrets/kubernetes.io/serviceaccount && shift 2 && exec "$@"`;

/** The program calls `TsEcho` for each line of its input, one after the other, and leaves at an empty line. */
async function startGo(namespace: TestNamespace, pod: TestPod, port: number): Promise<PodProcess> {
  const { serviceAccount } = namespace.configOf(pod);
  const args = [...UNSHARE, 'sh', '-c', IN_POD, 'sh', pod.name, serviceAccount, find('go-s-kubernetes')!, pod.ip, `${port}`, CLUSTER];
  const process = await ManagedProcess.start('unshare', args);
  let topology = '';
  const waiting: ((line: string) => void)[] = [];
  process.onLine((line) => {
    if (line.startsWith('topology ')) topology = line;
    else if (line.startsWith('answer ')) waiting.shift()?.(line);
  });
  void process.exited.then(() => {
    for (const resolve of waiting.splice(0)) resolve('the process has ended');
  });
  await eventually(() => process.log.some((line) => line.includes('Pod watcher started')), { timeoutMs: 60_000 });
  return {
    ...{ program: 'go', pod, address: `${pod.ip}:${port}`, process },
    members: async () => Array.from(topology.matchAll(/host:"(.*?)"\s+port:(\d+)/g), ([, host, port]) => `${host}:${port}`).sort(),
    async call(identity) {
      process.writeLine(identity);
      expect(await new Promise<string>((resolve) => waiting.push(resolve)), 'value:"from go"');
    },
    async stop() {
      process.writeLine('');
      await process.endsWithin(30_000);
    },
  };
}

export interface PodGateway extends PodProcess {
  /** Reads a path of its HTTP API. */
  get(path: string): Promise<Json>;
}

/** Resolves when `/readyz?started` succeeds, as a startup probe waits for it. A gateway that is a member hosts `TsEcho`. */
export async function startGateway(
  dialect: Dialect,
  namespace: TestNamespace,
  pod: TestPod,
  role: 'member' | 'client',
): Promise<PodGateway> {
  const [address, http] = [`${pod.ip}:${await freePort()}`, `${pod.ip}:${await freePort()}`];
  const kubernetes = {
    ...namespace.configOf(pod),
    ...(role === 'client' && { serviceAccount: await namespace.account(['list', 'watch']) }),
  };
  const config = {
    memberships: [{ name: CLUSTER, dialect, cluster: CLUSTER, listen: address, provider: { kubernetes }, wire: { types: [STRING] } }],
    http: { listen: http },
    schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
    limits: { requestTimeout: '20s' },
    ...(role === 'member' && { host: moduleInCheckout('test/kubernetes/echo-module.ts') }),
  };
  const gateway = await GatewayProcess.start(config, role === 'client');
  const url = `http://${http}`;
  await eventually(async () => (await fetch(`${url}/readyz?started`)).ok, { timeoutMs: 60_000 });
  const get = async (path: string): Promise<Json> => (await fetch(url + path)).json();
  const [path, body, headers] = dialect === 'go' ? ['-', '"Ada"', { 'grain-type': STRING }] : ['SayHello', '{"name":"Ada"}', {}];
  return {
    ...{ program: 'gateway', pod, address, process: gateway.process },
    get,
    members: async () => (await get('/v1/members')).map((member: Json) => member.address).sort(),
    async call(identity) {
      const init = { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } };
      expect(
        await (await fetch(`${url}/v1/grains/Hello/${identity}/${path}`, init)).text(),
        dialect === 'go' ? 'go says Ada' : 'Hello Ada',
      );
    },
    stop: async () => void (await gateway.stop()),
  };
}

function expect(reply: string, part: string): void {
  if (!reply.includes(part)) throw new Error(`wrong reply: ${reply}`);
}
