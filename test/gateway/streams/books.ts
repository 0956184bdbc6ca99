// The books of a stream: published = confirmed by an actor + dead letters + waiting. The test reads them from the NATS server and from the
// program, not from the counters of a gateway.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type NatsConnection as Client, connect, type JetStreamManager, RetentionPolicy, type Subscription } from 'nats';
import { NatsConnection } from '../../../src/gateway/nats/index.ts';
import { DeadLetterQueue } from '../../../src/gateway/streams/dead-letter-queue.ts';
import { type RunningGateway, silentLogger } from '../../../src/index.ts';
import { type ConsulServer, eventually, NatsServer } from '../../../src/kit/testkit/index.ts';
import { run } from '../../cli/run.ts';
import { elapse } from '../../elapse.ts';
import { startInProcess } from '../in-process.ts';
import { recordingLogger } from '../nats-api/echo-client.ts';
import { RawClient } from '../raw-client.ts';
import { natsHeaders } from '../rig.ts';
import { startCluster } from './nats-cluster.ts';

const PATIENT = { timeoutMs: 120_000, everyMs: 250 };
const DLQ = 'ORDERS_DLQ';
const MAX_IN_FLIGHT = 4;
const MAX_PAYLOAD = 1024 ** 2;
const TOKEN = 'a-token-of-the-operator';

export interface Fault {
  readonly name: string;
  /** Whether the gateway sees the cause, or is not affected. No good message may become a dead letter then. */
  readonly isSeen: boolean;
  /** Needs three NATS servers. */
  readonly needsCluster?: true;
  /** Needs a Consul server that no other test uses. */
  readonly needsConsul?: true;
  /** Wrong keys. The operator corrects them and restarts the gateway. */
  readonly wrong?: { readonly route?: object; readonly stream?: object; readonly gateway?: object };
  /** Resolves with the function that ends the fault. */
  readonly begin?: (books: Books) => Promise<() => unknown>;
  /** Whether the fault begins while the gateway handles messages. @default false: before the gateway starts */
  readonly isMidway?: true;
}

type Owner = { after(stop: () => unknown): void };

interface BadMessage {
  readonly headers?: readonly string[];
  readonly body?: (id: string) => string;
}

/** The program does what the header `X-Reply` says. */
const BAD_MESSAGES: Readonly<Record<string, BadMessage>> = {
  'no-json': { body: (id) => `${id} is not JSON` },
  'unknown-header': { headers: ['Grain-Typo: x'] },
  'unreadable-header': { headers: ['X A: b'] },
  loop: { headers: ['Grain-Kind: x', `protogate-passed: ${'x'.repeat(2001)}`] },
  'long-headers': { headers: [`Grain-Typo: ${'x'.repeat(65_400)}`] },
  largest: { body: (id) => id.padEnd(MAX_PAYLOAD, '.') },
  'server-headers': { headers: ['X-Nats-Msg-Id: same', 'Nats-Expected-Stream: ORDERS', 'X-Nats-Rollup: all', 'Grain-Typo: x'] },
  'no-reply': { headers: ['X-Reply: none', 'Grain-Timeout: 100'] },
  ...Object.fromEntries(['FAILED', 'UNREACHABLE', 'NO_SUCH_KIND', 'SHED'].map((code) => [code, { headers: [`X-Reply: ${code}`] }])),
};

/** A stream, a gateway that reads it, and another gateway that hosts a program with state. */
export class Books {
  readonly consul: ConsulServer;
  readonly servers: readonly NatsServer[];
  readonly client: Client;
  readonly manager: JetStreamManager;
  readonly #owner: Owner;
  readonly #cluster = randomUUID();
  readonly #logger = recordingLogger();
  readonly #letters: DeadLetterQueue;
  /** The body of each message, by its sequence. */
  readonly #published = new Map<number, { readonly id: string; readonly body: string }>();
  readonly #confirmed = new Set<string>();
  readonly #isOrdered: boolean;
  program: Subscription | undefined;
  host!: RunningGateway;
  reader!: RunningGateway;

