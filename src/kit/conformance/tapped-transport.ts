import { deferred } from '../../common/waiting.ts';
import {
  type Connection,
  GrpcTransport,
  type IncomingHandlers,
  type IncomingStream,
  type OutgoingStream,
  type StreamHandlers,
  type StreamStatus,
  type Transport,
} from '../../member/remote/index.ts';
import type { Inbox } from './inbox.ts';
import { type Message, messagesIn } from './messages.ts';
import type { Json, Schema } from './schema.ts';
import type { TranscriptLine } from './transcript.ts';

/** A stream that the kit has opened to the tested node. */
export interface KitStream {
  readonly address: string;
  /** Whether the stream has transported a message. Others are for a handshake or a probe only. */
  readonly isInUse: boolean;
  write(frame: Uint8Array): void;
  halfClose(): void;
  cancel(): void;
  /** Undefined while the stream is open. */
  readonly status: StreamStatus | undefined;
  /** Resolves when the stream has ended. */
  readonly ended: Promise<StreamStatus>;
}

/** A gRPC transport that records all frames, and puts those from the tested node into the inbox. */
export class TappedTransport implements Transport {
  readonly schema: Schema;
  readonly transcript: TranscriptLine[];
  /** The streams that the kit has opened. */
  readonly streams: KitStream[] = [];
  /** The streams that the tested node has opened and not ended. */
  readonly accepted: IncomingStream[] = [];
  /** Messages from the tested node that match one of these go to the inbox only. The node of the kit does not receive them. */
  readonly interceptors: ((message: Message) => boolean)[] = [];
  readonly #inbox: Inbox;
  readonly #grpc = new GrpcTransport();
  readonly #name: string;
  #calls = 0;
  #isCut = false;

  /**
   * @param name of the kit's node in the transcript
   * @param transcript of another node of the kit, to record both together
   */
  constructor(schema: Schema, inbox: Inbox, name = 'kit', transcript: TranscriptLine[] = []) {
    this.schema = schema;
    this.#inbox = inbox;
    this.#name = name;
    this.transcript = transcript;
  }

  /** Forgets the frames and interceptors of an earlier case. */
  reset(): void {
    this.#inbox.clear();
    this.transcript.length = 0;
    this.interceptors.length = 0;
  }

