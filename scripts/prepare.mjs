// Installs what the tests and the demo need, and prints one line for each tool. Takes a second when nothing is missing.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { hasApt, openSuite, suites } from './apt.mjs';
import { csharpOrigin, installCsharpPeer } from './csharp-peer.mjs';
import { findOnPath, findTool, isExecutable, note, peers, QUICK_GO_BUILD, root, tools, toolsFolder, versionOf } from './tools.mjs';

/**
 * @param options as for `install`
 * @throws Error that says what to install, when a required tool is missing, or with the errors of the C# compiler
 */
export async function prepare(options) {
  await install(options);
  for (const name of Object.keys(tools)) report(name);
  if (process.env.PROTOGATE_PEERS === 'none') return note('no peers: PROTOGATE_PEERS=none');
  for (const [name, { program, remedy }] of Object.entries(peers)) {
    if (!isExecutable(program)) note(`${name} peer: not found, its tests are skipped; ${remedy}`);
    else note(`${name} peer: ${relative(root, program)}${name === 'csharp' ? `, ${csharpOrigin()}` : ''}`);
  }
}

/**
 * Installs Chromium for the test of the dashboard. It needs too many libraries to unpack it without root, so this works only for root on
 * Debian, as in CI.
 */
export async function installChromium() {
  if (process.env.PROTOGATE_CHROMIUM || findOnPath('chromium')) return;
  if (hasApt && process.getuid() === 0) {
    note('installing chromium …');
    const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
    const commands = 'apt-get -qq update; exec apt-get -qq install -y --no-install-recommends chromium fonts-dejavu-core';
    await once(spawn('sh', ['-c', commands], { env, stdio: 'ignore', timeout: 360_000 }), 'close');
  }
  if (!findOnPath('chromium')) note('chromium: not found, its tests are skipped; install it, or set PROTOGATE_CHROMIUM=/path/to/chromium');
}

/** Starts to build the nats command with the processor time that others leave. A test builds it itself if it is still missing. */
export function startBuildingNats() {
  const env = { ...process.env, ...QUICK_GO_BUILD };
  const build = spawn('nice', ['-n', '19', 'sh', join(root, 'scripts/build-nats.sh')], { env, stdio: 'ignore' });
  build.on('error', () => {}).unref();
  process.on('exit', () => build.kill());
}

/** Debian has an old nats-server. This version needs Go 1.26, which older versions of Go download. */
const CURRENT_NATS_SERVER = 'v2.15.3';

/** Builds a current nats-server, once. Returns its path. @throws Error that says what to install */
export function installCurrentNatsServer() {
  const folder = join(root, '.cache/programs', `nats-server-${CURRENT_NATS_SERVER}`);
  const program = join(folder, 'nats-server');
  if (isExecutable(program)) return program;
  note(`building nats-server ${CURRENT_NATS_SERVER}. This can take minutes …`);
  const args = ['install', '-trimpath', '-ldflags=-s -w', `github.com/nats-io/nats-server/v2@${CURRENT_NATS_SERVER}`];
  spawnSync(findOnPath('go', '/usr/local/go/bin') ?? 'go', args, { env: { ...process.env, GOBIN: folder }, stdio: 'inherit' });
  if (isExecutable(program)) return program;
  throw new Error('nats-server was not built: install Go 1.26 or later, or set PROTOGATE_NATS_SERVER=/path/to/nats-server');
}

/**
 * Installs what this machine can have. The npm packages and the Go peers take longest, so other processes install them in the meantime.
 * @param options `optimized`: builds the Go peers as for production, for measurements. This takes twice as long.
 * `needsCsharp`: false goes on without the C# peer if it does not compile
 */
