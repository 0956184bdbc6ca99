import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, headers, type Msg, type MsgHdrs, type NatsConnection } from 'nats';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import {
  Cluster,
  type ClusterKind,
  consul,
  type DialectName,
  loadConfig,
  type RunningGateway,
  silentLogger,
  startGateway,
} from '../../../src/index.ts';
import { ConsulServer, eventually, NatsServer, type NatsServerOptions } from '../../../src/kit/testkit/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

export const SCHEMAS = join(PACKAGE_FOLDER, 'proto/demo');
type Fields = Readonly<Record<string, string>>;

export function natsHeaders(fields: Fields): MsgHdrs {
  const created = headers();
  for (const [name, value] of Object.entries(fields)) created.set(name, value);
  return created;
}

/** A request that a program has received. The test replies to it. */
export class Request {
  readonly subject: string;
  readonly headers: Fields;
  readonly data: Uint8Array;
  readonly #message: Msg;

  constructor(message: Msg) {
    this.subject = message.subject;
    this.headers = Object.fromEntries(Array.from(message.headers ?? [], ([name, values]) => [name, values.join()]));
    this.data = message.data;
    this.#message = message;
  }

  get replySubject(): string {
    return this.#message.reply ?? '';
  }

  get text(): string {
    return this.#message.string();
  }

  /** The header `Grain-Timeout`, in ms. */
  get timeoutMs(): number {
    return Number(/^(\d+)ms$/.exec(this.headers['Grain-Timeout'] ?? '')?.[1]);
  }

  reply(body: object | string = {}, fields?: Fields): void {
    const data = typeof body === 'string' || body instanceof Uint8Array ? body : JSON.stringify(body);
    this.#message.respond(data, fields && { headers: natsHeaders(fields) });
  }
}

/** A program that collects its requests. */
export class TestProgram {
  /** The requests that the test has not taken yet. */
  readonly waiting: Request[] = [];
  readonly stop: () => Promise<void>;

  constructor(nats: NatsConnection, subject: string) {
    const subscription = nats.subscribe(subject, { callback: (_error, message) => void this.waiting.push(new Request(message)) });
    this.stop = () => subscription.drain();
  }

  next(): Promise<Request> {
    return eventually(() => this.waiting.shift() ?? false, { everyMs: 2 });
  }

  /** Replies to the next request, and returns it. */
  async reply(...reply: Parameters<Request['reply']>): Promise<Request> {
    const request = await this.next();
    request.reply(...reply);
    return request;
  }
}

/** Consul, nats-server, and members and gateways in this process. */
export class ProgramSystem {
  readonly logger = recordingLogger();
  readonly consul: ConsulServer;
  readonly server: NatsServer;
  readonly nats: NatsConnection;
  readonly #folder: string;
  readonly #members: Cluster[] = [];
  readonly #gateways: RunningGateway[] = [];
  #files = 0;

  private constructor(consul: ConsulServer, server: NatsServer, nats: NatsConnection, folder: string) {
    this.consul = consul;
    this.server = server;
    this.nats = nats;
    this.#folder = folder;
  }

  static async start(options: NatsServerOptions = { jetStream: true }): Promise<ProgramSystem> {
    const [consul, server] = await Promise.all([ConsulServer.start(), NatsServer.start(options)]);
    const nats = await connect({ servers: server.url, maxReconnectAttempts: -1, reconnectTimeWait: 50 });
    return new ProgramSystem(consul, server, nats, await mkdtemp(join(tmpdir(), 'protogate-programs-')));
  }

  async program(subject: string): Promise<TestProgram> {
    const program = new TestProgram(this.nats, subject);
    await this.nats.flush();
    return program;
  }

  /** The configuration of a membership, whose cluster has the same name. */
  membership(name: string, dialect: DialectName): object {
    return { name, dialect, cluster: name, listen: '127.0.0.1:0', provider: { consul: { url: this.consul.url } } };
  }

  /** Joins a cluster: as a member if there are kinds, else as a client. */
  async join(cluster: string, dialect: DialectName, kinds: readonly ClusterKind[] = []): Promise<Cluster> {
    const types = ['HelloRequest', 'HelloResponse'].map((name) => `hello.${name}`);
    const role = kinds.length > 0 ? 'member' : 'client';
    const member = new Cluster({ dialect, cluster, role, kinds, types, logger: silentLogger, provider: consul({ url: this.consul.url }) });
    this.#members.push(member);
    await member.join();
    return member;
  }

  async gateway(prefix: string, config: object, nats: object = {}): Promise<RunningGateway> {
    const file = join(this.#folder, `gateway-${this.#files++}.json`);
    const common = { nats: { url: this.server.url, prefix, ...nats }, http: { listen: '127.0.0.1:0' }, schemas: [SCHEMAS] };
    await writeFile(file, JSON.stringify({ ...common, ...config }));
    const dependencies = { logger: this.logger, signal: AbortSignal.timeout(60_000) };
    const gateway = await startGateway((await loadConfig({ file, env: {} })).config, dependencies);
    this.#gateways.push(gateway);
    return gateway;
  }

  /** Calls an actor over NATS. Returns the reply, or the error without its part for JetStream publishers. */
  async request(subject: string, body: object = {}, fields?: Fields): Promise<Record<string, unknown>> {
    const reply = await this.nats.request(subject, JSON.stringify(body), {
      timeout: 30_000,
      ...(fields && { headers: natsHeaders(fields) }),
    });
    const { error: _, ...json } = reply.json<Record<string, unknown>>();
    return json;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#gateways.map((gateway) => gateway.close()), ...this.#members.map((member) => member.leave())]);
    await this.nats.close();
    await Promise.all([this.consul.stop(), this.server.stop()]);
    await rm(this.#folder, { recursive: true, force: true });
  }
}

export async function metricsOf({ addresses }: RunningGateway): Promise<string> {
  return (await fetch(`http://${addresses.http}/metrics`)).text();
}
