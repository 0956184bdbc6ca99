import { randomUUID } from 'node:crypto';
import { ProtogateError, toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { VERSION } from '../../common/version.ts';
import { unlessAborted } from '../../common/waiting.ts';
import type { AnyCall } from '../api/cluster-client.ts';
import type { Clusters } from '../api/clusters.ts';
import { type PartStatus, RECOVERY_MS } from '../api/readiness.ts';
import { CallCapacity } from '../calls/call-capacity.ts';
import { CallLimit } from '../calls/call-limit.ts';
import type { Turns } from '../calls/turns.ts';
import { filterOf } from '../checks/streams.ts';
import type { Access } from '../clusters/access.ts';
import type { Membership } from '../clusters/membership.ts';
import type { Certificates } from '../config/certificates.ts';
import type { LimitsConfig, NatsConfig, ProgramConfig, RouteConfig, StreamConfig } from '../config/index.ts';
import { ProgramSubject } from '../config/program-subject.ts';
import { BucketFiles, formatSubject, NatsConnection, ReplySubjects } from '../nats/index.ts';
import { compileRoute } from '../routes/index.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { Streams } from '../streams/streams.ts';
import { CallCounts } from '../telemetry/call-counts.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import type { Transcoder } from '../transcode/transcode.ts';
import { kindEndpoints, routeEndpoint } from './endpoints.ts';
import { actorReader, grainCalls, kindReader } from './grain-calls.ts';
import { GroupLeases } from './group-leases.ts';
import { commonOptions, natsOptions } from './nats-options.ts';
import { QueueGroup } from './queue-group.ts';
import { RequestBridge, type RequestBridgeOptions } from './request-bridge.ts';
import { MicroService, type MicroServiceOptions } from './service.ts';
import { TopicFeed } from './topic-feed.ts';

export interface NatsApiOptions {
  readonly config: NatsConfig;
  readonly certificates: Certificates;
  readonly routes: readonly RouteConfig[];
  readonly streams: readonly StreamConfig[];
  readonly programs: readonly ProgramConfig[];
  readonly limits: LimitsConfig;
  /** Identifies this process as an instance of the NATS service. */
  readonly id: string;
  readonly memberships: readonly Membership[];
  readonly transcoder: Transcoder;
  readonly schemas: LiveSchemas;
  readonly clusters: Clusters;
  readonly access: Access;
  readonly turns: Turns;
  readonly metrics: CallMetrics;
  readonly logger: Logger;
}

/** The calls of one route, for the dashboard. */
export interface RouteState {
  /** The subject, or the topic if the route publishes a topic to NATS. */
  readonly source: string;
  /** Such as `Order.Place`, or the topic or actor that gets the messages. */
  readonly target: string;
  readonly codes: Readonly<Record<string, number>>;
  readonly durations: readonly number[];
  readonly lastError?: { readonly at: number; readonly code: string; readonly message: string };
}

/** The NATS API: calls of virtual actors, routes, streams, topics and service discovery. */
export class NatsApi {
  readonly #connection: NatsConnection;
  readonly #bridges: readonly RequestBridge[];
  readonly #group: QueueGroup;
  readonly #serviceOptions: MicroServiceOptions;
  #service: MicroService | undefined;
  readonly #leases: GroupLeases;
  readonly #feeds: readonly TopicFeed[];
  /** In the order of the configuration. */
  readonly #routes: readonly { readonly config: RouteConfig; readonly part: RequestBridge | TopicFeed }[];
  readonly #schemas: LiveSchemas;
  readonly #bucket: BucketFiles | undefined;
  readonly streams: Streams;
  readonly #stop = new AbortController();
  readonly #logger: Logger;
  #opening: Promise<void> | undefined;
  /** Why requests are not accepted yet. */
  #waitsFor = 'starting';
  #isOpen = false;
  #draining = false;

  /** Connects immediately. Call `start` to accept requests. */
  constructor(options: NatsApiOptions) {
    const { config, certificates, routes, streams, limits, id, memberships, clusters, access, schemas, turns, metrics, logger } = options;
    const { prefix, queue, schemaBucket: bucket, inboxPrefixes } = config;
    const connection = new NatsConnection({ ...natsOptions(config, certificates), name: `protogate ${id}`, logger });
    const capacity = new CallCapacity({ maxCalls: limits.inFlight, maxBytes: limits.inFlightBytes });
    const replies = new ReplySubjects({ prefix, inboxPrefixes });
    replies.refuse([...routes.map(({ subject = '' }) => subject), ...streams.map(filterOf), ...publishedSubjects(config)]);
    replies.refuse(options.programs.map((program) => new ProgramSubject(program).pattern.text));
    const { actorHeaders } = access;
    const shared = {
      actorHeaders,
      connection,
      clusters,
      capacity,
      replies,
      queue,
      turns,
      maxPayloadBytes: limits.maxPayload,
      metrics,
      logger,
    };
    const grains = new RequestBridge({
      ...shared,
      subject: `${prefix}.>`,
      callOf: grainCalls(prefix),
      keyOf: actorReader(prefix),
      groupOf: kindReader(prefix, clusters),
      // The rules are applied to the canonical subject. Otherwise a caller could bypass a rule with unnecessary escapes.
      admit: access.restricts ? (_, call, resolved) => access.admitNats(canonicalSubject(prefix, call), call, resolved) : undefined,
    });
    this.#leases = new GroupLeases({ connection, id: randomUUID(), queue, logger });
    this.#routes = routes.map((route) => ({
      config: route,
      part:
        route.from === 'topic'
          ? feedOf(route, connection, this.#leases, options)
          : new RequestBridge({ ...shared, ...bridgeOf(route, access, options.transcoder) }),
    }));
    const parts = this.#routes.map(({ part }) => part);
    this.#feeds = parts.filter((part) => part instanceof TopicFeed);
    this.#schemas = schemas;
    this.#bucket =
      bucket === undefined
        ? undefined
        : new BucketFiles({
            connection,
            bucket,
            onFiles: (files) => schemas.setBucket({ name: bucket, files }),
            onFailure: (reason) => schemas.bucketFailed(reason),
            logger,
          });
    const { ignoreCase } = options.transcoder;
    this.streams = new Streams({ ...shared, streams, routes, prefix, ignoreCase, id, access, schemas });
    this.#connection = connection;
    this.#logger = logger;
    this.#bridges = [grains, ...parts.filter((part) => part instanceof RequestBridge)];
    const group = new QueueGroup({ ...commonOptions(config, options, memberships, schemas), connection, id, logger });
    this.#group = group;
    this.#serviceOptions = {
      connection,
      replies,
      id,
      version: VERSION,
      description: 'virtual actors of Proto.Actor clusters',
      metadata: group.metadata,
      onPing: (message) => group.onPing(message),
      endpoints: () => [
        ...kindEndpoints(clusters.kinds(), grains.calls, prefix, queue),
        ...this.#routes.flatMap(({ config: { subject = '' }, part }) =>
          part instanceof RequestBridge ? routeEndpoint(subject, queue, countsOf(part)) : [],
        ),
      ],
    };
  }

  get connected(): boolean {
    return this.#connection.connected;
  }

  get connection(): NatsConnection {
    return this.#connection;
  }

  /** For the dashboard. */
  get routes(): readonly RouteState[] {
    return this.#routes.map(({ config, part }) => {
      const { codes, durations, lastError } = countsOf(part).totals;
      return { ...endsOf(config), codes, durations, ...(lastError && { lastError }) };
    });
  }

  /**
   * Accepts requests and consumes streams as soon as NATS, the schemas and the other gateways allow it. Resolves then, or RECOVERY_MS after the
   * first failure. Never rejects.
   */
  start(): Promise<void> {
    return new Promise((resolve) => {
      const onFailure = () => void setTimeout(resolve, RECOVERY_MS).unref();
      void Promise.race([this.#connection.failure, this.#schemas.failure]).then(onFailure);
      this.#opening = unlessAborted(this.#open(onFailure), this.#stop.signal)
        .catch((error: unknown) => {
          this.#waitsFor = `${toError(error).message}; restart this gateway`;
          this.#logger.error({ err: toError(error) }, `the NATS API cannot start: ${this.#waitsFor}`);
        })
        .finally(resolve);
    });
  }

  /** @throws the signal's reason */
  async #open(onFailure: () => void): Promise<void> {
    const { signal } = this.#stop;
    await this.#connection.ready(signal);
    // Without the schemas, this gateway would reject calls that another gateway of the queue group can handle.
    await this.#schemas.ready(signal);
    // It takes time to find out who has a lease.
    await this.#leases.start(signal);
    await this.#group.whenCompatible((reason) => {
      this.#waitsFor = reason;
      onFailure();
    }, signal);
    // First the streams, because the bridges refuse replies to subjects that a stream stores.
    await this.streams.start();
    signal.throwIfAborted();
    this.#service = new MicroService(this.#serviceOptions);
    for (const bridge of this.#bridges) bridge.start();
    await this.#connection.ready(signal);
    await this.#connection.flush(signal);
    this.#isOpen = true;
    void this.#group.announce();
    this.#connection.onChange((connected) => {
      if (connected) void this.#group.announce();
    });
  }

  status(): PartStatus {
    if (!this.#draining) {
      const subscribing = this.#isOpen ? undefined : { ready: false, detail: `not accepting requests yet: ${this.#waitsFor}` };
      const topics = [this.#leases.problem, ...this.#feeds.map((feed) => feed.problem)]
        .filter((problem) => problem !== undefined)
        .map((detail) => ({ ready: false, detail }));
      const connection = this.#connection.status();
      const parts = [connection, this.#schemas.status(), subscribing, ...topics, this.streams.problem()];
      return parts.find((part) => part?.ready === false) ?? connection;
    }
    const inFlight = this.#bridges.reduce((sum, bridge) => sum + bridge.calls.inFlight.count, 0);
    return { ready: false, detail: `draining, ${inFlight} calls in flight` };
  }

  /** Stops accepting requests and completes those in flight. @param signal ends the wait */
  async drain(signal: AbortSignal): Promise<void> {
    this.#draining = true;
    await this.#stopOpening();
    const parts = [
      ...this.#feeds.map((feed) => feed.close(signal)),
      ...this.#bridges.map((bridge) => bridge.drain(signal)),
      this.streams.drain(signal),
    ];
    await unlessAborted(Promise.all([this.#service?.stop(), ...parts]), signal);
  }

  /** Flushes published messages and closes the connection. @param signal skips the flush */
  async close(signal: AbortSignal): Promise<void> {
    await this.#stopOpening();
    const feeds = this.#feeds.map((feed) => feed.close(signal));
    this.#leases.close();
    await Promise.all([...feeds, this.#bucket?.close(), this.streams.drain(AbortSignal.abort())]);
    await this.#connection.close(signal);
  }

  async #stopOpening(): Promise<void> {
    this.#stop.abort(new ProtogateError('STOPPED', 'the NATS API is stopped'));
    await this.#opening;
  }
}

function bridgeOf(
  config: RouteConfig,
  access: Access,
  { ignoreCase }: Transcoder,
): Pick<RequestBridgeOptions, 'subject' | 'callOf' | 'errorReplies' | 'contentType' | 'limit' | 'admit'> {
  const { pattern, contentType, callOf } = compileRoute(config, config.subject, ignoreCase);
  const { inFlight = Number.POSITIVE_INFINITY, rate, errorReplies } = config;
  return {
    subject: pattern.text,
    callOf,
    errorReplies,
    contentType,
    limit: new CallLimit({ maxInFlight: inFlight, setting: 'inFlight of the route', ...(rate !== undefined && { rate }) }),
    admit: access.restricts ? access.admitNats.bind(access) : undefined,
  };
}

function feedOf(
  route: RouteConfig,
  connection: NatsConnection,
  leases: GroupLeases,
  { memberships, transcoder, logger }: NatsApiOptions,
): TopicFeed {
  const { topic = '', subject = '', contentType = 'application/json' } = route;
  const membership = memberships.find(({ name }) => name === (route.membership ?? name)) as Membership;
  return new TopicFeed({ topic, subject, contentType, membership, leases, connection, transcoder, logger });
}

function countsOf(part: RequestBridge | TopicFeed): CallCounts {
  return part instanceof TopicFeed ? part.counts : CallCounts.sum(part.calls.rows);
}

function endsOf({ from, subject = '', topic = '', actor, kind = '', method }: RouteConfig): Pick<RouteState, 'source' | 'target'> {
  if (from === 'topic') return { source: topic, target: subject };
  return {
    source: subject,
    target: actor === undefined ? topic || (method === undefined ? kind : `${kind}.${method}`) : `${actor.address}/${actor.id}`,
  };
}

/** Subjects that only actors publish to. Excludes inboxes and patterns that begin with a wildcard, because other programs use them too. */
function publishedSubjects({ publish }: NatsConfig): readonly string[] {
  return publish?.allow.filter((subject) => !/^[_*>]/.test(subject)) ?? [];
}

function canonicalSubject(prefix: string, call: AnyCall): string {
  return 'kind' in call ? formatSubject(prefix, call) : prefix;
}
