// `npm run bench`: compiles the benchmark, then runs it (bench/main.ts). With `--against`, its programs are also compiled with the sources
// of another commit.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { prepare } from './prepare.mjs';
import { root } from './tools.mjs';

const args = process.argv.slice(2);
await prepare({ optimized: true });
// prepare.mjs may have to install esbuild first.
const { build } = await import('esbuild');
const { against } = parseArgs({ args, strict: false, options: { against: { type: 'string' } } }).values;
if (typeof against === 'string') await compile(checkOut(against));
await compile(root);
process.exit(spawnSync(process.execPath, [join(root, '.cache/benchmark/bench/main.js'), ...args], { stdio: 'inherit' }).status ?? 1);

/** Puts the sources of the commit and the programs of this benchmark into a folder. They use the installed npm packages. */
function checkOut(commit = '') {
  const folder = join(root, '.cache/before');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const options = { cwd: root, maxBuffer: 1e9, stdio: ['pipe', 'pipe', 'inherit'] };
  const archive = spawnSync('git', ['archive', commit], options);
  if (!commit || archive.status !== 0) process.exit(2);
  spawnSync('tar', ['-x', '-C', folder], { ...options, input: archive.stdout });
  rmSync(join(folder, 'bench'), { recursive: true, force: true });
  cpSync(join(root, 'bench'), join(folder, 'bench'), { recursive: true });
  return folder;
}

/** tsx would make closures slower, and does not work with the sources of another commit. */
async function compile(folder) {
  rmSync(join(folder, '.cache/benchmark'), { recursive: true, force: true });
  await build({
    absWorkingDir: folder,
    entryPoints: ['bench/*.ts', 'demo/host.ts'],
    ...{ outbase: folder, outdir: '.cache/benchmark', tsconfig: 'tsconfig.json', logLevel: 'error' },
    ...{ bundle: true, splitting: true, packages: 'external', platform: 'node', format: 'esm', target: 'es2023' },
  });
}
