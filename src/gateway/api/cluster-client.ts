/** Format of a body. */
export type ContentType = 'application/json' | 'application/msgpack' | 'application/protobuf';

/** The method of a bare message: the actor receives the message itself instead of a method call. */
export const BARE_METHOD = '-';

/** Fields that all calls have. */
export interface CallBase {
  readonly contentType: ContentType;
  /** Format of the reply. */
  readonly accept: ContentType;
  /** The caller gets an empty reply. So a reply that cannot be converted does not fail the call. @default false */
  readonly ignoresReply?: boolean;
  readonly body: Uint8Array;
  /** A route has built the JSON body from another payload. Its numbers are valid for fields of type string too. @default false */
  readonly isFromTemplate?: boolean;
  /** Headers that the actor receives (`X-…`, `traceparent`). */
  readonly headers: Readonly<Record<string, string>>;
  /** Time limit of the call, in ms, at most `limits.maxTimeout`. @default `limits.requestTimeout` */
  readonly timeoutMs?: number | undefined;
  /** Whether the call is sent again although an earlier attempt may have reached the actor. `false` means at most once. @default true */
  readonly resend?: boolean | undefined;
  /** Set if the call continues a call of another gateway. See `ClusterRequestOptions.callId`. */
  readonly callId?: string | undefined;
  readonly signal?: AbortSignal;
  /** See `ClusterRequestOptions.onSent`. Only for virtual actors, and not for programs. */
  readonly onSent?: (() => void) | undefined;
}

/** A call of a virtual actor. */
export interface GrainCall extends CallBase {
  /** Name of the membership. @default the only membership that hosts the kind */
  readonly membership?: string | undefined;
  /** Full or short name of the kind. */
  readonly kind: string;
  readonly identity: string;
  /** Name of the RPC, or `-` to send a message of type `messageType` without calling a method. */
  readonly method: string;
  /** Full protobuf name of the message. Only with method `-`. */
  readonly messageType?: string | undefined;
}

/** A message to an actor that is not a virtual actor. Only the configuration can define these targets. */
export interface ActorCall extends CallBase {
  readonly actor: ActorTarget;
  /** Protobuf full name of the message. */
  readonly messageType: string;
}

export interface ActorTarget {
  /** Name of the membership that can reach the actor. */
  readonly membership: string;
  /** `host:port` of the actor's node. */
  readonly address: string;
  readonly id: string;
}

/** A message for a topic of cluster pub-sub. */
export interface TopicCall extends CallBase {
  /** Name of the membership. @default the only membership of the gateway */
  readonly membership?: string | undefined;
  readonly topic: string;
  /** Protobuf full name of the message. */
  readonly messageType: string;
}

export type AnyCall = GrainCall | ActorCall | TopicCall;

export interface GrainReply {
  readonly contentType: ContentType;
  readonly body: Uint8Array;
  /** Full protobuf name of the reply. */
  readonly messageType: string;
}

/** One method of a kind, as described by the schemas. */
export interface KindMethod {
  readonly name: string;
  readonly index: number;
  readonly input: string;
  readonly output: string;
}

/** A kind that a member hosts, or that the configuration names. */
export interface KindInfo {
  readonly kind: string;
  /** Empty if no member hosts the kind, and the configuration leaves open in which of several memberships it should be. */
  readonly membership: string;
  /** Addresses of the members that host the kind. Can be empty. */
  readonly members: readonly string[];
  /** Why the kind cannot be called now. Absent if the gateway sees no cause. */
  readonly outage?: string;
  /** Names of the memberships whose members can call the kind through this gateway (`federation`). */
  readonly offeredIn: readonly string[];
  /** The names that these members use for the kind, by membership. Absent if only members of its own cluster can call it. */
  readonly offeredAs?: Readonly<Record<string, string>>;
  /** Full name of the protobuf service, if the schemas contain it. */
  readonly service?: string;
  readonly methods: readonly KindMethod[];
}

/** A kind in one membership, and how to call it. */
export interface KindDescription extends KindInfo {
  /** Each method with a JSON body that it accepts. */
  readonly methods: readonly (KindMethod & { readonly example: unknown })[];
  /** Beginning of the NATS subjects of the kind, such as `grain.Order`. Absent without a NATS API. */
  readonly subject?: string;
}

export interface MemberInfo {
  readonly membership: string;
  readonly dialect: string;
  readonly cluster: string;
  readonly id: string;
  readonly address: string;
  /** Kinds that the member hosts. */
  readonly kinds: readonly string[];
  /** Kinds of other clusters that the member, a gateway, makes available here. */
  readonly offeredKinds: readonly string[];
  /** True for this gateway. */
  readonly self: boolean;
}

/** The location of an activation. */
export interface ActivationInfo {
  /** Null unless the status is OK. */
  readonly pid: { readonly address: string; readonly id: string } | null;
  /** `UNKNOWN`: the gateway has not called the actor, and nobody can be asked without activating it. */
  readonly status: 'OK' | 'NOT_ACTIVE' | 'UNKNOWN';
  readonly membership: string;
  /** The address of the member that is responsible for the identity. Null if the members do not compute this. */
  readonly owner: string | null;
}

export interface WhereOptions {
  /** Name of the membership. @default the only membership that hosts the kind */
  readonly membership?: string;
  /** Activates the actor if it is not active. @default false */
  readonly activate?: boolean;
  /** Asks the members whether the actor is active, without activating it. @default false: reads only the cache of the gateway */
  readonly peek?: boolean;
  readonly signal?: AbortSignal;
}

/**
 * Calls the virtual actors of all clusters that the gateway has joined. All methods reject with a ProtogateError whose code is one of API_ERRORS.
 */
export interface ClusterClient {
  call(call: AnyCall): Promise<GrainReply>;
  /** Like `call`, for callers that want no reply. A bare message does not fail if the actor does not reply. */
  tell(call: AnyCall): Promise<void>;
  /** Returns the location of a virtual actor. */
  where(kind: string, identity: string, options?: WhereOptions): Promise<ActivationInfo>;
  kinds(): readonly KindInfo[];
  members(): readonly MemberInfo[];
}
