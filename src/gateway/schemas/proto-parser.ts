import { create, type MessageInitShape } from '@bufbuild/protobuf';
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
  OneofDescriptorProtoSchema,
  ServiceDescriptorProtoSchema,
  ServiceOptionsSchema,
  type SourceCodeInfo_LocationSchema,
  SourceCodeInfoSchema,
} from '@bufbuild/protobuf/wkt';
import { excerpt } from '../../common/excerpt.ts';
import type { LanguageOptions } from './built-in-files.ts';
import { Options } from './proto-options.ts';
import { type Token, Tokens } from './proto-tokens.ts';
import { lengthProblem, nameIn } from './schema-source.ts';

export interface ParsedProto extends LanguageOptions {
  /** The descriptor that `buf build` creates. But type names are not resolved yet, and it has no name and no imports. */
  readonly file: FileDescriptorProto;
  readonly imports: readonly Import[];
  /** The line of each definition, field and method in `file`. */
  readonly lines: ReadonlyMap<object, number>;
}

export interface Import {
  readonly name: string;
  readonly isPublic: boolean;
  readonly line: number;
}

/**
 * Parses a `.proto` file. It accepts more than protoc, and checks only what the gateway depends on.
 *
 * @param origin the name of the file in errors
 * @throws ProtogateError CONFIG_INVALID with the file and the line
 */
export function parseProto(origin: string, text: string): ParsedProto {
  return new Parser(new Tokens(origin, text)).parse();
}

const MAX_FIELD = 2 ** 29 - 1;
const ENUM_NUMBERS = [-(2 ** 31), 2 ** 31 - 1] as const;
const SCALAR = /^(?:double|float|[su]?int(?:32|64)|s?fixed(?:32|64)|bool|string|bytes)$/;
const LABELS = { optional: Label.OPTIONAL, required: Label.REQUIRED, repeated: Label.REPEATED } as const;
const inFile = FileDescriptorProtoSchema.field;
const inMessage = DescriptorProtoSchema.field;

/** A list in a descriptor, and its position in the file as in `SourceCodeInfo`. */
interface List<T> {
  readonly items: T[];
  readonly path: readonly number[];
}

/** A file or a message. */
interface Scope {
  readonly name: string;
  readonly messages: List<DescriptorProto>;
  readonly enums: List<EnumDescriptorProto>;
  readonly extensions: List<FieldDescriptorProto>;
}

