import { randomUUID } from 'node:crypto';
import type { TestContext } from 'node:test';
import { type NatsConnection as Client, connect, headers, type JetStreamClient, type JetStreamManager } from 'nats';
import { ProtogateError } from '../../../src/common/errors.ts';
import type { ClusterClient, GrainCall } from '../../../src/gateway/api/cluster-client.ts';
import type { CallNames, Clusters } from '../../../src/gateway/api/clusters.ts';
import { Turns } from '../../../src/gateway/calls/turns.ts';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { NatsStore } from '../../../src/gateway/nats/nats-store.ts';
import { compileRoute } from '../../../src/gateway/routes/index.ts';
import { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';
import { StreamIngestion, type StreamIngestionOptions } from '../../../src/gateway/streams/stream-ingestion.ts';
import { NatsServer } from '../../../src/kit/testkit/nats-server.ts';
import { Lease } from '../../../src/member/state/index.ts';
import { resolveIn } from '../kinds.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';

export type Behaviour = (call: GrainCall, text: string) => Promise<void> | void;

/** Replaces the clusters in tests: records the calls, and `behave` decides the result. */
export class StreamClient implements Pick<Clusters, 'resolve' | 'call' | 'hasConfirmed'> {
  readonly resolve = (names: CallNames) => resolveIn([], names);
  readonly calls: { readonly identity: string; readonly text: string; readonly id: string }[] = [];
  behave: Behaviour;
  inFlight = 0;
  maxInFlight = 0;
  #confirmedMs = 0;

  constructor(behave: Behaviour = () => {}) {
    this.behave = behave;
  }

  hasConfirmed(_: CallNames, sinceMs: number): boolean {
    return this.#confirmedMs > sinceMs;
  }

  textsOf(identity: string): string[] {
    return this.calls.filter((call) => call.identity === identity).map(({ text }) => text);
  }

  async call(call: Parameters<ClusterClient['call']>[0]) {
    const grain = call as GrainCall;
    const text = Buffer.from(grain.body).toString();
    this.calls.push({ identity: grain.identity, text, id: grain.headers['Nats-Msg-Id'] ?? '' });
    this.maxInFlight = Math.max(this.maxInFlight, ++this.inFlight);
    try {
      await this.behave(grain, text);
      this.#confirmedMs = performance.now();
    } finally {
      this.inFlight--;
    }
    return { contentType: call.accept, body: new Uint8Array(0), messageType: 'test.Done' };
  }
}

export type RigOptions = Partial<Omit<StreamIngestionOptions, 'deadLetter'>> & {
  readonly clusters: StreamClient;
  readonly ordered?: boolean;
  readonly deadLetter?: string;
  readonly leaseMs?: number;
};

/** A real nats-server with a stream ORDERS on orders.>, and the ingestions of one or more gateways. */
export class StreamRig {
  readonly server: NatsServer;
  readonly logger = recordingLogger();
  readonly #connections: NatsConnection[] = [];
  readonly #ingestions: StreamIngestion[] = [];
  client!: Client;
  stream!: JetStreamClient;
  manager!: JetStreamManager;

  private constructor(server: NatsServer) {
    this.server = server;
  }

  static async start(): Promise<StreamRig> {
    const rig = new StreamRig(await NatsServer.start({ jetStream: true }));
    await rig.connect();
    await rig.clear();
    return rig;
  }

  /** Starts a rig that stops after a test. Tests with rigs of their own can run at the same time. */
  static async forTest(t: TestContext): Promise<StreamRig> {
    const rig = await StreamRig.start();
    t.after(() => rig.stop());
    return rig;
  }

  /** Call it again after a restart of the server. */
  async connect(): Promise<void> {
    await this.client?.close();
    this.client = await connect({ servers: this.server.url });
    this.stream = this.client.jetstream();
    this.manager = await this.client.jetstreamManager();
  }

  async stop(): Promise<void> {
    await this.#stopIngestions();
    await this.client.close();
    await this.server.stop();
  }

  /**
   * Stops all ingestions, and leaves only a new stream ORDERS. Durables are deleted with their stream: nats-server 2.9 can fail to delete
   * a durable while it writes its state ("directory not empty"), but it retries the deletion of a stream (`Delete` in filestore.go).
   */
  async clear(): Promise<void> {
    await this.#stopIngestions();
    for await (const name of this.manager.streams.names()) await this.manager.streams.delete(name);
    await this.manager.streams.add({ name: 'ORDERS', subjects: ['orders.>'] });
  }

  async #stopIngestions(): Promise<void> {
    await Promise.all(this.#ingestions.splice(0).map((ingestion) => ingestion.drain(AbortSignal.timeout(5000))));
    await Promise.all(this.#connections.splice(0).map((connection) => connection.close()));
  }

  async publish(key: string, text: string, given: Readonly<Record<string, string>> = {}): Promise<number> {
    const made = headers();
    for (const [name, value] of Object.entries(given)) made.append(name, value);
    return (await this.stream.publish(`orders.${key}`, text, { headers: made })).seq;
  }

  connection(): NatsConnection {
    const connection = new NatsConnection({ url: this.server.url, name: 'ingestion', logger: this.logger, maxBackoffMs: 200 });
    this.#connections.push(connection);
    return connection;
  }

  deadLetters(connection: NatsConnection, stream = 'ORDERS_DLQ', source = 'ORDERS'): DeadLetterQueue {
    return new DeadLetterQueue({ connection, streams: new Map([[stream, [source]]]), logger: this.logger });
  }

  /** Creates the ingestion of one gateway. `connection.close()` simulates a crash of that gateway. */
  make({ clusters, ordered = false, deadLetter, leaseMs = 10_000, lease, ...more }: RigOptions): {
    ingestion: StreamIngestion;
    connection: NatsConnection;
  } {
    const connection = more.connection ?? this.connection();
    const { callOf, pattern } = compileRoute({ kind: 'Order', identity: '$1', method: 'Place' }, 'orders.*');
    const { logger } = this;
    const ingestion = new StreamIngestion({
      connection,
      clusters,
      turns: new Turns(),
      stream: 'ORDERS',
      durable: 'protogate',
      filter: pattern.text,
      callOf,
      outages: { of: () => undefined, onConfirmed() {}, explains: ({ code }) => code === 'NO_SUCH_KIND' },
      maxInFlight: 64,
      maxDeliver: 3,
      backoffMs: [50, 100],
      logger,
      ...more,
      deadLetter: deadLetter === undefined ? 'drop' : { queue: this.deadLetters(connection, deadLetter), stream: deadLetter },
      lease:
        lease ??
        (ordered
          ? new Lease({
              open: (signal) => NatsStore.open({ connection, bucket: 'leases', afterLoss: 'continue' }, signal),
              key: { kind: 'ORDERS', identity: 'protogate' },
              owner: randomUUID(),
              ttlMs: leaseMs,
              logger,
            })
          : undefined),
    });
    this.#ingestions.push(ingestion);
    return { ingestion, connection };
  }

  async open(options: RigOptions) {
    const made = this.make(options);
    await made.ingestion.start();
    return made;
  }

  /** Number of messages that are not delivered yet or not acknowledged. */
  async left(): Promise<{ pending: number; unacknowledged: number }> {
    const { num_pending, num_ack_pending } = await this.manager.consumers.info('ORDERS', 'protogate');
    return { pending: num_pending, unacknowledged: num_ack_pending };
  }
}

export function fail(code: ConstructorParameters<typeof ProtogateError>[0], message = 'as the test wants', retryable?: boolean): never {
  throw new ProtogateError(code, message, retryable === undefined ? {} : { retryable });
}
