import type { Registry } from 'prom-client';
import { byName } from '../../common/by-name.ts';
import { ByteBudget } from '../../common/byte-budget.ts';
import { toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { until } from '../../common/waiting.ts';
import type { ClusterKind } from '../../member/cluster/index.ts';
import { dialects } from '../../member/dialects/index.ts';
import { programMarker } from '../clusters/program-marker.ts';
import type { GatewayConfig, ProgramConfig } from '../config/index.ts';
import { type NatsConnection, Requester } from '../nats/index.ts';
import { NatsStore } from '../nats/nats-store.ts';
import { DURATION_BOUNDS_MS } from '../telemetry/call-counts.ts';
import { SeriesHistogram } from '../telemetry/series-histogram.ts';
import type { Tracing } from '../telemetry/tracing.ts';
import { Program, type ProgramOptions } from './program.ts';
import { ProgramActor, type ProgramKind } from './program-actor.ts';

/** Maximum memory of the states that activations keep between their calls. Other states are loaded for each call. */
const MAX_CACHED_BYTES = 128 * 1024 ** 2;
/** C# sends a call again after 5 s without a reply. If this process was stalled, both calls arrive at the same time. */
const MIN_DEDUPLICATION_MS = 10_000;

export interface ProgramsOptions extends Pick<ProgramOptions, 'schemas' | 'transcoder' | 'turns'> {
  readonly config: Pick<GatewayConfig, 'programs' | 'memberships' | 'limits'>;
  readonly registry: Registry;
  readonly tracing: Tracing | undefined;
  readonly logger: Logger;
}

/** The kinds whose actors are programs that reply on NATS (docs/programs.md). */
export class Programs {
  readonly #options: ProgramsOptions;
  /** An entry has a kind as soon as the schemas define it. It keeps the kind, because a change of kinds means joining the cluster again. */
  readonly #kinds = new Map<ProgramConfig, readonly ClusterKind[]>();
  readonly #programs: Program[] = [];
  readonly #memory = new ByteBudget(MAX_CACHED_BYTES);
  readonly #durations: SeriesHistogram;
  /** By the name of the bucket. */
  readonly #stores = new Map<string, NatsStore>();
  readonly #closed = new AbortController();
  /** Undefined until `connect`. */
  #requester: Requester | undefined;
  #isDraining = false;

  constructor(options: ProgramsOptions) {
    this.#options = options;
    this.#durations = new SeriesHistogram(options.registry, {
      name: 'protogate_program_call_duration_seconds',
      help: 'Time from a call of a program to its reply, with the waiting time and the state; _count is the number of calls.',
      buckets: DURATION_BOUNDS_MS.map((ms) => ms / 1000),
    });
  }

  /** Call it before the memberships join. Opens the buckets in the background, so that the log names their problems before the first call. */
  connect(connection: NatsConnection): void {
    const { config, logger } = this.#options;
    if (config.programs.length === 0) return;
    this.#requester = new Requester(connection);
    for (const { state } of config.programs) {
      if (state === undefined || this.#stores.has(state.bucket)) continue;
      const { bucket, replicas, ttl = 0 } = state;
      const store = new NatsStore({ connection, bucket, replicas, ttlMs: ttl, logger });
      this.#stores.set(bucket, store);
      void this.#open(store, bucket, connection);
    }
  }

  /** The kinds to host in a membership. */
  kindsIn(membership: string): readonly ClusterKind[] {
    return this.#entriesIn(membership).flatMap((entry) => this.#kindsOf(entry));
  }

  /** Names of the kinds that this process should host in a membership, but cannot host now. @param canHost false: none can be hosted */
  missingIn(membership: string, canHost: boolean): readonly string[] {
    return this.#entriesIn(membership).flatMap((entry) => (canHost && this.#kinds.has(entry) ? [] : entry.kind));
  }

  /**
   * Lets the actors complete their waiting calls until `stopping` settles. Then waits for the requests in flight, because their callers would send
   * them again after this gateway has left.
   * @param signal ends the wait
   */
  async drain(stopping: Promise<unknown>, signal: AbortSignal): Promise<void> {
    this.#isDraining = true;
    await stopping;
    this.#isDraining = false;
    await until(() => signal.aborted || this.#programs.every(({ capacity }) => capacity.calls === 0), Number.POSITIVE_INFINITY);
  }

  /** Ends the calls in flight with an error. */
  close(): void {
    this.#closed.abort();
    this.#requester?.close();
    for (const store of this.#stores.values()) store.close();
  }

  #entriesIn(membership: string): readonly ProgramConfig[] {
    return this.#options.config.programs.filter((entry) => entry.in === membership);
  }

  #kindsOf(entry: ProgramConfig): readonly ClusterKind[] {
    const known = this.#kinds.get(entry);
    if (known !== undefined) return known;
    const { config, schemas, transcoder, turns, tracing, logger } = this.#options;
    const service = schemas.current.findService(entry.kind);
    if (service === undefined) return [];
    const membership = config.memberships.find(({ name }) => name === entry.in)!;
    const dialect = dialects[membership.dialect];
    const name = dialect.grain.kindNameOf(service.name);
    const program = new Program({
      ...{ config: entry, cluster: membership.cluster, dialect, limits: config.limits, schemas, transcoder, turns },
      requester: () => this.#requester!,
    });
    this.#programs.push(program);
    const { state } = entry;
    const shared: ProgramKind = {
      ...{ program, tracing, isReentrant: entry.reentrant, isDraining: () => this.#isDraining },
      states: state && { store: () => this.#stores.get(state.bucket)!, ttlMs: state.ttl, memory: this.#memory },
      durations: byName((code) => this.#durations.series({ membership: entry.in, kind: name, code })),
      logger: logger.child({ membership: entry.in }),
    };
    const kind: ClusterKind = {
      names: name,
      types: service.methods.flatMap(({ input, output }) => [input, output]),
      deduplicationWindowMs: Math.max(MIN_DEDUPLICATION_MS, program.timeoutMs),
      passivatesInWindow: true,
      create: (init) => new ProgramActor(shared, init),
    };
    const kinds = [kind, programMarker(name)];
    this.#kinds.set(entry, kinds);
    return kinds;
  }

  /** Never rejects. Each call tries again. */
  async #open(store: NatsStore, bucket: string, connection: NatsConnection): Promise<void> {
    const { signal } = this.#closed;
    try {
      await connection.ready(signal);
      await store.durability(signal);
    } catch (error) {
      if (!signal.aborted) this.#options.logger.error({ bucket }, `programs cannot store their state: ${toError(error).message}`);
    }
  }
}
