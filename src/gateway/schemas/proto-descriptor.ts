import { create, type DescMessage, fromJson, type JsonObject, type MessageShape } from '@bufbuild/protobuf';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';
import {
  type DescriptorProto,
  DescriptorProtoSchema,
  Edition,
  type EnumDescriptorProto,
  EnumDescriptorProtoSchema,
  EnumOptionsSchema,
  EnumValueDescriptorProtoSchema,
  EnumValueOptionsSchema,
  type FieldDescriptorProto,
  FieldDescriptorProtoSchema,
  FieldOptionsSchema,
  FieldDescriptorProto_Type as FieldType,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileOptionsSchema,
  FieldDescriptorProto_Label as Label,
  MessageOptionsSchema,
  MethodDescriptorProtoSchema,
  MethodOptionsSchema,
  type ServiceDescriptorProto,
  ServiceDescriptorProtoSchema,
  ServiceOptionsSchema,
  SourceCodeInfoSchema,
} from '@bufbuild/protobuf/wkt';
import * as protobuf from 'protobufjs';
import { toError } from '../../common/errors.ts';
import { checkLength, PROTOTYPE, prototypeProblem } from './schema-source.ts';

/** Options that change bytes, JSON or generated code. Other options and custom options are ignored. */
const SUPPORTED_OPTIONS: ReadonlySet<string> = new Set([
  'allow_alias',
  'deprecated',
  'features',
  'idempotency_level',
  'jstype',
  'message_set_wire_format',
  'packed',
]);

/**
 * Finds `<` and `>` around messages in options. They are replaced by braces, because protobufjs accepts only braces. The first alternatives
 * skip strings, comments and maps.
 */
const ANGLE_BRACKET = /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\/\/.*|\/\*[\s\S]*?\*\/|\bmap\s*<[^<>]*>|[<>]/g;
const bracesFor = (found: string): string => (found === '<' ? '{' : found === '>' ? '}' : found);

const DESCRIPTOR_SET_HINT =
  'If `buf build` accepts the file, use a descriptor set instead: `buf build -o schemas.binpb`, or `protoc --include_imports --descriptor_set_out=schemas.binpb`';
const PROTO3_HINT =
  'Without `syntax = "proto3";` in its first line, the file is proto2, where each field begins with optional, required or repeated';

const inFile = FileDescriptorProtoSchema.field;
const inMessage = DescriptorProtoSchema.field;

/**
 * Parses a `.proto` file. The result is the descriptor that `buf build` creates, without reserved names. Type names are not
 * resolved yet, and the file has no name.
 *
 * @throws Error; see `splitLine`
 */
export function parseProto(text: string): FileDescriptorProto {
  const { syntax, publicImports } = readSyntaxAndPublicImports(text);
  const { package: name = '', imports = [], weakImports = [], root } = parse(text, syntax);
  const scope = name === '' ? root : (root.lookup(`.${name}`) as protobuf.Namespace);
  const builder = new DescriptorBuilder();
  const members = scope.nestedArray;
  const dependency = [...imports, ...weakImports];
  const positions = new Map(dependency.map((imported, i) => [imported, i]));
  const repeated = dependency.find((imported, i) => positions.get(imported) !== i);
  if (repeated !== undefined) throw new Error(`import "${repeated}" is repeated`);
  const isEdition = /^\d/.test(syntax);
  return create(FileDescriptorProtoSchema, {
    ...(name && { package: name }),
    ...(syntax !== 'proto2' && { syntax: isEdition ? 'editions' : syntax }),
    ...(isEdition && { edition: Edition[`EDITION_${syntax}` as keyof typeof Edition] }),
    dependency,
    publicDependency: publicImports.map((imported) => positions.get(imported) as number),
    messageType: members.filter(isMessage).map((type, i) => builder.message(type, [inFile.messageType.number, i])),
    enumType: members.filter(isEnum).map((type, i) => builder.enum(type, [inFile.enumType.number, i])),
    service: members.filter(isService).map((service, i) => builder.service(service, [inFile.service.number, i])),
    extension: members.filter(isField).map((field, i) => builder.field(field, [inFile.extension.number, i])),
    // protobufjs stores options above `package` in the root.
    ...optionsOf(FileOptionsSchema, { parsedOptions: [root, scope].flatMap(({ parsedOptions }) => parsedOptions ?? []) }),
    sourceCodeInfo: create(SourceCodeInfoSchema, { location: builder.comments }),
  });
}

class ParseError extends Error {
  readonly line: number | undefined;

  constructor(message: string, line: number | undefined, options?: ErrorOptions) {
    super(message, options);
    this.line = line;
  }
}

