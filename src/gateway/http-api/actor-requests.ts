import type { IncomingMessage } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { notApplied, ProtogateError, toError } from '../../common/errors.ts';
import { deferred } from '../../common/waiting.ts';
import { type CallHeaders, type HeaderOptions, readCallHeaders } from '../api/call-headers.ts';
import type { ActivationInfo, GrainCall, GrainReply } from '../api/cluster-client.ts';
import { calledIdentity, grainCall } from '../api/grain-call.ts';
import { CallPath, failure, type IncomingCall, OK } from '../calls/call-path.ts';
import { CallMetrics } from '../telemetry/call-metrics.ts';
import type { Exchange } from './connections.ts';
import { bearerToken, headBytes, headersOf } from './grain-request.ts';
import type { HttpApiOptions } from './http-api.ts';
import type { Resource } from './paths.ts';
import type { RequestLimits } from './request-limits.ts';
import { send, sendJson } from './response.ts';
import { queryOf } from './target.ts';

const EMPTY_JSON = Buffer.from('{}');

/** Handles the requests for virtual actors. */
export class ActorRequests {
  readonly #options: Pick<HttpApiOptions, 'clusters' | 'access' | 'turns'>;
  readonly #limits: RequestLimits;
  readonly #calls: CallPath;
  readonly #activations: CallPath;
  readonly #lookups: CallPath;

  constructor(options: HttpApiOptions, limits: RequestLimits) {
    this.#options = options;
    this.#limits = limits;
    const shared = { metrics: options.metrics, kinds: options.clusters, capacity: limits.capacity };
    this.#calls = new CallPath({ ...shared, origin: { door: 'http' } });
    this.#activations = new CallPath({ ...shared, origin: { door: 'http', isLookup: true } });
    // The metrics of the gateway do not count these requests, because the dashboard sends one every two seconds.
    this.#lookups = new CallPath({ ...shared, origin: { door: 'http', isLookup: true }, metrics: new CallMetrics() });
  }

  /** Calls a method. */
  readonly call: Resource = {
    allow: 'POST, OPTIONS',
    handler: (exchange, kind, identity, method) => run(this.#calls, exchange, this.#call(exchange, { kind, identity, method })),
  };

  /** Shows where an actor is active. Only POST can activate it. */
  readonly location: Resource = {
    allow: 'GET, HEAD, POST, OPTIONS',
    handler: (exchange, kind, identity) =>
      run(exchange.request.method === 'POST' ? this.#activations : this.#lookups, exchange, this.#locate(exchange, kind, identity)),
  };

  #locate(exchange: Exchange, kind: string, written: string): Steps<ActivationInfo> {
    const { request, response, signal } = exchange;
    const { clusters, access } = this.#options;
    const isPost = request.method === 'POST';
    // The response is always JSON.
    const headers = tryHeaders(request, { contentType: 'application/json' });
    const membership = headers instanceof Error ? undefined : headers.membership;
    let identity: string;
    return {
      read: () => ({ kind, membership, headers: undefined }),
      admit: async (resolved) => {
        if (headers instanceof Error) throw headers;
        identity = calledIdentity(written, headers);
        access.admitHttp(bearerToken(request.headers), { kind, resolved });
        if (isPost && (await this.#limits.readBody(exchange)).length > 0)
          throw new ProtogateError('BAD_REQUEST', 'the request has a body but no method: add the method to the path, after the identity');
      },
      load: () => ({ target: { identity, membership }, bytes: headBytes(request) }),
      send: (resolved) => {
        const peek = queryOf(request.url ?? '').has('peek');
        const options = { ...(membership !== undefined && { membership }), activate: isPost && !peek, peek, signal };
        const found = this.#limits.work(exchange, () => clusters.where(kind, identity, options, resolved));
        // A lookup sends no message to the actor.
        return found.catch((error: unknown) => Promise.reject(notApplied(error)));
      },
      reply: (info) => {
        sendJson(response, 200, info);
        return OK;
      },
    };
  }

  #call(exchange: Exchange, target: Pick<GrainCall, 'kind' | 'identity' | 'method'>): Steps<GrainReply | undefined> {
    const { request, response, signal } = exchange;
    const { clusters, access, turns } = this.#options;
    const { kind, method } = target;
    const headers = tryHeaders(request, access);
    let call: GrainCall;
    return {
      read: () => ({ kind, method, membership: headers instanceof Error ? undefined : headers.membership, headers: request.headers }),
      admit: async (resolved, observed) => {
        if (headers instanceof Error) throw headers;
        const withoutBody = grainCall(target, headers, EMPTY_JSON);
        observed.show(withoutBody);
        if (request.url?.includes('?'))
          throw new ProtogateError(
            'BAD_REQUEST',
            'the URL of a call has no query: send fields in the body, and write ? in an identity as %3F',
          );
        // Check access before reading the body. The call takes its capacity afterwards, so that slow clients do not block the others.
        access.admitHttp(bearerToken(request.headers), { kind, method, resolved });
        const body = await this.#limits.readBody(exchange);
        const isEmpty = body.length === 0 && withoutBody.contentType === 'application/json';
        call = { signal, ...withoutBody, body: isEmpty ? EMPTY_JSON : body };
        observed.show(call);
      },
      load: () => ({ target: call, bytes: headBytes(request) + call.body.length }),
      send: (resolved) => {
        // RFC 7240 §4.1
        const sent = /\brespond-async\b/i.test(String(request.headers['prefer'])) ? deferred() : undefined;
        const sendCall = () =>
          sent === undefined
            ? clusters.call(call, resolved)
            : (clusters.tell({ onSent: sent.resolve, ...call }, resolved) as Promise<undefined>);
        const work = this.#limits.work(exchange, () => turns.run(`http ${resolved.kind}`, call.body.length, sendCall));
        if (sent === undefined) return work;
        // The caller gets all errors that are known before the message leaves this process. A refusal of the wire takes one turn.
        return Promise.race([work, sent.promise.then(() => nextTurn())])
          .then(() => sendJson(response, 202, {}, { 'preference-applied': 'respond-async' }))
          .then(() => work);
      },
      reply: (reply) => {
        const traceparent = call.headers['traceparent'];
        if (reply !== undefined) send(response, 200, reply.contentType, reply.body, traceparent === undefined ? {} : { traceparent });
        return OK;
      },
    };
  }
}

type Steps<Result> = Omit<IncomingCall<Result>, 'source' | 'fail'>;

/** Rejects with the error of the call. `HttpApi` sends it, like the errors of all other requests. */
async function run<Result>(path: CallPath, { request, signal }: Exchange, steps: Steps<Result>): Promise<void> {
  let error: unknown;
  const fail = (thrown: unknown) => {
    error = thrown;
    return signal.aborted ? { ...failure(thrown), code: 'CANCELLED' as const } : failure(thrown);
  };
  if ((await path.run({ source: request.url, fail, ...steps })) !== OK) throw error;
}

/** Returns the error of invalid headers instead of throwing it, so that the metrics count it for the kind in the path. */
function tryHeaders(request: IncomingMessage, options: HeaderOptions): CallHeaders | Error {
  try {
    return readCallHeaders(headersOf(request), options);
  } catch (error) {
    return toError(error);
  }
}
