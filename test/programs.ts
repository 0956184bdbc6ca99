import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { isExecutable } from '../../../src/kit/testkit/programs.ts';

export const CACHE = join(PACKAGE_FOLDER, '.cache/kubernetes');

/** The Debian packages of the programs that this machine can install. */
const packages = { etcd: 'etcd-server', promtool: 'prometheus' } as const;

const variableOf = (name: string) => `PROTOGATE_${name.toUpperCase().replace('-', '_')}`;

/** Returns the path of a program: from its variable, the PATH or the cache. */
export function find(name: keyof typeof packages | 'kube-apiserver'): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(':'), CACHE];
  return process.env[variableOf(name)] ?? folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** Installs a missing program in the cache, if this machine has its package. Returns how to get it if it is still missing. */
export async function install(name: keyof typeof packages): Promise<string | undefined> {
  if (find(name) === undefined) await unpack(name);
  return find(name) === undefined ? `${name} is missing: install the package ${packages[name]}, or set ${variableOf(name)}` : undefined;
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
