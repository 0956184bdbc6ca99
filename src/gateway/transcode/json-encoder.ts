import {
  type DescEnum,
  type DescExtension,
  type DescField,
  type DescMessage,
  type DescOneof,
  type Registry,
  ScalarType,
} from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence, hasCustomJsonRepresentation } from '@bufbuild/protobuf/wkt';
import { ProtogateError } from '../../common/errors.ts';
import { MAX_MESSAGE_DEPTH, wireTypeOf } from '../../member/wire/index.ts';
import { ByName } from './by-name.ts';
import {
  describe,
  describeEntry,
  describeScalar,
  expected,
  FieldError,
  formatKey,
  formatValue,
  HIDDEN_KEY,
  truncate,
  withPath,
} from './field-error.ts';
import { isZero, readMapKey, readScalar, type Scalar, writeScalar } from './json-scalars.ts';
import {
  isObject,
  type JsonObject,
  writeDuration,
  writeFieldMask,
  writeListValue,
  writeStruct,
  writeTimestamp,
  writeValue,
} from './json-well-known.ts';

export interface JsonEncoderOptions {
  /** Skip unknown fields instead of rejecting them. @default false */
  readonly ignoreUnknownFields?: boolean;
  /** Accept names of fields and enum values that differ in upper and lower case. @default false */
  readonly ignoreCase?: boolean;
  /** Accept messages without the required fields of proto2. @default false */
  readonly partial?: boolean;
}

interface TypeEntry {
  readonly desc: DescMessage;
  /** True for `Any`, `Struct`, `Timestamp` and other types with a special JSON form. */
  readonly hasCustomJson: boolean;
  readonly fields: ByName<FieldEntry>;
  readonly required: readonly DescField[];
}

interface FieldEntry {
  readonly desc: DescField | DescExtension;
  /** The message type of the field, of its list items or of its map values. */
  readonly message: TypeEntry | undefined;
  /** INT32 for enums. */
  readonly scalar: ScalarType;
  /** Enum numbers by name. */
  readonly numbers: ByName<number> | undefined;
}

/**
 * Converts JSON to protobuf in one pass. Errors contain the path to the invalid field.
 *
 * The library's `fromJson` is not used, because it creates an object with all fields of the type for each `{}`. This took 20 s for a body
 * of 1 MB. Its errors do not contain the path.
 */
export class JsonEncoder {
  readonly #registry: Registry;
  readonly #ignoreUnknown: boolean;
  readonly #ignoreCase: boolean;
  readonly #partial: boolean;
  readonly #types = new Map<DescMessage, TypeEntry>();
  readonly #extensions = new Map<DescExtension, FieldEntry>();

  /** @param registry extensions, and the types that an `Any` can contain */
  constructor(registry: Registry, { ignoreUnknownFields = false, ignoreCase = false, partial = false }: JsonEncoderOptions = {}) {
    this.#registry = registry;
    this.#ignoreUnknown = ignoreUnknownFields;
    this.#ignoreCase = ignoreCase;
    this.#partial = partial;
  }

  /** @throws ProtogateError BAD_REQUEST with the path of the invalid field, such as `order.lines[2].qty: expected int32, got "x"` */
  encode(type: DescMessage, json: unknown): Uint8Array {
    const writer = new BinaryWriter();
    try {
      this.#writeMessage(writer, this.#typeEntry(type), json, 1);
    } catch (thrown) {
      if (!(thrown instanceof FieldError)) throw thrown;
      const { path, message, pathForCaller, textForCaller } = thrown;
      const text = (at: string, problem: string) => `${at.replace(/^\./, '') || type.typeName}: ${problem}`;
      throw new ProtogateError('BAD_REQUEST', text(path, message), { textForCaller: text(pathForCaller, textForCaller) });
    }
    return writer.finish();
  }

