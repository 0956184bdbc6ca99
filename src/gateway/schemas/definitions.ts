import { create, type DescEnum, type DescMessage, type DescService } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  type ServiceDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import type { Problem } from '../../common/problem.ts';
import { WELL_KNOWN_FILES } from './built-in-files.ts';
import { nameIn, oneofOf, placeOf, refusal, type SchemaSource } from './schema-source.ts';
import { referencesIn } from './type-names.ts';

/** All definitions of the schemas, without duplicates. */
export interface Definitions {
  /**
   * One file per source, named by its `origin`, without the definitions that another source provides. The files have no imports, because
   * references are resolved by name. Each file comes after those whose types it uses.
   */
  readonly files: readonly FileDescriptorProto[];
  /** For each service and each message that is not nested: `SchemaSource.linked` of its file. */
  readonly linked: ReadonlyMap<string, ReadonlySet<string>>;
  /** See `SchemaSource.doubts`. */
  readonly doubts: readonly Problem[];
}

export type Definition = DescService | DescMessage | DescEnum;

/** The definition that is in use for a name, and the result file that has it. */
interface Owner {
  readonly source: SchemaSource;
  readonly definition: object;
  readonly signature: string;
  readonly file: FileDescriptorProto;
}

const MAX_DOUBTS = 20;
const SIGNATURES = { messageType: messageSignature, enumType: enumSignature, service: serviceSignature, extension: fieldSignature };
const LISTS = Object.keys(SIGNATURES) as (keyof typeof SIGNATURES)[];

/**
 * Merges the sources. Copies can repeat definitions: the first one is used. The files of Proto.Actor differ between languages and versions,
 * so they come last and can differ. Of the built-in files, only the types that other files use are added.
 *
 * @throws ProtogateError CONFIG_INVALID if two files define a name differently. The error contains both files.
 */
export function mergeDefinitions(all: readonly SchemaSource[]): Definitions {
  const rankOf = ({ role, isCopy }: SchemaSource): number => (role === 'builtIn' ? 2 : isCopy ? 1 : 0);
  const sources = all.filter(({ file }) => !WELL_KNOWN_FILES.includes(file)).sort((a, b) => rankOf(a) - rankOf(b));
  const owners = new Map<string, Owner>();
  const linked = new Map<string, ReadonlySet<string>>();
  const wanted: FileDescriptorProto[] = [];
  for (const source of sources) {
    const { origin, file } = source;
    const { package: scope, syntax, edition, options } = file;
    const newFile = (name: string) =>
      create(FileDescriptorProtoSchema, { name, package: scope, syntax, edition, ...(options && { options }) });
    const merged = source.role === 'builtIn' ? undefined : newFile(origin);
    if (merged) wanted.push(merged);
    const hasKinds = rankOf(source) === 0 && source.role !== 'imported';
    if (rankOf(source) === 0) link(source, linked);
    for (const list of LISTS.filter((each) => each !== 'service' || hasKinds))
      for (const definition of file[list]) {
        const name = nameIn(scope, definition.name);
        const signature = JSON.stringify(SIGNATURES[list](definition as never));
        const owner = owners.get(name);
        if (owner === undefined) {
          const home = merged ?? newFile(`${origin} (${name})`);
          home[list].push(definition as never);
          owners.set(name, { source, definition, signature, file: home });
        } else if (owner.signature !== signature) {
          const isUsed = () => sources.some((user) => rankOf(user) === 0 && user.imports.includes(source) && uses(user.file, name));
          if (rankOf(source) === 0 || (rankOf(owner.source) === 0 && !agree(owner.definition, definition) && isUsed()))
            throw conflict(name, owner, { source, definition });
        }
      }
  }
  return { files: usedFirst(wanted, owners), linked, doubts: sources.flatMap(({ doubts = [] }) => doubts).slice(0, MAX_DOUBTS) };
}

function link({ file, linked: messages }: SchemaSource, linked: Map<string, ReadonlySet<string>>): void {
  // The definitions of a file share one set: a file can have very many of them.
  const common = new Map<ReadonlySet<string>, ReadonlySet<string>>();
  for (const definition of [...file.service, ...file.messageType]) {
    const name = nameIn(file.package, definition.name);
    // Copies can have different imports. A peer certainly has only the imports that all copies have.
    const earlier = linked.get(name) ?? messages;
    const inAll = common.get(earlier) ?? new Set([...messages].filter((message) => earlier.has(message)));
    common.set(earlier, inAll);
    linked.set(name, inAll);
  }
}

function uses(file: FileDescriptorProto, fullName: string): boolean {
  return referencesIn(file).some(({ name }) => `${name}.`.startsWith(`.${fullName}.`));
}

/** Whether two definitions can be versions of one: their common numbers have the same names. */
function agree(one: object, other: object): boolean {
  const namesOf = ({ field, value }: Partial<Pick<DescriptorProto, 'field'> & Pick<EnumDescriptorProto, 'value'>>) =>
    new Map((field ?? value ?? []).map(({ number, name }) => [number, name.replaceAll('_', '').toLowerCase()]));
  const names = namesOf(other);
  return [...namesOf(one)].every(([number, name]) => (names.get(number) ?? name) === name);
}

function conflict(name: string, ...[first, second]: readonly [Owner, Pick<Owner, 'source' | 'definition'>]): Error {
  const other = placeOf(second.source.origin, second.source.lines?.get(second.definition));
  const remedy =
    'list only one of the two files in schemas, or make the definitions equal. Messages carry only this name, so two applications that need both must each have a gateway';
  return refusal(first.source.origin, first.source.lines?.get(first.definition), `${name} is defined differently in ${other}`, remedy);
}

/** Adds the files whose types these files use. Each file comes after them. */
function usedFirst(files: readonly FileDescriptorProto[], owners: ReadonlyMap<string, Owner>): readonly FileDescriptorProto[] {
  const seen = new Set<FileDescriptorProto>();
  const ordered: FileDescriptorProto[] = [];
  const visit = (file: FileDescriptorProto | undefined): void => {
    if (file === undefined || seen.has(file)) return;
    seen.add(file);
    for (let { name } of referencesIn(file)) {
      // `owners` has no nested types.
      while (name !== '' && !owners.has(name.slice(1))) name = name.slice(0, Math.max(0, name.lastIndexOf('.')));
      visit(owners.get(name.slice(1))?.file);
    }
    ordered.push(file);
  };
  files.forEach(visit);
  return ordered;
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