  constructor(
    owner: Owner,
    consul: ConsulServer,
    servers: readonly NatsServer[],
    client: Client,
    manager: JetStreamManager,
    isOrdered: boolean,
  ) {
    [this.#owner, this.consul, this.servers, this.client, this.manager, this.#isOrdered] = [
      owner,
      consul,
      servers,
      client,
      manager,
      isOrdered,
    ];
    const connection = new NatsConnection({ url: this.#url, name: 'books', logger: silentLogger, maxBackoffMs: 200 });
    owner.after(() => connection.close());
    this.#letters = new DeadLetterQueue({ connection, streams: new Map([[DLQ, ['ORDERS']]]), logger: silentLogger });
  }

  async startProgram(): Promise<void> {
    this.program = this.client.subscribe('actor.>', {
      callback: (_, request) => {
        const reply = request.headers?.get('X-Reply');
        if (reply === 'none') return;
        if (reply) return void request.respond('', { headers: natsHeaders({ 'Grain-Error': reply }) });
        this.#confirmed.add(request.json<{ message: { name: string } }>().message.name);
        request.respond('{"message":{},"state":1}');
      },
    });
    await eventually(() => this.client.flush(), PATIENT);
  }

  async startHost(): Promise<void> {
    this.host = await this.#gateway({ programs: [{ kind: 'Hello', in: 'm', state: { bucket: 'STATE', replicas: 1 } }] });
  }

  async startReader(wrong: readonly NonNullable<Fault['wrong']>[] = []): Promise<void> {
    const all = (section: 'route' | 'stream' | 'gateway') => Object.assign({}, ...wrong.map((each) => each[section]));
    const route = { kind: 'Hello', identity: '$2', method: 'SayHello', ...all('route') };
    const limits = { maxInFlight: MAX_IN_FLIGHT, maxDeliver: 2, backoff: ['20ms'], ...(this.#isOrdered && { ordered: 'key' }) };
    const streams = [{ stream: 'ORDERS', durable: 'd', filter: 'orders.*.*', route, ...limits, ...all('stream') }];
    const access = [
      { door: 'nats', subject: 'orders.>' },
      { door: 'http', token: TOKEN },
    ];
    this.reader = await this.#gateway({ http: {}, streams, access, ...all('gateway') });
  }

  /** Publishes bad messages that fill the limit of messages in flight several times, with good messages between them. */
  async publish(round: string, repeats: number): Promise<void> {
    const messages = Object.entries(BAD_MESSAGES).flatMap(([name, bad], index) => [
      ...Array.from({ length: name === 'largest' ? 1 : repeats }, (_, n) => [`${name}-${round}${n}`, bad] as const),
      ...(index % 2 === 1 ? [[`good-${round}${index}`, {}] as const] : []),
    ]);
    const raw = await RawClient.connect(this.servers[0]!.url);
    for (const [id, { headers, body: bodyOf = (name: string) => JSON.stringify({ name }) }] of messages as [string, BadMessage][]) {
      const body = bodyOf(id);
      this.#published.set(this.#published.size + 1, { id, body });
      if (headers === undefined) raw.publish(`orders.shop.${id}`, '', '', body);
      else raw.publish(`orders.shop.${id}`, '', ['NATS/1.0', ...headers, '', ''].join('\r\n'), body);
    }
    await eventually(async () => assert.equal((await this.manager.streams.info('ORDERS')).state.last_seq, this.#published.size), PATIENT);
    raw.close();
  }

  /** Asserts that no message is missing. It reads the places in the order in which messages pass them. */
  async balance(): Promise<{ readonly waiting: number; readonly letters: readonly { id: string; code: string; sequence: number }[] }> {
    const idOf = (subject: string) => subject.split('.')[2]!;
    const { waiting, letters } = await eventually(async () => {
      // The stream is a work queue, so it contains only the messages that wait.
      const { state } = await this.manager.streams.info('ORDERS', { subjects_filter: '>' });
      const listed = await this.#letters.list(DLQ, 0, 1000);
      const letters = listed.map(({ subject, code, sequence }) => ({ id: idOf(subject), code, sequence }));
      return { waiting: Object.keys(state.subjects ?? {}).map(idOf), letters };
    }, PATIENT);
    const found = new Set([...waiting, ...letters.map(({ id }) => id), ...this.#confirmed]);
    const lost = [...this.#published.values()].flatMap(({ id }) => (found.has(id) ? [] : id));
    assert.deepEqual(lost, [], `${lost.length} of ${this.#published.size} messages are lost`);
    return { waiting: waiting.length, letters };
  }

  /** Waits until the stream is empty. */
  async settle(): ReturnType<Books['balance']> {
    const isEmpty = async () => assert.equal((await this.manager.streams.info('ORDERS')).state.messages, 0, `messages wait\n${this.#log}`);
    await eventually(isEmpty, PATIENT);
    return this.balance();
  }

  /** Asserts that the good messages have arrived, and that each bad one is a dead letter with its whole body. */
  async close(isSeen: boolean): Promise<void> {
    const isGood = ({ id }: { readonly id: string }) => id.startsWith('good');
    const wrong = (await this.settle()).letters.filter(isGood);
    if (isSeen) assert.deepEqual(wrong, [], `good messages became dead letters\n${this.#log}`);
    const env = { PROTOGATE_URL: `http://${this.reader.addresses.http}`, PROTOGATE_TOKEN: TOKEN };
    for (const code of new Set(wrong.map(({ code }) => code))) await run(['dlq', 'replay', DLQ, '--reason', code], { env });
    const { letters } = await this.settle();
    const published = [...this.#published.values()];
    assert.deepEqual([...this.#confirmed].sort(), published.flatMap((each) => (isGood(each) ? each.id : [])).sort(), this.#log);
    for (const { id, body } of published.filter((each) => !isGood(each))) {
      const letter = await this.#letters.read(DLQ, letters.find((each) => each.id === id)!.sequence);
      assert.ok(Buffer.from(letter.body ?? '', 'base64').toString() === body, `the body of ${id} is not in its dead letter`);
    }
  }

  get #url(): string {
    return this.servers.map(({ url }) => url).join();
  }

  get #log(): string {
    return [...new Set(this.#logger.lines.flatMap(({ level, message }) => (level === 'info' ? [] : message.slice(0, 200))))].join('\n');
  }

  #gateway(config: object): Promise<RunningGateway> {
    const memberships = [
      { name: 'm', dialect: 'go', cluster: this.#cluster, listen: '127.0.0.1:0', provider: { consul: { url: this.consul.url } } },
    ];
    const nats = { url: this.#url, prefix: `grain-${randomUUID()}` };
    return startInProcess(this.#owner, { memberships, nats, ...config }, this.#logger);
  }
}

/** Publishes good and bad messages while the faults last, and checks the books during the faults and after them. */
export async function keepBooks(consul: ConsulServer, faults: readonly Fault[], isOrdered: boolean): Promise<void> {
  const stops: (() => unknown)[] = [];
  const owner = { after: (stop: () => unknown) => void stops.push(stop) };
  const servers = faults.some(({ needsCluster }) => needsCluster) ? await startCluster() : [await NatsServer.start({ jetStream: true })];
  const client = await connect({ servers: servers.map(({ url }) => url), maxReconnectAttempts: -1, reconnectTimeWait: 100 });
  try {
    const manager = await eventually(() => client.jetstreamManager({ timeout: 2000 }), PATIENT);
    const stream = { name: 'ORDERS', subjects: ['orders.>'], retention: RetentionPolicy.Workqueue, num_replicas: servers.length };
    await eventually(() => manager.streams.add(stream), PATIENT);
    const books = new Books(owner, consul, servers, client, manager, isOrdered);
    await books.startProgram();
    await books.startHost();
    await books.startReader();
    // Without a fault, each kind of bad message alone fills the limit.
    await books.publish('a', faults.length === 0 ? MAX_IN_FLIGHT + 1 : 0);
    await books.settle();
    if (faults.length > 0) await during(books, faults);
    await books.close(faults.every(({ isSeen }) => isSeen));
  } finally {
    await Promise.all(stops.map((stop) => stop()));
    await Promise.all([client.close(), ...servers.map((server) => server.stop())]);
  }
}

async function during(books: Books, faults: readonly Fault[]): Promise<void> {
  await books.reader.drain();
  await books.publish('b', 1);
  const wrong = faults.flatMap((fault) => fault.wrong ?? []);
  const ends: (() => unknown)[] = [];
  // The other faults need all NATS servers to begin.
  const ordered = faults.toSorted((a, b) => Number(a.needsCluster ?? false) - Number(b.needsCluster ?? false));
  for (const { begin, isMidway } of ordered) if (begin && !isMidway) ends.push(await begin(books));
  await books.startReader(wrong);
  for (const { begin, isMidway } of faults) if (begin && isMidway) ends.push(await begin(books));
  await elapse(3000, 'the faults last much longer than the attempts of a message');
  if (!faults.some(({ isMidway }) => isMidway)) await books.balance();
  for (const end of ends.reverse()) await end();
  await books.balance();
  if (wrong.length === 0) return;
  await books.reader.drain();
  await books.startReader();
}