  #writeMessage(writer: BinaryWriter, type: TypeEntry, json: unknown, depth: number): void {
    if (depth > MAX_MESSAGE_DEPTH) throw new FieldError(`nested deeper than ${MAX_MESSAGE_DEPTH} levels`);
    const { desc } = type;
    if (type.hasCustomJson) this.#writeWellKnown(writer, desc, json, depth);
    else if (isObject(json)) this.#writeFields(writer, type, json, depth);
    else throw expected(`an object (${desc.typeName})`, json);
  }

  /** @param inAny the object also contains `@type` */
  #writeFields(writer: BinaryWriter, type: TypeEntry, json: JsonObject, depth: number, inAny = false): void {
    let oneofs: Map<DescOneof, string> | undefined;
    const seen = type.required.length > 0 ? new Set<DescField | DescExtension>() : undefined;
    let last: FieldEntry | undefined;
    let lastKey = '';
    let ignored = false;
    let key = '';
    try {
      for (key of byFieldNumber(Object.keys(json), type)) {
        const value = json[key];
        const field = type.fields.get(key) ?? this.#findExtension(type.desc, key);
        if (field === undefined) {
          if (inAny && key === '@type') continue;
          if (!this.#ignoreUnknown) throw new FieldError(`unknown field; ${fieldsOf(type)}`);
          ignored ||= value !== null;
          continue;
        }
        // The keys are sorted by field, so two keys of one field are neighbours.
        if (field === last) throw new FieldError(`duplicate field, also given as ${lastKey}`);
        last = field;
        lastKey = key;
        const { desc } = field;
        // Null means "not set". C# by default writes all fields, so a oneof can contain nulls beside the field that is set.
        if (value === null && (desc.fieldKind === 'list' || desc.fieldKind === 'map' || !acceptsNull(desc))) continue;
        seen?.add(desc);
        this.#writeField(writer, field, value, depth);
        if (desc.oneof === undefined) continue;
        const other = oneofs?.get(desc.oneof);
        if (other !== undefined) throw new FieldError(`only one of ${other} and ${key} may be set (oneof ${desc.oneof.name})`);
        oneofs ??= new Map();
        oneofs.set(desc.oneof, key);
      }
    } catch (thrown) {
      throw withPath(thrown, `.${truncate(key)}`);
    }
    // A newer program sends additional fields. An object without any known field is another message, and all its content would be lost.
    if (ignored && last === undefined && type.desc.fields.length > 0) throw new FieldError(`has only unknown fields; ${fieldsOf(type)}`);
    const missing = this.#partial ? undefined : type.required.find((field) => !seen?.has(field));
    if (missing !== undefined) throw new FieldError(`required field ${missing.jsonName} is missing`);
  }

  #writeField(writer: BinaryWriter, field: FieldEntry, value: unknown, depth: number): void {
    const { desc } = field;
    if (desc.fieldKind === 'list') {
      if (!Array.isArray(value)) throw expected(`an array of ${describe(desc)}`, value);
      this.#writeList(writer, field, value, depth);
    } else if (desc.fieldKind === 'map') {
      if (!isObject(value)) throw expected(`an object (map of ${describe(desc)})`, value);
      this.#writeMap(writer, field, value, depth);
    } else if (field.message) {
      this.#writeChild(writer, field, field.message, value, depth);
    } else {
      const scalar = this.#readFieldValue(field, value);
      if (desc.presence === FeatureSet_FieldPresence.IMPLICIT && isZero(scalar)) return;
      writer.tag(desc.number, wireTypeOf(field.scalar));
      writeScalar(writer, field.scalar, scalar);
    }
  }

  #writeChild(writer: BinaryWriter, { desc }: FieldEntry, type: TypeEntry, value: unknown, depth: number): void {
    if ('delimitedEncoding' in desc && desc.delimitedEncoding) {
      writer.tag(desc.number, WireType.StartGroup);
      this.#writeMessage(writer, type, value, depth + 1);
      writer.tag(desc.number, WireType.EndGroup);
    } else {
      writer.tag(desc.number, WireType.LengthDelimited).fork();
      this.#writeMessage(writer, type, value, depth + 1);
      writer.join();
    }
  }

  #writeList(writer: BinaryWriter, field: FieldEntry, items: readonly unknown[], depth: number): void {
    if (items.length === 0) return;
    const { desc, message } = field;
    const packed = desc.fieldKind === 'list' && desc.packed;
    if (packed) writer.tag(desc.number, WireType.LengthDelimited).fork();
    let i = 0;
    try {
      for (; i < items.length; i++) {
        const item = items[i];
        if (item === null && !acceptsNull(desc)) throw expected(describe(desc), null);
        if (message) {
          this.#writeChild(writer, field, message, item, depth);
          continue;
        }
        const scalar = this.#readFieldValue(field, item);
        if (!packed) writer.tag(desc.number, wireTypeOf(field.scalar));
        writeScalar(writer, field.scalar, scalar);
      }
    } catch (thrown) {
      throw withPath(thrown, `[${i}]`);
    }
    if (packed) writer.join();
  }

  #writeMap(writer: BinaryWriter, field: FieldEntry, entries: JsonObject, depth: number): void {
    const { desc, message } = field;
    if (desc.fieldKind !== 'map') return;
    const { mapKey } = desc;
    // Finds duplicates such as "1" and "01". The prefix prevents hash collisions: hashes of numbers are predictable.
    const seen = mapKey === ScalarType.STRING ? undefined : new Set<string>();
    let name = '';
    try {
      for (name of Object.keys(entries)) {
        const item = entries[name];
        const key = readMapKey(mapKey, name);
        if (key === undefined || (item === null && !acceptsNull(desc))) throw expected(describeEntry(desc), item);
        if (seen?.has(`key ${key}`)) throw new FieldError('duplicate key');
        seen?.add(`key ${key}`);
        writer.tag(desc.number, WireType.LengthDelimited).fork().tag(1, wireTypeOf(mapKey));
        writeScalar(writer, mapKey, key);
        if (message) {
          writer.tag(2, WireType.LengthDelimited).fork();
          this.#writeMessage(writer, message, item, depth + 1);
          writer.join();
        } else {
          writer.tag(2, wireTypeOf(field.scalar));
          writeScalar(writer, field.scalar, this.#readFieldValue(field, item));
        }
        writer.join();
      }
    } catch (thrown) {
      throw withPath(thrown, HIDDEN_KEY, formatKey(name));
    }
  }

  #readFieldValue({ desc, scalar, numbers }: FieldEntry, json: unknown): Scalar {
    let value: Scalar | undefined;
    if (numbers === undefined) value = readScalar(scalar, json);
    // Protobuf's JSON mapping can drop unknown enum names. This is not done, because a message without the value means something else.
    else if (typeof json === 'string') value = numbers.get(json);
    else if (json === null) value = 0;
    else {
      const number = readScalar(scalar, json) as number | undefined;
      if (number !== undefined && (desc.enum?.open || desc.enum?.value[number])) value = number;
    }
    if (value !== undefined) return value;
    throw expected(desc.fieldKind === 'map' ? describeEntry(desc) : describe(desc), json);
  }

  #writeWellKnown(writer: BinaryWriter, desc: DescMessage, json: unknown, depth: number): void {
    const { typeName } = desc;
    switch (typeName) {
      case 'google.protobuf.Any':
        this.#writeAny(writer, json, depth);
        break;
      case 'google.protobuf.Struct':
        if (!isObject(json)) throw expected('an object', json);
        writeStruct(writer, json, depth);
        break;
      case 'google.protobuf.ListValue':
        if (!Array.isArray(json)) throw expected('an array', json);
        writeListValue(writer, json, depth);
        break;
      case 'google.protobuf.Value':
        writeValue(writer, json, depth);
        break;
      case 'google.protobuf.Timestamp':
        writeTimestamp(writer, json);
        break;
      case 'google.protobuf.Duration':
        writeDuration(writer, json);
        break;
      case 'google.protobuf.FieldMask':
        writeFieldMask(writer, json);
        break;
      default: {
        // A wrapper such as Int64Value.
        const scalar = (desc.fields[0] as DescField).scalar as ScalarType;
        const value = readScalar(scalar, json);
        if (value === undefined) throw expected(describeScalar(scalar), json);
        if (isZero(value)) return;
        writer.tag(1, wireTypeOf(scalar));
        writeScalar(writer, scalar, value);
      }
    }
  }

  #writeAny(writer: BinaryWriter, json: unknown, depth: number): void {
    const form = 'an object with "@type" set to a known type';
    if (!isObject(json)) throw expected(form, json);
    const url = json['@type'];
    if (typeof url !== 'string') {
      if (Object.keys(json).length === 0) return;
      throw expected(form, json);
    }
    const desc = this.#registry.getMessage(url.slice(url.lastIndexOf('/') + 1));
    if (desc === undefined) throw new FieldError('no schema defines its type', `no schema defines the type ${formatValue(url)}`);
    // C# and Java do not recognize the type without it.
    if (!url.includes('/') || !url.isWellFormed()) throw expected(`"@type" such as "type.googleapis.com/${desc.typeName}"`, url);
    writer.tag(1, WireType.LengthDelimited).string(url);
    const content = new BinaryWriter();
    const type = this.#typeEntry(desc);
    const hasValue = Object.hasOwn(json, 'value');
    // Go writes an Empty with the field "value", and other libraries without it.
    if (!type.hasCustomJson && !(hasValue && desc.typeName === 'google.protobuf.Empty'))
      this.#writeFields(content, type, json, depth + 1, true);
    else if (!hasValue) throw new FieldError(`an Any with a ${desc.typeName} requires the field "value"`);
    else if (!this.#ignoreUnknown && Object.keys(json).length > 2)
      throw new FieldError(`an Any with a ${desc.typeName} has only the fields "@type" and "value"`);
    else {
      try {
        this.#writeMessage(content, type, json['value'], depth + 1);
      } catch (thrown) {
        throw withPath(thrown, '.value');
      }
    }
    const bytes = content.finish();
    // Like every field of proto3, an empty value is left out.
    if (bytes.length > 0) writer.tag(2, WireType.LengthDelimited).bytes(bytes);
  }

  /** Finds an extension by its JSON key, `[full.name]`. */
  #findExtension(type: DescMessage, key: string): FieldEntry | undefined {
    if (!key.startsWith('[') || !key.endsWith(']')) return undefined;
    const desc = this.#registry.getExtension(key.slice(1, -1));
    if (desc?.extendee.typeName !== type.typeName) return undefined;
    let entry = this.#extensions.get(desc);
    if (entry === undefined) {
      entry = this.#fieldEntry(desc);
      this.#extensions.set(desc, entry);
    }
    return entry;
  }

  #typeEntry(desc: DescMessage): TypeEntry {
    const known = this.#types.get(desc);
    if (known) return known;
    const required = desc.fields.filter(({ presence }) => presence === FeatureSet_FieldPresence.LEGACY_REQUIRED);
    const entry: TypeEntry = {
      desc,
      hasCustomJson: hasCustomJsonRepresentation(desc),
      fields: new ByName(this.#ignoreCase),
      required,
    };
    // Stored before its fields are read, because types can be recursive.
    this.#types.set(desc, entry);
    for (const field of desc.fields) entry.fields.set(field, this.#fieldEntry(field));
    return entry;
  }

  #fieldEntry(desc: DescField | DescExtension): FieldEntry {
    return {
      desc,
      message: desc.message && this.#typeEntry(desc.message),
      scalar: desc.scalar ?? ScalarType.INT32,
      numbers: desc.enum && this.#numbersOf(desc.enum),
    };
  }

  #numbersOf({ values }: DescEnum): ByName<number> {
    const numbers = new ByName<number>(this.#ignoreCase);
    for (const value of values) numbers.set(value, value.number);
    return numbers;
  }
}

function fieldsOf({ desc }: TypeEntry): string {
  return `${desc.typeName} has ${desc.fields.map(({ jsonName }) => jsonName).join(', ') || 'none'}`;
}

/** Sorts keys by field number, the order in which all protobuf libraries write fields. */
function byFieldNumber(keys: string[], { fields }: TypeEntry): readonly string[] {
  if (keys.length < 2) return keys;
  const numberOf = (key: string): number => fields.get(key)?.desc.number ?? Number.MAX_SAFE_INTEGER;
  let last = 0;
  for (const key of keys) {
    const number = numberOf(key);
    if (number < last) return keys.sort((a, b) => numberOf(a) - numberOf(b));
    last = number;
  }
  return keys;
}

/** For these types, null is a value. For all others it means "not set". */
function acceptsNull({ message, enum: type }: DescField | DescExtension): boolean {
  return message?.typeName === 'google.protobuf.Value' || type?.typeName === 'google.protobuf.NullValue';
}
