import type { Registry } from 'prom-client';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { Member } from '../../member/cluster/index.ts';
import type { KindCatalog } from '../clusters/kind-catalog.ts';
import type { Membership } from '../clusters/membership.ts';
import { readGauge } from '../telemetry/metrics.ts';
import { conflictingMembers, describeConflict, describeLeft, gatewaysOf, hostsOf, type Offer } from './offer.ts';

/** A withheld kind is offered when no member has hosted it for this time, in ms. Members that host it may only be restarting. */
const RELEASE_DELAY_MS = 60_000;
const CHECK_MS = 1000;
/** A kind is left to other gateways when its home cluster was lost for this number of checks. Joining again would cost more than a short loss. */
const MAX_LOST_CHECKS = 60;

export interface OfferWatchOptions {
  readonly offers: readonly Offer[];
  readonly catalog: KindCatalog;
  readonly registry: Registry;
  readonly logger: Logger;
}

/** Watches the offered kinds while the gateway runs (docs/federation.md). */
export class OfferWatch {
  readonly #options: OfferWatchOptions;
  /** For each offer: how many checks in a row have found that only other gateways may reach the home cluster. */
  readonly #lostChecks = new Map<Offer, number>();
  #checking: NodeJS.Timeout | undefined;

  constructor(options: OfferWatchOptions) {
    this.#options = options;
    readGauge(options.registry, {
      name: 'protogate_federation_conflicts',
      help: '1 while other members host a kind that this gateway offers: then calls can reach the wrong actor.',
      labelNames: ['membership', 'kind'],
      read: () =>
        options.offers.map((offer) => [{ membership: offer.membership, kind: offer.name }, this.#conflictsOf(offer).length > 0 ? 1 : 0]),
    });
  }

  /**
   * Logs when members can call an offered kind, and every conflict. Offers withheld kinds when their conflict has ended. Call it after the memberships
   * have joined.
   */
  start(): void {
    const { offers, logger } = this.#options;
    for (const offer of offers) {
      const { home, name, membership } = offer;
      let wasAvailable = false;
      let releasing: NodeJS.Timeout | undefined;
      const onMembers = () => {
        const isAvailable = offer.isAvailable();
        if (isAvailable && !wasAvailable)
          logger.info({}, `federation: ${home.name} (${home.membership.name}) is available in ${membership} as ${name}`);
        wasAvailable = isAvailable;
        const { joined, members } = this.#membershipOf(offer).cluster;
        const conflicts = this.#conflictsOf(offer);
        if (conflicts.length > 0)
          limited(logger, `federation conflict ${membership}/${name}`)?.error(
            { membership, kind: name },
            `federation: ${describeConflict(offer, conflicts).message}`,
          );
        if (offer.notHosted === 'withheld' && joined && hostsOf(offer, members).length === 0) {
          releasing ??= setTimeout(() => {
            releasing = undefined;
            this.#host(offer);
          }, RELEASE_DELAY_MS).unref();
          return;
        }
        clearTimeout(releasing);
        releasing = undefined;
      };
      this.#membershipOf(offer).watch(onMembers);
      onMembers();
    }
    this.#checking = setInterval(() => {
      for (const offer of offers) this.#checkHome(offer);
    }, CHECK_MS).unref();
  }

  close(): void {
    clearInterval(this.#checking);
  }

  /** Leaves a kind to other gateways while this one cannot reach the home cluster. */
  #checkHome(offer: Offer): void {
    const reason = offer.notHosted;
    const membership = this.#membershipOf(offer);
    const { joined, members, memberId } = membership.cluster;
    if (!joined) return;
    const others = gatewaysOf(offer, members).filter(({ id }) => id !== memberId);
    if (offer.home.membership.cluster.joined || others.length === 0) {
      this.#lostChecks.delete(offer);
      if (reason === 'left') this.#host(offer);
      return;
    }
    if (reason !== undefined) return;
    const checks = (this.#lostChecks.get(offer) ?? 0) + 1;
    this.#lostChecks.set(offer, checks);
    // All gateways may have lost the home cluster. They leave one after the other, so that the last one can reply with an error.
    const earlier = others.filter(({ id }) => id < memberId).length;
    if (checks < MAX_LOST_CHECKS * (1 + earlier)) return;
    offer.notHosted = 'left';
    this.#options.logger.warn({}, `federation: ${describeLeft(offer)}`);
    membership.updateKinds();
  }

  #host(offer: Offer): void {
    offer.notHosted = undefined;
    this.#membershipOf(offer).updateKinds();
  }

  /** A withheld kind has no conflicts: this gateway gets no calls of it. */
  #conflictsOf(offer: Offer): readonly Member[] {
    return offer.notHosted === 'withheld' ? [] : conflictingMembers(offer, this.#membershipOf(offer).cluster.members);
  }

  #membershipOf(offer: Offer): Membership {
    return this.#options.catalog.membership(offer.membership);
  }
}
