import {
  type DescEnum,
  type DescEnumValue,
  type DescExtension,
  type DescField,
  type DescMessage,
  type DescOneof,
  type JsonObject,
  type JsonValue,
  type Registry,
  ScalarType,
} from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence, hasCustomJsonRepresentation, isWrapperDesc } from '@bufbuild/protobuf/wkt';
import { MAX_MESSAGE_DEPTH, ProtobufChecker, wireTypeOf } from '../../member/wire/index.ts';
import { writeExactJson } from './exact-json.ts';
import { readFloat } from './json-numbers.ts';
import { isJsonPath, isTimestampInRange, MAX_DURATION_SECONDS } from './json-well-known.ts';
import { PlainObject } from './plain-object.ts';

export interface JsonDecoderOptions {
  /** Whether replies contain default values of fields without presence. @default 'omit' */
  readonly defaultValues?: 'omit' | 'keep';
  /** Whether fields have their JSON names or the names in the `.proto` file. @default 'json' */
  readonly fieldNames?: 'json' | 'proto';
  /** Whether enum values are names or numbers. @default 'names' */
  readonly enums?: 'names' | 'numbers';
}

interface TypeEntry {
  readonly desc: DescMessage;
  /** Converts the fields to the special JSON form of the type. Undefined if the type has no special form. */
  readonly customJson: ((fields: JsonObject) => JsonValue) | undefined;
  readonly fields: Map<number, FieldEntry>;
  readonly required: readonly string[];
  /** Name and default value of the fields that `defaultValues: 'keep'` adds. */
  readonly defaults: [string, JsonValue][];
}

interface FieldEntry {
  readonly desc: DescField | DescExtension;
  readonly name: string;
  readonly message: TypeEntry | undefined;
  /** INT32 for enums. */
  readonly scalar: ScalarType;
  /** Converts the number of an enum value. */
  readonly enumJson: ((number: number) => JsonValue) | undefined;
}

/** Maximum number of default values in a reply. Limited, because two bytes of protobuf can be a message with a hundred fields. */
const MAX_DEFAULTS = 1_000_000;
const EMPTY_BYTES = new Uint8Array(0);
const ANY = 'google.protobuf.Any';

/**
 * Converts protobuf to JSON in one pass, after the check of the bytes.
 *
 * The library's `fromBinary` is not used, because for each message it creates an object with all fields of the type, even if the message
 * has only two bytes. The library also writes the `float` 19.99 as 19.989999771118164.
 */
export class JsonDecoder {
  readonly #registry: Registry;
  readonly #checker: ProtobufChecker;
  readonly #keepDefaults: boolean;
  readonly #key: 'name' | 'jsonName';
  readonly #enumNumbers: boolean;
  readonly #types = new Map<DescMessage, TypeEntry>();
  #defaultCount = 0;
  #hasNegativeZero = false;

  /** @param registry extensions, and the types that an `Any` can contain */
  constructor(registry: Registry, { defaultValues, fieldNames, enums }: JsonDecoderOptions = {}) {
    this.#registry = registry;
    this.#checker = new ProtobufChecker('self', registry);
    this.#keepDefaults = defaultValues === 'keep';
    this.#key = fieldNames === 'proto' ? 'name' : 'jsonName';
    this.#enumNumbers = enums === 'numbers';
  }

  /** @throws Error if the bytes do not match the type or cannot be written as JSON */
  decode(type: DescMessage, bytes: Uint8Array): JsonValue {
    this.#checker.check(type, bytes);
    this.#defaultCount = 0;
    return this.#decodeMessage(this.#typeEntry(type), bytes, 1);
  }

  /** @throws the errors of `decode` */
  decodeToText(type: DescMessage, bytes: Uint8Array): string {
    this.#hasNegativeZero = false;
    const json = this.decode(type, bytes);
    // `JSON.stringify` is faster, but writes -0 as 0.
    return this.#hasNegativeZero ? writeExactJson(json) : JSON.stringify(json);
  }

