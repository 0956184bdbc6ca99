import { readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { create, createFileRegistry, type DescFile } from '@bufbuild/protobuf';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import { type DescriptorProto, type FileDescriptorProto, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../common/errors.ts';
import { decodeDescriptorSet } from '../../member/wire/index.ts';
import { type ProtoFile, readProtoSources, readRegularFile } from './proto-source.ts';
import { addJsonNames, BUILT_IN_FILES, checkLength, nameIn, PROTOTYPE, prototypeProblem, type SchemaSource } from './schema-source.ts';

/** Schema files in a bucket instead of on disk. */
export interface SchemaBucket {
  readonly name: string;
  /** By key, such as `shop/order.proto`. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/**
 * Reads `.proto` files, descriptor sets (`.binpb`) and folders of both. In the result, each file comes after its imports.
 *
 * @throws ProtogateError CONFIG_INVALID with the file, and with the line if it is known; or with the folder or bucket that has no schema files
 */
export function readSchemaFiles(paths: readonly string[], bucket?: SchemaBucket): readonly SchemaSource[] {
  const files = [...paths.flatMap(listPath), ...(bucket ? listBucket(bucket) : [])];
  const isSet = ({ path }: ProtoFile): boolean => path.endsWith('.binpb');
  const sources = [...readProtoSources(files.filter((file) => !isSet(file))), ...files.filter(isSet).flatMap(readDescriptorSet)];
  for (const { origin, file } of sources) for (const type of file.messageType) rejectPrototypeFields(type, file.package, origin);
  return sources;
}

function rejectPrototypeFields(type: DescriptorProto, scope: string, origin: string): void {
  const fullName = nameIn(scope, type.name);
  const field = type.field.find(({ name, jsonName }) => name === PROTOTYPE || jsonName === PROTOTYPE);
  if (field) throw new ProtogateError('CONFIG_INVALID', `${origin}: ${prototypeProblem(nameIn(fullName, field.name))}`);
  for (const inner of type.nestedType) rejectPrototypeFields(inner, fullName, origin);
}

function listPath(path: string): readonly ProtoFile[] {
  const absolute = resolve(path);
  let isFolder: boolean;
  let files: readonly string[] = [];
  try {
    isFolder = statSync(path).isDirectory();
    if (isFolder) files = listFolder(absolute);
  } catch (cause) {
    throw new ProtogateError('CONFIG_INVALID', `cannot read ${path}: ${toError(cause).message}`, { cause });
  }
  if (isFolder) return requireFiles(path, files).map((file) => ({ path: file, importRoot: absolute }));
  if (isSchema(path)) return [{ path: absolute, importRoot: dirname(absolute) }];
  throw new ProtogateError('CONFIG_INVALID', `${path} is not a folder, a .proto file or a .binpb file`);
}

function listBucket({ name, files }: SchemaBucket): readonly ProtoFile[] {
  const importRoot = `bucket ${name}`;
  const isUserSchema = ([key]: readonly [string, unknown]): boolean => isSchema(key) && !isBuiltIn(key);
  return requireFiles(importRoot, [...files].filter(isUserSchema)).map(([key, content]) => ({
    path: join(importRoot, key),
    importRoot,
    content,
  }));
}

/** Rejects empty folders and buckets: they are probably not mounted or not filled yet. */
function requireFiles<T>(location: string, files: readonly T[]): readonly T[] {
  if (files.length > 0) return files;
  throw new ProtogateError('CONFIG_INVALID', `${location} has no .proto or .binpb files`);
}

/**
 * Lists all `.proto` and `.binpb` files of a folder recursively. Symbolic links are followed, and each folder is read once.
 *
 * `node_modules` and names with a leading dot are skipped. Kubernetes mounts files into a folder with a leading dot and creates links to them.
 */
export function listFolder(folder: string, seen = new Set<string>()): string[] {
  const real = realpathSync(folder);
  if (seen.has(real)) return [];
  seen.add(real);
  const names = readdirSync(folder).filter((name) => name !== 'node_modules' && !name.startsWith('.'));
  return names.sort().flatMap((name) => {
    const path = join(folder, name);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) return listFolder(path, seen);
    return isSchema(path) && !BUILT_IN_FILES.some((file) => path.endsWith(`/${file.name}`)) ? [path] : [];
  });
}

const isSchema = (path: string): boolean => /\.(proto|binpb)$/.test(path);
const isBuiltIn = (name: string): boolean => BUILT_IN_FILES.some((file) => file.name === name);

function readDescriptorSet({ path, content }: ProtoFile): readonly SchemaSource[] {
  try {
    const set = decodeDescriptorSet(content ?? readRegularFile(path));
    if (set.file.length === 0 || set.$unknown) throw new Error('it contains no files');
    for (const file of set.file) {
      checkLength(file.package);
      for (const type of file.messageType) checkLengths(type, file.package);
      for (const type of file.messageType) addJsonNames(type);
    }
    const file = [...BUILT_IN_FILES, ...importsFirst(set.file.filter(({ name }) => !isBuiltIn(name)))];
    const { files } = createFileRegistry(create(FileDescriptorSetSchema, { file }));
    const linked = new Map<DescFile, ReadonlySet<string>>();
    return [...files].map((desc) => {
      const imported = desc.dependencies.map((dependency) => linked.get(dependency) as ReadonlySet<string>);
      const messages = [...nestedTypes(desc)].filter(({ kind }) => kind === 'message').map(({ typeName }) => typeName);
      const names = new Set([...messages, ...imported.flatMap((importedNames) => [...importedNames])]);
      linked.set(desc, names);
      return { origin: `${path} (${desc.proto.name})`, file: desc.proto, linked: names };
    });
  } catch (thrown) {
    throw new ProtogateError(
      'CONFIG_INVALID',
      `${path} is not a descriptor set (protoc --include_imports --descriptor_set_out, buf build -o): ${toError(thrown).message}`,
      { cause: thrown },
    );
  }
}

function checkLengths(type: DescriptorProto, scope: string): void {
  const fullName = nameIn(scope, type.name);
  checkLength(fullName);
  for (const inner of type.nestedType) checkLengths(inner, fullName);
}

/** Sorts files so that each file comes after its imports. protoc and buf write this order, but other tools may not. */
function importsFirst(files: readonly FileDescriptorProto[]): readonly FileDescriptorProto[] {
  const byName = new Map(files.map((file) => [file.name, file]));
  const seen = new Set<FileDescriptorProto>();
  const ordered: FileDescriptorProto[] = [];
  const visit = (file: FileDescriptorProto): void => {
    if (seen.has(file)) return;
    seen.add(file);
    for (const name of file.dependency) if (byName.has(name)) visit(byName.get(name) as FileDescriptorProto);
    ordered.push(file);
  };
  for (const file of files) visit(file);
  return ordered;
}
