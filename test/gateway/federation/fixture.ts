import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Counter, Failing, Hello, Slow } from '../../../demo/gen/hello_pb.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import {
  Cluster,
  type ClusterKind,
  consul,
  type DialectName,
  defineGrain,
  GrainError,
  loadConfig,
  type RunningGateway,
  startGateway,
} from '../../../src/index.ts';
import { ConsulServer, eventually } from '../../../src/kit/testkit/index.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

/** The kinds of proto/demo, written in TypeScript. */
export const hello = defineGrain({ service: Hello, create: ({ cluster }) => ({ sayHello: ({ name }) => greeting(name, cluster) }) });
export const counter = defineGrain({ service: Counter, create: newCounter });
export const failing = defineGrain({ service: Failing, create: () => ({ fail: outOfStock, crash: outOfStock }) });
export const slow = defineGrain({
  service: Slow,
  reentrant: true,
  create: () => ({ sleep: async ({ millis }) => void (await sleep(millis)) }),
});

function greeting(name: string, { dialect }: Cluster) {
  return { message: `Hello ${name} from ${dialect.name}` };
}

function newCounter() {
  let value = 0n;
  return {
    increment: ({ delta }: { delta: bigint }) => {
      value += delta;
      return { value };
    },
    current: () => ({ value }),
    reset: () => {
      value = 0n;
    },
  };
}

function outOfStock(): never {
  throw new GrainError('OUT_OF_STOCK', 'no more books', { metadata: { isbn: '42' } });
}

export interface FederationEntry {
  readonly kind: string;
  readonly from: DialectName;
  readonly to: readonly DialectName[];
  readonly as?: string;
  readonly timeout?: string;
}

/** A C# cluster and a Go cluster in one Consul, with members in TypeScript, and gateways that are members of both. */
export class TwoClusters {
  readonly logger = recordingLogger();
  readonly #consul: ConsulServer;
  readonly #folder: string;
  readonly #members: Cluster[] = [];
  readonly #gateways: RunningGateway[] = [];

  private constructor(consul: ConsulServer, folder: string) {
    this.#consul = consul;
    this.#folder = folder;
  }

  static async start(): Promise<TwoClusters> {
    return new TwoClusters(await ConsulServer.start(), await mkdtemp(join(tmpdir(), 'protogate-federation-')));
  }

  async join(dialect: DialectName, kinds: readonly ClusterKind[]): Promise<Cluster> {
    const types = ['HelloRequest', 'HelloResponse'].map((name) => `hello.${name}`);
    const member = new Cluster({ dialect, cluster: dialect, provider: consul({ url: this.#consul.url }), kinds, types });
    this.#members.push(member);
    await member.join();
    return member;
  }

  /** The configuration of a membership. */
  membership(dialect: DialectName, url = this.consulUrl): object {
    return { name: dialect, dialect, cluster: dialect, listen: '127.0.0.1:0', provider: { consul: { url } } };
  }

  get consulUrl(): string {
    return this.#consul.url;
  }

  async startGateway(federation: readonly FederationEntry[], more: object = {}): Promise<RunningGateway> {
    const file = join(this.#folder, `gateway-${this.#gateways.length}.json`);
    const config = {
      memberships: [this.membership('csharp'), this.membership('go')],
      http: { listen: '127.0.0.1:0' },
      schemas: [join(PACKAGE_FOLDER, 'proto/demo')],
      federation,
      ...more,
    };
    await writeFile(file, JSON.stringify(config));
    const gateway = await startGateway((await loadConfig({ file, env: {} })).config, {
      logger: this.logger,
      signal: AbortSignal.timeout(60_000),
    });
    this.#gateways.push(gateway);
    // The other members notice a new member a moment later.
    const hosting = gateway.clusters.members().filter(({ self }) => self);
    const isListed = ({ members }: Cluster, id: string) => members.some((member) => member.id === id);
    const notice = (cluster: Cluster) => hosting.every(({ id, membership }) => membership !== cluster.name || isListed(cluster, id));
    await eventually(() => this.#members.every(notice));
    return gateway;
  }

  async close(): Promise<void> {
    for (const gateway of this.#gateways) await gateway.drain().then(() => gateway.close());
    await Promise.all(this.#members.map((member) => member.leave()));
    await this.#consul.stop();
    await rm(this.#folder, { recursive: true, force: true });
  }
}
