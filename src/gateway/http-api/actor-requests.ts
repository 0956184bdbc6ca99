import { setImmediate as nextTurn } from 'node:timers/promises';
import { apiErrorOf, ProtogateError } from '../../common/errors.ts';
import { readCallHeaders } from '../api/call-headers.ts';
import type { GrainCall } from '../api/cluster-client.ts';
import { calledIdentity, grainCall } from '../api/grain-call.ts';
import { LARGE_BODY_BYTES } from '../api/turns.ts';
import { ObservedCall } from '../telemetry/observed-call.ts';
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
  readonly #options: Pick<HttpApiOptions, 'clusters' | 'access' | 'metrics' | 'turns'>;
  readonly #limits: RequestLimits;

  constructor(options: HttpApiOptions, limits: RequestLimits) {
    this.#options = options;
    this.#limits = limits;
  }

  /** Calls a method. */
  readonly call: Resource = {
    allow: 'POST, OPTIONS',
    handler: (exchange, kind, identity, method) => {
      const { headers, url } = exchange.request;
      const begun = { kind, method, membership: membershipIn(exchange), headers };
      const observed = ObservedCall.ofRequest(this.#options.metrics, 'http', begun, url);
      return observe(observed, exchange, () => this.#call(exchange, { kind, identity, method }, observed));
    },
  };

  /** Shows where an actor is active. */
  readonly location: Resource = {
    allow: 'GET, HEAD, POST, OPTIONS',
    handler: (exchange, kind, identity) => {
      // Only POST calls the actor. The dashboard sends a GET every two seconds.
      if (exchange.request.method !== 'POST') return this.#locate(exchange, kind, identity);
      const observed = new ObservedCall(this.#options.metrics, 'http', { kind, membership: membershipIn(exchange) });
      return observe(observed, exchange, () => this.#locate(exchange, kind, identity));
    },
  };

  async #locate(exchange: Exchange, kind: string, written: string): Promise<void> {
    const { request, response, signal } = exchange;
    const { clusters, access } = this.#options;
    // The response is always JSON.
    const headers = readCallHeaders(headersOf(request), 'application/json');
    const { membership } = headers;
    const identity = calledIdentity(written, headers);
    access.admitHttp(bearerToken(request.headers), { kind, membership });
    if (request.method === 'POST' && (await this.#limits.readBody(exchange)).length > 0)
      throw new ProtogateError('BAD_REQUEST', 'the request has a body but no method: add the method to the path, after the identity');
    const peek = queryOf(request.url ?? '').has('peek');
    const options = { ...(membership !== undefined && { membership }), activate: request.method === 'POST' && !peek, peek, signal };
    const find = () => clusters.where(kind, identity, options);
    const fullName = clusters.kindNamed(kind, membership);
    sendJson(response, 200, await this.#limits.work(exchange, fullName, { identity, membership }, headBytes(request), find));
  }

  async #call(exchange: Exchange, target: Pick<GrainCall, 'kind' | 'identity' | 'method'>, observed: ObservedCall): Promise<void> {
    const { request, response, signal } = exchange;
    const { clusters, access, turns } = this.#options;
    const withoutBody = grainCall(target, readCallHeaders(headersOf(request)), EMPTY_JSON);
    observed.show(withoutBody);
    if (request.url?.includes('?'))
      throw new ProtogateError('BAD_REQUEST', 'the URL of a call has no query: send fields in the body, and write ? in an identity as %3F');
    // Check access before reading the body.
    access.admitHttp(bearerToken(request.headers), withoutBody);
    const body = await this.#limits.readBody(exchange);
    const isEmpty = body.length === 0 && withoutBody.contentType === 'application/json';
    const call = { signal, ...withoutBody, body: isEmpty ? EMPTY_JSON : body };
    observed.show(call);
    const kind = clusters.kindNamed(call.kind, call.membership);
    // RFC 7240 §4.1
    const isTell = /\brespond-async\b/i.test(String(request.headers['prefer']));
    const work = this.#limits.work(exchange, kind, call, headBytes(request) + call.body.length, async () => {
      if (call.body.length > LARGE_BODY_BYTES) await turns.next(`http ${kind}`);
      return isTell ? clusters.tell(call) : clusters.call(call);
    });
    // The caller still gets the errors that are known before the message leaves this process.
    if (isTell) await Promise.race([work, nextTurn()]).then(() => sendJson(response, 202, {}, { 'preference-applied': 'respond-async' }));
    const reply = await work;
    if (reply === undefined) return;
    const traceparent = call.headers['traceparent'];
    send(response, 200, reply.contentType, reply.body, traceparent === undefined ? {} : { traceparent });
  }
}

/** Does the work of a call, and then ends the call. */
async function observe(call: ObservedCall, { signal }: Exchange, work: () => Promise<void>): Promise<void> {
  try {
    await call.run(work);
    call.end('OK');
  } catch (error) {
    const { code, message } = apiErrorOf(error);
    call.end(signal.aborted ? 'CANCELLED' : code, message);
    throw error;
  }
}

function membershipIn({ request }: Exchange): string | undefined {
  return request.headers['grain-membership'] as string | undefined;
}