  #decodeMessage(type: TypeEntry, bytes: Uint8Array, depth: number): JsonValue {
    if (type.desc.typeName === ANY) return this.#readAny(new BinaryReader(bytes), bytes.length, depth);
    const json = this.#readFields(type, new BinaryReader(bytes), bytes.length, depth, new PlainObject<JsonValue>());
    return type.customJson ? type.customJson(json) : json;
  }

  /** @param json receives the fields, and contains those of earlier parts of the message */
  #readFields(type: TypeEntry, reader: BinaryReader, end: number, depth: number, json: JsonObject, isLaterPart = false): JsonObject {
    if (depth > MAX_MESSAGE_DEPTH) throw new Error(`nested deeper than ${MAX_MESSAGE_DEPTH} levels`);
    if (this.#keepDefaults) this.#addDefaults(type, json);
    let oneofs: Map<DescOneof, string> | undefined;
    while (reader.pos < end) {
      const [number, wireType] = reader.tag();
      if (wireType === WireType.EndGroup) break;
      const field = type.fields.get(number) ?? this.#findExtension(type, number);
      if (field === undefined) {
        reader.skip(wireType, number, MAX_MESSAGE_DEPTH - depth);
        continue;
      }
      const { oneof } = field.desc;
      if (oneof !== undefined) {
        // The last field wins.
        const other = oneofs?.get(oneof);
        if (other !== undefined && other !== field.name) delete json[other];
        else if (other === undefined && isLaterPart)
          for (const sibling of oneof.fields) if (sibling !== field.desc) delete json[sibling[this.#key]];
        oneofs ??= new Map();
        oneofs.set(oneof, field.name);
      }
      this.#readField(json, field, reader, wireType, depth);
    }
    const missing = type.required.find((name) => json[name] === undefined);
    if (missing !== undefined) throw new Error(`${type.desc.typeName}: required field ${missing} is missing`);
    return json;
  }

  #readField(json: JsonObject, field: FieldEntry, reader: BinaryReader, wireType: WireType, depth: number): void {
    const { desc, name, message, scalar } = field;
    if (desc.fieldKind === 'list') {
      let items = json[name] as JsonValue[] | undefined;
      if (items === undefined || items.length === 0) {
        items = [];
        json[name] = items;
      }
      if (message) items.push(this.#readChild(field, message, reader, depth));
      else if (wireType === WireType.LengthDelimited && wireTypeOf(scalar) !== WireType.LengthDelimited) {
        const end = reader.uint32() + reader.pos;
        while (reader.pos < end) items.push(this.#readValue(field, reader));
      } else items.push(this.#readValue(field, reader));
    } else if (desc.fieldKind === 'map') {
      this.#readMapEntry(json, field, reader, depth);
    } else if (message) {
      json[name] = this.#readChild(field, message, reader, depth, json[name]);
    } else {
      const value = this.#readValue(field, reader);
      const isDefault = desc.presence === FeatureSet_FieldPresence.IMPLICIT && !this.#keepDefaults && Object.is(value, zeroOf(field));
      if (!isDefault) json[name] = value;
      else if (json[name] !== undefined) delete json[name];
    }
  }

  #readValue({ scalar, enumJson }: FieldEntry, reader: BinaryReader): JsonValue {
    const value = readScalar(scalar, reader);
    if (Object.is(value, -0)) this.#hasNegativeZero = true;
    return enumJson ? enumJson(value as number) : value;
  }

  /** @param known earlier part of the same message. The parts are merged, which is not possible in a special JSON form. */
  #readChild({ desc }: FieldEntry, type: TypeEntry, reader: BinaryReader, depth: number, known?: JsonValue): JsonValue {
    const isAny = type.desc.typeName === ANY;
    if (known !== undefined && (isAny || type.customJson)) throw new Error(`${desc.name} has several parts of a ${type.desc.typeName}`);
    const end = 'delimitedEncoding' in desc && desc.delimitedEncoding ? reader.len : reader.uint32() + reader.pos;
    if (isAny) return this.#readAny(reader, end, depth + 1);
    const json = (known as JsonObject | undefined) ?? new PlainObject<JsonValue>();
    this.#readFields(type, reader, end, depth + 1, json, json === known);
    return type.customJson ? type.customJson(json) : json;
  }

  #readMapEntry(json: JsonObject, field: FieldEntry, reader: BinaryReader, depth: number): void {
    const { desc, name, message } = field;
    if (desc.fieldKind !== 'map') return;
    const length = reader.uint32();
    const end = reader.pos + length;
    let key: JsonValue | undefined;
    let value: JsonValue | undefined;
    while (reader.pos < end) {
      const [number, wireType] = reader.tag();
      if (number === 1) key = readScalar(desc.mapKey, reader);
      else if (number === 2) value = message ? this.#readChild(field, message, reader, depth, value) : this.#readValue(field, reader);
      else reader.skip(wireType, number, MAX_MESSAGE_DEPTH - depth);
    }
    let entries = json[name] as JsonObject | undefined;
    if (entries === undefined || entries === EMPTY_MAP) {
      entries = new PlainObject<JsonValue>();
      json[name] = entries;
    }
    if (value === undefined) value = message ? this.#decodeMessage(message, EMPTY_BYTES, depth + 1) : zeroOf(field);
    entries[String(key ?? zeroOfScalar(desc.mapKey))] = value;
  }

  #readAny(reader: BinaryReader, end: number, depth: number): JsonValue {
    let url = '';
    let content: Uint8Array = EMPTY_BYTES;
    while (reader.pos < end) {
      const [number, wireType] = reader.tag();
      if (wireType === WireType.EndGroup) break;
      if (number === 1) url = reader.string();
      else if (number === 2) content = reader.bytes();
      else reader.skip(wireType, number, MAX_MESSAGE_DEPTH - depth);
    }
    const json = new PlainObject<JsonValue>();
    if (url === '' && content.length === 0) return json;
    if (url === '') throw new Error('a google.protobuf.Any has content, but no type');
    const desc = this.#registry.getMessage(url.slice(url.lastIndexOf('/') + 1));
    if (desc === undefined) throw new Error(`no schema defines the type ${url.slice(0, 200)}`);
    const type = this.#typeEntry(desc);
    if (hasCustomJsonRepresentation(desc)) json['value'] = this.#decodeMessage(type, content, depth + 1);
    else this.#readFields(type, new BinaryReader(content), content.length, depth + 1, json);
    json['@type'] = url;
    return json;
  }

  #addDefaults({ defaults }: TypeEntry, json: JsonObject): void {
    this.#defaultCount += defaults.length;
    if (this.#defaultCount > MAX_DEFAULTS) throw new Error(`more than ${MAX_DEFAULTS} default values (answers.defaultValues)`);
    for (const [name, value] of defaults) json[name] ??= value;
  }

  #findExtension({ desc, fields }: TypeEntry, number: number): FieldEntry | undefined {
    const extension = this.#registry.getExtensionFor(desc, number);
    if (extension === undefined) return undefined;
    const entry = this.#fieldEntry(extension, extension.jsonName);
    fields.set(number, entry);
    return entry;
  }

  #typeEntry(desc: DescMessage): TypeEntry {
    const known = this.#types.get(desc);
    if (known) return known;
    const required = desc.fields.filter(({ presence }) => presence === FeatureSet_FieldPresence.LEGACY_REQUIRED);
    const type: TypeEntry = {
      desc,
      customJson: isWrapperDesc(desc) ? wrapperJson(desc) : CUSTOM_JSON.get(desc.typeName),
      fields: new Map(),
      required: required.map((field) => field[this.#key]),
      defaults: [],
    };
    // Stored before its fields are read, because types can be recursive.
    this.#types.set(desc, type);
    for (const field of [...desc.fields].sort((a, b) => a.number - b.number)) {
      const entry = this.#fieldEntry(field, field[this.#key]);
      type.fields.set(field.number, entry);
      if (type.customJson) continue;
      if (field.fieldKind === 'list') type.defaults.push([entry.name, EMPTY_LIST]);
      else if (field.fieldKind === 'map') type.defaults.push([entry.name, EMPTY_MAP]);
      else if (field.presence === FeatureSet_FieldPresence.IMPLICIT && field.message === undefined)
        type.defaults.push([entry.name, zeroOf(entry)]);
    }
    return type;
  }

  #fieldEntry(desc: DescField | DescExtension, name: string): FieldEntry {
    return {
      desc,
      name,
      message: desc.message && this.#typeEntry(desc.message),
      scalar: desc.scalar ?? ScalarType.INT32,
      enumJson: desc.enum && this.#enumJson(desc.enum),
    };
  }

  #enumJson({ typeName, values }: DescEnum): (number: number) => JsonValue {
    if (typeName === 'google.protobuf.NullValue') return () => null;
    // The first of several names of a number is used.
    const names = new Map(values.toReversed().map(({ number, jsonName }) => [number, jsonName]));
    return this.#enumNumbers ? (number) => number : (number) => names.get(number) ?? number;
  }
}

