import { entriesOf } from '../../common/entries-of.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { StateCodec } from './state-codec.ts';

/** Without a limit, the size of the stack would decide, and a stored state could be too deep for the next load. */
const MAX_DEPTH = 1000;

/**
 * JSON, with three additions for values that protobuf messages contain: `{"$bigint":"5"}`, `{"$bytes":"<base64>"}` and `{"$date":"<ISO 8601>"}`.
 * Refuses values that JSON would change or drop, for example a Map.
 */
// biome-ignore lint/suspicious/noExplicitAny: as for JSON.parse
export const jsonCodec: StateCodec<any> = {
  encode: (state) => Buffer.from(JSON.stringify(toJson(state, 'state', 0))),
  decode: (bytes) => fromJson(JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString())),
};

/** @param path for error texts, such as `state.items[0]` */
function toJson(value: unknown, path: string, depth: number): unknown {
  if (depth > MAX_DEPTH) throw new TypeError(`${excerpt(path, 50)} contains itself, or has more than ${MAX_DEPTH} levels`);
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (value instanceof Uint8Array) return { $bytes: Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64') };
  if (value instanceof Date) return { $date: value.toISOString() };
  // `map` would skip holes, and JSON would change them to null.
  if (Array.isArray(value)) return Array.from(value, (each, index) => toJson(each, `${path}[${index}]`, depth + 1));
  if (isPlainObject(value))
    return Object.fromEntries(
      entriesOf(value)
        .filter(([, field]) => field !== undefined)
        .map(([name, field]) => [checkName(name, path), toJson(field, `${path}.${name}`, depth + 1)]),
    );
  if (value === null || ['string', 'boolean'].includes(typeof value) || Number.isFinite(value)) return value;
  const what =
    typeof value === 'object'
      ? `a ${(value as { $typeName?: string }).$typeName ?? value.constructor?.name ?? 'special object'}`
      : ['number', 'undefined'].includes(typeof value)
        ? value
        : `a ${typeof value}`;
  throw new TypeError(`${path} is ${what}, which cannot be stored as JSON: store plain objects and arrays, or set a codec`);
}

/** Converts the parts of a parsed value in place. This takes a third of the time of a function that is passed to JSON.parse. */
function fromJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { $bigint, $bytes, $date } = value as Readonly<Record<string, string | undefined>>;
  if ($bigint !== undefined) return BigInt($bigint);
  if ($bytes !== undefined) return new Uint8Array(Buffer.from($bytes, 'base64'));
  if ($date !== undefined) return new Date($date);
  const parts = value as Record<string, unknown>;
  for (const name of Object.keys(parts)) parts[name] = fromJson(parts[name]);
  return parts;
}

function checkName(name: string, path: string): string {
  if (!['$bigint', '$bytes', '$date'].includes(name)) return name;
  throw new TypeError(`${path} has a field ${name}, which has a special meaning in stored states: rename it, or set a codec`);
}

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype;
}
