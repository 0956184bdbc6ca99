import { isUtf8 } from 'node:buffer';
import { type DescExtension, type DescField, type DescMessage, type Registry, ScalarType } from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { ProtogateError } from '../../common/errors.ts';
import { MAX_MESSAGE_DEPTH } from './message-reader.ts';
import { LONG_TEXT_BYTES } from './reader.ts';

const VARINT = 0;
const FIXED64 = 1;
const LENGTH = 2;
const GROUP_START = 3;
const GROUP_END = 4;
const FIXED32 = 5;

const ANY = 'google.protobuf.Any';

/** The expected wire type and content of a field. All objects have all properties, so that V8 sees one shape. */
interface FieldCheck {
  readonly name: string;
  readonly wireType: number;
  /** Whether the field can be packed. */
  readonly isPackable: boolean;
  readonly utf8: boolean;
  readonly message: MessageCheck | undefined;
}

interface MessageCheck {
  readonly name: string;
  /** By number. V8 stores an array with large gaps as a table. */
  readonly fields: (FieldCheck | undefined)[];
  readonly required: readonly number[];
  /** What the message adds to the depth. */
  readonly levels: number;
  readonly isAny: boolean;
  /** The type, if it can have extensions. */
  readonly extendee: DescMessage | undefined;
}

/**
 * The reader of the bytes after the check. The readers differ in three limits:
 *
 * - `peer` needs the required fields of proto2 (Go), and counts each entry of a map as a level (C#, remote.md §12).
 * - `self` needs UTF-8 also in proto2, because JavaScript would replace invalid bytes.
 */
export type CheckedFor = 'peer' | 'self';

/**
 * Checks that bytes can be decoded as a message type, without creating the message. Unknown fields are accepted. A known field with another
 * wire type is an error.
 *
 * Our decoders do not compare wire types: they would read the content of such a field as further fields. Go and Kotlin peers close the whole
 * stream if they cannot decode a payload (remote.md §2.7).
 */
