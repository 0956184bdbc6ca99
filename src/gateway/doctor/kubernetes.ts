import { ProtogateError, toError } from '../../common/errors.ts';
import { formatDuration } from '../../common/units.ts';
import { addressOf } from '../../member/cluster/index.ts';
import { listedIdOf } from '../../member/cluster/members/member.ts';
import type { ClusterDialect } from '../../member/dialects/index.ts';
import { clusterIn, hasSecondId, portIn } from '../../member/providers/kubernetes/labels.ts';
import { checkDialect, describeEmptyCluster, type Listing, listingOf, type PodMember } from '../../member/providers/kubernetes/listing.ts';
import { checkNamespace, checkOwnPod } from '../../member/providers/kubernetes/own-pod.ts';
import { type Container, describeNotReady, isReady, type Pod } from '../../member/providers/kubernetes/pod.ts';
import { KubernetesFailure, type PodApi } from '../../member/providers/kubernetes/pod-api.ts';
import { formatHostPort } from '../config/index.ts';
import { isLoopback } from './address.ts';
import { type Check, type Finding, NotChecked, type Subject } from './check.ts';
import { listed, problemIn } from './finding.ts';
import { mixedForms } from './members.ts';
import { type CheckedMembership, forEachUserOf } from './provider.ts';
import { hostsActors, noMembers } from './role.ts';

interface Pods extends CheckedMembership {
  readonly api: PodApi;
  readonly dialect: ClusterDialect;
  /** All pods of the cluster. */
  readonly listing: Listing;
}

/** Runs a check of the pods, for each cluster on Kubernetes. */
function forEachCluster(run: (pods: Pods) => Promise<readonly Finding[]> | readonly Finding[]): Check['run'] {
  return forEachUserOf('kubernetes', async (checked) => {
    const { config, membership, subject } = checked;
    const { api, pods } = await subject.pods(config)!.catch(() => {
      throw new NotChecked('see PG211');
    });
    // The configuration does not allow Kotlin nodes with this provider.
    const dialect = membership.dialect as ClusterDialect;
    return run({ api, dialect, listing: listingOf(pods, dialect), ...checked });
  });
}

const group = 'kubernetes';

/** Checks of the API server and of the pods: PG211 to PG216. */
export const kubernetesChecks: readonly Check[] = [
  {
    code: 'PG211',
    group,
    title: 'the API server replies, and allows all requests of this gateway',
    run: forEachUserOf('kubernetes', checkAccess),
  },
  { code: 'PG212', group, title: 'the labels of all pods are complete, and have the right dialect', run: forEachCluster(checkLabels) },
  { code: 'PG213', group, title: 'the pod of this gateway can be a member', run: forEachCluster(checkPodOfGateway) },
  { code: 'PG214', group, title: 'all pods with labels have running members', run: forEachCluster(checkMembers) },
  {
    code: 'PG215',
    group,
    title: 'no member has a CPU limit or a readiness probe that evicts it too soon',
    run: forEachCluster(checkSpecs),
  },
  { code: 'PG216', group, title: 'the clusters have members', run: forEachCluster(checkSize) },
];

async function checkAccess({ membership, config, subject }: CheckedMembership): Promise<readonly Finding[]> {
  const { signal } = subject;
  try {
    const { api, version } = await subject.pods(config)!;
    const isMember = hostsActors(subject, membership);
    if (isMember) checkNamespace(api.environment);
    const ofMember = isMember ? [api.getOwnPod(signal), api.tryPatch(signal)] : [];
    const results = await Promise.allSettled([api.tryWatch(config.cluster, version, signal), ...ofMember]);
    const failures = new Map(results.flatMap((result) => (result.status === 'rejected' ? [[result.reason.message, result.reason]] : [])));
    if (failures.size > 0) return [...failures.values()].map(accessProblem);
    const { url, namespace } = api.environment;
    return [{ status: 'ok', title: `the API server at ${url} allows all requests for ${config.cluster} in namespace ${namespace}` }];
  } catch (error) {
    return [accessProblem(error)];
  }
}

