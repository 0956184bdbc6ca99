import type { TestContext } from 'node:test';
import type { Identify } from '../../../src/member/cluster/members/provider.ts';
import { type ClusterDialect, csharp } from '../../../src/member/dialects/index.ts';
import { type KubernetesOptions, kubernetes } from '../../../src/member/providers/kubernetes/index.ts';
import type { ApiServer } from '../../kubernetes/api-server.ts';
import { type PodOptions, TestNamespace, type TestPod } from '../../kubernetes/namespace.ts';
import { LinesLogger } from './lines-logger.ts';
import { TestNode } from './node.ts';

export interface PodNodeOptions extends Omit<KubernetesOptions, 'pod'> {
  readonly cluster?: string;
  readonly dialect?: ClusterDialect;
  readonly kinds?: readonly string[];
  readonly port?: number;
  /** @default a new pod that is ready */
  readonly pod?: TestPod;
  readonly podName?: string;
  readonly identify?: Identify;
  /** @default true for all members */
  readonly hasDeparted?: () => boolean;
}

export type PodNode = TestNode & { readonly pod: TestPod; readonly log: LinesLogger };

/** The pods and nodes of one test. */
export class PodNodes {
  readonly namespace: TestNamespace;
  readonly #nodes: TestNode[] = [];

  private constructor(namespace: TestNamespace) {
    this.namespace = namespace;
  }

  /** All nodes stop at the end of the test. */
  static async create(t: TestContext, server: ApiServer): Promise<PodNodes> {
    const nodes = new PodNodes(await TestNamespace.create(server));
    t.after(async () => {
      await Promise.all(nodes.#nodes.map((node) => node.crash()));
      nodes.namespace.close();
    });
    return nodes;
  }

  /** A node of the cluster `shop` that has not joined yet. */
  async node(options: PodNodeOptions = {}): Promise<PodNode> {
    const { cluster = 'shop', dialect = csharp, kinds = ['prototopic'], port = 0, pod: given, podName, ...rest } = options;
    const { identify, hasDeparted = () => true, ...settings } = rest;
    const pod = given ?? (await this.namespace.pod());
    const log = new LinesLogger();
    const factory = kubernetes({ ...this.namespace.optionsOf(pod), ...(podName && { pod: podName }), ...settings });
    const node = await TestNode.start(cluster, () => factory({ dialect, logger: log, hasDeparted, ...(identify && { identify }) }), {
      kinds,
      port,
    });
    this.#nodes.push(node);
    return Object.assign(node, { pod, log });
  }

  async member(options?: PodNodeOptions): Promise<PodNode> {
    const node = await this.node(options);
    await node.join();
    return node;
  }

  async client(options?: PodNodeOptions): Promise<PodNode> {
    const node = await this.node(options);
    await node.joinAsClient();
    return node;
  }

  /** A pod with the labels of a C# member. No process runs in it. */
  csharpPod(id: string, options: PodOptions = {}): Promise<TestPod> {
    const labels = { cluster: 'shop', port: '8090', 'member-id': id, ...options.labels };
    return this.namespace.pod({ kinds: 'Hello;prototopic', ...options, labels });
  }

  /** A pod with the labels of a Go member. No process runs in it. */
  goPod(id: string, options: PodOptions = {}): Promise<TestPod> {
    const labels = { cluster: 'shop', port: '8090', 'member-id': id, 'kind-Hello': 'true', ...options.labels };
    return this.namespace.pod({ ...options, labels });
  }
}
