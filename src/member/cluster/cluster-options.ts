import { anotherCopy } from '../../common/copies.ts';
import { ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { didYouMean, nearest } from '../../common/nearest.ts';
import type { Clock } from '../actor/clock.ts';
import type { ActorMetrics } from '../actor/metrics.ts';
import type { Telemetry } from '../actor/telemetry.ts';
import type { ClusterDialect, Dialect, DialectName, LookupName, MemberStrategy, ReplyForm } from '../dialects/index.ts';
import type { RemoteOptions } from '../remote/remote.ts';
import type { ClusterKind } from './activations/kind.ts';
import type { Persistence } from './activations/persistence.ts';
import type { Member } from './members/member.ts';
import type { ProviderFactory } from './members/provider.ts';
import type { SubscriberStore } from './pub-sub/subscriber-store.ts';

export interface ClusterOptions {
  /** The Proto.Actor implementation that the other members use. */
  readonly dialect: DialectName | Dialect | ClusterDialect;
  /** Name of the cluster. With Consul, this is also the name of the service. */
  readonly cluster: string;
  readonly provider: ProviderFactory;
  /**
   * A `client` only calls actors. It is not in the member list, owns no names and takes no part in gossip, so the members never
   * wait for it. C# and Go have clients too (`StartClientAsync`, `StartClient`). Only a `member` can have `kinds`. Kotlin nodes have
   * no member list, so the role has no effect there.
   * @default 'member'
   */
  readonly role?: 'member' | 'client';
  /**
   * The identity lookup: the algorithm that selects the member for each virtual actor. It must be the same on all members. C#:
   * `partition-identity` or `partition-activator`; Go: `disthash` or `partition`.
   * `join` rejects with CONFIG_INVALID if the other members use another lookup.
   * A client ignores this option, and uses the lookup of the members.
   * @default the lookup of the other members; if there are none, the default of C# (`partition-identity`) or Go (`disthash`)
   */
  readonly lookup?: LookupName;
  /**
   * How this member selects the host of a new activation (`MemberStrategy` in C#). `round-robin` rotates through the members that host the
   * kind. `local-affinity` selects the member that sent the request, if it hosts the kind.
   *
   * Only the lookup `partition-identity` uses this option. Each member selects the hosts for a part of the identities, so set the same
   * value on all members. A function returns the strategy for a kind, such as one with `WithLocalAffinityRelocationStrategy` in C#.
   * @default 'round-robin'
   */
  readonly memberStrategy?: MemberStrategy | ((kind: string) => MemberStrategy);
  /**
   * The kinds of virtual actors that this process hosts.
   * @default none: this member only calls actors on other members
   */
  readonly kinds?: readonly ClusterKind[];
  /**
   * Stops virtual actors that received no message for this long, in ms. 0 = never. `ClusterKind.idleTimeoutMs` overrides it.
   * @default 900000 (15 minutes; C# members also forget unused activations after this time)
   */
  readonly idleTimeoutMs?: number;
  /**
   * Maximum number of virtual actors in this process, including topics. When it is reached, a new actor replaces the actor that was idle
   * for longest. If no actor is idle, the request fails with SHED. For C# and Go callers, the activation fails.
   * @default 100000
   */
  readonly maxActivations?: number;
  /**
   * Keeps the state of the virtual actors of this process (`StoredState`, `EventLog`, `remindersKind`). All members that host a kind need the
   * same store.
   * @default none: each of them needs its own option `store`
   */
  readonly store?: Persistence | undefined;
  /**
   * Whether this member hosts a share of the pub-sub topics. It cannot read the store in which C# or Go members keep subscribers.
   * - `true`: always. For clusters without C# and Go members, or with the same `subscriberStore` in all members.
   * - `false`: never. While no other member hosts topics, `publish` and `subscribe` reject with NO_SUCH_KIND. A client can set it too.
   * @default true with a `subscriberStore`. Otherwise only until this process has seen a member that hosts topics. Until then, `publish`
   * rejects with UNREACHABLE if the topic has no subscriber (docs/pub-sub.md#who-hosts-topics)
   */
  readonly hostTopics?: boolean | undefined;
  /**
   * Stores the subscribers of the pub-sub topics that this member hosts. All members that host topics need the same store.
   * @default none, as in C# and Go: the subscribers are lost when a topic moves or stops
   */
  readonly subscriberStore?: SubscriberStore;
  /** The address to bind and to advertise, the wire format, TLS and limits. */
  readonly remote?: Omit<RemoteOptions, 'peers' | 'delayFrames' | 'replyAdapter'>;
  /**
   * Full protobuf names of message types that the other members have, in addition to those of Proto.Actor itself. Go members crash on
   * unknown types, so they are sent only types that they are known to have.
   * @default none
   */
  readonly types?: readonly string[];
  /**
   * How the hosted kinds reply to Go callers. Clients that were generated before 2023-12-20 accept only `envelope`, later ones only `plain`.
   * A function selects the form for each kind. Other dialects ignore this option.
   * @default 'auto': `envelope` if the process of the caller proves the old generator, otherwise `plain`
   */
  readonly replies?: ReplyForm | ((kind: string) => ReplyForm);
  /**
   * Maximum number of activations whose location is cached.
   * @default 100000
   */
  readonly pidCacheSize?: number;
  /**
   * Interval at which this member sends gossip to three other members, in ms. Go members block a member that is silent for 20 s.
   * @default 300, as in Go and C# (`GossipInterval`)
   */
  readonly gossipIntervalMs?: number;
  /** @default warnings and errors go to the console */
  readonly logger?: Logger;
  /**
   * Receives the metrics of the actor system.
   * @default none
   */
  readonly metrics?: ActorMetrics | undefined;
  /**
   * Traces the virtual actors of this process and its calls, and sends the trace context with them: `telemetry(api)`.
   * @default no tracing
   */
  readonly telemetry?: Telemetry | undefined;
  /**
   * The time of the actors: their timers, idle times, deduplication and requests. Tests pass a `ManualClock` of `protogate/testkit`. Everything
   * that concerns other members always uses the real time.
   * @default the real time
   */
  readonly clock?: Clock;
  /**
   * Source of random numbers: returns x with 0 ≤ x < 1.
   * @default Math.random
   */
  readonly random?: () => number;
  /**
   * Called with the other members before `join` registers this one. Not called for a client. `join` waits for the promise. To refuse to join, reject with a
   * CONFIG_INVALID: `join` then rejects with this error, and the other members never see this one. After an error that is retryable or not a
   * ProtogateError, the provider may read the list again and retry. The signal is aborted when the join ends early.
   * @default every member list is accepted
   */
  readonly checkMembers?: (members: readonly Member[], signal?: AbortSignal) => Promise<void>;
  /** Called each time `join` has to wait, with the reason: for example Consul is down. `join` continues to try. */
  readonly onDelayed?: (reason: string) => void;
  /**
   * Called when other members have blocked this member, or its registration was lost. This member has stopped its activations and cannot
   * use its id any more. Call `leave`, then join with a new Cluster (cluster.md §12.1 rule 7). Called at most once. If this happens during
   * `join`, `join` rejects instead.
   */
  readonly onEvicted?: (reason: string) => void;
}

/** The compiler checks that this list is complete. */
const KNOWN: Readonly<Record<keyof ClusterOptions, true>> = {
  dialect: true,
  cluster: true,
  provider: true,
  role: true,
  lookup: true,
  memberStrategy: true,
  kinds: true,
  idleTimeoutMs: true,
  maxActivations: true,
  store: true,
  hostTopics: true,
  subscriberStore: true,
  remote: true,
  types: true,
  replies: true,
  pidCacheSize: true,
  gossipIntervalMs: true,
  logger: true,
  metrics: true,
  telemetry: true,
  clock: true,
  random: true,
  checkMembers: true,
  onDelayed: true,
  onEvicted: true,
};

/** How other programs name the address, for example the configuration of a gateway. */
const ADDRESS_NAMES: readonly string[] = ['listen', 'advertise', 'address', 'host', 'port'];

/** A misspelled `role` would make a client a member. Programs in JavaScript get no type error for it. @throws CONFIG_INVALID */
export function checkOptionNames(options: ClusterOptions): void {
  const known = Object.keys(KNOWN);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const near = ADDRESS_NAMES.includes(unknown) ? 'remote: { host, port, advertise }' : nearest(unknown, known);
  const hint = didYouMean(near, `the options are ${known.join(', ')}`);
  throw new ProtogateError('CONFIG_INVALID', `new Cluster: unknown option ${unknown}${hint}`);
}

/** Warns if the kinds may use another copy of protogate. @throws CONFIG_INVALID if a client has kinds or topics */
export function checkKinds({ cluster, kinds, hostTopics }: ClusterOptions, isClient: boolean, logger: Logger): void {
  if (isClient && hostTopics === true)
    throw new ProtogateError('CONFIG_INVALID', `${cluster}: a client hosts no topics: remove hostTopics, or role: client`);
  if (kinds === undefined) return;
  const copy = anotherCopy();
  if (copy !== undefined)
    logger.warn({ copy }, `${copy} is a second copy of protogate in this process: actors that use it ignore the messages of this cluster`);
  if (isClient && kinds.length > 0)
    throw new ProtogateError('CONFIG_INVALID', `${cluster}: a client hosts no kinds: remove kinds, or role: client`);
}
