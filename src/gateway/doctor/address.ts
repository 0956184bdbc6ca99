import { lookup } from 'node:dns/promises';
import { get as httpGet } from 'node:http';
import { get as httpsGet } from 'node:https';
import { json } from 'node:stream/consumers';
import { toError } from '../../common/errors.ts';
import { isLocalAddress } from '../../common/local-address.ts';
import { isFree } from '../../common/port.ts';
import { within } from '../../common/waiting.ts';
import { GrpcTransport } from '../../member/remote/index.ts';
import { GO_MEMBER_ID, PeerForms } from '../../member/remote/peer-form.ts';
import type { ReadinessReport } from '../api/readiness.ts';
import type { Membership } from '../clusters/membership.ts';
import { formatHostPort, type GatewayConfig, type HostPort } from '../config/index.ts';
import { clusterOptions } from '../config/membership-options.ts';
import { examineCertificates } from './certificate.ts';
import type { Check, Finding, Subject } from './check.ts';

/** How long the gateway may take to reach its own address, in ms. */
const OWN_ADDRESS_MS = 3000;
const READY_MS = 1000;

/** Checks of the addresses of this gateway: PG105 and PG106. */
export const addressChecks: readonly Check[] = [
  {
    code: 'PG105',
    group: 'machine',
    title: 'members can use the advertised addresses',
    run: async (subject) => (await Promise.all(subject.memberships.map((membership) => examineAddress(membership, subject)))).flat(),
  },
  { code: 'PG106', group: 'machine', title: 'no other process uses the ports', run: examinePorts },
];

async function examineAddress(membership: Membership, { config }: Subject): Promise<readonly Finding[]> {
  const { cluster, name } = membership;
  const index = config.memberships.findIndex((each) => each.name === name);
  const remedy = `set memberships[${index}].advertise to an address at which the members can connect to this machine`;
  // PG107 reports it.
  if (examineCertificates({ config }).some((finding) => finding.status === 'error' && finding.membership === name)) return [];
  const result = await within(
    cluster.listen().then(() => 'reached', toError),
    OWN_ADDRESS_MS,
  );
  const { listen, advertise = listen } = config.memberships[index]!;
  const address = formatHostPort(advertise);
  if (result !== 'reached') {
    const detail = result instanceof Error ? result.message : `no reply within ${OWN_ADDRESS_MS} ms`;
    // The client uses another port, which a firewall or a port mapping may not let through.
    if (isPortTaken(membership, config)) return [{ status: 'skipped', title: `the address ${address}`, detail, membership: name }];
    return [
      { status: 'error', title: `the advertised address ${address} does not lead to this gateway`, detail, remedy, membership: name },
    ];
  }
  if (!isLoopback(advertise.host)) return [];
  const others = cluster.members.filter(({ id }) => id !== cluster.memberId);
  const distant = await Promise.all(others.map(async ({ host }) => ((await isThisMachine(host)) ? [] : [host])));
  const [host] = distant.flat();
  if (host === undefined) return [];
  const title = `members on other machines, such as ${host}, cannot connect to ${advertise.host}`;
  return [{ status: 'error', title, detail: 'without this connection, no call gets a reply', remedy, membership: name }];
}

async function examinePorts(subject: Subject): Promise<readonly Finding[]> {
  const { config, memberships, isRunning } = subject;
  if (isRunning) return [];
  const taken: { key: string; address: HostPort; membership?: Membership }[] = memberships.flatMap((membership) => {
    const index = config.memberships.findIndex(({ name }) => name === membership.name);
    return isPortTaken(membership, config)
      ? [{ key: `memberships[${index}].listen`, address: config.memberships[index]!.listen, membership }]
      : [];
  });
  if (config.http !== undefined && !(await isFree(config.http.listen))) taken.push({ key: 'http.listen', address: config.http.listen });
  if (taken.length === 0) return [];
  if (await isGatewayRunning(config)) return [];
  const findings = taken.map(async ({ key, address, membership }): Promise<Finding> => {
    if (membership !== undefined && (await isGateway(membership, subject)))
      return {
        status: 'info',
        title: `a gateway already runs at ${formatHostPort(address)}`,
        detail: `if it is another one, change ${key}`,
      };
    return {
      status: 'error',
      title: `another process uses the port of ${formatHostPort(address)}`,
      remedy: `end that process (ss -ltnp 'sport = :${address.port}'), or change ${key}`,
    };
  });
  return Promise.all(findings);
}

/** Whether the node at the configured address is protogate: its ids and its reply to a probe differ from those of others (remote.md §10.4). */
async function isGateway({ name, cluster }: Membership, { config, certificates }: Subject): Promise<boolean> {
  const membership = config.memberships.find((each) => each.name === name)!;
  const { listen, advertise = listen } = membership;
  const address = formatHostPort(advertise);
  const connection = new GrpcTransport(clusterOptions(membership, config.limits, certificates).remote).connect(address);
  const recognize = async () => {
    const { id } = await cluster.remote.identify(address);
    if (membership.dialect === 'classic') return id !== address;
    return !GO_MEMBER_ID.test(id) && (await new PeerForms(undefined).probe(id, connection)) === 'S';
  };
  try {
    return (await within(recognize(), READY_MS)) === true;
  } catch {
    return false;
  } finally {
    connection.close();
  }
}

function isPortTaken({ name, cluster }: Membership, { memberships }: GatewayConfig): boolean {
  const { port } = memberships.find((each) => each.name === name)!.listen;
  const used = cluster.remote.port;
  return port !== 0 && used !== 0 && used !== port;
}

/** Whether the process at `http.listen` is a gateway with the same memberships. */
async function isGatewayRunning({ http, memberships }: GatewayConfig): Promise<boolean> {
  if (http === undefined) return false;
  const { host, port } = http.listen;
  const response = new Promise<unknown>((resolve, reject) => {
    const options = { host, port, path: '/readyz', agent: false, timeout: READY_MS };
    // The certificate is for another name. Nothing secret is sent.
    const request = http.tls === undefined ? httpGet(options) : httpsGet({ ...options, rejectUnauthorized: false });
    request.once('response', (incoming) => json(incoming).then(resolve, reject));
    request.once('timeout', () => request.destroy());
    request.once('error', reject);
  });
  const report = (await within(response, READY_MS).catch(() => undefined)) as Partial<ReadinessReport> | undefined;
  return Object.keys(report?.memberships ?? {}).join() === memberships.map(({ name }) => name).join();
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127\..*|::1)$/.test(host);
}

/** Also true if the name is unknown here, because then nothing is certain. */
async function isThisMachine(host: string): Promise<boolean> {
  const found = await lookup(host).catch(() => undefined);
  return found === undefined || isLoopback(found.address) || isLocalAddress(found.address);
}
