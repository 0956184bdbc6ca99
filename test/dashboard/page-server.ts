import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { GatewayState } from '../../src/gateway/dashboard/gateway-state.ts';
import { PAGE_HEADERS, readDashboardFiles } from '../../src/gateway/http-api/dashboard-files.ts';

const DOCTOR = '# Doctor\n\n## PG305\n\n**No member is blocked.** Restart:\n\n- _a Go member_: `kill`, see [PG205](#pg205)\n\n## PG306\n';

export const LETTERS = [17, 18, 21].map((sequence) => ({
  sequence,
  time: '2026-12-22T10:14:03Z',
  stream: 'ORDERS',
  durable: 'protogate',
  streamSequence: 811_020 + sequence,
  streamTime: '2026-12-22T10:13:58Z',
  subject: `orders.47${sequence}.place`,
  id: `ORDERS:${811_020 + sequence}`,
  code: 'GRAIN_FAILED',
  reason: 'the customer has no address',
  attempts: 1,
  bytes: 42,
}));

/** Serves the dashboard with generated states, like a gateway. */
export class PageServer {
  /** The state that is sent next. */
  state: () => GatewayState;
  /** If set, `/v1/…` needs this token. */
  token: string | undefined;
  readonly intervalMs: number;
  /** The bodies of all POST and DELETE requests. */
  readonly corrections: string[] = [];
  /** The requests for the places of actors: kind and query. */
  readonly lookups: string[] = [];
  /** The kind that the gateway has not called. Its members cannot be asked. */
  unknownKind = '';
  readonly #files = readDashboardFiles();
  letters = LETTERS;
  #server: Server | undefined;
  #port = 0;

  constructor(state: () => GatewayState, intervalMs = 1000) {
    this.state = state;
    this.intervalMs = intervalMs;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}/`;
  }

  /** Also starts a stopped server again, at the same port. */
  async start(): Promise<void> {
    const server = createServer((request, response) => {
      this.#respond(request, response).catch((error) => response.writeHead(500).end(String(error)));
    });
    await new Promise<void>((resolve) => server.listen(this.#port, '127.0.0.1', resolve));
    this.#port = (server.address() as AddressInfo).port;
    this.#server = server;
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server?.close(resolve));
    this.#server?.closeAllConnections();
    await closed;
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname } = new URL(request.url ?? '/', this.url);
    const json = (body: unknown, status = 200) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (pathname === '/dashboard/DOCTOR.md') return void response.end(DOCTOR);
    if (!pathname.startsWith('/v1/')) return this.#sendFile(pathname, response);
    if (this.token && request.headers.authorization !== `Bearer ${this.token}`) {
      return void json({ code: 'DENIED', message: 'no access rule allows this', retryable: false }, 403);
    }
    if (pathname === '/v1/live') return this.#sendStates(response);
    if (pathname.startsWith('/v1/grains/')) return void json(this.#placement(request, pathname));
    const letters = this.state().deadLetters === 0 ? [] : this.letters;
    if (pathname === '/v1/dlq') {
      return void json([{ stream: 'ORDERS_DLQ', sources: ['ORDERS'], messages: letters.length, bytes: 900, lastSequence: 21 }]);
    }
    const [, sequence] = /^\/v1\/dlq\/ORDERS_DLQ(?:\/(\d+))?/.exec(pathname) ?? [];
    if (pathname.endsWith('/21/replay')) return void json({ code: 'BAD_REQUEST', message: 'ORDERS is not a stream of this gateway' }, 400);
    if (request.method !== 'GET') {
      this.corrections.push(await text(request));
      const kept = this.letters.filter((letter) => sequence && letter.sequence !== Number(sequence));
      const purged = this.letters.length - kept.length;
      this.letters = kept;
      return void json({ purged });
    }
    const letter = letters.find((each) => each.sequence === Number(sequence));
    json(letter ? { ...letter, headers: { 'Nats-Msg-Id': [letter.id] }, body: btoa('{"item":"book"}') } : letters);
  }

  #sendFile(path: string, response: ServerResponse): void {
    const file = this.#files.get(path === '/' ? 'index.html' : path.replace('/dashboard/', ''));
    if (!file) return void response.writeHead(404).end();
    response.writeHead(200, { 'content-type': file.contentType, ...PAGE_HEADERS }).end(file.content);
  }

  #sendStates(response: ServerResponse): void {
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    const send = () => response.write(`event: state\ndata: ${JSON.stringify(this.state())}\n\n`);
    const timer = setInterval(send, this.intervalMs);
    response.on('close', () => clearInterval(timer));
    send();
  }

  /** The owner and the host are two different members, chosen by the length of the name. */
  #placement(request: IncomingMessage, pathname: string): unknown {
    const membership = String(request.headers['grain-membership']);
    const kind = decodeURIComponent(pathname.split('/')[3] ?? '');
    const name = decodeURIComponent(String(request.headers['grain-identity-escaped']));
    const hosts = this.state().kinds.find((each) => each.kind === kind && each.membership === membership)?.members ?? [];
    const hostOf = (offset: number) => hosts[(name.length + offset) % hosts.length];
    this.lookups.push(`${kind}${new URL(request.url ?? '', this.url).search}`);
    if (kind === this.unknownKind) return { pid: null, status: 'UNKNOWN', membership, owner: hostOf(0) };
    // Only in C# clusters can the owner of a name let another member run the actor.
    const host = hostOf(membership === 'dotnet' ? 1 : 0);
    return { pid: { address: host, id: `${kind}/${name}$5` }, status: 'OK', membership, owner: hostOf(0) };
  }
}
