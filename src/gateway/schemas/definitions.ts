import { create, type DescEnum, type DescMessage, type DescService } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  type ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { ProtogateError } from '../../common/errors.ts';
import { BUILT_IN_FILES, nameIn, oneofOf, type SchemaSource } from './schema-source.ts';

/** All definitions of the schemas, without duplicates. */
export interface Definitions {
  /**
   * One file per source, named by its `origin`, without the definitions of earlier sources. The files have no imports, because references are
   * resolved by name.
   */
  readonly files: readonly FileDescriptorProto[];
  /** For each service: `SchemaSource.linked` of the file that defines the service. */
  readonly linked: ReadonlyMap<string, ReadonlySet<string>>;
}

export type Definition = DescService | DescMessage | DescEnum;

/** All built-in messages except those of descriptor.proto. That file grows with each protobuf release, so a peer can have an older copy. */
const STABLE_BUILT_INS: ReadonlySet<string> = new Set(
  BUILT_IN_FILES.filter(({ name }) => !name.endsWith('/descriptor.proto')).flatMap((file) =>
    file.messageType.map(({ name }) => nameIn(file.package, name)),
  ),
);

/**
 * Merges the sources. Vendored copies can repeat definitions: the first one is used.
 *
 * @throws ProtogateError CONFIG_INVALID if two files define a name differently. The error contains both files.
 */
export function mergeDefinitions(sources: readonly SchemaSource[]): Definitions {
  const definedIn = new Map<string, { origin: string; signature: string }>();
  const linked = new Map<string, ReadonlySet<string>>();
  const merge = ({ origin, file, linked: messages }: SchemaSource): FileDescriptorProto => {
    const isNew =
      <T extends { readonly name: string }>(signatureOf: (definition: T) => unknown) =>
      (definition: T): boolean => {
        const name = nameIn(file.package, definition.name);
        const signature = JSON.stringify(signatureOf(definition));
        const earlier = definedIn.get(name);
        if (earlier && earlier.signature !== signature) {
          throw new ProtogateError('CONFIG_INVALID', `${name} is defined differently in ${earlier.origin} and ${origin}`);
        }
        if (!earlier) definedIn.set(name, { origin, signature });
        return !earlier;
      };
    const isStable = (type: string): boolean => !type.startsWith('google.protobuf.') || STABLE_BUILT_INS.has(type);
    // The services of a file share one set: a file can have very many of them.
    const common = new Map<ReadonlySet<string>, ReadonlySet<string>>();
    for (const service of file.service) {
      const name = nameIn(file.package, service.name);
      // Copies can have different imports. A peer certainly has only the imports that all copies have.
      const earlier = linked.get(name) ?? messages;
      const inAll = common.get(earlier) ?? new Set([...messages].filter((message) => earlier.has(message) && isStable(message)));
      common.set(earlier, inAll);
      linked.set(name, inAll);
    }
    return create(FileDescriptorProtoSchema, {
      name: origin,
      package: file.package,
      syntax: file.syntax,
      edition: file.edition,
      ...(file.options ? { options: file.options } : {}),
      messageType: file.messageType.filter(isNew(messageSignature)),
      enumType: file.enumType.filter(isNew(enumSignature)),
      service: file.service.filter(isNew(serviceSignature)),
      extension: file.extension.filter(isNew(fieldSignature)),
    });
  };
  return { files: sources.filter(({ file }) => file.package !== 'google.protobuf').map(merge), linked };
}

/** Whether two definitions have the same form on the wire and in JSON. */
export function isSameDefinition(one: Definition, other: Definition): boolean {
  return JSON.stringify(signatureOf(one)) === JSON.stringify(signatureOf(other));
}

function signatureOf(type: Definition): unknown {
  if (type.kind === 'service') return [type.kind, serviceSignature(type.proto)];
  return [type.kind, type.kind === 'message' ? messageSignature(type.proto) : enumSignature(type.proto)];
}

// Two definitions with equal signatures have the same form on the wire and in JSON.
const byNumber = (a: { number: number }, b: { number: number }): number => a.number - b.number;
const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1);

function messageSignature(type: DescriptorProto): unknown {
  return [
    [...type.field].sort(byNumber).map((field) => [...fieldSignature(field), field.proto3Optional || oneofOf(field, type)]),
    [...type.nestedType].sort(byName).map((inner) => [inner.name, messageSignature(inner)]),
    [...type.enumType].sort(byName).map((inner) => [inner.name, enumSignature(inner)]),
  ];
}

function fieldSignature(field: FieldDescriptorProto): unknown[] {
  return [field.name, field.number, field.typeName || field.type, field.label, field.jsonName, field.extendee];
}

function enumSignature(type: EnumDescriptorProto): unknown {
  return type.value.map(({ name, number }) => [name, number]);
}

function serviceSignature({ method }: ServiceDescriptorProto): unknown {
  return method.map((rpc) => [rpc.name, rpc.inputType, rpc.outputType, rpc.clientStreaming, rpc.serverStreaming]);
}