/** Returns the line of an error of `parseProto`, if it is known, and its text without the line. */
export function splitLine(error: Error): { readonly text: string; readonly line: number | undefined } {
  if (error instanceof ParseError) return { text: error.message, line: error.line };
  // The parser and the tokenizer of protobufjs have the line only in the text.
  const [, text = '', line] = /^(.*?)(?: \(line (\d+)\))?$/s.exec(error.message) ?? [];
  return { text, line: line === undefined ? undefined : Number(line) };
}

function parse(text: string, syntax: string): protobuf.IParserResult {
  try {
    return protobuf.parse(text.replace(ANGLE_BRACKET, bracesFor), { keepCase: true, alternateCommentMode: true });
  } catch (cause) {
    const { text: problem, line } = splitLine(toError(cause));
    const isCutOff = /^illegal [^(]*'null'/;
    const isProto3 = syntax === 'proto2' && problem.startsWith('illegal token') && !isCutOff.test(problem);
    const explained = problem.replace(isCutOff, 'the file ends in the middle of a definition');
    throw new ParseError(`${explained}. ${isProto3 ? PROTO3_HINT : DESCRIPTOR_SET_HINT}`, line, { cause });
  }
}

/** Finds the syntax and the public imports, which protobufjs does not return. Rejects the name `__proto__`, which protobufjs drops. */
function readSyntaxAndPublicImports(text: string): { readonly syntax: string; readonly publicImports: readonly string[] } {
  const tokens = protobuf.tokenize(text, false);
  const { next, peek } = tokens;
  const publicImports: string[] = [];
  const readString = (): string => {
    const [, value] = [next(), next(), next()];
    return value ?? '';
  };
  let syntax = 'proto2';
  const first = peek();
  if (first === 'syntax' || first === 'edition') {
    next();
    next();
    syntax = readString();
  }
  for (let token = peek(); token !== null; token = peek()) {
    // Before protobufjs parses the file, because it needs minutes for long names.
    checkLength(token);
    if (token === PROTOTYPE) throw new ParseError(prototypeProblem(PROTOTYPE), tokens.line);
    if (token === '"' || token === "'") readString();
    else if (next() === 'import' && peek() === 'public') {
      next();
      publicImports.push(readString());
    }
  }
  return { syntax, publicImports };
}

const isMessage = (member: protobuf.ReflectionObject): member is protobuf.Type => member instanceof protobuf.Type;
const isEnum = (member: protobuf.ReflectionObject): member is protobuf.Enum => member instanceof protobuf.Enum;
const isService = (member: protobuf.ReflectionObject): member is protobuf.Service => member instanceof protobuf.Service;
const isField = (member: protobuf.ReflectionObject): member is protobuf.Field => member instanceof protobuf.Field;

/** The first and the last number of each range. */
function reservedNumbers({ reserved = [] }: protobuf.Type | protobuf.Enum): readonly (readonly [number, number])[] {
  return reserved.filter((entry) => typeof entry !== 'string') as [number, number][];
}

/** Converts protobufjs objects to descriptors. A `path` is the position in the file, as in `SourceCodeInfo`. */
class DescriptorBuilder {
  readonly comments: { path: number[]; leadingComments: string }[] = [];

  message(type: protobuf.Type, path: number[]): DescriptorProto {
    checkLength(type.fullName.slice(1));
    this.#addComment(type.comment, path);
    const inner = type.nestedArray;
    // protobufjs also lists extensions of this message from the same file.
    const fields = type.fieldsArray.filter(({ declaringField }) => declaringField === null);
    const mapEntries = fields.filter((field) => field instanceof protobuf.MapField).map(mapEntry);
    // protobufjs creates a oneof for each `optional` field of proto3. Descriptors list these after the others.
    const oneofs = [...type.oneofsArray].sort((a, b) => Number(a.isProto3Optional) - Number(b.isProto3Optional));
    return create(DescriptorProtoSchema, {
      name: type.name,
      field: fields.map((field, i) => {
        const descriptor = this.field(field, [...path, inMessage.field.number, i]);
        if (field.partOf !== null) descriptor.oneofIndex = oneofs.indexOf(field.partOf);
        return descriptor;
      }),
      oneofDecl: oneofs.map(({ name, comment }, i) => {
        this.#addComment(comment, [...path, inMessage.oneofDecl.number, i]);
        return { name };
      }),
      nestedType: [
        ...mapEntries,
        ...inner.filter(isMessage).map((member, i) => this.message(member, [...path, inMessage.nestedType.number, mapEntries.length + i])),
      ],
      enumType: inner.filter(isEnum).map((member, i) => this.enum(member, [...path, inMessage.enumType.number, i])),
      extension: inner.filter(isField).map((member, i) => this.field(member, [...path, inMessage.extension.number, i])),
      reservedRange: reservedNumbers(type).map(([start, last]) => ({ start, end: last + 1 })),
      ...optionsOf(MessageOptionsSchema, type),
    });
  }

  field(field: protobuf.Field, path: number[]): FieldDescriptorProto {
    this.#addComment(field.comment, path);
    const isMap = field instanceof protobuf.MapField;
    const type = field.parent?.get(field.type);
    const isGroup = type instanceof protobuf.Type && 'group' in type && type.group === true;
    const jsonName = field.parsedOptions?.find((option) => 'json_name' in option)?.['json_name'];
    const name = isGroup ? field.type.toLowerCase() : field.name;
    return create(FieldDescriptorProtoSchema, {
      name,
      jsonName: jsonName ?? protoCamelCase(name),
      number: field.id,
      label: field.repeated || isMap ? Label.REPEATED : field.rule === 'required' ? Label.REQUIRED : Label.OPTIONAL,
      ...(isMap ? { type: FieldType.MESSAGE, typeName: `${field.parent?.fullName}.${entryName(field)}` } : typeOf(field.type)),
      ...(isGroup && { type: FieldType.GROUP }),
      ...(field.extend !== undefined && { extendee: field.extend }),
      ...(field.getOption('proto3_optional') === true && { proto3Optional: true }),
      ...defaultOf(field),
      ...optionsOf(FieldOptionsSchema, field),
    });
  }

  enum(type: protobuf.Enum, path: number[]): EnumDescriptorProto {
    this.#addComment(type.comment, path);
    return create(EnumDescriptorProtoSchema, {
      name: type.name,
      value: Object.entries(type.values).map(([name, number], i) => {
        this.#addComment(type.comments[name], [...path, EnumDescriptorProtoSchema.field.value.number, i]);
        const parsedOptions = [type.valuesOptions?.[name] ?? {}];
        return create(EnumValueDescriptorProtoSchema, { name, number, ...optionsOf(EnumValueOptionsSchema, { parsedOptions }) });
      }),
      reservedRange: reservedNumbers(type).map(([start, end]) => ({ start, end })),
      ...optionsOf(EnumOptionsSchema, type),
    });
  }

  service(service: protobuf.Service, path: number[]): ServiceDescriptorProto {
    this.#addComment(service.comment, path);
    return create(ServiceDescriptorProtoSchema, {
      name: service.name,
      method: service.methodsArray.map((method, i) => {
        this.#addComment(method.comment, [...path, ServiceDescriptorProtoSchema.field.method.number, i]);
        return create(MethodDescriptorProtoSchema, {
          name: method.name,
          inputType: method.requestType,
          outputType: method.responseType,
          ...(method.requestStream && { clientStreaming: true }),
          ...(method.responseStream && { serverStreaming: true }),
          ...optionsOf(MethodOptionsSchema, method),
        });
      }),
      ...optionsOf(ServiceOptionsSchema, service),
    });
  }

  #addComment(text: string | null | undefined, path: number[]): void {
    if (text) this.comments.push({ path, leadingComments: text.replace(/^/gm, ' ') });
  }
}