/** Shared default values. They are never changed: the decoder replaces them by a new list or object first. */
const EMPTY_LIST: JsonValue[] = [];
const EMPTY_MAP: JsonObject = {};

/** Types with a special JSON form, except `Any` and the wrappers. Fields with their default value are absent. */
const CUSTOM_JSON = new Map<string, (fields: JsonObject) => JsonValue>(
  Object.entries({
    'google.protobuf.Timestamp': ({ seconds, nanos }) => timestampJson(Number(seconds ?? 0), Number(nanos ?? 0)),
    'google.protobuf.Duration': ({ seconds, nanos }) => durationJson(Number(seconds ?? 0), Number(nanos ?? 0)),
    'google.protobuf.FieldMask': ({ paths }) => ((paths ?? []) as string[]).map(fieldPathJson).join(),
    'google.protobuf.Struct': ({ fields }) => fields ?? {},
    'google.protobuf.ListValue': ({ values }) => values ?? [],
    'google.protobuf.Value': valueJson,
  }),
);

function wrapperJson({ fields }: DescMessage): (fields: JsonObject) => JsonValue {
  const zero = zeroOfScalar(fields[0]?.scalar as ScalarType);
  return ({ value }) => value ?? zero;
}

function timestampJson(seconds: number, nanos: number): string {
  // A reply can contain many empty timestamps of two bytes each, and `toISOString` is slow.
  if (seconds === 0 && nanos === 0) return '1970-01-01T00:00:00Z';
  if (!isTimestampInRange(seconds)) throw new Error('a timestamp is outside the years 1 to 9999');
  if (nanos < 0) throw new Error('a timestamp has negative nanoseconds');
  return `${new Date(seconds * 1000).toISOString().slice(0, 19)}${fraction(nanos)}Z`;
}

