import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, isAbsolute, relative, resolve } from 'node:path';
import type { Command } from 'commander';
import { toError } from '../common/errors.ts';
import { printable, shellWord, writeJson } from '../common/output.ts';
import { isFree } from '../common/port.ts';
import { within } from '../common/waiting.ts';
import { KindDirectory } from '../gateway/clusters/kind-directory.ts';
import { Schemas } from '../gateway/schemas/schemas.ts';
import { addressOf, ClusterTopology } from '../member/cluster/index.ts';
import { type FoundCluster, findClusters, isPlainName } from '../member/providers/consul/clusters.ts';
import { GrpcTransport } from '../member/remote/grpc-transport.ts';
import { findOldLibrary } from '../member/remote/old-library.ts';
import type { CliContext } from './context.ts';
import { EXIT, Exit, UsageError } from './exit.ts';
import { findSchemas } from './init/find-schemas.ts';
import { type FirstMembership, firstConfig, offersBetween } from './init/first-config.ts';
import { replacedAddresses } from './init/replaced-addresses.ts';
import { undescribedKinds } from './init/undescribed-kinds.ts';
import { collect, DEFAULT_CONFIG, parseConsulUrl } from './options.ts';
import { tableFor } from './table.ts';

interface InitOptions {
  readonly consul: string;
  readonly schemas: readonly string[];
  readonly include: readonly string[];
  readonly out: string;
  readonly force?: true;
  readonly json?: true;
}

const LOOPBACK = '127.0.0.1';
const HTTP_PORT = 8080;
const NATS_PORT = 4222;
const NATS_TIMEOUT_MS = 1000;
/** Number of members of a cluster that are asked for their version. */
const MAX_ASKED = 5;
/** The kind with which gateways let actors publish to NATS, in C# and in Go clusters. */
const GATEWAY_KINDS = ['gateway.Nats', 'Nats'];

/** `protogate init` */
export function addInit(program: Command, context: CliContext): void {
  program
    .command('init')
    .description('find the clusters in Consul and write a first gateway.yaml')
    .option('--consul <url>', 'Consul agent on this machine; CONSUL_HTTP_TOKEN can contain its token', 'http://127.0.0.1:8500')
    .option(
      '--schemas <path>',
      '.proto file with the services of the kinds, or a folder of them (repeatable); default: search this folder',
      collect,
      [],
    )
    .option('-I, --include <folder>', 'folder for imports only (repeatable)', collect, [])
    .option('--out <file>', 'the new file; - prints it', DEFAULT_CONFIG)
    .option('--force', 'replace an existing file')
    .option('--json', 'print JSON')
    .addHelpText('after', '\nExample:\n  $ protogate init --schemas proto')
    .action((options: InitOptions) => init(options, context));
}

async function init({ consul, schemas: named, include, out, force, json }: InitOptions, context: CliContext): Promise<void> {
  const isReplaced = out !== '-' && existsSync(out);
  if (isReplaced && !force) throw new UsageError(`${out} exists: pass --force to replace it, or --out to write another file`);
  const url = parseConsulUrl(consul);
  const token = context.env['CONSUL_HTTP_TOKEN'];
  const found = await findClusters({ url, ...(token && { token }) }).catch(toError);
  const { clusters, ignored } = found instanceof Error ? { clusters: [], ignored: [] } : found;
  const replaced = isReplaced ? replacedAddresses(out, context.env) : new Map<string, string>();
  const ports = new Ports(replaced);
  const memberships: FirstMembership[] = [];
  for (const cluster of clusters) memberships.push(await membershipOf(cluster, memberships, ports));
  const isTemplate = memberships.length === 0;
  if (isTemplate) {
    const listen = await ports.addressFor('csharp/my-cluster', LOOPBACK, 8090);
    memberships.push({ name: 'main', dialect: 'csharp', cluster: 'my-cluster', kinds: [], listen });
  }
  const hosted = memberships.flatMap(({ kinds }) => kinds);
  const { paths, notes: schemaNotes } = named.length > 0 ? { paths: named, notes: [] } : findSchemas(hosted, include);
  const settings = { memberships: memberships.map(({ name, dialect }) => ({ name, dialect })) };
  const schemas = Schemas.load(paths, undefined, include).withHosted([], settings);
  const http = await ports.addressFor('http', LOOPBACK, HTTP_PORT);
  const text = firstConfig({
    memberships,
    isTemplate,
    consul: { url, hasToken: Boolean(token) },
    http,
    nats: await findNats(),
    schemaPaths: paths.map((path) => fromFile(path, out)),
    importPaths: include.map((path) => fromFile(path, out)),
    schemas,
  });
  if (out === '-') context.stdout.write(text);
  // A template must not replace the configuration of a gateway, for example while Consul is restarted.
  else if (!(isTemplate && isReplaced)) writeFileSync(out, text, { flag: force ? 'w' : 'wx' });
  const { offered: federation, later } = offersBetween(memberships, schemas);
  const notes = [
    ...schemaNotes.map((note) => printable(note)),
    ...(await Promise.all(clusters.map(oldLibraryIn))).flat(),
    ...ignored.map((name) => `Ignored the Consul service ${printable(name)}: a configuration cannot contain this name.`),
    ...(http === `${LOOPBACK}:${HTTP_PORT}` || replaced.has('http') ? [] : [`Port ${HTTP_PORT} is in use, so http.listen is ${http}.`]),
    ...federation.map(({ kind, from, to, as }) => `Members of ${to.join(' and ')} can call ${kind} of ${from}${as ? ` as ${as}` : ''}.`),
    ...later.map(
      ({ kind, from }) => `${kind} of ${from} is not offered to other clusters, because no single service in the schemas describes it.`,
    ),
    ...memberships.flatMap((membership) =>
      undescribedKinds(membership, schemas).suggestions.map(
        ({ question, key }) => `${membership.name}: ${question} See \`${key}\` in the file.`,
      ),
    ),
  ];
  const report = out === '-' ? context.stderr : context.stdout;
  const problem = found instanceof Error ? found.message : `no members of Proto.Actor clusters in Consul at ${url}`;
  if (json) writeJson(report, { file: out, clusters: isTemplate ? [] : memberships, federation, notes, ...(isTemplate && { problem }) });
  else if (isTemplate) {
    const cause = found instanceof Error ? 'Consul' : 'the members';
    report.write(`${[problem, templateRemedy(out, isReplaced, cause, context), ...notes].join('\n')}\n`);
  } else {
    const rows = memberships.map(({ cluster, dialect, kinds }) => [cluster, dialect, kinds.join(', ') || '-']);
    report.write(tableFor({ stdout: report, env: context.env }, {}, ['CLUSTER', 'DIALECT', 'KINDS'], rows));
    const start = `wrote ${out}. Start the gateway: ${context.command} up${out === DEFAULT_CONFIG ? '' : ` -c ${shellWord(out)}`}`;
    report.write(['', ...notes, ...(out === '-' ? [] : [start]), ''].join('\n'));
  }
  if (isTemplate && (found instanceof Error || isReplaced)) throw new Exit(EXIT.failed);
}

