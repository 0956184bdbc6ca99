import { entriesOf } from '../../common/entries-of.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { explainUnreadable } from '../api/unreadable-body.ts';
import { NumberText, readExactJson } from '../transcode/exact-json.ts';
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
    return contentType === 'application/msgpack' ? treeOf(decodeMsgpack(body)) : readExactJson(parsePayload(body).text);
  } catch (thrown) {
    throw explainUnreadable(thrown, body);
  }
}

function treeOf(value: MsgpackValue): unknown {
  // BigInt writes all digits of a number above 2^53.
  if (typeof value === 'bigint' || Number.isInteger(value)) return new NumberText(String(BigInt(value as bigint | number)));
  if (typeof value === 'number') return Number.isFinite(value) ? new NumberText(String(value)) : String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date) return value.toISOString();
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  if (Array.isArray(value)) return value.map(treeOf);
  const object = new PlainObject<unknown>();
  for (const [key, item] of entriesOf(value)) object[key] = treeOf(item);
  return object;
}
