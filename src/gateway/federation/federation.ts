import { until } from '../../common/waiting.ts';
import type { ClusterKind, Member } from '../../member/cluster/index.ts';
import { deduplicationWindowMs } from '../api/call-timeout.ts';
import { CallCapacity } from '../calls/call-capacity.ts';
import { CallPath } from '../calls/call-path.ts';
import { keyOf, offeredName } from '../checks/federation.ts';
import type { KindSource, Need, SourceContext } from '../clusters/kind-source.ts';
import { offerMarker } from '../clusters/markers.ts';
import type { Membership } from '../clusters/membership.ts';
import { ConfigError, type FederationConfig } from '../config/index.ts';
import { FederatedActor, type OfferedKind } from './federated-actor.ts';
import { HomeKind } from './home-kind.ts';
import { describeConflict, describeLeft, gatewaysOf, hostsOf, type Offer } from './offer.ts';
import { OfferWatch } from './offer-watch.ts';
import { Translation } from './translation.ts';

/** A proxy can stop soon, because it has no state. */
const IDLE_TIMEOUT_MS = 60_000;
/** How long a cluster is not joined because the home cluster of an offered kind cannot be reached yet, in ms. */
const REACH_MS = 3000;

/** Offers kinds to the members of other clusters (docs/federation.md). */
export class Federation implements KindSource {
  readonly needs: readonly Need[];
  readonly #context: SourceContext;
  readonly #offers: readonly Offer[];
  readonly #watch: OfferWatch;

  constructor(context: SourceContext) {
    const { config, catalog, registry, logger } = context;
    this.#context = context;
    this.#offers = config.federation.flatMap((entry, index) => this.#offersOf(entry, keyOf(entry, index)));
    this.#watch = new OfferWatch({ offers: this.#offers, catalog, registry, logger });
    this.needs = this.#offers.length > 0 ? ['schemas'] : [];
  }

  offersIn({ name }: Membership): readonly Offer[] {
    return this.#offers.filter((offer) => offer.membership === name);
  }

  kindsIn(membership: Membership): readonly ClusterKind[] {
    return this.offersIn(membership).flatMap(({ kind, name, homeCluster, notHosted }) =>
      notHosted ? [] : [kind, offerMarker(name, homeCluster)],
    );
  }

  missingIn(membership: Membership, hasNeeds: boolean): readonly string[] {
    const canHost = hasNeeds && membership.cluster.role !== 'client';
    return this.offersIn(membership).flatMap(({ name, notHosted }) => (notHosted === 'left' || (!notHosted && !canHost) ? name : []));
  }

  problemsIn(membership: Membership): readonly string[] {
    const withheld = this.offersIn(membership).flatMap(({ name, notHosted }) => (notHosted === 'withheld' ? name : []));
    return withheld.length === 0 ? [] : [`does not offer ${withheld.join(', ')} because other members host it`];
  }

  /** @throws ConfigError if this process does not host a kind from now on. The next attempt joins without it */
  async checkMembers(membership: Membership, members: readonly Member[]): Promise<void> {
    const offers = this.offersIn(membership);
    withholdHostedKinds(offers, members);
    await leaveUnreachableKinds(offers, members);
  }

  start(): void {
    this.#watch.start();
  }

  async drain(membership: Membership, stopping: Promise<void>, deadline: AbortSignal): Promise<void> {
    await stopping;
    await Promise.all(this.offersIn(membership).map(({ path }) => path.table.inFlight.idle(deadline)));
  }

  close(): void {
    this.#watch.close();
  }

  #offersOf(entry: FederationConfig, key: string): readonly Offer[] {
    const { config, catalog, schemas, transcoder, metrics, logger } = this.#context;
    const from = catalog.membership(entry.from);
    const home = new HomeKind(entry.kind, from, catalog, schemas);
    const homeCluster = from.clusterName;
    return entry.to.map((target) => {
      const to = catalog.membership(target);
      const translation = new Translation({
        kind: entry.kind,
        callers: to.dialect,
        home: from.dialect,
        methods: () => home.service?.methods,
        problemAtHome: (typeName) => from.typeProblem(typeName, home.fullName ?? entry.kind),
        problemForCaller: (typeName, method, sent) => {
          // A member that calls a method has a generated client.
          const service = method === undefined ? from.types.serviceOf(entry.kind) : home.service?.name;
          return to.types.problemForCaller(typeName, entry.kind, [service, sent]);
        },
        check: (message) => transcoder.check(message),
        canReadErrors: () => to.cluster.remote.guard.canRead(to.dialect.grain.errorTypeName),
      });
      const path = new CallPath({
        origin: { door: 'federation', memberships: { from: target, to: entry.from } },
        metrics,
        kinds: home,
        // Each kind has its own capacity in each cluster, so that a kind without replies, or the callers of one cluster, do not block others.
        capacity: new CallCapacity({ maxCalls: config.limits.inFlight, maxBytes: config.limits.inFlightBytes }),
      });
      const description = `${entry.kind} from ${homeCluster} to ${to.clusterName}`;
      const offered: OfferedKind = {
        home,
        translation,
        path,
        logger,
        entry: description,
        key,
        timeoutMs: entry.timeout,
        resend: entry.resend ?? true,
      };
      const name = offeredName(entry, home.service, to.dialect);
      const kind: ClusterKind = {
        names: name,
        idleTimeoutMs: IDLE_TIMEOUT_MS,
        deduplicationWindowMs: deduplicationWindowMs(entry.timeout),
        create: (init) => new FederatedActor(offered, init),
      };
      const isAvailable = () => {
        const { joined, members, obstacle, remote } = to.cluster;
        // Kotlin nodes do not list gateways.
        const isHosted = obstacle === undefined && remote.hostedKinds.has(name);
        return joined && (isHosted || gatewaysOf({ name, homeCluster }, members).length > 0);
      };
      return { key, home, homeCluster, membership: target, name, kind, path, isAvailable, notHosted: undefined };
    });
  }
}

/**
 * Withholds the kinds that members host themselves. Ignores gateways that forward a kind to another home cluster. Otherwise the home cluster of
 * a kind could not be changed in one gateway after the other.
 * @throws ConfigError if a kind is withheld from now on
 */
function withholdHostedKinds(offers: readonly Offer[], members: readonly Member[]): void {
  const hosted = offers.filter((offer) => offer.notHosted !== 'withheld' && hostsOf(offer, members).length > 0);
  for (const offer of hosted) offer.notHosted = 'withheld';
  if (hosted.length > 0)
    throw new ConfigError(hosted.map((offer) => ({ key: offer.key, ...describeConflict(offer, hostsOf(offer, members)) })));
}

/** Leaves a kind to the other gateways that offer it, if its home cluster cannot be reached. @throws ConfigError if a kind is left from now on */
async function leaveUnreachableKinds(offers: readonly Offer[], members: readonly Member[]): Promise<void> {
  const shared = offers.filter((offer) => !offer.notHosted && gatewaysOf(offer, members).length > 0);
  await until(() => shared.every(({ home }) => home.membership.isReachable), REACH_MS);
  const unreachable = shared.filter(({ home }) => !home.membership.isReachable);
  for (const offer of unreachable) offer.notHosted = 'left';
  if (unreachable.length > 0) throw new ConfigError(unreachable.map((offer) => ({ key: offer.key, message: describeLeft(offer) })));
}
