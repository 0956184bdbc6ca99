import { within } from '../../../src/common/waiting.ts';
import { type ActorHost, KotlinActor, type Producer } from './kotlin-actor.ts';
import { type Data, type Delivery, HELLO_PROTO, KotlinCodec, type Message, type Pid } from './kotlin-codec.ts';
import { KotlinEndpoint } from './kotlin-endpoint.ts';
import { KotlinServer } from './kotlin-server.ts';

export type { Behaviour, Producer } from './kotlin-actor.ts';
export type { Data, Delivery, Message, Pid } from './kotlin-codec.ts';

export interface KotlinNodeOptions {
  /** The kinds that `activator` can create. */
  readonly kinds?: Readonly<Record<string, Producer>>;
  /** Actors created before the remote layer starts. Their PIDs have the address `nonhost`. */
  readonly early?: Readonly<Record<string, Producer>>;
  /** Texts of the .proto files whose messages the node has registered. Any other type ends the stream. @default proto/demo/hello.proto */
  readonly protoFiles?: readonly string[];
  /** @default one for `protoFiles` */
  readonly codec?: KotlinCodec;
  /** The address in the PIDs of the node. @default the listening address */
  readonly advertise?: string;
  /** @default a free port */
  readonly port?: number;
  /** A larger frame ends the stream. @default 4 MiB */
  readonly maxReceiveBytes?: number;
}

export interface AskOptions {
  /** Time until the error `timeout`. A Kotlin node has no other sign of a failure. @default 5000 */
  readonly timeoutMs?: number;
}

/** An actor that `activator` created. */
export interface Spawned {
  readonly kind: string;
  /** The name in the request. The node ignores it. */
  readonly name: string;
  readonly id: string;
}

type Process = (message: Delivery) => void;

/**
 * Behaves like a process with protoactor-kotlin, including its defects (docs/protocol/kotlin.md §6). It listens on 127.0.0.1. The replay of
 * recorded conversations in kotlin-node.test.ts shows that it sends the same bytes as a real node.
 */
export class KotlinNode {
  /** Messages to actors of this node, in the order of their arrival. Futures are not included. */
  readonly received: Delivery[] = [];
  readonly spawned: Spawned[] = [];
  /** `Terminated` messages to watchers of this node. */
  readonly terminated: { readonly watcher: string; readonly who: Pid }[] = [];
  /** Addresses in the PIDs that peers sent as sender, watcher, or terminated actor. The node connects to each of them, if it answers. */
  readonly addressesSeen = new Set<string>();
  /** The reasons why this node ended streams or connections of peers. */
  readonly failedStreams: string[] = [];
  readonly #kinds: Readonly<Record<string, Producer>>;
  readonly #codec: KotlinCodec;
  readonly #processes = new Map<string, Process>();
  readonly #actors = new Map<string, KotlinActor>();
  readonly #endpoints = new Map<string, KotlinEndpoint>();
  #server: KotlinServer | undefined;
  #address = 'nonhost';
  #lastId = 0;

  private constructor({ kinds = {}, protoFiles = [HELLO_PROTO], codec = new KotlinCodec(protoFiles) }: KotlinNodeOptions) {
    this.#kinds = kinds;
    this.#codec = codec;
  }

  static async start(options: KotlinNodeOptions = {}): Promise<KotlinNode> {
    const node = new KotlinNode(options);
    for (const [id, producer] of Object.entries(options.early ?? {})) node.spawn(id, producer);
    const server = await KotlinServer.start({
      port: options.port ?? 0,
      maxReceiveBytes: options.maxReceiveBytes ?? 4 * 1024 * 1024,
      receive: (frame) => node.#receive(frame),
      onFailure: (reason) => node.failedStreams.push(reason),
    });
    node.#server = server;
    node.#address = options.advertise ?? `127.0.0.1:${server.port}`;
    node.#processes.set('activator', (message) => node.#activate(message));
    return node;
  }

  get address(): string {
    return this.#address;
  }

  get port(): number {
    return this.#server?.port ?? 0;
  }

