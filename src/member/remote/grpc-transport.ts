import type { Server as NetServer } from 'node:net';
import { type SecureContextOptions, type TLSSocket, Server as TlsServer } from 'node:tls';
import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  connectivityState,
  credentials,
  type handleUnaryCall,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from '@grpc/grpc-js';
import { currentOf, type PemFiles, type Renewable, renewCertificates } from '../../common/certificate.ts';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import { type Logger, silentLogger } from '../../common/logger.ts';
import { plainSocketOf } from '../../common/plain-socket.ts';
import { CallLimits } from './call-limits.ts';
import { explainFailure, findOwnProblem, MAX_DETAILS, refusedHandshake } from './certificate-problems.ts';
import { Connections } from './connections.ts';
import { DialCredentials } from './dial-credentials.ts';
import { remotingService } from './remoting-service.ts';
import {
  type Connection,
  type IncomingHandlers,
  type IncomingStream,
  type OutgoingStream,
  Status,
  type StreamHandlers,
  type StreamStatus,
  type Transport,
  type UnaryHandler,
} from './transport.ts';

/** Maximum number of concurrent calls per connection, as in C#. Further calls wait at the client (remote.md §1.2). */
const MAX_CONCURRENT_STREAMS = 100;
/** Maximum size of a response on a stream that this node has opened. Peers send only a ConnectResponse and a DisconnectRequest there. */
const MAX_RESPONSE_BYTES = 64 * 1024;
const CLOSED: StreamStatus = { code: Status.CANCELLED, details: 'the connection is closed' };
/** How long connections may take to close, in ms. */
const SHUTDOWN_MS = 500;

/** Maximum log lines about failed TLS handshakes in 10 s, because any client can cause them. */
const MAX_LINES = 10;

/** Certificates and keys in PEM. TLS is off by default, as in C# and Go (remote.md §1.3). */
export interface TlsOptions extends PemFiles {
  /** Requires a certificate signed by `ca` from every client. Needs `cert`, `key` and `ca`. @default false */
  readonly requireClientCert?: boolean;
  /** Also uses TLS for connections to peers. @default true */
  readonly client?: boolean;
}

/** Default of `maxReceiveBytes`. */
export const MAX_RECEIVE_BYTES = 256 * 1024 * 1024;

export interface GrpcTransportOptions {
  readonly tls?: Renewable<TlsOptions>;
  /**
   * Maximum bytes of received frames that were not read yet, from all peers together. Most of them are incomplete. This is also the maximum
   * size of one frame. C# writes up to 1000 messages of any size into one frame. If the frame is refused, C# sends it again and again, and no
   * other message of that node arrives (remote.md §6.3).
   * @default 256 MiB
   */
  readonly maxReceiveBytes?: number;
  /**
   * Maximum number of connections that others have opened. A connection with several calls counts once for each. Above the limit, the
   * newest connection of the host that has the most connections is closed.
   * @default 4096
   */
  readonly maxConnections?: number;
  /** How long a connection may stay open before a peer completes its handshake, in ms. Connected peers may be idle. @default 60000 */
  readonly silentConnectionMs?: number;
}

/** Sends frames over gRPC, with @grpc/grpc-js. Frames are raw bytes here. `src/member/wire` encodes and decodes them. */
export class GrpcTransport implements Transport {
  readonly #options: GrpcTransportOptions;
  readonly #channelOptions;
  readonly #incoming = new Set<IncomingStream>();
  readonly #limits: CallLimits;
  readonly #logger: Logger;
  readonly #connections: Connections;
  #server: Server | undefined;

