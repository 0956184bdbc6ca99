import { formatDuration } from '../../common/units.ts';
import { addressOf } from '../../member/cluster/index.ts';
import { hostAndPortOf } from '../../member/cluster/members/member.ts';
import { lookupOf } from '../../member/cluster/placement/lookup-choice.ts';
import { isClusterDialect, type LookupName } from '../../member/dialects/index.ts';
import { GO_MEMBER_ID } from '../../member/remote/peer-form.ts';
import type { Membership } from '../clusters/membership.ts';
import type { MembershipConfig } from '../config/index.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { remedyFor } from './connection.ts';
import type { Contact } from './contacts.ts';
import { listed } from './finding.ts';

/** Members gossip several times per second. */
const MAX_GOSSIP_AGE_MS = 10_000;
/** How many others are asked whether they have blocked a member. */
const MAX_ASKED = 3;

interface Members {
  readonly membership: Membership;
  readonly config: MembershipConfig;
  readonly contacts: readonly Contact[];
  readonly signal: AbortSignal;
}

/** Runs a check for each membership, with the replies of its members. */
export function forEachMembership(run: (members: Members) => Promise<readonly Finding[]> | readonly Finding[]): Check['run'] {
  return async (subject: Subject) => {
    const contacts = await subject.contacts();
    const findings = subject.memberships.map(async (membership) => {
      const config = subject.config.memberships.find(({ name }) => name === membership.name)!;
      const own = contacts.filter((contact) => contact.membership === membership);
      const found = await run({ membership, config, contacts: own, signal: subject.signal });
      return found.map((finding) => ({ membership: membership.name, ...finding }));
    });
    return (await Promise.all(findings)).flat();
  };
}

/** Checks what gossip tells about each member. Only a member receives gossip. */
function forEachGossiper(run: (membership: Membership) => readonly Finding[]): Check['run'] {
  return ({ memberships }) => {
    const members = memberships.filter(({ cluster, dialect }) => cluster.joined && cluster.role === 'member' && isClusterDialect(dialect));
    if (members.length === 0) throw new NotChecked('this process receives no gossip, because it is only a client');
    return members.flatMap((membership) => run(membership).map((finding) => ({ membership: membership.name, ...finding })));
  };
}