function durationJson(seconds: number, nanos: number): string {
  if (Math.abs(seconds) > MAX_DURATION_SECONDS) throw new Error('a duration is longer than 10,000 years');
  if (seconds * nanos < 0) throw new Error('the seconds and nanoseconds of a duration have different signs');
  return `${seconds === 0 && nanos < 0 ? '-' : ''}${seconds}${fraction(Math.abs(nanos))}s`;
}

/** Formats nanoseconds with three, six or nine digits, as few as possible. */
function fraction(nanos: number): string {
  if (nanos === 0) return '';
  if (nanos > 999_999_999) throw new Error('a time has more than 999999999 nanoseconds');
  return `.${String(nanos).padStart(9, '0')}`.replace(/(?:000){1,2}$/, '');
}

function fieldPathJson(path: string): string {
  const json = path.replace(/_[a-z]/g, (start) => start.charAt(1).toUpperCase());
  if (!/[A-Z]/.test(path) && isJsonPath(json)) return json;
  throw new Error(`the path ${path.slice(0, 200)} of a field mask cannot be written as JSON`);
}

function valueJson(fields: JsonObject): JsonValue {
  for (const name in fields) {
    const value = fields[name] as JsonValue;
    // NaN and infinities were converted to strings.
    if (typeof value === 'string' && name.startsWith('number')) throw new Error(`a google.protobuf.Value cannot be ${value}`);
    return value;
  }
  throw new Error('a google.protobuf.Value must have a value');
}

function readScalar(scalar: ScalarType, reader: BinaryReader): JsonValue {
  switch (scalar) {
    case ScalarType.STRING:
      return reader.string();
    case ScalarType.BOOL:
      return reader.bool();
    case ScalarType.BYTES: {
      const { buffer, byteOffset, length } = reader.bytes();
      return Buffer.from(buffer, byteOffset, length).toString('base64');
    }
    case ScalarType.DOUBLE:
      return finiteOrText(reader.double());
    case ScalarType.FLOAT:
      return finiteOrText(shortestFloat(reader.float()));
    case ScalarType.INT64:
      return String(reader.int64());
    case ScalarType.SINT64:
      return String(reader.sint64());
    case ScalarType.UINT64:
      return String(reader.uint64());
    case ScalarType.FIXED64:
      return String(reader.fixed64());
    case ScalarType.SFIXED64:
      return String(reader.sfixed64());
    case ScalarType.UINT32:
      return reader.uint32();
    case ScalarType.SINT32:
      return reader.sint32();
    case ScalarType.FIXED32:
      return reader.fixed32();
    case ScalarType.SFIXED32:
      return reader.sfixed32();
    default:
      return reader.int32();
  }
}

function zeroOf({ desc, scalar, enumJson }: FieldEntry): JsonValue {
  return desc.enum && enumJson ? enumJson((desc.enum.values[0] as DescEnumValue).number) : zeroOfScalar(scalar);
}

function zeroOfScalar(scalar: ScalarType): JsonValue {
  switch (scalar) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return '';
    case ScalarType.BOOL:
      return false;
    case ScalarType.INT64:
    case ScalarType.SINT64:
    case ScalarType.UINT64:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return '0';
    default:
      return 0;
  }
}

const finiteOrText = (number: number): JsonValue => (Number.isFinite(number) ? number : String(number));

/** Returns the number with the fewest digits that is the same `float`. */
function shortestFloat(float: number): number {
  if (!Number.isFinite(float) || float === 0) return float;
  // Floats keep at least six digits, except the smallest ones, which have fewer bits.
  let digits = Math.abs(float) < 2 ** -126 ? 1 : 6;
  while (readFloat(Number(float.toPrecision(digits))) !== float) digits++;
  return Number(float.toPrecision(digits));
}
