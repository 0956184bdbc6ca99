import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../../common/logger.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { addressOf, type ClusterKind, type Member } from '../../member/cluster/index.ts';
import { type Dialect, dialects } from '../../member/dialects/index.ts';
import { CallCapacity } from '../api/call-capacity.ts';
import { keyOf } from '../checks/federation.ts';
import type { Membership } from '../clusters/membership.ts';
import { homeClusterOf, offerMarker } from '../clusters/offer-marker.ts';
import { ConfigError, type FederationConfig, type GatewayConfig } from '../config/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { ApiMetrics } from '../telemetry/metrics.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { FederatedActor, type OfferedKind } from './federated-actor.ts';
import { HomeKind } from './home-kind.ts';
import { Translation } from './translation.ts';

/** A proxy can stop soon, because it has no state. */
const IDLE_TIMEOUT_MS = 60_000;
/**
 * C# sends a call again after 5 s without a reply. If this process was stalled, both calls arrive at the same time. Members remove a process
 * that is stalled for longer than this time.
 */
const DEDUPLICATION_WINDOW_MS = 10_000;

const DRAIN_MS = 3000;
/** How long a cluster is not joined because the home cluster of an offered kind cannot be reached yet, in ms. */
const REACH_MS = 3000;
const POLL_MS = 20;

/** One kind that members of another cluster can call. */
export interface Offer {
  /** See `keyOf`. */
  readonly key: string;
  readonly home: HomeKind;
  readonly homeCluster: string;
  /** Name of the membership whose members can call the kind. */
  readonly membership: string;
  /** Name of the kind in that membership. */
  readonly name: string;
  readonly kind: ClusterKind;
  /** The calls in flight. */
  readonly capacity: CallCapacity;
  /** Whether the members can call the kind now, through this gateway or another one. */
  readonly isAvailable: () => boolean;
}

/**
 * Why this process does not host an offered kind now:
 * - `withheld`: members of the cluster host it themselves
 * - `left`: this process cannot reach the home cluster, and leaves the kind to other gateways
 */
export type NotHosted = 'withheld' | 'left';

export interface OffersOptions {
  readonly config: Pick<GatewayConfig, 'federation' | 'memberships' | 'limits'>;
  readonly schemas: Pick<LiveSchemas, 'current'>;
  readonly transcoder: Pick<Transcoder, 'check'>;
  /** Used by the actors of the offered kinds. Can be empty until the first membership joins. */
  readonly memberships: readonly Membership[];
  readonly metrics: ApiMetrics;
  readonly logger: Logger;
}

/** The kinds that the configuration offers to the members of other clusters (docs/federation.md). */
export class Offers {
  readonly all: readonly Offer[];
  readonly #options: OffersOptions;
  readonly #notHosted = new Map<Offer, NotHosted>();

