import { ProtogateError, toError } from '../../common/errors.ts';
import { shellWord } from '../../common/output.ts';
import { formatDuration } from '../../common/units.ts';
import { isClusterDialect } from '../../member/dialects/index.ts';
import { type ConsulAgent, ConsulFailure } from '../../member/providers/consul/agent.ts';
import { failingCheck, findFailing, findOtherClusters, requireAccess, requireOneAgent } from '../../member/providers/consul/diagnosis.ts';
import { addressIn, dialectOf, type HealthCheck, type HealthEntry, isPassing, membersIn } from '../../member/providers/consul/entries.ts';
import { GO_MEMBER_ID } from '../../member/remote/peer-form.ts';
import { type Check, type Finding, NotChecked } from './check.ts';
import { remedyFor } from './connection.ts';
import { withAgent } from './consul-agent.ts';
import { listed, problemIn } from './finding.ts';
import { mixedForms } from './members.ts';
import { type CheckedMembership, forEachUserOf } from './provider.ts';
import { hostsActors, noMembers } from './role.ts';

/** How long to watch whether the check of a member fails now and then, in ms: the default TTL of Go members. */
const WATCH_MS = 3000;
/**
 * The check of a new member changes once, when it passes for the first time. Consul numbers all its changes, so some changes of other entries
 * can come in between.
 */
const USUAL_CHANGES = 5;
/** A process can stall for some seconds, for example when its machine is busy. */
const MIN_TTL_MS = 5000;
/** Members gossip several times per second. */
const MAX_GOSSIP_AGE_MS = 2000;

interface Consul extends CheckedMembership {
  readonly agent: ConsulAgent;
  /** All instances of the service. */
  readonly entries: readonly HealthEntry[];
  /** The index of `entries`. */
  readonly index: bigint;
}

type Access = Omit<Consul, 'entries' | 'index'>;

/** Runs a check for each membership that finds its members through Consul. */
function forEachAgent(run: (access: Access) => Promise<readonly Finding[]>): Check['run'] {
  return forEachUserOf('consul', (checked) => withAgent(checked.config, checked.subject, (agent) => run({ agent, ...checked })));
}

/** Runs a check of the entries in Consul, for each service with C# or Go members. */
function forEachService(run: (consul: Consul) => Promise<readonly Finding[]> | readonly Finding[]): Check['run'] {
  return forEachAgent(async (access) =>
    isClusterDialect(access.membership.dialect) ? run({ ...access, ...(await readService(access)) }) : [],
  );
}

/** @throws NotChecked if Consul does not reply */
function readService({ agent, membership, subject }: Access): Promise<Pick<Consul, 'entries' | 'index'>> {
  return agent.health(membership.clusterName, { signal: subject.signal }).catch((error) => {
    throw error instanceof ConsulFailure ? new NotChecked(error.message) : error;
  });
}

/** Checks of Consul and of the registered members: PG201 to PG206. */
export const consulChecks: readonly Check[] = [
  { code: 'PG201', group: 'consul', title: 'Consul replies, and shows its members to this gateway', run: forEachAgent(checkAccess) },
  {
    code: 'PG202',
    group: 'consul',
    title: 'each entry in Consul has its own member id',
    run: forEachService(({ entries }) =>
      membersIn(entries.filter(isPassing)).invalid.map(({ entry, problem }) => ({
        status: 'error',
        title: `a ${problem} prevents C# members from noticing when others join or leave`,
        detail: `service id ${entry.Service.ID}`,
        remedy: removalOf(entry),
        peer: addressIn(entry),
      })),
    ),
  },
  {
    code: 'PG203',
    group: 'consul',
    title: 'all entries in Consul belong to running members',
    run: forEachService(async (consul) => {
      const found = [unstableEntries(consul), failingEntries(consul), failingNode(consul), foreignEntries(consul)];
      return (await Promise.all(found)).flat();
    }),
  },
  { code: 'PG204', group: 'consul', title: 'all members of a Consul service understand each other', run: forEachService(checkLanguages) },
  { code: 'PG205', group: 'consul', title: 'the TTL of the members is long enough', run: forEachService(checkTtl) },
  { code: 'PG206', group: 'consul', title: 'the clusters have members', run: forEachAgent(checkSize) },
];

