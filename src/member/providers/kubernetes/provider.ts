import { backoffMs } from '../../../common/backoff.ts';
import { ProtogateError, toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { deferred, orAborted, pause, within, withTimeLimit } from '../../../common/waiting.ts';
import { addressOf, type Member } from '../../cluster/members/member.ts';
import type { ClientStart, ClusterProvider, ProviderContext, ProviderStart, Renewal } from '../../cluster/members/provider.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { Outage } from '../outage.ts';
import { checkKinds, clusterNameProblem } from './labels.ts';
import { checkDialect, describeEmptyCluster, type Listing, listingOf } from './listing.ts';
import type { KubernetesSettings } from './options.ts';
import { OtherMembers } from './other-members.ts';
import { checkNamespace, OwnPod } from './own-pod.ts';
import type { Pod } from './pod.ts';
import { KubernetesFailure, PodApi } from './pod-api.ts';
import { PodWatch } from './pod-watch.ts';

/** Time limit of `checkRegistration`, in ms. It is short, because messages wait for it after this process was frozen. */
const CHECK_MS = 2000;
/** Kubernetes marks the pods of a silent node as not ready after 40 s (50 s since 1.32). A member stops its actors a little earlier. */
const NODE_GRACE_MS = 38_000;

/**
 * Announces one member with the labels of its pod, and watches the pods of the cluster (kubernetes.md §8). It needs no grace time, because
 * the API server has only one state: if it does not respond, the list stays as it is.
 */
export class KubernetesProvider implements ClusterProvider {
  readonly #settings: KubernetesSettings;
  readonly #dialect: ClusterDialect;
  readonly #logger: Logger;
  readonly #others: OtherMembers;
  /** Aborted when this member must not register any more: it was lost, deregistered or closed. */
  readonly #ended = new AbortController();
  readonly #closed = new AbortController();
  #start: ClientStart | undefined;
  /** Undefined for a client. */
  #ownPod: OwnPod | undefined;
  #watch: PodWatch | undefined;
  /** False until the watch has listed the pods. */
  #hasList = false;
  /** When the last list arrived, in ms of `performance.now`. */
  #listedAt = 0;
  /** The last arguments of `onMembers`, as JSON. */
  #published: string | undefined;
  readonly #firstPublished = deferred();
  #deregistration: Promise<void> | undefined;

  constructor(settings: KubernetesSettings, context: ProviderContext & { readonly dialect: ClusterDialect }) {
    this.#settings = settings;
    this.#dialect = context.dialect;
    this.#logger = context.logger;
    this.#others = new OtherMembers({
      ...context,
      returnMs: settings.returnMs,
      refresh: async () => this.#watch?.refresh(),
      onChange: () => this.#publish(),
      // A removed member never returns to the same member list. So this process joins again, with a new list.
      onRemovedWrongly: (reason) => this.#onLost(reason),
    });
  }

  /** Retries while the API server does not respond, until `signal` aborts. Rejects immediately if it refuses a request. */
  async startMember(start: ProviderStart, signal?: AbortSignal): Promise<void> {
    const { cluster, self } = start;
    const stop = this.#begin(start, signal);
    checkKinds(self.kinds, this.#dialect);
    const api = await PodApi.open(this.#settings);
    checkNamespace(api.environment);
    const ownPod = new OwnPod(api, cluster, self, this.#dialect);
    this.#ownPod = ownPod;
    const pod = await this.#retry(start, stop, async () => {
      await ownPod.prepare(stop);
      await this.#readOnce(api, cluster, stop);
      await start.examine?.(await this.#others.toExamine(), stop);
      return ownPod.register(stop);
    });
    this.#adviseOn(pod, self);
    await this.#watchPods(api, start, stop);
  }

  /** Retries and rejects like `startMember`. Needs only the verbs `list` and `watch`. */
  async startClient(start: ClientStart, signal?: AbortSignal): Promise<void> {
    const stop = this.#begin(start, signal);
    const api = await PodApi.open(this.#settings);
    await this.#retry(start, stop, () => this.#readOnce(api, start.cluster, stop));
    await this.#watchPods(api, start, stop);
  }

  get isReliable(): boolean {
    return this.#watch?.isCurrent === true && !this.#others.hasStranded;
  }

  /** Never `failed`, because the kubelet keeps the pod ready, also if this process cannot reach the API server. */
  get renewal(): Renewal {
    const { watchMs, requestTimeoutMs } = this.#settings;
    const isCurrent = this.#watch?.isCurrent === true && performance.now() - this.#listedAt < watchMs + CHECK_MS;
    const expiresAt = this.#listedAt + Math.max(NODE_GRACE_MS, watchMs + requestTimeoutMs);
    return { state: isCurrent ? 'confirmed' : 'unconfirmed', expiresAt };
  }

  async checkRegistration(): Promise<void> {
    if (this.#watch !== undefined) await within(this.#watch.refresh(), CHECK_MS);
  }

  /** Never rejects. If the labels stay, the others remove this member when its container ends. */
  deregister(): Promise<void> {
    this.#deregistration ??= this.#deregister();
    return this.#deregistration;
  }

  async close(): Promise<void> {
    this.#ended.abort();
    this.#closed.abort();
    this.#others.close();
    await Promise.all([this.#watch?.close(), this.#deregistration]);
  }

  /** Returns the signal that ends the start. @throws STOPPED; CONFIG_INVALID */
  #begin(start: ClientStart, signal: AbortSignal | undefined): AbortSignal {
    if (this.#start !== undefined) throw new ProtogateError('STOPPED', 'a Kubernetes provider can start only one member, and only once');
    this.#start = start;
    const problem = clusterNameProblem(start.cluster);
    if (problem !== undefined) throw new ProtogateError('CONFIG_INVALID', `the cluster name ${problem}`);
    return signal ? AbortSignal.any([this.#ended.signal, signal]) : this.#ended.signal;
  }

  async #retry<T>({ onRetry }: ClientStart, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    const outage = new Outage(this.#logger, 'joining through Kubernetes');
    let reason = new Error('no response yet');
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const result = await attempt();
        outage.worked();
        return result;
      } catch (error) {
        if (signal.aborted) break;
        reason = toError(error);
        if (reason instanceof ProtogateError && !reason.retryable) throw reason;
        // The kubelet changes a pod several times while it starts.
        const isConflict = reason instanceof KubernetesFailure && reason.statusCode === 409;
        if (!isConflict) outage.failed(reason);
        onRetry?.(reason.message);
        await pause(backoffMs(failures, { random: Math.random }), signal);
      }
    }
    throw abortedStart(reason);
  }

  /** Finds missing permissions and a wrong dialect before anything is written. */
  async #readOnce(api: PodApi, cluster: string, signal: AbortSignal): Promise<void> {
    const { pods, version } = await api.list(cluster, signal);
    await api.tryWatch(cluster, version, signal);
    signal.throwIfAborted();
    const listing = this.#listingOf(pods);
    checkDialect(cluster, listing);
    this.#others.update(listing);
  }

  #adviseOn({ name, ip, containers }: Pod, { host }: Member): void {
    for (const container of containers.filter(({ readinessProbe }) => readinessProbe?.usesReadyz)) {
      const text = `the readiness probe of container ${container.name} uses /readyz, and one failure evicts this member: use /livez`;
      this.#logger.warn({ pod: name }, text);
    }
    if (host !== ip)
      this.#logger.warn({ pod: name }, `only C# 1.7 and later find this member as ${host}: advertise ${ip} if there are older members`);
  }

  /** Resolves after the first list was published. */
  async #watchPods(api: PodApi, start: ClientStart, signal: AbortSignal): Promise<void> {
    let reason = new Error('the pods were not listed yet');
    if (signal.aborted) throw abortedStart(reason);
    this.#watch = new PodWatch({
      ...{ api, cluster: start.cluster, logger: this.#logger },
      onPods: (pods, isList) => this.#onPods(pods, isList),
      onError: (error) => {
        reason = error;
        if (this.#published === undefined) start.onRetry?.(error.message);
      },
    });
    await orAborted(this.#firstPublished.promise, signal).catch(() => {
      throw abortedStart(reason);
    });
    if (this.#others.members.length === 0) await this.#explainEmptyList(api, start, signal);
  }

  async #explainEmptyList(api: PodApi, start: ClientStart, signal: AbortSignal): Promise<void> {
    const hint = await describeEmptyCluster(api, start.cluster, signal).catch(() => undefined);
    if (hint === undefined || this.#others.members.length > 0) return;
    // Not a warning for a member, because it can host all actors alone.
    this.#logger[this.#ownPod === undefined ? 'warn' : 'info']({}, hint);
    if (this.#ownPod === undefined) start.onRetry?.(hint);
  }

  #onPods(pods: ReadonlyMap<string, Pod>, isList: boolean): void {
    if (this.#closed.signal.aborted) return;
    const loss = this.#ownPod?.observe(pods.get(this.#ownPod.name), isList);
    this.#others.update(this.#listingOf([...pods.values()]));
    this.#hasList = true;
    if (isList) this.#listedAt = performance.now();
    if (loss !== undefined) this.#onLost(loss);
    this.#publish();
  }

  #onLost(reason: string): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#start?.onSelfLost(reason);
  }

  /** Reads all pods except that of this member. */
  #listingOf(pods: readonly Pod[]): Listing {
    const others = pods.filter(({ name }) => name !== this.#ownPod?.name);
    return listingOf(others, this.#dialect);
  }

  #publish(): void {
    if (this.#start === undefined || !this.#hasList) return;
    const { self, onMembers } = this.#start;
    // A first list without the handshakes would lead to wrong owners. After that, a handshake delays only its own member.
    if (this.#published === undefined && !this.#others.isSettled) return;
    const isRegistered = this.#ownPod !== undefined && !this.#ended.signal.aborted;
    // This member lists itself only if the others do. Otherwise both would activate the same identities.
    const obstacle = isRegistered ? this.#ownPod?.obstacle : undefined;
    // A member at our address is a former process whose labels are still there.
    const members = this.#others.members.filter((member) => member.id !== self.id && addressOf(member) !== addressOf(self));
    if (isRegistered && obstacle === undefined) members.push(self);
    members.sort((a, b) => (a.id < b.id ? -1 : 1));
    const summary = JSON.stringify([members, obstacle]);
    if (summary === this.#published) return;
    this.#published = summary;
    if (obstacle !== undefined) this.#logger.info({}, `registered, but hosts no actors yet: ${obstacle}`);
    onMembers(members, obstacle);
    this.#firstPublished.resolve();
  }

  /** Retries for at most `requestTimeoutMs`, because a drain has a time limit. */
  async #deregister(): Promise<void> {
    this.#ended.abort();
    const ownPod = this.#ownPod;
    if (ownPod === undefined) return;
    await withTimeLimit(this.#settings.requestTimeoutMs, this.#closed.signal, async (signal) => {
      for (let failures = 0; ; failures++) {
        const err = await ownPod.deregister(signal).catch(toError);
        // 404: the pod was deleted.
        if (err === undefined || (err instanceof KubernetesFailure && err.statusCode === 404)) return;
        await pause(backoffMs(failures, { random: Math.random }), signal);
        if (!signal.aborted && (err as ProtogateError).retryable) continue;
        const text = 'could not remove the labels; the members remove this one when its container ends';
        return this.#logger.warn({ err, pod: ownPod.name }, text);
      }
    });
  }
}

function abortedStart(cause: Error): ProtogateError {
  return new ProtogateError('PROVIDER_FAILED', `Kubernetes: the start was aborted: ${cause.message}`, { cause });
}
