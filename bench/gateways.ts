// Calls through a gateway. The processor time is that of the gateway alone.
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { AckPolicy, connect, type NatsConnection } from 'nats';
import { eventually, type NatsServer, type Peer } from '../src/kit/testkit/index.ts';
import { callActors, IDENTITIES, IN_FLIGHT, type Rate, withProcessorTime } from './members.ts';
import { type Column, checkout, compiled, memoryOf, type Processes } from './processes.ts';
import type { Group, Result, Row } from './rows.ts';

const isGateway = (column: Column) => column === 'protogate' || column === 'before';

function membership(processes: Processes, name: string, dialect: string, cluster: string) {
  const provider = { consul: { url: processes.consulUrl } };
  return { name, dialect, cluster: processes.cluster(cluster), listen: '127.0.0.1:0', provider };
}

/** The gateway hosts `Hello`, and calls `Counter` on a C# member if there is one. */
function startGateway(column: Column, processes: Processes, nats: NatsServer, config: object = {}): Promise<Peer> {
  return processes.gateway(column, {
    memberships: [membership(processes, 'own', 'go', `${column}-own`), membership(processes, 'csharp', 'csharp', 'csharp')],
    ...{ nats: { url: nats.url, prefix: column, queue: column }, http: { listen: '127.0.0.1:0' } },
    ...{ host: join(compiled(column), 'bench/hello.js'), schemas: [join(checkout(column), 'proto/demo')] },
    ...config,
  });
}

/** Calls until `count` calls have a reply. Returns the rate. */
async function load(count: number, call: (i: number) => Promise<unknown>): Promise<number> {
  let sent = 0;
  const began = performance.now();
  const caller = async () => {
    while (sent < count) await call(sent++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
  return (count / (performance.now() - began)) * 1000;
}

interface Server {
  readonly process: Peer;
  readonly nats: NatsConnection;
  /** The first token of its subjects. */
  readonly prefix: string;
  readonly http: string;
}

async function callOverNats({ nats, prefix }: Server, target: string, json: string): Promise<void> {
  const { headers } = await nats.request(`${prefix}.${target}`, json, { timeout: 10_000 });
  if (headers?.get('Grain-Error')) throw new Error(headers.get('Nats-Service-Error'));
}

const agent = new Agent({ keepAlive: true, maxSockets: 64 });

function callOverHttp({ http }: Server, target: string, json: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const options = { agent, method: 'POST', headers: { 'Content-Type': 'application/json' } };
    const sent = request(`http://${http}/v1/grains/${target}`, options, (response) => {
      if (response.statusCode !== 200) reject(new Error(`HTTP status ${response.statusCode}`));
      response.on('end', resolve).resume();
    });
    sent.on('error', reject).end(json);
  });
}

const ADD = '{"delta":"1"}';
const identity = (i: number) => `user-${i % IDENTITIES}`;
let prefixes = 0;

export const requests: Group<Server, NatsServer> = {
  async prepare(processes) {
    await processes.member('csharp', true);
    return processes.nats();
  },
  async start(column, processes, server) {
    if (!isGateway(column) && column !== 'baseline') return undefined;
    const nats = await connect({ servers: server.url });
    if (column === 'baseline') return { process: await processes.program(column, 'echo-nats', server.url), nats, prefix: 'echo', http: '' };
    const process = await startGateway(column, processes, server);
    const { http } = (await process.ready) as unknown as { http: string };
    const started = { process, nats, prefix: column, http };
    await eventually(() => callOverNats(started, 'Counter.user-1.Increment', ADD));
    return started;
  },
  rows: [
    {
      ...{ name: 'nats', text: 'NATS requests to an actor of the gateway, per second', against: 'baseline' },
      run: (server, count) =>
        withProcessorTime([server.process], count, () =>
          load(count, (i) => callOverNats(server, `Hello.${identity(i)}.SayHello`, '{"name":"sixteen-letters!"}')),
        ),
    },
    {
      ...{ name: 'nats-csharp', text: 'NATS requests to a C# actor, per second', against: 'baseline' },
      run: (server, count) =>
        withProcessorTime([server.process], count, () => load(count, (i) => callOverNats(server, `Counter.${identity(i)}.Increment`, ADD))),
    },
    {
      ...{ name: 'http-csharp', text: 'HTTP requests to a C# actor, per second', columns: ['protogate', 'before'] },
      run: (server, count) =>
        withProcessorTime([server.process], count, () => load(count, (i) => callOverHttp(server, `Counter/${identity(i)}/Increment`, ADD))),
    },
    {
      ...{ name: 'memory-called', text: 'memory of a gateway for 10,000 actors that it calls, MB', columns: ['protogate', 'before'] },
      ...{ count: 20_000, rounds: 3 },
      run: async (server, count) => {
        const before = await memoryOf(server.process);
        const prefix = `new-${++prefixes}`;
        await load(count, (i) => callOverNats(server, `Counter.${prefix}-${i}.Increment`, ADD));
        return { value: (((await memoryOf(server.process)) - before) / count / 1e6) * 10_000 };
      },
    },
  ],
};

