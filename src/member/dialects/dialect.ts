import type { DescMessage, Message } from '@bufbuild/protobuf';
import type { ProtogateError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { EncodedMessage } from '../actor/envelope.ts';
import type { PID } from '../actor/pid.ts';
import type { ActivatorId } from '../remote/activators.ts';
import type { PeerTraits } from '../remote/guard.ts';
import type { ReplyAdapter } from '../remote/reply-adapter.ts';
import type { MessageClass, MessageCodec } from '../remote/serialization.ts';
import type { IdentityLookupFactory, LookupName } from './identity-lookup.ts';

/** The part of a member that hashes and codecs use. */
export interface DialectMember {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly kinds: readonly string[];
}

/** Ids of the system actors that every node of a dialect has (cluster.md §0.2). */
export interface WellKnownNames {
  readonly gossip: string;
  readonly placement: string;
  readonly eventStream: string;
  readonly activator: ActivatorId;
  readonly pubSubDelivery: string;
}

/** `GossipState` and its parts, as plain objects: the generated types of C# and Go have different package names. */
export interface GossipKeyValue {
  sequenceNumber: bigint;
  value?: { typeUrl: string; value: Uint8Array } | undefined;
  localTimestampUnixMilliseconds: bigint;
}
export interface GossipMemberState {
  values: { [key: string]: GossipKeyValue };
}
export interface GossipState {
  members: { [memberId: string]: GossipMemberState };
}

export interface GossipDialect {
  readonly requestTypeName: string;
  readonly keys: {
    readonly topology: string;
    /** All spellings of the key. Some builds read only one of them. */
    readonly heartbeats: readonly string[];
    readonly left: string;
  };
  /** Whether `member_id` of a request contains the id of the sender or of the target. */
  readonly memberIdIs: 'sender' | 'target';
  /** Whether requests from nodes that are blocked or not in the member list get the reply `rejected`. */
  readonly rejectsStrangers: boolean;
  /** @param memberId the id of the sender or of the target, see `memberIdIs` */
  request(state: GossipState, memberId: string): Message;
  readRequest(message: Message): { state: GossipState | undefined; memberId: string };
  response(rejected: boolean): Message;
  readResponse(message: unknown): { rejected: boolean } | undefined;
}

export interface TopologyDialect {
  /** Hash of the member ids. Their order does not matter (cluster.md §2.2). */
  hash(memberIds: readonly string[]): bigint;
  /** Sorts member ids in the order that gossip uses. */
  compareIds(a: string, b: string): number;
}

/** Selects the member that owns an identity, from one version of the member list. */
export interface OwnerSelector {
  /** The address of the owner, or undefined if no member hosts the kind. */
  ownerOf(identity: string, kind: string): string | undefined;
}

/** The identity lookup in which the owner of an identity also hosts the activation. */
export interface OwnershipDialect {
  readonly lookup: LookupName;
  selector(members: readonly DialectMember[]): OwnerSelector;
}

export type PlacementReply =
  | { readonly pid: PID }
  | { readonly failed: true }
  /** The member has reached its limit of activations. Only protogate members send this. C# and Go read it as `failed`. */
  | { readonly full: true }
  /** The member rejects this identity. Do not retry. */
  | { readonly invalidIdentity: true };

export interface PlacementDialect {
  /** Time limit of an activation request, in ms. */
  readonly timeoutMs: number;
  /** How long a request may wait for an activation that is stopping, in ms. */
  readonly stopMs: number;
  /** After a dead letter, the dead PID must be announced to the event stream of every member. Otherwise C# directories keep it. */
  readonly announcesDeadActivations: boolean;
  /** Whether a member forwards requests to the owner of the identity (C#). A Go member activates every identity that is requested from it. */
  readonly forwardsToOwner: boolean;
  /** @param passedOnBy addresses of the protogate members that have forwarded the request */
  request(identity: string, kind: string, passedOnBy?: readonly string[]): Message;
  readRequest(message: Message): { identity: string; kind: string; passedOnBy: readonly string[] } | undefined;
  reply(reply: PlacementReply): Message;
  readReply(message: unknown): PlacementReply | undefined;
  terminated(pid: PID, identity: string, kind: string): Message;
  readTerminated(message: unknown): { pid: PID; identity: string; kind: string } | undefined;
}

/** The error reply of a grain, independent of its layout (cluster.md §10). */
export interface GrainErrorInfo {
  /** For humans. */
  readonly message: string;
  /** Go: `reason`. C# since 1.8: `code`. Otherwise empty. */
  readonly reason: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** A method call, as read from its envelope. */
export interface GrainRequestInfo {
  readonly methodIndex: number;
  /** Empty if the caller is a Go client. */
  readonly typeName: string;
  /** A view into the envelope. */
  readonly data: Uint8Array;
}

export type GrainReplyInfo =
  | { readonly typeName: string; readonly data: Uint8Array }
  /** The call succeeded without a result: a C# method has returned null, or the envelope is empty and the method is unknown. */
  | { readonly empty: true }
  | { readonly error: GrainErrorInfo };

export interface GrainDialect {
  /** The kind name that the code generator of this language gives a service (cluster.md §10.1). @param service full name */
  kindNameOf(service: string): string;
  /** Whether a call must contain the type of its argument. */
  readonly needsTypeName: boolean;
  /** Type of the messages that contain calls. Undefined if a call is only its argument, whose type selects the method. */
  readonly callTypeName: string | undefined;
  /** Encodes a method call. Does not use generated code, because it is on the hot path. */
  encodeCall(methodIndex: number, typeName: string, data: Uint8Array): EncodedMessage;
  /**
   * Reads a method call. Returns undefined for any other message.
   * @param methods in the order of the service; undefined if no schema describes them. `input` is the type of the argument
   * @throws ProtogateError WIRE_MALFORMED
   */
  readCall(message: EncodedMessage, methods: readonly { readonly input: string }[] | undefined): GrainRequestInfo | undefined;
  readonly errorTypeName: string;
  /**
   * The reply for an error. An error with a reason (`GrainError`) is sent unchanged. For any other error, see `codedErrorInfo`. Omits values
   * for which this dialect has no field.
   */
  errorReply(error: GrainErrorInfo | ProtogateError): EncodedMessage;
  /**
   * @param typeName type of the reply message
   * @param output type of the output of the called method, if it is known. Some replies do not name their type
   */
  readReply(typeName: string, data: Uint8Array, output?: string): GrainReplyInfo;
  /** The reply for a method that has no output of this type. Only C# has null. The others get an output with default values. */
  nullReply(output: string): EncodedMessage;
  /** Only if some callers need another form of replies. */
  adaptReplies?(deps: ReplyAdapterDeps): ReplyAdapter;
}

/**
 * How hosted kinds reply to Go callers. `envelope`: for clients that were generated before 2023-12-20. `plain`: for later clients. `auto`: an
 * envelope only if the process of the caller proves the old generator (docs/COMPATIBILITY.md).
 */
export type ReplyForm = 'auto' | 'envelope' | 'plain';

export interface ReplyAdapterDeps {
  readonly logger: Logger;
  formOf(kind: string): ReplyForm;
  /** Whether the gossip of a member has this key. */
  hasGossiped(memberId: string, key: string): boolean;
}

/** Cluster pub-sub. Its messages are in `pubsub-messages.ts`. */
export interface PubSubDialect {
  readonly codecs: ReadonlyMap<MessageClass, MessageCodec>;
  /** True if one missing virtual actor makes the whole batch fail before any delivery. False if only this subscriber misses the batch. */
  readonly failsWithoutEverySubscriber: boolean;
  /** Whether topics of all builds can handle reports about failed subscribers. If not, missing subscribers are unsubscribed instead. */
  readonly takesReports: boolean;
}

/** How the Consul provider of this dialect registers a member (cluster.md §1.1). */
export interface ConsulDialect {
  serviceId(cluster: string, memberId: string, address: string): string;
  /** TTL of the health check, in ms. One missed TTL evicts the member permanently. */
  readonly ttlMs: number;
  /** Consul removes a member whose health check is critical for this time, in ms. Consul raises lower values to one minute. */
  readonly deregisterCriticalAfterMs: number;
  /** `pass`: PUT check/pass. `update`: PUT check/update with a body. */
  readonly heartbeat: 'pass' | 'update';
}

/** How the Kubernetes provider of this dialect writes and reads pods (kubernetes.md §1). */
export interface KubernetesDialect {
  /** Members read the kinds from one label per kind, not from the annotation. */
  readonly hasKindLabels: boolean;
  /** Members prefer the labels `host` and `host-prefix` to the IP address of the pod. */
  readonly hasHostLabels: boolean;
  /** The id in the label is not the id in handshakes and gossip (kubernetes.md §5). */
  readonly hasSecondId: boolean;
  /** Members see no changes while one pod of the cluster has incomplete labels (kubernetes.md §3). */
  readonly stopsAtIncompletePod: boolean;
}

/** The constants, codecs and hashes of one generation of Proto.Actor nodes. The behavior is in `src/member/cluster`. */
export interface Dialect {
  readonly name: 'csharp' | 'go' | 'classic';
  /** The properties of the nodes that the remote layer needs. */
  readonly envelope: PeerTraits;
  readonly grain: GrainDialect;
  readonly topology: TopologyDialect;
  readonly ownership: OwnershipDialect;
  /** The identity lookups besides that of `ownership`. */
  readonly lookups: { readonly [name in LookupName]?: IdentityLookupFactory };
  /** The default lookup of this dialect. */
  readonly defaultLookup: LookupName;
  /** Whether a member id cannot be one of this library. @default the ids look the same */
  readonly isApplicationId?: (memberId: string) => boolean;
  /**
   * How long a member that left may still reply, in ms. Peers remove a leaving member from their lists during this time (cluster.md §7.2).
   */
  readonly lingerMs: number;
  /** Why a node may not reply to a request, for the text of a TIMEOUT. Undefined if nodes always reply. */
  readonly timeoutHint?: string;
  /** The dialect whose kind names apply to kinds without a name for this dialect. @default none */
  readonly usesKindNamesOf?: 'go';
  /** Whether the wire form depends on the build of a node (Go: S or P), and can therefore be configured. @default false */
  readonly hasSeveralWireForms?: boolean;
  /** Whether a member can evict itself if another member does not reply in time (Go since 2025-08, go-s.md §4.2). @default false */
  readonly canEvictItself?: boolean;
  /** Whether the nodes can only use plain text. @default false */
  readonly lacksTls?: boolean;
  /** Returns why the nodes cannot connect to a host, or undefined. @default they can connect to every host */
  readonly hostProblem?: (host: string) => string | undefined;
  /** Types of gossip and placement messages. They are sent before user messages. */
  readonly urgentTypes: readonly string[];
  /** All messages of the cluster layer, to be registered with the serialization. */
  readonly messages: readonly DescMessage[];
}

/** A dialect whose nodes form clusters: C# and Go. Kotlin nodes have no gossip, no broadcasts and no pub-sub. */
export interface ClusterDialect extends Dialect {
  readonly name: 'csharp' | 'go';
  readonly names: WellKnownNames;
  readonly gossip: GossipDialect;
  readonly placement: PlacementDialect;
  readonly pubSub: PubSubDialect;
  readonly consul: ConsulDialect;
  readonly kubernetes: KubernetesDialect;
}

/** The identity lookups that members of this dialect can use. */
export function lookupsOf({ ownership, lookups }: Dialect): readonly string[] {
  return [...new Set([ownership.lookup, ...Object.keys(lookups)])];
}

export function isClusterDialect(dialect: Dialect): dialect is ClusterDialect {
  return 'gossip' in dialect;
}
