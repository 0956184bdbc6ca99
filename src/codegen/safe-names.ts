import { clone } from '@bufbuild/protobuf';
import { protoCamelCase, safeObjectProperty } from '@bufbuild/protobuf/reflect';
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
} from '@bufbuild/protobuf/wkt';
import { nameIn } from '../gateway/schemas/schema-source.ts';
import { referencesIn } from '../gateway/schemas/type-names.ts';

// protoc-gen-es derives each identifier from a name in the descriptor, and escapes only some reserved words. So we change the descriptors.

/** Names that TypeScript or our own code do not allow for a type or a constant, and that protoc-gen-es does not escape. */
const RESERVED =
  /^(?:any|unknown|never|undefined|symbol|await|eval|arguments|as|keyof|infer|readonly|unique|intrinsic|require|exports|module|__proto__|__esModule|google_protobuf_\w+|[a-z]\w*Methods)$/;

/**
 * Renames the fields and oneofs whose properties would be invalid, inherited or equal: `_1`, `has_own_property`, or `a_b` beside `aB`.
 * The new name stays at run time, because protobuf-es derives the property from it. The bytes and the JSON name do not change.
 */
export function renameFields(file: FileDescriptorProto): void {
  for (const type of file.messageType.flatMap(withNested)) {
    const members = [...type.field, ...type.oneofDecl.filter((_, i) => type.field.some((field) => isIn(field, i)))];
    const written = new Set(members.map(({ name }) => protoCamelCase(name)));
    const taken = new Set<string>();
    for (const member of members) {
      const property = protoCamelCase(member.name);
      const isValid = /^\D/.test(property);
      if (!isValid || taken.has(property) || safeObjectProperty(property) in Object.prototype) {
        const stem = isValid ? member.name : `field${member.name}`;
        member.name = stem;
        for (let n = 2; written.has(protoCamelCase(member.name)); n++) member.name = `${stem}_${n}`;
        written.add(protoCamelCase(member.name));
      }
      taken.add(property);
    }
  }
}

/** An `optional` field has a oneof without a property. */
function isIn(field: DescriptorProto['field'][number], oneofIndex: number): boolean {
  return Object.hasOwn(field, 'oneofIndex') && field.oneofIndex === oneofIndex && !field.proto3Optional;
}

/**
 * Returns copies in which other names that would not compile end in `$`, or in `$2` for the second of the methods `Get` and `get`.
 * Undefined if there are no such names. These names must not stay at run time: see `withoutMarks`.
 */
export function markNames(originals: readonly FileDescriptorProto[]): readonly FileDescriptorProto[] | undefined {
  const files = originals.map((file) => clone(FileDescriptorProtoSchema, file));
  const types = new Set<string>();
  let marks = 0;
  const mark = (definition: { name: string }, suffix = '$'): void => {
    definition.name += suffix;
    marks++;
  };
  for (const file of files) {
    for (const definition of [...file.messageType, ...file.enumType, ...file.service, ...file.extension]) {
      if (!RESERVED.test(definition.name)) continue;
      types.add(`.${nameIn(file.package, definition.name)}`);
      mark(definition);
    }
    for (const { method } of file.service)
      for (const rpc of repeated(method, (name) => name.charAt(0).toLowerCase() + name.slice(1))) mark(rpc, '$2');
    for (const type of [...file.enumType, ...file.messageType.flatMap(withNested).flatMap(({ enumType }) => enumType)]) {
      const propertyOf = propertiesOf(type);
      for (const value of type.value) if (propertyOf(value.name) === '__proto__') mark(value);
      for (const [i, value] of repeated(type.value, propertyOf).entries()) mark(value, `$${i + 2}`);
    }
  }
  for (const { name, set } of types.size === 0 ? [] : files.flatMap(referencesIn)) {
    const outer = [...types].find((type) => `${name}.`.startsWith(`${type}.`));
    if (outer) set(`${outer.slice(1)}$${name.slice(outer.length)}`);
  }
  return marks === 0 ? undefined : files;
}

/** The name as in the schema. */
export function withoutMarks(name: string): string {
  return name.replace(/\$\d*/g, '');
}

/** protoc-gen-es removes the name of the enum from its values if all begin with it, in any case. */
function propertiesOf({ name, value }: EnumDescriptorProto): (name: string) => string {
  const prefix = `${name.replace(/(?!^)[A-Z]/g, '_$&').toLowerCase()}_`;
  const isShared = value.every((each) => each.name.toLowerCase().startsWith(prefix) && /^\D/.test(each.name.slice(prefix.length)));
  return (each) => (isShared ? each.slice(prefix.length) : each);
}

/** The items with the key of an earlier item. */
function repeated<T extends { readonly name: string }>(items: readonly T[], keyOf: (name: string) => string): readonly T[] {
  const seen = new Set<string>();
  return items.filter(({ name }) => seen.size === seen.add(keyOf(name)).size);
}

function withNested(type: DescriptorProto): DescriptorProto[] {
  return [type, ...type.nestedType.flatMap(withNested)];
}
