import { setTimeout as sleep } from 'node:timers/promises';
import { ProtogateError } from '../../../common/errors.ts';
import { isLocalAddress } from '../../../common/local-address.ts';
import type { Member } from '../../cluster/members/member.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { reachable } from '../reachable.ts';
import { checkHost, clusterIn, memberIdIn, portIn, registration, removal } from './labels.ts';
import { describeNotReady, isReady, type Pod } from './pod.ts';
import type { PodApi } from './pod-api.ts';
import type { PodEnvironment } from './pod-environment.ts';

/**
 * Pause between the removal of the labels of a former process and our own labels, in ms. If C# saw both in one change, it would block the
 * new member (cluster.md §2.4).
 */
const SETTLE_MS = 500;
/** Time limit of a connection to another process in this pod, in ms. */
const CONNECT_MS = 1000;

export const ONE_MEMBER_PER_POD = 'a pod can announce only one member';

/** The pod that announces this member. A patch fails if the pod has changed since it was read, so it never removes a different member. */
export class OwnPod {
  readonly name: string;
  readonly #api: PodApi;
  readonly #cluster: string;
  readonly #self: Member;
  readonly #dialect: ClusterDialect;
  /** The last known state since the registration. */
  #pod: Pod | undefined;
  /** Set before the labels are sent, because the patch may succeed even if no response arrives. */
  #mayBeRegistered = false;

  constructor(api: PodApi, cluster: string, self: Member, dialect: ClusterDialect) {
    this.name = api.environment.pod;
    this.#api = api;
    this.#cluster = cluster;
    this.#self = self;
    this.#dialect = dialect;
  }

  /** Why the others do not list this member yet. Undefined if they do. */
  get obstacle(): string | undefined {
    if (this.#pod === undefined || isReady(this.#pod)) return undefined;
    return `${describeNotReady(this.#pod)}, and members list only pods whose containers are all ready`;
  }

  /**
   * Checks that this pod can announce this member, and removes the labels that a former process has left.
   * @throws CONFIG_INVALID; PROVIDER_FAILED
   */
  async prepare(signal: AbortSignal): Promise<void> {
    const pod = await this.#readFreePod(signal);
    await this.#api.tryPatch(signal);
    if ([undefined, this.#self.id].includes(memberIdIn(pod))) return;
    await this.#api.patch(pod, removal(pod), signal);
    await sleep(SETTLE_MS, undefined, { signal });
  }

  /** Writes the labels, and returns the pod. @throws CONFIG_INVALID; PROVIDER_FAILED */
  async register(signal: AbortSignal): Promise<Pod> {
    const pod = await this.#readFreePod(signal);
    this.#mayBeRegistered = true;
    this.#pod = await this.#api.patch(pod, registration(this.#cluster, this.#self, pod, this.#dialect), signal);
    return this.#pod;
  }

  /** @throws PROVIDER_FAILED */
  async deregister(signal: AbortSignal): Promise<void> {
    if (!this.#mayBeRegistered) return;
    const pod = await this.#api.getOwnPod(signal);
    if (memberIdIn(pod) === this.#self.id) await this.#api.patch(pod, removal(pod), signal);
  }

  /**
   * Takes a new state of the pod. Returns the reason if the others have removed this member (kubernetes.md §4).
   * @param pod undefined if the pod does not have the label of the cluster
   * @param isAfterGap whether states before this one may have been missed
   */
  observe(pod: Pod | undefined, isAfterGap: boolean): string | undefined {
    const before = this.#pod;
    this.#pod = pod;
    if (pod === undefined) return `the labels of pod ${this.name} were removed, or the pod was deleted`;
    if (memberIdIn(pod) !== this.#self.id) return `another process in pod ${this.name} has registered: ${ONE_MEMBER_PER_POD}`;
    if (portIn(pod) !== this.#self.port) return `the labels of pod ${this.name} were changed`;
    if (before === undefined || !isReady(before)) return undefined;
    if (!isReady(pod)) return `${describeNotReady(pod)}, so the other members have removed this one`;
    // Only after a gap, because this time also changes for init containers, which the members ignore.
    const wasNotReady = isAfterGap && pod.readinessChangedAt !== before.readinessChangedAt;
    return wasNotReady ? `pod ${this.name} was not ready for a moment, so the other members have removed this one` : undefined;
  }

  async #readFreePod(signal: AbortSignal): Promise<Pod> {
    const pod = await this.#api.getOwnPod(signal);
    await checkOwnPod(pod, this.#self, this.#dialect);
    return pod;
  }
}

/** @throws CONFIG_INVALID if the members watch a namespace other than that of this pod */
export function checkNamespace({ namespace, ownNamespace }: PodEnvironment): void {
  if (namespace === ownNamespace) return;
  const cause = `a member must run in the namespace of its cluster, ${namespace}, but this pod runs in ${ownNamespace}`;
  throw new ProtogateError('CONFIG_INVALID', cause, { remedy: `run it in ${namespace}, or host no kinds and use the role client` });
}

/**
 * Checks that a pod can announce a member with this address.
 * @throws CONFIG_INVALID; PROVIDER_FAILED if the pod has no IP address yet
 */
export async function checkOwnPod(pod: Pod, self: Pick<Member, 'host' | 'port'>, dialect: ClusterDialect): Promise<void> {
  if (pod.ip === undefined)
    throw new ProtogateError('PROVIDER_FAILED', `pod ${pod.name} has no IP address yet`, { remedy: 'wait until it runs' });
  checkHost(self.host, pod, dialect);
  // With a host name, nothing else shows that this is our pod. The labels of a different pod may belong to a running member.
  if (self.host !== pod.ip && !isLocalAddress(pod.ip)) {
    const cause = `this process does not run in pod ${pod.name}, because it does not have the address ${pod.ip}`;
    throw new ProtogateError('CONFIG_INVALID', cause, { remedy: 'set the variable POD_NAME from metadata.name' });
  }
  const port = portIn(pod);
  // Our labels would replace those of the other process, and its cluster would evict it.
  if (port === undefined || port === self.port || (await reachable([{ host: pod.ip, port }], CONNECT_MS)).length === 0) return;
  const cause = `pod ${pod.name} already announces a member of ${clusterIn(pod)} on port ${port}, and ${ONE_MEMBER_PER_POD}`;
  throw new ProtogateError('CONFIG_INVALID', cause, {
    remedy: 'use a separate pod, or host no kinds and use the role client (docs/kubernetes.md)',
  });
}