const STREAM = 'BENCH';
const MESSAGES = 60_000;
/** A new gateway first needs some messages to reach its normal speed. These are not measured. */
const FIRST_MESSAGES = 20_000;

type Consumer = () => Promise<Result>;

/** Starts a new process for each round, which handles all messages of a stream that was filled before. */
const consumers = (kind: string, method: string): Omit<Group<Consumer, NatsServer>, 'rows'> => ({
  isFresh: true,
  async prepare(processes) {
    await processes.member('csharp', true);
    const server = await processes.nats();
    const nats = await connect({ servers: server.url });
    await (await nats.jetstreamManager()).streams.add({ name: STREAM, subjects: ['bench.*'] });
    let sent = 0;
    const publish = () => nats.jetstream().publish(`bench.user-${sent++ % IDENTITIES}`, '{}');
    while (sent < MESSAGES) await Promise.all(Array.from({ length: 500 }, publish));
    await nats.close();
    return server;
  },
  async start(column, processes, server) {
    if (!isGateway(column) && column !== 'baseline') return undefined;
    const manager = await (await connect({ servers: server.url })).jetstreamManager();
    return async () => {
      const durable = `${column}-${++prefixes}`;
      const route = { kind, method, identity: '$1', contentType: 'application/json' };
      const stream = { stream: STREAM, durable, filter: 'bench.*', maxInFlight: IN_FLIGHT, route };
      if (column === 'baseline')
        await manager.consumers.add(STREAM, { durable_name: durable, ack_policy: AckPolicy.Explicit, max_ack_pending: IN_FLIGHT });
      const process = isGateway(column)
        ? await startGateway(column, processes, server, { streams: [stream] })
        : await processes.program(column, 'consume-bare', server.url, STREAM, durable, `${IN_FLIGHT}`);
      const remaining = async () => {
        const { num_pending, num_ack_pending } = await manager.consumers.info(STREAM, durable);
        return num_pending + num_ack_pending;
      };
      const falls = (below: number) => eventually(async () => (await remaining()) < below, { timeoutMs: 60_000, everyMs: 2 });
      await falls(MESSAGES - FIRST_MESSAGES);
      const first = await remaining();
      const result = await withProcessorTime([process], first, async () => {
        const began = performance.now();
        await falls(1);
        return (first / (performance.now() - began)) * 1000;
      });
      await process.kill9();
      return result;
    };
  },
});

const ofStream = { count: MESSAGES, against: 'baseline', run: (consume: Consumer) => consume() } as const;

export const streamToOwnActor: Group<Consumer, NatsServer> = {
  ...consumers('Hello', 'SayHello'),
  rows: [{ ...ofStream, name: 'stream', text: 'messages of a stream to actors of the gateway, per second' }],
};

export const streamToCsharp: Group<Consumer, NatsServer> = {
  ...consumers('Counter', 'Increment'),
  rows: [{ ...ofStream, name: 'stream-csharp', text: 'messages of a stream to C# actors, per second', rounds: 3 }],
};

interface Caller {
  readonly member: Peer;
  readonly kind: string;
  /** Empty for calls within the cluster. */
  readonly gateways: readonly Peer[];
}

