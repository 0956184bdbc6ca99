import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { CONTENT_TYPES, parseContentType } from '../api/media-type.ts';
import { NO_COMPRESSION } from '../api/unreadable-body.ts';
import { HttpError } from './http-error.ts';

/** Size of the path and the headers, in characters. */
export function headBytes({ url = '', rawHeaders }: IncomingMessage): number {
  return rawHeaders.reduce((sum, text) => sum + text.length, url.length);
}

/** The token of `Authorization: Bearer …`. */
export function bearerToken({ authorization = '' }: IncomingHttpHeaders): string | undefined {
  return /^bearer +(\S+) *$/i.exec(authorization)?.[1];
}

/** All headers, for `readCallHeaders`. Not `headersDistinct`, because it fails for a header named `__proto__`. */
export function* headersOf({ rawHeaders }: Pick<IncomingMessage, 'rawHeaders'>): Iterable<[name: string, values: string[]]> {
  for (let i = 0; i < rawHeaders.length; i += 2) yield [rawHeaders[i]!, [decodeValue(rawHeaders[i]!, rawHeaders[i + 1]!)]];
}

/**
 * Clients send UTF-8 or Latin-1. Node.js decodes both as Latin-1. `Grain-…` headers must be UTF-8, because a wrong guess could call another
 * actor. In these headers, invalid bytes become U+FFFD, which `readCallHeaders` refuses in an identity.
 */
function decodeValue(name: string, value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) || /^grain-/i.test(name) ? bytes.toString() : value;
}

/**
 * Checks the type of the body. It is required even without a body, because pages of other sites can send only types that are refused here.
 * @throws HttpError 415
 */
export function checkContentType(headers: IncomingHttpHeaders): void {
  const encoding = headers['content-encoding'];
  if (encoding !== undefined && encoding !== 'identity') throw new HttpError(415, `Content-Encoding: ${encoding}: ${NO_COMPRESSION}`);
  const header = headers['content-type'];
  if (header !== undefined && parseContentType(header) !== undefined) return;
  const problem = header === undefined ? 'a POST needs a Content-Type, even without a body' : `Content-Type: ${header} is not supported`;
  throw new HttpError(415, `${problem}: send Content-Type: ${CONTENT_TYPES.join(' or ')} (in UTF-8)`);
}
