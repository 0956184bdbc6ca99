import { type DescField, type DescMessage, type JsonObject, type JsonValue, type Registry, ScalarType } from '@bufbuild/protobuf';
import { hasCustomJsonRepresentation } from '@bufbuild/protobuf/wkt';
import { entriesOf } from '../../common/entries-of.ts';
import { NumberText } from '../../common/number-text.ts';
import { ByName } from './by-name.ts';
import { numberTextOf } from './exact-json.ts';
import { unsupported } from './field-error.ts';
import { isMap, type MsgpackObject, type MsgpackValue, numberOf, timestampOf } from './msgpack.ts';
import { PlainObject } from './plain-object.ts';

/** A parsed JSON value, or `unsupported`. */
type JsonTree = unknown;

/**
 * Maps protobuf messages to MessagePack. The mapping is the canonical JSON mapping, with native MessagePack types where they exist:
 *
 * - binary for `bytes`
 * - numbers for 64-bit integers, for numeric map keys, and for NaN and infinities
 * - the timestamp extension for a `google.protobuf.Timestamp`
 *
 * The JSON forms are accepted as well. Both directions convert through JSON, so the rules of the JSON mapping apply to both. The bodies that
 * routes build are read in the same way, because the type of a field decides what a `NumberText` becomes.
 */
export class MsgpackModel {
  readonly #registry: Registry;
  readonly #ignoreCase: boolean;
  readonly #repliesHaveProtoNames: boolean;
  readonly #fields = new Map<DescMessage, ByName<DescField>>();

  /** @param ignoreCase accept field names that differ in upper and lower case */
  constructor(registry: Registry, ignoreCase: boolean, repliesHaveProtoNames = false) {
    this.#repliesHaveProtoNames = repliesHaveProtoNames;
    this.#registry = registry;
    this.#ignoreCase = ignoreCase;
  }

  /** Converts a MessagePack value to JSON. Values that JSON does not have become `unsupported`, which `JsonEncoder` rejects. */
  toJson(type: DescMessage, value: MsgpackValue): JsonTree {
    if (type.typeName.startsWith('google.protobuf.')) {
      if (type.typeName === 'google.protobuf.Timestamp' && value instanceof Date) return value.toISOString();
      if (type.typeName === 'google.protobuf.Any' && isMap(value)) return this.#anyToJson(value);
      if (isWrapper(type)) return scalarToJson((type.fields[0] as DescField).scalar, value);
    }
    // The keys of a Struct are not field names, even if one of them is `fields`.
    if (!isMap(value) || hasCustomJsonRepresentation(type)) return untypedToJson(value);
    const fields = this.#fieldsOf(type);
    return mapValues(value, (item, key) => {
      const field = fields.get(key);
      return field ? this.#fieldToJson(field, item) : untypedToJson(item);
    });
  }

  /** Converts the canonical JSON of a message to MessagePack. */
  fromJson(type: DescMessage, json: JsonValue): MsgpackValue {
    if (type.typeName.startsWith('google.protobuf.')) {
      if (type.typeName === 'google.protobuf.Timestamp') return timestampOf(json as string);
      if (type.typeName === 'google.protobuf.Any') return this.#anyFromJson(json as JsonObject);
      if (isWrapper(type)) return scalarFromJson((type.fields[0] as DescField).scalar as ScalarType, json);
    }
    if (typeof json !== 'object' || json === null || Array.isArray(json) || hasCustomJsonRepresentation(type)) return untypedFromJson(json);
    return mapFromObject(json, (key, value) => this.#fieldFromJson(type, key, value));
  }

  #fieldsOf(type: DescMessage): ByName<DescField> {
    let fields = this.#fields.get(type);
    if (!fields) {
      fields = new ByName(this.#ignoreCase);
      for (const field of type.fields) fields.set(field, field);
      this.#fields.set(type, fields);
    }
    return fields;
  }

  #fieldToJson(field: DescField, value: MsgpackValue): JsonTree {
    switch (field.fieldKind) {
      case 'list':
        return Array.isArray(value) ? value.map((item) => this.#elementToJson(field, item)) : untypedToJson(value);
      case 'map':
        return isMap(value) ? mapValues(value, (item) => this.#elementToJson(field, item)) : untypedToJson(value);
      default:
        return this.#elementToJson(field, value);
    }
  }

  #elementToJson(field: DescField, value: MsgpackValue): JsonTree {
    return field.message ? this.toJson(field.message, value) : scalarToJson(field.scalar, value);
  }

  #anyToJson(value: MsgpackObject): JsonTree {
    const url = value['@type'];
    const type = typeof url === 'string' ? this.#registry.getMessage(url.slice(url.lastIndexOf('/') + 1)) : undefined;
    if (!type) return untypedToJson(value);
    const content = mapValues(value, (item) => item);
    delete content['@type'];
    const inner = content['value'];
    const json =
      type.typeName.startsWith('google.protobuf.') && inner !== undefined
        ? mapValues(content, (item, key) => (key === 'value' ? this.toJson(type, item) : untypedToJson(item)))
        : (this.toJson(type, content) as object);
    return Object.assign(json, { '@type': url });
  }

