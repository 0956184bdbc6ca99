// Prints the heap bytes of one idle grain. Start it with --expose-gc.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CounterClient } from '../../../../demo/gen/hello_grain.ts';
import { kinds } from '../../../../demo/host.ts';
import { Cluster } from '../../../../src/member/cluster/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';

const COUNT = 20_000;
const provider = fixed({ members: [] });
const cluster = new Cluster({ dialect: 'csharp', cluster: 'test', lookup: 'partition-activator', provider, kinds });
await cluster.join();

async function activate(from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) await CounterClient.of(cluster, `user-${i}`).increment({ delta: 1n });
}

async function heapUsed(): Promise<number> {
  for (let i = 0; i < 3; i++) {
    await nextTurn();
    globalThis.gc?.();
  }
  return process.memoryUsage().heapUsed;
}

// Warm up the code and let the tables grow before measuring.
await activate(0, 10_000);
const before = await heapUsed();
await activate(10_000, 10_000 + COUNT);
console.log(Math.round(((await heapUsed()) - before) / COUNT));
process.exit(0);
