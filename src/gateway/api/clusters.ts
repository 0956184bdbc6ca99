import type { ActivationInfo, AnyCall, ClusterClient, GrainReply, KindMethod, WhereOptions } from './cluster-client.ts';

/** The names in a call, as the caller wrote them. Topics, and actors that are not virtual, have no kind. */
export interface CallNames {
  readonly kind?: string;
  readonly topic?: string;
  readonly method?: string | undefined;
  readonly membership?: string | undefined;
}

/** What the names in a call mean. Contains only names of the configuration, the schemas and the members: callers can make up any others. */
export interface Resolved {
  /** Whether the name of the kind has a meaning, or several. A kind that the configuration names has one without a host too. */
  readonly isKnown: boolean;
  /** Full name of the kind. Undefined if no member hosts the kind, or if the name can mean several kinds. */
  readonly kind: string | undefined;
  /** Name of the membership that gets the call. Undefined if there is none, or more than one. */
  readonly membership: string | undefined;
  /** Undefined for a bare message, and if no schema defines the method. */
  readonly method: KindMethod | undefined;
}

/**
 * `ClusterClient` as the APIs use it. They resolve the names of a call once, and pass the result on. So access rules, limits, metrics and the
 * request all mean the same kind.
 */
export interface Clusters extends ClusterClient {
  resolve(names: CallNames): Resolved;
  /**
   * Why the gateway cannot complete calls with these names now. Undefined if it sees no cause. It reads only its own state: the membership has
   * not joined, no member hosts the kind, none of these members replies, the name is ambiguous, or the store of the kind fails its probes.
   * For a topic: no member hosts topics, or none of these members replies. Fallback topics do not count.
   * A made-up kind has no host either. So if a message has chosen the kind, check `Resolved.isKnown` too.
   */
  outage(names: CallNames): string | undefined;
  /** Whether an actor of the kind has replied to this gateway without an error since this time, in ms of `performance.now`. */
  hasConfirmed(names: CallNames, sinceMs: number): boolean;
  /** @param resolved is updated if the call has to wait until this process has joined the cluster of the kind */
  call(call: AnyCall, resolved?: Resolved): Promise<GrainReply>;
  tell(call: AnyCall, resolved?: Resolved): Promise<void>;
  where(kind: string, identity: string, options?: WhereOptions, resolved?: Resolved): Promise<ActivationInfo>;
}
