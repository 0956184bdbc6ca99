import { hasStarted, isComplete } from '../api/readiness.ts';
import { ActorRequests } from './actor-requests.ts';
import type { Exchange } from './connections.ts';
import type { Dashboard } from './dashboard.ts';
import { type DeadLetterActions, deadLetterResource, LETTER, LETTERS, REPLAY, STREAMS } from './dead-letter-requests.ts';
import { bearerToken } from './grain-request.ts';
import type { HttpApiOptions, HttpTarget } from './http-api.ts';
import type { RequestLimits } from './request-limits.ts';
import { send, sendJson } from './response.ts';
import { queryOf } from './target.ts';

/** What a path does. */
export interface Resource {
  /** The allowed HTTP methods, for the header `Allow`. */
  readonly allow: string;
  /** @param names the segments of the path after the second one */
  readonly handler: (exchange: Exchange, ...names: string[]) => Promise<void> | void;
}

/** The paths of the HTTP API (docs/http.md). */
export class Paths {
  readonly #resources: readonly { readonly pattern: readonly string[]; readonly resource: Resource }[];
  readonly #dashboard: Dashboard;

  constructor(options: HttpApiOptions, limits: RequestLimits, dashboard: Dashboard) {
    const { clusters, describeKind, status, doctor, registry, access } = options;
    const actors = new ActorRequests(options, limits);
    const read = (handler: Resource['handler']) => ({ allow: 'GET, HEAD, OPTIONS', handler });
    const list = (content: (name: string) => unknown, target?: HttpTarget) =>
      read(async ({ request, response }, name) => {
        access.admitHttp(bearerToken(request.headers), target);
        sendJson(response, 200, await content(name));
      });
    const readiness = read(({ request, response }) => {
      const report = status();
      const query = queryOf(request.url ?? '');
      const isReady = query.has('all') ? isComplete(report) : query.has('started') ? hasStarted(report) : report.ready;
      sendJson(response, isReady ? 200 : 503, report);
    });
    const deadLetters = (actions: DeadLetterActions) => deadLetterResource(actions, options, limits);
    const resources: Readonly<Record<string, Resource | undefined>> = {
      '/livez': read(({ response }) => sendJson(response, 200, { status: 'alive' })),
      '/readyz': readiness,
      '/metrics': read(async ({ response }) => send(response, 200, registry.contentType, Buffer.from(await registry.metrics()))),
      '/v1/grains/{kind}/{identity}/{method}': actors.call,
      '/v1/grains/{kind}/{identity}': actors.location,
      '/v1/members': list(() => clusters.members()),
      '/v1/kinds': list(() => clusters.kinds()),
      '/v1/kinds/{kind}': describeKind && list(describeKind),
      '/v1/doctor': doctor && list(doctor, 'the whole gateway'),
      '/v1/state': dashboard.findState('state'),
      '/v1/live': dashboard.findState('live'),
      '/v1/tap': dashboard.tap,
      '/v1/tap/{name}': dashboard.tap,
      '/v1/dlq': deadLetters(STREAMS),
      '/v1/dlq/{stream}': deadLetters(LETTERS),
      '/v1/dlq/{stream}/{sequence}': deadLetters(LETTER),
      '/v1/dlq/{stream}/{sequence}/replay': deadLetters(REPLAY),
    };
    this.#resources = Object.entries(resources).flatMap(([path, resource]) =>
      resource === undefined ? [] : { pattern: path.split('/').slice(1), resource },
    );
    this.#dashboard = dashboard;
  }

  /** @param segments the decoded segments of the path */
  find(segments: readonly string[]): Resource | undefined {
    const fits = (pattern: readonly string[]) =>
      pattern.length === segments.length && pattern.every((part, i) => (part.startsWith('{') ? segments[i] !== '' : segments[i] === part));
    return this.#resources.find(({ pattern }) => fits(pattern))?.resource ?? this.#dashboard.findFile(segments);
  }
}
