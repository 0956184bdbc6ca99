import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, posix, sep } from 'node:path';
import { ProtogateError, toError } from '../../common/errors.ts';
import { OWN_FOLDER, PROTOC_FILES, protoActorFiles } from './built-in-files.ts';
import { type Import, type ParsedProto, parseProto } from './proto-parser.ts';
import { refusal } from './schema-source.ts';
import { findAsCsharp, findAsProtoc, type Reference, referencesIn, type TypeFile, typesIn } from './type-names.ts';

/** A file to read, by its absolute path. */
export interface ProtoFile {
  readonly path: string;
  /** The configured folder that contains the file. */
  readonly importRoot: string;
  /** The content of a file in a bucket. If missing, the file is read from disk. */
  readonly content?: Uint8Array;
}

export interface ParsedFile extends ProtoFile, ParsedProto, TypeFile {
  readonly references: readonly Reference[];
  /** The references to types of other files. */
  readonly needs: readonly Reference[];
}

/** Files that an import can mean. Without `isGuess`, they have exactly the path of the import, and the nearest one comes first. */
interface Candidates {
  readonly files: readonly ProtoFile[];
  readonly isGuess?: boolean;
}

/**
 * Parses each `.proto` file once, and finds the files that it imports. A file can import the listed files, and what is inside of their import
 * roots and of the import folders. But a file in a bucket cannot import other files from an import root than those that were read before.
 * Otherwise a client that can write to the bucket could read the disk.
 */
export class ProtoFiles {
  readonly #listed: ReadonlyMap<string, ProtoFile>;
  readonly #roots: readonly string[];
  readonly #importFolders: readonly string[];
  /** Real paths. */
  readonly #allowed: { readonly imports: readonly string[]; readonly all: readonly string[] };
  /** The listed files by their file names in lower case. */
  readonly #byName = new Map<string, ProtoFile[]>();
  readonly #parsed = new Map<string, ParsedFile>();
  readonly #candidates = new Map<string, readonly Candidates[]>();