  connect(address: string, isSelf?: boolean): Connection {
    const connection = this.#grpc.connect(address, isSelf);
    if (this.#isCut) connection.close();
    return {
      call: (method, request) => connection.call(method, request),
      close: () => connection.close(),
      open: (handlers) => (isSelf ? connection.open(handlers) : this.#open(connection, address, handlers)),
    };
  }

  /** Opens a stream and sends nothing. The connection closes at its end. */
  openStream(address: string): KitStream {
    const connection = this.connect(address);
    // Form L has a unary handshake (kotlin.md §2).
    if (this.schema.form === 'L') void connection.call('Connect', new Uint8Array(0));
    connection.open({ onFrame() {}, onEnd: () => connection.close() });
    return this.streams.at(-1)!;
  }

  #open(connection: Connection, address: string, handlers: StreamHandlers): OutgoingStream {
    const conn = `${this.#name}->peer#${++this.#calls}`;
    this.#record({ conn, dir: 'open', method: 'Receive' });
    let status: StreamStatus | undefined;
    const { promise: ended, resolve: resolveEnded } = deferred<StreamStatus>();
    const stream = connection.open({
      onFrame: (frame) => {
        this.#receive(conn, 'out', frame, address);
        handlers.onFrame(frame);
      },
      onEnd: (last) => {
        status = last;
        this.#record({ conn, dir: 'out-status', ...last });
        handlers.onEnd(last);
        resolveEnded(last);
      },
    });
    let isInUse = false;
    const write = (frame: Uint8Array, done: () => void) => {
      const described = this.#described(frame);
      isInUse ||= messagesIn(described.decoded ?? {}, '', this.schema).length > 0;
      this.#record({ conn, dir: 'in', ...described });
      stream.write(frame, done);
    };
    const end = () => {
      this.#record({ conn, dir: 'in-end' });
      stream.end();
    };
    this.streams.push({
      address,
      get isInUse() {
        return isInUse;
      },
      write: (frame) => write(frame, () => {}),
      halfClose: end,
      cancel: () => stream.cancel(),
      get status() {
        return status;
      },
      ended,
    });
    return { write, end, cancel: () => stream.cancel() };
  }

  listen(...[host, port, accept, calls]: Parameters<Transport['listen']>): Promise<number> {
    return this.#grpc.listen(host, port, (stream) => this.#accept(stream, accept), calls);
  }

  #accept(stream: IncomingStream, accept: (stream: IncomingStream) => IncomingHandlers): IncomingHandlers {
    const conn = `peer->${this.#name}#${++this.#calls}`;
    this.#record({ conn, dir: 'open', method: 'Receive' });
    let address = '';
    const tapped: IncomingStream = {
      ...stream,
      write: (frame, done) => {
        this.#record({ conn, dir: 'out', ...this.#described(frame) });
        stream.write(frame, done);
      },
    };
    this.accepted.push(tapped);
    const handlers = accept(tapped);
    return {
      ...handlers,
      onFrame: (frame) => {
        const decoded = this.#receive(conn, 'in', frame, address);
        address ||= callerIn(decoded);
        handlers.onFrame(this.interceptors.length === 0 ? frame : this.#withoutIntercepted(decoded, address));
      },
      onClose: () => {
        this.accepted.splice(this.accepted.indexOf(tapped), 1);
        handlers.onClose();
      },
    };
  }

  close(): Promise<void> {
    return this.#grpc.close();
  }

  #withoutIntercepted(frame: BatchFrame, address: string): Buffer {
    const batch = frame.message_batch;
    const isIntercepted = (envelope: unknown) =>
      messagesIn({ message_batch: { ...batch, envelopes: [envelope] } }, address, this.schema).some((message) =>
        this.interceptors.some((matches) => matches(message)),
      );
    const envelopes = (batch?.envelopes ?? []).filter((envelope) => !isIntercepted(envelope));
    return this.schema.encodeFrame({ ...frame, ...(batch && { message_batch: { ...batch, envelopes } }) });
  }

  /** Cuts all connections. Later ones fail. */
  async cut(): Promise<void> {
    this.#isCut = true;
    for (const stream of this.streams) stream.cancel();
    for (const stream of this.accepted) stream.closeConnection();
    await this.close();
  }

  #receive(conn: string, dir: 'in' | 'out', bytes: Uint8Array, address: string): Json {
    const { hex, decoded = {} } = this.#described(bytes);
    this.#record({ conn, dir, hex, decoded });
    const stream = dir === 'in' ? 'peer' : 'kit';
    this.#inbox.add({ frame: decoded, messages: messagesIn(decoded, address, this.schema).map((message) => ({ ...message, stream })) });
    return decoded;
  }

  #described(frame: Uint8Array): { readonly hex: string; readonly decoded?: Json } {
    const hex = Buffer.from(frame).toString('hex');
    try {
      return { hex, decoded: this.schema.decodeFrame(frame) };
    } catch {
      return { hex };
    }
  }

  #record(line: Omit<TranscriptLine, 't'>): void {
    this.transcript.push({ t: Math.round(performance.now()), ...line });
  }
}

interface BatchFrame extends Json {
  readonly message_batch?: { readonly envelopes?: readonly unknown[] };
}

interface HandshakeFrame {
  readonly connect_request?: { readonly server_connection?: { readonly address?: string } };
}

/** The address in a ConnectRequest. Empty for other frames. */
export function callerIn(frame: HandshakeFrame): string {
  return frame.connect_request?.server_connection?.address ?? '';
}
