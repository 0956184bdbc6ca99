/** The gRPC status codes in use here. */
export const Status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  NOT_FOUND: 5,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
} as const;

export interface StreamStatus {
  readonly code: number;
  readonly details: string;
  /** The text of gRPC, if `details` adds an explanation to it. */
  readonly original?: string;
}

/** Handles the events of a `Receive` stream that this node has opened. */
export interface StreamHandlers {
  /** A frame from the peer, not decoded. */
  onFrame(frame: Uint8Array): void;
  /** The stream has ended. Called exactly once. */
  onEnd(status: StreamStatus): void;
}

/** A `Receive` stream that this node has opened. */
export interface OutgoingStream {
  /** `done` is called when the frame was passed to the network. If the stream ends before, grpc-js may never call it. */
  write(frame: Uint8Array, done: () => void): void;
  /** Half-closes the stream. This node cannot write to it afterwards. */
  end(): void;
  /** Cancels the stream. `onEnd` follows. */
  cancel(): void;
}

/** An HTTP/2 connection to an address, not shared with others. */
export interface Connection {
  /** Opens a stream. Must return before it calls a handler. After `close`, the stream ends immediately. */
  open(handlers: StreamHandlers): OutgoingStream;
  /** Makes a unary call. Never rejects. */
  call(method: UnaryMethod, request: Uint8Array): Promise<Uint8Array | StreamStatus>;
  /** Cancels the open streams and calls, then closes the connection. */
  close(): void;
}

/** The unary method that this node calls. */
export type UnaryMethod = 'Connect';

/** A `Receive` stream that a peer has opened. */
export interface IncomingStream {
  /** `host:port` that the peer has connected from, for logs. */
  readonly from: string;
  /** The header `user-agent` of the peer. @default unknown */
  readonly userAgent?: string;
  /**
   * `done`: see OutgoingStream. The first frame is the reply to the handshake of the peer. After that, the connection stays open even if it is
   * idle.
   */
  write(frame: Uint8Array, done?: () => void): void;
  /** Keeps the connection open even if it is idle and no frame is written. */
  retain(): void;
  /** Delays the handlers for frames and for the half-close until `resume`. */
  pause(): void;
  resume(): void;
  /** Ends the stream with a status. @default OK */
  end(status?: StreamStatus): void;
  /** Bytes received over the connection of the stream. */
  received(): number;
  /** Closes the connection of the stream. */
  closeConnection(): void;
}

export interface IncomingHandlers {
  /** Whether the peer is a member. When the memory for received frames is used up, the streams of other peers are ended first. @default false */
  isMember?(): boolean;
  onFrame(frame: Uint8Array): void;
  /** The peer has half-closed the stream. */
  onHalfClose(): void;
  /** The stream has ended for any reason. Called exactly once. */
  onClose(): void;
}

/** Handles a unary call. Returns the bytes of the response, or an error status. Must not reject. */
export type UnaryHandler = (request: Uint8Array) => Promise<Uint8Array | StreamStatus>;

/** Transports frames between nodes: gRPC, or the in-memory network of the testkit. */
export interface Transport {
  /** Why no peer can accept the certificate of this node. @default undefined */
  readonly certificateProblem?: string | undefined;
  /** `isSelf`: the address belongs to this node. The connection then uses TLS if the server of this node does. */
  connect(address: string, isSelf?: boolean): Connection;
  /**
   * Serves `Receive`, and the unary methods in `calls` if the transport supports them. Resolves with the bound port. Rejects if the address
   * cannot be bound.
   */
  listen(
    host: string,
    port: number,
    accept: (stream: IncomingStream) => IncomingHandlers,
    calls?: Readonly<Record<string, UnaryHandler>>,
  ): Promise<number>;
  /** Stops listening and ends all open streams. */
  close(): Promise<void>;
}
