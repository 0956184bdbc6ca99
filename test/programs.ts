import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PACKAGE_FOLDER } from '../src/common/package.ts';
import { isExecutable } from '../src/kit/testkit/programs.ts';

const CACHE = join(PACKAGE_FOLDER, '.cache/programs');
const PEERS = resolve(PACKAGE_FOLDER, process.env['PROTOGATE_PEERS'] ?? '../shared/peers');

/** The Debian packages of the programs that this machine can install. */
const packages = { etcd: 'etcd-server', promtool: 'prometheus' } as const;

/** The programs that come as archives in the folder of the peers. */
type Archived = 'kube-apiserver' | 'go-s-kubernetes';
type Program = keyof typeof packages | Archived;

const variableOf = (name: string) => `PROTOGATE_${name.toUpperCase().replaceAll('-', '_')}`;

/** Returns the path of a program: from its variable, the PATH or the cache. */
export function find(name: Program): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(':'), CACHE];
  return process.env[variableOf(name)] ?? folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** Installs a missing program in the cache, if this machine has its package. Returns how to get it if it is still missing. */
export async function install(name: keyof typeof packages): Promise<string | undefined> {
  if (find(name) === undefined) await unpack(name);
  return find(name) === undefined ? `${name} is missing: install the package ${packages[name]}, or set ${variableOf(name)}` : undefined;
}

/** Unpacks a missing program into the cache, if the folder of the peers has its archive. Returns how to get it if it is still missing. */
export function extract(name: Archived): string | undefined {
  const isArchive = (file: string) => file.startsWith(`${name}-`) && file.endsWith(`-${process.platform}-${process.arch}.tar.xz`);
  const archive = existsSync(PEERS) ? readdirSync(PEERS).find(isArchive) : undefined;
  if (find(name) === undefined && archive !== undefined) {
    mkdirSync(CACHE, { recursive: true });
    // Other test files may need the program at the same time. They must not see half of it.
    const folder = mkdtempSync(join(CACHE, 'tar-'));
    execFileSync('tar', ['-xJf', join(PEERS, archive), '-C', folder]);
    renameSync(join(folder, name), join(CACHE, name));
    rmSync(folder, { recursive: true });
  }
  return find(name) === undefined ? `${name} is missing: put it on the PATH, or set ${variableOf(name)}` : undefined;
}

async function unpack(name: keyof typeof packages): Promise<void> {
  const { hasApt, openSuite, suites } = await import(join(PACKAGE_FOLDER, 'scripts/apt.mjs'));
  if (!hasApt) return;
  mkdirSync(CACHE, { recursive: true });
  const folder = mkdtempSync(join(CACHE, 'apt-'));
  const unpacked = openSuite(folder, suites()[0])?.(packages[name]);
  const program = unpacked && join(unpacked, 'usr/bin', name);
  if (program && existsSync(program)) renameSync(program, join(CACHE, name));
  rmSync(folder, { recursive: true });
}
