import * as opentelemetry from '@opentelemetry/api';
import { Registry } from 'prom-client';
import type { Logger } from '../common/logger.ts';
import { RecentProblems } from '../common/recent-problems.ts';
import { unlessAborted, within } from '../common/waiting.ts';
import { telemetry } from '../member/actor/index.ts';
import { ActorHeaders } from './api/actor-headers.ts';
import { type DependencyStatus, dependencyStatus, type PartStatus, RECOVERY_MS, type ReadinessReport } from './api/readiness.ts';
import { Turns } from './calls/turns.ts';
import { findDoubts } from './checks/doubts.ts';
import { checkedAgainst } from './checks/schemas.ts';
import { Access } from './clusters/access.ts';
import { GrainCaller } from './clusters/grain-caller.ts';
import { KindCatalog } from './clusters/kind-catalog.ts';
import { KindDirectory } from './clusters/kind-directory.ts';
import type { SourceContext } from './clusters/kind-source.ts';
import { KindSources } from './clusters/kind-sources.ts';
import { Membership } from './clusters/membership.ts';
import { namedKinds } from './clusters/named-kinds.ts';
import { Outages } from './clusters/outages.ts';
import { statusOf } from './clusters/status.ts';
import { Stores } from './clusters/stores.ts';
import { UnhostedKinds } from './clusters/unhosted-kinds.ts';
import { protectHttp } from './config/access-rule.ts';
import { Certificates } from './config/certificates.ts';
import type { GatewayConfig } from './config/index.ts';
import { formatProblem } from './config/problem.ts';
import type { GatewayAddresses, GatewayDependencies, RunningGateway } from './contract.ts';
import { StateReader } from './dashboard/state-reader.ts';
import type { DoctorReport } from './doctor/check.ts';
import { examine } from './doctor/doctor.ts';
import { fixedRelease } from './doctor/node-version.ts';
import { Federation } from './federation/federation.ts';
import { type Hosted, hostedServices, loadHostedOrWarn } from './hosting/host-module.ts';
import { HostSource } from './hosting/host-source.ts';
import { offerHostedKinds } from './hosting/hosted-offers.ts';
import { NatsSource } from './hosting/nats-source.ts';
import { HttpApi } from './http-api/index.ts';
import { watchCertificates, watchMemberships, watchNats, watchParts, watchSchemas, watchStreams } from './metrics.ts';
import { NatsApi } from './nats-api/nats-api.ts';
import { Programs } from './programs/programs.ts';
import { LiveSchemas } from './schemas/live-schemas.ts';
import { StreamProgress } from './streams/stream-progress.ts';
import { ActorMetricsRegistry } from './telemetry/actor-metrics.ts';
import { CallMetrics } from './telemetry/call-metrics.ts';
import { withProcessMetrics } from './telemetry/metrics.ts';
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
  for (const doubt of findDoubts(config)) logger.warn({}, formatProblem(doubt));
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
  readonly #registry = new Registry();
  readonly #turns = new Turns();
  readonly #schemas: LiveSchemas;
  readonly #certificates: Certificates;
  readonly #transcoder: Transcoder;
  readonly #metrics: CallMetrics;
  readonly #memberships: readonly Membership[];
  readonly #catalog: KindCatalog;
  readonly #sources: KindSources;
  readonly #stores: Stores;
  readonly #outages: Outages;
  /** Aborted by `close`. */
  readonly #closed = new AbortController();
  readonly #unhostedKinds: UnhostedKinds;
  readonly #access: Access;
  readonly #state: StateReader;
  #http: HttpApi | undefined;
  #nats: NatsApi | undefined;
  #streams: readonly StreamProgress[] = [];
  /** True when each part works, or has failed once. */
  #started = false;
  #draining = false;
  /** The checks that are running. Several callers share them. */
  #examination: Promise<DoctorReport> | undefined;

  constructor(written: GatewayConfig, allLines: Logger, hosted: Hosted, originOf: GatewayDependencies['originOf']) {
    const [registry, turns] = [this.#registry, this.#turns];
    const logger = this.#problems.watch(allLines);

    // The configuration and its files.
    const services = hostedServices(written, hosted, logger);
    const isHosted = (kind: string) => this.#memberships.some(({ kinds }) => kinds === KindDirectory.unknown || kinds.hosts(kind));
    const schemas = new LiveSchemas({ ...checkedAgainst(written, services), isHosted, logger });
    const config = { ...written, federation: [...written.federation, ...offerHostedKinds(written, hosted, schemas, logger)] };
    const { limits } = config;
    const certificates = new Certificates(config, logger);
    const transcoder = new Transcoder(schemas, config);

    // Metrics and traces. Those of actors cost time for each message, so they are collected only if the HTTP API exports them.
    const tracing = Tracing.find();
    const metrics = new CallMetrics(registry, tracing);
    const actorMetrics = config.http && new ActorMetricsRegistry(registry);

    // The clusters, and the kinds that their members host.
    const stores = new Stores(logger);
    const deps = { schemas, transcoder, limits, certificates, logger, store: hosted.store, telemetry: tracing && telemetry(opentelemetry) };
    const memberships = config.memberships.map((each) => new Membership(each, { ...deps, stores, metrics: actorMetrics?.of(each.name) }));
    const catalog = new KindCatalog(memberships, schemas, namedKinds(config));
    const outages = new Outages(catalog, stores);

    // The kinds that this gateway hosts.
    const context: SourceContext = { config, catalog, stores, schemas, transcoder, turns, metrics, registry, logger };
    const sources = new KindSources([
      new HostSource(hosted, stores), // host
      new Federation(context), // federation
      new NatsSource(context), // nats.publish
      new Programs(context), // programs
    ]);
    for (const membership of memberships) membership.open(sources, memberships);

    this.#logger = logger;
    this.#config = config;
    this.#schemas = schemas;
    this.#certificates = certificates;
    this.#transcoder = transcoder;
    this.#metrics = metrics;
    this.#memberships = memberships;
    this.#catalog = catalog;
    this.#sources = sources;
    this.#stores = stores;
    this.#outages = outages;

    // What the APIs use. They are created in `start`.
    this.clusters = new GrainCaller({ catalog, outages, schemas, transcoder, limits, turns });
    this.#access = new Access(config.access, catalog, new ActorHeaders(config.headers));
    this.#unhostedKinds = new UnhostedKinds(config, catalog, schemas);
    this.#state = new StateReader({
      // The dashboard shows the configuration as the user wrote it.
      ...{ config: written, originOf, memberships, catalog: this.clusters, metrics },
      status: () => this.status(),
      doctor: () => this.doctor(),
      nats: () => this.#nats,
    });
    watchMemberships(registry, memberships);
    watchSchemas(registry, schemas);
    watchCertificates(registry, certificates);
    watchStreams(registry, () => this.#nats?.streams.ingestions ?? []);
    if (config.nats !== undefined) watchNats(registry, () => this.#nats?.connected === true);
    watchParts(registry, () => this.status());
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
    const ingestions = this.#nats?.streams.ingestions ?? [];
    this.#streams = ingestions.map(({ config, ingestion }) => new StreamProgress(config, ingestion, this.#config.limits, this.#logger));
    for (const stream of this.#streams) void stream.watch(this.#closed.signal);
    const nats = this.#nats?.connection;
    if (nats !== undefined) this.#sources.connect(nats);
    // From here on, each part starts, fails and recovers on its own.
    const updateKinds = () => {
      for (const membership of this.#memberships) membership.updateKinds();
    };
    await within(this.#sources.prepare({ schemas: this.#schemas, nats }, updateKinds), MAX_START_MS, signal);
    const probed = within(this.#stores.start(), RECOVERY_MS);
    await within(Promise.all([probed, ...this.#memberships.map((membership) => membership.start())]), MAX_START_MS, signal);
    for (const source of this.#sources.all) source.start?.();
    const joined = this.#memberships.filter(({ cluster }) => cluster.joined);
    const unhosted = joined.flatMap((membership) => this.#unhostedKinds.in(membership));
    for (const text of new Set(unhosted.map(({ message }) => message))) this.#logger.warn({}, text);
    // Last, because other gateways of the queue group can handle the requests until then.
    if (this.#nats !== undefined) await within(this.#nats.start(), MAX_START_MS, signal);
    this.#started = true;
  }

  status(): ReadinessReport {
    const notesOf = (each: Membership) => [...this.#unhostedKinds.in(each), ...this.#schemas.current.ignored].map(({ message }) => message);
    const memberships = Object.fromEntries(this.#memberships.map((each) => [each.name, statusOf(each, () => notesOf(each))]));
    const nats: PartStatus | undefined =
      this.#config.nats === undefined ? undefined : (this.#nats?.status() ?? { ready: false, detail: 'not connected yet' });
    const hasMembership = this.#memberships.some(({ canCall }) => canCall);
    const hasApi = this.#config.http !== undefined || nats === undefined || nats.ready;
    const dependencies = this.#dependencies();
    return {
      ready: this.#started && !this.#draining && hasMembership && hasApi,
      draining: this.#draining,
      memberships,
      ...(nats === undefined ? {} : { nats }),
      ...(dependencies.length > 0 && { dependencies }),
    };
  }

  #dependencies(): readonly DependencyStatus[] {
    const kinds = this.#catalog.configured.map((named) => {
      const outage = this.#outages.ofNamed(named);
      return dependencyStatus({ type: 'kind', name: named.kind, membership: named.membership }, outage && `${outage} (${named.key})`);
    });
    return [
      ...kinds,
      ...this.#stores.all.map(({ name, problem, remedy }) => dependencyStatus({ type: 'store', name, ...(remedy && { remedy }) }, problem)),
      ...this.#sources.all.flatMap((source) => source.dependencies?.() ?? []),
      ...this.#streams.map((stream) => stream.status()),
    ];
  }

  /** The result of `protogate doctor`. */
  doctor(): Promise<DoctorReport> {
    const parts = {
      memberships: this.#memberships,
      catalog: this.#catalog,
      schemas: this.#schemas,
      certificates: this.#certificates,
      nats: this.#nats?.connection,
      logged: this.#problems.all,
      dependencies: this.#dependencies(),
      stores: this.#stores.all.filter(({ problem }) => problem === undefined).map((probe) => probe.store()),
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
    await Promise.all(this.#memberships.map((membership) => membership.drain(deadline)));
    await Promise.all(this.#memberships.map((membership) => membership.leave()));
  }

  async close(): Promise<void> {
    if (this.#closed.signal.aborted) return;
    this.#closed.abort();
    this.clusters.stopWaiting();
    this.#stores.close();
    for (const source of this.#sources.all) source.close?.();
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
      describeKind: (kind) => this.#outages.addTo(this.#catalog.describe(kind, this.#config.nats?.prefix)),
      status: () => this.status(),
      doctor: () => this.doctor(),
      registry: withProcessMetrics(this.#registry),
      metrics: this.#metrics,
      maxPayloadBytes: limits.maxPayload,
      maxInFlight: limits.inFlight,
      maxInFlightBytes: limits.inFlightBytes,
      access: this.#access,
      remedyIfOpen: protectHttp(this.#config),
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
      metrics: this.#metrics,
      logger: this.#logger,
    });
  }
}