  constructor(options: OffersOptions) {
    const { config, logger } = options;
    this.#options = options;
    this.all = config.federation.flatMap((entry, index) => this.#offersOf(entry, keyOf(entry, index), logger));
  }

  /** The kinds to host in a membership. */
  kindsIn(membership: string): readonly ClusterKind[] {
    return this.#offersIn(membership)
      .filter((offer) => !this.#notHosted.has(offer))
      .flatMap(({ kind, name, homeCluster }) => [kind, offerMarker(name, homeCluster)]);
  }

  /** Undefined if this process hosts the kind as soon as it can. */
  whyNotHosted(offer: Offer): NotHosted | undefined {
    return this.#notHosted.get(offer);
  }

  /** Takes effect when the membership joins again or updates its kinds. @param reason undefined: host the kind */
  setNotHosted(offer: Offer, reason: NotHosted | undefined): void {
    if (reason === undefined) this.#notHosted.delete(offer);
    else this.#notHosted.set(offer, reason);
  }

  /** Names of the withheld kinds of a membership. */
  withheldIn(membership: string): readonly string[] {
    return this.#offersIn(membership).flatMap((offer) => (this.whyNotHosted(offer) === 'withheld' ? offer.name : []));
  }

  /** Types of the replies that members of this membership can receive from offered kinds. */
  replyTypesIn(membership: string): Iterable<string> {
    const { current } = this.#options.schemas;
    return this.#offersIn(membership).flatMap(({ home }) =>
      home.service === undefined ? [] : [...current.typesLinkedWith(home.service.name)],
    );
  }

  /**
   * Checks the members of a cluster before this process joins it. If members host an offered kind themselves, this kind is withheld: join again
   * without it. Ignores gateways that forward the kind to another home cluster. Otherwise the home cluster of a kind could not be changed in one
   * gateway after the other.
   * @param hosted kinds that this process hosts itself
   * @throws ConfigError if a kind is withheld from now on, or if a gateway forwards a kind in `hosted` to another cluster: then an identity would
   * have two actors
   */
  checkMembers(membership: string, members: readonly Member[], hosted: readonly string[] = []): void {
    const withheld = this.#offersIn(membership).flatMap((offer) => {
      const hosts = hostsOf(offer, members);
      if (hosts.length === 0 || this.whyNotHosted(offer) === 'withheld') return [];
      this.setNotHosted(offer, 'withheld');
      return { key: offer.key, ...describeConflict(offer, hosts) };
    });
    const forwarded = hosted.flatMap((name) => {
      const gateway = members.find(({ kinds }) => homeClusterOf(name, kinds) !== undefined);
      if (gateway === undefined) return [];
      const reason = `another gateway (${addressOf(gateway)}) offers it there from the cluster ${homeClusterOf(name, gateway.kinds)}`;
      return {
        key: 'host',
        message: `cannot host ${name} in ${membership}, because ${reason}: stop all gateways before you change host.in`,
      };
    });
    const problems = [...withheld, ...forwarded];
    if (problems.length > 0) throw new ConfigError(problems);
  }

  /**
   * Checks the home clusters before this process joins the cluster of the callers. If a home cluster cannot be reached, but another gateway offers
   * the kind, the kind is left to that gateway: join again without it.
   * @throws ConfigError if a kind is left to others from now on
   */
  async checkHomes(membership: string, members: readonly Member[]): Promise<void> {
    const offered = this.#offersIn(membership).filter((offer) => !this.#notHosted.has(offer) && gatewaysOf(offer, members).length > 0);
    const findUnreachable = () => offered.filter(({ home }) => !home.membership.isReachable);
    const startedMs = performance.now();
    while (findUnreachable().length > 0 && performance.now() < startedMs + REACH_MS) await sleep(POLL_MS);
    const unreachable = findUnreachable();
    for (const offer of unreachable) this.setNotHosted(offer, 'left');
    if (unreachable.length > 0) throw new ConfigError(unreachable.map((offer) => ({ key: offer.key, message: describeLeft(offer) })));
  }

  /**
   * Waits until the forwarded calls of a membership have their replies, at most until 3 s after `startedMs`. Call it when the activations of the
   * membership have stopped.
   * @param membership default: all memberships
   */
  async drain(startedMs: number, membership?: string): Promise<void> {
    const offers = membership === undefined ? this.all : this.#offersIn(membership);
    while (offers.some(({ capacity }) => capacity.calls > 0) && performance.now() < startedMs + DRAIN_MS) await sleep(POLL_MS);
  }

  #offersIn(membership: string): readonly Offer[] {
    return this.all.filter((offer) => offer.membership === membership);
  }

  #offersOf(entry: FederationConfig, key: string, logger: Logger): readonly Offer[] {
    const { config, schemas, transcoder, memberships, metrics } = this.#options;
    const { limits } = config;
    const membership = (name: string) => memberships.find((each) => each.name === name)!;
    const from = this.#configOf(entry.from);
    const home = new HomeKind(() => membership(entry.from), entry.kind, schemas);
    return entry.to.map((target) => {
      const capacity = new CallCapacity({ maxCalls: limits.inFlight, maxBytes: limits.inFlightBytes });
      const to = this.#configOf(target);
      const callers = dialects[to.dialect];
      const translation = new Translation({
        kind: entry.kind,
        callers,
        home: dialects[from.dialect],
        methods: () => home.service?.methods,
        isKnownAtHome: (typeName) => home.membership.canReceive(typeName, entry.kind),
        isKnownToCallers: (typeName) => membership(target).canReceive(typeName, entry.kind),
        check: (message) => transcoder.check(message),
        canReadErrors: () => membership(target).cluster.remote.guard.canRead(callers.grain.errorTypeName),
      });
      const description = `${entry.kind} from ${from.cluster} to ${to.cluster}`;
      const offered: OfferedKind = {
        ...{ home, translation, capacity, metrics, logger },
        ...{ from: target, membership: entry.from },
        entry: description,
        timeoutMs: entry.timeout,
      };
      const name = offeredName(entry, home, callers);
      const kind: ClusterKind = {
        names: name,
        idleTimeoutMs: IDLE_TIMEOUT_MS,
        deduplicationWindowMs: DEDUPLICATION_WINDOW_MS,
        create: (init) => new FederatedActor(offered, init),
      };
      const homeCluster = from.cluster;
      const isAvailable = () => {
        const { joined, members, obstacle, remote } = membership(target).cluster;
        // Kotlin nodes do not list gateways.
        const isHosted = obstacle === undefined && remote.hostedKinds.has(name);
        return joined && (isHosted || gatewaysOf({ name, homeCluster }, members).length > 0);
      };
      return { key, home, homeCluster, membership: target, name, kind, capacity, isAvailable };
    });
  }

  #configOf(membership: string) {
    return this.#options.config.memberships.find(({ name }) => name === membership)!;
  }
}