/** Checks of the other members, and of the connections to them: PG301 to PG308. */
export const memberChecks: readonly Check[] = [
  { code: 'PG301', group: 'members', title: 'all members reply', run: forEachMembership(checkReplies) },
  {
    code: 'PG302',
    group: 'members',
    title: 'all members can connect to this gateway',
    run: forEachMembership(({ membership, contacts }) => {
      const silent = contacts.filter(({ failure, replies }) => failure === undefined && !replies).map(({ address }) => address);
      if (silent.length === 0) return [];
      return [
        {
          status: 'error',
          title: `members cannot connect to this gateway at ${membership.cluster.address}, so calls get no reply`,
          detail: listed(silent),
          remedy: 'set memberships[].advertise to an address that all members can reach, and open its port in the firewall',
        },
      ];
    }),
  },
  {
    code: 'PG303',
    group: 'members',
    title: 'all members send gossip',
    run: forEachGossiper(({ cluster }) =>
      cluster.members.flatMap((member): readonly Finding[] => {
        const ageMs = cluster.newsOf(member.id)?.ageMs ?? 0;
        if (member.id === cluster.memberId || ageMs < MAX_GOSSIP_AGE_MS) return [];
        const title = `${addressOf(member)} has sent no gossip for ${formatDuration(Math.round(ageMs / 1000) * 1000)}`;
        return [{ status: 'warning', title, remedy: 'check whether this process is frozen or overloaded', peer: addressOf(member) }];
      }),
    ),
  },
  {
    code: 'PG304',
    group: 'members',
    title: 'all members have the same member list',
    run: forEachGossiper(({ cluster }) => {
      const { hash } = cluster.topology;
      const others = cluster.members.filter(({ id }) => (cluster.newsOf(id)?.topologyHash ?? hash) !== hash && id !== cluster.memberId);
      if (others.length === 0) return [];
      return [
        {
          status: 'warning',
          title: `members disagree about the member list, so an actor can run twice: ${listed(others.map(addressOf))}`,
          remedy: 'wait for some seconds if a member has just joined or left. Otherwise restart these members one after the other',
        },
      ];
    }),
  },
  { code: 'PG305', group: 'members', title: 'no member is blocked by others', run: forEachMembership(checkBlocked) },
  { code: 'PG306', group: 'members', title: 'all members use the same identity lookup', run: forEachMembership(checkLookups) },
  {
    code: 'PG307',
    group: 'members',
    title: 'the members have no defects that this gateway has to avoid',
    run: forEachMembership(({ contacts }) => {
      const older = contacts.filter(({ form }) => form === 'P').map(({ address }) => address);
      if (older.length === 0) return [];
      const title = 'Go members from before 2025-08 crash when they receive a message of an unknown type';
      return [{ status: 'info', title, detail: listed(older), remedy: 'use their own .proto files in schemas, or update protoactor-go' }];
    }),
  },
  {
    code: 'PG308',
    group: 'members',
    title: 'either all members use TLS, or none',
    run: forEachMembership(({ config, contacts }) =>
      contacts
        .filter((contact) => differsInTls(contact, config))
        .map(({ address, expects, failure }) => ({
          status: 'error',
          title:
            expects === 'tls' ? `${address} uses TLS, but this gateway does not` : `${address} does not use TLS, but this gateway does`,
          ...(failure !== undefined && { detail: failure }),
          remedy: expects === 'tls' ? 'set memberships[].tls' : 'remove memberships[].tls, or set up TLS in all members',
          peer: address,
        })),
    ),
  },
];

function differsInTls({ expects }: Contact, { tls }: MembershipConfig): boolean {
  return expects !== undefined && (expects === 'tls') !== (tls?.client === true);
}

function checkReplies({ membership, config, contacts }: Members): readonly Finding[] {
  const failed = contacts.filter(
    (contact) => contact.failure !== undefined && contact.unusable === undefined && !differsInTls(contact, config),
  );
  const replied = contacts.filter(({ failure }) => failure === undefined);
  const start = remedyForRefusal(config);
  const findings = failed.map(({ address, failure = '', cause, expects }): Finding => {
    // The member closes the connection, and does not say why.
    const isOwnCertificate = expects === 'tls' && membership.cluster.remote.certificateProblem !== undefined;
    const remedy = isOwnCertificate
      ? 'replace the file in memberships[].tls.cert'
      : remedyFor(cause, { name: 'this member', start, tls: 'memberships[].tls' });
    return { status: 'error', title: failure, remedy, peer: address };
  });
  if (replied.length === 0) return findings;
  const slowest = Math.max(...replied.map(({ ms }) => ms));
  const title = `${replied.length} ${replied.length === 1 ? 'member replies' : 'members reply'} within ${slowest} ms`;
  const detail = listed(replied.map(({ address, form }) => `${address} (${membership.dialect.name}${form ? `, form ${form}` : ''})`));
  return [...findings, { status: 'ok', title, detail }];
}

/** What to do if nobody listens at the address of a member. */
function remedyForRefusal({ provider }: MembershipConfig): string {
  if ('static' in provider) return 'start the member, or correct its address in memberships[].provider.static.members';
  if ('kubernetes' in provider) return 'let the member listen on the IP address of its pod, or delete the pod if the member has ended';
  return 'wait for a minute if it has ended. If Consul still lists it then, it runs: correct the address that it advertises';
}

