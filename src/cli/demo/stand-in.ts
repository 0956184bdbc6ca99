import type { DescService } from '@bufbuild/protobuf';
import { silentLogger } from '../../common/logger.ts';
import { Schemas } from '../../gateway/schemas/schemas.ts';
import type { UnaryMethod } from '../../member/cluster/calls/grain-service.ts';
import { Cluster, type ClusterKind, defineGrain, GrainClient } from '../../member/cluster/index.ts';
import { type FixedMember, fixed } from '../../member/providers/static/index.ts';

export interface StandInOptions {
  readonly dialect: 'csharp' | 'go';
  /** Name of the cluster. */
  readonly name: string;
  readonly port: number;
  /** `Hello`, and perhaps `Counter`. */
  readonly kinds: readonly string[];
  /** Path of hello.proto. */
  readonly schema: string;
  readonly others: readonly FixedMember[];
}

/** A member in TypeScript that replaces a C# or Go node. It runs in this process and needs no Consul. */
export class StandIn {
  readonly #cluster: Cluster;
  readonly #sayHello: UnaryMethod;

  constructor({ dialect, name, port, kinds, schema, others }: StandInOptions) {
    const { registry } = Schemas.load([schema]);
    const services = kinds.map((kind) => registry.getService(`hello.${kind}`)!);
    this.#sayHello = registry.getService('hello.Hello')!.method['sayHello'] as UnaryMethod;
    this.#cluster = new Cluster({
      ...{ dialect, cluster: name, provider: fixed({ members: others, refreshMs: 300 }), logger: silentLogger },
      // The gateway has not joined yet, so this member cannot ask it for the lookup.
      lookup: dialect === 'csharp' ? 'partition-activator' : 'disthash',
      remote: { port },
      hostTopics: true,
      kinds: services.map(kindOf),
      types: [this.#sayHello.input.typeName, this.#sayHello.output.typeName],
    });
  }

  async join(): Promise<void> {
    await this.#cluster.join();
  }

  sayHello(kind: string, identity: string, name: string): Promise<string> {
    return HelloClient.of(this.#cluster, identity, kind).sayHello(this.#sayHello, name);
  }
}

class HelloClient extends GrainClient {
  static of(cluster: Cluster, identity: string, kind: string): HelloClient {
    return new HelloClient(cluster, identity, kind);
  }

  async sayHello(method: UnaryMethod, name: string): Promise<string> {
    const reply: object = await this.call(method, { name });
    return (reply as { message: string }).message;
  }
}

function kindOf(service: DescService): ClusterKind {
  return defineGrain({
    ...{ service, kind: service.name },
    create: () => {
      let value = 0n;
      return {
        sayHello: ({ name }) => ({ message: `Hello ${name} from ts` }),
        increment: ({ delta }) => {
          value += delta as bigint;
          return { value };
        },
        current: () => ({ value }),
        reset: () => {
          value = 0n;
        },
      };
    },
  });
}
