import { ProtogateError } from '../../../common/errors.ts';
import { type Problem, withRemedy } from '../../../common/problem.ts';
import type { Member } from '../../cluster/members/member.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { clusterIn, dialectIn, hostIn, kindsIn, memberIdIn, portIn } from './labels.ts';
import { isReady, type Pod } from './pod.ts';
import type { PodApi } from './pod-api.ts';

/** A member with the id in the label of its pod. */
export interface PodMember {
  readonly pod: Pod;
  readonly member: Member;
}

/** A fault of one pod. */
export interface PodProblem extends Problem {
  readonly pod: Pod;
}

/** What the pods of a cluster mean for its members. */
export interface Listing {
  /** The members that C# and Go list (kubernetes.md §3). */
  readonly members: readonly PodMember[];
  /** These would be members if their pods were ready. */
  readonly notReady: readonly PodMember[];
  /** Pods whose labels cannot be read. */
  readonly incomplete: readonly PodProblem[];
  /** Pods with members of a different dialect. */
  readonly foreign: readonly PodProblem[];
  /** Members on a node that does not respond. They are also in `members`. */
  readonly stranded: readonly PodProblem[];
}

export function listingOf(pods: readonly Pod[], dialect: ClusterDialect): Listing {
  const members = new Map<string, PodMember>();
  const notReady: PodMember[] = [];
  const incomplete: PodProblem[] = [];
  const foreign: PodProblem[] = [];
  const memberIn = (pod: Pod, id: string, port: number) => ({
    pod,
    member: { id, host: hostIn(pod, dialect)!, port, kinds: kindsIn(pod) },
  });
  for (const pod of pods.filter(({ hasStatus }) => hasStatus)) {
    const [id, port, theirs = dialect] = [memberIdIn(pod), portIn(pod), dialectIn(pod)];
    if (theirs.name !== dialect.name) foreign.push(foreignPod(pod, theirs, dialect));
    else if (!id) incomplete.push(incompletePod(pod, 'no member-id', dialect));
    else if (port === undefined) incomplete.push(incompletePod(pod, 'no valid port', dialect));
    else if (pod.annotations === undefined && dialect.kubernetes.stopsAtIncompletePod)
      incomplete.push(incompletePod(pod, 'no annotation kinds', dialect));
    else if (!pod.isRunning) continue;
    else if (!isReady(pod)) notReady.push(memberIn(pod, id, port));
    else if (members.has(id)) incomplete.push(incompletePod(pod, `the same member-id as pod ${members.get(id)!.pod.name}`, dialect));
    else members.set(id, memberIn(pod, id, port));
  }
  const stranded = [...members.values()].flatMap(({ pod }) => (pod.lostNode === undefined ? [] : strandedPod(pod)));
  return { members: [...members.values()], notReady, incomplete, foreign, stranded };
}

/** @throws CONFIG_INVALID if all members use a different dialect */
export function checkDialect(cluster: string, { members, foreign }: Listing): void {
  const first = foreign.find(({ pod }) => pod.isRunning);
  if (first === undefined || members.length > 0) return;
  const cause = `the members of ${cluster} use the dialect ${dialectIn(first.pod)?.name} (pod ${first.pod.name})`;
  throw new ProtogateError('CONFIG_INVALID', cause, {
    remedy: 'change memberships[].dialect, or choose a different memberships[].cluster',
  });
}

/** Says that a cluster has no other member, and names the clusters that exist. A wrong name leads to an empty cluster, not to an error. */
export async function describeEmptyCluster(api: PodApi, cluster: string, signal?: AbortSignal): Promise<string> {
  const { pods } = await api.list(undefined, signal);
  const others = new Set(pods.map(clusterIn).filter((name) => name !== cluster));
  const names = [...others].sort().slice(0, 20).join(', ') || 'none';
  return `no other member of ${cluster} is ready in namespace ${api.environment.namespace}; other clusters in this namespace: ${names}`;
}

function incompletePod(pod: Pod, fault: string, { kubernetes }: ClusterDialect): PodProblem {
  const effect = kubernetes.stopsAtIncompletePod ? 'C# members see no changes of their member list' : 'it is not a member';
  const remedy = 'delete the pod, and remove the labels cluster.proto.actor/… from its template';
  return { pod, ...withRemedy(`pod ${pod.name} has incomplete labels of cluster ${clusterIn(pod)} (${fault}), so ${effect}`, remedy) };
}

function foreignPod(pod: Pod, theirs: ClusterDialect, ours: ClusterDialect): PodProblem {
  const cause = `pod ${pod.name} is a member of ${clusterIn(pod)} with the dialect ${theirs.name}, not ${ours.name}`;
  const effect = 'C# and Go members cannot call each other, and Go pods can stop the member lists of C# members';
  return { pod, ...withRemedy(`${cause}. ${effect}`, 'use one cluster name per language') };
}

function strandedPod(pod: Pod): PodProblem {
  const cause = `node ${pod.lostNode} of pod ${pod.name} does not respond, and its member stays in the cluster until the pod is deleted`;
  const remedy = `if the node has stopped, run kubectl delete pod ${pod.name} --namespace ${pod.namespace} --force`;
  return { pod, ...withRemedy(cause, remedy) };
}
