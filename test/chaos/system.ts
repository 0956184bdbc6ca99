import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type NatsConnection } from 'nats';
import { ConsulServer, eventually, freePort, GatewayProcess, type ManagedProcess, NatsServer, Peer } from '../../src/kit/testkit/index.ts';
import { inCheckout, moduleInCheckout } from '../../src/kit/testkit/programs.ts';
import { CONSUL_HOST, isInOwnNetwork, type Machine, Network } from '../network.ts';
import { type Caller, httpCaller, natsCaller, peerCaller, streamCaller } from './callers.ts';
import { BUCKET, HOMES, type Home, KINDS, STREAM, serviceOf } from './list.ts';
import { serveProgram } from './program.ts';

export interface SystemOptions {
  readonly gateways: number;
  readonly natsServers: number;
  /** The clusters with a real C# or Go member. It only calls actors. */
  readonly peers: readonly Home[];
  /** See without.ts. */
  readonly without?: string | undefined;
  /** Gets the logs. */
  readonly folder: string;
}

/** The machine of one process. After a restart, the process has the same addresses. */
export interface Node extends Machine {
  readonly name: string;
  readonly ports: Readonly<Record<Home | 'http' | 'routes', number>>;
}

export const PATIENCE = { timeoutMs: 90_000, everyMs: 250 };

/**
 * Consul, NATS servers, a C# and a Go cluster, and gateways that host actors in both. Each cluster can call the actors of the other one.
 * If this process has its own network, each other process gets a machine. Otherwise all use 127.0.0.1, and `network` is undefined.
 */
export class System {
  readonly options: SystemOptions;
  network: Network | undefined;
  gateways: readonly Node[] = [];
  /** A gateway that runs only while a fault needs it. */
  spare!: Node;
  servers: readonly (Node & { readonly server: NatsServer; readonly client: NatsConnection })[] = [];
  peers: readonly (Node & { readonly cluster: Home })[] = [];
  callers: readonly Caller[] = [];
  #consul: ConsulServer | undefined;
  #emptyConsul: ConsulServer | undefined;
  readonly #peers = new Map<Home, Peer>();
  /** All gateways and peers, also those that have ended. */
  readonly #processes: { readonly name: string; readonly process: ManagedProcess }[] = [];

  constructor(options: SystemOptions) {
    this.options = options;
  }

