import { addressOf } from '../../member/cluster/index.ts';
import { sharedKindsProblem } from '../../member/cluster/placement/lookup-choice.ts';
import { FALLBACK_TOPIC_KIND, isClusterDialect, TOPIC_KIND } from '../../member/dialects/index.ts';
import { isSystemKind } from '../clusters/kind-directory.ts';
import type { Membership } from '../clusters/membership.ts';
import type { Check, Finding, Subject } from './check.ts';
import { listed } from './finding.ts';
import { hostsActors } from './role.ts';

/** Names the work that a member cannot leave to the application (docs/membership.md#what-a-member-takes-over). */
export const sharedWorkCheck: Check = {
  code: 'PG309',
  group: 'members',
  title: 'this gateway takes over no work of the other members',
  run: (subject) =>
    subject.memberships
      .filter((each) => each.cluster.joined && isClusterDialect(each.dialect))
      .flatMap((each) => Array.from(sharedWork(each, subject), (found) => ({ status: 'info', membership: each.name, ...found }) as const)),
};

function* sharedWork(
  membership: Membership,
  subject: Subject,
): Iterable<Omit<Finding, 'status'> & { readonly status?: 'warning' | 'error' }> {
  const { name, cluster } = membership;
  const { config } = subject;
  const isMember = hostsActors(subject, membership);
  const { hostTopics, memberStrategy = 'round-robin', kinds: entries = [] } = membership.config;
  const exceptions = entries.flatMap((entry) => ((entry.memberStrategy ?? memberStrategy) === memberStrategy ? [] : entry.kind));
  const others = cluster.members.filter(({ id, kinds }) => id !== cluster.memberId && !kinds.includes(FALLBACK_TOPIC_KIND));
  const routes = [...config.routes, ...config.streams.map(({ route }) => route)];
  const usesTopics = routes.some(({ topic, membership: only = name }) => topic && only === name);
  // A client uses the fallback topics of other processes.
  if (usesTopics && hostTopics === undefined && cluster.pubSub.usesFallback && (isMember || cluster.members.length > 0))
    yield {
      status: 'warning',
      title: 'no member hosts topics, so this gateway uses fallback topics: subscribers that an application has stored get no messages',
      remedy:
        'set memberships[].hostTopics to false if C# or Go members belong to this cluster, and otherwise to true in a process without role: client',
    };
  if (!isMember || others.length === 0) return;
  const programs = config.programs.filter((program) => program.in === name).map(({ kind }) => membership.dialect.grain.kindNameOf(kind));
  const hosts = (kind: string) => (kind === TOPIC_KIND ? hostTopics === true : programs.includes(kind));
  const problem = sharedKindsProblem(membership.dialect, cluster.lookup, others, hosts);
  if (problem !== undefined) yield { status: 'error', title: 'this gateway cannot join', detail: problem };
  if (cluster.lookup === 'partition')
    yield {
      title: 'Go libraries of 2022 can start actors twice when a member joins or leaves, also if that member is this gateway',
      remedy: 'use the identity lookup disthash in the members, or a library from 2023-04 or later',
    };
  if (hostTopics === true)
    yield {
      title: 'this gateway hosts a share of the topics: subscribers that other members have stored get no messages from these topics',
      detail: `other hosts: ${listed(others.map(addressOf))}`,
      remedy: 'remove memberships[].hostTopics if the application stores subscribers',
    };
  if (cluster.lookup === 'partition-identity')
    yield {
      title: `this gateway chooses the member for a share of all new actors, by ${memberStrategy}: strategies of the application do not apply there`,
      ...(exceptions.length > 0 && { detail: `kinds with another strategy: ${listed(exceptions)}` }),
      remedy: 'set memberships[].memberStrategy to the strategy of the members, and kinds[].memberStrategy for kinds with their own',
    };
  const shared = [...cluster.remote.hostedKinds].filter((kind) => !isSystemKind(kind) && others.some(({ kinds }) => kinds.includes(kind)));
  if (shared.length > 0)
    yield {
      title: `this gateway runs a share of the actors of ${listed(shared)}, which other members host too`,
      remedy: 'use the same logic and the same stored state in both, or rename the kind',
    };
  yield {
    title:
      'members wait for this gateway in gossip: a consensus on keys of the application is never reached, because the gateway sets none',
    detail: 'the gateway is also in the member list, where an application can count it or choose it as its leader',
  };
}
