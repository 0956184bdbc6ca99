import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../common/backoff.ts';
import { ProtogateError, toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { onceAborted, orAborted, pause } from '../../../common/waiting.ts';
import { addressOf, type Member } from '../../cluster/members/member.ts';
import type { ClientStart, ClusterProvider, ProviderStart, Renewal } from '../../cluster/members/provider.ts';
import type { ClusterDialect } from '../../dialects/dialect.ts';
import { Outage } from '../outage.ts';
import { reachable } from '../reachable.ts';
import { ConsulAgent, ConsulFailure } from './agent.ts';
import { diagnose, failingCheck, findOtherAgent, findOtherClusters, requireAccess, requireOneAgent } from './diagnosis.ts';
import { dialectOf, EntryReader, type HealthEntry, isPassing, statusIndexOf } from './entries.ts';
import { MemberView } from './member-view.ts';
import { MemberWatch, type MemberWatchOptions } from './member-watch.ts';
import type { ConsulSettings } from './options.ts';
import { checkIdOf, recordOf, type ServiceRecord } from './record.ts';
import { Renewals } from './renewals.ts';

/**
 * If an earlier registration of our address still passes its check after this time, in ms, the start fails. This time is longer than usual
 * TTLs.
 */
const STALE_LIMIT_MS = 30_000;
/**
 * Pause between the end of an earlier registration of our address and our own registration, in ms. C# must see two separate changes. If it
 * saw both in one change, it would block the new member (cluster.md §2.4).
 */
const SETTLE_MS = 500;
/** Maximum pause before the other members are checked again, in ms. A crashed member is listed only until its TTL has passed. */
const MAX_EXAMINE_PAUSE_MS = 1000;
const DEREGISTER_ATTEMPTS = 3;
/** Time limit for the check of our registration after a break of this process, in ms. Messages wait for it at most as long. */
const CHECK_MS = 5000;
/** Delay after the registration before `diagnose` runs, in ms. */
const DIAGNOSIS_DELAY_MS = 3000;
/** Interval of the check whether members that Consul lost are still running, in ms. */
const SURVIVOR_CHECK_INTERVAL_MS = 10_000;

/** The data of the registered member. Set when `startMember` is called. */
interface Registration {
  readonly start: ProviderStart;
  readonly record: ServiceRecord;
  readonly view: MemberView;
}

/**
 * Registers one member with a Consul agent, passes its check and watches the service (cluster.md §1). `MemberView` decides which responses
 * are reliable.
 */
export class ConsulProvider implements ClusterProvider {
  readonly #settings: ConsulSettings;
  readonly #dialect: ClusterDialect;
  readonly #logger: Logger;
  readonly #agent: ConsulAgent;
  readonly #reader: EntryReader;
  readonly #registeringOutage: Outage;
  readonly #examiningOutage: Outage;
  readonly #refreshingOutage: Outage;
  /** Aborted when this member must not register any more: it was lost, deregistered or closed. */
  readonly #ended = new AbortController();
  readonly #closed = new AbortController();
  #isStarted = false;
  #registration: Registration | undefined;
  /** Set before the registration is sent, because the registration may succeed even if no response arrives. */
  #registeredId: string | undefined;
  #refreshTimer: NodeJS.Timeout | undefined;
  #refresh: Promise<void> | undefined;
  #renewals: Renewals | undefined;
  #confirmation: Promise<void> | undefined;
  #watch: MemberWatch | undefined;
  #diagnosis: Promise<void> | undefined;
  #deregistration: Promise<void> | undefined;
  #nextSurvivorCheck = 0;

  constructor(settings: ConsulSettings, dialect: ClusterDialect, logger: Logger) {
    this.#settings = settings;
    this.#dialect = dialect;
    this.#agent = new ConsulAgent(settings);
    this.#logger = logger.child({ consul: this.#agent.url });
    this.#reader = new EntryReader(dialect, this.#logger);
    this.#registeringOutage = new Outage(this.#logger, 'registering with Consul');
    this.#examiningOutage = new Outage(this.#logger, 'checking the other members');
    this.#refreshingOutage = new Outage(this.#logger, 'passing our check in Consul');
  }

  /** Retries while Consul is unreachable or not ready, until `signal` aborts. Rejects immediately if Consul refuses a call (4xx). */
  async startMember(start: ProviderStart, signal?: AbortSignal): Promise<void> {
    this.#begin(start.cluster);
    const { graceMs, ttlMs } = this.#settings;
    const registration: Registration = {
      start,
      record: recordOf(start.cluster, start.self, this.#dialect.consul, ttlMs),
      view: new MemberView({ selfId: start.self.id, graceMs }),
    };
    await this.#registerWithRetry(registration, signal ? AbortSignal.any([this.#ended.signal, signal]) : this.#ended.signal);
    this.#registration = registration;
    this.#refreshTimer = setInterval(() => void this.#refreshOnce(registration), this.#settings.refreshMs);
    this.#diagnosis = this.#checkRegistrationLater(registration);
    const { view } = registration;
    this.#watch = this.#watchMembers(start, view, {
      observe: (entries) => {
        const { members, statusIndex, failing } = this.#readEntries(registration, entries);
        view.observe(members, statusIndex, performance.now(), failing);
      },
      onUpdate: () => {
        if (view.lossReason !== undefined) this.#onLost(start, view.lossReason);
      },
    });
  }

  /**
   * Reads the list until Consul responds. Rejects if Consul refuses the call (4xx), or with CONFIG_INVALID if all members use another
   * dialect.
   */
  async startClient(start: ClientStart, signal?: AbortSignal): Promise<void> {
    this.#begin(start.cluster);
    this.#reader.isMember = false;
    const view = new MemberView({ selfId: undefined, graceMs: this.#settings.graceMs });
    let hasResponse = false;
    const firstResponse = new Promise<readonly HealthEntry[]>((resolve, reject) => {
      this.#watch = this.#watchMembers(start, view, {
        observe: (entries) => {
          if (entries.length === 0) view.noneRegistered();
          const members = this.#reader.read(start.cluster, entries);
          view.observe(members, undefined, performance.now());
          if (members.length === 0 && view.members.length > 0) void this.#dropEnded(view);
          // The watch does not publish an empty list at the start.
          if (!hasResponse) start.onMembers(view.members);
          hasResponse = true;
          resolve(entries);
        },
        onUpdate: () => {},
        onError: (error) => {
          if (error instanceof ProtogateError && !error.retryable) reject(error);
          else if (!hasResponse) start.onRetry?.(error.message);
        },
      });
    });
    const entries = await orAborted(firstResponse, signal ? AbortSignal.any([this.#closed.signal, signal]) : this.#closed.signal);
    await this.#checkDialect(entries, start.cluster);
    if (entries.length > 0) return;
    await requireAccess(this.#agent, start.cluster, 'read', signal);
    const hint = await findOtherClusters(this.#agent, start.cluster).catch(() => undefined);
    if (hint === undefined || view.members.length > 0) return;
    this.#logger.warn({}, hint);
    start.onRetry?.(hint);
  }

  get isReliable(): boolean {
    return this.#registration?.view.isReliable(performance.now()) === true;
  }

  get renewal(): Renewal | undefined {
    return this.#renewals?.current;
  }

  /** Passes our check first, so that it cannot expire right after this method has resolved. */
  async checkRegistration(): Promise<void> {
    const registration = this.#registration;
    if (registration === undefined) {
      await this.#watch?.readNow().catch((error) => this.#logger.debug({ err: error }, 'cannot read the member list'));
      return;
    }
    // This call may have started before the break.
    await this.#refresh;
    const deadline = performance.now() + CHECK_MS;
    // After a pause of the machine, the agent needs some seconds until it can reply.
    for (let failures = 0; performance.now() < deadline && !this.#ended.signal.aborted; failures++) {
      await this.#refreshOnce(registration);
      try {
        return await this.#checkSelf(registration);
      } catch (error) {
        this.#logger.debug({ err: error }, 'cannot check our registration');
        await pause(backoffMs(failures, { random: this.#settings.random }), this.#ended.signal);
      }
    }
  }

  /** Never rejects. If the call fails, the registration expires with its TTL. */
  deregister(): Promise<void> {
    this.#deregistration ??= this.#deregister();
    return this.#deregistration;
  }

  async close(): Promise<void> {
    this.#stopRegistering();
    this.#closed.abort();
    this.#agent.close();
    await Promise.allSettled([this.#refresh, this.#confirmation, this.#watch?.ended, this.#diagnosis, this.#deregistration]);
  }

  #stopRegistering(): void {
    this.#ended.abort();
    clearInterval(this.#refreshTimer);
  }

  /** @throws STOPPED; CONFIG_INVALID */
  #begin(cluster: string): void {
    if (this.#isStarted) throw new ProtogateError('STOPPED', 'a Consul provider can start only one member, and only once');
    this.#isStarted = true;
    // Consul registers its own servers under this name, without Meta.id. C# members would then see no member changes (cluster.md §12.4 row
    // 6).
    if (cluster === 'consul')
      throw new ProtogateError(
        'CONFIG_INVALID',
        'a cluster cannot be named consul, because Consul uses that name itself: choose another name',
      );
  }

  async #registerWithRetry(registration: Registration, signal: AbortSignal): Promise<void> {
    // The consul package cannot abort a call, but closing its connections does.
    const closeConnections = () => this.#agent.close();
    onceAborted(signal, closeConnections);
    // Keep the last real error. Closing the connections causes another error, which is not the reason.
    let reason = new Error('no response yet');
    try {
      for (let failures = 0; ; failures++) {
        try {
          signal.throwIfAborted();
          await requireOneAgent(this.#agent, signal);
          const { entries } = await this.#agent.health(registration.start.cluster, { signal });
          // After a member has left, C# sends nothing to its address for 3 s. `examine` waits until the members reply.
          await this.#freeAddress(registration, entries, signal);
          await this.#examineOthers(registration, entries, signal);
          this.#examiningOutage.worked();
          await this.#register(registration.record);
          signal.throwIfAborted();
          this.#registeringOutage.worked();
          return;
        } catch (error) {
          if (!signal.aborted) reason = toError(error);
          await this.#pauseBeforeRetry(reason, failures, registration, signal);
        }
      }
    } finally {
      signal.removeEventListener('abort', closeConnections);
    }
  }

  async #pauseBeforeRetry(reason: Error, failures: number, { start }: Registration, signal: AbortSignal): Promise<void> {
    if (reason instanceof ProtogateError && !reason.retryable) throw reason;
    if (!signal.aborted) {
      const isConsul = reason instanceof ConsulFailure;
      (isConsul ? this.#registeringOutage : this.#examiningOutage).failed(reason);
      start.onRetry?.(reason.message);
      const pauseMs = backoffMs(failures, { random: this.#settings.random });
      await pause(isConsul ? pauseMs : Math.min(pauseMs, MAX_EXAMINE_PAUSE_MS), signal);
    }
    if (!signal.aborted) return;
    throw new ProtogateError('PROVIDER_FAILED', `Consul at ${this.#agent.url}: the start was aborted: ${reason.message}`, {
      cause: reason,
    });
  }

  /** Checks that this member does not harm the other members, before they can see it. */
  async #examineOthers({ start, record }: Registration, entries: readonly HealthEntry[], signal: AbortSignal): Promise<void> {
    const others = entries.filter((entry) => !isAt(start.self, entry) && entry.Service.ID !== record.id);
    await this.#checkDialect(others, start.cluster);
    if (others.length === 0 && this.#agent.hasToken) await requireAccess(this.#agent, start.cluster, 'write', signal);
    await start.examine?.(this.#reader.read(start.cluster, others), signal);
  }

  /**
   * Removes registrations of an earlier process at our address. While they are listed, C# members use the old id for the address, and when
   * the old id disappears, they block our id (cluster.md §2.4 step 4).
   */
  async #freeAddress(
    { start: { cluster, self }, record }: Registration,
    entries: readonly HealthEntry[],
    signal: AbortSignal,
  ): Promise<void> {
    const isFormer = (entry: HealthEntry) => isAt(self, entry) && entry.Service.ID !== record.id;
    const isListed = async () =>
      (await this.#agent.health(cluster, { signal })).entries.some((entry) => isFormer(entry) && isPassing(entry));
    const former = entries.filter(isFormer);
    if (former.length === 0) return;
    const serviceIds = former.map((entry) => entry.Service.ID);
    this.#logger.warn({ serviceIds, peer: addressOf(self) }, 'removing registrations of an earlier process at our address');
    const local = await this.#agent.serviceIds();
    for (const id of serviceIds) if (local.has(id)) await this.#agent.deregister(id);
    // This agent cannot remove registrations of another agent. Wait until that agent removes them or their TTL expires.
    const deadline = performance.now() + STALE_LIMIT_MS;
    while (await isListed()) {
      if (performance.now() > deadline) {
        const text = `Consul at ${this.#agent.url}: ${serviceIds.join(', ')} is still being renewed at our address ${addressOf(self)}: two processes advertise it`;
        throw new ProtogateError('PROVIDER_FAILED', text, { retryable: false });
      }
      await sleep(100, undefined, { signal });
    }
    await sleep(SETTLE_MS, undefined, { signal });
  }

  /**
   * Rejects if all members of the service use another dialect. If we joined, C# members with PartitionIdentity, their default, would
   * activate nothing more (cluster.md §4.4). If the service already contains both dialects, joining does not make it worse.
   */
  async #checkDialect(others: readonly HealthEntry[], cluster: string): Promise<void> {
    const dialects = others.filter(isPassing).flatMap((entry) => dialectOf(cluster, entry) ?? []);
    const [first] = dialects;
    if (first === undefined || dialects.some(({ name }) => name === this.#dialect.name)) return;
    if (await this.#settings.allowOtherDialect?.()) return;
    const text = `the members of ${cluster} use the dialect ${first.name}: change memberships[].dialect, or choose another memberships[].cluster`;
    throw new ProtogateError('CONFIG_INVALID', text);
  }

  /** Registers this member and passes its check, because a new TTL check is critical until it passes for the first time. */
  async #register(record: ServiceRecord): Promise<void> {
    this.#registeredId = record.id;
    await this.#agent.register(record);
    const startedAt = performance.now();
    await this.#pass(record);
    this.#renewals = new Renewals(this.#settings.ttlMs ?? this.#dialect.consul.ttlMs, this.#settings.refreshMs, startedAt);
  }

  #pass(record: ServiceRecord): Promise<void> {
    const checkId = checkIdOf(record);
    return this.#dialect.consul.heartbeat === 'pass' ? this.#agent.pass(checkId) : this.#agent.update(checkId);
  }

  async #checkRegistrationLater({ start, record, view }: Registration): Promise<void> {
    try {
      await sleep(DIAGNOSIS_DELAY_MS, undefined, { signal: this.#ended.signal });
      const problem = await diagnose(this.#agent, start.cluster, record.id);
      if (problem !== undefined) {
        this.#logger.warn({ serviceId: record.id }, problem);
        if (!view.listed) start.onRetry?.(problem);
      } else if (view.members.length < 2) {
        // Not a warning, because a member can host all actors alone.
        const hint = await findOtherClusters(this.#agent, start.cluster);
        if (hint !== undefined) this.#logger.info({}, hint);
      }
    } catch (error) {
      if (!this.#ended.signal.aborted) this.#logger.debug({ err: error }, 'cannot check our registration');
    }
  }

  /** Makes only one call at a time, so that calls do not accumulate while the agent is frozen. */
  #refreshOnce(registration: Registration): Promise<void> {
    this.#refresh ??= this.#refreshCheck(registration).finally(() => {
      this.#refresh = undefined;
    });
    return this.#refresh;
  }

  async #refreshCheck(registration: Registration): Promise<void> {
    const startedAt = performance.now();
    try {
      await this.#pass(registration.record);
      this.#renewals?.passed(startedAt);
      this.#refreshingOutage.worked();
      // The next pass does not wait for this, because the check must also pass while the servers elect a leader.
      this.#confirmation ??= this.#confirm(registration, startedAt).finally(() => {
        this.#confirmation = undefined;
      });
    } catch (error) {
      if (this.#ended.signal.aborted) return;
      registration.view.markUnreliable();
      this.#refreshingOutage.failed(toError(error));
      if (!(error instanceof ConsulFailure) || error.statusCode === 0) return;
      try {
        await this.#repairRegistration(registration);
      } catch (again) {
        this.#logger.debug({ err: again }, 'cannot check our registration yet');
      }
    }
  }

  /** Asks the servers after a pass. Only after a gap it reads the list, which is large: the check may have failed in between. */
  async #confirm(registration: Registration, startedAt: number): Promise<void> {
    try {
      if (this.renewal?.state !== 'confirmed') await this.#checkSelf(registration);
      else if (!(await this.#agent.hasLeader(this.#ended.signal))) return;
      this.#renewals?.confirmed(startedAt);
    } catch (error) {
      this.#logger.debug({ err: error }, 'cannot confirm our registration');
    }
  }

  /** Reads the list, and reports if this member was missing. @throws the error of the query */
  async #checkSelf(registration: Registration): Promise<void> {
    const { start, view } = registration;
    const { entries } = await this.#agent.health(start.cluster, { signal: this.#ended.signal });
    const { members, statusIndex, failing } = this.#readEntries(registration, entries);
    if (members.length > 0 && view.listed) view.checkSelf(members, statusIndex, failing);
    if (view.lossReason !== undefined) this.#onLost(start, view.lossReason);
  }

  /**
   * Called when Consul refused to pass our check. If Consul has lost our registration, this method decides whether to register the same id
   * again (cluster.md §1.5).
   */
  async #repairRegistration(registration: Registration): Promise<void> {
    const { start, record, view } = registration;
    if ((await this.#agent.serviceIds()).has(record.id)) return;
    const { entries } = await this.#agent.health(start.cluster);
    const own = entries.find(({ Service }) => Service.ID === record.id);
    const otherAgent = own && (await findOtherAgent(this.#agent, own));
    if (otherAgent !== undefined) return this.#onLost(start, otherAgent);
    if (this.#ended.signal.aborted) return;
    const listed = entries.filter(isPassing);
    if (listed.length > 0 && view.listed) {
      this.#onLost(start, 'Consul has lost our registration and lists others: they saw that we were missing');
      return;
    }
    if (listed.length === 0 && (await this.#hasSurvivors(view.members, start))) return;
    if (this.#ended.signal.aborted) return;
    this.#logger.warn({ serviceId: record.id }, 'Consul has lost our registration and no member noticed it: registering again');
    view.resetListing();
    await this.#register(record);
  }

  /**
   * Checks whether other members are still running. If we registered in an empty service while Go members are still running, they would
   * block each other and themselves (cluster.md §1.5).
   */
  async #hasSurvivors(members: readonly Member[], { self, cluster }: ProviderStart): Promise<boolean> {
    const others = members.filter((member) => member.id !== self.id);
    if (others.length === 0) return false;
    if (performance.now() < this.#nextSurvivorCheck) return true;
    this.#nextSurvivorCheck = performance.now() + SURVIVOR_CHECK_INTERVAL_MS;
    const survivors = await reachable(others, this.#settings.requestTimeoutMs);
    if (survivors.length === 0) return false;
    this.#logger.error(
      { cluster, survivors },
      'Consul has lost every registration of the cluster, but members are still running. We keep them and do not register again, because ' +
        'the first registration makes Go members block each other. Restart these members before new ones join',
    );
    return true;
  }

  /** For a client whose member list became empty: drops the kept members if none of them accepts connections. They have crashed. */
  async #dropEnded(view: MemberView): Promise<void> {
    if ((await reachable(view.members, this.#settings.requestTimeoutMs)).length > 0) return;
    view.dropMissing();
    this.#watch?.publish();
  }

  #onLost(start: ProviderStart, reason: string): void {
    if (this.#ended.signal.aborted) return;
    this.#stopRegistering();
    start.onSelfLost(reason);
  }

  #readEntries({ start, record }: Registration, entries: readonly HealthEntry[]) {
    const own = entries.find(({ Service }) => Service.ID === record.id);
    const statusIndex = own && statusIndexOf(own, checkIdOf(record));
    return { members: this.#reader.read(start.cluster, entries), statusIndex, failing: failingCheck(own) };
  }

  #watchMembers(start: ClientStart, view: MemberView, handlers: Pick<MemberWatchOptions, 'observe' | 'onUpdate' | 'onError'>): MemberWatch {
    const signal = this.#closed.signal;
    return new MemberWatch({ agent: this.#agent, settings: this.#settings, logger: this.#logger, start, view, signal, ...handlers });
  }

  async #deregister(): Promise<void> {
    this.#stopRegistering();
    const id = this.#registeredId;
    if (id === undefined) return;
    // Wait for the call that passes our check. If Consul received this call after the deregistration, it would look like a lost
    // registration.
    await this.#refresh;
    for (let attempt = 0; attempt < DEREGISTER_ATTEMPTS; attempt++) {
      try {
        await this.#agent.deregister(id);
        return;
      } catch (error) {
        const failure = toError(error);
        // The agent no longer has the service.
        if (failure instanceof ConsulFailure && failure.statusCode === 404) return;
        if (this.#closed.signal.aborted || attempt === DEREGISTER_ATTEMPTS - 1) {
          this.#logger.warn({ err: failure, serviceId: id }, 'could not deregister; the registration expires with its TTL');
          return;
        }
        await pause(backoffMs(attempt, { random: this.#settings.random }), this.#closed.signal);
      }
    }
  }
}

function isAt({ host, port }: Member, { Service }: HealthEntry): boolean {
  return Service.Address === host && Service.Port === port;
}
