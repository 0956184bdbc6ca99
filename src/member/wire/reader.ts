import { isUtf8 } from 'node:buffer';
import * as protobuf from 'protobufjs/minimal.js';
import { entriesOf } from '../../common/entries-of.ts';
import { ProtogateError } from '../../common/errors.ts';
import { FIELD_COST_BYTES, MAX_NAME_BYTES, READ_BUDGET_BYTES } from './limits.ts';

export function malformed(what: string, cause?: unknown): ProtogateError {
  return new ProtogateError('WIRE_MALFORMED', `malformed frame: ${what}`, { cause });
}

/** Reads a received frame or payload within a budget, so that malicious data cannot block the event loop. */
export class Reader extends protobuf.Reader {
  /** Bytes of text that may still be read. Each field counts as FIELD_COST_BYTES more. */
  budget = READ_BUDGET_BYTES;

  /** @throws WIRE_MALFORMED when the budget is used up */
  spend(bytes: number): void {
    this.budget -= bytes;
    if (this.budget < 0) throw malformed('too many fields or too much text');
  }

  /** The tag of the next field. */
  override tag(): number {
    this.spend(FIELD_COST_BYTES);
    return super.tag();
  }
}

export function readerOf(bytes: Uint8Array): Reader {
  return new Reader(bytes);
}

/** Reads the length of a length-delimited field, and returns the position of its end. */
export function openField(reader: Reader, end: number): number {
  const stop = reader.uint32() + reader.pos;
  if (stop > end) throw malformed('a field is longer than its message');
  return stop;
}

/**
 * Skips an unknown field. Refuses groups, because proto3 has no groups, and nested groups could overflow the stack.
 * @param known the names of the fields 1 to n. The caller reads their tags, so here they have another wire type and are refused
 */
export function skipField(reader: Reader, tag: number, end: number, known?: readonly string[]): void {
  const name = known?.[(tag >>> 3) - 1];
  if (name !== undefined) throw malformed(`${name}: unexpected wire type ${tag & 7}`);
  switch (tag & 7) {
    case 0:
      reader.skip();
      break;
    case 1:
      reader.skip(8);
      break;
    case 2:
      reader.pos = openField(reader, end);
      break;
    case 5:
      reader.skip(4);
      break;
    default:
      throw malformed(`unknown wire type ${tag & 7}`);
  }
}

/** For texts of this length, a native function is faster than a loop over the bytes. */
export const LONG_TEXT_BYTES = 100;

/** Decodes UTF-8. Undefined if the bytes are not valid. Optimized for names, which are nearly always short and ASCII. */
export function utf8(bytes: Uint8Array, start: number, end: number): string | undefined {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let ascii = start;
  if (end - start < LONG_TEXT_BYTES) while (ascii < end && (bytes[ascii] as number) <= 0x7f) ascii++;
  if (ascii === end) return buffer.toString('latin1', start, end);
  return isUtf8(buffer.subarray(start, end)) ? buffer.toString('utf8', start, end) : undefined;
}

/**
 * Reads a name (see `MAX_NAME_BYTES`).
 * @throws WIRE_MALFORMED if it is too long
 */
export function readName(reader: Reader, end: number): string {
  return readNameIfShort(reader, end) ?? throwLongName();
}

/** Like `readName`, but skips a name that is too long, and returns undefined. For tables: an error for each entry would take too long. */
export function readNameIfShort(reader: Reader, end: number): string | undefined {
  const stop = openShortField(reader, end);
  return stop === undefined ? undefined : readUpTo(reader, stop);
}

/** Like `openField`. Skips the field and returns undefined if it is longer than a name may be. */
export function openShortField(reader: Reader, end: number): number | undefined {
  const stop = openField(reader, end);
  if (stop - reader.pos <= MAX_NAME_BYTES) return stop;
  reader.pos = stop;
  return undefined;
}

export function throwLongName(): never {
  throw malformed(`a name has more than ${MAX_NAME_BYTES} bytes`);
}

/**
 * Checks the texts in a decoded message of the framework, which are all names.
 * @throws WIRE_MALFORMED if one is too long
 */
export function checkNames<Message extends object>(message: Message): Message {
  for (const [field, value] of entriesOf(message)) {
    // The keys of a map are names too.
    if (field.length > MAX_NAME_BYTES || (typeof value === 'string' && value.length > MAX_NAME_BYTES)) throwLongName();
    if (typeof value === 'object' && value !== null && !(value instanceof Uint8Array)) checkNames(value);
  }
  return message;
}

/** Reads text that may be long, such as the value of a header. Use `readName` for all names. */
export function readText(reader: Reader, end: number): string {
  return readUpTo(reader, openField(reader, end));
}

function readUpTo(reader: Reader, stop: number): string {
  reader.spend(stop - reader.pos);
  const text = utf8(reader.buf, reader.pos, stop);
  if (text === undefined) throw malformed('a string is not UTF-8');
  reader.pos = stop;
  return text;
}

/**
 * Runs a decoder. If it throws any other error than a ProtogateError, such as the RangeError of the reader, the error becomes
 * WIRE_MALFORMED.
 */
export function guarded<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtogateError) throw error;
    throw malformed(what, error);
  }
}
