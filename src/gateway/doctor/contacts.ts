import { connect as connectTls } from 'node:tls';
import { ProtogateError, toError } from '../../common/errors.ts';
import { addressOf, type Member } from '../../member/cluster/index.ts';
import { ownAddressOf, UnusableAddress } from '../../member/cluster/liveness/own-address.ts';
import { handshake, memberReplies } from '../../member/cluster/liveness/probe.ts';
import { hostAndPortOf, isClientId } from '../../member/cluster/members/member.ts';
import { isClusterDialect } from '../../member/dialects/index.ts';
import { dialectOf, isPassing, membersIn } from '../../member/providers/consul/entries.ts';
import { listingOf } from '../../member/providers/kubernetes/listing.ts';
import { OldLibrary } from '../../member/remote/old-library.ts';
import type { WireForm } from '../../member/wire/index.ts';
import type { Membership } from '../clusters/membership.ts';
import type { Subject } from './check.ts';
import { withAgent } from './consul-agent.ts';

/** Time limit of a handshake or of one reply, in ms. */
const REPLY_MS = 1500;
/** A request can get lost with a connection that ends. */
const MAX_REQUESTS = 2;

/** A member as its provider lists it. The handshake of a static member shows its id. */
type Listed = Pick<Member, 'host' | 'port'> & { readonly id?: string };

/** What the node at the address of a member has replied. */
export interface Contact {
  readonly membership: Membership;
  readonly address: string;
  /** Set if the member advertises another address than the list has. `address` is the one that this process uses. */
  readonly names?: { readonly listed: string; readonly own: string };
  /** Why a node that runs cannot be called: an OldLibrary or an UnusableAddress. */
  readonly unusable?: ProtogateError;
  /** The id in Consul, or in the label of its pod. Undefined in a static member list. */
  readonly listedId: string | undefined;
  /** The id of the node that listens there. Undefined if the handshake failed. */
  readonly id?: string;
  /** Why the handshake failed. */
  readonly failure?: string;
  /** The error of gRPC, or that of the time limit. */
  readonly cause?: Error | undefined;
  /** What the node expects. Only known if the handshake failed but the port accepts connections. */
  readonly expects?: 'tls' | 'plain text' | undefined;
  /** Duration of the handshake, in ms. */
  readonly ms: number;
  /** Whether the node has replied to a request. To reply, it connects to this process. */
  readonly replies: boolean;
  /** Undefined if it is not known. */
  readonly form?: WireForm | undefined;
}

type Contacted = Pick<Subject, 'config' | 'memberships' | 'certificates' | 'pods'>;

/** Connects to all members of all memberships. */
export async function contactMembers(subject: Contacted, signal?: AbortSignal): Promise<readonly Contact[]> {
  const contacts = subject.memberships.map(async (membership) => {
    const { cluster } = membership;
    const listed = await listedMembers(membership, subject);
    const others = listed.filter((member) => member.id !== cluster.memberId && addressOf(member) !== cluster.address);
    return Promise.all(others.map((member) => contact(membership, member, signal)));
  });
  return (await Promise.all(contacts)).flat();
}

/** Reads the list again, because the list of this process lacks the members that are blocked or have never replied. */
async function listedMembers({ name, dialect, clusterName, cluster }: Membership, subject: Contacted): Promise<readonly Listed[]> {
  const config = subject.config.memberships.find((each) => each.name === name)!;
  if ('static' in config.provider)
    return config.provider.static.members.map((member) => hostAndPortOf(typeof member === 'string' ? member : member.address));
  if (!isClusterDialect(dialect)) return cluster.members;
  const read = async () => {
    const list = await subject.pods(config);
    if (list !== undefined) return listingOf(list.pods, dialect).members.map(({ member }) => member);
    return withAgent(config, subject, async (agent) => {
      const { entries } = await agent.health(clusterName);
      return membersIn(entries.filter((entry) => isPassing(entry) && dialectOf(clusterName, entry) === dialect)).members;
    });
  };
  // PG201 and PG211 say why the list cannot be read.
  return read().catch(() => []);
}

async function contact(membership: Membership, member: Listed, signal: AbortSignal | undefined): Promise<Contact> {
  const { remote, system, dialect, members } = membership.cluster;
  const address = addressOf(member);
  const startedMs = performance.now();
  const found = await handshake(remote, address, { signal, timeoutMs: REPLY_MS });
  const contact = { membership, address, listedId: member.id, ms: Math.round(performance.now() - startedMs) };
  if (found instanceof OldLibrary) return { ...contact, failure: found.message, unusable: found, replies: false };
  if (found instanceof Error) {
    const failure =
      found.name === 'TimeoutError' ? `${address} does not reply: its process is frozen, or a firewall drops packets` : found.message;
    const cause = found instanceof ProtogateError ? (found.cause as Error | undefined) : found;
    return { ...contact, failure, cause, expects: await expectationOf(member), replies: false };
  }
  const { id } = found;
  // A static list can also lead to clients, such as gateways that host nothing, and to another name of this process.
  if (!isClusterDialect(dialect) || isClientId(id) || id === system.id) return { ...contact, id, replies: true };
  // A static list uses the address that the member advertises.
  const inUse = member.id === undefined ? members.find((each) => each.id === id) : undefined;
  const used = inUse === undefined ? address : addressOf(inUse);
  const options = { signal, timeoutMs: REPLY_MS, attempts: MAX_REQUESTS };
  const replies = await memberReplies({ system, dialect }, used, options);
  // An old C# node shows its version only after it has refused a request.
  const own = await (replies
    ? ownAddressOf({ system, remote, dialect }, { address: used, id }, options).catch(toError)
    : handshake(remote, address, options));
  if (own instanceof OldLibrary || own instanceof UnusableAddress)
    return { ...contact, failure: own.message, unusable: own, replies: false };
  const form = remote.endpoints.find((endpoint) => endpoint.address === used)?.form;
  const advertised = typeof own === 'string' ? own : used;
  return { ...contact, address: used, id, replies, form, ...(advertised !== address && { names: { listed: address, own: advertised } }) };
}

function expectationOf({ host, port }: Listed): Promise<Contact['expects']> {
  return new Promise((resolve) => {
    const socket = connectTls({ host, port, rejectUnauthorized: false, ALPNProtocols: ['h2'], timeout: REPLY_MS });
    const settle = (expected: Contact['expects']) => {
      socket.destroy();
      resolve(expected);
    };
    let isConnected = false;
    socket.once('connect', () => {
      isConnected = true;
    });
    socket.once('secureConnect', () => settle('tls'));
    socket.once('timeout', () => settle(undefined));
    // A node with TLS sends an alert if it refuses this connection, for example because it requires a client certificate.
    socket.once('error', ({ code = '' }: NodeJS.ErrnoException) =>
      settle(code.includes('ALERT') ? 'tls' : isConnected ? 'plain text' : undefined),
    );
  });
}
