import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, posix, sep } from 'node:path';
import { ProtogateError, toError } from '../../common/errors.ts';
import { isForCsharp, OWN_FOLDER, PROTOC_FILES, protoActorFiles } from './built-in-files.ts';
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

/** Files that an import can mean. */
interface Candidates {
  /** They have the path of the import, from the folder of the importer or a folder around it. The nearest one comes first. */
  readonly own: readonly ProtoFile[];
  /** They have the path of the import, from an import folder or an import root. */
  readonly exact: readonly ProtoFile[];
  /** Only their file name is right. */
  readonly similar: readonly ProtoFile[];
}

/** The file of an import. Without `isCertain`, it is outside of the folders of the importer and can belong to another application. */
interface FoundFile {
  readonly file: ParsedFile;
  readonly isCertain: boolean;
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
  readonly #candidates = new Map<string, Candidates>();
  readonly #shown = new Map<ParsedFile, readonly ParsedFile[]>();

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
   * The folder of the importer and those around it come first. This keeps two applications apart.
   *
   * @throws ProtogateError CONFIG_INVALID
   */
  find(importer: ParsedFile, imported: Import): FoundFile | undefined {
    const name = pathOf(imported);
    // The files of a folder often have the same imports.
    const key = JSON.stringify([importer.importRoot, dirname(importer.path), name]);
    const candidates = this.#candidates.get(key) ?? this.#candidatesFor(importer, name);
    this.#candidates.set(key, candidates);
    const rate = (files: readonly ProtoFile[]) =>
      files.filter(({ path }) => path !== importer.path).map((file) => this.#rate(importer, name, this.parse(file)));
    const [own] = rate(candidates.own).sort((a, b) => b.benefit - a.benefit);
    // An unused file in a folder above can belong to another application.
    const found = own && { file: own.file, isCertain: own.rule !== Rule.none || own.file.path === join(dirname(importer.path), name) };
    if (own && !own.failsInProtoc) return found;

    // A file without a needed type does not count. Otherwise it could hide that the right file is missing.
    const exact = rate(candidates.exact).filter(
      ({ file, rule }) => rule !== Rule.none || imported.isPublic || this.isForImportsOnly(file.path),
    );
    const [best, ...others] = [...exact, ...rate(candidates.similar).filter(({ rule }) => rule !== Rule.none)]
      .filter(({ rule, failsInProtoc }) => !own || (rule === Rule.protoc && !failsInProtoc))
      .sort((a, b) => b.rule - a.rule || b.nearness - a.nearness || b.benefit - a.benefit);
    if (best === undefined) return found;
    const isTie = ({ rule, nearness }: Rating): boolean =>
      rule === best.rule
        ? nearness === best.nearness && (rule !== Rule.none || imported.isPublic)
        : nearness > best.nearness && rule === Rule.csharp && isForCsharp(importer);
    const rival = others.find((other) => isTie(other) && this.#differ(other.file, best.file));
    if (rival === undefined) return { file: best.file, isCertain: false };
    const problem = `import "${name}" can mean ${best.file.path} or ${rival.file.path}`;
    const remedy =
      'write more of its path or the full names of its types, or have only the right folder in schemaImports (gen and init: --include)';
    throw refusal(importer.path, imported.line, problem, remedy);
  }

  #candidatesFor(importer: ProtoFile, name: string): Candidates {
    const { importRoot } = importer;
    const at = (folder: string, root = folder): ProtoFile => ({ path: join(folder, name), importRoot: root });
    const allowed = (files: readonly ProtoFile[]) => files.filter(({ path }) => this.#canImport(importer, path));
    const around: ProtoFile[] = [];
    for (let folder = dirname(importer.path); ; folder = dirname(folder)) {
      around.push(at(folder, importRoot), at(join(folder, 'vendor')));
      if (folder.length <= importRoot.length) break;
    }
    return {
      own: allowed(around),
      exact: allowed([...this.#importFolders, ...this.#roots].map((folder) => at(folder))),
      similar: allowed(this.#byName.get(posix.basename(name).toLowerCase()) ?? []),
    };
  }

  #rate(importer: ParsedFile, name: string, file: ParsedFile): Rating {
    const shown = this.#shownBy(file);
    const rules = importer.needs.map((need) =>
      findAsProtoc(need, shown) ? Rule.protoc : findAsCsharp(need, shown) ? Rule.csharp : Rule.none,
    );
    const folders = importer.path.split(sep);
    const hasPath = file.path.toLowerCase().endsWith(join(sep, name).toLowerCase());
    const commonFolders = file.path.split(sep).findIndex((part, i) => part !== folders[i]);
    const isInImportFolder = this.#importFolders.some((folder) => join(folder, name) === file.path);
    return {
      file,
      rule: rules.reduce<number>((best, rule) => Math.max(best, rule), Rule.none),
      benefit: rules.reduce<number>((sum, rule) => sum + rule, 0),
      nearness: (hasPath ? folders.length : 0) + commonFolders + (isInImportFolder ? 0.5 : 0),
      failsInProtoc: importer.needs.some(({ place }, i) => (place !== 'rpc' || !isForCsharp(importer)) && rules[i] === Rule.csharp),
    };
  }

  /** A file and its public imports. */
  #shownBy(file: ParsedFile): readonly ParsedFile[] {
    const known = this.#shown.get(file);
    if (known) return known;
    // This ends a cycle of imports.
    this.#shown.set(file, [file]);
    const found = file.imports.flatMap((imported) => (imported.isPublic && this.find(file, imported)?.file) || []);
    const shown = [...new Set([file, ...found.flatMap((each) => this.#shownBy(each))])];
    this.#shown.set(file, shown);
    return shown;
  }

  #differ(...files: readonly [ParsedFile, ParsedFile]): boolean {
    // `mergeDefinitions` compares the types of listed files that have one package.
    const areListed = files.flatMap((file) => this.#shownBy(file)).every(({ path }) => this.isListed(path));
    const definitionsOf = (shown: ParsedFile): unknown => {
      if (areListed) return shown.file.package;
      // Linking changes the type names in `shown.file`.
      const { package: scope, messageType, enumType } = this.#read(shown).file;
      return [scope, messageType, enumType];
    };
    const [one, other] = files.map((file) => JSON.stringify(this.#shownBy(file).map(definitionsOf)));
    return one !== other;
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

/** The path of an import, without backslashes and `./`. */
export function pathOf({ name }: Import): string {
  return posix.normalize(name.replaceAll('\\', '/'));
}

/** The rule that finds a type in a file. The higher number is the better evidence. */
const Rule = { none: 0, csharp: 1, protoc: 2 } as const;

/** How well a file fits an import. */
interface Rating {
  readonly file: ParsedFile;
  /** The best `Rule` for a type that the importer needs. */
  readonly rule: number;
  /** The sum of `Rule` for all these types. */
  readonly benefit: number;
  /** The whole path of the import counts most, then the folders in common with the importer, then an import folder. */
  readonly nearness: number;
  /** Whether only the rule of C# finds the type of a field in it. */
  readonly failsInProtoc: boolean;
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
