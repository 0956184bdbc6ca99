import { toError } from '../../common/errors.ts';
import { prefixed } from '../../common/problem.ts';
import { hasActor } from '../../member/cluster/liveness/probe.ts';
import { isClusterDialect, lookupError } from '../../member/dialects/index.ts';
import { keyOf, offeredName } from '../checks/federation.ts';
import type { Membership } from '../clusters/membership.ts';
import { UnhostedKinds } from '../clusters/unhosted-kinds.ts';
import { HomeKind } from '../federation/home-kind.ts';
import { conflictingMembers, describeConflict } from '../federation/offer.ts';
import { findKindProblem } from '../schemas/kind-problem.ts';
import { addKind } from '../schemas/kind-services.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { listed, problemIn } from './finding.ts';
import { canHostKinds, hostsActors } from './role.ts';

/** Time limit for the reply of an actor, in ms. */
const REPLY_MS = 1500;
const ONLY_WHILE_RUNNING = 'this gateway hosts it for a program when it runs';

/** Checks of the kinds that this gateway calls and offers: PG401 to PG403. */
export const kindChecks: readonly Check[] = [
  {
    code: 'PG401',
    group: 'kinds',
    title: 'the kinds of the configuration exist, and the schemas define all kinds',
    run: (subject) => subject.memberships.filter(({ cluster }) => cluster.joined).flatMap((membership) => checkKinds(membership, subject)),
  },
  { code: 'PG402', group: 'kinds', title: 'the virtual actor of --probe can be activated', run: probe },
  { code: 'PG403', group: 'kinds', title: 'members of other clusters can call the kinds in federation', run: checkFederation },
];

function checkKinds(membership: Membership, subject: Subject): readonly Finding[] {
  const { config, catalog, schemas } = subject;
  const { name, kinds, cluster } = membership;
  const findings: Finding[] = new UnhostedKinds({ ...config, federation: [] }, catalog, schemas)
    .in(membership)
    .map((problem) => ({ ...problemIn(problem, 'correct the name, or start the members that host the kind'), status: 'warning' }));
  // If this gateway hosts actors, perhaps it only gets calls.
  if (membership.lacksKinds && cluster.members.length > 0 && !hostsActors(subject, membership)) {
    const title = `the static member list of ${name} contains no kinds, so their actors cannot be called`;
    findings.push({ status: 'warning', title, remedy: 'write { address, kinds } in memberships[].provider.static.members' });
  }
  for (const { kind, replies } of membership.config.kinds ?? []) {
    const mayBeOwn = replies !== undefined || canHostKinds(config, name);
    // Only a running gateway knows all its own kinds.
    if (cluster.members.some((member) => member.kinds.includes(kind)) || (!subject.isRunning && mayBeOwn)) continue;
    const problem = prefixed(`no member hosts ${kind} (kinds of the membership ${name})`, catalog.hint(kind, name));
    findings.push({ ...problemIn(problem, 'write the name that `protogate kinds` shows'), status: 'warning' });
  }
  const undescribed = schemas.incomplete ? [] : kinds.kinds.filter((kind) => findKindProblem(kind, name, schemas.current) !== undefined);
  const isAmbiguous = (kind: string) => schemas.current.kinds.of(kind, name).length > 1;
  for (const group of [undescribed.filter((kind) => !isAmbiguous(kind)), undescribed.filter(isAmbiguous)]) {
    const [first] = group;
    const detail = group.length > 1 ? `all such kinds: ${listed(group)}` : undefined;
    if (first !== undefined)
      findings.push({ ...problemIn(findKindProblem(first, name, schemas.current)!), status: 'warning', ...(detail && { detail }) });
  }
  for (const kind of kinds.kinds) {
    const service = schemas.current.kinds.isOnlySimilar(kind, name) ? schemas.current.serviceOf(kind, name) : undefined;
    if (service === undefined) continue;
    const title = `the gateway guesses that ${service.name} describes the kind ${kind}`;
    findings.push({ status: 'info', title, remedy: `if it does not, ${addKind(kind, false, name)}, or name another service there` });
  }
  const single = kinds.kinds.filter((kind) => kinds.hostsOf(kind).length === 1);
  if (single.length > 0 && isClusterDialect(membership.dialect))
    findings.push({ status: 'info', title: `only one member hosts ${listed(single)}: if it fails, these actors are not available` });
  return findings.map((finding) => ({ membership: name, ...finding }));
}

