// Compiles the tests and all programs that they start. Node.js loads a gateway three times as fast from a few bundles as from 400 files.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, transform } from 'esbuild';
import { root } from '../tools.mjs';

/** `compile-bucket.ts` starts this file in a thread. With tsx, each start would cost a second. */
const WORKER = 'src/gateway/schemas/compile-worker.ts';
const ENTRIES = ['src/index.ts', 'src/generated.ts', 'src/nats.ts', 'src/cli/main.ts', 'src/kit/testkit/index.ts', WORKER];

/** Packages in CommonJS expect these names. */
const COMMON_JS = `
import { createRequire as createRequire_ } from 'node:module';
import { dirname as dirname_ } from 'node:path';
import { fileURLToPath as fileURLToPath_ } from 'node:url';
const require = createRequire_(import.meta.url), __filename = fileURLToPath_(import.meta.url), __dirname = dirname_(__filename);`;

/** Writes `<folder>/<path>.js` for each TypeScript file that a process can load. The code of all files is shared, also that of packages. */
async function compile(folder) {
  const files = ['test', 'demo', 'examples/typescript', 'interop'].flatMap((each) =>
    readdirSync(join(root, each), { recursive: true })
      .filter((file) => file.endsWith('.ts') && !file.includes('node_modules'))
      .map((file) => join(each, file)),
  );
  const { optionalDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  await build({
    absWorkingDir: root,
    entryPoints: [...ENTRIES, ...files],
    outdir: folder,
    outbase: root,
    ...{ bundle: true, splitting: true, platform: 'node', format: 'esm', target: 'node20' },
    // Without this, examples/typescript would use its own, which expects an installed protogate.
    tsconfig: 'tsconfig.json',
    // Users might not have installed the optional ones. Playwright reads files beside its own.
    external: [...Object.keys(optionalDependencies), 'playwright-core'],
    ...{ sourcemap: 'linked', sourcesContent: false, logLevel: 'error' },
    banner: { js: COMMON_JS.replaceAll('\n', ' ') },
    plugins: [
      { name: 'worker', setup: (plugin) => useCompiledWorker(plugin, folder) },
      { name: 'import-meta', setup: keepImportMeta },
    ],
  });
}

/** Compiles into a new folder, which is removed when this process ends. Returns the folder. */
export async function compileTemporarily() {
  mkdirSync(join(root, '.cache'), { recursive: true });
  const folder = mkdtempSync(join(root, '.cache/compiled-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));
  await compile(folder);
  return folder;
}

function useCompiledWorker({ onLoad }, folder) {
  const compiled = join(relative(root, folder), WORKER.replace(/ts$/, 'js'));
  onLoad({ filter: /compile-bucket\.ts$/ }, async ({ path }) => ({
    loader: 'ts',
    contents: (await readFile(path, 'utf8')).replace(WORKER, compiled),
  }));
}

/** In a bundle, `import.meta` describes the bundle. The tests use it to find files beside them. */
function keepImportMeta({ onLoad }) {
  onLoad({ filter: /\.ts$/ }, async ({ path }) => {
    const text = await readFile(path, 'utf8');
    if (!text.includes('import.meta.')) return undefined;
    const values = { url: pathToFileURL(path).href, filename: path, dirname: dirname(path) };
    const define = Object.fromEntries(Object.entries(values).map(([name, value]) => [`import.meta.${name}`, JSON.stringify(value)]));
    const { code } = await transform(text, { loader: 'ts', target: 'node20', define, sourcemap: 'inline', sourcefile: path });
    return { loader: 'js', contents: code };
  });
}
