import { randomBytes } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import type { IncomingHandlers, IncomingStream } from '../../member/remote/index.ts';
import { freePort } from '../testkit/index.ts';
import { Inbox } from './inbox.ts';
import type { Json, Schema } from './schema.ts';
import { type KitStream, TappedTransport } from './tapped-transport.ts';

/** The node of the kit. The tested node sees it as any other Proto.Actor node. */
export interface KitNode {
  readonly address: string;
  readonly memberId: string;
  readonly inbox: Inbox;
  readonly transport: TappedTransport;
  /** Returns a stream to the tested node that is ready for messages. */
  stream(address: string): Promise<KitStream>;
  /** Opens a stream and sends nothing. */
  open(address: string): KitStream;
  close(): Promise<void>;
}

export interface PlainNodeOptions {
  readonly schema: Schema;
  /** IP address on which the tested node can reach this one. */
  readonly host: string;
  /** The reply to each ConnectRequest; `null` = none. @default a ConnectResponse with the member id */
  readonly reply?: Json | null;
}

const HANDSHAKE_MS = 10_000;

/** A node without a cluster and without actors. Scenarios decide about each frame that it sends. */
export class PlainNode implements KitNode {
  readonly memberId = randomBytes(16).toString('hex');
  readonly inbox = new Inbox();
  readonly transport: TappedTransport;
  readonly #options: PlainNodeOptions;
  #address = '';

  private constructor(options: PlainNodeOptions) {
    this.#options = options;
    this.transport = new TappedTransport(options.schema, this.inbox);
  }

  static async start(options: PlainNodeOptions): Promise<PlainNode> {
    const node = new PlainNode(options);
    // Form L has a unary handshake (kotlin.md §2).
    const calls = options.schema.form === 'L' ? { Connect: async () => new Uint8Array(0) } : {};
    // A Kotlin node never connects again to the address of an earlier case (kotlin.md §2). A port of `freePort` is not assigned again soon.
    const wanted = options.schema.form === 'L' ? await freePort() : 0;
    const port = await node.transport.listen(options.host, wanted, (stream) => node.#accept(stream), calls);
    node.#address = `${options.host}:${port}`;
    return node;
  }

  get address(): string {
    return this.#address;
  }

  async stream(address: string): Promise<KitStream> {
    return this.transport.streams.find((stream) => stream.status === undefined) ?? this.connect(address);
  }

  /**
   * Opens a new stream, sends a ConnectRequest and waits for the reply.
   * @throws UNREACHABLE if the stream ends; TIMEOUT
   */
  async connect(address: string): Promise<KitStream> {
    const { schema } = this.#options;
    const stream = this.transport.openStream(address);
    if (schema.form === 'L') return stream;
    const { address: own, memberId } = this;
    stream.write(schema.encodeFrame({ connect_request: { server_connection: { address: own, member_id: memberId } } }));
    const replied = this.inbox.findFrame((frame) => 'connect_response' in frame, HANDSHAKE_MS);
    const first = await Promise.race([replied, stream.ended]);
    if (first === undefined) throw new ProtogateError('TIMEOUT', `${address} did not reply to the handshake within ${HANDSHAKE_MS} ms`);
    if ('details' in first) {
      throw new ProtogateError('UNREACHABLE', `${address} ended the handshake with status ${first.code}: ${first.details}`);
    }
    return stream;
  }

  open(address: string): KitStream {
    return this.transport.openStream(address);
  }

  async close(): Promise<void> {
    const { schema } = this.#options;
    // Without this frame, a Go node loses its later messages to this address (remote.md §0.3 rule 7).
    if (schema.form !== 'L') for (const stream of this.transport.accepted) stream.write(schema.encodeFrame({ disconnect_request: {} }));
    const streams = this.transport.streams.filter(({ status }) => status === undefined);
    for (const stream of streams) stream.halfClose();
    await within(Promise.all(streams.map(({ ended }) => ended)), 500);
    for (const stream of streams) stream.cancel();
    await this.transport.close();
  }

  #accept(stream: IncomingStream): IncomingHandlers {
    const { schema, reply = { connect_response: { member_id: this.memberId } } } = this.#options;
    let isFirst = true;
    return {
      onFrame: () => {
        if (isFirst && reply !== null && schema.form !== 'L') stream.write(schema.encodeFrame(reply));
        isFirst = false;
      },
      onHalfClose: () => stream.end(),
      onClose() {},
    };
  }
}
