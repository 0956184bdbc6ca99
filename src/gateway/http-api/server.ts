import { createServer, maxHeaderSize, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import { currentOf, type PemFiles, type Renewable, renewCertificates } from '../../common/certificate.ts';
import { notApplied, ProtogateError } from '../../common/errors.ts';
import { formatSize } from '../../common/units.ts';
import { errorResponse } from './http-error.ts';

// A slow client must not hold a connection indefinitely.
/** Maximum time until the headers of a request have arrived. */
const HEADERS_TIMEOUT_MS = 5_000;
/** Maximum time until the whole request has arrived. */
const REQUEST_TIMEOUT_MS = 30_000;
/** How often Node.js checks these limits. */
const CONNECTIONS_CHECK_MS = 1_000;
/** How long a client may continue to send a rejected request, in ms. */
const LINGER_MS = 2_000;
/**
 * Longer than the 60 s of common proxies (nginx, AWS ALB). The proxy must close the connection first: otherwise it could send a request while the
 * gateway closes the connection, and the request would be lost.
 */
const KEEP_ALIVE_MS = 75_000;

export interface ServerOptions {
  /** How long an idle connection stays open, in ms. @default 75000 */
  readonly keepAliveMs?: number | undefined;
  /** Certificate and key in PEM. @default plain HTTP */
  readonly tls?: Renewable<PemFiles> | undefined;
}

type ClientSocket = Socket & { readonly _httpMessage?: (ServerResponse & { readonly _headerSent: boolean }) | null };

/** A server with time limits for clients. It responds to invalid HTTP with the same JSON errors as other requests. */
export function createHttpServer({ keepAliveMs = KEEP_ALIVE_MS, tls }: ServerOptions, listener: RequestListener): Server {
  const options = {
    headersTimeout: HEADERS_TIMEOUT_MS,
    requestTimeout: REQUEST_TIMEOUT_MS,
    keepAliveTimeout: keepAliveMs,
    connectionsCheckingInterval: CONNECTIONS_CHECK_MS,
  };
  const server =
    tls === undefined
      ? createServer(options, listener)
      : createTlsServer({ ...options, ...currentOf(tls), handshakeTimeout: HEADERS_TIMEOUT_MS }, listener);
  if (tls !== undefined) renewCertificates(server as TlsServer, tls, (latest) => latest);
  const awaited = new WeakSet<ServerResponse>();
  // The error contains the received bytes, so it is not kept.
  server.on('clientError', (error, socket) => refuse(refusalOf(error), socket as Socket, awaited));
  return server;
}

/**
 * Responds to a request that could not be parsed. Node.js itself would send no body.
 * @param awaited responses to earlier requests that must be sent first
 */
function refuse(refusal: ReturnType<typeof refusalOf>, socket: ClientSocket, awaited: WeakSet<ServerResponse>): void {
  // If the socket has ended, these bytes are the rest of a request that was already rejected.
  if (socket.writableEnded) return;
  const current = socket._httpMessage;
  if (refusal !== undefined && current?.req.complete) {
    // Everything that the client sends meanwhile causes another error.
    if (!awaited.has(current)) current.once('close', () => refuse(refusal, socket, awaited));
    awaited.add(current);
    return;
  }
  // Send no response if another one has already started. Also send none if the client has sent nothing, because the client would take
  // it for the response to its next request.
  if (refusal === undefined || !socket.writable || socket.bytesRead === 0 || current?._headerSent) {
    socket.destroy();
    return;
  }
  const [status, problem] = refusal;
  const response = errorResponse(notApplied(problem));
  const body = `${JSON.stringify(response.body)}\n`;
  const headers = ['content-type: application/json', `content-length: ${Buffer.byteLength(body)}`, 'connection: close'];
  for (const [name, value] of Object.entries(response.headers)) headers.push(`${name}: ${value}`);
  socket.end(`HTTP/1.1 ${status}\r\n${headers.join('\r\n')}\r\n\r\n${body}`);
  // Closing a connection with unread bytes resets it, and the client may lose the response (RFC 9112 §9.6).
  socket.resume();
  const timer = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.once('close', () => clearTimeout(timer));
}

/** Returns undefined when a response is useless: the connection is broken, or the TLS handshake failed. */
function refusalOf({ code = '', message }: NodeJS.ErrnoException): readonly [status: string, problem: ProtogateError] | undefined {
  if (code === 'HPE_HEADER_OVERFLOW') {
    const problem = `the request headers are larger than ${formatSize(maxHeaderSize)}; set the limit with node --max-http-header-size`;
    return ['431 Request Header Fields Too Large', new ProtogateError('TOO_LARGE', problem)];
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return ['408 Request Timeout', new ProtogateError('TIMEOUT', 'the request did not arrive in time')];
  }
  return code.startsWith('HPE_') ? ['400 Bad Request', new ProtogateError('BAD_REQUEST', `invalid HTTP: ${message}`)] : undefined;
}
