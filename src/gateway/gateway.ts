import * as opentelemetry from '@opentelemetry/api';
import { Registry } from 'prom-client';
import type { Logger } from '../common/logger.ts';
import { RecentProblems } from '../common/recent-problems.ts';
import { unlessAborted, within } from '../common/waiting.ts';
import { telemetry } from '../member/actor/index.ts';
import type { PartStatus, ReadinessReport } from './api/readiness.ts';
import { Turns } from './api/turns.ts';
import { checkedAgainst } from './checks/schemas.ts';
import { Access } from './clusters/access.ts';
import { GrainCaller } from './clusters/grain-caller.ts';
import { describeKind } from './clusters/kind-description.ts';
import { callTarget, kindsNamed } from './clusters/kind-names.ts';
import { Membership } from './clusters/membership.ts';
import { Certificates } from './config/certificates.ts';
import type { GatewayConfig } from './config/index.ts';
import type { GatewayAddresses, GatewayDependencies, RunningGateway } from './contract.ts';
import { StateReader } from './dashboard/state-reader.ts';
import type { DoctorReport } from './doctor/check.ts';
import { examine } from './doctor/doctor.ts';
import { fixedRelease } from './doctor/node-version.ts';
import { Federation } from './federation/federation.ts';
import { Offers } from './federation/offers.ts';
import { type Hosted, hostedKinds, loadHostedOrWarn } from './hosting/host-module.ts';
import { offerHostedKinds } from './hosting/hosted-offers.ts';
import { OwnKinds } from './hosting/own-kinds.ts';
import { UnhostedKinds } from './hosting/unhosted-kinds.ts';
import { HttpApi } from './http-api/index.ts';
import { watchCertificates, watchMemberships, watchNats, watchParts, watchSchemas, watchStreams } from './metrics.ts';
import { NatsApi } from './nats-api/nats-api.ts';
import { Programs } from './programs/programs.ts';
import { LiveSchemas } from './schemas/live-schemas.ts';
import { ActorMetricsRegistry } from './telemetry/actor-metrics.ts';
import { CallTable } from './telemetry/call-table.ts';
import { ApiMetrics, withProcessMetrics } from './telemetry/metrics.ts';
import { Tracing } from './telemetry/tracing.ts';
import { Transcoder } from './transcode/transcode.ts';

/** How long the start waits for a part that neither works nor fails, in ms. The part continues to start in the background. */
const MAX_START_MS = 30_000;
/** How long the last replies may take to reach the NATS server, in ms. */
const NATS_CLOSING_MS = 1000;

/** See `startGateway` in index.ts. */
export async function startGateway(config: GatewayConfig, { logger, signal, originOf }: GatewayDependencies): Promise<RunningGateway> {
  const { node } = process.versions;
  const fixed = fixedRelease(node);
  if (fixed)
    logger.warn(
      { node },
      `a JSON body of 1 MB can block this gateway for half a minute (CVE-2026-21717): install Node.js ${fixed} or later`,
    );
  const gateway = new Gateway(config, logger, await loadHostedOrWarn(config.host, logger, signal), originOf);
  try {
    await gateway.start(signal);
  } catch (error) {
    await gateway.close();
    throw error;
  }
  return gateway;
}

class Gateway implements RunningGateway {
  readonly clusters: GrainCaller;
  readonly #config: GatewayConfig;
  readonly #logger: Logger;
  readonly #problems = new RecentProblems();
  readonly #memberships: readonly Membership[];
  readonly #registry = new Registry();
  readonly #turns = new Turns();
  readonly #apiMetrics: ApiMetrics;
  readonly #access: Access;
  readonly #state: StateReader;
  readonly #offers: Offers;
  readonly #federation: Federation;
  readonly #programs: Programs;
  readonly #ownKinds: OwnKinds;
  readonly #unhostedKinds: UnhostedKinds;
  readonly #transcoder: Transcoder;
  readonly #schemas: LiveSchemas;
  readonly #certificates: Certificates;
  #http: HttpApi | undefined;
  #nats: NatsApi | undefined;
  /** True when each part works, or has failed once. */
  #started = false;
  #draining = false;
  #closed = false;
  /** The checks that are running. Several callers share them. */
  #examination: Promise<DoctorReport> | undefined;