async function probe({ probe: wanted, config, isRunning, catalog, schemas, signal }: Subject): Promise<readonly Finding[]> {
  if (wanted === undefined) throw new NotChecked('add --probe KIND/ID: it activates this actor');
  const remedy = 'correct --probe, or start the members that host the kind';
  try {
    const found = catalog.find(wanted.kind);
    if (found === undefined && !isRunning && hasProgram(config, schemas, wanted.kind))
      return [{ status: 'skipped', title: `no member hosts ${wanted.kind} yet`, detail: ONLY_WHILE_RUNNING }];
    if (found === undefined) return [problemIn(prefixed(`no member hosts the kind ${wanted.kind}`, catalog.hint(wanted.kind)), remedy)];
    const { membership, kind } = found;
    const startedMs = performance.now();
    const result = await membership.cluster.get(wanted.identity, kind, signal);
    if (result.status !== 'OK') throw lookupError(result.status, wanted.identity, kind, result.why);
    const active = `${kind}/${wanted.identity} is active on ${result.pid.address}`;
    const title = `${active}, found in ${Math.round(performance.now() - startedMs)} ms`;
    // Kotlin nodes do not reply to this request.
    if (isClusterDialect(membership.dialect) && (await hasActor(result.pid, membership.cluster.system, signal, REPLY_MS)) === undefined)
      return [
        {
          status: 'error',
          title: `${active}, but does not reply within ${REPLY_MS} ms: it is busy or hung`,
          remedy: 'find the call that it handles, or restart its member. Give the actor a time limit for its calls to others',
          membership: membership.name,
        },
      ];
    return [{ status: 'info', title, detail: 'this check has activated the actor if it was not active', membership: membership.name }];
  } catch (error) {
    signal.throwIfAborted();
    return [problemIn(toError(error), remedy)];
  }
}

/** Reports for each entry who hosts the kind, and the name that callers use. */
function checkFederation(subject: Subject): readonly Finding[] {
  const { config, isRunning, catalog, schemas } = subject;
  if (config.federation.length === 0) throw new NotChecked('the configuration has no federation');
  return config.federation.flatMap((entry, index): readonly Finding[] => {
    const key = keyOf(entry, index);
    const from = catalog.membership(entry.from);
    const unknown = ({ name, whyNotJoined }: Membership): Finding => ({
      status: 'skipped',
      title: `${key}: the members of ${name} are not known`,
      detail: whyNotJoined,
    });
    if (!from.cluster.joined) return [unknown(from)];
    const home = new HomeKind(entry.kind, from, catalog, schemas);
    const { fullName } = home;
    if (fullName === undefined && !isRunning && hasProgram(config, schemas, entry.kind, entry.from))
      return [
        {
          status: 'skipped',
          title: `${key}: no member hosts ${entry.kind} yet`,
          detail: ONLY_WHILE_RUNNING,
        },
      ];
    if (fullName === undefined && !isRunning && canHostKinds(config, entry.from)) {
      const title = `${key}: the members that host ${entry.kind} are not known`;
      return [{ status: 'skipped', title, detail: 'only a running gateway has loaded the module in `host`' }];
    }
    if (fullName === undefined) {
      const named = { key, kind: entry.kind, membership: entry.from, to: entry.to };
      const unhosted = new UnhostedKinds(config, catalog, schemas).describeKind(named);
      return [problemIn(unhosted, `correct ${key}.kind, or start the members that host it`)];
    }
    const problem = schemas.incomplete ? undefined : findKindProblem(entry.kind, entry.from, schemas.current);
    if (problem !== undefined) return [problemIn(prefixed(`${key}: `, problem))];
    return entry.to.map((target): Finding => {
      const { cluster, dialect } = catalog.membership(target);
      if (!cluster.joined) return unknown(catalog.membership(target));
      const offer = { home, homeCluster: from.clusterName, membership: target, name: offeredName(entry, home.service, dialect) };
      const conflicts = conflictingMembers(offer, cluster.members);
      if (conflicts.length > 0) return problemIn(describeConflict(offer, conflicts));
      const title = `members of ${target} can call ${fullName} of ${from.name} with the name ${offer.name}`;
      return {
        status: 'ok',
        title,
        detail: `hosted by ${listed(from.kinds.hostsOf(fullName))}; schema: ${home.service?.name ?? 'none'}`,
        membership: target,
      };
    });
  });
}

/** Whether the configuration has a program for a kind. @param membership default: in any membership */
function hasProgram({ programs }: Subject['config'], { current }: Subject['schemas'], kind: string, membership?: string): boolean {
  const service = current.findService(kind);
  return programs.some((program) => program.in === (membership ?? program.in) && current.findService(program.kind) === service);
}
