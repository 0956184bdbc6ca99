import { setTimeout as sleep } from 'node:timers/promises';
import { ProtogateError, toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { orAborted, within, withTimeLimit } from '../../../common/time-limit.ts';
import { addressOf, type Member } from '../../cluster/member.ts';
import type { ClientStart, ClusterProvider, ProviderContext, ProviderStart } from '../../cluster/provider.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { backoffMs } from '../backoff.ts';
import { Outage } from '../outage.ts';
import { reachable } from '../reachable.ts';
import { Handshakes } from './handshakes.ts';
import { checkKinds, clusterNameProblem, hasSecondId } from './labels.ts';
import { checkDialect, describeEmptyCluster, type Listing, listingOf, type PodMember } from './listing.ts';
import type { KubernetesSettings } from './options.ts';
import { checkNamespace, OwnPod } from './own-pod.ts';
import type { Pod } from './pod.ts';
import { KubernetesFailure, PodApi } from './pod-api.ts';
import { PodWatch } from './pod-watch.ts';
import { ReturnedMembers } from './returned-members.ts';

/** Time limit of a list that something waits for, in ms. Messages wait for it after this process did not run. */
const CHECK_MS = 2000;
/** Time limit of a connection to a member on a lost node, in ms. */
const CONNECT_MS = 1000;

/**
 * Announces one member with the labels of its pod, and watches the pods of the cluster (kubernetes.md §8). It needs no grace time, because
 * the API server has only one state: if it does not respond, the list stays as it is.
 */
export class KubernetesProvider implements ClusterProvider {
  readonly #settings: KubernetesSettings;
  readonly #dialect: ClusterDialect;
  readonly #logger: Logger;
  readonly #context: ProviderContext;
  readonly #handshakes: Handshakes | undefined;
  readonly #returned: ReturnedMembers;
  /** Aborted when this member must not register any more: it was lost, deregistered or closed. */
  readonly #ended = new AbortController();
  readonly #closed = new AbortController();
  #start: ClientStart | undefined;
  /** Undefined for a client. */
  #ownPod: OwnPod | undefined;
  #watch: PodWatch | undefined;
  /** The other pods. Undefined until the watch has listed them. */
  #listing: Listing | undefined;
  /** The last arguments of `onMembers`, as JSON. */
  #published: string | undefined;
  #onPublished = (): void => {};
  #loggedProblems: ReadonlySet<string> = new Set();
  #deregistration: Promise<void> | undefined;

  constructor(settings: KubernetesSettings, context: ProviderContext & { readonly dialect: ClusterDialect }) {
    const { dialect, logger, identify } = context;
    this.#context = context;
    this.#settings = settings;
    this.#dialect = dialect;
    this.#logger = logger;
    this.#handshakes = identify && new Handshakes(identify, logger, () => this.#publish());
    this.#returned = new ReturnedMembers(settings.returnMs, (member) => void this.#onReturned(member));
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
      await this.#examineOthers(start, await this.#readOnce(api, cluster, stop), stop);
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
    return this.#watch?.isCurrent === true && this.#listing?.stranded.length === 0;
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
    this.#handshakes?.close();
    this.#returned.close();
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
        await sleep(backoffMs(failures, Math.random), undefined, { signal }).catch(() => {});
      }
    }
    throw abortedStart(reason);
  }

  /** Finds missing permissions and a wrong dialect before anything is written. */
  async #readOnce(api: PodApi, cluster: string, signal: AbortSignal): Promise<Listing> {
    const { pods, version } = await api.list(cluster, signal);
    await api.tryWatch(cluster, version, signal);
    signal.throwIfAborted();
    return this.#read(pods, (listing) => checkDialect(cluster, listing));
  }

  /** Checks that this member does not harm the other members, before they can see it. */
  async #examineOthers({ examine }: ProviderStart, listing: Listing, signal: AbortSignal): Promise<void> {
    const { members, incomplete, foreign } = listing;
    // C# members would not list this member, so it would own identities that they give to a different owner.
    const blocking = incomplete[0] ?? foreign.find(({ pod }) => pod.annotations === undefined);
    if (blocking !== undefined && members.length > 0 && this.#dialect.kubernetes.stopsAtIncompletePod)
      throw new ProtogateError('PROVIDER_FAILED', blocking.text);
    await this.#handshakes?.settled();
    // A member on a lost node can stay listed for hours. It must not prevent each new gateway from joining, but it may also still run.
    const doubtful = members.filter(({ pod }) => pod.lostNode !== undefined).map(({ member }) => member);
    const running = await reachable(doubtful, CONNECT_MS);
    const others = members
      .filter(({ member }) => !doubtful.includes(member) || running.includes(addressOf(member)))
      .flatMap(({ member }) => this.#resolve(member) ?? []);
    await examine?.(others, signal);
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
    const published = new Promise<void>((resolve) => {
      this.#onPublished = resolve;
    });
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
    await orAborted(published, signal).catch(() => {
      throw abortedStart(reason);
    });
    if (this.#listing?.members.length !== 0) return;
    const hint = await describeEmptyCluster(api, start.cluster, signal).catch(() => undefined);
    if (hint === undefined || this.#listing.members.length > 0) return;
    // Not a warning for a member, because it can host all actors alone.
    this.#logger[this.#ownPod === undefined ? 'warn' : 'info']({}, hint);
    if (this.#ownPod === undefined) start.onRetry?.(hint);
  }

  #onPods(pods: ReadonlyMap<string, Pod>, isList: boolean): void {
    if (this.#closed.signal.aborted) return;
    const loss = this.#ownPod?.observe(pods.get(this.#ownPod.name), isList);
    this.#listing = this.#read([...pods.values()]);
    this.#returned.update(this.#listing);
    if (loss !== undefined) this.#onLost(loss);
    this.#publish();
  }

  #onLost(reason: string): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#start?.onSelfLost(reason);
  }

  /** A removed member never returns to the same member list. So this process joins again, with a new list. Never rejects. */
  async #onReturned({ pod, member }: PodMember): Promise<void> {
    const { identify, hasDeparted } = this.#context;
    if (identify === undefined || !hasDeparted?.(member.id)) return;
    // A silent watch does not show that the member has removed its labels.
    await this.#watch?.refresh();
    const listed = this.#listing?.members.some((each) => each.member.id === member.id) ? this.#resolve(member) : undefined;
    if (listed === undefined) return;
    const handshake = withTimeLimit(this.#settings.requestTimeoutMs, this.#ended.signal, (signal) => identify(addressOf(member), signal));
    if ((await handshake.catch(() => undefined))?.id === listed.id)
      this.#onLost(`pod ${pod.name} was not ready, and its member is running again: only a new member list can contain it`);
  }

  /** Reads the other pods, asks new Go members for their ids, and logs each new problem. */
  #read(pods: readonly Pod[], check?: (listing: Listing) => void): Listing {
    const others = pods.filter(({ name }) => name !== this.#ownPod?.name);
    const listing = listingOf(others, this.#dialect);
    check?.(listing);
    this.#handshakes?.update(listing.members.filter(({ pod }) => hasSecondId(pod, this.#dialect)));
    const problems = [...listing.incomplete, ...listing.foreign, ...listing.stranded];
    for (const { pod, text } of problems) if (!this.#loggedProblems.has(text)) this.#logger.error({ pod: pod.name }, text);
    this.#loggedProblems = new Set(problems.map(({ text }) => text));
    return listing;
  }

  #resolve(member: Member): Member | undefined {
    return this.#handshakes === undefined ? member : this.#handshakes.resolve(member);
  }

  #publish(): void {
    if (this.#start === undefined || this.#listing === undefined) return;
    const { self, onMembers } = this.#start;
    const others = this.#listing.members.flatMap(({ member }) => this.#resolve(member) ?? []);
    // A first list without the handshakes would lead to wrong owners. Later, a new member is only listed some milliseconds later.
    if (this.#published === undefined && this.#handshakes?.isSettled === false) return;
    const isRegistered = this.#ownPod !== undefined && !this.#ended.signal.aborted;
    // This member lists itself only if the others do. Otherwise both would activate the same identities.
    const obstacle = isRegistered ? this.#ownPod?.obstacle : undefined;
    // A member at our address is a former process whose labels are still there.
    const members = others.filter((member) => member.id !== self.id && addressOf(member) !== addressOf(self));
    if (isRegistered && obstacle === undefined) members.push(self);
    members.sort((a, b) => (a.id < b.id ? -1 : 1));
    const summary = JSON.stringify([members, obstacle]);
    if (summary === this.#published) return;
    this.#published = summary;
    if (obstacle !== undefined) this.#logger.info({}, `registered, but hosts no actors yet: ${obstacle}`);
    onMembers(members, obstacle);
    this.#onPublished();
  }

  /** Retries for the time of one request, because a drain has a time limit. */
  async #deregister(): Promise<void> {
    this.#ended.abort();
    const ownPod = this.#ownPod;
    if (ownPod === undefined) return;
    await withTimeLimit(this.#settings.requestTimeoutMs, this.#closed.signal, async (signal) => {
      for (let failures = 0; ; failures++) {
        const err = await ownPod.deregister(signal).catch(toError);
        // 404: the pod was deleted.
        if (err === undefined || (err instanceof KubernetesFailure && err.statusCode === 404)) return;
        await sleep(backoffMs(failures, Math.random), undefined, { signal }).catch(() => {});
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
