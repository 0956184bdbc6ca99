import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Registry } from 'prom-client';
import { apiErrorOf, notApplied, ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { HeaderOptions } from '../api/call-headers.ts';
import type { KindDescription } from '../api/cluster-client.ts';
import type { Clusters, Resolved } from '../api/clusters.ts';
import type { DeadLetters } from '../api/dead-letters.ts';
import type { ReadinessReport } from '../api/readiness.ts';
import type { Turns } from '../calls/turns.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import { Connections, type Exchange } from './connections.ts';
import { allowOrigin, refuseOtherPages } from './cors.ts';
import { Dashboard } from './dashboard.ts';
import { checkContentType } from './grain-request.ts';
import { isOwnHost } from './host.ts';
import { errorResponse, HttpError } from './http-error.ts';
import { Paths } from './paths.ts';
import { RequestLimits } from './request-limits.ts';
import { sendJson } from './response.ts';
import { createHttpServer, type ServerOptions } from './server.ts';
import { decodePath, hostOf } from './target.ts';

/**
 * The maximum number of connections is `maxInFlight` plus this number. This leaves room for idle clients, new clients and health checks.
 */
const IDLE_CONNECTIONS = 1024;
const MAX_BUFFERED_BYTES = 128 * 1024 ** 2;

export interface HttpApiOptions extends ServerOptions {
  readonly listen: { readonly host: string; readonly port: number };
  /** Allowed names in `Host`, in addition to IP addresses and names without a dot. `*` allows every name. @default none */
  readonly hosts?: readonly string[] | undefined;
  /** Origins of web pages that can call the API: `https://shop.example`, or `*`. @default none */
  readonly origins?: readonly string[] | undefined;
  readonly clusters: Clusters;
  /** The content of `/v1/kinds/{kind}`. @throws NO_SUCH_KIND @default the path does not exist */
  readonly describeKind?: (kind: string) => readonly KindDescription[];
  readonly status: () => ReadinessReport;
  /** Returns the content of `/v1/doctor`. */
  readonly doctor?: () => Promise<object>;
  /** The content of `/metrics`. */
  readonly registry: Pick<Registry, 'contentType' | 'metrics'>;
  readonly metrics: CallMetrics;
  readonly maxPayloadBytes: number;
  /** Maximum calls and lookups in flight. Further requests fail with SHED. */
  readonly maxInFlight: number;
  /** Maximum total size of the requests in flight, in bytes. */
  readonly maxInFlightBytes: number;
  readonly access: HttpAccess;
  /** What to do if other machines can reach the address, and no access rule exists. @default no advice */
  readonly remedyIfOpen?: string;
  /** Schedules the work on large bodies. */
  readonly turns: Turns;
  /** Returns undefined until NATS is connected. Absent without a NATS API. */
  readonly deadLetters?: () => DeadLetters | undefined;
  /** Reads the content of `/v1/state` (docs/http.md). @default this path does not exist */
  readonly state?: () => Promise<object>;
  readonly logger: Logger;
}

/**
 * What a request accesses: a method of a kind, the location of an actor (then `method` is missing), or the whole gateway: its configuration, and
 * calls and errors of all kinds.
 */
export type HttpTarget = { readonly kind: string; readonly method?: string; readonly resolved: Resolved } | 'the whole gateway';

/** Decides which callers have access. */
export interface HttpAccess extends Pick<HeaderOptions, 'actorHeaders'> {
  /** Whether there are any rules. */
  readonly restricts: boolean;
  /**
   * @param token the bearer token of the request
   * @param target absent when the request only lists members and kinds
   * @throws ProtogateError DENIED
   */
  admitHttp(token: string | undefined, target?: HttpTarget): void;
}

/** The HTTP API: calls of virtual actors, and the state of the gateway (docs/http.md). */
export class HttpApi {
  readonly #options: HttpApiOptions;
  readonly #hosts: ReadonlySet<string>;
  readonly #server: Server;
  readonly #connections: Connections;
  readonly #dashboard: Dashboard;
  readonly #paths: Paths;
  #draining = false;

  constructor(options: HttpApiOptions) {
    this.#options = options;
    this.#hosts = new Set(options.hosts?.map((name) => name.toLowerCase()));
    this.#server = createHttpServer(options, (request, response) => void this.#serve(request, response));
    this.#connections = new Connections({
      maxConnections: options.maxInFlight + IDLE_CONNECTIONS,
      maxBufferedBytes: MAX_BUFFERED_BYTES,
      onFull: () =>
        limited(this.#options.logger, 'http full')?.warn(
          {},
          'too many idle or slow HTTP clients: closed the connection that was inactive longest',
        ),
    });
    this.#server.on('connection', (socket) => this.#connections.add(socket));
    this.#dashboard = new Dashboard(options, () => this.address);
    this.#paths = new Paths(options, new RequestLimits(options, this.#connections), this.#dashboard);
  }

  /** @throws UNREACHABLE when the address cannot be bound. */
  async open(): Promise<void> {
    const { host, port } = this.#options.listen;
    try {
      this.#server.listen(port, host);
      await once(this.#server, 'listening');
      // A connection that cannot be accepted (out of file handles) must not end the process.
      this.#server.on('error', (err) => limited(this.#options.logger, 'http accept')?.error({ err }, 'cannot accept a connection'));
    } catch (cause) {
      const message = `the HTTP API cannot listen on ${host}:${port} (${toError(cause).message}); choose another http.listen`;
      throw new ProtogateError('UNREACHABLE', message, { cause });
    }
  }

  /** The bound `host:port`. Available after `open`. */
  get address(): string {
    const { address, port } = this.#server.address() as AddressInfo;
    return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
  }

  /** Stops accepting requests. Resolves when every request in flight has its response and every connection is closed. */
  async drain(): Promise<void> {
    this.#draining = true;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#dashboard.close();
    // Node.js closes idle connections, except those that never sent a request.
    this.#connections.drain();
    await closed;
  }

  /** Closes all connections immediately. Idempotent. */
  async close(): Promise<void> {
    const drained = this.drain();
    this.#server.closeAllConnections();
    await drained;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const exchange = this.#connections.begin(request, response);
    if (exchange === undefined) return;
    if (this.#draining) response.shouldKeepAlive = false;
    if (this.#options.origins !== undefined) allowOrigin(this.#options.origins, request, response);
    let handle: (() => Promise<void> | void) | undefined;
    try {
      handle = this.#handlerOf(exchange);
      await handle();
    } catch (error) {
      if (!exchange.signal.aborted) this.#fail(response, handle === undefined ? notApplied(error) : error);
    }
    this.#connections.finish(exchange);
  }

  /** @throws HttpError 404, 405, 415; BAD_REQUEST, DENIED. */
  #handlerOf(exchange: Exchange): () => Promise<void> | void {
    const { request, response } = exchange;
    const { url = '', headers } = request;
    const segments = decodePath(url);
    // Load balancers use any host name for health checks. The responses contain nothing secret.
    if (segments[0] !== 'livez' && segments[0] !== 'readyz') this.#checkHost(hostOf(url) ?? headers.host ?? '');
    const found = this.#paths.find(segments);
    if (found === undefined) throw new HttpError(404, `no such path: ${url}`);
    const { allow, handler } = found;
    const method = request.method ?? '';
    if (method === 'OPTIONS') return () => void response.writeHead(204, { allow }).end();
    if (!allow.split(', ').includes(method)) throw new HttpError(405, `${method} is not allowed here, only ${allow}`, { allow });
    if (method === 'POST') checkContentType(headers);
    if (segments[0] === 'v1' && (method === 'GET' || method === 'HEAD')) refuseOtherPages(this.#options.origins, request);
    if (this.#draining && segments[0] === 'v1') throw new ProtogateError('UNREACHABLE', 'the gateway is draining');
    return () => handler(exchange, ...segments.slice(2));
  }

  /** @throws ProtogateError DENIED */
  #checkHost(host: string): void {
    if (isOwnHost(host, this.#hosts)) return;
    const message = `the host ${host} is not a name of this gateway; add it to http.hosts to allow it`;
    limited(this.#options.logger, 'http host')?.warn({ host }, 'rejected a request: its host is not in http.hosts');
    throw new ProtogateError('DENIED', message);
  }

  #fail(response: ServerResponse, error: unknown): void {
    const { status, headers, body } = errorResponse(error);
    if (response.headersSent) {
      limited(this.#options.logger, 'http lost', body.code)?.warn(
        { code: body.code },
        `a message over HTTP ${body.outcome === 'not-applied' ? 'was lost' : 'has failed, or may be lost'}: ${apiErrorOf(error).message}`,
      );
      return;
    }
    if (body.code === 'INTERNAL')
      limited(this.#options.logger, 'http internal')?.error({ err: toError(error) }, 'a request failed with an internal error');
    sendJson(response, status, body, headers);
  }
}