export class ProtobufChecker {
  readonly #reader: CheckedFor;
  readonly #registry: Registry | undefined;
  readonly #checks = new Map<DescMessage, MessageCheck>();
  readonly #recursive = new Map<DescMessage, boolean>();
  readonly #lookup: Lookup = {
    content: (url) => {
      const type = this.#registry?.getMessage(url.slice(url.lastIndexOf('/') + 1));
      return type && this.#checkOf(type);
    },
    extension: ({ extendee, fields }, number) => {
      const extension = extendee && this.#registry?.getExtensionFor(extendee, number);
      if (extension !== undefined) fields[number] = this.#fieldCheck(extension);
      return fields[number];
    },
  };

  /** @param registry extensions, and the types that an `Any` can contain. The content of other types is not checked */
  constructor(reader: CheckedFor, registry?: Registry) {
    this.#reader = reader;
    this.#registry = registry;
  }

  /** @throws ProtogateError WIRE_MALFORMED with the field and the byte offset */
  check(type: DescMessage, bytes: Uint8Array): void {
    new Scanner(bytes, this.#lookup).scan(this.#checkOf(type));
  }

  /**
   * Checks protobuf that was converted from JSON or MessagePack, if it can be too deep. One level of a `google.protobuf.Struct` becomes three
   * levels of protobuf, one level of a map becomes two.
   *
   * @throws ProtogateError WIRE_MALFORMED with the type that is nested too deep
   */
  checkDepth(type: DescMessage, bytes: Uint8Array): void {
    // Each level has at least two bytes.
    if (bytes.length >= 2 * MAX_MESSAGE_DEPTH && this.#isRecursive(type)) this.check(type, bytes);
  }

  /** Whether messages of this type can be nested without limit. */
  #isRecursive(type: DescMessage, ancestors: readonly DescMessage[] = []): boolean {
    if (ancestors.includes(type)) return true;
    const known = this.#recursive.get(type);
    if (known !== undefined) return known;
    const path = [...ancestors, type];
    const result =
      type.typeName === ANY || isExtensible(type) || type.fields.some(({ message }) => message && this.#isRecursive(message, path));
    this.#recursive.set(type, result);
    return result;
  }

  #checkOf(type: DescMessage): MessageCheck {
    const known = this.#checks.get(type);
    if (known) return known;
    const required = type.fields
      .filter(({ presence }) => presence === FeatureSet_FieldPresence.LEGACY_REQUIRED && this.#reader === 'peer')
      .map(({ number }) => number);
    const extendee = isExtensible(type) ? type : undefined;
    const check: MessageCheck = { name: type.typeName, fields: [], required, levels: 1, isAny: type.typeName === ANY, extendee };
    // Stored before its fields are read, because types can be recursive.
    this.#checks.set(type, check);
    for (const field of type.fields) check.fields[field.number] = this.#fieldCheck(field);
    return check;
  }

  #fieldCheck(field: DescField | DescExtension): FieldCheck {
    const name = field.kind === 'extension' ? `[${field.typeName}]` : `${field.parent.typeName}.${field.name}`;
    const utf8 = this.#reader === 'self' || field.utf8Validation;
    const scalar = field.scalar ?? ScalarType.INT32;
    if (field.fieldKind === 'map') {
      const value = field.message ? childCheck(`${name} value`, this.#checkOf(field.message)) : scalarCheck(`${name} value`, scalar, utf8);
      const fields = [undefined, scalarCheck(`${name} key`, field.mapKey, utf8), value];
      return childCheck(name, plainCheck(name, fields, this.#reader === 'peer' ? 1 : 0));
    }
    if (field.message) return childCheck(name, this.#checkOf(field.message), field.delimitedEncoding ? GROUP_START : LENGTH);
    return scalarCheck(name, scalar, utf8, field.fieldKind === 'list');
  }
}

const isExtensible = (type: DescMessage): boolean => type.proto.extensionRange.length > 0;

/** For entries of maps and unknown groups. */
function plainCheck(name: string, fields: MessageCheck['fields'], levels: number): MessageCheck {
  return { name, fields, required: [], levels, isAny: false, extendee: undefined };
}

function childCheck(name: string, message: MessageCheck, wireType = LENGTH): FieldCheck {
  return { name, wireType, isPackable: false, utf8: false, message };
}

function scalarCheck(name: string, scalar: ScalarType, utf8: boolean, isList = false): FieldCheck {
  const wireType = wireTypeOf(scalar);
  return { name, wireType, isPackable: isList && wireType !== LENGTH, utf8: utf8 && scalar === ScalarType.STRING, message: undefined };
}

export function wireTypeOf(scalar: ScalarType): number {
  switch (scalar) {
    case ScalarType.STRING:
    case ScalarType.BYTES:
      return LENGTH;
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return FIXED64;
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return FIXED32;
    default:
      return VARINT;
  }
}

/** Finds the parts that a message type does not list. */
interface Lookup {
  content(typeUrl: string): MessageCheck | undefined;
  extension(message: MessageCheck, number: number): FieldCheck | undefined;
}

/** Validates bytes in one pass. Throws at the first error. */
class Scanner {
  readonly #bytes: Uint8Array;
  readonly #lookup: Lookup;
  /** The contents of `Any` fields. Each has its own depth, because it is decoded separately. Recursion could overflow the stack. */
  #contents: (readonly [check: MessageCheck, start: number, end: number])[] | undefined;
  #position = 0;
  /** Where the content of the last field with a length begins. */
  #contentStart = 0;

  constructor(bytes: Uint8Array, lookup: Lookup) {
    this.#bytes = bytes;
    this.#lookup = lookup;
  }

  scan(root: MessageCheck): void {
    this.#checkMessage(root, this.#bytes.length, 1);
    for (let next = this.#contents?.pop(); next !== undefined; next = this.#contents?.pop()) {
      this.#position = next[1];
      this.#checkMessage(next[0], next[2], 1);
    }
  }

  /** Reads fields until `end`, or until the end of group `groupNumber`. */
  #checkMessage(check: MessageCheck, end: number, depth: number, groupNumber = 0): void {
    if (depth > MAX_MESSAGE_DEPTH) this.#fail(check.name, `nested deeper than ${MAX_MESSAGE_DEPTH} levels`);
    const seen = check.required.length > 0 ? new Set<number>() : undefined;
    /** The start and the end of the type URL and of the content. */
    const anyParts = check.isAny ? [0, 0, 0, 0] : undefined;
    while (this.#position < end || groupNumber > 0) {
      const tag = this.#readVarint32(check.name, end);
      const number = tag >>> 3;
      const wireType = tag & 7;
      if (number === 0) this.#fail(check.name, 'field number 0');
      if (wireType === GROUP_END) {
        if (number !== groupNumber) this.#fail(check.name, 'unexpected end of a group');
        break;
      }
      const field = check.fields[number] ?? this.#lookup.extension(check, number);
      if (field === undefined) {
        this.#skipValue(check.name, number, wireType, end, depth);
        continue;
      }
      seen?.add(number);
      this.#checkField(field, number, wireType, end, depth);
      if (anyParts === undefined) continue;
      anyParts[2 * number - 2] = this.#contentStart;
      anyParts[2 * number - 1] = this.#position;
    }
    if (seen !== undefined) this.#checkRequired(check, seen);
    if (anyParts !== undefined) this.#addContent(anyParts as [number, number, number, number]);
  }

  #checkField(field: FieldCheck, number: number, wireType: number, end: number, depth: number): void {
    const { name, message } = field;
    if (wireType === LENGTH && field.isPackable) {
      const packedEnd = this.#readEndOfContent(name, end);
      while (this.#position < packedEnd) this.#skipValue(name, number, field.wireType, packedEnd, depth);
    } else if (wireType !== field.wireType) {
      this.#fail(name, `expected wire type ${field.wireType}, got ${wireType}`);
    } else if (wireType === LENGTH) {
      const contentEnd = this.#readEndOfContent(name, end);
      this.#contentStart = this.#position;
      if (message !== undefined) this.#checkMessage(message, contentEnd, depth + message.levels);
      else if (field.utf8 && !this.#isValidUtf8(this.#position, contentEnd)) this.#fail(name, 'text is not valid UTF-8');
      this.#position = contentEnd;
    } else if (message !== undefined) {
      this.#checkMessage(message, end, depth + 1, number);
    } else {
      this.#skipValue(name, number, wireType, end, depth);
    }
  }

  #checkRequired({ name, required }: MessageCheck, seen: ReadonlySet<number>): void {
    const missing = required.find((number) => !seen.has(number));
    if (missing !== undefined) this.#fail(name, `required field ${missing} is missing`);
  }

  #addContent([urlStart, urlEnd, start, end]: readonly [number, number, number, number]): void {
    if (urlStart === urlEnd) return;
    const check = this.#lookup.content(Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset + urlStart, urlEnd - urlStart).toString());
    if (check === undefined) return;
    this.#contents ??= [];
    this.#contents.push([check, start, end]);
  }

  #skipValue(name: string, number: number, wireType: number, end: number, depth: number): void {
    switch (wireType) {
      case VARINT:
        this.#skipVarint(name, end);
        return;
      case FIXED64:
        this.#position += 8;
        break;
      case LENGTH:
        this.#position = this.#readEndOfContent(name, end);
        break;
      case GROUP_START:
        this.#checkMessage(plainCheck(name, [], 1), end, depth + 1, number);
        break;
      case FIXED32:
        this.#position += 4;
        break;
      default:
        this.#fail(name, `unknown wire type ${wireType}`);
    }
    if (this.#position > end) this.#fail(name, 'truncated');
  }

  #readEndOfContent(name: string, end: number): number {
    const contentEnd = this.#readVarint32(name, end) + this.#position;
    if (contentEnd > end) this.#fail(name, 'truncated');
    return contentEnd;
  }

  /** Reads a tag or a length, a varint of at most 32 bits. */
  #readVarint32(name: string, end: number): number {
    if (this.#position < end && (this.#bytes[this.#position] as number) < 0x80) return this.#bytes[this.#position++] as number;
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      if (this.#position >= end) this.#fail(name, 'truncated');
      const byte = this.#bytes[this.#position++] as number;
      if (shift === 28 && byte > 0x0f) break;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    return this.#fail(name, 'tag or length has more than 32 bits');
  }

  #skipVarint(name: string, end: number): void {
    for (let count = 1; this.#position < end; count++) {
      const byte = this.#bytes[this.#position++] as number;
      // The tenth byte contains only bit 64.
      if (count === 10 && byte > 1) this.#fail(name, 'number has more than 64 bits');
      if (byte < 0x80) return;
    }
    this.#fail(name, 'truncated');
  }

  #isValidUtf8(start: number, end: number): boolean {
    const bytes = this.#bytes;
    let at = start;
    if (end - start < LONG_TEXT_BYTES) while (at < end && (bytes[at] as number) < 0x80) at++;
    return at === end || isUtf8(bytes.subarray(at, end));
  }

  #fail(name: string, problem: string): never {
    throw new ProtogateError('WIRE_MALFORMED', `${name}: ${problem}, at byte ${this.#position}`);
  }
}
