import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext } from 'node:test';
import { type ConnectionOptions, connect, headers, type MsgHdrs, type NatsConnection } from 'nats';
import { Cluster, type ClusterOptions, consul, type Logger, type RunningGateway, silentLogger } from '../../src/index.ts';
import {
  ConsulServer,
  type ConsulServerOptions,
  GatewayProcess,
  type ManagedProcess,
  NatsServer,
  Peer,
  type PeerKind,
  type PeerOptions,
} from '../../src/kit/testkit/index.ts';
import { startInProcess, type TestConfig, withDefaults } from './in-process.ts';
import { recordingLogger } from './nats-api/echo-client.ts';

export interface RigOptions {
  readonly jetStream?: boolean;
  /** The content of a configuration file for nats-server. */
  readonly natsConfig?: string;
  /** For `rig.nats`, such as its user. */
  readonly client?: ConnectionOptions;
  readonly consul?: ConsulServerOptions;
}

export type Servers = Pick<Rig, 'consul' | 'server' | 'nats' | 'folder'>;
type Fields = Readonly<Record<string, string>>;

export function natsHeaders(fields: Fields): MsgHdrs {
  const created = headers();
  for (const [name, value] of Object.entries(fields)) created.set(name, value);
  return created;
}

/** Consul, nats-server, and the gateways, members and clients of a test. The rig closes everything that it has started. */
export class Rig {
  readonly consul: ConsulServer;
  readonly server: NatsServer;
  /** A client of `server`. It connects again after a restart. */
  readonly nats: NatsConnection;
  /** A temporary folder. */
  readonly folder: string;
  /** The log of the gateways in this process. */
  readonly logger = recordingLogger();
  /** The members and clients that `join` has started. */
  readonly members: Cluster[] = [];
  readonly #closers: (() => unknown)[] = [];
  readonly #processes: ManagedProcess[] = [];
  #stopServers = async () => {};

  protected constructor(servers: Servers) {
    this.consul = servers.consul;
    this.server = servers.server;
    this.nats = servers.nats;
    this.folder = servers.folder;
  }

  /** Starts a rig that closes after a test. */
  static async forTest(t: TestContext, options?: RigOptions): Promise<Rig> {
    const rig = await Rig.start(options);
    t.after(() => rig.close());
    return rig;
  }

  /** Starts a rig that closes after the last test of the file. Await it before the first test. */
  static async forFile(options?: RigOptions): Promise<Rig> {
    const rig = await Rig.start(options);
    after(() => rig.close());
    return rig;
  }

  /** Starts a rig that the caller must close. */
  static async start({ jetStream = false, natsConfig, client, consul: agent }: RigOptions = {}): Promise<Rig> {
    const folder = await mkdtemp(join(tmpdir(), 'protogate-rig-'));
    const file = join(folder, 'nats.conf');
    if (natsConfig !== undefined) await writeFile(file, natsConfig);
    const flags = natsConfig === undefined ? [] : ['--config', file];
    const [consul, server] = await Promise.all([ConsulServer.start(agent), NatsServer.start({ jetStream, flags })]);
    const nats = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 50, ...client });
    const rig = new Rig({ consul, server, nats, folder });
    rig.#stopServers = async () => {
      await nats.close();
      await Promise.all([consul.stop(), server.stop()]);
      await rm(folder, { recursive: true, force: true });
    };
    return rig;
  }

  /** Returns a rig for one test, with the same servers. It has its own log, and closes what it has started after the test. */
  sharedWith(t: TestContext): Rig {
    const rig = new Rig(this);
    t.after(() => rig.close());
    return rig;
  }

  /** The configuration of a membership in a Go cluster with the same name. */
  membership(name = 'm', settings: object = {}): object {
    return { name, dialect: 'go', cluster: name, listen: '127.0.0.1:0', provider: { consul: { url: this.consul.url } }, ...settings };
  }

  /** The URL of the NATS server for a user of `natsConfig`. */
  natsUrl(user: string, password: string): string {
    return this.server.url.replace('//', `//${user}:${password}@`);
  }

  /** Starts a gateway in this process. `memberships` defaults to `membership()`, and `nats.url` to the server of the rig. */
  gateway(config: TestConfig = {}, logger: Logger = this.logger): Promise<RunningGateway> {
    return startInProcess(this, this.#withServers(config), logger);
  }

  /**
   * Like `gateway`, but in its own process, which costs a second of processor time. Use it to kill or freeze a gateway, to read its
   * output, or to give it its own event loop.
   * @param isComplete false if a part of the gateway will never be ready
   */
  async gatewayProcess(config: TestConfig = {}, isComplete = true): Promise<GatewayProcess> {
    const gateway = await GatewayProcess.start(withDefaults(this.#withServers(config)), isComplete);
    this.#processes.push(gateway.process);
    // `stop` removes the configuration file.
    void gateway.process.exited.then(() => gateway.stop());
    return gateway;
  }

  /** Joins a cluster in this process. The default dialect is `go`. */
  async join(cluster: string, options: Partial<ClusterOptions> = {}): Promise<Cluster> {
    const member = new Cluster({ dialect: 'go', cluster, logger: silentLogger, provider: consul({ url: this.consul.url }), ...options });
    this.members.push(member);
    await member.join();
    return member;
  }

  /** Starts a C# or Go member, and waits until it is ready. By default, C# uses PartitionActivator and Go has a TTL of 15 s. */
  async peer(kind: PeerKind, cluster: string, options: Partial<PeerOptions> = {}): Promise<Peer> {
    // With the default of 3 s, a short stall of the machine evicts a Go member permanently (go-s.md §4.2).
    const flags = kind === 'csharp' ? ['--lookup', 'activator'] : ['--ttl', '15s'];
    const peer = await Peer.start({ kind, cluster, consulUrl: this.consul.url, flags, ...options });
    this.#processes.push(peer.process);
    await peer.ready;
    return peer;
  }

  /** Connects another NATS client. */
  async connect(options: ConnectionOptions = {}): Promise<NatsConnection> {
    const client = await connect({ servers: this.server.url, ...options });
    this.after(() => client.close());
    return client;
  }

  /** Calls an actor over NATS. Returns the reply, or the error without its part for JetStream publishers. */
  async request(subject: string, body: object = {}, fields?: Fields): Promise<Record<string, unknown>> {
    const options = { timeout: 30_000, ...(fields && { headers: natsHeaders(fields) }) };
    const { error: _, ...json } = (await this.nats.request(subject, JSON.stringify(body), options)).json<Record<string, unknown>>();
    return json;
  }

  /** Calls the function when the rig closes, while its processes and servers still run. */
  after(close: () => unknown): void {
    this.#closers.push(close);
  }

  async close(): Promise<void> {
    try {
      // All at the same time, because each member waits some time after it has left.
      await Promise.all([...this.#closers.splice(0).map((close) => close()), ...this.members.map((member) => member.leave())]);
    } finally {
      await Promise.all(this.#processes.map((process) => process.kill()));
      await this.#stopServers();
    }
  }

  #withServers({ nats, ...config }: TestConfig): TestConfig {
    return { memberships: [this.membership()], ...config, ...(nats && { nats: { url: this.server.url, ...nats } }) };
  }
}
