import type { IncomingMessage } from 'node:http';
import { ProtogateError } from '../../common/errors.ts';
import { PAGE_HEADERS, readDashboardFiles } from './dashboard-files.ts';
import { bearerToken } from './grain-request.ts';
import type { HttpApiOptions } from './http-api.ts';
import { HttpError } from './http-error.ts';
import { LiveState } from './live-state.ts';
import type { Resource } from './paths.ts';
import { send, sendJson } from './response.ts';
import { TapStream } from './tap-stream.ts';
import { queryOf } from './target.ts';

type DashboardOptions = Pick<HttpApiOptions, 'access' | 'metrics' | 'remedyIfOpen' | 'state'>;

/** The dashboard: a page without data, the state of the gateway that the page shows (docs/dashboard.md), and the calls as they end. */
export class Dashboard {
  readonly #options: DashboardOptions;
  readonly #address: () => string;
  readonly #files = readDashboardFiles();
  readonly #live: LiveState | undefined;
  readonly #tap: TapStream;

  /** @param address the `host:port` that the gateway listens on */
  constructor(options: DashboardOptions, address: () => string) {
    this.#options = options;
    this.#address = address;
    this.#live = options.state && new LiveState(options.state);
    this.#tap = new TapStream(options.metrics.tap);
  }

  /** `/` and `/dashboard/{file}`. @throws HttpError 404 for `/` if this installation has no such files */
  findFile(segments: readonly string[]): Resource | undefined {
    const isPage = segments.length === 1 && segments[0] === '';
    if (!isPage && segments[0] !== 'dashboard') return undefined;
    const file = this.#files.get(isPage ? 'index.html' : segments.slice(1).join('/'));
    if (file === undefined && isPage)
      throw new HttpError(404, 'the page is missing, because a bundle does not contain its files; /v1/state has its data');
    return (
      file && {
        allow: 'GET, HEAD, OPTIONS',
        handler: ({ response }) => send(response, 200, file.contentType, file.content, PAGE_HEADERS),
      }
    );
  }

  /** `/v1/state` and `/v1/live`. */
  findState(name: 'state' | 'live'): Resource | undefined {
    const { state } = this.#options;
    const live = this.#live;
    if (state === undefined || live === undefined) return undefined;
    if (name === 'state')
      return {
        allow: 'GET, HEAD, OPTIONS',
        handler: async ({ request, response }) => {
          this.#admit(request);
          sendJson(response, 200, await state());
        },
      };
    return {
      allow: 'GET, OPTIONS',
      handler: (exchange) => {
        this.#admit(exchange.request);
        return live.send(exchange);
      },
    };
  }

  /** `/v1/tap` and `/v1/tap/{subject or kind}`. */
  get tap(): Resource {
    return {
      allow: 'GET, OPTIONS',
      handler: (exchange, name) => {
        this.#admit(exchange.request);
        return this.#tap.send(exchange, { name, withBodies: queryOf(exchange.request.url ?? '').has('body') });
      },
    };
  }

  close(): void {
    this.#live?.close();
    this.#tap.close();
  }

  /** The state contains the configuration. So other machines need a token. @throws ProtogateError DENIED */
  #admit({ headers }: IncomingMessage): void {
    const { access, remedyIfOpen: remedy } = this.#options;
    access.admitHttp(bearerToken(headers), 'the whole gateway');
    const address = this.#address();
    if (access.restricts || /^(127\.|\[::1\])/.test(address)) return;
    throw new ProtogateError('DENIED', `everybody who can reach ${address} could read the state of this gateway`, { remedy });
  }
}
