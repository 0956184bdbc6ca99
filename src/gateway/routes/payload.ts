import { entriesOf } from '../../common/entries-of.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { explainUnreadable } from '../api/unreadable-body.ts';
import { numberTextOf } from '../transcode/exact-json.ts';
import { parsePayload } from '../transcode/json-text.ts';
import { decodeMsgpack, type MsgpackValue } from '../transcode/msgpack.ts';
import { PlainObject } from '../transcode/plain-object.ts';

/**
 * Parses a payload to a JSON tree. Each number is a `NumberText`. MessagePack values are converted as in Protobuf's JSON format: binary data to
 * base64 text, timestamps to RFC 3339 text.
 *
 * @returns undefined if the payload is empty
 * @throws ProtogateError BAD_REQUEST
 */
export function readPayload(body: Uint8Array, contentType: ContentType): unknown {
  if (body.length === 0) return undefined;
  try {
    return contentType === 'application/msgpack' ? treeOf(decodeMsgpack(body)) : parsePayload(body, true);
  } catch (thrown) {
    throw explainUnreadable(thrown, body);
  }
}

function treeOf(value: MsgpackValue): unknown {
  if (typeof value === 'bigint') return numberTextOf(value);
  if (typeof value === 'number') return Number.isFinite(value) ? numberTextOf(value) : String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  if (Array.isArray(value)) return value.map(treeOf);
  const object = new PlainObject<unknown>();
  for (const [key, item] of entriesOf(value)) object[key] = treeOf(item);
  return object;
}