function accessProblem(error: unknown): Finding {
  if (!(error instanceof ProtogateError)) throw error;
  if (!(error instanceof KubernetesFailure)) return problemIn(error, 'correct memberships[].provider.kubernetes');
  const remedy =
    error.statusCode === 0
      ? 'check that the API server runs, that ca.crt is its CA, and that no NetworkPolicy blocks connections from this pod to it'
      : 'see the log of the API server, and its admission rules';
  return problemIn(error, remedy);
}

async function checkLabels({ config, listing, membership, subject }: Pods): Promise<readonly Finding[]> {
  try {
    checkDialect(config.cluster, listing);
  } catch (error) {
    return [problemIn(toError(error))];
  }
  const problems = [...listing.incomplete, ...listing.foreign].map((problem) => problemIn(problem));
  return [...problems, ...(await mixedForms(membership, subject))];
}

async function checkPodOfGateway({ api, config, dialect, membership, subject }: Pods): Promise<readonly Finding[]> {
  const isMember = hostsActors(subject, membership);
  // A client does not need the permission, and its pod can be in a different namespace.
  const pod = await api.getOwnPod(subject.signal).catch(() => undefined);
  if (!isMember) {
    const findings = pod === undefined ? [] : checkProbePort(pod, subject);
    return findings.length > 0
      ? findings
      : [{ status: 'ok', title: `this gateway is a client of ${config.cluster}, and needs no labels for it` }];
  }
  if (pod === undefined) throw new NotChecked('see PG211');
  const { listen, advertise = listen } = config;
  // With port 0, the labels of this cluster can belong to the running gateway.
  const port = advertise.port || listen.port || (clusterIn(pod) === config.cluster && portIn(pod)) || 0;
  const refusal = await checkOwnPod(pod, { host: advertise.host, port }, dialect).catch(toError);
  const findings = [
    ...(refusal === undefined ? [] : [problemIn(refusal)]),
    ...checkProbePort(pod, subject),
    ...pod.containers.flatMap((container) => checkProbe(container, subject)),
    ...(subject.isRunning && !isReady(pod) ? [notReadyFinding(pod, 'error', 'this gateway hosts no actors')] : []),
  ];
  return findings.length > 0 ? findings : [{ status: 'ok', title: `pod ${pod.name} can be a member of ${config.cluster}` }];
}

/** Finds a probe that cannot connect to this gateway. If the pod has several containers, only the port shows which one is the gateway. */
function checkProbePort({ containers }: Pod, { config: { http } }: Subject): readonly Finding[] {
  return containers.flatMap(({ name, readinessProbe }): readonly Finding[] => {
    const port = readinessProbe?.port;
    const isSamePort = port === http?.listen.port;
    if (port === undefined || (isSamePort ? !isLoopback(http!.listen.host) : containers.length > 1)) return [];
    const listens = http === undefined ? 'has no http section' : `listens on ${formatHostPort(http.listen)}`;
    const title = `the readiness probe of container ${name} cannot connect to port ${port}, because this gateway ${listens}`;
    return [{ status: 'error', title, detail: 'the pod never becomes ready', remedy: `set http.listen to 0.0.0.0:${port}` }];
  });
}

function checkProbe({ name, readinessProbe: probe }: Container, { config: { http, limits } }: Subject): readonly Finding[] {
  if (probe === undefined) return [];
  const isOfGateway = probe.port === undefined ? probe.usesReadyz : probe.port === http?.listen.port;
  if (!isOfGateway) return [];
  const probeName = `the readiness probe of container ${name}`;
  if (probe.usesReadyz) {
    const title = `${probeName} uses /readyz, so the members evict this gateway whenever it cannot call actors for a moment`;
    return [{ status: 'warning', title, remedy: 'use /livez for the readiness probe, and /readyz?started for the startup probe' }];
  }
  if (probe.toleratedMs >= limits.drainTimeout) return [];
  return [
    {
      status: 'warning',
      title: `${probeName} can fail after ${formatDuration(probe.toleratedMs)}, so the members can evict this gateway while it drains`,
      detail: `the gateway closes its HTTP port when it begins to drain, and limits.drainTimeout is ${formatDuration(limits.drainTimeout)}`,
      remedy: 'increase periodSeconds or failureThreshold of the probe',
    },
  ];
}

