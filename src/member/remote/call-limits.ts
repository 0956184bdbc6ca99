import type { ServerHttp2Stream } from 'node:http2';
import { promisify } from 'node:util';
import { unzip, type ZlibOptions } from 'node:zlib';
import type { ServerInterceptingCall, ServerInterceptor } from '@grpc/grpc-js';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Connections } from './connections.ts';
import { Status, type StreamStatus } from './transport.ts';
import { UnreadFrames, type UnreadStream } from './unread-frames.ts';

/** Maximum size of a compressed message after decompression: the default limit of Go (remote.md §1.2). */
const MAX_DECOMPRESSED_BYTES = 4 * 1024 * 1024;
/** Maximum size of a compressed message. Data that cannot be compressed becomes a little larger. */
const MAX_COMPRESSED_BYTES = MAX_DECOMPRESSED_BYTES + 64 * 1024;

/** Private properties of a call in grpc-js 1.14. */
interface RawCall {
  readonly stream: ServerHttp2Stream;
  readonly decoder: { write(chunk: Buffer): Buffer[] };
  /** The `grpc-encoding` of the caller. */
  readonly incomingEncoding: string;
  /** `message` begins with the five-byte gRPC header. `encoding` is `identity` if this message is not compressed. */
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
  getPeer(): string;
}

const decompress = promisify<Buffer, ZlibOptions, Buffer>(unzip);

/**
 * Limits the memory that calls of peers use before their messages are read. grpc-js has a single size limit for compressed and uncompressed
 * messages. This limit must be high, because C# sends large frames (remote.md §6.3). Without further checks, a compressed frame of
 * 4 MB could end the process.
 */
export class CallLimits {
  readonly #connections: Connections;
  readonly #frames: UnreadFrames;
  readonly #streams = new WeakMap<object, UnreadStream>();
  readonly #logger: Logger;
  #decompressing: Promise<unknown> = Promise.resolve();

  constructor(connections: Connections, maxBytes: number, logger: Logger) {
    this.#connections = connections;
    this.#logger = logger;
    this.#frames = new UnreadFrames(maxBytes, (stream) => {
      const peer = `${stream.session?.socket.remoteAddress}:${stream.session?.socket.remotePort}`;
      this.#warn(peer, `unread frames of all peers exceed ${maxBytes} bytes (maxReceiveBytes; limits.maxReceive)`);
    });
  }

  readonly interceptor: ServerInterceptor = ({ requestStream }, intercepted) => {
    const call = intercepted as unknown as RawCall;
    this.#connections.addCall(call.getPeer(), call.stream);
    const unread = this.#frames.watch(call.stream, call.decoder);
    this.#streams.set(call, unread);
    if (call.incomingEncoding === 'gzip' || call.incomingEncoding === 'deflate') {
      call.decompressMessage = (message, encoding) => {
        const body = message.subarray(5);
        if (encoding === 'identity') return body;
        // A unary request stays in memory until the caller ends it. Only `Receive` handles each message immediately.
        if (!requestStream) throw refusal(Status.UNIMPLEMENTED, 'only Receive accepts compressed messages');
        return this.#decompress(body, call, unread);
      };
    }
    return intercepted as ServerInterceptingCall;
  };

  /** The unread frames of a call that the interceptor has seen. */
  unreadOf(call: object): UnreadStream | undefined {
    return this.#streams.get(call);
  }

  /** Decompresses one message at a time, because many compressed messages together could fill the memory. */
  #decompress(body: Buffer, call: RawCall, unread: UnreadStream): Promise<Buffer> {
    if (body.length > MAX_COMPRESSED_BYTES) throw this.#tooLarge(call);
    const decompressed = this.#decompressing.then(() => {
      if (call.stream.closed) throw refusal(Status.CANCELLED, 'the call has ended');
      return decompress(body, { maxOutputLength: MAX_DECOMPRESSED_BYTES, chunkSize: 64 * 1024 }).then(
        (message) => {
          this.#frames.resize(unread, body.length, message.length);
          return message;
        },
        (error: NodeJS.ErrnoException) => {
          if (error.code === 'ERR_BUFFER_TOO_LARGE') throw this.#tooLarge(call);
          throw this.#refuse(call, Status.INTERNAL, 'a message cannot be decompressed');
        },
      );
    });
    this.#decompressing = decompressed.catch(() => {});
    return decompressed;
  }

  #tooLarge(call: RawCall): Error {
    const details = `a compressed message has more than ${MAX_DECOMPRESSED_BYTES} bytes after decompression`;
    return this.#refuse(call, Status.RESOURCE_EXHAUSTED, details);
  }

  #refuse(call: RawCall, code: number, details: string): Error {
    this.#warn(call.getPeer(), details);
    return refusal(code, details);
  }

  #warn(peer: string, details: string): void {
    limited(this.#logger, 'stream limits', peer)?.warn({ peer, details }, 'ended the stream of a peer');
  }
}

function refusal(code: number, details: string): StreamStatus & Error {
  return Object.assign(new Error(details), { code, details });
}
