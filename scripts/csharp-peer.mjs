// Provides the C# peer: compiled from interop/csharp if the machine has a .NET SDK, otherwise from the archive in PROTOGATE_PEERS.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, relative, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { findOnPath, isExecutable, note, peersFolder, root, toolsFolder } from './tools.mjs';

const PROJECT = join(root, 'interop/csharp');
const LINK = join(peersFolder, 'csharp');
/** Exit code of build.sh. */
const NO_LIBRARIES = 3;

/** @throws Error with the output of the compiler, if the sources do not compile */
export async function installCsharpPeer() {
  const readyMade = await unpackArchive();
  const dotnet = findSdk();
  const folder = (dotnet && (await compile(dotnet, readyMade))) || readyMade;
  if (folder) link(folder);
  // Remove the peer of an earlier folder.
  else if (process.env.PROTOGATE_PEERS) rmSync(LINK, { force: true });
}

/** Says which program `installCsharpPeer` has chosen. */
export function csharpOrigin() {
  const libraries = join(LINK, 'libraries.txt');
  if (!existsSync(libraries)) return 'ready-made, because no .NET 10 SDK was found to compile interop/csharp';
  return `compiled from interop/csharp, with the libraries of ${readFileSync(libraries, 'utf8').trim()}`;
}

/** The path of `dotnet`, if it has an SDK of version 10 or later. */
function findSdk() {
  const folders = [join(toolsFolder, 'dotnet/lib/dotnet'), process.env.DOTNET_ROOT ?? join(homedir(), '.dotnet')];
  const programs = [findOnPath('dotnet'), ...folders.map((folder) => join(folder, 'dotnet'))].filter(isExecutable);
  return programs.find((dotnet) => /^\d{2,}\./m.test(spawnSync(dotnet, ['--list-sdks'], { encoding: 'utf8' }).stdout));
}

/** Returns the folder of the program, or undefined if the libraries are not available. Unchanged sources are compiled only once. */
function compile(dotnet, readyMade = '') {
  const sources = ['src', 'generated'].flatMap((folder) => readdirSync(join(PROJECT, folder)).map((file) => join(folder, file)));
  const contents = ['peer.csproj', 'build.sh', ...sources.sort()].map((file) => readFileSync(join(PROJECT, file)));
  return cached(`sources-${hashOf(readyMade, ...contents)}`, async (folder) => {
    note(`compiling interop/csharp with ${dotnet} …`);
    const env = { ...process.env, DOTNET: dotnet };
    const build = spawn('sh', [join(PROJECT, 'build.sh'), folder, readyMade || folder], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    const [stdout, stderr, [status]] = await Promise.all([text(build.stdout), text(build.stderr), once(build, 'close')]);
    if (status === 0) return true;
    if (status === NO_LIBRARIES) return note(`C# peer not built: ${stderr.trim()}`);
    // Nothing may go on with the program of older sources.
    rmSync(LINK, { force: true });
    throw new Error(`${stdout}${stderr}\ninterop/csharp does not compile: correct the errors above`);
  });
}

/** Returns the folder of the ready-made program, or undefined without an archive. */
async function unpackArchive() {
  const archives = resolve(root, process.env.PROTOGATE_PEERS ?? '../shared/peers');
  const suffix = `-${process.platform}-${process.arch}.tar.xz`;
  const files = existsSync(archives) ? readdirSync(archives).sort() : [];
  const name = files.findLast((file) => file.startsWith('csharp-') && file.endsWith(suffix));
  if (!name) return undefined;
  const archive = join(archives, name);
  const unpacked = await cached(hashOf(readFileSync(archive)), (folder) => {
    note(`unpacking ${archive} …`);
    const { status } = spawnSync('tar', ['-xJf', archive, '-C', folder], { stdio: ['ignore', 'ignore', process.stderr] });
    return status === 0 || note(`${archive} could not be unpacked (tar and xz are needed)`);
  });
  return unpacked && join(unpacked, 'csharp-peer');
}

/**
 * Returns the folder with this name. If it is missing, `fill` writes its files and returns true, or the result is undefined. A parallel run
 * in the same checkout never sees half a folder.
 */
async function cached(name, fill) {
  const target = join(peersFolder, name);
  if (existsSync(target)) return target;
  mkdirSync(peersFolder, { recursive: true });
  const folder = mkdtempSync(join(peersFolder, 'incomplete-'));
  try {
    if (!(await fill(folder))) return undefined;
    if (!existsSync(target)) renameSync(folder, target);
    return target;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function hashOf(...parts) {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest('hex').slice(0, 16);
}

function link(folder) {
  const temporary = join(peersFolder, `link-${process.pid}`);
  symlinkSync(relative(peersFolder, folder), temporary);
  renameSync(temporary, LINK);
}