function entryName({ name }: protobuf.MapField): string {
  const camel = protoCamelCase(name);
  return `${camel.charAt(0).toUpperCase()}${camel.slice(1)}Entry`;
}

function mapEntry(field: protobuf.MapField): DescriptorProto {
  return create(DescriptorProtoSchema, {
    name: entryName(field),
    field: [
      { name: 'key', jsonName: 'key', number: 1, label: Label.OPTIONAL, ...typeOf(field.keyType) },
      { name: 'value', jsonName: 'value', number: 2, label: Label.OPTIONAL, ...typeOf(field.type) },
    ],
    options: { mapEntry: true },
  });
}

function typeOf(name: string): { type: FieldType } | { typeName: string } {
  return name in protobuf.types.basic ? { type: FieldType[name.toUpperCase() as keyof typeof FieldType] } : { typeName: name };
}

/** Returns the default value of a proto2 field. Only generated code uses it. */
function defaultOf(field: protobuf.Field): { defaultValue?: string } {
  const value: unknown = field.getOption('default');
  if (value === undefined) return {};
  const text = String(value);
  const isInexact = field.type === 'bytes' ? /[\u0080-\uffff]/.test(text) : field.long && !Number.isSafeInteger(value);
  if (isInexact) throw new Error(`${field.fullName.slice(1)}: protobufjs cannot read this default. ${DESCRIPTOR_SET_HINT}`);
  return { defaultValue: field.type === 'bytes' ? text.replaceAll('\\', '\\\\') : text };
}

function optionsOf<Desc extends DescMessage>(
  schema: Desc,
  { parsedOptions }: Pick<protobuf.ReflectionObject, 'parsedOptions'>,
): { options?: MessageShape<Desc> } {
  const supported = (parsedOptions ?? []).flatMap((option) => Object.entries(option)).filter(([name]) => SUPPORTED_OPTIONS.has(name));
  return supported.length === 0
    ? {}
    : { options: fromJson(schema, Object.fromEntries(supported) as JsonObject, { ignoreUnknownFields: true }) };
}
