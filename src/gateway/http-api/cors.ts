import type { IncomingMessage, ServerResponse } from 'node:http';
import { ProtogateError } from '../../common/errors.ts';
import { OUTCOME_HEADER } from '../api/call-headers.ts';

/** How long a browser may cache the response to a preflight request, in s. */
const MAX_AGE_S = 3600;

/**
 * Sets the CORS headers for pages of the given origins. Cookies are not allowed: callers authenticate with a bearer token.
 * @param origins for example `https://shop.example`; `*` allows every page
 */
export function allowOrigin(origins: readonly string[], { method, headers }: IncomingMessage, response: ServerResponse): void {
  const all = origins.includes('*');
  if (!all) response.setHeader('vary', 'Origin');
  const { origin } = headers;
  if (origin === undefined || !(all || origins.includes(origin))) return;
  response.setHeader('access-control-allow-origin', all ? '*' : origin);
  response.setHeader('access-control-expose-headers', `traceparent, ${OUTCOME_HEADER}`);
  if (method !== 'OPTIONS' || headers['access-control-request-method'] === undefined) return;
  response.setHeader('access-control-allow-methods', 'GET, POST, DELETE');
  response.setHeader('access-control-allow-headers', headers['access-control-request-headers'] ?? '');
  response.setHeader('access-control-max-age', MAX_AGE_S);
}

/**
 * Refuses a GET request of a page, unless the page belongs to this gateway or has an allowed origin. Browsers send such requests without asking
 * first. The page cannot read the response, but it could use up the readers of a stream.
 * @throws ProtogateError DENIED
 */
export function refuseOtherPages(origins: readonly string[] = [], { headers }: IncomingMessage): void {
  const { origin, host, 'sec-fetch-site': site = 'none' } = headers;
  if (origins.includes('*')) return;
  if (origin === undefined) {
    // Browsers send no Origin for links and images.
    if (site === 'none' || site === 'same-origin') return;
    throw new ProtogateError('DENIED', 'links and images on pages of other sites have no access; enter the address in the browser');
  }
  if (origins.includes(origin) || origin.replace(/^https?:\/\//, '') === host) return;
  throw new ProtogateError('DENIED', `pages of ${origin} have no access; add this origin to http.cors.origins`);
}
