import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { plainSocketOf } from '../../common/plain-socket.ts';
import { headBytes } from './grain-request.ts';

/** Maximum pipelined requests per connection. All of them stay in memory until the first one has its response. */
const MAX_PIPELINED = 16;
/** Closes a connection when the client reads nothing of its response for this long, in ms. */
const READ_TIMEOUT_MS = 30_000;

export interface ConnectionLimits {
  readonly maxConnections: number;
  /** Maximum bytes buffered for incomplete requests, pipelined requests and unread responses. */
  readonly maxBufferedBytes: number;
  /** Called when a connection is closed because of these limits. */
  readonly onFull: () => void;
}

/** The connection of one client. */
interface Connection {
  readonly socket: Socket;
  /** Pending responses. Each controller is aborted when the client disconnects. */
  readonly responses: Map<ServerResponse, AbortController>;
  /** Calls in flight. */
  calls: number;
  bufferedBytes: number;
}

/** One request and its response. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborted when the client disconnects before the response. */
  readonly signal: AbortSignal;
  readonly connection: Connection;
}

/**
 * The open connections of a server. When `maxConnections` is exceeded, the connection whose client was inactive for the longest time is
 * closed. Connections with a call in flight are never closed for this reason.
 */
export class Connections {
  readonly #limits: ConnectionLimits;
  /** Ordered by last activity, the most recent last. */
  readonly #open = new Map<Socket, Connection>();
  #bufferedBytes = 0;

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  add(socket: Socket): void {
    const connection = { socket, responses: new Map(), calls: 0, bufferedBytes: 0 };
    this.#open.set(socket, connection);
    socket.once('close', () => this.#close(connection));
    if (this.#open.size > this.#limits.maxConnections) this.#closeFirst(({ calls }) => calls === 0);
  }

  /** Returns undefined when the connection was closed. */
  begin(request: IncomingMessage, response: ServerResponse): Exchange | undefined {
    // Node.js reports a connection with its plain socket, but a request with the TLS socket around it.
    const connection = this.#open.get(plainSocketOf(request.socket));
    if (connection === undefined) return undefined;
    const { responses } = connection;
    if (responses.size === MAX_PIPELINED) {
      this.#close(connection);
      return undefined;
    }
    this.#moveToEnd(connection);
    const disconnected = new AbortController();
    responses.set(response, disconnected);
    response.once('close', () => {
      responses.delete(response);
      if (!response.writableFinished) disconnected.abort();
    });
    response.on('error', () => disconnected.abort());
    // The heads of all other requests are limited by the number of connections.
    if (responses.size > 1) {
      const bytes = headBytes(request);
      response.once('close', () => this.buffer(connection, -bytes));
      this.buffer(connection, bytes);
    }
    return { request, response, signal: disconnected.signal, connection };
  }

  /** Runs a call. While it is in flight, the connection is not closed to make room for another connection. */
  async work<T>(connection: Connection, work: () => Promise<T>): Promise<T> {
    connection.calls++;
    try {
      return await work();
    } finally {
      connection.calls--;
      this.#moveToEnd(connection);
    }
  }

  /** Adds to the bytes buffered for a connection. A negative number subtracts. */
  buffer(connection: Connection, bytes: number): void {
    if (!this.#open.has(connection.socket)) return;
    connection.bufferedBytes += bytes;
    this.#bufferedBytes += bytes;
    while (this.#bufferedBytes > this.#limits.maxBufferedBytes) this.#closeFirst(({ bufferedBytes }) => bufferedBytes > 0);
  }

  /** Call it after writing the response. */
  finish({ request, response, connection }: Exchange): void {
    const bytes = response.writableLength;
    if (bytes === 0) return;
    const { socket } = request;
    socket.setTimeout(READ_TIMEOUT_MS);
    response.once('close', () => {
      this.buffer(connection, -bytes);
      // Node.js clears the timeout only when no other request is pending.
      if (connection.responses.size > 0) socket.setTimeout(0);
    });
    this.buffer(connection, bytes);
  }

  /** Closes idle connections immediately, and all other connections after their responses. */
  drain(): void {
    for (const connection of this.#open.values()) {
      if (connection.responses.size === 0) this.#close(connection);
      for (const response of connection.responses.keys()) response.shouldKeepAlive = false;
    }
  }

  #moveToEnd(connection: Connection): void {
    if (this.#open.delete(connection.socket)) this.#open.set(connection.socket, connection);
  }

  #closeFirst(fits: (connection: Connection) => boolean): void {
    for (const connection of this.#open.values()) {
      if (!fits(connection)) continue;
      this.#limits.onFull();
      this.#close(connection);
      return;
    }
  }

  #close(connection: Connection): void {
    if (!this.#open.delete(connection.socket)) return;
    this.#bufferedBytes -= connection.bufferedBytes;
    connection.socket.destroy();
    // Node.js emits `close` only for the first of several pending responses.
    for (const disconnected of connection.responses.values()) disconnected.abort();
  }
}