  #fieldFromJson(type: DescMessage, key: string, value: JsonValue): MsgpackValue {
    let field = this.#fieldsOf(type).get(key);
    // A proto name can be the JSON name of another field.
    if (this.#repliesHaveProtoNames && field?.name !== key) field = type.fields.find(({ name }) => name === key);
    if (!field) return untypedFromJson(value);
    switch (field.fieldKind) {
      case 'list':
        return (value as JsonValue[]).map((item) => this.#elementFromJson(field, item));
      case 'map':
        return mapFromEntries(
          entriesOf(value as JsonObject).map(([name, item]) => [
            // JSON writes bool and number keys as strings, but MessagePack does not.
            scalarFromJson(field.mapKey, field.mapKey === ScalarType.BOOL ? name === 'true' : name),
            this.#elementFromJson(field, item),
          ]),
        );
      default:
        return this.#elementFromJson(field, value);
    }
  }

  #elementFromJson(field: DescField, value: JsonValue): MsgpackValue {
    if (field.message) return this.fromJson(field.message, value);
    return field.scalar === undefined ? untypedFromJson(value) : scalarFromJson(field.scalar, value);
  }

  #anyFromJson(json: JsonObject): MsgpackValue {
    const url = json['@type'];
    const type = typeof url === 'string' ? this.#registry.getMessage(url.slice(url.lastIndexOf('/') + 1)) : undefined;
    if (!type) return untypedFromJson(json);
    const hasCustomJson = type.typeName.startsWith('google.protobuf.') && json['value'] !== undefined;
    return mapFromObject(json, (key, value) => {
      if (key === '@type') return url as string;
      return hasCustomJson ? this.fromJson(type, value) : this.#fieldFromJson(type, key, value);
    });
  }
}

function isWrapper(type: DescMessage): boolean {
  return type.name.endsWith('Value') && type.fields.length === 1 && type.fields[0]?.fieldKind === 'scalar';
}

function mapValues<Value>(map: MsgpackObject, convert: (item: MsgpackValue, key: string) => Value): Record<string, Value> {
  const object = new PlainObject<Value>();
  for (const key in map) object[key] = convert(map[key] as MsgpackValue, key);
  return object;
}

function scalarToJson(scalar: ScalarType | undefined, value: MsgpackValue): JsonTree {
  if (value instanceof NumberText && scalar === ScalarType.STRING) return String(value);
  if (value instanceof Uint8Array && scalar === ScalarType.BYTES) {
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
  }
  if (typeof value === 'number' && isFloat(scalar) && !Number.isFinite(value)) return String(value);
  return untypedToJson(value);
}

/** Converts a value whose type is unknown or not a message. */
function untypedToJson(value: MsgpackValue): JsonTree {
  if (typeof value === 'number' && !Number.isFinite(value)) return unsupported(String(value));
  if (typeof value === 'bigint' || (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER)) return numberTextOf(value);
  if (typeof value !== 'object' || value === null || value instanceof NumberText) return value;
  if (value instanceof Uint8Array) return unsupported(`binary data (${value.length} bytes)`);
  if (value instanceof Date) return unsupported('a timestamp');
  if (Array.isArray(value)) return value.map(untypedToJson);
  return mapValues(value as MsgpackObject, untypedToJson);
}

function scalarFromJson(scalar: ScalarType, value: JsonValue): MsgpackValue {
  switch (scalar) {
    case ScalarType.BOOL:
    case ScalarType.STRING:
      return value as boolean | string;
    case ScalarType.BYTES:
      return Buffer.from(value as string, 'base64');
    default: {
      const number = Number(value);
      // msgpackr writes a number of more than 32 bits as a float, and every bigint in 64 bits.
      return is64Bits(scalar) && (number > 0xffffffff || number < -0x80000000) ? BigInt(value as string) : numberOf(number);
    }
  }
}

/**
 * A list of entries that msgpackr writes as a map. msgpackr only reads `constructor`, `size` and the entries. A real Map would hash the keys,
 * and hashes of numbers are predictable: the keys of a reply could be chosen to collide.
 */
class UnhashedMap {
  readonly size: number;
  readonly #entries: readonly [MsgpackValue, MsgpackValue][];

  static {
    Object.assign(UnhashedMap.prototype, { constructor: Map });
  }

  constructor(entries: readonly [MsgpackValue, MsgpackValue][]) {
    this.size = entries.length;
    this.#entries = entries;
  }

  [Symbol.iterator](): Iterator<[MsgpackValue, MsgpackValue]> {
    return this.#entries[Symbol.iterator]();
  }
}

function mapFromEntries(entries: readonly [MsgpackValue, MsgpackValue][]): ReadonlyMap<MsgpackValue, MsgpackValue> {
  return new UnhashedMap(entries) as unknown as ReadonlyMap<MsgpackValue, MsgpackValue>;
}

function isFloat(scalar: ScalarType | undefined): boolean {
  return scalar === ScalarType.DOUBLE || scalar === ScalarType.FLOAT;
}

/** Converts enum names and special JSON forms, such as those of Struct and Duration. */
function untypedFromJson(value: JsonValue): MsgpackValue {
  if (typeof value === 'number') return numberOf(value);
  if (Array.isArray(value)) return value.map(untypedFromJson);
  return typeof value === 'object' && value !== null ? mapFromObject(value, (_, item) => untypedFromJson(item)) : value;
}

/** Returns a map, because msgpackr interprets some keys of objects, such as `constructor`. */
function mapFromObject(object: JsonObject, convert: (key: string, value: JsonValue) => MsgpackValue): MsgpackValue {
  return mapFromEntries(entriesOf(object).map(([key, value]) => [key, convert(key, value)]));
}

function is64Bits(scalar: ScalarType | undefined): boolean {
  return (
    scalar === ScalarType.INT64 ||
    scalar === ScalarType.UINT64 ||
    scalar === ScalarType.SINT64 ||
    scalar === ScalarType.FIXED64 ||
    scalar === ScalarType.SFIXED64
  );
}