  constructor(written: GatewayConfig, allLines: Logger, hosted: Hosted, originOf: GatewayDependencies['originOf']) {
    const logger = this.#problems.watch(allLines);
    this.#logger = logger;
    const kinds = hostedKinds(hosted, written.memberships);
    if (written.host !== undefined && kinds.length === 0)
      logger.warn(
        { host: written.host },
        'the gateway hosts no actors, because the module in `host` exports no kinds: add them to `kinds`',
      );
    const services = kinds.flatMap(({ service }) => service ?? []);
    const schemas = new LiveSchemas({ ...checkedAgainst(written, services), logger });
    this.#schemas = schemas;
    const config = { ...written, federation: [...written.federation, ...offerHostedKinds(written, hosted, schemas, logger)] };
    const { limits, nats } = config;
    this.#config = config;
    const certificates = new Certificates(config, logger);
    this.#certificates = certificates;
    // Memberships need each other: one can offer a kind whose actors run in another. So they get this list before it is complete.
    const memberships: Membership[] = [];
    this.#memberships = memberships;
    const isKnownKind = (kind: string) =>
      kindsNamed(kind, memberships, schemas).length > 0 || config.federation.some((entry) => entry.kind === kind);
    const calls = new CallTable((names) => callTarget(names, memberships, schemas));
    const tracing = Tracing.find();
    this.#apiMetrics = new ApiMetrics(this.#registry, isKnownKind, calls, tracing);
    this.#transcoder = new Transcoder(schemas, config);
    const offers = new Offers({ config, schemas, transcoder: this.#transcoder, memberships, metrics: this.#apiMetrics, logger });
    this.#offers = offers;
    const connection = () => this.#nats?.connection;
    const programs = new Programs({
      config,
      schemas,
      transcoder: this.#transcoder,
      turns: this.#turns,
      registry: this.#registry,
      tracing,
      logger,
    });
    this.#programs = programs;
    this.#ownKinds = new OwnKinds({ config, offers, programs, schemas, memberships, connection, registry: this.#registry });
    // Actor metrics cost time for each message. Without the HTTP API, which exports them, they are not collected.
    const actors = config.http === undefined ? undefined : new ActorMetricsRegistry(this.#registry);
    this.#unhostedKinds = new UnhostedKinds(config, memberships, schemas);
    const deps = {
      ...{ memberships, schemas, transcoder: this.#transcoder, limits, certificates, logger, offers, hosted },
      internal: this.#ownKinds.internal,
      ownKinds: (membership: Membership) => this.#ownKinds.in(membership),
      missingKinds: (membership: Membership) => this.#ownKinds.missingIn(membership),
      unhostedKinds: (membership: Membership) => this.#unhostedKinds.in(membership),
      telemetry: tracing && telemetry(opentelemetry),
    };
    for (const each of config.memberships) memberships.push(new Membership(each, { ...deps, metrics: actors?.of(each.name) }));
    this.#federation = new Federation({ offers, memberships, registry: this.#registry, logger });
    this.clusters = new GrainCaller(memberships, schemas, this.#transcoder, limits, this.#turns, offers.all);
    this.#access = new Access(config.access, this.clusters);
    this.#state = new StateReader({
      ...{ config: written, originOf, memberships, calls, clusters: this.clusters, metrics: this.#apiMetrics },
      status: () => this.status(),
      doctor: () => this.doctor(),
      nats: () => this.#nats,
    });
    watchMemberships(this.#registry, memberships);
    watchSchemas(this.#registry, schemas);
    watchCertificates(this.#registry, certificates);
    watchStreams(this.#registry, () => this.#nats?.streams.ingestions ?? []);
    if (nats !== undefined) watchNats(this.#registry, () => this.#nats?.connected === true);
    watchParts(this.#registry, () => this.status());
  }

  get addresses(): GatewayAddresses {
    return {
      memberships: Object.fromEntries(this.#memberships.map(({ name, cluster }) => [name, cluster.address])),
      ...(this.#config.nats === undefined ? {} : { nats: String(this.#config.nats.url) }),
      ...(this.#http === undefined ? {} : { http: this.#http.address }),
    };
  }

  async start(signal: AbortSignal): Promise<void> {
    await this.#openHttp();
    await Promise.all(this.#memberships.map((membership) => membership.listen()));
    this.#nats = this.#newNatsApi();
    if (this.#nats !== undefined) this.#programs.connect(this.#nats.connection);
    // From here on, each part starts, fails and recovers on its own.
    await within(this.#ownKinds.prepare(), MAX_START_MS, signal);
    await within(Promise.all(this.#memberships.map((membership) => membership.start())), MAX_START_MS, signal);
    this.#federation.start();
    const joined = this.#memberships.filter(({ cluster }) => cluster.joined);
    const unhosted = joined.flatMap((membership) => this.#unhostedKinds.in(membership));
    for (const text of new Set(unhosted.map(({ message }) => message))) this.#logger.warn({}, text);
    // Last, because other gateways of the queue group can handle the requests until then.
    if (this.#nats !== undefined) await within(this.#nats.start(), MAX_START_MS, signal);
    this.#started = true;
  }

  status(): ReadinessReport {
    const memberships = Object.fromEntries(this.#memberships.map(({ name, status }) => [name, status]));
    const nats: PartStatus | undefined =
      this.#config.nats === undefined ? undefined : (this.#nats?.status() ?? { ready: false, detail: 'not connected yet' });
    const hasMembership = this.#memberships.some(({ canCall }) => canCall);
    const hasApi = this.#config.http !== undefined || nats === undefined || nats.ready;
    return {
      ready: this.#started && !this.#draining && hasMembership && hasApi,
      draining: this.#draining,
      memberships,
      ...(nats === undefined ? {} : { nats }),
    };
  }

  /** The result of `protogate doctor`. */
  doctor(): Promise<DoctorReport> {
    const parts = {
      memberships: this.#memberships,
      schemas: this.#schemas,
      certificates: this.#certificates,
      nats: this.#nats?.connection,
      logged: this.#problems.all,
    };
    this.#examination ??= examine({ config: this.#config, ...parts, isRunning: true }).finally(() => {
      this.#examination = undefined;
    });
    return this.#examination;
  }

  async drain(): Promise<void> {
    if (this.#draining) return;
    this.#draining = true;
    this.clusters.stopWaiting();
    const deadline = AbortSignal.timeout(this.#config.limits.drainTimeout);
    await unlessAborted(Promise.all([this.#nats?.drain(deadline).catch(() => {}), this.#http?.drain()]), deadline);
    // Drain the calls after the APIs, because NATS can still deliver calls until it has removed this gateway from the queue group.
    await this.clusters.drain(deadline);
    // Actors of one membership may call actors of another, so no membership leaves before all activations have stopped.
    const startedMs = performance.now();
    await this.#programs.drain(Promise.all(this.#memberships.map((membership) => membership.stopActivations())), deadline);
    await this.#offers.drain(startedMs);
    await Promise.all(this.#memberships.map((membership) => membership.leave()));
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.clusters.stopWaiting();
    this.#federation.close();
    this.#programs.close();
    const natsClosed = this.#nats?.close(AbortSignal.timeout(NATS_CLOSING_MS)).catch(() => {});
    // A NATS server that does not reply must not keep this process in its clusters.
    if (natsClosed !== undefined) await within(natsClosed, NATS_CLOSING_MS);
    await this.#http?.close();
    await Promise.all(this.#memberships.map((membership) => membership.leave()));
    await natsClosed;
    this.#schemas.close();
    this.#certificates.close();
  }

  async #openHttp(): Promise<void> {
    const { http, limits, memberships } = this.#config;
    if (http === undefined) return;
    const addresses = [http.listen, ...memberships.map(({ listen, advertise = listen }) => advertise)];
    const api = new HttpApi({
      listen: http.listen,
      hosts: [...http.hosts, ...addresses.map(({ host }) => host)],
      keepAliveMs: http.keepAlive,
      tls: http.tls && this.#certificates.of(http.tls),
      origins: http.cors?.origins,
      clusters: this.clusters,
      describeKind: (kind) => describeKind(kind, this.clusters, this.#schemas.current, this.#config.nats?.prefix),
      status: () => this.status(),
      doctor: () => this.doctor(),
      registry: withProcessMetrics(this.#registry),
      metrics: this.#apiMetrics,
      maxPayloadBytes: limits.maxPayload,
      maxInFlight: limits.inFlight,
      maxInFlightBytes: limits.inFlightBytes,
      access: this.#access,
      turns: this.#turns,
      deadLetters: () => this.#nats?.streams.deadLetters,
      state: () => this.#state.read(),
      logger: this.#logger,
    });
    await api.open();
    this.#http = api;
  }

  #newNatsApi(): NatsApi | undefined {
    const { nats, routes, streams, programs, limits } = this.#config;
    if (nats === undefined) return undefined;
    return new NatsApi({
      config: nats,
      certificates: this.#certificates,
      routes,
      streams,
      programs,
      limits,
      id: this.#memberships[0]?.cluster.memberId ?? '',
      memberships: this.#memberships,
      transcoder: this.#transcoder,
      schemas: this.#schemas,
      clusters: this.clusters,
      access: this.#access,
      turns: this.#turns,
      metrics: this.#apiMetrics,
      logger: this.#logger,
    });
  }
}