/** The name with which members of another cluster call a kind. */
export function offeredName({ kind, as }: FederationConfig, { service }: HomeKind, callers: Dialect): string {
  return as ?? (service === undefined ? kind : callers.grain.kindNameOf(service.name));
}

/** Members that host the kind themselves, or that forward its calls to another cluster. */
export function conflictingMembers(
  { name, homeCluster }: Pick<Offer, 'name' | 'homeCluster'>,
  members: readonly Member[],
): readonly Member[] {
  return members.filter(({ kinds }) => kinds.includes(name) && homeClusterOf(name, kinds) !== homeCluster);
}

/** Members that host the kind themselves. */
export function hostsOf(offer: Pick<Offer, 'name' | 'homeCluster'>, members: readonly Member[]): readonly Member[] {
  return conflictingMembers(offer, members).filter(({ kinds }) => homeClusterOf(offer.name, kinds) === undefined);
}

/** Gateways that offer the kind and forward its calls to the same home cluster. */
export function gatewaysOf({ name, homeCluster }: Pick<Offer, 'name' | 'homeCluster'>, members: readonly Member[]): readonly Member[] {
  return members.filter(({ kinds }) => homeClusterOf(name, kinds) === homeCluster);
}

export function describeLeft({ home, membership, name }: Pick<Offer, 'home' | 'membership' | 'name'>): string {
  return `this gateway cannot reach ${home.membership.name}, so it leaves ${name} in ${membership} to other gateways until it can`;
}

/** @param members see `conflictingMembers` */
export function describeConflict(
  { home, membership, name }: Pick<Offer, 'home' | 'membership' | 'name'>,
  members: readonly Member[],
): Problem {
  const addresses = members.map(addressOf).join(', ');
  const homes = new Set(members.map(({ kinds }) => homeClusterOf(name, kinds)));
  if (!homes.has(undefined))
    return withRemedy(
      `another gateway (${addresses}) also offers ${name} in ${membership}, but calls go to the cluster ${[...homes].join(', ')}, not to ${home.membership.name}`,
      'stop the wrong gateway, or offer the kind under another name (as)',
    );
  const exchange = home.fullName === undefined ? 'if these members are its home, exchange `from` and `to`; otherwise ' : '';
  return withRemedy(
    `members of ${membership} also host ${name} (${addresses}), so a part of the calls would not reach ${home.membership.name}`,
    `${exchange}offer the kind under another name (as), or remove it from these members`,
  );
}