/** Calls to actors of the other cluster, compared with calls to another member of the caller's cluster. */
export function callsBetweenClusters(caller: 'csharp' | 'go-p'): Group<Caller, Peer> {
  const [from, to, home] = caller === 'csharp' ? ['C#', 'Go-P', 'go-p' as const] : ['Go-P', 'C#', 'csharp' as const];
  const row = (name: string, text: string, window: number): Pick<Row<Caller>, 'name' | 'text' | 'against' | 'run'> => ({
    ...{ name: `clusters-${caller}-${name}`, text: `calls from ${from} to another cluster (${to}), ${text}`, against: caller },
    run: ({ member, kind, gateways }, count) =>
      withProcessorTime(gateways, count, async () => {
        const { medianMicros, requestsPerSecond } = await callActors(member, count, window, { kind });
        return window === 1 ? medianMicros : requestsPerSecond;
      }),
  });
  return {
    async prepare(processes) {
      await Promise.all([processes.member(caller, true), processes.member(home, true)]);
      return processes.member(caller, false);
    },
    async start(column, processes, member) {
      if (column !== caller && !isGateway(column)) return undefined;
      const kind = column === caller ? 'Counter' : `${column}Counter`;
      const config = () => ({
        memberships: [membership(processes, 'csharp', 'csharp', 'csharp'), membership(processes, 'go', 'go', 'go-p')],
        schemas: [join(checkout(column), 'proto/demo')],
        federation: [
          { kind: 'Counter', from: caller === 'csharp' ? 'go' : 'csharp', to: [caller === 'csharp' ? 'csharp' : 'go'], as: kind },
        ],
      });
      const gateways = column === caller ? [] : [await processes.gateway(column, config())];
      await eventually(() => callActors(member, IDENTITIES, IN_FLIGHT, { kind }));
      return { member, kind, gateways };
    },
    rows: [
      { ...row('latency', 'one in flight, median in µs', 1), lessIsBetter: true },
      { ...row('rate', `${IN_FLIGHT} in flight, per second`, IN_FLIGHT) },
    ],
  };
}

interface ProgramCaller {
  readonly call: (count: number, window: number) => Promise<Rate>;
  /** Empty for the baseline. */
  readonly gateways: readonly Peer[];
}

const toProgram = (name: string, text: string, window: number): Row<ProgramCaller> => ({
  ...{ name: `program-${name}`, text, against: 'baseline', lessIsBetter: window === 1 },
  run: ({ call, gateways }, count) =>
    withProcessorTime(gateways, count, async () => {
      const { medianMicros, requestsPerSecond } = await call(count, window);
      return window === 1 ? medianMicros : requestsPerSecond;
    }),
});

/** Calls from a C# member to a program, compared with bare NATS requests to the same program. */
export const programs: Group<ProgramCaller, NatsServer> = {
  async prepare(processes) {
    const server = await processes.nats();
    await processes.program('baseline', 'counter-program', server.url);
    return server;
  },
  async start(column, processes, server) {
    if (column === 'baseline') {
      const caller = await processes.program(column, 'request-bare', server.url);
      return { call: (count, window) => callActors(caller, count, window), gateways: [] };
    }
    if (!isGateway(column)) return undefined;
    const member = await processes.member('csharp', false, column);
    const gateway = await processes.gateway(column, {
      memberships: [membership(processes, 'csharp', 'csharp', column)],
      ...{ nats: { url: server.url, prefix: column }, schemas: [join(checkout(column), 'proto/demo')] },
      programs: [{ kind: 'Counter', in: 'csharp', subject: 'counter.{identity}.{method}' }],
    });
    const call = (count: number, window: number) => callActors(member, count, window, { kind: 'hello.Counter' });
    await eventually(() => call(IDENTITIES, IN_FLIGHT));
    return { call, gateways: [gateway] };
  },
  rows: [
    toProgram('latency', 'calls from C# to a program on NATS, one in flight, median in µs', 1),
    toProgram('rate', `calls from C# to a program on NATS, ${IN_FLIGHT} in flight, per second`, IN_FLIGHT),
  ],
};
