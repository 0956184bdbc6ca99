import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { partsOf } from '../../gateway/api/readiness.ts';
import type { GatewayAddresses, StartGateway } from '../../gateway/contract.ts';
import { loadConfig } from '../../gateway/load-config.ts';
import { availablePeers, ConsulServer, eventually, freePort, NatsServer, Peer } from '../../kit/testkit/index.ts';
import { inCheckout, isCheckout, programOf } from '../../kit/testkit/programs.ts';
import { StandIn } from './stand-in.ts';

/** A cluster with one node, which hosts the kind Hello. The C# node also hosts the kind Counter. */
interface NodeOptions {
  /** Name of the cluster, of its Consul service and of the gateway's membership. */
  readonly name: string;
  readonly dialect: 'csharp' | 'go';
  /** Language and version of the node. */
  readonly node: string;
}

export interface DemoCluster extends NodeOptions {
  /** The node calls the method SayHello of an actor, and returns the reply. */
  sayHello(kind: string, identity: string): Promise<string>;
}

/** A cluster that the gateway can join. */
interface RunningCluster extends DemoCluster {
  /** How the gateway finds the node. */
  readonly provider: object;
  /** Address of the gateway in this cluster. */
  readonly listen: string;
}

const realNodes = {
  csharp: { name: 'dotnet', dialect: 'csharp', node: 'C# 1.8', flags: ['--lookup', 'activator'] },
  'go-p2': { name: 'go-2024', dialect: 'go', node: 'Go 2024', flags: ['--ttl', '15s'] },
  'go-s': { name: 'go-2026', dialect: 'go', node: 'Go 2026', flags: ['--ttl', '15s'] },
} as const;
type RealNode = keyof typeof realNodes;
const languages = { csharp: 'C#', go: 'Go' } as const;
const standIns: readonly NodeOptions[] = [
  { name: 'dotnet', dialect: 'csharp', node: 'C# stand-in' },
  { name: 'go', dialect: 'go', node: 'Go stand-in' },
];
const kindsOf = ({ dialect }: NodeOptions) => (dialect === 'csharp' ? ['Counter', 'Hello'] : ['Hello']);
const SCHEMAS = inCheckout('proto/demo');
/** The kind of a program on NATS. Its actors live in the C# cluster, and it has this name in the other clusters too. */
export const PROGRAM_KIND = 'hello.Hello';

interface Part {
  stop(): Promise<unknown>;
}

/** Small clusters of C# and Go nodes, and a gateway that is a member of all of them. */
export class DemoSystem {
  /** Messages about missing programs: what replaces each one, and how to get it. */
  readonly missing: string[] = [];
  clusters: readonly DemoCluster[] = [];
  addresses: GatewayAddresses = { memberships: {} };
  readonly #parts: Promise<Part>[] = [];
  readonly #stopped = new AbortController();
  readonly #hasProgram: boolean;

  /** @param hasProgram whether all nodes can call the kind `PROGRAM_KIND`. The caller starts the program, which needs NATS */
  constructor(hasProgram = false) {
    this.#hasProgram = hasProgram;
  }

