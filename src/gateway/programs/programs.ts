import { ByteBudget } from '../../common/byte-budget.ts';
import type { ClusterKind } from '../../member/cluster/index.ts';
import { deduplicationWindowMs } from '../api/call-timeout.ts';
import { type DependencyStatus, dependencyStatus } from '../api/readiness.ts';
import { CallCapacity } from '../calls/call-capacity.ts';
import { CallPath } from '../calls/call-path.ts';
import type { KindSource, Need, SourceContext } from '../clusters/kind-source.ts';
import { programMarker } from '../clusters/markers.ts';
import type { Membership } from '../clusters/membership.ts';
import type { ProgramConfig } from '../config/index.ts';
import { type NatsConnection, Requester } from '../nats/index.ts';
import { NatsStore } from '../nats/nats-store.ts';
import type { CallOrigin } from '../telemetry/call-table.ts';
import { Program } from './program.ts';
import { ProgramActor, type ProgramKind } from './program-actor.ts';

/** Maximum memory of the states that activations keep between their calls. Other states are loaded for each call. */
const MAX_CACHED_BYTES = 128 * 1024 ** 2;

/** An entry of `programs` whose schema was found. */
interface HostedProgram {
  readonly kinds: readonly ClusterKind[];
  readonly path: CallPath;
  readonly program: Program;
}

/** The kinds whose actors are programs that reply on NATS (docs/programs.md). */
export class Programs implements KindSource {
  readonly needs: readonly Need[] = [];
  readonly #context: SourceContext;
  readonly #origin: CallOrigin;
  /** An entry keeps its kinds, because a change of kinds means joining the cluster again. */
  readonly #hosted = new Map<ProgramConfig, HostedProgram>();
  /** The memberships that are about to leave. */
  readonly #draining = new Set<Membership>();
  readonly #memory = new ByteBudget(MAX_CACHED_BYTES);
  /** By the name of the bucket. */
  readonly #stores = new Map<string, NatsStore>();
  /** Undefined until `connect`. */
  #requester: Requester | undefined;

  constructor(context: SourceContext) {
    const { config, schemas, catalog, metrics } = context;
    this.#context = context;
    this.#origin = metrics.newOrigin(
      'protogate_program_call_duration_seconds',
      'Time from a call of a program to its reply, with the waiting time and the state; _count is the number of calls.',
      { 'messaging.system': 'nats' },
    );
    if (config.programs.length === 0) return;
    this.needs = ['schemas', 'nats'];
    // The schema of a program can be added to the bucket later.
    schemas.onChange(() => {
      for (const membership of catalog.memberships) membership.updateKinds();
    });
  }

  connect(connection: NatsConnection): void {
    const { config, logger } = this.#context;
    if (config.programs.length === 0) return;
    this.#requester = new Requester(connection);
    for (const { state } of config.programs) {
      if (state === undefined || this.#stores.has(state.bucket)) continue;
      const { bucket, replicas, maxSize, ttl } = state;
      this.#stores.set(bucket, new NatsStore({ connection, bucket, replicas, maxBucketBytes: maxSize, ttlMs: ttl, logger }));
    }
  }

  kindsIn(membership: Membership): readonly ClusterKind[] {
    return this.#entriesIn(membership).flatMap((entry) => (this.#hosted.get(entry) ?? this.#host(entry, membership))?.kinds ?? []);
  }

  missingIn(membership: Membership, hasNeeds: boolean): readonly string[] {
    const canHost = hasNeeds && membership.cluster.role !== 'client';
    return this.#entriesIn(membership).flatMap((entry) => (canHost && this.#hosted.has(entry) ? [] : entry.kind));
  }

  dependencies(): readonly DependencyStatus[] {
    return Array.from(this.#hosted, ([entry, { program }]) =>
      dependencyStatus({ type: 'program', name: entry.kind, membership: entry.in }, program.problem),
    );
  }

  /**
   * Lets the actors complete their waiting calls until they have stopped. Then waits for the requests in flight, because their callers would send
   * them again after this gateway has left.
   */
  async drain(membership: Membership, stopping: Promise<void>, deadline: AbortSignal): Promise<void> {
    this.#draining.add(membership);
    await stopping;
    this.#draining.delete(membership);
    await Promise.all(this.#entriesIn(membership).map((entry) => this.#hosted.get(entry)?.path.table.inFlight.idle(deadline)));
  }

  /** Ends the calls in flight with an error. */
  close(): void {
    this.#requester?.close();
    for (const store of this.#stores.values()) store.close();
  }

  #entriesIn({ name }: Membership): readonly ProgramConfig[] {
    return this.#context.config.programs.filter((entry) => entry.in === name);
  }

  /** Returns undefined until the schemas define the kind. */
  #host(entry: ProgramConfig, membership: Membership): HostedProgram | undefined {
    const { config, schemas, transcoder, turns, metrics, stores, logger } = this.#context;
    const { limits } = config;
    const service = schemas.current.findService(entry.kind);
    if (service === undefined) return undefined;
    const { dialect, clusterName: cluster } = membership;
    const name = dialect.grain.kindNameOf(service.name);
    const requester = () => this.#requester!;
    const program = new Program({ config: entry, cluster, dialect, limits, schemas, transcoder, turns, requester });
    const resolved = { isKnown: true, kind: name, membership: entry.in, method: undefined };
    const path = new CallPath({
      origin: this.#origin,
      metrics,
      kinds: { resolve: () => resolved },
      // Each program has its own capacity, so that one without replies does not block others.
      capacity: new CallCapacity({ maxCalls: limits.inFlight, maxBytes: limits.inFlightBytes }),
    });
    const { state } = entry;
    const states = state && {
      store: () => this.#stores.get(state.bucket)!,
      ttlMs: state.ttl,
      maxStaleMs: state.maxStale,
      memory: this.#memory,
    };
    if (state && states) stores.add(`bucket/${state.bucket}`, states.store, entry.in, name);
    const shared: ProgramKind = {
      ...{ program, path, isReentrant: entry.reentrant, isDraining: () => this.#draining.has(membership) },
      states,
      logger: logger.child({ membership: entry.in }),
    };
    const kind: ClusterKind = {
      names: name,
      types: service.methods.flatMap(({ input, output }) => [input, output]),
      deduplicationWindowMs: deduplicationWindowMs(program.timeoutMs),
      passivatesInWindow: true,
      create: (init) => new ProgramActor(shared, init),
    };
    const hosted = { kinds: [kind, programMarker(name)], path, program };
    this.#hosted.set(entry, hosted);
    return hosted;
  }
}
