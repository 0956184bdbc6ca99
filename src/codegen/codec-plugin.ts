import { ScalarType } from '@bufbuild/protobuf';
import { Edition, FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { createEcmaScriptPlugin, type GeneratedFile, type Plugin, type Printable, type Schema } from '@bufbuild/protoplugin';
import { VERSION } from '../common/version.ts';
import { PROTOC_FILES } from '../gateway/schemas/built-in-files.ts';
import { wire as values, varintSize } from '../member/wire/index.ts';
import { withoutMarks } from './safe-names.ts';

type File = Schema['files'][number];
type Message = File['messages'][number];
type Field = Message['fields'][number];
type Service = File['services'][number];

/** Generates a `…_codec.ts` for each file: a codec for each message (see `ProtobufCodec`). */
export const codecPlugin: Plugin = createEcmaScriptPlugin({
  name: 'protogate gen',
  version: `v${VERSION}`,
  generateTs: (schema) => {
    for (const file of schema.files) {
      const messages = [...file.messages.flatMap(withNested), ...wellKnownTypes(file)];
      if (messages.length === 0) continue;
      const f = schema.generateFile(`${file.name}_codec.ts`);
      f.preamble(file);
      for (const [i, message] of messages.entries()) {
        if (i > 0) f.print();
        printCodec(f, file, message);
      }
    }
  },
});

/** The codec of a message, for the code of `file`. */
export function importCodec(f: GeneratedFile, file: File, message: Message): Printable {
  const home = isWellKnown(message) ? file : message.file;
  return f.import(codecName(f, message), `./${home.name}_codec.js`);
}

function codecName(f: GeneratedFile, message: Message): string {
  // Each file has its own codecs for these types, next to messages that may have the same name.
  return `${isWellKnown(message) ? 'google_protobuf_' : ''}${f.importShape(message).name}Codec`;
}

function withNested(message: Message): Message[] {
  return [message, ...message.nestedMessages.flatMap(withNested)];
}

/** The messages of Google's files for which the code of `file` needs codecs, because protobuf-es has no codecs for them. */
function wellKnownTypes({ messages, services }: File): Message[] {
  const found = new Set<Message>();
  const add = (message: Message | undefined) => {
    if (message === undefined || !isWellKnown(message) || found.has(message)) return;
    found.add(message);
    addFieldsOf(message);
  };
  const addFieldsOf = (message: Message) => {
    if (!isReflective(message)) for (const field of message.fields) if (!isUnwrapped(field)) add(field.message);
  };
  messages.flatMap(withNested).forEach(addFieldsOf);
  for (const { input, output } of services.flatMap(unaryMethods)) for (const message of [input, output]) add(message);
  return [...found];
}

function isWellKnown({ file }: Message): boolean {
  return PROTOC_FILES.has(file.proto.name);
}

export function unaryMethods({ methods }: Service): readonly Service['methods'][number][] {
  return methods.filter(({ methodKind }) => methodKind === 'unary');
}

/** Protobuf-es encodes rare messages: those with groups, closed enums, 64-bit integers as strings, or defaults in the prototype. */
function isReflective({ file, fields }: Message): boolean {
  if (file.edition === Edition.EDITION_PROTO2 || fields.length === 0) return true;
  return fields.some(
    (field) =>
      field.enum?.open === false ||
      ('delimitedEncoding' in field && field.delimitedEncoding) ||
      ('longAsString' in field && field.longAsString) ||
      (file.edition !== Edition.EDITION_PROTO3 &&
        field.presence !== FeatureSet_FieldPresence.IMPLICIT &&
        field.message === undefined &&
        field.oneof === undefined),
  );
}

/** Whether the field has the value of a wrapper message, or a JSON object, instead of the message. */
function isUnwrapped({ fieldKind, message, oneof, parent }: Field): boolean {
  if (message?.typeName === 'google.protobuf.Struct') return parent?.typeName !== 'google.protobuf.Value';
  return fieldKind === 'message' && oneof === undefined && message.file.name === 'google/protobuf/wrappers';
}

function printCodec(f: GeneratedFile, file: File, message: Message): void {
  const schema = f.importSchema(message);
  const codec = f.import('ProtobufCodec', 'protogate/generated');
  f.print(f.jsDoc(`Copies and encodes ${message.typeName}.`));
  f.print(
    f.export('const', codecName(f, message)),
    ': ',
    codec,
    '<typeof ',
    schema,
    '> = new ',
    codec,
    '(',
    schema,
    isReflective(message) ? ');' : ', {',
  );
  if (isReflective(message)) return;

  const fields = message.fields.map((field) => printable(f, file, field)).sort((a, b) => a.number - b.number);
  f.print('  copy(init) {');
  f.print('    const message: ', f.importShape(message), ' = {');
  f.print('      $typeName: ', f.string(withoutMarks(message.typeName)), ',');
  for (const { localName } of message.oneofs) f.print('      ', localName, ': { case: undefined },');
  for (const { initial } of fields) if (initial !== undefined) f.print('      ', initial, ',');
  f.print('    };');
  for (const { copy } of fields) if (copy !== undefined) f.print('    ', copy, ';');
  f.print('    return message;');
  f.print('  },');
  f.print('  size(message) {');
  f.print('    let size = 0;');
  for (const { size } of fields) f.print('    ', size, ';');
  f.print('    return size;');
  f.print('  },');
  f.print('  write(message, writer) {');
  for (const { write } of fields) f.print('    ', write, ';');
  f.print('  },');
  f.print('  read(message, reader, end) {');
  f.print('    while (reader.position < end) {');
  f.print('      const tag = reader.tag();');
  f.print('      switch (tag) {');
  for (const { reads } of fields) {
    for (const { tag, read } of reads) {
      f.print(`        case ${tag}:`);
      f.print('          ', read, ';');
      f.print('          break;');
    }
  }
  f.print('        default:');
  f.print('          reader.unknown(tag, message, ', schema, ');');
  f.print('      }');
  f.print('    }');
  f.print('  },');
  f.print('});');
}

interface FieldCode {
  readonly number: number;
  /** The property of a new message, unless the field can be absent. */
  readonly initial?: Printable;
  /** The statement that copies the field if it is present. */
  readonly copy?: Printable;
  readonly size: Printable;
  readonly write: Printable;
  /** By the tags that the field can have. */
  readonly reads: readonly { readonly tag: number; readonly read: Printable }[];
}

function printable(f: GeneratedFile, file: File, field: Field): FieldCode {
  const { number, localName: name } = field;
  const wire = f.import('wire', 'protogate/generated');
  const codec = isUnwrapped(field)
    ? [wire, `.${field.message?.name}`]
    : field.message !== undefined
      ? importCodec(f, file, field.message)
      : [wire, `.${scalarOf(field)}`];
  const value = `message.${name}`;
  const tag = tagOf(field);
  const packedTag = tagOf(field, 2);

  if (field.fieldKind === 'map') {
    const types = [wire, `.${nameOf(field.mapKey)}, `, codec];
    return {
      number,
      initial: [`${name}: `, wire, '.copyMap(', types, `, init.${name})`],
      size: ['size += ', wire, `.mapSize(${packedTag}, `, types, `, ${value})`],
      write: [wire, `.writeMap(writer, ${packedTag}, `, types, `, ${value})`],
      reads: [{ tag: packedTag, read: [wire, '.readEntry(reader, ', types, `, ${value})`] }],
    };
  }
  if (field.fieldKind === 'list') {
    const item = { tag, read: [`${value}.push(`, codec, '.read(reader))'] };
    const packed = { tag: packedTag, read: [wire, '.readPacked(reader, ', codec, `, ${value})`] };
    const [how, listTag] = field.packed ? ['Packed', packedTag] : ['List', tag];
    return {
      number,
      initial: [`${name}: `, wire, '.copyList(', codec, `, init.${name})`],
      size: ['size += ', wire, `.${how.toLowerCase()}Size(${listTag}, `, codec, `, ${value})`],
      write: [wire, `.write${how}(writer, ${listTag}, `, codec, `, ${value})`],
      reads: tag === packedTag ? [item] : [packed, item],
    };
  }

  const tagSize = varintSize(tag);
  const encode = (isPresent: string, value: string) => ({
    size: [`if (${isPresent}) size += ${tagSize} + `, codec, `.size(${value})`],
    write: [`if (${isPresent}) `, codec, `.write(writer.varint(${tag}), ${value})`],
  });
  if (field.oneof !== undefined) {
    const oneof = field.oneof.localName;
    const isCase = `message.${oneof}.case === "${name}"`;
    const earlier = field.message === undefined ? '' : `, ${isCase} ? message.${oneof}.value : undefined`;
    return {
      number,
      copy: [
        `if (init.${oneof}?.case === "${name}") message.${oneof} = { case: "${name}", value: `,
        codec,
        `.copyOf(init.${oneof}.value) }`,
      ],
      ...encode(isCase, `message.${oneof}.value`),
      reads: [{ tag, read: [`message.${oneof} = { case: "${name}", value: `, codec, `.read(reader${earlier}) }`] }],
    };
  }
  const earlier = field.message === undefined ? '' : `, ${value}`;
  const reads = [{ tag, read: [`${value} = `, codec, `.read(reader${earlier})`] }];
  if (field.presence !== FeatureSet_FieldPresence.IMPLICIT)
    return {
      number,
      copy: [`if (init.${name} != null) ${value} = `, codec, `.copyOf(init.${name})`],
      ...encode(`${value} !== undefined`, value),
      reads,
    };
  const type = scalarOf(field);
  const zero = type === 'bytes' ? [codec, '.zero'] : [literal(values[type].zero)];
  return {
    number,
    initial: [`${name}: `, codec, `.copyOf(init.${name} ?? `, ...zero, ')'],
    ...encode(isNotZero(type, value), value),
    reads,
  };
}

type Scalar = Exclude<Lowercase<keyof typeof ScalarType>, 'group' | 'message' | 'enum'>;

/** The name in `wire`. */
function scalarOf(field: Field): Scalar | 'openEnum' {
  return field.scalar === undefined ? 'openEnum' : nameOf(field.scalar);
}

function nameOf(type: ScalarType): Scalar {
  return ScalarType[type].toLowerCase() as Scalar;
}

function tagOf(field: Field, wireType = field.message === undefined ? values[scalarOf(field)].wireType : 2): number {
  return ((field.number << 3) | wireType) >>> 0;
}

/** Zero is not encoded, but the floating-point number -0 is. */
function isNotZero(type: Scalar | 'openEnum', value: string): string {
  switch (type) {
    case 'bool':
      return value;
    case 'bytes':
      return `${value}.length > 0`;
    case 'double':
    case 'float':
      return `!Object.is(${value}, 0)`;
    default:
      return `${value} !== ${literal(values[type].zero)}`;
  }
}

function literal(zero: unknown): string {
  return zero === '' ? '""' : typeof zero === 'bigint' ? '0n' : String(zero);
}