async function checkMembers({ api, dialect, listing, membership, subject }: Pods): Promise<readonly Finding[]> {
  const contacts = (await subject.contacts()).filter((contact) => contact.membership === membership);
  const running = new Map(contacts.map(({ address, id }) => [address, id]));
  if (subject.isRunning) running.set(membership.cluster.address, membership.cluster.memberId);
  const replaced = listing.members.flatMap(({ pod, member }): readonly Finding[] => {
    const peer = addressOf(member);
    const id = running.get(peer);
    if (id === undefined || id === member.id || hasSecondId(pod, dialect)) return [];
    const title = `pod ${pod.name} has the labels of a former process, so members send messages to the wrong one`;
    return [{ status: 'error', title, detail: `listed: ${member.id}, running: ${id}`, remedy: `delete the pod ${pod.name}`, peer }];
  });
  const isOther = ({ pod }: PodMember) => pod.name !== api.environment.pod;
  const { joined, members } = membership.cluster;
  const known = new Set(members.map(listedIdOf));
  const removed = listing.members.filter((each) => joined && isOther(each) && !known.has(each.member.id));
  return [
    ...listing.stranded.map((problem) => problemIn(problem)),
    ...replaced,
    ...listing.notReady.filter(isOther).map(({ pod }) => notReadyFinding(pod, 'warning', 'it is not a member')),
    ...removed.map(
      ({ pod, member }): Finding => ({
        status: 'warning',
        title: `pod ${pod.name} is ready, but this gateway has removed its member, because it was not ready before or has left`,
        remedy: `wait for a minute. If this finding stays, delete the pod ${pod.name}`,
        peer: addressOf(member),
      }),
    ),
  ];
}

function notReadyFinding(pod: Pod, status: Finding['status'], effect: string): Finding {
  return {
    status,
    title: `${describeNotReady(pod)}, so ${effect}`,
    detail: 'members list only pods whose containers are all ready',
    remedy: `wait if the pod has just started. Otherwise find out why its probe fails: kubectl describe pod ${pod.name}`,
  };
}

function checkSpecs({ listing }: Pods): readonly Finding[] {
  const podsWith = (isFaulty: (container: Container) => boolean) =>
    listing.members.filter(({ pod }) => pod.containers.some(isFaulty)).map(({ pod }) => pod.name);
  const findings = [
    {
      pods: podsWith(({ cpuLimit }) => cpuLimit !== undefined),
      title: 'pods of members have a CPU limit, so they can stall and be evicted',
      remedy: 'remove resources.limits.cpu from the container of the member, and keep resources.requests.cpu',
    },
    {
      pods: podsWith(({ readinessProbe }) => readinessProbe?.toleratedMs === 0),
      title: 'one failed readiness probe evicts a member permanently',
      remedy: 'set failureThreshold of all readiness probes in the pod to 3 or more',
    },
  ];
  return findings.flatMap(({ pods, ...finding }) => (pods.length > 0 ? { status: 'warning', detail: listed(pods), ...finding } : []));
}

async function checkSize({ api, config, listing, membership, subject }: Pods): Promise<readonly Finding[]> {
  if (listing.members.some(({ member }) => member.id !== membership.cluster.memberId)) return [];
  if (listing.foreign.length > 0) throw new NotChecked('see PG212');
  const finding = noMembers(subject, membership, await describeEmptyCluster(api, config.cluster, subject.signal).catch(() => undefined));
  return [
    finding.remedy ? { ...finding, remedy: `${finding.remedy}. For a different namespace, set provider.kubernetes.namespace` } : finding,
  ];
}
