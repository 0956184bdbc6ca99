import { ProtogateError } from '../../common/errors.ts';
import type { Correction, DeadLetters } from '../api/dead-letters.ts';
import { bearerToken } from './grain-request.ts';
import type { HttpApiOptions } from './http-api.ts';
import type { Resource } from './paths.ts';
import type { RequestLimits } from './request-limits.ts';
import { sendJson } from './response.ts';
import { queryOf } from './target.ts';

interface DeadLetterRequest {
  readonly url: string;
  /** Name of the dead-letter stream. Empty if the path has none. */
  readonly stream: string;
  /** 0 if the path has none. */
  readonly sequence: number;
  /** Undefined if the request has no body. */
  readonly correction: Correction | undefined;
  /** Aborted when the client is gone. */
  readonly signal: AbortSignal;
}

/** What the HTTP methods of a path do. Resolves with the response. */
export type DeadLetterActions = Readonly<
  Partial<Record<'GET' | 'POST' | 'DELETE', (letters: DeadLetters, request: DeadLetterRequest) => Promise<unknown>>>
>;

const DEFAULT_PAGE = 100;
const MAX_PER_PAGE = 1000;

export const STREAMS: DeadLetterActions = { GET: (letters) => letters.streams() };

export const LETTERS: DeadLetterActions = {
  GET: (letters, { url, stream, signal }) => {
    const limit = Math.min(numberOf(url, 'limit', DEFAULT_PAGE), MAX_PER_PAGE);
    return letters.list(stream, numberOf(url, 'after', 0), limit, signal);
  },
  DELETE: async (letters, { stream }) => ({ purged: await letters.purge(stream) }),
};

export const LETTER: DeadLetterActions = {
  GET: (letters, { stream, sequence }) => letters.read(stream, sequence),
  DELETE: async (letters, { stream, sequence }) => {
    await letters.remove(stream, sequence);
    return { purged: 1 };
  },
};

export const REPLAY: DeadLetterActions = {
  POST: async (letters, { stream, sequence, correction }) => {
    await letters.replay(stream, sequence, correction);
    return { replayed: 1 };
  },
};

/** Does the actions if the caller has access to dead letters. */
export function deadLetterResource(
  actions: DeadLetterActions,
  { access, deadLetters }: Pick<HttpApiOptions, 'access' | 'deadLetters'>,
  limits: RequestLimits,
): Resource {
  return {
    allow: [...Object.keys(actions), 'GET' in actions ? 'HEAD' : [], 'OPTIONS'].flat().join(', '),
    handler: async (exchange, stream = '', place) => {
      const { request, response, signal } = exchange;
      const { method, url = '', headers } = request;
      const sequence = place === undefined ? 0 : sequenceOf(place);
      access.admitHttp(bearerToken(headers), 'the whole gateway');
      const letters = deadLetters?.();
      if (letters === undefined) throw new ProtogateError('UNREACHABLE', 'the gateway is not connected to NATS, or has no nats section');
      const body = await limits.readBody(exchange);
      const correction = body.length === 0 ? undefined : { body, contentType: headers['content-type'] as string };
      const action = actions[(method === 'HEAD' ? 'GET' : method) as 'GET'];
      const act = async () => action?.(letters, { url, stream, sequence, correction, signal });
      sendJson(response, 200, await limits.workWithCapacity(exchange, body.length, act));
    },
  };
}

function sequenceOf(text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new ProtogateError('BAD_REQUEST', `"${text}" is not a sequence number`);
}

function numberOf(url: string, name: string, absent: number): number {
  const value = queryOf(url).get(name);
  if (value === null) return absent;
  if (/^\d{1,15}$/.test(value)) return Number(value);
  throw new ProtogateError('BAD_REQUEST', `${name}=${value} is not a whole number`);
}
