// A `host` module for the gateway that is flooded. It also measures the process, because only the process itself can collect its garbage.
// FLOOD_PORT: the port for the measurements.

import { createServer } from 'node:http';
import { setFlagsFromString, writeHeapSnapshot } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type Cluster, type ClusterKind, EncodedMessage } from '../../../src/index.ts';
import { isClusterDialect } from '../../../src/member/dialects/index.ts';
import { TOPIC_KIND } from '../../../src/member/dialects/pubsub-messages.ts';
import { elapse } from '../../elapse.ts';

export interface Measurement {
  /** Bytes that are still reachable: heap, buffers and other memory outside of the heap. */
  readonly retained: number;
  readonly resident: number;
  /** The longest turn of the event loop since the last measurement, in ms. Time in which other processes ran does not count. */
  readonly delay: number;
  /** Processor time since the last measurement, in ms. */
  readonly cpu: number;
}

const TICK_MS = 10;
const clusters = new Map<string, Cluster>();

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

let [time, cpu, delay, cpuBefore] = [performance.now(), processorMs(), 0, processorMs()];
setInterval(() => {
  const [now, used] = [performance.now(), processorMs()];
  delay = Math.max(delay, Math.min(now - time, used - cpu));
  [time, cpu] = [now, used];
}, TICK_MS).unref();

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Waits until the process has nothing to do. */
async function untilIdle(): Promise<void> {
  for (let idle = 0, ticks = 0; idle < 2 && ticks < 1000; ticks++) {
    const before = processorMs();
    await elapse(TICK_MS, 'the window in which processor time is measured');
    idle = processorMs() - before < TICK_MS / 3 ? idle + 1 : 0;
  }
}

async function measure(): Promise<Measurement> {
  await untilIdle();
  const turn = delay;
  const used = processorMs() - cpuBefore;
  collectGarbage();
  const { heapUsed, external, rss } = process.memoryUsage();
  // The garbage collection is not a part of the next measurement.
  [time, cpu, delay, cpuBefore] = [performance.now(), processorMs(), 0, processorMs()];
  return { retained: heapUsed + external, resident: rss, delay: turn, cpu: used };
}

async function snapshot(file: string): Promise<string> {
  await untilIdle();
  return writeHeapSnapshot(file);
}

/** Ids of all system actors, and of one actor of each kind that runs here, by address of the membership. */
async function targets(): Promise<Record<string, readonly string[]>> {
  const found: Record<string, readonly string[]> = {};
  for (const [address, cluster] of clusters) {
    const kinds = isClusterDialect(cluster.dialect) ? ['Echo', 'Hanging', TOPIC_KIND] : [];
    const local = await Promise.all(kinds.map((kind) => localActor(cluster, kind)));
    // Kotlin nodes call virtual actors by these names.
    found[address] = [...cluster.remote.protectedIds, ...(kinds.length === 0 ? ['Echo/target', 'Hanging/target'] : local)];
  }
  return found;
}

/** Topics may be placed on another member. */
async function localActor(cluster: Cluster, kind: string): Promise<string> {
  for (let number = 0; ; number++) {
    const { pid, status } = await cluster.get(`target${number}`, kind);
    if (pid?.address === cluster.address) {
      // From now on, all messages to this actor wait.
      if (kind === 'Hanging') cluster.system.root.send(pid, new EncodedMessage('hello.HelloRequest', new Uint8Array()));
      return pid.id;
    }
    if (number === 100) throw new Error(`no ${kind} runs at ${cluster.address}: ${status}`);
  }
}

createServer((request, response) => {
  const { searchParams: options, pathname } = new URL(request.url!, 'http://localhost');
  const answer: Promise<unknown> =
    pathname === '/targets' ? targets() : pathname === '/snapshot' ? snapshot(options.get('file')!) : measure();
  answer.then(
    (value) => response.end(JSON.stringify(value)),
    (error) => response.writeHead(500).end(String(error)),
  );
})
  .listen(Number(process.env['FLOOD_PORT']), '127.0.0.1')
  .unref();

/** Replies with the same message. */
const Echo: ClusterKind = {
  names: 'Echo',
  types: ['hello.HelloRequest'],
  create: ({ cluster, identity }) => {
    clusters.set(cluster.address, cluster);
    return {
      mayPassivate: () => !identity.startsWith('target'),
      receive(context) {
        if (context.message instanceof EncodedMessage && context.sender !== undefined) context.respond(context.message);
      },
    };
  },
};

/** Never finishes its first message. */
const Hanging: ClusterKind = {
  names: 'Hanging',
  types: ['hello.HelloRequest'],
  create: ({ identity }) => ({
    mayPassivate: () => !identity.startsWith('target'),
    receive: ({ message }) => (message instanceof EncodedMessage ? new Promise<void>(() => {}) : undefined),
  }),
};

export const kinds = [Echo, Hanging];
