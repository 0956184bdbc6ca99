import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Command, Option } from 'commander';
import type { ImportExtension, KindNaming, Target } from '../codegen/index.ts';
import { ProtogateError, toError } from '../common/errors.ts';
import { printable, writeJson } from '../common/output.ts';
import type { CliContext } from './context.ts';
import { collect } from './options.ts';

interface GenOptions {
  readonly out: string;
  readonly include: readonly string[];
  readonly kindNames: KindNaming;
  readonly target: Target;
  readonly importExtension: ImportExtension;
  readonly json?: true;
}

/** `protogate gen FILE.proto --out DIR` */
export function addGen(program: Command, { stdout, stderr }: CliContext): void {
  program
    .command('gen')
    .description('generate TypeScript or JavaScript from .proto files: message types, and a grain class and a client for each service')
    .argument('<file...>', '.proto files, descriptor sets (.binpb), or folders of them')
    .requiredOption('--out <folder>', 'output folder, created if missing')
    .option('-I, --include <folder>', 'root folder of imports and of output paths (repeatable)', collect, [])
    .addOption(
      new Option('--kind-names <how>', 'names of the kinds: those of each dialect, or one name for all')
        .choices(['both', 'package.Service', 'Service'] satisfies KindNaming[])
        .default('both'),
    )
    .addOption(
      new Option('--target <language>', 'TypeScript, or JavaScript with .d.ts files')
        .choices(['ts', 'js'] satisfies Target[])
        .default('ts'),
    )
    .addOption(
      new Option('--import-extension <extension>', 'how generated files import each other')
        .choices(['js', 'ts', 'none'] satisfies ImportExtension[])
        .default('js'),
    )
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  $ protogate gen hello.proto --out src/gen')
    .action(async (paths: string[], { out, include, json, ...how }: GenOptions) => {
      const { generate } = await loadGenerator();
      const onLeftOut = (rpc: string) => void stderr.write(`skipping ${rpc}: streaming RPCs are not supported\n`);
      const onDoubt = (text: string) => void stderr.write(`warning: ${printable(text)}\n`);
      const files = generate({ paths, includes: include, onLeftOut, onDoubt, ...how }).map(({ name, content }) => ({
        path: join(out, name),
        content,
      }));
      for (const { path, content } of files) {
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, content);
      }
      if (json) writeJson(stdout, { files: files.map(({ path }) => path) });
      else stdout.write(files.map(({ path }) => `${path}\n`).join(''));
    });
}

/**
 * Only this command loads the generators, because they depend on the TypeScript compiler. Container images for a gateway do not contain
 * this compiler.
 */
async function loadGenerator() {
  try {
    return await import('../codegen/index.ts');
  } catch (cause) {
    if (!/Cannot find (package|module) '@bufbuild\/proto/.test(toError(cause).message)) throw cause;
    const message = 'gen needs the optional dependencies of protogate: install it without --omit=optional';
    throw new ProtogateError('CONFIG_INVALID', message, { cause });
  }
}
