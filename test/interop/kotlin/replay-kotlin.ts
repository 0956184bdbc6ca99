import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  Client,
  type ClientDuplexStream,
  credentials,
  type handleUnaryCall,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from '@grpc/grpc-js';
import { eventually } from '../../../src/kit/testkit/index.ts';
import type { KotlinNode, Pid } from './kotlin-node.ts';

/** One line of a recording between a Kotlin node and a JavaScript node (`transcripts/kotlin/README.md` in `PROTOGATE_PROTOCOL`). */
export interface KotlinLine {
  readonly link?: 'js>kotlin' | 'kotlin>js';
  readonly conn?: number;
  readonly method?: 'Connect' | 'Receive';
  readonly dir?: string;
  readonly hex?: string;
  /** The length of a message that is cut in `hex`. */
  readonly bytes?: number;
  readonly code?: number;
  readonly details?: string;
  /** What the JavaScript node did. */
  readonly js?: string;
  /** `command`: the program of the Kotlin node received it. `answer`, `event`, `exit`: it reported them. */
  readonly kotlin?: string;
  readonly n?: number;
  readonly op?: string;
  readonly address?: string;
  readonly id?: string;
  readonly type?: string;
  readonly json?: Readonly<Record<string, unknown>>;
  readonly from?: string;
  readonly by?: string;
  readonly kind?: string;
  readonly name?: string;
  readonly timeoutMs?: number;
  readonly event?: string;
  readonly who?: Pid;
  /** Missing if the request failed. */
  readonly result?: unknown;
}

const asIs = (bytes: Buffer) => bytes;
const acceptConnect: handleUnaryCall<Buffer, Buffer> = (_, done) => done(null, Buffer.alloc(0));

/** The recorded JavaScript node: a gRPC server and client that do not interpret any frame. */
class JsNode {
  readonly frames: string[] = [];
  readonly #streams: ServerDuplexStream<Buffer, Buffer>[] = [];
  #server = new Server();
  port = 0;

  async listen(): Promise<void> {
    this.#server = new Server();
    this.#server.register('/remote.Remoting/Connect', acceptConnect, asIs, asIs, 'unary');
    const receive = (call: ServerDuplexStream<Buffer, Buffer>) => {
      this.#streams.push(call);
      call.on('data', (frame: Buffer) => this.frames.push(frame.toString('hex')));
      call.on('error', () => {});
    };
    this.#server.register('/remote.Remoting/Receive', receive, asIs, asIs, 'bidi');
    this.port = await new Promise((resolve, reject) => {
      const bound = (error: Error | null, port: number) => (error ? reject(error) : resolve(port));
      this.#server.bindAsync(`127.0.0.1:${this.port}`, ServerCredentials.createInsecure(), bound);
    });
  }

  writeUnit(): void {
    this.#streams.at(-1)?.write(Buffer.alloc(0));
  }

  endStream(): void {
    this.#streams.at(-1)?.end();
  }

  kill(): void {
    this.#server.forceShutdown();
  }
}

interface Call {
  readonly stream: ClientDuplexStream<Buffer, Buffer>;
  readonly status: Promise<number>;
}

/** Replays a recorded conversation with `node` in place of the real Kotlin node. Every frame of the node must have the recorded bytes. */
export class KotlinReplay {
  readonly #node: KotlinNode;
  readonly #js = new JsNode();
  readonly #calls = new Map<number, Call>();
  /** The results of requests, by the number of the command. Undefined for a failed request. */
  readonly #answers = new Map<number, Promise<unknown>>();
  readonly #recordedPort: string;
  #frames = 0;
  #terminated = 0;
  #streamEnded = false;

  /** @param node advertises the recorded address of the Kotlin node. The port of the JavaScript node is one higher. */
  constructor(node: KotlinNode) {
    this.#node = node;
    this.#recordedPort = String(Number(node.address.split(':')[1]) + 1);
  }

