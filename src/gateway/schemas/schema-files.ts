import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { create, createFileRegistry } from '@bufbuild/protobuf';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import { type DescriptorProto, type FileDescriptorProto, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../common/errors.ts';
import { decodeDescriptorSet } from '../../member/wire/index.ts';
import { isProtoActorCopy, PROTOC_FILES, protocName } from './built-in-files.ts';
import { type ProtoFile, readRegularFile } from './proto-files.ts';
import { PROTOC_SOURCES, readProtoSources } from './proto-source.ts';
import { addJsonNames, lengthProblem, nameIn, refusal, type SchemaSource } from './schema-source.ts';

/** Schema files in a bucket instead of on disk. */
export interface SchemaBucket {
  readonly name: string;
  /** By key, such as `shop/order.proto`. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

/**
 * Reads `.proto` files, descriptor sets (`.binpb`) and folders of both. In the result, each file comes after its imports.
 *
 * @param imports folders for imports only. Their files are read only if another file imports them, and their services are not kinds
 * @throws ProtogateError CONFIG_INVALID with the file, and with the line if it is known; or with the folder or bucket that has no schema files
 */
export function readSchemaFiles(paths: readonly string[], bucket?: SchemaBucket, imports: readonly string[] = []): readonly SchemaSource[] {
  const folders = imports.map(importFolder);
  const files = [...paths.flatMap((path) => listPath(path, folders)), ...(bucket ? listBucket(bucket) : [])];
  const isSet = ({ path }: ProtoFile): boolean => path.endsWith('.binpb');
  const protos = files.filter((file) => !isSet(file));
  const sources = [...new Set([...readProtoSources(protos, folders), ...files.filter(isSet).flatMap(readDescriptorSet)])];
  for (const source of sources) for (const type of source.file.messageType) rejectPrototypeKeys(type, source);
  return sources;
}

/** In JavaScript, `__proto__` is the prototype of an object. A field can have this name, because its key in JSON is `Proto`. */
function rejectPrototypeKeys(type: DescriptorProto, source: SchemaSource): void {
  const field = type.field.find(({ jsonName }) => jsonName === '__proto__');
  const problem = `the JSON name of ${type.name}.${field?.name} is __proto__`;
  if (field) throw refusal(source.origin, source.lines?.get(field), problem, 'choose another json_name');
  for (const inner of type.nestedType) rejectPrototypeKeys(inner, source);
}

function importFolder(path: string): string {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory()) return resolve(path);
  throw new ProtogateError('CONFIG_INVALID', `${path} is not a folder`, { remedy: 'name the folder where the paths of imports begin' });
}

function listPath(path: string, importFolders: readonly string[]): readonly ProtoFile[] {
  const absolute = resolve(path);
  let isFolder: boolean;
  let files: readonly string[] = [];
  try {
    isFolder = statSync(path).isDirectory();
    if (isFolder) files = listFolder(absolute, importFolders);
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
 * Names with a leading dot are skipped: Kubernetes mounts files into such a folder and creates links to them. Folders with copies of files
 * or with the files of others are skipped too.
 *
 * @param importFolders absolute paths of more subfolders to skip
 */
export function listFolder(
  folder: string,
  importFolders: readonly string[] = [],
  maxFolders = Infinity,
  seen = new Set<string>(),
): string[] {
  const real = realpathSync(folder);
  if (seen.has(real)) return [];
  if (seen.add(real).size > maxFolders) throw new Error(`it has more than ${maxFolders} folders`);
  const names = readdirSync(folder).filter((name) => !/^(?:\.|(?:node_modules|bin|obj)$)/.test(name));
  return names.sort().flatMap((name) => {
    const path = join(folder, name);
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory())
      return importFolders.includes(path) || (name === 'vendor' && hasModules(path))
        ? []
        : listFolder(path, importFolders, maxFolders, seen);
    return isSchema(path) && !isBuiltIn(path) ? [path] : [];
  });
}

/** The deepest folder that contains all files. @param files absolute paths, at least one */
export function commonFolder(files: readonly string[]): string {
  let folder = dirname(files[0] as string);
  while (folder !== dirname(folder) && !files.every((file) => file.startsWith(folder + sep))) folder = dirname(folder);
  return folder;
}

/** A package of the user can also be called `vendor`. The folder of Go is beside go.mod, and has entries such as `github.com`. */
function hasModules(vendor: string): boolean {
  return existsSync(join(vendor, '../go.mod')) || readdirSync(vendor).some((name) => /\.(?:com|org|io|in|txt)$/.test(name));
}

const isSchema = (path: string): boolean => /\.(proto|binpb)$/.test(path);
const isBuiltIn = (path: string): boolean => PROTOC_FILES.has(protocName(path));

function readDescriptorSet({ path, content }: ProtoFile): readonly SchemaSource[] {
  try {
    const set = decodeDescriptorSet(content ?? readRegularFile(path));
    if (set.file.length === 0 || set.$unknown) throw new Error('it contains no files');
    for (const file of set.file) {
      checkLengths(file.package, file.messageType);
      for (const type of file.messageType) addJsonNames(type);
    }
    const own = importsFirst(set.file.filter(({ name }) => !PROTOC_FILES.has(name)));
    const { files } = createFileRegistry(create(FileDescriptorSetSchema, { file: [...PROTOC_FILES.values(), ...own] }));
    const sources = new Map<string, SchemaSource>(PROTOC_SOURCES);
    for (const desc of files) {
      const { proto: file } = desc;
      if (sources.has(file.name)) continue;
      const imports = file.dependency.map((name) => sources.get(name) as SchemaSource);
      const methods = desc.services.flatMap((service) => service.methods);
      const messages = [...nestedTypes(desc), ...methods.flatMap(({ input, output }) => [input, output])].filter(
        ({ kind }) => kind === 'message',
      );
      const linked = new Set([...messages.map(({ typeName }) => typeName), ...imports.flatMap((imported) => [...imported.linked])]);
      const isCopy = isProtoActorCopy(file, file.options ?? {});
      sources.set(file.name, { origin: `${path} (${file.name})`, role: 'listed', file, imports, linked, isCopy });
    }
    return [...sources.values()];
  } catch (thrown) {
    throw new ProtogateError(
      'CONFIG_INVALID',
      `${path} is not a descriptor set (protoc --include_imports --descriptor_set_out, buf build -o): ${toError(thrown).message}`,
      { cause: thrown },
    );
  }
}

function checkLengths(scope: string, types: readonly DescriptorProto[]): void {
  const problem = lengthProblem(scope);
  if (problem) throw new Error(problem);
  for (const type of types) checkLengths(nameIn(scope, type.name), type.nestedType);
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
