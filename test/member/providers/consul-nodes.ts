import type { TestContext } from 'node:test';
import { type Logger, silentLogger } from '../../../src/common/logger.ts';
import { eventually } from '../../../src/kit/testkit/eventually.ts';
import { csharp } from '../../../src/member/dialects/csharp/index.ts';
import type { Dialect } from '../../../src/member/dialects/dialect.ts';
import { type ConsulOptions, consul } from '../../../src/member/providers/consul/index.ts';
import { TestNode } from './node.ts';

/**
 * Short intervals for tests. For example, a check expires after 2 s instead of 10 s. `waitMs` limits the wait for an index that a fresh
 * Consul has not reached yet.
 */
export const fastSettings = { ttlMs: 2000, refreshMs: 100, requestTimeoutMs: 1000, waitMs: 1000, graceMs: 3000 } as const;

export interface ConsulNodeOptions extends Partial<ConsulOptions> {
  readonly cluster?: string;
  readonly dialect?: Dialect;
  readonly kinds?: readonly string[];
  readonly port?: number;
  readonly logger?: Logger;
}

/** Creates a node of a Consul cluster that has not joined yet. It leaves at the end of the test. */
export async function consulNode(t: TestContext, url: string, options: ConsulNodeOptions = {}): Promise<TestNode> {
  const { cluster = 'orders', dialect = csharp, logger = silentLogger, kinds, port, ...settings } = options;
  const factory = consul({ url, ...fastSettings, ...settings });
  const node = await TestNode.start(cluster, () => factory({ dialect, logger }), {
    ...(kinds ? { kinds } : {}),
    ...(port ? { port } : {}),
  });
  t.after(() => node.crash());
  return node;
}

/** Creates nodes that have joined and see each other. */
export async function joinedNodes(t: TestContext, url: string, count: number, options: ConsulNodeOptions = {}): Promise<TestNode[]> {
  const nodes: TestNode[] = [];
  for (let i = 0; i < count; i++) nodes.push(await consulNode(t, url, options));
  for (const node of nodes) await node.join();
  await eventually(() => nodes.every((node) => node.ids.length === count));
  return nodes;
}
