import { create } from '@bufbuild/protobuf';
import { CodeGeneratorRequestSchema, type FileDescriptorProto } from '@bufbuild/protobuf/wkt';
// Not a documented entry point, but the version is pinned, and this avoids a separate process for each run.
import { protocGenEs } from '@bufbuild/protoc-gen-es/dist/cjs/src/protoc-gen-es-plugin.js';
import type { Plugin } from '@bufbuild/protoplugin';
import { PROTOC_FILES } from '../gateway/schemas/built-in-files.ts';
import { typesIn } from '../gateway/schemas/type-names.ts';
import { codecPlugin } from './codec-plugin.ts';
import { grainPlugin, type KindNaming } from './grain-plugin.ts';
import { markNames, renameFields, withoutMarks } from './safe-names.ts';
import { readSources } from './sources.ts';

export type ImportExtension = 'js' | 'ts' | 'none';
/** TypeScript, or JavaScript with declarations (`.d.ts`). */
export type Target = 'ts' | 'js';

export interface GenerateOptions {
  /** `.proto` files, descriptor sets (`.binpb`) and folders of both. */
  readonly paths: readonly string[];
  /** Folders to search for imports. */
  readonly includes: readonly string[];
  readonly kindNames: KindNaming;
  /** @default 'ts' */
  readonly target?: Target;
  /** The extension in imports between generated files. */
  readonly importExtension: ImportExtension;
  /** Called for each RPC that is skipped because it is streaming. */
  readonly onLeftOut?: (rpc: string) => void;
  /** Called for each type name that can have two meanings. */
  readonly onDoubt?: (text: string) => void;
}

export interface GeneratedSource {
  /** Path relative to the output folder, with `/` as separator. */
  readonly name: string;
  readonly content: string;
}

/**
 * Generates message types, grains and clients. The output depends only on the input, not on the folder or the user.
 *
 * @throws ProtogateError CONFIG_INVALID with the file, and with the line if it is known
 */
export function generate({
  paths,
  includes,
  kindNames,
  target = 'ts',
  importExtension,
  onLeftOut,
  onDoubt,
}: GenerateOptions): readonly GeneratedSource[] {
  const { files, listed, doubts } = readSources(paths, includes);
  for (const text of doubts) onDoubt?.(text);
  if (onLeftOut !== undefined) for (const file of files) if (listed.has(file.name)) streamingIn(file).forEach(onLeftOut);
  const common = `target=${target === 'js' ? 'js+dts' : 'ts'},import_extension=${importExtension},elide_plugin_version=true`;
  for (const file of files) renameFields(file);
  const marked = markNames(files);
  const run = (plugin: Plugin, parameter: string, input = marked ?? files, only?: ReadonlySet<string>): readonly GeneratedSource[] =>
    groupsOf(input).flatMap(({ names, known }) => {
      const fileToGenerate = names.filter((name) => only?.has(name) ?? true);
      const request = create(CodeGeneratorRequestSchema, { fileToGenerate, parameter, protoFile: [...PROTOC_FILES.values(), ...known] });
      // The generators use their own copy of protobuf-es. Its types are the same except for their names.
      return plugin.run(request as unknown as Parameters<Plugin['run']>[0]).file;
    });
  // Node.js can run TypeScript directly if it contains only erasable syntax.
  const messagesOf = (input: readonly FileDescriptorProto[]) => run(protocGenEs, `${common},erasable_syntax=true`, input);
  const messages = messagesOf(files);
  return [
    ...(marked ? messagesOf(marked).map((source, i) => restoreNames(source, messages[i] as GeneratedSource)) : messages),
    ...run(codecPlugin, common),
    ...run(grainPlugin, `${common},kind_names=${kindNames}`, undefined, listed),
  ];
}

/** Keeps the marks in identifiers. The embedded descriptor and the type names get the names of the schema. */
function restoreNames({ name, content }: GeneratedSource, unmarked: GeneratedSource): GeneratedSource {
  const descriptor = /(?<=^ {2}fileDesc[$\d]*\(")[^"]*/m;
  const restored = content.replace(descriptor, descriptor.exec(unmarked.content)?.[0] ?? '');
  return { name, content: restored.replace(/(?<= = Message[$\d]*<")[^"]*/g, withoutMarks) };
}

/** A generator finds types by their full names. If two files define one name, each file is generated alone, with only its imports. */
function groupsOf(files: readonly FileDescriptorProto[]): readonly { names: readonly string[]; known: readonly FileDescriptorProto[] }[] {
  const types = files.flatMap((file) => [...typesIn(file).keys()]);
  if (new Set(types).size === types.length) return [{ names: files.map(({ name }) => name), known: files }];
  return files.map(({ name }) => {
    const needed = new Set([name]);
    for (const file of files.toReversed()) if (needed.has(file.name)) for (const imported of file.dependency) needed.add(imported);
    return { names: [name], known: files.filter((file) => needed.has(file.name)) };
  });
}

function streamingIn(file: FileDescriptorProto): string[] {
  const prefix = file.package === '' ? '' : `${file.package}.`;
  return file.service.flatMap((service) =>
    service.method
      .filter(({ clientStreaming, serverStreaming }) => clientStreaming || serverStreaming)
      .map(({ name }) => `${prefix}${service.name}.${name}`),
  );
}
