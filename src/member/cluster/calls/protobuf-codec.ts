import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  mergeFromBinary,
  toBinary,
} from '@bufbuild/protobuf';
import { ProtogateError, toError } from '../../../common/errors.ts';
import {
  checkMessage,
  copying,
  EMPTY,
  MAX_MESSAGE_DEPTH,
  MessageReader,
  sizedBytes,
  unusual,
  type ValueCodec,
  varintSize,
  Writer,
} from '../../wire/index.ts';
import { createMessage } from './create-message.ts';

/**
 * Maximum size of a message that protobuf-es decodes if it can contain a google.protobuf.Struct. Each time that protobuf-es merges a value into a
 * Struct, it copies the whole Struct, so 44 KB could block the process for 16 s.
 */
const MAX_STRUCT_BYTES = 4096;

/** Approximate memory of an object with a few fields. */
const OBJECT_BYTES = 64;

/** The functions that `protogate gen` writes for a message. They handle usual values, and may throw for all others. */
export interface MessageFields<Type extends DescMessage> {
  copy(init: MessageInitShape<Type>): MessageShape<Type>;
  size(message: MessageShape<Type>): number;
  write(message: MessageShape<Type>, writer: Writer): void;
  /** Reads fields up to the position `end`. */
  read(message: MessageShape<Type>, reader: MessageReader, end: number): void;
}

/** A message that nobody can change: bytes if the codec is reflective, otherwise a private copy. */
type Snapshot<Type extends DescMessage> = MessageShape<Type> | Uint8Array;

/**
 * Copies, encodes and decodes the messages of one type, and the fields that contain such a message. `protogate gen` writes one for each message.
 * If the functions for its fields throw, protobuf-es does the work. So the result is always that of protobuf-es.
 */
export class ProtobufCodec<Type extends DescMessage = DescMessage> implements ValueCodec<MessageShape<Type>> {
  readonly desc: Type;
  readonly wireType = 2;
  /** Whether protobuf-es does all the work. Then bytes cost less than copies. */
  readonly #isReflective: boolean;
  readonly #fields: MessageFields<Type>;
  readonly #create: () => MessageShape<Type>;
  readonly #names: readonly string[];

  /** Without `fields`, protobuf-es does all the work. Messages without fields need none. */
  constructor(desc: Type, fields?: MessageFields<Type>) {
    this.desc = desc;
    this.#isReflective = fields === undefined && desc.fields.length > 0;
    this.#fields = fields ?? (this.#isReflective ? reflectiveFields(desc) : noFields(desc));
    this.#create = fields === undefined ? () => create(desc) : () => fields.copy({} as MessageInitShape<Type>);
    this.#names = desc.members.map(({ localName }) => localName);
  }

  /** @throws the errors of `copy` */
  snapshot(init: Init<Type>): Snapshot<Type> {
    return this.#isReflective ? encodeInit(this.desc, init) : this.copy(init);
  }

  /** Returns a new object each time, so that several receivers do not share it. */
  restore(snapshot: Snapshot<Type>): MessageShape<Type> {
    // Fields of the type `bytes` are views into the data.
    return snapshot instanceof Uint8Array ? fromBinary(this.desc, snapshot.slice()) : this.copy(snapshot as MessageInitShape<Type>);
  }

  /**
   * Returns a new message with the fields of `init`. It shares no object with `init`.
   * @throws ProtogateError BAD_REQUEST with the name of the field: its value has the wrong type or is out of range; or no field belongs to the
   * message
   */
  copy(init: Init<Type>): MessageShape<Type> {
    copying.depth = 0;
    copying.overheadBytes = 0;
    try {
      if (init === null || init === undefined) return this.copyOf({});
      if (this.#hasFields(init)) return this.copyOf(init);
    } catch {}
    return copyInit(this.desc, init);
  }

  /** Whether `createMessage` accepts the object: an object without any known field is an error, unless it is empty. */
  #hasFields(init: MessageInitShape<Type>): boolean {
    if ((init as MessageShape<Type>).$typeName === this.desc.typeName) return true;
    // This is several times as fast as the operator `in`.
    for (const name of this.#names) if ((init as Readonly<Record<string, unknown>>)[name] !== undefined) return true;
    return this.#names.length === 0 || Object.keys(init).length === 0;
  }

  /** The length of the encoded message in bytes. */
  sizeOf(snapshot: Snapshot<Type>): number {
    return snapshot instanceof Uint8Array ? snapshot.length : this.#sizeOf(snapshot);
  }

  #sizeOf(message: MessageShape<Type>): number {
    let size = this.#fields.size(message);
    if (message.$unknown !== undefined && !this.#isReflective)
      for (const { no, data } of message.$unknown) size += varintSize((no << 3) >>> 0) + data.length;
    return size;
  }

  encode(snapshot: Snapshot<Type>): Uint8Array {
    if (snapshot instanceof Uint8Array) return snapshot;
    const size = this.#sizeOf(snapshot);
    if (size === 0) return EMPTY;
    const writer = new Writer(size);
    this.#write(snapshot, writer);
    return writer.buffer;
  }

  #write(message: MessageShape<Type>, writer: Writer): void {
    this.#fields.write(message, writer);
    if (message.$unknown !== undefined && !this.#isReflective)
      for (const { no, wireType, data } of message.$unknown) writer.varint(((no << 3) | wireType) >>> 0).raw(data);
  }

  /** @throws ProtogateError WIRE_MALFORMED with the field */
  decode(data: Uint8Array): MessageShape<Type> {
    checkMessage(this.desc, data);
    try {
      return this.#read(new MessageReader(data), data.length, this.zero);
    } catch {
      if (data.length > MAX_STRUCT_BYTES && containsStructs(this.desc))
        throw new ProtogateError('WIRE_MALFORMED', `${this.desc.typeName} with a google.protobuf.Struct has an unusual encoding`);
      return fromBinary(this.desc, new Uint8Array(data));
    }
  }

  #read(reader: MessageReader, end: number, message: MessageShape<Type>): MessageShape<Type> {
    if (++reader.depth > MAX_MESSAGE_DEPTH) unusual();
    this.#fields.read(message, reader, end);
    if (reader.position !== end) unusual();
    reader.depth--;
    return message;
  }