  constructor(options: GrpcTransportOptions = {}, logger: Logger = silentLogger) {
    this.#options = options;
    this.#logger = logger;
    this.#connections = new Connections({
      maxConnections: options.maxConnections ?? 4096,
      idleTimeoutMs: options.silentConnectionMs ?? 60_000,
    });
    this.#limits = new CallLimits(this.#connections, options.maxReceiveBytes ?? MAX_RECEIVE_BYTES, logger);
    // Throws an error now if the certificates are invalid.
    clientCredentials(this.#tls);
    this.#channelOptions = {
      'grpc.max_receive_message_length': MAX_RESPONSE_BYTES,
      'grpc.max_send_message_length': -1,
      // Each endpoint has its own connection. A shared connection would stay open after the endpoint has ended.
      'grpc.use_local_subchannel_pool': 1,
      // Otherwise grpc-js would connect to members through `http_proxy`, even to those on this machine.
      'grpc.enable_http_proxy': 0,
      // channelz keeps closed sessions in memory.
      'grpc.enable_channelz': 0,
      // No keepalive pings: Go replies with GOAWAY too_many_pings (remote.md §1.2).
      'grpc-node.flow_control_window': 4 * 1024 * 1024,
    };
  }

  connect(address: string, isSelf = false): Connection {
    const dialled = new DialCredentials((isSelf ? selfCredentials : clientCredentials)(this.#tls));
    // Without the scheme, grpc-js would read a host named `dns` or `unix` as a scheme.
    const client = new Client(`dns:${address}`, dialled, this.#channelOptions);
    /** The streams and unary calls in progress. */
    const calls = new Set<{ cancel(): void }>();
    let isClosed = false;
    return {
      open: (handlers) => {
        // grpc-js would throw.
        if (isClosed) return endedStream(handlers);
        const stream = openStream(client, {
          onFrame: handlers.onFrame,
          onEnd: (status) => {
            calls.delete(stream);
            handlers.onEnd(this.#explain(status));
          },
        });
        calls.add(stream);
        return stream;
      },
      call: async (method, request) => {
        if (isClosed) return CLOSED;
        const { path, requestSerialize, responseDeserialize } = remotingService[method];
        return new Promise((resolve) => {
          const call = client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, (error, response) => {
            calls.delete(call);
            resolve(error === null ? response! : this.#explain(error));
          });
          calls.add(call);
        });
      },
      close: () => {
        isClosed = true;
        // Closing a client does not end its calls.
        for (const call of calls) call.cancel();
        const established = client.getChannel().getConnectivityState(false) === connectivityState.READY;
        client.close();
        if (!established) dialled.closeSockets();
      },
    };
  }

  async listen(
    host: string,
    port: number,
    accept: (stream: IncomingStream) => IncomingHandlers,
    calls: Readonly<Record<string, UnaryHandler>> = {},
  ): Promise<number> {
    const { tls } = this.#options;
    const server = new Server({
      ...this.#channelOptions,
      'grpc.max_concurrent_streams': MAX_CONCURRENT_STREAMS,
      'grpc.max_receive_message_length': -1,
      interceptors: [this.#limits.interceptor],
    });
    this.#server = server;
    server.addService(remotingService, {
      Receive: (call: ServerDuplexStream<Uint8Array, Uint8Array>) =>
        serveStream(call, accept, this.#incoming, this.#connections, this.#limits),
      ...Object.fromEntries(Object.entries(calls).map(([method, handler]) => [method, serveCall(handler, this.#connections)])),
    });
    return new Promise((resolve, reject) => {
      server.bindAsync(`${host}:${port}`, serverCredentials(this.#tls), (error, bound) => {
        if (error === null) {
          for (const listener of listenersOf(server)) {
            listener.on('connection', this.#connections.accept);
            if (tls === undefined || !(listener instanceof TlsServer)) continue;
            renewCertificates(listener, tls, serverContext);
            listener.on('tlsClientError', (error, socket) => this.#onFailedHandshake(error, socket));
          }
          resolve(bound);
        } else {
          // grpc-js adds a text about its own name resolution.
          const reason = /errors: \[(.+)\]$/.exec(error.message)?.[1] ?? error.message;
          const text = `cannot listen on ${host}:${port} (${reason}); choose another address (memberships[].listen)`;
          reject(new ProtogateError('UNREACHABLE', text));
        }
      });
    });
  }

  get certificateProblem(): string | undefined {
    return findOwnProblem(this.#tls);
  }

  #explain({ code, details }: StreamStatus): StreamStatus {
    const explained = explainFailure(details, this.#tls);
    return explained === details ? { code, details } : { code, details: explained, original: excerpt(details, MAX_DETAILS) };
  }

  #onFailedHandshake(error: Error, socket: TLSSocket): void {
    const reason = refusedHandshake(error, socket);
    const { remoteAddress: peer = 'unknown' } = plainSocketOf(socket);
    if (reason !== undefined)
      limited(this.#logger, 'tls handshake', peer, { maxLines: MAX_LINES })?.warn(
        { peer, reason },
        `a TLS handshake has failed: ${reason}`,
      );
  }

  get #tls(): TlsOptions | undefined {
    const { tls } = this.#options;
    return tls && currentOf(tls);
  }

  /** Ends open streams with UNAVAILABLE, so that peers notice, then closes the connections. */
  async close(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return;
    this.#server = undefined;
    for (const stream of this.#incoming) stream.end({ code: Status.UNAVAILABLE, details: 'this node has stopped' });
    // forceShutdown alone is not enough: without channelz, grpc-js 1.14 does not close its sessions there.
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, SHUTDOWN_MS);
      server.tryShutdown(() => {
        clearTimeout(timer);
        resolve();
      });
    });
    server.forceShutdown();
  }
}

/** The listening sockets of a server: a private property in grpc-js 1.14. */
function listenersOf(server: Server): Iterable<NetServer> {
  return (server as unknown as { readonly http2Servers: ReadonlyMap<NetServer, unknown> }).http2Servers.keys();
}

function openStream(client: Client, handlers: StreamHandlers): OutgoingStream {
  const { path, requestSerialize, responseDeserialize } = remotingService.Receive;
  const call: ClientDuplexStream<Uint8Array, Uint8Array> = client.makeBidiStreamRequest(
    path,
    requestSerialize,
    responseDeserialize,
    new Metadata(),
  );
  let over = false;
  const finish = (status: StreamStatus) => {
    if (over) return;
    over = true;
    handlers.onEnd(status);
  };
  call.on('data', (frame: Uint8Array) => {
    if (!over) handlers.onFrame(frame);
  });
  call.on('status', ({ code, details }) => finish({ code, details }));
  // `status` reports the same error. Without this listener, Node.js would throw it as uncaught.
  call.on('error', () => {});
  return {
    write: (frame, done) => {
      if (over) done();
      else call.write(frame, done);
    },
    end: () => {
      if (!over) call.end();
    },
    cancel: () => call.cancel(),
  };
}

/** The stream of a closed connection. */
function endedStream({ onEnd }: StreamHandlers): OutgoingStream {
  queueMicrotask(() => onEnd(CLOSED));
  return { write: (_frame, done) => done(), end() {}, cancel() {} };
}

function serveCall(handler: UnaryHandler, connections: Connections): handleUnaryCall<Uint8Array, Uint8Array> {
  return (call, callback) => {
    const from = call.getPeer();
    connections.retain(from);
    void handler(call.request).then((response) => {
      connections.release(from);
      if (response instanceof Uint8Array) callback(null, response);
      else callback(response);
    });
  };
}

/** The call that the interceptor has seen: a private property in grpc-js 1.14. */
function rawCallOf(call: ServerDuplexStream<Uint8Array, Uint8Array>): object {
  return (call as unknown as { readonly call: object }).call;
}

/** Without this, a paused stream reads 16 further frames of any size. grpc-js has no option for this number. */
function readOneByOne(call: ServerDuplexStream<Uint8Array, Uint8Array>): void {
  (call as unknown as { readonly _readableState: { highWaterMark: number } })._readableState.highWaterMark = 1;
}

function serveStream(
  call: ServerDuplexStream<Uint8Array, Uint8Array>,
  accept: (stream: IncomingStream) => IncomingHandlers,
  open: Set<IncomingStream>,
  connections: Connections,
  limits: CallLimits,
): void {
  const from = call.getPeer();
  const unread = limits.unreadOf(rawCallOf(call));
  readOneByOne(call);
  let over = false;
  let isRetained = false;
  const stream: IncomingStream = {
    from,
    userAgent: String(call.metadata.get('user-agent')[0] ?? ''),
    write: (frame, done = () => {}) => {
      if (over) {
        done();
        return;
      }
      stream.retain();
      call.write(frame, done);
    },
    retain: () => {
      if (!isRetained && !over) connections.retain(from);
      isRetained ||= !over;
    },
    pause: () => void call.pause(),
    resume: () => void call.resume(),
    end: (status) => {
      if (over) return;
      // In grpc-js, `error` ends a server stream with a status other than OK.
      if (status === undefined) call.end();
      else call.emit('error', Object.assign(new Error(status.details), status));
    },
    received: () => connections.bytesRead(from),
    closeConnection: () => connections.close(from),
  };
  open.add(stream);
  const handlers = accept(stream);
  if (unread !== undefined) {
    unread.isMember = () => handlers.isMember?.() ?? false;
    unread.passOn = (frame) => {
      if (call.isPaused()) return false;
      if (!over) handlers.onFrame(frame);
      return true;
    };
  }
  const close = () => {
    if (over) return;
    over = true;
    open.delete(stream);
    if (isRetained) connections.release(from);
    handlers.onClose();
  };
  call.on('data', (frame: Uint8Array) => {
    unread?.onRead(frame);
    if (!over) handlers.onFrame(frame);
  });
  call.on('end', () => {
    if (!over) handlers.onHalfClose();
  });
  call.on('cancelled', close);
  call.on('close', close);
  call.on('error', close);
  call.on('finish', close);
}

function clientCredentials(tls: TlsOptions | undefined): ChannelCredentials {
  if (tls === undefined || tls.client === false) return credentials.createInsecure();
  return credentials.createSsl(tls.ca ?? null, tls.key ?? null, tls.cert ?? null);
}

/** TLS options for the connection of a node to itself. The certificate is not checked, because the member id identifies the node. */
function selfCredentials(tls: TlsOptions | undefined): ChannelCredentials {
  if (tls?.cert === undefined || tls.key === undefined) return credentials.createInsecure();
  return credentials.createSsl(null, tls.key, tls.cert, { rejectUnauthorized: false });
}

function serverCredentials(tls: TlsOptions | undefined): ServerCredentials {
  // Without `ca`, every certificate that Node.js trusts would be accepted. Without `cert` or `key`, there would be no TLS at all.
  if (tls?.requireClientCert === true && (tls.ca === undefined || tls.cert === undefined || tls.key === undefined))
    throw new ProtogateError('CONFIG_INVALID', 'tls.requireClientCert needs tls.cert, tls.key and tls.ca: set all of them');
  if (tls?.cert === undefined || tls.key === undefined) return ServerCredentials.createInsecure();
  return ServerCredentials.createSsl(tls.ca ?? null, [{ cert_chain: tls.cert, private_key: tls.key }], tls.requireClientCert ?? false);
}

/** The part of the credentials that can change while a server runs. */
function serverContext(tls: TlsOptions): SecureContextOptions {
  const renewed = serverCredentials(tls);
  return { ...renewed._getConstructorOptions(), ...renewed._getSecureContextOptions() };
}
