import { isFieldSet } from '@bufbuild/protobuf';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';
import {
  type DescriptorProto,
  type FieldDescriptorProto,
  FieldDescriptorProtoSchema,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { Problem } from '../../common/problem.ts';

/** Maximum length of a full name, in characters. */
const MAX_NAME = 1024;

/** Limits the full names of packages and messages, because each definition inside gets a copy. */
export function lengthProblem(fullName: string): string | undefined {
  return fullName.length > MAX_NAME ? `the name ${excerpt(fullName)} has more than ${MAX_NAME} characters` : undefined;
}

/** `shop.proto:12`. Descriptor sets have no lines. */
export function placeOf(origin: string, line: number | undefined): string {
  return line === undefined ? origin : `${origin}:${line}`;
}

export function refusal(origin: string, line: number | undefined, problem: string, remedy: string): ProtogateError {
  return new ProtogateError('CONFIG_INVALID', `${placeOf(origin, line)}: ${problem}`, { remedy });
}

/** The content of a schema file. */
export interface SchemaSource {
  /** Shown in errors: a path, or `set.binpb (shop/order.proto)`. */
  readonly origin: string;
  /** All type names are full names. Two sources can have files with the same name, so only `imports` tells which ones it imports. */
  readonly file: FileDescriptorProto;
  readonly imports: readonly SchemaSource[];
  /**
   * `listed`: the user named the file or its folder. `imported`: it is in a folder for imports only. `beside`: it is imported, and in the
   * folder of a listed file. `builtIn`: it is a part of protogate.
   */
  readonly role: 'listed' | 'beside' | 'imported' | 'builtIn';
  /** Full names of the messages that a program with the generated code of the file certainly contains. */
  readonly linked: ReadonlySet<string>;
  /** Whether it is the user's copy of a file of Proto.Actor. */
  readonly isCopy?: boolean;
  /** The lines of the definitions in `file`. */
  readonly lines?: ReadonlyMap<object, number>;
  /** Names that the generators of C# and Go read differently. */
  readonly doubts?: readonly Problem[];
}

/** Adds missing JSON names. protoc and buf write them, but descriptors from generated C# code do not contain them. */
export function addJsonNames(type: DescriptorProto): void {
  for (const field of type.field) field.jsonName ||= protoCamelCase(field.name);
  for (const inner of type.nestedType) addJsonNames(inner);
}

/** Returns the name of the oneof that contains the field. */
export function oneofOf(field: FieldDescriptorProto, type: DescriptorProto): string | undefined {
  // A missing index reads as 0, the index of the first oneof.
  return isFieldSet(field, FieldDescriptorProtoSchema.field.oneofIndex) ? type.oneofDecl[field.oneofIndex]?.name : undefined;
}

export function nameIn(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`;
}

/** The name without its package. */
export function shortNameOf(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}
