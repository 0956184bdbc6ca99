// Unpacks programs from Debian packages without root: apt with its own lists, cache and sources in a folder, and `dpkg-deb -x`.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Debian suites to search after the suite of this machine. No suite has both Consul and nats-server: Consul was removed after bullseye. */
const otherSuites = ['bookworm', 'bullseye', 'trixie', 'forky', 'sid'];

export const hasApt = ['/usr/bin/apt-get', '/usr/bin/dpkg-deb'].every((program) => existsSync(program));

/** The suites to search, the one of this machine first. */
export function suites() {
  const own = /^VERSION_CODENAME=(\w+)/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1];
  return [...new Set([...(own ? [own] : []), ...otherSuites])];
}

/**
 * Downloads the package lists of a suite into `folder`. Returns the function that unpacks packages, or undefined when the mirror does not
 * have the suite.
 */
export function openSuite(folder, suite) {
  const options = prepareFolder(folder, suite);
  if (!run('apt-get', [...options, 'update'], folder)) return undefined;
  /** Unpacks a package of the suite into `folder/<package>` and returns that folder; undefined when the suite does not have it. */
  return function unpack(name) {
    if (!run('apt-get', [...options, 'download', name], folder)) return undefined;
    const archive = readdirSync(folder).find((file) => file.startsWith(`${name}_`) && file.endsWith('.deb'));
    const target = join(folder, name);
    return archive && run('dpkg-deb', ['-x', join(folder, archive), target], folder) ? target : undefined;
  };
}

function prepareFolder(folder, suite) {
  for (const part of ['lists/partial', 'archives/partial', 'trusted', 'none']) mkdirSync(join(folder, part), { recursive: true });
  const mirrors = machineMirrors();
  writeFileSync(join(folder, 'sources.list'), mirrors.map(({ uri }) => `deb ${uri} ${suite} main\n`).join(''));
  // Signatures are checked against the keys on this machine. Other suites may use other keys than the suite of this machine, so all
  // Debian archive keyrings are accepted, not only `Signed-By`.
  const keyrings = [
    ...mirrors.flatMap((mirror) => mirror.keyrings),
    ...filesOf('/etc/apt/trusted.gpg.d'),
    ...filesOf('/usr/share/keyrings').filter((file) => basename(file).startsWith('debian-archive-')),
  ];
  for (const file of new Set(keyrings)) if (existsSync(file)) copyFileSync(file, join(folder, 'trusted', basename(file)));
  const settings = {
    'Dir::State::lists': join(folder, 'lists'),
    'Dir::Cache': folder,
    // Docker images turn this cache off. Each download would then read the lists again.
    'Dir::Cache::pkgcache': join(folder, 'pkgcache.bin'),
    'Dir::Cache::archives': join(folder, 'archives'),
    'Dir::Etc::SourceList': join(folder, 'sources.list'),
    'Dir::Etc::SourceParts': join(folder, 'none'),
    'Dir::Etc::TrustedParts': join(folder, 'trusted'),
    'Dir::Etc::PreferencesParts': join(folder, 'none'),
    'Acquire::Languages': 'none',
    'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled': 'false',
    'Acquire::http::Timeout': '20',
    'Acquire::Retries': '2',
    // As root, apt would download as the user _apt, which cannot read the checkout.
    ...(process.getuid?.() === 0 ? { 'APT::Sandbox::User': 'root' } : {}),
    // The clean-up hooks of this machine must not run on these lists.
    'APT::Update::Post-Invoke': '',
    'APT::Update::Post-Invoke-Success': '',
  };
  return Object.entries(settings).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
}

/** The Debian mirrors of this machine: entries with the component `main` and a known suite, in both file formats. */
function machineMirrors() {
  const known = new Set([...suites(), 'stable', 'testing', 'unstable']);
  const entries = ['/etc/apt/sources.list', ...filesOf('/etc/apt/sources.list.d')]
    .filter((file) => existsSync(file))
    .flatMap((file) => (file.endsWith('.sources') ? stanzas : file.endsWith('.list') ? lines : () => [])(readFileSync(file, 'utf8')));
  const mirrors = new Map();
  for (const { uris, inSuites, components, signedBy } of entries) {
    if (!components.includes('main') || !inSuites.some((suite) => known.has(suite))) continue;
    for (const uri of uris) mirrors.set(uri, { uri, keyrings: signedBy.filter((key) => key.startsWith('/')) });
  }
  return [...mirrors.values()];
}

/** deb822: `Types: deb`, `URIs: …`, one stanza between blank lines. */
function stanzas(text) {
  return text
    .replace(/^#.*\n/gm, '')
    .split(/\n\s*\n/)
    .map(
      (stanza) =>
        new Map(Array.from(stanza.matchAll(/^([\w-]+):\s*(.*(?:\n[ \t]+.*)*)/gm), ([, key, value]) => [key.toLowerCase(), words(value)])),
    )
    .filter((fields) => fields.get('types')?.includes('deb') && !fields.get('enabled')?.includes('no'))
    .map((fields) => ({
      uris: fields.get('uris') ?? [],
      inSuites: fields.get('suites') ?? [],
      components: fields.get('components') ?? [],
      signedBy: fields.get('signed-by') ?? [],
    }));
}

/** One line: `deb [signed-by=…] URI SUITE COMPONENT…`. */
function lines(text) {
  return Array.from(text.matchAll(/^deb\s+(?:\[(.*?)\]\s+)?(\S+)\s+(\S+)\s+(.*)$/gm), ([, options, uri, suite, components]) => ({
    uris: [uri],
    inSuites: [suite],
    components: words(components),
    signedBy: /signed-by=(\S+)/.exec(options ?? '')?.[1].split(',') ?? [],
  }));
}

function words(text) {
  return text.split(/\s+/).filter(Boolean);
}

function filesOf(folder) {
  return existsSync(folder) ? readdirSync(folder).map((file) => join(folder, file)) : [];
}

function run(program, args, cwd) {
  return spawnSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'ignore'], timeout: 300_000 }).status === 0;
}