/** A blocked Go member runs and is registered, but hosts nothing. Only a restart helps (cluster.md §2.5). */
async function checkBlocked({ membership: { cluster, dialect }, config, contacts, signal }: Members): Promise<readonly Finding[]> {
  if (!isClusterDialect(dialect)) return [];
  const isOnKubernetes = 'kubernetes' in config.provider;
  const running = contacts.filter(({ id, failure }) => id !== undefined && failure === undefined);
  const findings = running.map(async ({ id, listedId, address }, i): Promise<readonly Finding[]> => {
    const others = [...running.slice(i + 1), ...running.slice(0, i)].slice(0, MAX_ASKED).map((other) => other.address);
    // Go members on Kubernetes block the id in the label (kubernetes.md §5). A gateway has only one id, which blocked members block too.
    const hasTwoIds = isOnKubernetes && dialect.kubernetes.hasSecondId;
    if (hasTwoIds && id === listedId) return [];
    const member = { memberId: (hasTwoIds ? listedId : id) as string, address };
    const hasBlocked = async (other: string) => (await cluster.remote.identifyAs(other, member, signal).catch(() => undefined))?.blocked;
    const [itself, ...replies] = await Promise.all([address, ...others].map(hasBlocked));
    const blockers = others.filter((_, index) => replies[index]);
    if (!itself && blockers.length === 0) return [];
    return [
      {
        status: 'error',
        title: `${address} is blocked by ${blockers.length > 0 ? listed(blockers) : 'other members'}, so it hosts no actors`,
        remedy: isOnKubernetes
          ? `delete the pod of this member${hasTwoIds ? ': a Go member keeps its blocked id if only its container restarts' : ''}`
          : 'restart this member. If it is a Go member, also set its TTL to 15 s (consul.WithTTL)',
        peer: address,
      },
    ];
  });
  return (await Promise.all(findings)).flat();
}

async function checkLookups({ membership, config, contacts, signal }: Members): Promise<readonly Finding[]> {
  const { cluster, dialect } = membership;
  if (!isClusterDialect(dialect) || Object.keys(dialect.lookups).length === 0) return [];
  const lookups = new Map<LookupName, string[]>();
  const ask = async ({ address, id = '' }: Contact) => {
    const name = await lookupOf([{ id, ...hostAndPortOf(address), kinds: [] }], dialect, cluster.system, signal).catch(() => undefined);
    if (name !== undefined) lookups.set(name, [...(lookups.get(name) ?? []), address]);
  };
  await Promise.all(contacts.filter(({ replies }) => replies).map(ask));
  const detail = Array.from(lookups, ([name, members]) => `${name}: ${listed(members)}`).join('; ');
  if (lookups.size > 1) {
    const title = 'members use different identity lookups, so actors can run twice or not start';
    return [{ status: 'error', title, detail, remedy: 'use the same identity lookup in all members' }];
  }
  const [theirs] = lookups.keys();
  if (theirs === undefined || config.lookup === undefined || config.lookup === theirs) return [];
  const title = `the members use the identity lookup ${theirs}, not ${config.lookup}`;
  return [{ status: 'error', title, detail, remedy: 'remove memberships[].lookup: the gateway then uses the lookup of the members' }];
}

/** Finds Go members with different wire forms in one cluster. */
export async function mixedForms(membership: Membership, subject: Subject): Promise<readonly Finding[]> {
  // Gateways understand both forms. Their ids have another format.
  const contacts = (await subject.contacts()).filter(({ membership: own, id = '' }) => own === membership && GO_MEMBER_ID.test(id));
  const withForm = (form: string) => contacts.filter((contact) => contact.form === form).map(({ address }) => address);
  const [older, newer] = [withForm('P'), withForm('S')];
  if (older.length === 0 || newer.length === 0) return [];
  return [
    {
      status: 'error',
      title: `${membership.clusterName} contains Go members from before and after 2025-08, which cannot call each other`,
      detail: `form P: ${listed(older)}; form S: ${listed(newer)}`,
      remedy: 'build all members with the same version of protoactor-go, or use two cluster names',
    },
  ];
}
