import { Client, type ClientDuplexStream, credentials, Metadata, status } from '@grpc/grpc-js';
import { elapse } from '../../elapse.ts';
import type { Delivery, KotlinCodec, Pid } from './kotlin-codec.ts';

const MAX_BATCH = 1000;
/** A real node retries without a pause, and uses a full core. */
const RETRY_MS = 20;
/** The addresses that Java accepts as `URI("my://<address>")`. Java refuses `_` in a host. A fragment is ignored. */
const JAVA_URI = /^((?:\d+\.){3}\d+|\[[\da-f:]+\]|[\da-z-]+|(?:[\da-z-]+\.)+[a-z][\da-z-]*):(\d+)(?:#[^#\s]*)?$/i;

const asIs = (bytes: Buffer) => bytes;

/**
 * The connection of a Kotlin node to one address string. The node never removes an endpoint. So after the stream has ended, the node loses
 * all messages to this address string.
 */
export class KotlinEndpoint {
  /** Attempts to call `Connect`. */
  dials = 0;
  readonly #address: string;
  readonly #codec: KotlinCodec;
  readonly #tellWatcher: (watcherId: string, who: Pid) => void;
  /** The last watchee of each watcher. The real node has the same defect. */
  readonly #watched = new Map<string, Pid>();
  #queue: Delivery[] = [];
  #client: Client | undefined;
  #stream: ClientDuplexStream<Buffer, Buffer> | undefined;
  #state: 'dialling' | 'open' | 'ended' | 'lost' | 'closed' = 'dialling';

  constructor(address: string, codec: KotlinCodec, tellWatcher: (watcherId: string, who: Pid) => void) {
    this.#address = address;
    this.#codec = codec;
    this.#tellWatcher = tellWatcher;
    void this.#dial();
  }

  send(delivery: Delivery): void {
    if (this.#queue.push(delivery) === 1) setImmediate(() => this.#flush());
  }

  watch(watcher: Pid, watchee: Pid): void {
    if (this.#state === 'lost') {
      this.#tellWatcher(watcher.id, watchee);
      return;
    }
    this.#watched.set(watcher.id, watchee);
    this.send({ to: watchee.id, typeName: 'actor.Watch', data: { watcher }, sender: undefined });
  }

  unwatch(watcher: Pid, watchee: Pid): void {
    if (this.#state === 'lost') return;
    this.#watched.delete(watcher.id);
    this.send({ to: watchee.id, typeName: 'actor.Unwatch', data: { watcher }, sender: undefined });
  }

  /** Handles a received `Terminated`. The watcher receives it even if it has never watched the actor. */
  terminated(watcherId: string, who: Pid): void {
    if (this.#state === 'lost') return;
    this.#watched.delete(watcherId);
    this.#tellWatcher(watcherId, who);
  }

  close(): void {
    this.#state = 'closed';
    this.#stream?.cancel();
    this.#client?.close();
  }

  async #dial(): Promise<void> {
    while (this.#state === 'dialling') {
      this.dials++;
      try {
        await this.#connect();
      } catch {
        await elapse(RETRY_MS, 'the backoff of a Kotlin node');
      }
    }
  }

  async #connect(): Promise<void> {
    const [, host, port] = JAVA_URI.exec(this.#address) ?? [];
    if (host === undefined) throw new Error(`not a URI: ${this.#address}`);
    const client = new Client(`${host}:${port}`, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
    this.#client = client;
    try {
      await new Promise<void>((resolve, reject) => {
        client.makeUnaryRequest('/remote.Remoting/Connect', asIs, asIs, Buffer.alloc(0), (error) => (error ? reject(error) : resolve()));
      });
    } catch (error) {
      client.close();
      throw error;
    }
    if (this.#state !== 'dialling') return;
    this.#state = 'open';
    this.#stream = client.makeBidiStreamRequest('/remote.Remoting/Receive', asIs, asIs, new Metadata());
    this.#stream.on('data', () => {});
    this.#stream.on('error', () => {});
    this.#stream.on('status', ({ code }) => this.#onEnd(code));
    this.#flush();
  }

  #onEnd(code: status): void {
    if (this.#state !== 'open') return;
    this.#state = code === status.OK ? 'ended' : 'lost';
    if (this.#state === 'lost') for (const [watcherId, who] of this.#watched) this.#tellWatcher(watcherId, who);
  }

  #flush(): void {
    if (this.#state === 'dialling') return;
    const queue = this.#queue;
    this.#queue = [];
    if (this.#state !== 'open') return;
    for (let i = 0; i < queue.length; i += MAX_BATCH) {
      this.#stream?.write(Buffer.from(this.#codec.encodeBatch(queue.slice(i, i + MAX_BATCH))));
    }
  }
}