class Parser {
  readonly #tokens: Tokens;
  readonly #file = create(FileDescriptorProtoSchema);
  readonly #lines = new Map<object, number>();
  readonly #comments: MessageInitShape<typeof SourceCodeInfo_LocationSchema>[] = [];

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  parse(): ParsedProto {
    const tokens = this.#tokens;
    const file = this.#file;
    const options = new Options(tokens);
    const imports: Import[] = [];
    const scope: Scope = {
      name: '',
      messages: { items: file.messageType, path: [inFile.messageType.number] },
      enums: { items: file.enumType, path: [inFile.enumType.number] },
      extensions: { items: file.extension, path: [inFile.extension.number] },
    };
    for (let first = tokens.peek(); first.kind !== 'end'; first = tokens.peek()) {
      if (tokens.accept(';') || options.acceptStatement() || this.#acceptDefinition(scope)) continue;
      if (tokens.accept('service')) {
        this.#service(first);
        continue;
      }
      if (tokens.accept('syntax') || tokens.accept('edition')) this.#syntax();
      else if (tokens.accept('package')) {
        file.package = tokens.dottedName();
        // The grain generator of C# accepts `my-app`.
        while (tokens.accept('-')) file.package += `-${tokens.dottedName()}`;
        this.#checkLength(file.package);
      } else if (tokens.accept('import')) {
        const modifier = ['public', 'weak', 'option'].find((word) => tokens.accept(word));
        const name = tokens.bytes().toString();
        if (modifier !== 'option') imports.push({ name, isPublic: modifier === 'public', line: first.line });
      } else throw tokens.unexpected('message, enum, service, import or option');
      tokens.expect(';');
    }
    this.#checkUnique([...file.messageType, ...file.enumType, ...file.service, ...file.extension], 'name');
    Object.assign(file, options.as(FileOptionsSchema), { sourceCodeInfo: create(SourceCodeInfoSchema, { location: this.#comments }) });
    return { file, imports, lines: this.#lines, goPackage: options.text('go_package'), csharpNamespace: options.text('csharp_namespace') };
  }

  #syntax(): void {
    this.#tokens.expect('=');
    const syntax = this.#tokens.bytes().toString();
    const edition = /^20\d\d$/.test(syntax) && Edition[`EDITION_${syntax}` as keyof typeof Edition];
    if (edition) Object.assign(this.#file, { syntax: 'editions', edition });
    else if (syntax === 'proto3') this.#file.syntax = syntax;
    else if (syntax !== 'proto2')
      throw this.#tokens.error(`unknown syntax "${excerpt(syntax)}"`, 'write syntax = "proto3", or update protogate');
  }

  /** Reads a message, an enum or an `extend` block if one is next. */
  #acceptDefinition(scope: Scope): boolean {
    const tokens = this.#tokens;
    const first = tokens.peek();
    if (/^(?:export|local)$/.test(first.text) && tokens.peek(3).text === '{') tokens.accept(first.text);
    if (tokens.accept('message')) this.#message(scope, tokens.name(), first);
    else if (tokens.accept('enum')) this.#enum(scope, first);
    else if (tokens.accept('extend')) {
      const extendee = tokens.dottedName();
      this.#block(() => this.#field(scope, scope.extensions, { extendee }));
    } else return false;
    return true;
  }

  #message(outer: Scope, name: string, first: Token): void {
    const tokens = this.#tokens;
    const type = create(DescriptorProtoSchema, { name });
    const path = this.#add(outer.messages, type, first, tokens.peek());
    const list = <T>(items: T[], { number }: { number: number }): List<T> => ({ items, path: [...path, number] });
    const scope: Scope = {
      name: nameIn(outer.name, name),
      messages: list(type.nestedType, inMessage.nestedType),
      enums: list(type.enumType, inMessage.enumType),
      extensions: list(type.extension, inMessage.extension),
    };
    this.#checkLength(nameIn(this.#file.package, scope.name));
    const fields = list(type.field, inMessage.field);
    const options = new Options(tokens);
    const afterLast = ([start, last]: readonly [number, number]) => ({ start, end: last + 1 });
    const rest: Record<'reservedRange' | 'extensionRange', { start: number; end: number }[]> = { reservedRange: [], extensionRange: [] };
    this.#block((start) => {
      if (options.acceptStatement() || this.#acceptDefinition(scope)) return;
      if (tokens.accept('reserved')) rest.reservedRange.push(...this.#ranges(1, MAX_FIELD).map(afterLast));
      else if (tokens.accept('extensions')) rest.extensionRange.push(...this.#ranges(1, MAX_FIELD).map(afterLast));
      else if (tokens.accept('oneof')) {
        const oneofIndex = type.oneofDecl.length;
        const oneof = create(OneofDescriptorProtoSchema, { name: tokens.name() });
        this.#add(list(type.oneofDecl, inMessage.oneofDecl), oneof, start, tokens.peek());
        this.#block(() => new Options(tokens).acceptStatement() || this.#field(scope, fields, { oneofIndex }));
      } else this.#field(scope, fields, {});
    });
    const { reservedRange, extensionRange } = create(DescriptorProtoSchema, rest);
    Object.assign(type, { reservedRange, extensionRange }, options.as(MessageOptionsSchema));
    this.#checkUnique(type.field, 'number');
    this.#checkUnique([...type.field, ...type.oneofDecl], 'name');
    this.#checkUnique([...type.nestedType, ...type.enumType, ...type.extension], 'name');
    addOneofsOfOptionalFields(type);
  }

  #field(scope: Scope, list: List<FieldDescriptorProto>, place: { readonly extendee?: string; readonly oneofIndex?: number }): void {
    const tokens = this.#tokens;
    const first = tokens.peek();
    const label = (['optional', 'required', 'repeated'] as const).find((word) => tokens.accept(word));
    const typeName = tokens.dottedName();
    const entry = typeName === 'map' && tokens.accept('<') ? this.#mapEntry() : undefined;
    const written = tokens.name();
    if (label === undefined && entry === undefined && place.oneofIndex === undefined && this.#file.syntax === '') {
      const remedy = 'add `syntax = "proto3";` as the first line, or begin each field with optional, required or repeated';
      throw tokens.error(`the field ${excerpt(written)} has no label, and the file is proto2`, remedy, first.line);
    }
    tokens.expect('=');
    // The extensions of a message set can have higher numbers than fields.
    const number = tokens.integer(1, place.extendee ? ENUM_NUMBERS[1] : MAX_FIELD);
    const options = new Options(tokens).acceptList();
    const isGroup = typeName === 'group' && tokens.peek().text === '{';
    const name = isGroup ? written.toLowerCase() : written;
    const field = create(FieldDescriptorProtoSchema, {
      name,
      jsonName: options.text('json_name') ?? protoCamelCase(name),
      number,
      label: LABELS[entry ? 'repeated' : (label ?? 'optional')],
      ...(label === 'optional' && this.#file.syntax === 'proto3' && { proto3Optional: true }),
      ...(isGroup ? { type: FieldType.GROUP, typeName: written } : typeOf(typeName)),
      ...options.as(FieldOptionsSchema),
      ...place,
    });
    Object.assign(field, options.defaultFor(field.type));
    this.#add(list, field, first, tokens.peek());
    if (entry) {
      entry.name = `${protoCamelCase(`_${name}`)}Entry`;
      Object.assign(field, { type: FieldType.MESSAGE, typeName: entry.name });
      scope.messages.items.push(entry);
      for (const part of [entry, ...entry.field]) this.#lines.set(part, first.line);
    }
    if (isGroup) this.#message(scope, written, first);
    else tokens.expect(';');
  }

  /** Reads `string, Order>`. */
  #mapEntry(): DescriptorProto {
    const tokens = this.#tokens;
    if (!SCALAR.test(tokens.peek().text) || /double|float|bytes/.test(tokens.peek().text))
      throw tokens.unexpected('string, bool or an integer type');
    const field = ['key', 'value'].map((name, i) => {
      const type = typeOf(tokens.dottedName());
      tokens.expect(i === 0 ? ',' : '>');
      return { name, jsonName: name, number: i + 1, label: Label.OPTIONAL, ...type };
    });
    return create(DescriptorProtoSchema, { field, options: { mapEntry: true } });
  }

  #enum(scope: Scope, first: Token): void {
    const tokens = this.#tokens;
    const type = create(EnumDescriptorProtoSchema, { name: tokens.name() });
    const path = [...this.#add(scope.enums, type, first, tokens.peek()), EnumDescriptorProtoSchema.field.value.number];
    const options = new Options(tokens);
    const reserved: { start: number; end: number }[] = [];
    this.#block((start) => {
      if (tokens.peek(1).text !== '=' && options.acceptStatement()) return;
      if (tokens.peek(1).text !== '=' && tokens.accept('reserved')) {
        for (const [start, end] of this.#ranges(...ENUM_NUMBERS)) reserved.push({ start, end });
        return;
      }
      const name = tokens.name();
      tokens.expect('=');
      const number = tokens.integer(...ENUM_NUMBERS);
      const value = create(EnumValueDescriptorProtoSchema, {
        name,
        number,
        ...new Options(tokens).acceptList().as(EnumValueOptionsSchema),
      });
      this.#add({ items: type.value, path }, value, start, tokens.peek());
      tokens.expect(';');
    });
    if (type.value.length === 0) throw tokens.error(`the enum ${excerpt(type.name)} has no values`, 'add a value', first.line);
    const { reservedRange } = create(EnumDescriptorProtoSchema, { reservedRange: reserved });
    Object.assign(type, { reservedRange }, options.as(EnumOptionsSchema));
    this.#checkUnique(type.value, 'name');
  }

  #service(first: Token): void {
    const tokens = this.#tokens;
    const service = create(ServiceDescriptorProtoSchema, { name: tokens.name() });
    const services = { items: this.#file.service, path: [inFile.service.number] };
    const path = [...this.#add(services, service, first, tokens.peek()), ServiceDescriptorProtoSchema.field.method.number];
    const options = new Options(tokens);
    this.#block((start) => {
      if (options.acceptStatement()) return;
      tokens.expect('rpc');
      const name = tokens.name();
      const [inputType, clientStreaming] = this.#argument();
      tokens.expect('returns');
      const [outputType, serverStreaming] = this.#argument();
      const end = tokens.peek();
      const own = new Options(tokens);
      if (end.text === '{') this.#block(() => own.acceptStatement() || tokens.expect('}'));
      else tokens.expect(';');
      const method = create(MethodDescriptorProtoSchema, {
        name,
        inputType,
        outputType,
        ...(clientStreaming && { clientStreaming }),
        ...(serverStreaming && { serverStreaming }),
        ...own.as(MethodOptionsSchema),
      });
      this.#add({ items: service.method, path }, method, start, end);
    });
    Object.assign(service, options.as(ServiceOptionsSchema));
    this.#checkUnique(service.method, 'name');
  }

  #argument(): readonly [type: string, isStream: boolean] {
    const tokens = this.#tokens;
    tokens.expect('(');
    const isStream = tokens.peek(1).text !== ')' && tokens.accept('stream');
    if (tokens.peek().text === ')') throw tokens.unexpected('a message type, such as google.protobuf.Empty,');
    const type = tokens.dottedName();
    tokens.expect(')');
    return [type, isStream];
  }

  /** Reads the rest of `reserved` or `extensions`. Returns the first and the last number of each range, and skips names. */
  #ranges(min: number, max: number): (readonly [number, number])[] {
    const tokens = this.#tokens;
    const ranges: [number, number][] = [];
    do {
      if (tokens.peek().kind === 'string') tokens.bytes();
      else if (tokens.peek().kind === 'name') tokens.name();
      else {
        const start = tokens.integer(min, ENUM_NUMBERS[1]);
        ranges.push([start, !tokens.accept('to') ? start : tokens.accept('max') ? max : tokens.integer(start, ENUM_NUMBERS[1])]);
      }
    } while (tokens.accept(','));
    new Options(tokens).acceptList();
    tokens.expect(';');
    return ranges;
  }

