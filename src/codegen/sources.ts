import { isAbsolute, join, normalize, relative, resolve, sep } from 'node:path';
import type { FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { PROTOC_FILES } from '../gateway/schemas/built-in-files.ts';
import { commonFolder, readSchemaFiles } from '../gateway/schemas/schema-files.ts';
import { refusal, type SchemaSource } from '../gateway/schemas/schema-source.ts';

/** The input of the generators. Each file has its own name, and comes after its imports. The files of protoc are left out. */
export interface Sources {
  readonly files: readonly FileDescriptorProto[];
  /** Names of the requested files. The other files are their imports. */
  readonly listed: ReadonlySet<string>;
  /** Descriptions of the type names that can have two meanings. */
  readonly doubts: readonly string[];
}

/**
 * Reads schemas like the gateway, and gives each file the name from which the paths of its generated files are made. The name of a `.proto`
 * file is its path in the first folder of `includes` that contains it, or else in the listed folder, or else its file name. If two files
 * then have one name, all names begin at the common folder of the files.
 *
 * @throws ProtogateError CONFIG_INVALID with the file, and with the line if it is known
 */
export function readSources(paths: readonly string[], includes: readonly string[]): Sources {
  const sources = readSchemaFiles(paths, undefined, includes).filter(({ file }) => PROTOC_FILES.get(file.name) !== file);
  const onDisk = sources.filter(({ role, lines }) => role !== 'builtIn' && lines !== undefined);
  const nameFrom = (folder: string, { origin, file }: SchemaSource): void => {
    file.name = relative(folder, origin).split(sep).join('/');
  };
  for (const source of onDisk) {
    const folder = includes.find((each) => source.origin.startsWith(join(resolve(each), sep)));
    if (folder !== undefined) nameFrom(folder, source);
  }
  if (new Set(onDisk.map(({ file }) => file.name.toLowerCase())).size < onDisk.length) {
    const common = commonFolder(onDisk.map(({ origin }) => origin));
    for (const source of onDisk) nameFrom(common, source);
  }
  // In lower case, because some file systems ignore the case.
  const taken = new Set(PROTOC_FILES.keys());
  for (const { origin, file, imports } of sources) {
    if (isAbsolute(file.name) || normalize(file.name).startsWith(`..${sep}`))
      throw refusal(origin, undefined, `${file.name} would be written outside the output folder`, 'give the file a relative name');
    // Other characters have a meaning in the URL of a module, in a string or in a comment.
    const stem = file.name.replace(/\.proto$/, '').replace(/[^\p{L}\d ./@+-]/gu, '_');
    file.name = `${stem}.proto`;
    for (let n = 2; taken.has(file.name.toLowerCase()); n++) file.name = `${stem}_${n}.proto`;
    taken.add(file.name.toLowerCase());
    file.dependency = imports.map((imported) => imported.file.name);
  }
  return {
    files: sources.map(({ file }) => file),
    listed: new Set(sources.filter(({ role, isCopy }) => role === 'listed' && !isCopy).map(({ file }) => file.name)),
    doubts: sources.flatMap(({ doubts = [] }) => doubts.map(({ message }) => message)),
  };
}