  /** The number of attempts to connect, by address string. An address without a listener causes attempts without end. */
  get dials(): ReadonlyMap<string, number> {
    return new Map([...this.#endpoints].map(([address, { dials }]) => [address, dials]));
  }

  receivedBy(id: string): Message[] {
    return this.received.filter(({ to }) => to === id).map(({ typeName, data }) => ({ typeName, data }));
  }

  spawn(id: string, producer: Producer): Pid {
    const host: ActorHost = {
      send: (to, message, sender) => this.#send(to, message, sender),
      remove: (stopped) => {
        this.#processes.delete(stopped);
        this.#actors.delete(stopped);
      },
    };
    const actor = new KotlinActor({ address: this.#address, id }, producer, host);
    this.#actors.set(id, actor);
    this.#processes.set(id, (message) => {
      this.received.push(message);
      actor.deliver(message);
    });
    return actor.pid;
  }

  /** Stops an actor. Its watchers receive `Terminated`. */
  stop(id: string): void {
    this.#actors.get(id)?.stop();
  }

  /** @throws Error `timeout`, also if the peer has no such actor */
  async ask(address: string, id: string, typeName: string, data: Data = {}, { timeoutMs = 5000 }: AskOptions = {}): Promise<Message> {
    const future = this.#nextId();
    const answer = new Promise<Message>((resolve) => {
      this.#processes.set(future, (message) => resolve({ typeName: message.typeName, data: message.data }));
    });
    this.#send({ address, id }, { typeName, data }, { address: this.#address, id: future });
    const received = await within(answer, timeoutMs);
    this.#processes.delete(future);
    if (received === undefined) throw new Error('timeout');
    return received;
  }

  /** @param from the sender of the message: an actor of this node, or any PID */
  tell(address: string, id: string, typeName: string, data: Data = {}, from?: string | Pid): void {
    this.#send({ address, id }, { typeName, data }, typeof from === 'string' ? this.#actors.get(from)?.pid : from);
  }

  watch(address: string, id: string, watcher = 'probe'): void {
    this.#endpoint(address).watch(this.#watcher(watcher), { address, id });
  }

  unwatch(address: string, id: string, watcher = 'probe'): void {
    this.#endpoint(address).unwatch(this.#watcher(watcher), { address, id });
  }

  /** Ends like a killed process: all sockets close at once, and no watcher receives `Terminated`. */
  async kill(): Promise<void> {
    for (const endpoint of this.#endpoints.values()) endpoint.close();
    await this.#server?.kill();
  }

  #watcher(id: string): Pid {
    return this.#actors.get(id)?.pid ?? this.spawn(id, () => () => undefined);
  }

  #nextId(): string {
    return `$${++this.#lastId}`;
  }

  #send({ address, id: to }: Pid, { typeName, data }: Message, sender: Pid | undefined): void {
    const delivery = { to, typeName, data, sender };
    if (address === 'nonhost' || address === this.#address) this.#processes.get(to)?.(delivery);
    else this.#endpoint(address).send(delivery);
  }

  #endpoint(address: string): KotlinEndpoint {
    let endpoint = this.#endpoints.get(address);
    if (endpoint === undefined) {
      // The real node creates two actors for an endpoint, so two ids are missing in the sequence.
      this.#lastId += 2;
      endpoint = new KotlinEndpoint(address, this.#codec, (watcher, who) => {
        if (this.#processes.has(watcher)) this.terminated.push({ watcher, who });
      });
      this.#endpoints.set(address, endpoint);
    }
    return endpoint;
  }

  /** @throws if the stream of the peer must end */
  #receive(frame: Buffer): void {
    for (const message of this.#codec.decodeBatch(frame)) {
      const { to, typeName, data, sender } = message;
      const watcher = typeName === 'actor.Watch' ? (data['watcher'] as Pid | null) : undefined;
      const who = typeName === 'actor.Terminated' ? ((data['who'] ?? { address: '', id: '' }) as Pid) : undefined;
      for (const pid of [sender, watcher, who]) if (pid) this.addressesSeen.add(pid.address);
      if (who !== undefined) this.#endpoint(who.address).terminated(to, who);
      else this.#processes.get(to)?.(message);
    }
  }

  /** Ignores the name, except for an empty one. */
  #activate({ typeName, data, sender }: Delivery): void {
    const { kind, name } = data as { kind: string; name: string };
    const producer = this.#kinds[kind];
    if (typeName !== 'remote.ActorPidRequest' || producer === undefined) return;
    const id = name === '' ? '' : this.#nextId();
    if (this.#processes.has(id)) {
      // The second actor with the empty id replaces the first one, but its creation fails.
      this.#processes.set(id, () => {
        throw new Error('message to the empty id');
      });
      return;
    }
    let pid: Pid;
    try {
      pid = this.spawn(id, producer);
    } catch {
      return;
    }
    this.spawned.push({ kind, name, id });
    if (sender !== undefined) this.#send(sender, { typeName: 'remote.ActorPidResponse', data: { pid } }, undefined);
  }
}