async function checkAccess({ agent, membership, subject }: Access): Promise<readonly Finding[]> {
  const { signal } = subject;
  try {
    if (!(await agent.hasLeader(signal)))
      return [
        {
          status: 'error',
          title: `the Consul servers of ${agent.url} have no leader`,
          remedy: 'start more than half of the Consul servers',
        },
      ];
    const isHost = hostsActors(subject, membership);
    await requireAccess(agent, membership.clusterName, isHost ? 'write' : 'read', signal);
    if (isHost) await requireOneAgent(agent, signal);
    return [{ status: 'ok', title: `Consul at ${agent.url} replies, and shows its members to this gateway` }];
  } catch (error) {
    if (error instanceof ConsulFailure) {
      const remedy =
        error.statusCode === 403
          ? 'correct memberships[].provider.consul.token'
          : remedyFor(toError(error.cause), {
              name: 'the Consul agent',
              start: 'start the Consul agent, or correct memberships[].provider.consul.url',
              tls: 'memberships[].provider.consul.tls',
              maxConnections: 'limits.http_max_conns_per_client of Consul',
            });
      return [{ status: 'error', title: `Consul at ${agent.url}: ${toError(error.cause).message}`, detail: error.message, remedy }];
    }
    if (error instanceof ProtogateError) return [problemIn(error, 'correct memberships[].provider.consul')];
    throw error;
  }
}

/** Members whose check fails. Other members ignore them. */
function failingEntries({ entries }: Consul): readonly Finding[] {
  const members = new Map<string, string[]>();
  for (const entry of entries) {
    const address = addressIn(entry);
    const check = entry.Checks?.find(({ Status }) => Status !== 'passing');
    const problem = check?.Output.includes('TTL expired')
      ? `the TTL of ${address} has expired: it has ended, or it renews its check too late`
      : failingCheck(entry, address);
    if (problem !== undefined) members.set(problem, [...(members.get(problem) ?? []), address]);
  }
  return Array.from(members, ([title, addresses]) => ({
    status: 'warning',
    title,
    detail: `not accepted as members: ${listed(addresses)}`,
    remedy: 'start the member again, or repair what the check reports',
  }));
}

/** A check of the machine also applies to this gateway, which is not registered yet. */
async function failingNode({ agent, entries, membership, subject }: Consul): Promise<readonly Finding[]> {
  if (entries.length > 0 || !hostsActors(subject, membership)) return [];
  const [name] = await agent.nodeNames(subject.signal);
  if (name === undefined) return [];
  const checks = await agent.nodeChecks(name, subject.signal);
  const title = findFailing(checks, name, '');
  if (title === undefined) return [];
  return [
    { status: 'error', title, remedy: 'repair what the check reports: no member on this machine is accepted until all these checks pass' },
  ];
}

/** Entries whose address leads to another process: the registered one has ended, or it advertises a wrong address. */
async function foreignEntries({ membership: { cluster }, entries, subject }: Consul): Promise<readonly Finding[]> {
  const contacts = (await subject.contacts()).filter((contact) => contact.membership.cluster === cluster);
  const running = new Map(contacts.map(({ address, id }) => [address, id]));
  if (cluster.role === 'member') running.set(cluster.address, cluster.memberId);
  const registered = new Map(entries.map((entry) => [idIn(entry), entry]));
  return entries.filter(isPassing).flatMap((entry): readonly Finding[] => {
    const [peer, listed] = [addressIn(entry), idIn(entry)];
    const id = running.get(peer);
    if (id === undefined || listed === undefined || id === listed) return [];
    const finding = { status: 'error', detail: `listed: ${listed}, running: ${id}`, peer } as const;
    const [check] = ownChecks(entry);
    // A former process was registered before the one that has its address now, and sends no gossip.
    const isNewer = (check?.CreateIndex ?? 0) > (ownChecks(registered.get(id))[0]?.CreateIndex ?? Number.POSITIVE_INFINITY);
    if (isNewer || (cluster.newsOf(listed)?.ageMs ?? Number.POSITIVE_INFINITY) < MAX_GOSSIP_AGE_MS)
      return [
        {
          ...finding,
          title: `two running members advertise ${peer}, so the others block one of them`,
          remedy: 'correct the advertised address of one of them, and restart both',
        },
      ];
    const remedy =
      check === undefined
        ? removalOf(entry)
        : `wait for a minute. If the entry stays, a running member advertises ${peer} too: correct the advertised address of this member`;
    return [{ ...finding, title: `Consul still lists a former process at ${peer}, so members send messages to the wrong one`, remedy }];
  });
}

