import type { ReadinessReport } from '../api/readiness.ts';
import type { DoctorReport } from '../doctor/check.ts';
import type { RouteState } from '../nats-api/nats-api.ts';

/**
 * What the dashboard shows: the body of `GET /v1/state`, and of each event of `GET /v1/live`. Counters are totals, and the page derives rates
 * from two states. A field is absent if its value is not known, for example because this gateway is a client and receives no gossip.
 */
export interface GatewayState {
  /** In ms since 1970. */
  readonly at: number;
  readonly version: string;
  /** In ms since 1970. */
  readonly startedAt: number;
  readonly readiness: ReadinessReport;
  readonly process: ProcessState;
  readonly memberships: readonly MembershipState[];
  readonly kinds: readonly KindState[];
  readonly calls: readonly CallTotals[];
  /** Upper bounds of `CallTotals.durations`, in ms. The last bucket has no bound. */
  readonly durationBoundsMs: readonly number[];
  readonly routes: readonly RouteState[];
  /** Absent without a `nats` section. */
  readonly streams?: readonly StreamState[];
  /** Number of stored dead letters. Absent without a dead-letter stream, or if NATS does not respond. */
  readonly deadLetters?: number;
  /** Absent until the first checks have ended. */
  readonly findings?: DoctorReport;
  readonly config: readonly ConfigValue[];
}

export interface ProcessState {
  readonly inFlight: number;
  /** Longest delay of the event loop since the last state, in ms. */
  readonly eventLoopDelayMs: number;
  readonly memoryBytes: number;
  /** CPU time since the start of the process, in ms. */
  readonly cpuMs: number;
}

export interface MembershipState {
  readonly name: string;
  readonly dialect: string;
  /** Name of the Proto.Actor cluster. */
  readonly cluster: string;
  readonly role: 'member' | 'client';
  readonly lookup: string;
  readonly joined: boolean;
  /** See `PartStatus`. */
  readonly ready: boolean;
  readonly detail: string;
  /** Address of this gateway. */
  readonly address: string;
  /** Lost members stay in this list for an hour. */
  readonly members: readonly MemberState[];
}

export interface MemberState {
  readonly id: string;
  readonly address: string;
  /** True for this gateway. */
  readonly self: boolean;
  /** `P`, `S` or `L` (docs/protocol/remote.md). */
  readonly wireForm?: string;
  readonly kinds: readonly string[];
  /** Kinds of other clusters that the member, a gateway, makes available here. */
  readonly offeredKinds: readonly string[];
  /** True if the member does not reply. */
  readonly silent: boolean;
  /** Time since the last gossip about the member arrived, in ms. */
  readonly gossipAgeMs?: number;
  /** Whether the member has the same member list as this gateway. */
  readonly sameTopology?: boolean;
  /** Ids of members that have blocked this one. */
  readonly blockedBy?: readonly string[];
  /** Bytes queued for the member. */
  readonly waitingBytes: number;
  /** Set if the member has left: the time when it was last listed, in ms since 1970. */
  readonly lostAt?: number;
}

export interface KindState {
  readonly kind: string;
  readonly membership: string;
  /** Addresses of the members that host the kind. */
  readonly members: readonly string[];
  /** See `KindInfo`. */
  readonly outage?: string;
  /** Number of active actors by member address. */
  readonly activations?: Readonly<Record<string, number>>;
  /** Names of the memberships whose members can call the kind through this gateway. */
  readonly offeredIn: readonly string[];
  /** The names that these members use for the kind, by membership. Absent if only members of its own cluster can call it. */
  readonly offeredAs?: Readonly<Record<string, string>>;
  /** Full name of the protobuf service, if the schemas contain it. */
  readonly service?: string;
  readonly methods: readonly string[];
}

/** The calls of one method that came from one side, since the start of the gateway. */
export interface CallTotals {
  /** `nats`, `http`, `stream`, or for `federation` the name of the membership of the caller. */
  readonly from: string;
  /** Name of the membership whose actors were called. Empty if no membership hosts the kind, or if more than one does. */
  readonly to: string;
  /** `unknown` if no membership hosts the kind. Empty for topics, and for actors that are not virtual. */
  readonly kind: string;
  /** `-` for a message that is not a method call, `unknown` if the schemas do not contain the method. Empty if no method was called. */
  readonly method: string;
  /** Number of ended calls by result: `OK`, `CANCELLED` or an error code. */
  readonly codes: Readonly<Record<string, number>>;
  /** Number of ended calls per bucket of `durationBoundsMs`. Not cumulative. */
  readonly durations: readonly number[];
}

export interface StreamState {
  readonly stream: string;
  readonly durable: string;
  /** Absent if the server does not respond. */
  readonly pending?: number;
  readonly unacknowledged?: number;
  readonly redelivered: number;
  readonly acked: number;
  readonly deadLettered: number;
  readonly deadLetterStream?: string;
}

/** One value of the configuration. Secrets are `***`. */
export interface ConfigValue {
  readonly key: string;
  readonly value: unknown;
  /** Such as `gateway.yaml:12`, `PROTOGATE__NATS__URL` or `default`. Empty if the program that started the gateway did not pass it. */
  readonly source: string;
}