  // For fields with this message:

  get zero(): MessageShape<Type> {
    return this.#create();
  }

  copyOf(value: unknown): MessageShape<Type> {
    if (typeof value !== 'object' || value === null) unusual();
    const { $typeName, $unknown } = value as Partial<MessageShape<Type>>;
    if ($typeName !== this.desc.typeName && ($typeName !== undefined || Object.getPrototypeOf(value) !== Object.prototype)) unusual();
    if (++copying.depth > MAX_MESSAGE_DEPTH) unusual();
    const copy = this.#fields.copy(value as MessageInitShape<Type>);
    copying.depth--;
    copying.overheadBytes += OBJECT_BYTES;
    if ($unknown !== undefined && $typeName !== undefined)
      copy.$unknown ??= $unknown.map(({ no, wireType, data }) => ({ no, wireType, data: new Uint8Array(data) }));
    return copy;
  }

  size(message: MessageShape<Type>): number {
    return sizedBytes(this.#sizeOf(message));
  }

  write(writer: Writer, message: MessageShape<Type>): void {
    const start = writer.open();
    this.#write(message, writer);
    writer.close(start);
  }

  read(reader: MessageReader, earlier: MessageShape<Type> = this.zero): MessageShape<Type> {
    return this.#read(reader, reader.open(), earlier);
  }
}

function noFields<Type extends DescMessage>(type: Type): MessageFields<Type> {
  return {
    copy: () => create(type),
    size: () => 0,
    write() {},
    read(message, reader, end) {
      while (reader.position < end) reader.unknown(reader.tag(), message, type);
    },
  };
}

function reflectiveFields<Type extends DescMessage>(type: Type): MessageFields<Type> {
  const encode = (message: MessageShape<Type>) => toBinary(type, message);
  return {
    copy: (init) => transfer(type, createMessage(type, init)),
    size: (message) => encode(message).length,
    write: (message, writer) => void writer.raw(encode(message)),
    read(message, reader, end) {
      mergeFromBinary(type, message, reader.copyUpTo(end), { recursionLimit: MAX_MESSAGE_DEPTH + 1 - reader.depth });
    },
  };
}

type Init<Type extends DescMessage> = MessageInitShape<Type> | null | undefined;

function encodeInit<Type extends DescMessage>(type: Type, init: Init<Type>): Uint8Array {
  try {
    return toBinary(type, createMessage(type, init));
  } catch (error) {
    throw refused(error);
  }
}

function copyInit<Type extends DescMessage>(type: Type, init: Init<Type>): MessageShape<Type> {
  try {
    return transfer(type, createMessage(type, init));
  } catch (error) {
    throw refused(error);
  }
}

function refused(cause: unknown): ProtogateError {
  return cause instanceof ProtogateError ? cause : new ProtogateError('BAD_REQUEST', toError(cause).message, { cause });
}

/** What another process would receive. */
function transfer<Type extends DescMessage>(type: Type, message: MessageShape<Type>): MessageShape<Type> {
  return fromBinary(type, toBinary(type, message));
}

function containsStructs(desc: DescMessage, visited = new Set<DescMessage>()): boolean {
  if (desc.typeName === 'google.protobuf.Struct') return true;
  visited.add(desc);
  return desc.fields.some(({ message }) => message !== undefined && !visited.has(message) && containsStructs(message, visited));
}
