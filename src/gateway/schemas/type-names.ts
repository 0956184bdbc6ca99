import {
  type DescriptorProto,
  type FieldDescriptorProto,
  FieldDescriptorProto_Type as FieldType,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { nameIn } from './schema-source.ts';

/** Messages and enums by their full names. */
export type TypeNames = ReadonlyMap<string, FieldType.MESSAGE | FieldType.ENUM>;

/** Returns the types that the file defines, without map entries, which `.proto` files cannot refer to. */
export function typesIn(file: FileDescriptorProto): TypeNames {
  const types = new Map<string, FieldType.MESSAGE | FieldType.ENUM>();
  const add = (scope: string, { nestedType, enumType }: Pick<DescriptorProto, 'nestedType' | 'enumType'>): void => {
    for (const type of enumType) types.set(nameIn(scope, type.name), FieldType.ENUM);
    for (const type of nestedType.filter(({ options }) => !options?.mapEntry)) {
      types.set(nameIn(scope, type.name), FieldType.MESSAGE);
      add(nameIn(scope, type.name), type);
    }
  };
  add(file.package, { nestedType: file.messageType, enumType: file.enumType });
  return types;
}

/** A place where a file uses a type. */
export interface Reference {
  /** As written. */
  readonly name: string;
  /** The full name of the message or package in which the search begins. */
  readonly scope: string;
  /** The field or method. */
  readonly user: { readonly name: string };
  readonly place: 'field' | 'mapEntry' | 'extendee' | 'rpc';
  set(fullName: string, type?: FieldType): void;
}

export function referencesIn(file: FileDescriptorProto): readonly Reference[] {
  const found: Reference[] = [];
  const add = <Key extends string>(user: Reference['user'] & Record<Key, string>, key: Key, scope: string, place: Reference['place']) => {
    const set = (fullName: string, type?: FieldType): void => {
      Object.assign(user, { [key]: `.${fullName}` });
      if (type !== undefined && place === 'field' && 'type' in user && user.type !== FieldType.GROUP) user.type = type;
    };
    if (user[key] !== '') found.push({ name: user[key], scope, user, place, set });
  };
  const addField = (field: FieldDescriptorProto, scope: string): void => {
    add(field, 'extendee', scope, 'extendee');
    // The parser knows that a type is a message only for maps.
    add(field, 'typeName', scope, field.type === FieldType.MESSAGE ? 'mapEntry' : 'field');
  };
  const addMessage = (type: DescriptorProto, scope: string): void => {
    const fullName = nameIn(scope, type.name);
    for (const field of [...type.field, ...type.extension]) addField(field, fullName);
    for (const inner of type.nestedType) addMessage(inner, fullName);
  };
  for (const type of file.messageType) addMessage(type, file.package);
  for (const field of file.extension) addField(field, file.package);
  for (const method of file.service.flatMap((service) => service.method))
    for (const key of ['inputType', 'outputType'] as const) add(method, key, file.package, 'rpc');
  return found;
}

/** The full names that a name can mean. The innermost scope comes first, as in C++. */
export function candidatesFor(name: string, scope: string): readonly string[] {
  if (name.startsWith('.')) return [name.slice(1)];
  const parts = scope === '' ? [] : scope.split('.');
  return [...parts.map((_, i) => nameIn(parts.slice(0, parts.length - i).join('.'), name)), name];
}

/** The types of a file. */
export interface TypeFile {
  readonly file: FileDescriptorProto;
  readonly types: TypeNames;
}

export interface FoundType<File> {
  readonly fullName: string;
  readonly home: File;
}

/** The rule of protoc, and so of the Go generator: the innermost scope of the user that has the name, in any of the files. */
export function findAsProtoc<File extends TypeFile>({ name, scope }: Reference, files: readonly File[]): FoundType<File> | undefined {
  for (const fullName of candidatesFor(name, scope)) {
    const home = files.find(({ types }) => types.has(fullName));
    if (home) return { fullName, home };
  }
  return undefined;
}

/**
 * The rule of the C# grain generator for imported types (cluster.md §10.1): the first file that has the name in its own package, or in a
 * package around that one. So `Empty` is google.protobuf.Empty.
 */
export function findAsCsharp<File extends TypeFile>({ name }: Reference, files: readonly File[]): FoundType<File> | undefined {
  for (const home of files) {
    const fullName = candidatesFor(name, home.file.package).find((candidate) => home.types.has(candidate));
    if (fullName !== undefined) return { fullName, home };
  }
  return undefined;
}
