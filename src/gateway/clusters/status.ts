import { kindName } from '../../member/cluster/index.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { KindSource } from './kind-source.ts';
import type { Membership } from './membership.ts';

/** Maximum number of addresses in a status text. */
const MAX_LISTED = 5;

/**
 * A membership is ready if actors can be called, and this process hosts all kinds of the configuration.
 * @param notes returns further parts of the text. They do not change the readiness. Called only while this process has joined
 */
export function statusOf(membership: Membership, notes: () => readonly string[]): PartStatus {
  const { cluster, clusterName, canCall, sources } = membership;
  const { joined, members, address, silentMembers, role, obstacle } = cluster;
  if (!joined) return { ready: false, detail: membership.whyNotJoined };
  const problems = sources.all.flatMap((source) => source.problemsIn?.(membership) ?? []);
  const missing = sources.all.flatMap((source) => missingOf(source, membership));
  if (missing.length > 0)
    problems.push(`does not host ${missing.join(', ')}${membership.isOnlyClient ? ', because it is a client' : ' yet'}`);
  // One reason is enough. The doctor lists all.
  const [unusable] = cluster.remote.unusable.reasons.values();
  const ready = canCall && problems.length === 0;
  if (obstacle !== undefined) {
    const waitsForPod = ready && 'kubernetes' in membership.config.provider;
    return { ready: false, detail: `can call ${clusterName}, but hosts no actors: ${obstacle}`, ...(waitsForPod && { waitsForPod }) };
  }
  const size = `${members.length} ${members.length === 1 ? 'member' : 'members'}`;
  const details = [`${role} ${address} of ${clusterName}`, size, ...problems, ...membership.handover.notes, ...notes()];
  if (silentMembers.length > 0) details.push(`no reply from ${canCall ? '' : 'any of them: '}${formatAddresses(silentMembers)}`);
  if (unusable !== undefined) details.push(unusable.message);
  return { ready, detail: details.join(', ') };
}

function missingOf(source: KindSource, membership: Membership): readonly string[] {
  const hasNeeds = membership.sources.hasNeeds(source);
  if (source.missingIn !== undefined) return source.missingIn(membership, hasNeeds);
  return hasNeeds ? [] : source.kindsIn(membership).map((kind) => kindName(kind, membership.dialect.name));
}

function formatAddresses(addresses: readonly string[]): string {
  const rest = addresses.length - MAX_LISTED;
  return `${addresses.slice(0, MAX_LISTED).join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`;
}
