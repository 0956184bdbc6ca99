import type { Registry } from 'prom-client';
import type { Logger } from '../../common/logger.ts';
import type { ClusterKind, Member } from '../../member/cluster/index.ts';
import type { DependencyStatus } from '../api/readiness.ts';
import type { Turns } from '../calls/turns.ts';
import type { GatewayConfig } from '../config/index.ts';
import type { NatsConnection } from '../nats/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import type { KindCatalog } from './kind-catalog.ts';
import type { Membership } from './membership.ts';
import type { Stores } from './stores.ts';

/**
 * A feature that hosts kinds in the clusters of the gateway: `host`, `federation`, `nats.publish` or `programs`. `gateway.ts` lists the
 * sources. Only `kindsIn` is required.
 */
export interface KindSource {
  /**
   * The kinds to host in a membership now. If the result changes, call `membership.updateKinds`. A membership with kinds joins as a member,
   * unless it `isOnlyClient`: then it ignores them.
   */
  kindsIn(membership: Membership): readonly ClusterKind[];
  /** If true, `kindsIn` is called only once for each attempt to join. It can throw then, which fails the attempt. @default false */
  readonly isFixed?: boolean;
  /**
   * What the actors need. Until all of it was available once, the gateway joins without these kinds, because another gateway may be able to
   * handle their calls. @default nothing
   */
  readonly needs?: readonly Need[];
  /** Kinds that only actors can call, not NATS and HTTP clients. @default none */
  readonly internal?: readonly ClusterKind[];
  /**
   * Names of the kinds that this process should host in a membership, but cannot host. The membership is not ready then.
   * @default all of `kindsIn` until the needs are met
   */
  missingIn?(membership: Membership, hasNeeds: boolean): readonly string[];
  /** Other reasons why the membership is not ready, for its status text. */
  problemsIn?(membership: Membership): readonly string[];
  /** The dependencies of its actors, except for stores. They do not change the readiness of a membership. */
  dependencies?(): readonly DependencyStatus[];
  /** Kinds of other clusters that the members of a membership can call. */
  offersIn?(membership: Membership): readonly KindOffer[];
  /** Called with the members of a cluster, before this process joins it. An error fails this attempt to join. */
  checkMembers?(membership: Membership, members: readonly Member[]): void | Promise<void>;
  /** Called before the memberships join, if the configuration has `nats`. It is perhaps not connected yet. */
  connect?(nats: NatsConnection): void;
  /** Called when each membership has joined, or has failed once. */
  start?(): void;
  /**
   * Called before a membership leaves. Resolves when the calls of these kinds have ended. Never rejects.
   * @param stopping resolves when the activations of the membership have stopped
   * @param deadline aborted after `limits.drainTimeout`
   */
  drain?(membership: Membership, stopping: Promise<void>, deadline: AbortSignal): Promise<void>;
  /** Stops all timers and requests of the source. */
  close?(): void;
}

/** `schemas`: all files were compiled, also those of the bucket. `nats`: the gateway has connected. */
export type Need = 'schemas' | 'nats';

/** A kind as the members of another cluster see it. */
export interface KindOffer {
  /** Name of the membership whose members can call the kind. */
  readonly membership: string;
  /** Name of the kind in that membership. */
  readonly name: string;
  /** The membership that hosts the kind, and the name there. It is undefined while no member hosts the kind. */
  readonly home: { readonly membership: Membership; readonly fullName: string | undefined };
  /** Whether the members can call the kind now, through this gateway or another one. */
  readonly isAvailable: () => boolean;
}

/** The parts of the gateway that a source can use. In its constructor, it must not read the `cluster` of a membership: there is none yet. */
export interface SourceContext {
  readonly config: GatewayConfig;
  readonly catalog: KindCatalog;
  /** A source adds the stores that its kinds need. */
  readonly stores: Stores;
  readonly schemas: LiveSchemas;
  readonly transcoder: Transcoder;
  readonly turns: Turns;
  /** For the `CallPath` of the source. */
  readonly metrics: CallMetrics;
  /** For its other metrics. */
  readonly registry: Registry;
  readonly logger: Logger;
}
