import { BoundedMap } from '../../common/bounded-map.ts';
import { heldBytes } from '../../common/byte-budget.ts';
import { ProtogateError, toError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { makeRoom } from '../../common/make-room.ts';
import type { EncodedMessage } from '../actor/envelope.ts';
import type { PID } from '../actor/pid.ts';
import { type FrameLimits, MAX_REQUEST_ID, type OutgoingEnvelope } from '../wire/index.ts';
import { type ActivatorId, GO_ACTIVATOR } from './activators.ts';
import { ACTOR_TYPES } from './actor-messages.ts';
import { isFrameworkType } from './framework-types.ts';
import { readActorPidRequest, SPAWN_REQUEST } from './spawn-messages.ts';

/** Properties of the peers of one cluster. `WireGuard` uses them to refuse messages that would harm a peer. */
export interface PeerTraits {
  /** The wire form of all peers, if they cannot use the other forms (Kotlin). @default detected for each peer */
  readonly form?: 'L';
  /** The peer's process or stream ends when it receives an unknown message type (Go, Kotlin). */
  readonly failsOnUnknownTypes: boolean;
  /** The peer does not reply to a watch on a missing actor (Go since 2025-08). This node then sends a Touch after the Watch. */
  readonly ignoresWatchOfMissing: boolean;
  /** Actors receive a Touch like any other message (Go). In C#, only the library sees it. @default false */
  readonly passesTouchToActors?: boolean;
  /** Names of the message types that all these peers have. */
  readonly knownTypes: ReadonlySet<string>;
  /** Whether no peer can have this type (Kotlin: `google.protobuf.Empty` and others). @default there are no such types */
  isUnreadable?(typeName: string): boolean;
  /** Id of the system actor that spawns actors for peers. */
  readonly activator: ActivatorId;
  /**
   * The activator ignores a request for an unknown kind (Kotlin). Go's activator then stops all actors that it has spawned.
   * @default false
   */
  readonly toleratesUnknownKinds?: boolean;
  /**
   * The peer connects to an unreachable address again and again, without a pause, until its process ends (Kotlin). So only addresses of this
   * node are sent to it.
   * @default false
   */
  readonly dialsWithoutPause?: boolean;
  /**
   * An actor of the peer restarts if it responds to a message without a sender (Kotlin). So every message has a sender, which ignores replies.
   * @default false
   */
  readonly needsSender?: boolean;
  /** Whether the id belongs to a system actor of the peer. */
  isSystemId(id: string): boolean;
  /** Id of the event stream. It is the only system actor that accepts users' messages, and only messages without a sender. */
  readonly eventStream?: string;
  /** Id of an actor that every member has and that accepts a Touch without logging an error. Undefined if peers cannot read a Touch. */
  readonly touchable?: string;
  /**
   * Types of the messages that members exchange about members and hosted identities. Nodes outside the cluster can send them as requests only.
   */
  readonly memberTypes: ReadonlySet<string>;
  /** Types of requests to topics. Clients send them too. */
  readonly topicRequests: ReadonlySet<string>;
  /** Types of requests that only members send. Nodes outside the cluster can send requests of all other types. */
  readonly memberRequests: ReadonlySet<string>;
  /**
   * The type in `memberTypes` that a member sends only once, even if the receiver does not have the sender in its member list yet (Go's
   * gossip).
   */
  readonly sentOnce?: string;
  /**
   * The peer has this many slots for its pending requests. The request id of a slot grows by this number with each use (C#).
   * @default the peer does not number its requests in this way
   */
  readonly requestSlots?: number;
}

/** For unknown peers. The guard then refuses only messages that harm every peer. */
export const PLAIN_PEERS: PeerTraits = {
  failsOnUnknownTypes: false,
  ignoresWatchOfMissing: false,
  knownTypes: new Set(),
  activator: '$activator',
  // `$client/…` are users' actors on a C# client (remote.md §3.6).
  isSystemId: (id) => /^\$(?!client\/)[a-z]/.test(id),
  eventStream: '$eventstream',
  touchable: '$pubsub-delivery',
  memberTypes: new Set(),
  topicRequests: new Set(),
  memberRequests: new Set(),
};

const MAX_SET_ENTRIES = 16_384;
const MAX_SET_BYTES = 16 * 1024 * 1024;
const MAX_PUBLISHED_TYPES = 16_384;
const MAX_SENDABLE_TYPES = 256;
/**
 * Maximum characters of a published type name. If a C# process reads a .NET type name with too many nested generics, it crashes. 2,000
 * levels are safe.
 */
const MAX_PUBLISHED_NAME_LENGTH = 1024;
const NO_CONTENTS: readonly EncodedMessage[] = [];

/**
 * Refuses messages that would end or damage a peer (remote.md §12, rows 1–5, 20, 30–36). The codecs prevent the other dangers: they always
 * write valid indexes, `who` and `Watcher`, and an empty block list. This node calls no unary method except `Connect`.
 */
export class WireGuard {
  readonly #traits: PeerTraits;
  readonly #limits: FrameLimits;
  readonly #declared = new Set<string>();
  /** The arguments of `declareTypeAt`. */
  readonly #declaredAt = boundedSet();
  readonly #trustedActors = boundedSet();
  /** Declared kinds, as `address/kind`. */
  readonly #kinds = new Set<string>();
  /** Types that members have published, with their serializer: see `publishedKey`. */
  readonly #published = new Set<string>();
  /** Types that callers may send to all peers. A type in this set stays allowed, because declarations are never withdrawn. */
  readonly #sendable = new Set<string>();
  #checkBody: ((message: OutgoingEnvelope) => void) | undefined;

  constructor(traits: PeerTraits, limits: FrameLimits) {
    this.#traits = traits;
    this.#limits = limits;
  }

  /** Declares that the peers of this membership have these types. */
  declareTypes(typeNames: Iterable<string>): void {
    for (const name of typeNames) this.#declared.add(name);
  }

  /**
   * Declares that the node at an address has a type that other peers can lack, for example because it waits for a reply of this type.
   * Call it before each such message: the guard forgets old declarations.
   */
  declareTypeAt(address: string, typeName: string): void {
    if (this.canRead(typeName)) return;
    const key = `${address} ${typeName}`;
    if (!this.#declaredAt.has(key)) this.#declaredAt.set(key, true);
  }

  /**
   * Declares that the node at an address has registered these kinds for remote spawning. Required for Go nodes, because a request for an
   * unknown kind stops all actors that the Go node has spawned (remote.md §8).
   */
  declareKinds(address: string, kinds: Iterable<string>): void {
    for (const kind of kinds) this.#kinds.add(`${address}/${kind}`);
  }

  /**
   * Calls `check` for each message of a caller. If it throws, the message is refused. For Kotlin nodes, because they close the connection
   * after a body that they cannot decode.
   */
  checkBodies(check: (message: Pick<OutgoingEnvelope, 'typeName' | 'data'>) => void): void {
    this.#checkBody = check;
  }

  /** Whether all peers can read this type. */
  canRead(typeName: string): boolean {
    const { failsOnUnknownTypes, isUnreadable, knownTypes } = this.#traits;
    return !failsOnUnknownTypes || knownTypes.has(typeName) || (this.#declared.has(typeName) && !isUnreadable?.(typeName));
  }

  /** Declares that a PID belongs to an actor. It can then be stopped, even if its id begins with `$`. */
  trustAsActor(pid: PID): void {
    this.#trustedActors.set(pid.toString(), true);
  }

  /**
   * Declares the types of messages that a member has published. All members can read them, because any member may host the topic. Names
   * that are too long are ignored (remote.md §12 row 36).
   */
  declarePublished(messages: Iterable<EncodedMessage>): void {
    for (const message of messages) {
      const key = publishedKey(message);
      if (this.#published.has(key) || message.typeName.length > MAX_PUBLISHED_NAME_LENGTH) continue;
      makeRoom(this.#published, MAX_PUBLISHED_TYPES);
      this.#published.add(key);
    }
  }

  /** Returns the error if a user's message must not be sent inside a framework message, otherwise undefined. */
  contentRefusal(message: EncodedMessage): ProtogateError | undefined {
    const { typeName, serializerId } = message;
    if (this.#published.has(publishedKey(message))) return undefined;
    return untrustedRefusal(typeName, serializerId) ?? this.#unknownRefusal(typeName);
  }

  /**
   * Returns the error if a message must not be sent, otherwise undefined.
   * @param trusted true if a codec of this node encoded the message, false if the caller did
   * @param contents users' messages inside it
   */
  refusal(envelope: OutgoingEnvelope, trusted: boolean, contents = NO_CONTENTS): ProtogateError | undefined {
    const { typeName, target, sender } = envelope;
    const { id } = target;
    if (id === '' || target.address === '') return refused(`${typeName} has no target`);
    // C# replaces an empty sender address with the address of this node, but Go sends its reply to the address "" (remote.md §2.5).
    if (sender !== undefined && (sender.id === '' || sender.address === ''))
      return refused(`the sender of ${typeName} has no id or no address`);
    // C# cannot split a client id without a slash and ends the stream (remote.md §3.6).
    if (id.startsWith('$client') && !id.includes('/')) return refused(`the id ${excerpt(id)} ends a C# node's stream`);
    if (target.requestId > MAX_REQUEST_ID || (sender?.requestId ?? 0) > MAX_REQUEST_ID) {
      return refused(`the request id is above ${MAX_REQUEST_ID}, which ends a C# node's stream`);
    }
    if (id.startsWith('guardian$')) return refused(`${excerpt(id)} is a guardian, and every message to it ends a Go process`);
    // The envelope of a reply is a framework type. Grains send it to old Go clients, and as null to C#.
    const isGrainReply = typeName === 'cluster.GrainResponse' && sender === undefined && isPendingRequest(target);
    const isSendable = !trusted && envelope.serializerId === 0 && (isGrainReply ? this.canRead(typeName) : this.#isSendable(typeName));
    if (!trusted) {
      const refusal = isSendable ? undefined : untrustedRefusal(typeName, envelope.serializerId);
      if (refusal !== undefined) return refusal;
      // The event stream accepts any message but never replies.
      const isEvent = id === this.#traits.eventStream && sender === undefined;
      if (this.#traits.isSystemId(id) && !isEvent) return refused(`${excerpt(id)} is a system actor`);
      try {
        this.#checkBody?.(envelope);
      } catch (error) {
        return refused(`${typeName} cannot be decoded: ${toError(error).message}`);
      }
    }
    if ((typeName === ACTOR_TYPES.stop || typeName === ACTOR_TYPES.poisonPill) && !this.#isActor(target)) {
      // Stopping a shared future makes every later request of that C# node time out until it restarts (remote.md §12 row 30).
      return refused(`${typeName} to ${excerpt(id)}, which is not known to be an actor`);
    }
    if (typeName === SPAWN_REQUEST && id === GO_ACTIVATOR && !this.#traits.toleratesUnknownKinds) {
      const { kind } = readActorPidRequest(envelope.data);
      if (!this.#kinds.has(`${target.address}/${kind}`)) {
        return refused(
          `the kind ${excerpt(kind)} is not declared for the Go node ${target.address}: use remote.guard.declareKinds. A Go node that does not have the kind stops all actors it has spawned`,
        );
      }
    }
    const isKnown = isSendable || this.canRead(typeName) || this.#declaredAt.has(`${target.address} ${typeName}`);
    const unknown = isKnown ? undefined : this.#unknownRefusal(typeName);
    if (unknown !== undefined) return unknown;
    for (const message of contents) {
      const refusal = this.contentRefusal(message);
      if (refusal !== undefined) return refusal;
    }
    const { maxBytes } = this.#limits;
    if (envelope.fitsInto(maxBytes)) return undefined;
    return new ProtogateError('TOO_LARGE', `${typeName} needs ${envelope.maxEncodedSize} bytes, but peers accept at most ${maxBytes}`);
  }

  #isSendable(typeName: string): boolean {
    if (this.#sendable.has(typeName)) return true;
    if (isFrameworkType(typeName) || !this.canRead(typeName)) return false;
    makeRoom(this.#sendable, MAX_SENDABLE_TYPES);
    this.#sendable.add(typeName);
    return true;
  }

  #unknownRefusal(typeName: string): ProtogateError | undefined {
    if (this.canRead(typeName)) return undefined;
    return refused(
      `Go and Kotlin peers fail on unknown types, and ${typeName} is not declared: if their programs contain it, add \`wire: { types: [${typeName}] }\` to the membership (library: types of the Cluster)`,
    );
  }

  #isActor(target: { readonly address: string; readonly id: string }): boolean {
    if (this.#traits.isSystemId(target.id)) return false;
    return !/^(\$|future\$)/.test(target.id) || this.#trustedActors.has(`${target.address}/${target.id}`);
  }
}

/**
 * Whether a PID identifies a pending request, not an actor. C# and protogate number their requests. Go creates a process with the id
 * `future$n` for each request (remote.md §7.1).
 */
export function isPendingRequest({ id, requestId }: Pick<PID, 'id' | 'requestId'>): boolean {
  return requestId !== 0 || id.startsWith('future$');
}

/** For texts that peers choose. */
function boundedSet(): BoundedMap<string, true> {
  return new BoundedMap({ maxEntries: MAX_SET_ENTRIES, maxBytes: MAX_SET_BYTES, sizeOf: (text) => heldBytes(text) });
}

function untrustedRefusal(typeName: string, serializerId: number): ProtogateError | undefined {
  // With serializer 1, C# loads any .NET type by its name. Go crashes on a serializer that it does not have.
  if (serializerId !== 0) return refused(`serializer ${serializerId} is not allowed, only 0 (protobuf)`);
  return isFrameworkType(typeName) ? refused(`${typeName} is a framework type and not for callers`) : undefined;
}

function publishedKey({ serializerId, typeName }: EncodedMessage): string {
  return serializerId === 0 ? typeName : `${serializerId} ${typeName}`;
}

function refused(why: string): ProtogateError {
  return new ProtogateError('WIRE_REFUSED', `not sent: ${why}`);
}
