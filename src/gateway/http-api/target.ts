import { ProtogateError } from '../../common/errors.ts';

/** Proxies send the whole URL: `POST http://gateway:8080/v1/grains/…`. */
const ABSOLUTE = /^https?:\/\/([^/?]*)/i;

/** Returns the host that an absolute request target names. It replaces the `Host` header (RFC 9112 §3.2.2). */
export function hostOf(target: string): string | undefined {
  return ABSOLUTE.exec(target)?.[1];
}

/**
 * The decoded segments of the path. URL parsers are not used, because they remove `%2E%2E`, which is a valid identity.
 * @throws BAD_REQUEST when a segment is not percent-encoded UTF-8
 */
export function decodePath(target: string): string[] {
  const path = target.replace(ABSOLUTE, '').split('?', 1)[0]!;
  return path.split('/').slice(1).map(decodeSegment);
}

export function queryOf(target: string): URLSearchParams {
  return new URLSearchParams(target.split('?')[1]);
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    throw new ProtogateError('BAD_REQUEST', `"${segment}" in the path is not percent-encoded UTF-8`);
  }
}
