import { Counter, type Registry } from 'prom-client';
import { type ByName, byName } from '../../common/by-name.ts';
import { excerpt, tableText } from '../../common/excerpt.ts';
import type { ActorMetrics } from '../../member/actor/index.ts';
import { readCounter } from './metrics.ts';
import { type Series, SeriesHistogram } from './series-histogram.ts';

/** The buckets that Proto.OpenTelemetry recommends for C# members. The same dashboards work for gateways. */
const RECEIVE_BUCKETS_SECONDS = [0.002, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 20, 30];
const LENGTH_BUCKETS = [0, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000];
/** Maximum number of message types with their own label. Limited, because peers choose the names. */
const MAX_TYPES = 200;

interface Futures {
  started: number;
  completed: number;
  timedOut: number;
}

/**
 * Registers the metrics of the actor systems, one per membership. C# members export metrics with the same names through OpenTelemetry.
 * Create only one instance per registry.
 */
export class ActorMetricsRegistry {
  readonly #spawned: Counter;
  readonly #stopped: Counter;
  readonly #restarted: Counter;
  readonly #failed: Counter;
  /** By membership, actor type and message type. */
  readonly #received: ByName<ByName<ByName<Series>>>;
  /** By membership and actor type. */
  readonly #mailboxLength: ByName<ByName<Series>>;
  readonly #deadLetters: Counter;
  /** By membership. Plain numbers, because they change with every request. Prometheus reads them at a scrape. */
  readonly #futures = new Map<string, Futures>();
  /** Labels of message types. */
  readonly #types = new Map<string, string>();

  constructor(registry: Registry) {
    const registers = [registry];
    const counter = (name: string, help: string, ...labelNames: string[]) =>
      new Counter({ name, help, labelNames: ['membership', ...labelNames], registers });
    this.#spawned = counter('protoactor_actor_spawn_count_total', 'Actors spawned.', 'actortype');
    this.#stopped = counter('protoactor_actor_stopped_count_total', 'Actors stopped.', 'actortype');
    this.#restarted = counter('protoactor_actor_restarted_count_total', 'Restarts of actors.', 'actortype');
    this.#failed = counter('protoactor_actor_failure_count_total', 'Failures of actors.', 'actortype');
    const received = new SeriesHistogram(registry, {
      name: 'protoactor_actor_messagereceive_duration_seconds',
      help: 'Time to handle a message, in seconds.',
      buckets: RECEIVE_BUCKETS_SECONDS,
    });
    const lengths = new SeriesHistogram(registry, {
      name: 'protoactor_actor_mailbox_length',
      help: 'User messages in the mailbox when one is handled.',
      buckets: LENGTH_BUCKETS,
    });
    this.#received = byName((membership) =>
      byName((actortype) => byName((messagetype) => received.series({ membership, actortype, messagetype }))),
    );
    this.#mailboxLength = byName((membership) => byName((actortype) => lengths.series({ membership, actortype })));
    this.#deadLetters = counter('protoactor_deadletter_count_total', 'Messages without a receiver.', 'messagetype');
    const futures = this.#futures;
    const read = (name: string, help: string, which: keyof Futures) =>
      readCounter(registry, {
        name,
        help,
        labelNames: ['membership'],
        read: () => Array.from(futures, ([membership, counts]) => [{ membership }, counts[which]] as const),
      });
    read('protoactor_future_started_count_total', 'Requests started.', 'started');
    read('protoactor_future_completed_count_total', 'Requests completed.', 'completed');
    read('protoactor_future_timedout_count_total', 'Requests timed out.', 'timedOut');
  }

  /** The metrics of one membership, for `ActorSystemOptions.metrics`. */
  of(membership: string): ActorMetrics {
    const futures = this.#futures.get(membership) ?? { started: 0, completed: 0, timedOut: 0 };
    this.#futures.set(membership, futures);
    const received = this.#received(membership);
    const lengths = this.#mailboxLength(membership);
    return {
      actorSpawned: (actortype) => this.#spawned.inc({ membership, actortype }),
      actorStopped: (actortype) => this.#stopped.inc({ membership, actortype }),
      actorRestarted: (actortype) => this.#restarted.inc({ membership, actortype }),
      actorFailed: (actortype) => this.#failed.inc({ membership, actortype }),
      messageReceived: (actortype, type, seconds) => received(actortype)(this.#typeLabel(type)).observe(seconds),
      mailboxLength: (actortype, length) => lengths(actortype).observe(length),
      deadLetter: (type) => this.#deadLetters.inc({ membership, messagetype: this.#typeLabel(type) }),
      futureStarted: () => void futures.started++,
      futureCompleted: () => void futures.completed++,
      futureTimedOut: () => void futures.timedOut++,
    };
  }

  #typeLabel(type: string): string {
    const known = this.#types.get(excerpt(type));
    if (known !== undefined) return known;
    if (this.#types.size >= MAX_TYPES) return 'other';
    const label = tableText(type);
    this.#types.set(label, label);
    return label;
  }
}