  /** Returns the number of compared frames. */
  async run(lines: readonly KotlinLine[]): Promise<number> {
    await this.#js.listen();
    if (lines.some(({ js }) => js === 'listening now')) this.#js.kill();
    for (const line of lines) {
      // The recorded process stops its actors a second time, which is not a behaviour of the library.
      if (line.kotlin === 'exit' || line.op === 'stop') break;
      if (line.link === 'js>kotlin' && line.method === 'Receive') await this.#toKotlin(line);
      else if (line.link === 'kotlin>js' && line.method === 'Receive') await this.#fromKotlin(line);
      else if (line.kotlin === 'command') {
        this.#command(line);
        // The next message gets a frame of its own.
        await nextTurn();
      } else if (line.kotlin === 'answer') await this.#expectAnswer(line);
      else if (line.kotlin === 'event') await this.#expectEvent(line);
      else if (line.js !== undefined) await this.#act(line.js);
    }
    // A message over a new connection arrives after the frames that the node has sent before.
    const barrier = new JsNode();
    await barrier.listen();
    this.#node.tell(`127.0.0.1:${barrier.port}`, 'barrier', 'hello.Add', { delta: 1 });
    await eventually(() => barrier.frames.length > 0).finally(() => barrier.kill());
    assert.deepEqual(this.#js.frames.slice(this.#frames), [], 'frames that are not in the recording');
    assert.deepEqual(this.#node.terminated.slice(this.#terminated), []);
    for (const { stream } of this.#calls.values()) stream.cancel();
    this.#js.kill();
    return this.#frames;
  }

  async #toKotlin({ conn = 0, dir, hex, bytes, code, details }: KotlinLine): Promise<void> {
    if (dir === 'open') this.#calls.set(conn, await this.#open());
    const { stream, status } = this.#calls.get(conn)!;
    if (dir === 'in') stream.write(this.#bytesOf(hex!, bytes));
    else if (dir === 'out-error' && details === 'Cancelled on client') stream.cancel();
    else if (dir === 'out-error') assert.equal(await status, code);
  }

  async #open(): Promise<Call> {
    const client = new Client(`127.0.0.1:${this.#node.port}`, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_send_message_length': -1,
    });
    const connected = await new Promise<Buffer | undefined>((resolve, reject) => {
      client.makeUnaryRequest('/remote.Remoting/Connect', asIs, asIs, Buffer.alloc(0), (error, value) =>
        error ? reject(error) : resolve(value),
      );
    });
    assert.equal(connected?.length, 0);
    const stream = client.makeBidiStreamRequest('/remote.Remoting/Receive', asIs, asIs, new Metadata());
    stream.on('data', () => assert.fail('the node wrote a message on the stream of its peer')).on('error', () => {});
    const status = new Promise<number>((resolve) => {
      stream.on('status', ({ code }) => {
        client.close();
        resolve(code);
      });
    });
    return { stream, status };
  }

  #bytesOf(hex: string, length: number | undefined): Buffer {
    const start = Buffer.from(this.#current(hex.replace('...', '')), 'hex');
    return length === undefined ? start : Buffer.concat([start, Buffer.alloc(length - start.length, 'x')]);
  }

  /** Replaces the recorded port of the JavaScript node, in text or in hex. Both ports have five digits, so no length changes. */
  #current(text: string): string {
    const [recorded, port] = [this.#recordedPort, String(this.#js.port)];
    const inHex = (digits: string) => Buffer.from(digits).toString('hex');
    return text.replaceAll(`:${recorded}`, `:${port}`).replaceAll(inHex(recorded), inHex(port));
  }

  async #fromKotlin({ dir, hex }: KotlinLine): Promise<void> {
    if (dir === 'cancelled' && !this.#streamEnded) this.#js.kill();
    if (dir !== 'in') return;
    const index = this.#frames++;
    await eventually(() => this.#js.frames.length > index);
    assert.equal(this.#js.frames[index], this.#current(hex!));
  }

  #command({ n = 0, op, id = '', type = '', json = {}, by, from, kind, name, timeoutMs = 5000, ...line }: KotlinLine): void {
    const address = this.#current(line.address ?? '');
    const node = this.#node;
    if (op === 'watch') node.watch(address, id, by);
    else if (op === 'unwatch') node.unwatch(address, id, by);
    else if (op === 'tell') node.tell(address, id, type, json, from);
    else if (op === 'ask') {
      const answer = node.ask(address, id, type, json, { timeoutMs });
      this.#answers.set(
        n,
        answer.then(
          ({ typeName, data }) => ({ type: typeName, json: data }),
          () => undefined,
        ),
      );
    } else if (op === 'spawn') {
      const answer = node.ask(address, 'activator', 'remote.ActorPidRequest', { name, kind });
      this.#answers.set(
        n,
        answer.then(({ data }) => data['pid'] ?? { address: '', id: '' }),
      );
    }
  }

  async #expectAnswer({ n = 0, result }: KotlinLine): Promise<void> {
    const expected = result === undefined ? undefined : JSON.parse(this.#current(JSON.stringify(result)));
    if (this.#answers.has(n)) assert.deepEqual(await this.#answers.get(n), expected);
  }

  async #expectEvent({ event, by, who }: KotlinLine): Promise<void> {
    if (event !== 'terminated') return;
    const index = this.#terminated++;
    await eventually(() => this.#node.terminated.length > index);
    assert.deepEqual(this.#node.terminated[index], { watcher: by, who: { ...who, address: this.#current(who!.address) } });
  }

  async #act(action: string): Promise<void> {
    if (/^listening/.test(action)) await this.#js.listen();
    else if (action === 'wrote a Unit') this.#js.writeUnit();
    else if (action.startsWith('ended the stream')) {
      this.#js.endStream();
      this.#streamEnded = true;
    }
  }
}