  /** Reads `{ … }`. @param statement gets its first token */
  #block(statement: (first: Token) => unknown): void {
    const tokens = this.#tokens;
    tokens.expect('{');
    while (!tokens.accept('}')) if (!tokens.accept(';')) statement(tokens.peek());
  }

  /** Adds an item with its line and its comments, and returns its path. @param end the `;` or `{` after it */
  #add<T extends { readonly name: string }>({ items, path }: List<T>, item: T, { line, leading }: Token, { trailing }: Token): number[] {
    this.#checkLength(item.name);
    const own = [...path, items.push(item) - 1];
    this.#lines.set(item, line);
    if (leading || trailing)
      this.#comments.push({ path: own, ...(leading && { leadingComments: leading }), ...(trailing && { trailingComments: trailing }) });
    return own;
  }

  #checkLength(fullName: string): void {
    const problem = lengthProblem(fullName);
    if (problem) throw this.#tokens.error(problem, 'choose a shorter name');
  }

  #checkUnique<Key extends 'name' | 'number'>(items: readonly Readonly<Record<Key, string | number>>[], key: Key): void {
    const seen = new Map<unknown, number | undefined>();
    for (const item of items) {
      const line = this.#lines.get(item);
      if (seen.has(item[key]))
        throw this.#tokens.error(`line ${seen.get(item[key])} also uses the ${key} ${item[key]}`, `choose another ${key}`, line);
      seen.set(item[key], line);
    }
  }
}

function typeOf(name: string): { type: FieldType } | { typeName: string } {
  return SCALAR.test(name) ? { type: FieldType[name.toUpperCase() as keyof typeof FieldType] } : { typeName: name };
}

/** In a descriptor, each `optional` field of proto3 has its own oneof. These come after the others. */
function addOneofsOfOptionalFields({ field: fields, oneofDecl }: DescriptorProto): void {
  const taken = new Set([...fields, ...oneofDecl].map(({ name }) => name));
  for (const field of fields.filter(({ proto3Optional }) => proto3Optional)) {
    let name = field.name.replace(/^_?/, '_');
    while (taken.has(name)) name = `X${name}`;
    taken.add(name);
    field.oneofIndex = oneofDecl.push(create(OneofDescriptorProtoSchema, { name })) - 1;
  }
}
