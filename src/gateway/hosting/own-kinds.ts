import { setTimeout as sleep } from 'node:timers/promises';
import { Counter, type Registry } from 'prom-client';
import type { ClusterKind } from '../../member/cluster/index.ts';
import { RECOVERY_MS } from '../api/readiness.ts';
import type { Membership } from '../clusters/membership.ts';
import type { GatewayConfig } from '../config/index.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import type { Offer, Offers } from '../federation/offers.ts';
import { Nats } from '../gen/nats_pb.ts';
import type { NatsConnection } from '../nats/index.ts';
import type { Programs } from '../programs/programs.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { natsKind } from './nats-kind.ts';

export interface OwnKindsOptions {
  readonly config: Pick<GatewayConfig, 'federation' | 'limits' | 'nats' | 'programs'>;
  readonly offers: Offers;
  readonly programs: Programs;
  readonly schemas: LiveSchemas;
  readonly memberships: readonly Membership[];
  /** Undefined until the NATS API has been created. */
  readonly connection: () => NatsConnection | undefined;
  readonly registry: Registry;
}

/**
 * The kinds that the gateway itself can host: kinds of other clusters, which need the schemas; `gateway.Nats`, which needs NATS; and programs,
 * which need both. Until these are available, this gateway joins its clusters without such kinds, because another gateway may be able to handle
 * their calls.
 */
export class OwnKinds {
  /** Kinds that only actors can call, not NATS and HTTP clients. */
  readonly internal: readonly ClusterKind[];
  readonly #options: OwnKindsOptions;
  readonly #missing = new Set<'schemas' | 'nats'>();

  constructor(options: OwnKindsOptions) {
    const { config, connection, registry } = options;
    const { nats, limits } = config;
    this.#options = options;
    this.internal = [];
    if (nats?.publish === undefined) return;
    const calls = new Counter({
      name: 'protogate_events_out_total',
      help: 'Completed calls from actors to the kind gateway.Nats.',
      labelNames: ['method', 'code'],
      registers: [registry],
    });
    const programSubjects = config.programs.map((program) => new ProgramSubject(program).pattern);
    this.internal = [natsKind({ allow: nats.publish.allow, prefix: nats.prefix, programSubjects, limits, connection, calls })];
  }

  /** The kinds that this process can host in a membership now. */
  in({ name }: Membership): readonly ClusterKind[] {
    return [
      ...(this.#missing.has('schemas') ? [] : this.#options.offers.kindsIn(name)),
      ...(this.#missing.has('nats') ? [] : this.internal),
      ...(this.#missing.size > 0 ? [] : this.#options.programs.kindsIn(name)),
    ];
  }

  /** Names of the kinds that this process should host in a membership, but cannot host now. */
  missingIn({ name, cluster, wasRefusedAsMember }: Membership): readonly string[] {
    const { offers, programs } = this.#options;
    const isClient = cluster.role === 'client';
    const lacksOffers = this.#missing.has('schemas') || isClient;
    const isMissing = (offer: Offer) => {
      const reason = offers.whyNotHosted(offer);
      return reason === 'left' || (reason === undefined && lacksOffers);
    };
    const lacksNats = wasRefusedAsMember || (this.#missing.has('nats') && !isClient);
    return [
      ...offers.all.filter((offer) => offer.membership === name && isMissing(offer)).map((offer) => offer.name),
      ...(lacksNats && this.internal.length > 0 ? [Nats.typeName] : []),
      ...programs.missingIn(name, this.#missing.size === 0 && !isClient),
    ];
  }

  /** Resolves when the kinds are available, or RECOVERY_MS after the schemas or NATS have failed. Rejects if the gateway is closed before. */
  async prepare(): Promise<void> {
    const { config, schemas, memberships } = this.#options;
    const connection = this.#options.connection();
    const hasPrograms = config.programs.length > 0;
    // The schema of a program can be added to the bucket later.
    if (hasPrograms)
      schemas.onChange(() => {
        for (const membership of memberships) membership.updateKinds();
      });
    await Promise.all([
      (config.federation.length > 0 || hasPrograms) && this.#prepare('schemas', schemas.ready()),
      (this.internal.length > 0 || hasPrograms) && connection !== undefined && this.#prepare('nats', connection.ready()),
    ]);
  }

  async #prepare(part: 'schemas' | 'nats', ready: Promise<unknown>): Promise<void> {
    const { schemas, connection, memberships } = this.#options;
    const available = ready.then(() => {
      this.#missing.delete(part);
      for (const membership of memberships) membership.updateKinds();
    });
    this.#missing.add(part);
    const failed = Promise.race([schemas, connection()].flatMap((each) => each?.failure ?? []));
    available.catch(() => {});
    await Promise.race([available, failed.then(() => sleep(RECOVERY_MS, undefined, { ref: false }))]);
  }
}