  /** Call `stop` also if this fails. */
  async start(): Promise<void> {
    const { gateways, natsServers, peers } = this.options;
    if (isInOwnNetwork) this.network = await Network.start();
    const nodes = (name: string, length: number) => Promise.all(Array.from({ length }, (_, i) => this.#addNode(`${name}-${i + 1}`)));
    this.gateways = await nodes('gateway', gateways);
    this.spare = await this.#addNode('gateway-spare');
    this.peers = await Promise.all(peers.map(async (cluster) => ({ cluster, ...(await this.#addNode(cluster)) })));
    this.#consul = await ConsulServer.start(this.network && { host: CONSUL_HOST });
    this.#emptyConsul = await ConsulServer.start(this.network && { host: CONSUL_HOST });
    await Promise.all([this.#startNats(await nodes('nats', natsServers)), ...this.peers.map((peer) => this.#startPeer(peer))]);
    await Promise.all(this.gateways.map((gateway) => this.startGateway(gateway)));
    this.callers = [
      ...this.gateways.map((gateway) => httpCaller(gateway.name, httpAddressOf(gateway))),
      ...this.servers.flatMap(({ name, client }) => [natsCaller(name, client), streamCaller(name, client)]),
      ...peers.map((cluster) => peerCaller(cluster, () => this.#peers.get(cluster)!)),
    ];
    await this.recovery();
  }

  /** @param isAlone it uses an empty Consul */
  async startGateway(gateway: Node, isAlone = false): Promise<void> {
    // Each gateway prefers another server.
    const urls = this.servers.map(({ server }) => server.url);
    const url = urls.map((_, i) => urls[(i + this.gateways.indexOf(gateway) + 1) % urls.length]).join(',');
    const consul = isAlone ? this.#emptyConsul! : this.#consul!;
    const env = { CHAOS_NATS: url, CHAOS_WITHOUT: this.options.without };
    const started = await GatewayProcess.start(this.#configOf(gateway, url, consul), true, { env, within: gateway.within });
    this.#processes.push({ name: gateway.name, process: started.process });
    // `stop` removes the configuration file.
    void started.process.exited.then(() => started.stop());
  }

  /** The latest process of a gateway or a peer. */
  processOf(node: Node): ManagedProcess {
    return this.#processes.findLast(({ name }) => name === node.name)!.process;
  }

  /** The NATS server that leads the bucket of the actors. */
  leader(): Promise<System['servers'][number]> {
    return eventually(async () => {
      const { cluster } = await this.#jetStream(`STREAM.INFO.KV_${BUCKET}`);
      return this.servers.find(({ name }) => name === cluster?.leader) ?? false;
    }, PATIENCE);
  }

  /** Resolves when the gateways have taken all messages from the stream. */
  async streamIsEmpty(): Promise<void> {
    await eventually(async () => {
      const { num_pending, num_ack_pending } = await this.#jetStream(`CONSUMER.INFO.${STREAM}.gateways`);
      assert.deepEqual([num_pending, num_ack_pending], [0, 0], 'messages wait in the stream');
    }, PATIENCE);
  }

  /** Resolves when all gateways are ready, and list exactly the running members. */
  async recovery(): Promise<void> {
    await eventually(async () => {
      // C# and Go members end if they are evicted. A service manager would start them again.
      for (const peer of this.peers) if (!this.processOf(peer).running) await this.#startPeer(peer);
      for (const gateway of this.gateways) {
        assert.ok(this.processOf(gateway).running, `${gateway.name} has ended`);
        await get(gateway, 'readyz?all');
        const members = JSON.parse(await get(gateway, 'v1/members')) as readonly unknown[];
        assert.equal(
          members.length,
          HOMES.length * this.gateways.length + this.peers.length,
          `${gateway.name}: ${JSON.stringify(members)}`,
        );
      }
    }, PATIENCE);
  }

  /** Ends all processes, and writes their logs. */
  async stop(): Promise<void> {
    await Promise.all(this.#processes.map(({ process }) => process.kill()));
    await Promise.all(this.servers.flatMap(({ server, client }) => [client.close(), server.stop()]));
    await Promise.all([this.#consul?.stop(), this.#emptyConsul?.stop(), this.network?.stop()]);
    for (const { name, process } of this.#processes)
      await writeFile(join(this.options.folder, `${name}.log`), `--- process ${process.pid}\n${process.log.join('\n')}\n`, { flag: 'a' });
  }

  async #addNode(name: string): Promise<Node> {
    const machine = (await this.network?.addMachine()) ?? { host: '127.0.0.1', within: [] };
    return {
      name,
      ports: { csharp: await freePort(), go: await freePort(), http: await freePort(), routes: await freePort() },
      ...machine,
    };
  }

  async #startNats(nodes: readonly Node[]): Promise<void> {
    const routeTo = ({ host, ports }: Node) => `nats://${host}:${ports.routes}`;
    for (const node of nodes) {
      const cluster = ['--cluster_name', 'chaos', '--cluster', routeTo(node), '--routes', nodes.map(routeTo).join(',')];
      const flags = ['--name', node.name, '--log', join(this.options.folder, `${node.name}.log`), ...(nodes.length > 1 ? cluster : [])];
      const server = await NatsServer.start({ jetStream: true, flags, host: node.host, within: node.within });
      // Each client stays with its server, also if this server is cut off from the others.
      const client = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 250, ignoreClusterUpdates: true });
      serveProgram(client);
      this.servers = [...this.servers, { server, client, ...node }];
    }
    const stream = { name: STREAM, subjects: ['appends.>'], num_replicas: nodes.length };
    await eventually(() => this.#jetStream(`STREAM.CREATE.${STREAM}`, stream), PATIENCE);
  }

  async #startPeer({ cluster, name, host, within }: System['peers'][number]): Promise<void> {
    // No fault hits the peers. With a long TTL, a busy machine does not evict them.
    const flags = ['--host', host, ...(cluster === 'csharp' ? ['--consul-ttl', '30000'] : ['--ttl', '30s'])];
    const kind = cluster === 'csharp' ? 'csharp' : 'go-s';
    const peer = await Peer.start({ kind, cluster, consulUrl: this.#consul!.url, kinds: ['Hello'], flags, within });
    this.#processes.push({ name, process: peer.process });
    this.#peers.set(cluster, peer);
    await peer.ready;
  }

  #configOf(gateway: Node, url: string, consul: ConsulServer): object {
    const route = { kind: '$1', identity: '$2', method: 'SayHello' };
    return {
      memberships: HOMES.map((name) => ({
        ...{ name, dialect: name, cluster: name, listen: `${gateway.host}:${gateway.ports[name]}` },
        ...(name === 'csharp' && { lookup: 'partition-identity' }),
        provider: { consul: { url: consul.url } },
      })),
      nats: { url },
      http: { listen: httpAddressOf(gateway) },
      schemas: [inCheckout('proto/demo'), inCheckout('test/chaos/lists.proto')],
      host: moduleInCheckout('test/chaos/actors.ts'),
      programs: HOMES.map((home) => ({
        kind: serviceOf('Program', home),
        in: home,
        state: { bucket: BUCKET },
      })),
      federation: this.peers.flatMap(({ cluster }) => {
        const from = cluster === 'go' ? 'csharp' : 'go';
        return KINDS.map((kind) => ({ kind: serviceOf(kind, from), from, to: [cluster] }));
      }),
      // No message becomes a dead letter, so each one must be applied.
      streams: [{ stream: STREAM, durable: 'gateways', filter: 'appends.*.*', route, maxDeliver: 1000, backoff: ['1s'] }],
    };
  }

  /** A request to the JetStream API. */
  async #jetStream(subject: string, body?: object): Promise<JetStreamReply> {
    const reply = await this.servers[0]!.client.request(`$JS.API.${subject}`, body ? JSON.stringify(body) : '', { timeout: 2000 });
    const json = reply.json<JetStreamReply>();
    assert.equal(json.error, undefined, `${subject}: ${json.error?.description}`);
    return json;
  }
}

interface JetStreamReply {
  readonly error?: { readonly description: string };
  readonly cluster?: { readonly leader?: string };
  readonly num_pending?: number;
  readonly num_ack_pending?: number;
}

function httpAddressOf({ host, ports }: Node): string {
  return `${host}:${ports.http}`;
}

async function get(gateway: Node, path: string): Promise<string> {
  const response = await fetch(`http://${httpAddressOf(gateway)}/${path}`, { signal: AbortSignal.timeout(5000) });
  const text = await response.text();
  assert.ok(response.ok, `${gateway.name}: ${text}`);
  return text;
}