  /**
   * Starts all parts. Resolves when the gateway is ready. Call `stop` also if this fails.
   * @param httpPort if it is in use, the gateway takes any port
   */
  async start(startGateway: StartGateway, logger: Logger, httpPort = 0): Promise<void> {
    const withoutConsul = problemWith('consul');
    const peers = availablePeers(Object.keys(realNodes) as RealNode[]).map(({ kind, absent = withoutConsul }) => ({ kind, absent }));
    const available = peers.filter(({ absent }) => absent === undefined);
    const replaced = standIns.filter(({ dialect }) => available.every(({ kind }) => realNodes[kind].dialect !== dialect));
    const reasonOf = ({ dialect }: NodeOptions) =>
      isCheckout
        ? peers.find(({ kind }) => realNodes[kind].dialect === dialect)?.absent
        : 'run `npm run demo -- --stay` in a clone of protogate';
    for (const reason of new Set(replaced.map(reasonOf))) {
      const names = replaced.filter((cluster) => reasonOf(cluster) === reason).map(({ dialect }) => languages[dialect]);
      this.missing.push(`No real ${names.join(' and ')} nodes: ${reason}`);
    }
    if (replaced.length > 0) this.missing.push('Stand-ins in TypeScript replace them. They use the same protocol.');
    const all = [...available.map(({ kind }) => realNodes[kind]), ...replaced];
    const consul = available.length > 0 ? this.#run(() => ConsulServer.start()) : undefined;
    const [nats, ...clusters] = await Promise.all([
      this.#startNats(),
      ...available.map(async ({ kind }) => this.#startNode(kind, (await consul!).url)),
      ...replaced.map((cluster) => startStandIn(cluster, all, this.#hasProgram)),
    ]);
    // The dashboard selects the first kind. This is Counter, as in the printed commands, if the C# cluster is the first one.
    clusters.sort((a, b) => a.dialect.localeCompare(b.dialect));
    this.clusters = clusters;
    const startAt = (port: number) => this.#startGateway(clusters, nats, startGateway, logger, port);
    await startAt(httpPort).catch((error) => {
      if ((toError(error).cause as NodeJS.ErrnoException | undefined)?.syscall !== 'listen') throw error;
      return startAt(0);
    });
  }

  /** Kills all processes and removes their files. The gateway and the stand-ins run in this process and end with it. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#parts.map(async (part) => (await part.catch(() => undefined))?.stop()));
  }

  /** Starts a part, unless the system has been stopped in the meantime. */
  #run<T extends Part>(start: () => Promise<T>): Promise<T> {
    this.#stopped.signal.throwIfAborted();
    const part = start();
    this.#parts.push(part);
    return part;
  }

  async #startNats(): Promise<string | undefined> {
    const problem = problemWith('nats-server');
    if (problem === undefined) return (await this.#run(() => NatsServer.start())).url;
    this.missing.push(`No calls over NATS: ${problem}`);
    return undefined;
  }

  async #startNode(kind: RealNode, consulUrl: string): Promise<RunningCluster> {
    const { flags, ...cluster } = realNodes[kind];
    const { peer } = await this.#run(async () => {
      const peer = await Peer.start({ kind, cluster: cluster.name, consulUrl, kinds: kindsOf(cluster), flags });
      return { peer, stop: () => peer.kill9() };
    });
    await peer.ready;
    const request = { type: 'hello.HelloRequest', json: { name: cluster.node }, timeoutMs: 5000 };
    return {
      ...cluster,
      provider: { consul: { url: consulUrl } },
      listen: '127.0.0.1:0',
      sayHello: async (home, identity) => {
        const { type, json } = await peer.call<{ type: string; json: { message: string } }>('request', {
          ...request,
          kind: home,
          identity,
        });
        if (type !== 'hello.HelloResponse') throw new Error(`${home} replied with ${JSON.stringify(json)}`);
        return json.message;
      },
    };
  }

  async #startGateway(
    clusters: readonly RunningCluster[],
    nats: string | undefined,
    startGateway: StartGateway,
    logger: Logger,
    httpPort: number,
  ): Promise<void> {
    const { folder } = await this.#run(async () => {
      const folder = await mkdtemp(join(tmpdir(), 'protogate-demo-'));
      return { folder, stop: () => rm(folder, { recursive: true, force: true }) };
    });
    const file = join(folder, 'gateway.json');
    const offer = (kind: string, from: string, as: string) => ({
      kind,
      from,
      as,
      to: clusters.map(({ name }) => name).filter((name) => name !== from),
    });
    const programs = this.#hasProgram ? [{ kind: PROGRAM_KIND, in: realNodes.csharp.name }] : [];
    const config = {
      memberships: clusters.map(({ name, dialect, listen, provider }) => ({ name, dialect, cluster: name, listen, provider })),
      programs,
      federation: [
        ...clusters.map((home) => offer('Hello', home.name, offeredName(home))),
        ...programs.map((program) => offer(program.kind, program.in, program.kind)),
      ],
      ...(nats !== undefined && { nats: { url: nats } }),
      http: { listen: `127.0.0.1:${httpPort}` },
      schemas: [SCHEMAS],
    };
    await writeFile(file, JSON.stringify(config, null, 2));
    const { config: checked, originOf } = await loadConfig({ file, env: {} });
    const gateway = await startGateway(checked, { logger, signal: this.#stopped.signal, originOf });
    const isReady = () => {
      const missing = partsOf(gateway.status()).find(([, { ready }]) => !ready);
      if (missing !== undefined) throw new Error(`${missing[0]}: ${missing[1].detail}`);
    };
    await eventually(isReady, { timeoutMs: 60_000 });
    this.addresses = gateway.addresses;
  }
}

/** Why a server cannot run here. */
function problemWith(server: 'consul' | 'nats-server'): string | undefined {
  try {
    programOf(server);
    return undefined;
  } catch (error) {
    return toError(error).message;
  }
}

async function startStandIn(cluster: NodeOptions, all: readonly NodeOptions[], hasProgram: boolean): Promise<RunningCluster> {
  const { name, dialect, node } = cluster;
  const kinds = kindsOf(cluster);
  const [port, gatewayPort] = [await freePort(), await freePort()];
  const offered = all.filter((other) => other !== cluster).map(offeredName);
  const others = [{ address: `127.0.0.1:${gatewayPort}`, kinds: hasProgram ? [...offered, PROGRAM_KIND] : offered }];
  const member = new StandIn({ dialect, name, port, kinds, schema: SCHEMAS, others });
  await member.join();
  return {
    ...cluster,
    provider: { static: { members: [{ address: `127.0.0.1:${port}`, kinds }] } },
    listen: `127.0.0.1:${gatewayPort}`,
    sayHello: (home, identity) => member.sayHello(home, identity, node),
  };
}

/** Name of the kind Hello in the other clusters. They have their own kind Hello. */
export function offeredName({ name }: { readonly name: string }): string {
  return `${name}.Hello`;
}