function removalOf({ Service }: HealthEntry): string {
  return `remove the entry: consul services deregister -id=${shellWord(Service.ID)}`;
}

/** Members whose check fails now and then. The others block such a member, although Consul lists it again. */
async function unstableEntries({ agent, membership, entries, index, subject }: Consul): Promise<readonly Finding[]> {
  const suspects = entries.filter((entry) => ownChecks(entry).some((check) => check.ModifyIndex - check.CreateIndex > USUAL_CHANGES));
  if (suspects.length === 0) return [];
  const before = new Map(suspects.map((entry) => [entry.Service.ID, changesOf(entry)]));
  const later = await agent.health(membership.clusterName, { index, waitMs: WATCH_MS, signal: subject.signal });
  return later.entries
    .filter((entry) => before.has(entry.Service.ID) && before.get(entry.Service.ID) !== changesOf(entry))
    .map((entry) => ({
      status: 'warning',
      title: `the health check of ${addressIn(entry)} fails now and then: its TTL is too short`,
      remedy: 'set a TTL of at least three times the refresh interval: consul.WithTTL in Go, WithServiceTtl in C#',
      peer: addressIn(entry),
    }));
}

function changesOf(entry: HealthEntry): string {
  return ownChecks(entry)
    .map(({ ModifyIndex }) => ModifyIndex)
    .join();
}

/** Without the checks of the Consul node. */
function ownChecks(entry: HealthEntry | undefined): readonly HealthCheck[] {
  return (entry?.Checks ?? []).filter(({ ServiceID }) => ServiceID !== '');
}

function idIn({ Service }: HealthEntry): string | undefined {
  return Service.Meta?.['id'];
}

async function checkLanguages({ membership, entries, subject }: Consul): Promise<readonly Finding[]> {
  const { clusterName, dialect } = membership;
  // This process can be a member for two languages (docs/LIMITS.md).
  const own = new Set(subject.memberships.map(({ cluster }) => cluster.address));
  const addresses = new Map<string, string[]>();
  for (const entry of entries.filter((each) => isPassing(each) && !own.has(addressIn(each)))) {
    const name = dialectOf(clusterName, entry)?.name;
    if (name !== undefined) addresses.set(name, [...(addresses.get(name) ?? []), addressIn(entry)]);
  }
  const detail = Array.from(addresses, ([name, members]) => `${name}: ${listed(members)}`).join('; ');
  if (addresses.size > 1) {
    const title = `the Consul service ${clusterName} contains C# and Go members, which cannot call each other`;
    return [{ status: 'error', title, detail, remedy: 'use one cluster name, and so one Consul service, per language' }];
  }
  const [other] = addresses.keys();
  if (other !== undefined && other !== dialect.name) {
    const title = `the members of ${clusterName} use the dialect ${other}, not ${dialect.name}`;
    return [{ status: 'error', title, detail, remedy: 'correct memberships[].dialect or memberships[].cluster' }];
  }
  return mixedForms(membership, subject);
}

function checkTtl({ config: { memberTtl }, membership, entries, subject }: Consul): readonly Finding[] {
  if (memberTtl !== undefined && memberTtl < MIN_TTL_MS && hostsActors(subject, membership)) {
    const title = `memberTtl is too short: the cluster evicts this gateway when it stalls for ${formatDuration(memberTtl)}`;
    return [{ status: 'warning', title, remedy: 'remove memberships[].memberTtl: the default is 10s' }];
  }
  const hasGo = entries.some((entry) => GO_MEMBER_ID.test(idIn(entry) ?? ''));
  throw new NotChecked(`Consul does not show it${hasGo ? '. Start Go members with consul.WithTTL(15 * time.Second)' : ''}`);
}

/** A wrong cluster name leads to an empty cluster, not to an error. */
async function checkSize(access: Access): Promise<readonly Finding[]> {
  const { agent, membership, subject } = access;
  const { clusterName, cluster } = membership;
  const others = (await readService(access)).entries.filter((entry) => idIn(entry) !== cluster.memberId);
  if (others.length > 0) return [];
  // Consul also returns an empty list if the token may not read it.
  await requireAccess(agent, clusterName, 'read', subject.signal).catch((error) => {
    throw new NotChecked(toError(error).message);
  });
  const joined = subject.memberships.map((each) => each.clusterName);
  return [noMembers(subject, membership, await findOtherClusters(agent, clusterName, joined))];
}
