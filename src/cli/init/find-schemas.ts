import { statSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { toError } from '../../common/errors.ts';
import { readRegularFile } from '../../gateway/schemas/proto-files.ts';
import { commonFolder, listFolder } from '../../gateway/schemas/schema-files.ts';
import { shortNameOf } from '../../gateway/schemas/schema-source.ts';
import { Schemas } from '../../gateway/schemas/schemas.ts';

/** A larger folder is not that of one application. It can be the home of the user. */
const MAX_FOLDERS = 5000;
const MAX_FILES = 500;
const MAX_NOTES = 5;

export interface FoundSchemas {
  /** Relative to the current folder. */
  readonly paths: readonly string[];
  readonly notes: readonly string[];
}

/**
 * Finds the `.proto` files below the current folder, and returns the largest folders that can be loaded together. If two files contradict
 * each other, the larger one with a service of `kinds` is used. Blocking.
 */
export function findSchemas(kinds: readonly string[], imports: readonly string[]): FoundSchemas {
  let files: readonly string[];
  try {
    const importFolders = imports.map((folder) => resolve(folder));
    files = listFolder(resolve(), importFolders, MAX_FOLDERS).filter((file) => file.endsWith('.proto'));
    if (files.length > MAX_FILES) throw new Error(`it has more than ${MAX_FILES} of them`);
  } catch (thrown) {
    return { paths: [], notes: [`Did not search this folder for .proto files, because ${toError(thrown).message}: pass --schemas.`] };
  }
  if (files.length === 0) return { paths: [], notes: [] };
  const chosen: string[] = [];
  const problems = new Map<string, string>();
  const add = (path: string): boolean => {
    try {
      Schemas.load([...chosen, path], undefined, imports);
    } catch (thrown) {
      if (files.includes(path)) problems.set(path, toError(thrown).message);
      return false;
    }
    chosen.push(path);
    problems.delete(path);
    return true;
  };
  /** Adds the common folder of the files, or else as many of its parts as possible. */
  const addAll = (group: readonly string[]): void => {
    const folder = commonFolder(group);
    if (add(folder)) return;
    const partOf = (file: string): string => join(folder, relative(folder, file).split(sep)[0] as string);
    for (const part of new Set(group.map(partOf)))
      if (group.includes(part)) add(part);
      else addAll(group.filter((file) => partOf(file) === part));
  };
  // A client often has a shortened copy of a file.
  const hasKind = files.filter((file) => describesAny(file, kinds)).sort((a, b) => statSync(b).size - statSync(a).size);
  addAll([...new Set([...hasKind, ...files])]);
  // A file can need another one that was added after it.
  for (let count = 0; count < chosen.length; ) {
    count = chosen.length;
    for (const file of [...problems.keys()]) add(file);
  }
  const paths = chosen.map((path) => relative('.', path) || '.');
  const leftOut = Array.from(problems, ([file, problem]) => `Left out ${relative('.', file)}: ${problem}`);
  const more = leftOut.length > MAX_NOTES ? [`Left out ${leftOut.length - MAX_NOTES} more files.`] : [];
  return { paths, notes: [`Found ${files.length} .proto file(s) in this folder.`, ...leftOut.slice(0, MAX_NOTES), ...more] };
}

/** Only sorts the files, so a search in the text is enough. */
function describesAny(file: string, kinds: readonly string[]): boolean {
  const plain = (name: string): string => shortNameOf(name).replaceAll('_', '').toLowerCase();
  try {
    const services = Array.from(
      Buffer.from(readRegularFile(file))
        .toString()
        .matchAll(/\bservice\s+(\w+)/g),
      ([, name = '']) => plain(name),
    );
    return kinds.some((kind) => services.includes(plain(kind)));
  } catch {
    return false;
  }
}
