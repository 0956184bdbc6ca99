import { relative, sep } from 'node:path';
import { FieldDescriptorProto_Type as FieldType, type FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { excerpt } from '../../common/excerpt.ts';
import { nearest } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { isForCsharp, isProtoActorCopy, PROTOC_FILES, protoActorFiles, protocName } from './built-in-files.ts';
import { BUILT_IN_ROOT, type ParsedFile, type ProtoFile, ProtoFiles, pathOf } from './proto-files.ts';
import type { Import } from './proto-parser.ts';
import { nameIn, placeOf, refusal, type SchemaSource, shortNameOf } from './schema-source.ts';
import { type FoundType, findAsCsharp, findAsProtoc, type Reference, type TypeFile, typesIn } from './type-names.ts';

interface LinkedFile extends TypeFile, SchemaSource {
  /** The files that an importer of this file can also use. */
  readonly publicImports: readonly LinkedFile[];
}

/**
 * Reads `.proto` files and all their imports. In the result, each file comes after its imports. Files in a bucket must be the last ones.
 * An import can be missing if the file uses no type from it.
 *
 * @param importFolders absolute paths of more folders to search for imports
 * @throws ProtogateError CONFIG_INVALID with the file, the line and a remedy
 */
export function readProtoSources(listed: readonly ProtoFile[], importFolders: readonly string[]): readonly SchemaSource[] {
  const files = new ProtoFiles(listed, importFolders);
  const done = new Map<ParsedFile, LinkedFile>();
  const importers = new Set<ParsedFile>();

  const link = (parsed: ParsedFile): LinkedFile => {
    const known = done.get(parsed) ?? protocFileFor(parsed);
    if (known) return known;
    const { path, importRoot, file, types } = parsed;
    const isBuiltIn = importRoot === BUILT_IN_ROOT;
    const imports = new Set<LinkedFile>();
    const certain: LinkedFile[] = [];
    const publicImports: LinkedFile[] = [];
    const missing: Import[] = [];
    /** Files of Proto.Actor come last: the user's file with such a name can be a copy, or something else. */
    const fallbacks: LinkedFile[] = [];
    importers.add(parsed);
    for (const written of parsed.imports) {
      const name = pathOf(written);
      const ofProtoc = PROTOC_SOURCES.get(protocName(name));
      const found = ofProtoc || isBuiltIn ? undefined : files.find(parsed, written);
      if (found && importers.has(found.file))
        throw refusal(path, written.line, `the file imports itself through ${found.file.path}`, 'remove one of these imports');
      const target = ofProtoc ?? (found && link(found.file));
      const builtIn = files.builtInFor(name).map(link);
      if (target && (ofProtoc || (found?.isCertain && builtIn.length === 0))) certain.push(target);
      if (target) imports.add(target);
      else missing.push(written);
      fallbacks.push(...builtIn);
      if (written.isPublic) publicImports.push(...(target ? [target] : builtIn));
    }
    importers.delete(parsed);

    const visible = new Set<LinkedFile>();
    const show = (imported: LinkedFile): void => {
      if (visible.size < visible.add(imported).size) imported.publicImports.forEach(show);
    };
    imports.forEach(show);
    const doubts: Problem[] = [];
    const linked = new Set(isBuiltIn ? [] : messagesOf(parsed));
    // A Go member can crash if it gets a type that it does not have. So any other import counts only if the file uses it.
    const proven = new Set(certain);
    const own: LinkedFile = {
      origin: path,
      role: isBuiltIn ? 'builtIn' : files.isListed(path) ? 'listed' : files.isForImportsOnly(path) ? 'imported' : 'beside',
      isCopy: isProtoActorCopy(file, parsed),
      lines: parsed.lines,
      ...{ file, types, linked, doubts, publicImports, imports: [] },
    };
    const all = [own, ...visible, ...fallbacks];
    const direct = [own, ...imports];
    const unknown = missing.find((imported) => protoActorFiles(pathOf(imported)).length === 0);
    for (const reference of parsed.references) {
      if (reference.place === 'mapEntry') {
        reference.set(nameIn(reference.scope, reference.name));
        continue;
      }
      const found = resolve(reference, parsed, { all, direct, certain, unknown }, doubts);
      if (found === undefined) throw notFound(reference, parsed, missing, all, files);
      const type = found.home.types.get(found.fullName) as FieldType;
      if (reference.place !== 'field' && type !== FieldType.MESSAGE)
        throw refusal(path, parsed.lines.get(reference.user), `${found.fullName} is an enum`, 'write a message type here');
      reference.set(found.fullName, type);
      if (reference.place === 'rpc') linked.add(found.fullName);
      if (visible.has(found.home)) proven.add(found.home);
      if (found.home !== own && (!visible.has(found.home) || found.home.role === 'builtIn')) imports.add(found.home);
    }
    for (const imported of proven) for (const name of imported.linked) linked.add(name);
    file.name = relative(importRoot, path).split(sep).join('/');
    const ordered = [...imports];
    file.publicDependency = ordered.flatMap((imported, i) => (publicImports.includes(imported) ? [i] : []));
    done.set(parsed, Object.assign(own, { imports: ordered }));
    return own;
  };

  for (const parsed of listed.map((file) => files.parse(file))) link(parsed);
  const used = new Set<SchemaSource>();
  const use = (source: SchemaSource): void => {
    if (used.has(source)) return;
    source.imports.forEach(use);
    used.add(source);
  };
  for (const source of done.values()) if (source.role !== 'builtIn') use(source);
  return [...used];
}

/** The files in which a file can find types. */
interface Visible {
  /** The file itself comes first. */
  readonly all: readonly LinkedFile[];
  /** Without the public imports of its imports. */
  readonly direct: readonly LinkedFile[];
  /** The imports that cannot be files of another application. */
  readonly certain: readonly LinkedFile[];
  /** An import that is missing, and not a file of Proto.Actor. */
  readonly unknown: Import | undefined;
}

/**
 * Messages are always compiled by protoc. But the grain generator of C# has its own rule for the types of methods. If the two rules find
 * different types, that rule is used only if the options of the file show that it is for C#.
 *
 * @throws ProtogateError CONFIG_INVALID if a missing file can have the right type
 */
function resolve(
  reference: Reference,
  parsed: ParsedFile,
  { all, direct, certain, unknown }: Visible,
  doubts: Problem[],
): FoundType<LinkedFile> | undefined {
  const { name, place, user } = reference;
  const ofProtoc = findAsProtoc(reference, all);
  const ofCsharp = ofProtoc && place !== 'rpc' ? undefined : findAsCsharp(reference, ofProtoc ? direct : all);
  const found = isForCsharp(parsed) ? (ofCsharp ?? ofProtoc) : (ofProtoc ?? ofCsharp);
  if (found === undefined) return undefined;
  const isGuess = found.home.role !== 'builtIn' && found.home !== all[0] && !certain.includes(found.home);
  const isReadByProtoc = place !== 'rpc' || parsed.goPackage !== undefined;
  const scope = ofProtoc?.home.file.package;
  const isInOuterPackage = scope !== undefined && scope !== parsed.file.package && ofProtoc?.fullName === nameIn(scope, name);
  if (ofProtoc ? unknown && isInOuterPackage : isReadByProtoc && (unknown || isGuess)) {
    const other = unknown ? `the missing import "${excerpt(unknown.name)}"` : 'another file with that name';
    const problem = `${name} can mean ${found.fullName} in ${found.home.origin}, or a type in ${other}`;
    const remedy = `write .${found.fullName}, or add the folder where the import begins to schemaImports (gen and init: --include)`;
    throw refusal(parsed.path, parsed.lines.get(user), problem, remedy);
  }
  const doubt = (reason: string): void => {
    const problem = `${placeOf(parsed.path, parsed.lines.get(user))}: ${name} is read as ${found.fullName}, but ${reason}`;
    // A method can have the name twice.
    if (doubts.at(-1)?.summary !== problem) doubts.push(withRemedy(problem, 'write the full name of the type, with a dot before it'));
  };
  if (ofProtoc === undefined) {
    if (unknown) doubt(`the missing import "${excerpt(unknown.name)}" can also define it`);
    else if (isReadByProtoc || (isGuess && !isForCsharp(parsed))) doubt('protoc does not find it');
  } else if (isGuess && isInOuterPackage && found.home.role !== 'imported') {
    doubt(`${found.home.origin} can belong to another application`);
  } else if (ofCsharp && ofProtoc.fullName !== ofCsharp.fullName) {
    if (found === ofCsharp) doubt(`protoc reads it as ${ofProtoc.fullName}`);
    else if (parsed.goPackage === undefined || parsed.csharpNamespace !== undefined)
      doubt(`the grain generator of C# reads it as ${ofCsharp.fullName}`);
  }
  return found;
}

function notFound(
  reference: Reference,
  parsed: ParsedFile,
  missing: readonly Import[],
  visible: readonly LinkedFile[],
  files: ProtoFiles,
): Error {
  const refuse = (problem: string, remedy: string) =>
    refusal(parsed.path, parsed.lines.get(reference.user), `type ${excerpt(reference.name)} not found${problem}`, remedy);
  if (missing.length > 0) {
    const names = missing.slice(0, 10).map(({ name, line }) => `"${excerpt(name, 200)}" (line ${line})`);
    const remedy = parsed.content ? 'put the file into the bucket, or add' : 'add';
    return refuse(
      `, and import ${names.join(', ')} not found`,
      `${remedy} the folder where the import begins to schemaImports (gen and init: --include)`,
    );
  }
  const home = files.findHomeOf(reference);
  if (home) return refuse(' in this file or its imports', `add import "${home.name}"; and write ${home.fullName}`);
  const names = new Map(visible.flatMap(({ types }) => Array.from(types.keys(), (name) => [shortNameOf(name), name] as const)));
  const similar = names.get(nearest(shortNameOf(reference.name), [...names.keys()]) ?? '');
  return refuse(' in this file or its imports', `${similar ? `write ${similar}` : 'correct the name'}, or import the file that defines it`);
}

function messagesOf({ types }: TypeFile): readonly string[] {
  return [...types].filter(([, type]) => type === FieldType.MESSAGE).map(([name]) => name);
}

/** The files that come with protoc, by import name. */
export const PROTOC_SOURCES = new Map<string, LinkedFile>();
for (const [origin, file] of PROTOC_FILES) PROTOC_SOURCES.set(origin, protocSource(origin, file));

function protocSource(origin: string, file: FileDescriptorProto): LinkedFile {
  const imports = file.dependency.map((name) => PROTOC_SOURCES.get(name) as LinkedFile);
  const types = typesIn(file);
  // The other files grow with each protobuf release, so a peer can have an older copy.
  const isStable = file.syntax === 'proto3';
  const linked = new Set([...(isStable ? messagesOf({ file, types }) : []), ...imports.flatMap((imported) => [...imported.linked])]);
  return { origin, file, types, imports, linked, role: 'builtIn', publicImports: [] };
}

/** The built-in file that replaces a copy in another folder, such as `third_party/empty.proto`. */
function protocFileFor({ path, file }: ParsedFile): LinkedFile | undefined {
  return file.package === 'google.protobuf' ? PROTOC_SOURCES.get(`google/protobuf/${path.split(sep).at(-1)}`) : undefined;
}