export async function install({ forDemo = false, optimized = false, needsCsharp = true } = {}) {
  const hasPeers = process.env.PROTOGATE_PEERS !== 'none';
  const others = Promise.all([installNpmPackages(forDemo), hasPeers && buildGoPeers(forDemo ? ['s'] : [], optimized)]);
  const missing = Object.keys(tools).filter((name) => !findTool(name));
  if (missing.length > 0) fromPackageManager(missing);
  const onCsharpError = needsCsharp ? undefined : ({ message }) => note(`C# peer not built: ${message}`);
  await Promise.all([others, hasPeers && installCsharpPeer().catch(onCsharpError)]);
}

/**
 * Installs the npm packages if package-lock.json is newer than the installed ones.
 * @param forDemo in a new clone, installs only what the demo needs: a third of the size
 */
export async function installNpmPackages(forDemo = false) {
  const folder = join(root, 'node_modules');
  const installed = join(folder, '.package-lock.json');
  const isEnough = forDemo || existsSync(join(folder, '@biomejs'));
  if (isEnough && existsSync(installed) && statSync(installed).mtimeMs >= statSync(join(root, 'package-lock.json')).mtimeMs) return;
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const part = ['install', `tsx@${devDependencies.tsx}`, '--no-save', '--save-prod', '--omit=dev'];
  note('installing npm packages …');
  const args = [...(forDemo && !existsSync(folder) ? part : ['ci']), '--no-audit', '--no-fund', '--loglevel=error'];
  const npm = spawn('npm', args, { cwd: root, stdio: ['ignore', process.stderr, process.stderr] });
  const [status] = await once(npm, 'close');
  if (status !== 0) throw new Error('npm failed (see its output above); the first run needs access to the package registry');
}

function report(name) {
  const path = findTool(name);
  const version = path && versionOf(name, path);
  if (!version) throw new Error(path ? `${path} does not run on this machine` : howToInstall(name));
  note(`${name} ${version}: ${path}`);
}

function howToInstall(name) {
  return [
    `${name} is required but was not found in ${tools[name].variable}, on the PATH or in this system's packages.`,
    `Install it (${hasApt ? 'apt-get' : 'brew'} install ${name}, or from its website), or set ${tools[name].variable}=/path/to/${name}. Then run this again.`,
  ].join('\n');
}

/** Debian only: package managers of other systems would install for the whole machine. That is the user's decision. */
function fromPackageManager(missing) {
  if (!hasApt) return;
  mkdirSync(join(toolsFolder, 'bin'), { recursive: true });
  for (const suite of suites()) {
    const wanted = missing.filter((name) => !findTool(name));
    if (wanted.length === 0) return;
    note(`looking for ${wanted.join(' and ')} in Debian ${suite} …`);
    const folder = mkdtempSync(join(toolsFolder, 'apt-'));
    try {
      const unpack = openSuite(folder, suite);
      for (const name of wanted) keepProgram(name, unpack?.(name));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
}

/** Keeps the program only if it runs: a package of a newer suite may need a newer C library. */
function keepProgram(name, unpacked) {
  const program = unpacked && ['usr/bin', 'usr/sbin'].map((folder) => join(unpacked, folder, name)).find(isExecutable);
  if (!program || !versionOf(name, program)) return;
  // Renamed into place, so that a parallel run in the same checkout never sees half a program.
  const copy = join(dirname(unpacked), `${name}.ready`);
  copyFileSync(program, copy);
  chmodSync(copy, 0o755);
  renameSync(copy, join(toolsFolder, 'bin', name));
}

async function buildGoPeers(names, optimized) {
  const env = { ...process.env, ...(!optimized && QUICK_GO_BUILD) };
  const build = spawn('sh', [join(root, 'interop/go/build.sh'), ...names], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  // Nothing is printed if the nodes are up to date.
  const notice = setTimeout(note, 2000, 'building the Go nodes. The first time, this can take minutes …');
  const [output, [status]] = await Promise.all([text(build.stderr), once(build, 'close')]);
  clearTimeout(notice);
  if (status !== 0) note(`Go peers not built: ${output.trim().split('\n').slice(-5).join('\n')}`);
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  try {
    await prepare();
  } catch (error) {
    console.error(`\n${error.message}`);
    process.exit(1);
  }
}