  constructor(listed: readonly ProtoFile[], importFolders: readonly string[]) {
    this.#listed = new Map(listed.toReversed().map((file) => [file.path, file]));
    this.#roots = [...new Set(listed.filter(({ content }) => content === undefined).map(({ importRoot }) => importRoot))];
    this.#importFolders = importFolders;
    const real = (folders: readonly string[]) => folders.map((folder) => realpathSync(folder));
    this.#allowed = { imports: real(importFolders), all: real([...this.#roots, ...importFolders]) };
    for (const file of listed) {
      const name = basename(file.path).toLowerCase();
      if (this.#byName.get(name)?.push(file) === undefined) this.#byName.set(name, [file]);
    }
  }

  isListed(path: string): boolean {
    return this.#listed.has(path);
  }

  isForImportsOnly(path: string): boolean {
    return path.includes(`${sep}vendor${sep}`) || isInside(this.#allowed.imports, path);
  }

  /** @throws ProtogateError CONFIG_INVALID */
  parse(location: ProtoFile): ParsedFile {
    const { path } = location;
    let parsed = this.#parsed.get(path);
    if (parsed !== undefined) return parsed;
    const listed = this.#listed.get(path) ?? location;
    const proto = this.#read(listed);
    const own = { file: proto.file, types: typesIn(proto.file) };
    const references = referencesIn(proto.file);
    const needs = references.filter((reference) => reference.place !== 'mapEntry' && !findAsProtoc(reference, [own]));
    parsed = { ...listed, ...proto, ...own, references, needs };
    this.#parsed.set(path, parsed);
    return parsed;
  }

  /** The built-in files of Proto.Actor that an import can mean. */
  builtInFor(name: string): readonly ParsedFile[] {
    const paths = protoActorFiles(name).filter((path) => existsSync(path));
    // The user can also list these files, so they need their own names.
    return paths.map((path) => this.parse({ path: builtInPath(path), importRoot: BUILT_IN_ROOT, content: readFileSync(path) }));
  }

  /**
   * Finds the file of the user that an import means. The folders of the compiler are in a project file or a script, so they are unknown.
   * The order keeps two applications apart: the folder of the importer and those around it, the import folders, the rest of its import root,
   * and then the other roots.
   *
   * @throws ProtogateError CONFIG_INVALID
   */
  find(importer: ParsedFile, imported: Import): ParsedFile | undefined {
    // The files of a folder often have the same imports.
    const key = JSON.stringify([importer.importRoot, dirname(importer.path), imported.name]);
    const groups = this.#candidates.get(key) ?? this.#candidatesFor(importer, imported.name);
    this.#candidates.set(key, groups);
    for (const { files, isGuess } of groups) {
      const parsed = files.filter(({ path }) => path !== importer.path).map((file) => this.parse(file));
      if (parsed.length === 0) continue;
      const found = isGuess ? guess(importer, imported, parsed) : parsed.sort((a, b) => benefit(importer, b) - benefit(importer, a))[0];
      if (found) return found;
    }
    return undefined;
  }

  #candidatesFor(importer: ProtoFile, name: string): readonly Candidates[] {
    const { importRoot } = importer;
    const at = (folder: string, root = folder): ProtoFile => ({ path: join(folder, name), importRoot: root });
    const canImport = (file: ProtoFile): boolean => this.#canImport(importer, file.path);
    const each = (folders: readonly string[]) => folders.map((folder) => ({ files: [at(folder)] }));
    const around: ProtoFile[] = [];
    for (let folder = dirname(importer.path); ; folder = dirname(folder)) {
      around.push(at(folder, importRoot), at(join(folder, 'vendor')));
      if (folder.length <= importRoot.length) break;
    }
    const sameName = this.#byName.get(posix.basename(name).toLowerCase()) ?? [];
    const groups: readonly Candidates[] = [
      { files: around },
      ...each(this.#importFolders),
      { files: sameName.filter((file) => file.importRoot === importRoot), isGuess: true },
      ...each(this.#roots),
      { files: sameName.filter((file) => file.importRoot !== importRoot), isGuess: true },
    ];
    return groups.map((group) => ({ ...group, files: group.files.filter(canImport) })).filter(({ files }) => files.length > 0);
  }

  /** A listed file that has the type. Only errors use it. */
  findHomeOf(reference: Reference): { readonly fullName: string; readonly name: string } | undefined {
    const files = [
      ...Array.from(this.#parsed.values(), ({ file, types, path }) => ({ file, types, name: basename(path) })),
      ...Array.from(PROTOC_FILES, ([name, file]) => ({ file, types: typesIn(file), name })),
      ...this.builtInFor('actor.proto').map(({ file, types }) => ({ file, types, name: 'Proto.Actor/Protos.proto' })),
    ];
    const found = findAsProtoc(reference, files) ?? findAsCsharp(reference, files);
    return found && { fullName: found.fullName, name: found.home.name };
  }

  #canImport(importer: ProtoFile, path: string): boolean {
    const listed = this.#listed.get(path);
    const isInBucket = importer.content !== undefined;
    if (listed !== undefined) return isInBucket || listed.content === undefined;
    if (!isInBucket) return isInside(this.#allowed.all, path);
    return this.#parsed.has(path) || (path.endsWith('.proto') && isInside(this.#allowed.imports, path));
  }

  #read({ path, content }: ProtoFile): ParsedProto {
    try {
      const bytes = content ?? readRegularFile(path);
      // Editors on Windows can write UTF-16, and the C# generator reads it.
      return parseProto(path, new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf-8').decode(bytes));
    } catch (error) {
      if (!(error instanceof ProtogateError)) throw refusal(path, undefined, toError(error).message, 'replace or delete it');
      // The error quotes the file. A link can lead to a file that the readers of the log may not see.
      if (content !== undefined || isInside(this.#allowed.all, path)) throw error;
      const problem = 'a link leads from here out of the configured folders, to a file with an error';
      throw refusal(path, undefined, problem, 'use the path of that file to see the error');
    }
  }
}

/** The import root of the built-in files of Proto.Actor. */
export const BUILT_IN_ROOT = 'built-in';

function builtInPath(path: string): string {
  return join(BUILT_IN_ROOT, 'protoactor', path.slice(OWN_FOLDER.length).replace(/^.(?:common|imports)/, ''));
}

/** Selects among files with the right file name in other folders. Only a file with a type that the importer needs can be meant. */
function guess(importer: ParsedFile, { name, line }: Import, files: readonly ParsedFile[]): ParsedFile | undefined {
  const folders = importer.path.split(sep);
  const ranked = files
    .map((file) => {
      const hasName = file.path.toLowerCase().endsWith(join(sep, name).toLowerCase());
      const commonFolders = file.path.split(sep).findIndex((part, i) => part !== folders[i]);
      return { file, rank: [Number(hasName), commonFolders, benefit(importer, file)] as const };
    })
    .filter(({ file, rank }) => rank[2] > 0 || (rank[0] > 0 && file.imports.some(({ isPublic }) => isPublic)))
    .sort(({ rank: a }, { rank: b }) => b[0] - a[0] || b[1] - a[1] || b[2] - a[2]);
  const [best] = ranked;
  const rival = ranked.find(({ file, rank }) => String(rank) === String(best?.rank) && file.file.package !== best?.file.file.package);
  if (rival === undefined) return best?.file;
  const problem = `import "${name}" can mean ${best?.file.path} or ${rival.file.path}`;
  throw refusal(importer.path, line, problem, 'write more of its path, or add the right folder to schemaImports (gen and init: --include)');
}

/** How much a file helps an importer. A name that protoc would find counts twice. */
function benefit({ needs }: ParsedFile, file: ParsedFile): number {
  return needs.reduce((sum, reference) => sum + (findAsProtoc(reference, [file]) ? 2 : findAsCsharp(reference, [file]) ? 1 : 0), 0);
}

/** Refuses named pipes: reading one blocks the process until another program writes to it. */
export function readRegularFile(path: string): Uint8Array {
  if (statSync(path).isFile()) return readFileSync(path);
  throw new Error('is not a regular file');
}

/** Whether a file exists in one of the folders. A symbolic link is where it leads to. */
function isInside(folders: readonly string[], path: string): boolean {
  if (folders.length === 0 || !existsSync(path)) return false;
  const real = realpathSync(path);
  return folders.some((folder) => real.startsWith(join(folder, sep)));
}
