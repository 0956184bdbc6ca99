import { readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { FieldDescriptorProto_Type as FieldType, type FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { ProtogateError, toError } from '../../common/errors.ts';
import { parseProto, splitLine } from './proto-descriptor.ts';
import { BUILT_IN_FILES, type SchemaSource } from './schema-source.ts';
import { resolveTypeNames, type TypeNames, typesIn } from './type-names.ts';

/** A `.proto` file to read, by its absolute path. */
export interface ProtoFile {
  readonly path: string;
  /** The configured folder that contains the file. Imports are searched there first. */
  readonly importRoot: string;
  /** The content of a file in a bucket. If missing, the file is read from disk. */
  readonly content?: Uint8Array;
}

/**
 * Reads `.proto` files and all their imports. In the result, each file comes after its imports. Files in a bucket must be the last ones. They
 * can import other files in the bucket, and files that were read before. Otherwise a client that can write to the bucket could read the disk.
 * Other files can import `files`, and what is inside of their import roots and `includes`.
 *
 * @param includes more folders to search for imports, from the option `--include`; undefined without this option
 * @throws ProtogateError CONFIG_INVALID with the file, and with the line if it is known
 */
export function readProtoSources(files: readonly ProtoFile[], includes?: readonly string[]): readonly SchemaSource[] {
  const folders = new Set([...files.map(({ importRoot }) => importRoot), ...(includes ?? [])]);
  const onDisk = files.filter(({ content }) => content === undefined);
  const allowed = [...new Set([...onDisk.map(({ importRoot }) => importRoot), ...(includes ?? [])])].map((folder) => realpathSync(folder));
  const inMemory = new Map(files.map(({ path, content }) => [path, content]));
  const textOf = (path: string): string => new TextDecoder().decode(inMemory.get(path) ?? readRegularFile(path));
  const read = new Map<string, LinkedFile>();
  const isInBucket = (path: string): boolean => inMemory.get(path) !== undefined;
  const canImport = (importer: string, path: string): boolean =>
    inMemory.has(path) || (isInBucket(importer) ? read.has(path) : isInside(allowed, path));
  /** By import name. Otherwise each import could search a thousand folders. */
  const foundIn = new Map<string, string>();
  const findFolder = (name: string, { path, importRoot }: ProtoFile): string | undefined => {
    const contains = (folder: string | undefined): boolean => folder !== undefined && canImport(path, join(folder, name));
    const known = [importRoot, foundIn.get(name)].find(contains);
    if (known !== undefined) return known;
    const found = [...folders].find(contains);
    if (found !== undefined) foundIn.set(name, found);
    return found ?? [dirname(path)].find(contains);
  };
  const readFile = (file: ProtoFile, importers: readonly string[]): LinkedFile => {
    const { path, importRoot } = file;
    const done = read.get(path);
    if (done) return done;
    if (importers.includes(path)) throw invalid(`${path} imports itself through ${importers.join(', ')}`);
    const proto = withLocation(path, () => {
      try {
        return rejectEmpty(parseProto(textOf(path)));
      } catch (error) {
        // The error quotes the file. A link can lead to a file that the readers of the log may not see.
        if (isInBucket(path) || isInside(allowed, path)) throw error;
        throw new Error(
          'a link leads from here out of the configured folders, to a file with an error: use the path of that file to see the error',
        );
      }
    });
    const imports = proto.dependency.map((name) => {
      const builtIn = BUILT_INS.get(name);
      if (builtIn) return builtIn;
      const folder = findFolder(name, file);
      if (folder === undefined) {
        const advice = isInBucket(path)
          ? 'put it into the bucket, or add it to schemas'
          : `add its folder ${includes ? 'with --include' : 'to schemas'}`;
        throw invalid(`${path}: import "${name}" not found: ${advice}`);
      }
      return readFile({ path: join(folder, name), importRoot: folder }, [...importers, path]);
    });
    proto.name = relative(importRoot, path).split(sep).join('/');
    proto.dependency = imports.map((imported) => imported.source.file.name);
    const linked = link(path, proto, imports);
    withLocation(path, () => resolveTypeNames(proto, linked.visible));
    read.set(path, linked);
    // Other files may import files from the same folder.
    folders.add(dirname(path));
    return linked;
  };
  for (const file of files) readFile(file, []);
  return [...read.values()].map(({ source }) => source);
}

/** Refuses named pipes: reading one blocks the process until another program writes to it. */
export function readRegularFile(path: string): Uint8Array {
  if (statSync(path).isFile()) return readFileSync(path);
  throw new Error('is not a regular file');
}

/** An interrupted copy can leave a file without definitions. */
function rejectEmpty(file: FileDescriptorProto): FileDescriptorProto {
  const { dependency, messageType, enumType, service, extension } = file;
  if ([dependency, messageType, enumType, service, extension].some(({ length }) => length > 0)) return file;
  throw new Error('the file defines nothing: copy it again, or delete it');
}

/** Whether a file exists in one of the folders. A symbolic link is where it leads to. */
function isInside(folders: readonly string[], path: string): boolean {
  try {
    const real = realpathSync(path);
    return folders.some((folder) => real.startsWith(join(folder, sep)));
  } catch {
    return false;
  }
}

interface LinkedFile {
  readonly source: SchemaSource;
  /** Types that the file can use. */
  readonly visible: TypeNames;
  /** Types that a file can use if it imports this file. */
  readonly exported: TypeNames;
}

function link(origin: string, file: FileDescriptorProto, imports: readonly LinkedFile[]): LinkedFile {
  const own = typesIn(file);
  const publicImports = file.publicDependency.map((i) => imports[i] as LinkedFile);
  const messages = [...own].filter(([, type]) => type === FieldType.MESSAGE).map(([name]) => name);
  return {
    source: { origin, file, linked: new Set([...messages, ...imports.flatMap(({ source }) => [...source.linked])]) },
    visible: new Map([...own, ...imports.flatMap(({ exported }) => [...exported])]),
    exported: new Map([...own, ...publicImports.flatMap(({ exported }) => [...exported])]),
  };
}

const BUILT_INS = new Map<string, LinkedFile>();
for (const file of BUILT_IN_FILES) {
  const imports = file.dependency.map((name) => BUILT_INS.get(name) as LinkedFile);
  BUILT_INS.set(file.name, link(file.name, file, imports));
}

/** Calls `read`. Adds the path of the file, and the line if it is known, to its errors. */
function withLocation<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    const { text: problem, line } = splitLine(toError(cause));
    throw new ProtogateError('CONFIG_INVALID', `${path}${line ? `:${line}` : ''}: ${problem}`, { cause });
  }
}

function invalid(problem: string): ProtogateError {
  return new ProtogateError('CONFIG_INVALID', problem);
}
