// Finds the programs that the tests and the demo start: Consul, nats-server, the C# and Go peers.
// Plain JavaScript without dependencies, because it runs before the packages are installed.
// src/kit/testkit searches the same places but cannot import this file. Change both together.
import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('..', import.meta.url));
export const toolsFolder = join(root, '.tools');
export const peersFolder = join(root, '.cache', 'peers');

export const note = (text) => console.error(`prepare: ${text}`);

/** `variable`: environment variable with the path of the program. `version`: arguments that print its version. */
export const tools = {
  consul: { variable: 'PROTOGATE_CONSUL', version: ['version'] },
  'nats-server': { variable: 'PROTOGATE_NATS_SERVER', version: ['--version'] },
};

/**
 * With these variables, Go builds in less than half the time: without optimization, debug data and C code, and with fewer garbage
 * collections. All builds for the tests use the same flags, so they share the compiled standard library.
 */
export const QUICK_GO_BUILD = {
  GOFLAGS: `${process.env.GOFLAGS ?? ''} -trimpath -buildvcs=false '-gcflags=all=-N -l -dwarf=false -c=1' '-gcflags=std=-l -dwarf=false -c=1'`,
  GOGC: '400',
  CGO_ENABLED: '0',
};

const goPeer = (name) => ({
  program: join(root, 'interop/go/bin', name),
  remedy: 'install Go 1.25.3 or later and run interop/go/build.sh',
});

/** The path of each peer program, and how a user gets it. */
export const peers = {
  csharp: {
    program: join(peersFolder, 'csharp', 'peer'),
    remedy: `install the .NET 10 SDK, or point PROTOGATE_PEERS at the folder with csharp-<version>-${process.platform}-${process.arch}.tar.xz`,
  },
  'go-old': goPeer('go-old'),
  'go-p': goPeer('go-p'),
  'go-p2': goPeer('go-p2'),
  'go-s': goPeer('go-s'),
};

export function isExecutable(path) {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** The path of a tool: from its variable, the PATH or `.tools/bin`, in this order. Undefined when it is not installed. */
export function findTool(name) {
  return process.env[tools[name].variable] || findOnPath(name, join(toolsFolder, 'bin'));
}

/** The path of a program on the PATH, or in the other folders. Undefined when it is not installed. */
export function findOnPath(name, ...others) {
  const folders = [...(process.env.PATH ?? '').split(delimiter), ...others];
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** The version that a program prints. Undefined when it does not run on this machine. */
export function versionOf(name, path) {
  const { status, stdout, stderr } = spawnSync(path, tools[name].version, { encoding: 'utf8', timeout: 20_000 });
  return status === 0 ? /\d+\.\d+\.\d+/.exec(`${stdout}${stderr}`)?.[0] : undefined;
}
