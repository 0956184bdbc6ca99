import { type BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { NumberText } from '../../common/number-text.ts';
import { MAX_MESSAGE_DEPTH } from '../../member/wire/index.ts';
import { expected, FieldError, formatKey, HIDDEN_KEY, truncate, withPath } from './field-error.ts';
import { readDouble } from './json-numbers.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export function writeStruct(writer: BinaryWriter, json: JsonObject, depth: number): void {
  let key = '';
  try {
    for (key of Object.keys(json)) {
      writer.tag(1, WireType.LengthDelimited).fork();
      writer.tag(1, WireType.LengthDelimited).string(wellFormed(key));
      writer.tag(2, WireType.LengthDelimited).fork();
      writeValue(writer, json[key], depth + 1);
      writer.join().join();
    }
  } catch (thrown) {
    throw withPath(thrown, HIDDEN_KEY, /^\w+$/.test(key) ? `.${truncate(key)}` : formatKey(key));
  }
}

export function writeListValue(writer: BinaryWriter, items: readonly unknown[], depth: number): void {
  let i = 0;
  try {
    for (; i < items.length; i++) {
      writer.tag(1, WireType.LengthDelimited).fork();
      writeValue(writer, items[i], depth + 1);
      writer.join();
    }
  } catch (thrown) {
    throw withPath(thrown, `[${i}]`);
  }
}

export function writeValue(writer: BinaryWriter, json: unknown, depth: number): void {
  if (depth > MAX_MESSAGE_DEPTH) throw new FieldError(`nested deeper than ${MAX_MESSAGE_DEPTH} levels`);
  if (json === null) {
    writer.tag(1, WireType.Varint).int32(0);
  } else if (typeof json === 'number' || json instanceof NumberText) {
    const number = readDouble(json);
    if (number === undefined) throw new FieldError('number is too large for a double');
    writer.tag(2, WireType.Bit64).double(number);
  } else if (typeof json === 'string') {
    writer.tag(3, WireType.LengthDelimited).string(wellFormed(json));
  } else if (typeof json === 'boolean') {
    writer.tag(4, WireType.Varint).bool(json);
  } else if (Array.isArray(json)) {
    writer.tag(6, WireType.LengthDelimited).fork();
    writeListValue(writer, json, depth);
    writer.join();
  } else if (isObject(json)) {
    writer.tag(5, WireType.LengthDelimited).fork();
    writeStruct(writer, json, depth);
    writer.join();
  } else {
    throw expected('a JSON value', json);
  }
}

function wellFormed(text: string): string {
  if (text.isWellFormed()) return text;
  throw new FieldError('text contains a lone surrogate');
}

// The grammars are those of Go's protojson. The parsers of protobuf-es and JavaScript read "1s500ms" as 1 s, and February 30 as March 2.

const TIMESTAMP = /^(\d{4}-\d\d-\d\d)T(\d\d?):([0-5]\d):([0-5]\d)(?:[.,](\d{1,9}))?(?:Z|([+-])([01]\d|2[0-3]):([0-5]\d))$/;
const DURATION = /^([+-]?)(?=\.?\d)(0|[1-9]\d{0,11})?(?:\.(\d{0,9}))?s$/;
/** The white space of Go. */
const SPACE = /\p{White_Space}/u;

/** The years 1 to 9999. */
export const isTimestampInRange = (seconds: number): boolean => seconds >= -62_135_596_800 && seconds <= 253_402_300_799;
/** 10,000 years. */
export const MAX_DURATION_SECONDS = 315_576_000_000;

export function writeTimestamp(writer: BinaryWriter, json: unknown): void {
  const [, day, hour, minute, second, fraction, sign, zoneHour = 0, zoneMinute = 0] = partsOf(TIMESTAMP, json);
  const form = 'text such as "2024-01-31T12:00:00Z"';
  if (day === undefined) throw expected(form, json);
  const midnight = new Date(day);
  if (midnight.getUTCDate() !== Number(day.slice(-2)) || Number(hour) > 23)
    throw new FieldError('not a valid date', `${json} is not a valid date`);
  const zone = (sign === '-' ? -1 : 1) * (60 * Number(zoneHour) + Number(zoneMinute));
  const seconds = midnight.getTime() / 1000 + 3600 * Number(hour) + 60 * (Number(minute) - zone) + Number(second);
  if (!isTimestampInRange(seconds)) throw expected(`${form}, in the years 1 to 9999`, json);
  writeTime(writer, seconds, nanosOf(fraction));
}

export function writeDuration(writer: BinaryWriter, json: unknown): void {
  const [, sign, seconds = 0, fraction] = partsOf(DURATION, json);
  if (sign === undefined || Number(seconds) > MAX_DURATION_SECONDS) throw expected('text such as "1.5s"', json);
  const factor = sign === '-' ? -1 : 1;
  writeTime(writer, factor * Number(seconds), factor * nanosOf(fraction));
}

const partsOf = (grammar: RegExp, json: unknown): readonly (string | undefined)[] => (typeof json === 'string' && grammar.exec(json)) || [];
const nanosOf = (fraction = ''): number => Number(fraction.padEnd(9, '0'));

function writeTime(writer: BinaryWriter, seconds: number, nanos: number): void {
  if (seconds !== 0) writer.tag(1, WireType.Varint).int64(seconds);
  if (nanos !== 0) writer.tag(2, WireType.Varint).int32(nanos);
}

export function writeFieldMask(writer: BinaryWriter, json: unknown): void {
  const invalid = () => expected('text such as "name,address.street"', json);
  if (typeof json !== 'string') throw invalid();
  let [start, end] = [0, json.length];
  while (start < end && SPACE.test(json.charAt(start))) start++;
  while (start < end && SPACE.test(json.charAt(end - 1))) end--;
  if (start === end) return;
  for (const path of json.slice(start, end).split(',')) {
    if (!isJsonPath(path)) throw invalid();
    writer.tag(1, WireType.LengthDelimited).string(path.replace(/[A-Z]/g, '_$&').toLowerCase());
  }
}

/** Whether a path of a field mask in JSON consists of names with dots between them. */
export function isJsonPath(path: string): boolean {
  return /^[A-Za-z][A-Za-z\d.]*$/.test(path) && !/\.(?![A-Za-z])/.test(path);
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof NumberText);
}
