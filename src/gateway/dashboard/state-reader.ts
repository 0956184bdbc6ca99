import { VERSION } from '../../common/version.ts';
import { addressOf } from '../../member/cluster/index.ts';
import type { ClusterClient } from '../api/cluster-client.ts';
import type { PartStatus, ReadinessReport } from '../api/readiness.ts';
import { deadLetterStreamOf } from '../checks/streams.ts';
import type { Membership } from '../clusters/membership.ts';
import type { GatewayConfig, LoadedConfig } from '../config/index.ts';
import { describeConfig } from '../config/print.ts';
import { formatOrigin } from '../config/problem.ts';
import type { DoctorReport } from '../doctor/check.ts';
import type { NatsApi } from '../nats-api/nats-api.ts';
import { DURATION_BOUNDS_MS } from '../telemetry/call-counts.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import type { ConfigValue, GatewayState, KindState, MembershipState, StreamState } from './gateway-state.ts';
import { LoopDelay } from './loop-delay.ts';
import { MemberStates } from './member-states.ts';
import { Sampled } from './sampled.ts';

export interface StateReaderOptions {
  readonly config: GatewayConfig;
  /** Undefined if the gateway was started without it. */
  readonly originOf: LoadedConfig['originOf'] | undefined;
  readonly memberships: readonly Membership[];
  readonly catalog: Pick<ClusterClient, 'kinds' | 'members'>;
  readonly status: () => ReadinessReport;
  readonly doctor: () => Promise<DoctorReport>;
  readonly metrics: Pick<CallMetrics, 'inFlight' | 'byMethod'>;
  /** Undefined until the gateway has created it. */
  readonly nats: () => NatsApi | undefined;
}

/** All readers within this time get the same state, in ms. */
const MIN_AGE_MS = 500;
/** A state with thousands of members or kinds is created less often: at most in this share of the time. */
const MAX_SHARE = 1 / 20;
/** Members can host any number of kinds over time. The state has only the newest rows. */
const MAX_CALL_ROWS = 1000;
const STREAMS_MS = 1000;
const DEAD_LETTERS_MS = 5000;
const FINDINGS_MS = 30_000;

/** Reads the state of the gateway for the dashboard. Costs nothing while nobody asks for it, except for the counters of calls. */
export class StateReader {
  readonly #options: StateReaderOptions;
  readonly #startedAt = Date.now();
  readonly #members: ReadonlyMap<Membership, MemberStates>;
  readonly #loopDelay = new LoopDelay();
  #config: readonly ConfigValue[] | undefined;
  readonly #streams = new Sampled(STREAMS_MS, () => this.#readStreams());
  readonly #deadLetters = new Sampled(DEAD_LETTERS_MS, () => this.#countDeadLetters());
  readonly #findings = new Sampled(FINDINGS_MS, () => this.#options.doctor());
  #state: Promise<GatewayState> | undefined;
  #readMs = 0;
  /** How long it took to create the last state. */
  #costMs = 0;

  constructor(options: StateReaderOptions) {
    const { memberships, catalog } = options;
    this.#options = options;
    const listed = (name: string) =>
      catalog
        .members()
        .filter(({ membership }) => membership === name)
        .map(({ id, address, self, kinds, offeredKinds }) => ({ id, address, self, kinds, offeredKinds }));
    this.#members = new Map(memberships.map((membership) => [membership, new MemberStates(membership, () => listed(membership.name))]));
  }

  read(): Promise<GatewayState> {
    const now = performance.now();
    if (this.#state === undefined || now - this.#readMs > Math.max(MIN_AGE_MS, this.#costMs / MAX_SHARE)) {
      this.#readMs = now;
      this.#state = this.#read();
    }
    return this.#state;
  }

  async #read(): Promise<GatewayState> {
    const { status, metrics, nats } = this.#options;
    const [streams, deadLetters, findings] = await Promise.all([
      this.#streams.latest(),
      this.#deadLetters.latest(),
      this.#findings.latest(),
    ]);
    const startedMs = performance.now();
    this.#config ??= this.#describeConfig();
    const { user, system } = process.cpuUsage();
    const readiness = status();
    const state = {
      at: Date.now(),
      version: VERSION,
      startedAt: this.#startedAt,
      readiness,
      process: {
        inFlight: metrics.inFlight,
        eventLoopDelayMs: Math.round(this.#loopDelay.take()),
        memoryBytes: process.memoryUsage.rss(),
        cpuMs: Math.round((user + system) / 1000),
      },
      memberships: Array.from(this.#members, ([membership, members]) =>
        stateOf(membership, readiness.memberships[membership.name]!, members),
      ),
      kinds: this.#kinds(),
      calls: metrics.byMethod.slice(-MAX_CALL_ROWS),
      durationBoundsMs: DURATION_BOUNDS_MS,
      routes: nats()?.routes ?? [],
      ...(streams && { streams }),
      ...(deadLetters !== undefined && { deadLetters }),
      ...(findings && { findings }),
      config: this.#config,
    };
    this.#costMs = performance.now() - startedMs;
    return state;
  }

  #describeConfig(): readonly ConfigValue[] {
    const { config, originOf } = this.#options;
    const entries = describeConfig({ config, originOf: originOf ?? (() => ({ source: 'default' })) });
    return entries.map(({ key, value, origin }) => ({ key, value, source: originOf === undefined ? '' : formatOrigin(origin) }));
  }

  #kinds(): readonly KindState[] {
    const { catalog, memberships } = this.#options;
    const counts = new Map(
      memberships.map(({ name, cluster }) => [
        name,
        new Map(cluster.members.map((member) => [addressOf(member), cluster.newsOf(member.id)?.actorCount ?? {}])),
      ]),
    );
    return catalog.kinds().map(({ methods, ...info }) => {
      const activations = info.members.flatMap((address) => {
        const actorCount = counts.get(info.membership)?.get(address) ?? {};
        return Object.hasOwn(actorCount, info.kind) ? [[address, actorCount[info.kind] as number]] : [];
      });
      return {
        ...info,
        ...(activations.length > 0 && { activations: Object.fromEntries(activations) }),
        methods: methods.map(({ name }) => name),
      };
    });
  }

  async #readStreams(): Promise<readonly StreamState[] | undefined> {
    const ingestions = this.#options.nats()?.streams.ingestions;
    return (
      ingestions &&
      Promise.all(
        ingestions.map(async ({ config, ingestion }) => {
          const { stream, durable } = config;
          const deadLetterStream = deadLetterStreamOf(config);
          const info = await ingestion.info().catch(() => undefined);
          const { redelivered, acked, deadLettered } = ingestion.counts();
          return {
            ...{ stream, durable, redelivered, acked, deadLettered },
            ...(info && { pending: info.num_pending, unacknowledged: info.num_ack_pending }),
            ...(deadLetterStream && { deadLetterStream }),
          };
        }),
      )
    );
  }

  async #countDeadLetters(): Promise<number | undefined> {
    const streams = (await this.#options.nats()?.streams.deadLetters.streams()) ?? [];
    return streams.length === 0 ? undefined : streams.reduce((sum, { messages }) => sum + messages, 0);
  }
}

function stateOf(membership: Membership, status: PartStatus, members: MemberStates): MembershipState {
  const { name, dialect, clusterName, cluster } = membership;
  const { role, lookup, joined, address } = cluster;
  return { name, dialect: dialect.name, cluster: clusterName, role, lookup, joined, ...status, address, members: members.current() };
}
