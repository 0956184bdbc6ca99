import type { DependencyStatus } from '../api/readiness.ts';
import { namedKinds } from '../clusters/named-kinds.ts';
import type { Check, Finding, Subject } from './check.ts';
import { canHostKinds } from './role.ts';

const REMEDIES: Readonly<Record<DependencyStatus['type'], string>> = {
  kind: 'correct the name, or start the members that host the kind',
  store: 'start its server, and check its limits and the permissions of the gateway',
  program: 'start the program, and check its subject',
  stream: 'correct the stream or its durable, and check the connection to NATS',
};

export const dependencyChecks: readonly Check[] = [
  { code: 'PG404', group: 'kinds', title: 'the kinds, stores, programs and streams of the configuration are available', run: findOutages },
];

function findOutages(subject: Subject): readonly Finding[] {
  if (subject.dependencies === undefined) return findUnhosted(subject);
  const outages = subject.dependencies.filter(({ ready }) => !ready);
  const ofStores = outages.filter(({ type }) => type === 'store').map(({ detail }) => detail);
  // The outage of a kind is its cause and its key in the configuration. If the cause is a store, only that store has the right remedy.
  const isRepetition = (outage: string) => ofStores.some((cause) => outage.startsWith(cause));
  return outages
    .filter(({ type, detail }) => type !== 'kind' || !isRepetition(detail))
    .map(({ type, name, membership, detail, remedy = REMEDIES[type] }) => ({
      status: 'error',
      title: type === 'kind' || type === 'store' ? detail : `${type} ${name}: ${detail}`,
      remedy,
      ...(membership !== undefined && { membership }),
    }));
}

/** Without a running gateway. PG401 names the kinds that no schema defines, and PG403 those in `federation`. */
function findUnhosted({ config, catalog, schemas }: Subject): readonly Finding[] {
  const programs = config.programs.map(({ kind }) => schemas.current.findService(kind));
  return [...namedKinds({ ...config, federation: [], programs: [] })].flatMap((named) => {
    const service = schemas.current.serviceOf(named.kind, named.membership);
    const isKnown = catalog.candidates(named.membership).every(({ name, cluster }) => cluster.joined && !canHostKinds(config, name));
    if (!isKnown || service === undefined || programs.includes(service) || catalog.hostsOf(named).length > 0) return [];
    return { status: 'warning', title: `${catalog.noHostOf(named.kind, named.membership)} (${named.key})`, remedy: REMEDIES.kind };
  });
}
