import { setMaxListeners } from 'node:events';
import { toError } from '../../common/errors.ts';
import { VERSION } from '../../common/version.ts';
import { orAborted, withTimeLimit } from '../../common/waiting.ts';
import type { Membership } from '../clusters/membership.ts';
import { addressChecks } from './address.ts';
import { certificateChecks } from './certificate.ts';
import { type Check, type CheckResult, type DoctorReport, type Finding, type Gap, type Group, NotChecked, type Subject } from './check.ts';
import { configChecks } from './config.ts';
import { consulChecks } from './consul.ts';
import { type Contact, contactMembers } from './contacts.ts';
import { dependencyChecks } from './dependencies.ts';
import { httpChecks } from './http.ts';
import { kindChecks } from './kinds.ts';
import { kubernetesChecks } from './kubernetes.ts';
import { logChecks } from './log.ts';
import { machineChecks } from './machine.ts';
import { memberChecks } from './members.ts';
import { natsChecks } from './nats.ts';
import { newPodReader } from './pods.ts';
import { programChecks } from './programs.ts';
import { replicasCheck } from './replicas.ts';
import { sharedWorkCheck } from './shared-work.ts';
import { unusableMemberChecks } from './unusable-members.ts';

/** All checks, in the order of their codes. A check can only be the cause of problems that later ones find. */
export const CHECKS: readonly Check[] = [
  ...configChecks,
  ...machineChecks,
  ...addressChecks,
  ...certificateChecks,
  ...consulChecks,
  ...kubernetesChecks,
  ...memberChecks,
  sharedWorkCheck,
  ...unusableMemberChecks,
  ...kindChecks,
  ...dependencyChecks,
  ...natsChecks,
  ...programChecks,
  replicasCheck,
  ...httpChecks,
  // These problems are named only if no other check finds an error.
  ...logChecks,
];

/** Time limit of a check, in ms. */
const MAX_CHECK_MS = 4000;

type Examined = Omit<Subject, 'signal' | 'contacts' | 'pods'> & { readonly signal?: AbortSignal };
type Shared = Examined & Pick<Subject, 'contacts' | 'pods'>;

/** Runs all checks at the same time. Never rejects. */
export async function examine(subject: Examined, checks: readonly Check[] = CHECKS): Promise<DoctorReport> {
  let contacts: Promise<readonly Contact[]> | undefined;
  const shared: Shared = {
    ...subject,
    pods: newPodReader(),
    contacts: () => {
      contacts ??= contactMembers(shared, subject.signal);
      return contacts;
    },
  };
  const results = (await Promise.all(checks.map((check) => runCheck(check, shared)))).flat();
  return { ok: results.every(({ status }) => status !== 'error'), version: VERSION, at: Date.now(), checks: results };
}

async function runCheck(check: Check, subject: Shared): Promise<readonly CheckResult[]> {
  const { code, group, title } = check;
  const startedMs = performance.now();
  const findings = await findingsOf(check, subject);
  const ms = Math.round(performance.now() - startedMs);
  return findings.map((finding) => ({ code, group, title, ...finding, ms }));
}

/** Also tells what could not be checked, because a check that has examined nothing finds nothing. */
async function runCompletely({ group, title, run }: Check, subject: Subject): Promise<readonly (Finding | Gap)[]> {
  if ((group === 'nats' || group === 'http') && subject.config[group] === undefined) throw new NotChecked(`there is no ${group} section`);
  const isOfProvider = group === 'consul' || group === 'kubernetes';
  if (isOfProvider && !subject.config.memberships.some(({ provider }) => group in provider)) return [];
  const found = await run(subject);
  const others = subject.memberships.filter(({ name }) => !found.some(({ membership = name }) => membership === name));
  const gaps = others.length === 0 ? [] : await gapsIn(others, group, subject);
  const isFine = found.every(({ status }) => status === 'skipped') && (others.length > gaps.length || found.length + gaps.length === 0);
  return [...found, ...(isFine ? [{ status: 'ok', title } as const] : []), ...gaps];
}

/** A finding for each membership without the members that the checks of a group examine. */
async function gapsIn(memberships: readonly Membership[], group: Group, { contacts }: Subject): Promise<readonly Gap[]> {
  const gap = ({ name }: Membership, detail: string) => ({ status: 'skipped', detail, membership: name }) as const;
  if (group === 'kinds') return memberships.filter(({ cluster }) => !cluster.joined).map((each) => gap(each, each.whyNotJoined));
  if (group !== 'consul' && group !== 'members') return [];
  const known = await contacts();
  const examined = known.filter(({ failure }) => group === 'consul' || failure === undefined);
  const isKnown = (each: Membership) => known.some(({ membership }) => membership === each);
  return memberships
    .filter((each) => !examined.some(({ membership }) => membership === each))
    .map((each) => gap(each, `no other member of ${each.clusterName} ${isKnown(each) ? 'has replied' : 'is known'}`));
}

async function findingsOf(check: Check, subject: Shared): Promise<readonly (Finding | Gap)[]> {
  try {
    return await withTimeLimit(MAX_CHECK_MS, subject.signal, (signal) => {
      // A check can call all members at the same time.
      setMaxListeners(0, signal);
      return orAborted(runCompletely(check, { ...subject, signal }), signal);
    });
  } catch (thrown) {
    const { name, message } = toError(thrown);
    if (thrown instanceof NotChecked || name === 'TimeoutError') return [{ status: 'skipped', title: check.title, detail: message }];
    return [{ status: 'skipped', title: check.title, detail: `this is a defect of protogate: ${message}`, remedy: 'please report it' }];
  }
}