/** Says what happened to the file, and what to do. @param missing what has to be started */
function templateRemedy(out: string, isReplaced: boolean, missing: string, { command }: CliContext): string {
  const options = out === '-' ? '' : `${out === DEFAULT_CONFIG ? '' : ` --out ${shellWord(out)}`} --force`;
  const again = `Start ${missing} and run \`${command} init${options}\` again, with \`--consul URL\` if Consul has another address`;
  if (isReplaced) return `${out} stays unchanged. ${again}.`;
  return `${out === '-' ? 'This' : out} is only a template. ${again}. Without Consul, use \`provider: { kubernetes: {} }\`, or list the members in \`provider.static\`. For an example system, run \`${command} demo\`.`;
}

async function membershipOf(
  { name: cluster, dialect, members }: FoundCluster,
  earlier: readonly FirstMembership[],
  ports: Ports,
): Promise<FirstMembership> {
  const { kinds } = new KindDirectory(new ClusterTopology(0n, members, [], []), GATEWAY_KINDS);
  const name = cluster.replaceAll(/[^\w-]/g, '-');
  const isUsed = earlier.some((other) => other.name === name);
  const listen = await ports.addressFor(`${dialect}/${cluster}`, await ownHostTowards(members[0]!.host), 8090);
  return { name: isUsed ? `${name}-${earlier.length}` : name, dialect, cluster, listen, kinds: [...kinds].filter(isPlainName).sort() };
}

/** Old and new versions cannot be in one cluster, so a few members are enough. Some of them can be gateways. */
async function oldLibraryIn({ name, dialect, members }: FoundCluster): Promise<readonly string[]> {
  if (dialect === 'classic') return [];
  const asked = members.slice(0, MAX_ASKED).map((member) => findOldLibrary(new GrpcTransport(), addressOf(member), dialect === 'csharp'));
  const old = (await Promise.all(asked)).find((found) => found !== undefined);
  return old === undefined ? [] : [printable(`The gateway cannot call ${name}: ${old.message}.`)];
}

/** The address of this machine that connections to a host have. Sends nothing. */
async function ownHostTowards(host: string): Promise<string> {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  try {
    socket.connect(9, host);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return LOOPBACK;
  } finally {
    socket.close();
  }
}

/** Selects a port for each address of the configuration: the one of the replaced file, or a free one. */
class Ports {
  readonly #replaced: ReadonlyMap<string, string>;
  readonly #used: Set<number>;

  constructor(replaced: ReadonlyMap<string, string>) {
    this.#replaced = replaced;
    this.#used = new Set(Array.from(replaced.values(), (address) => Number(address.split(':').at(-1))));
  }

  async addressFor(name: string, host: string, first: number): Promise<string> {
    const replaced = this.#replaced.get(name);
    if (replaced !== undefined) return replaced;
    let port = first;
    while (this.#used.has(port) || !(await isFree({ host, port }))) port++;
    this.#used.add(port);
    return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  }
}

/** Returns the URL of the NATS server on this machine, if it accepts clients without credentials. */
async function findNats(): Promise<string | undefined> {
  const socket = connect(NATS_PORT, LOOPBACK);
  try {
    // The server speaks first: `INFO {…}`.
    const [info] = (await within(once(socket, 'data'), NATS_TIMEOUT_MS)) ?? [];
    const isOpen = /^INFO \{/.test(String(info)) && !/"auth_required":true/.test(String(info));
    return isOpen ? `nats://${LOOPBACK}:${NATS_PORT}` : undefined;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

/** Paths in the file are relative to its folder. */
function fromFile(path: string, out: string): string {
  if (isAbsolute(path)) return path;
  const fromFolder = relative(out === '-' ? '.' : dirname(resolve(out)), path) || '.';
  return fromFolder.startsWith('.') ? fromFolder : `./${fromFolder}`;
}
