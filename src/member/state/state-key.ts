import { ProtogateError } from '../../common/errors.ts';
import type { StateKey } from '../cluster/index.ts';

export type { StateKey };

/**
 * Maximum length of an escaped key. A NATS server closes the connection after a line above 4096 bytes, and the key is part of the subject.
 * Consul itself limits only the length of the URL, but other tools that read its store accept only keys of up to 512 bytes.
 */
const MAX_KEY_BYTES = 1024;

/**
 * Formats a key for a store: `hello=2EPerson.Roger` for NATS, `hello=2EPerson/Roger` for Consul.
 *
 * Letters, digits, `-` and `_` stay unchanged. Every other character becomes `=XX` for each of its UTF-8 bytes, and an empty part becomes
 * `=`. Both NATS KV keys and URLs allow `=` unescaped. A leading `_` is escaped too, because NATS reserves such names.
 *
 * @throws ProtogateError BAD_REQUEST for a lone surrogate, which no peer can send; TOO_LARGE above 1024 bytes
 */
export function formatKey(key: StateKey, separator: '.' | '/'): string {
  const text = `${escapePart(key, 'kind')}${separator}${escapePart(key, 'identity')}`;
  if (text.length > MAX_KEY_BYTES)
    throw new ProtogateError('TOO_LARGE', `the key of ${nameOf(key)} has ${text.length} bytes, the limit is ${MAX_KEY_BYTES}`);
  return text;
}

/** The reverse of `formatKey`. Undefined for a text that `formatKey` never returns. */
export function parseKey(text: string, separator: '.' | '/'): StateKey | undefined {
  if (text.length > MAX_KEY_BYTES) return undefined;
  const [kind, identity, ...more] = text.split(separator).map(unescapePart);
  if (kind === undefined || identity === undefined || more.length > 0) return undefined;
  const key = { kind, identity };
  // Reject other spellings of the same key.
  return formatKey(key, separator) === text ? key : undefined;
}

/** For error texts and logs: `Person/Roger`, truncated when it is long. */
export function nameOf({ kind, identity }: StateKey): string {
  const name = `${kind}/${identity}`;
  return name.length > 200 ? `${name.slice(0, 200)}…` : name;
}

function escapePart(key: StateKey, part: keyof StateKey): string {
  const text = key[part];
  if (!text.isWellFormed()) throw new ProtogateError('BAD_REQUEST', `the ${part} of ${nameOf(key)} contains a lone surrogate`);
  if (text === '') return '=';
  return text.replace(/^_|[^A-Za-z0-9_-]/gu, (special) =>
    Array.from(Buffer.from(special), (byte) => `=${byte.toString(16).toUpperCase().padStart(2, '0')}`).join(''),
  );
}

function unescapePart(part: string): string | undefined {
  if (part === '=') return '';
  try {
    return decodeURIComponent(part.replaceAll('=', '%'));
  } catch {
    return undefined;
  }
}
