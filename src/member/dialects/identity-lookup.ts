import type { DescMessage, Message } from '@bufbuild/protobuf';
import type { Logger } from '../../common/logger.ts';
import type { ActorSystem, PID, Process } from '../actor/index.ts';
import type { DialectMember } from './dialect.ts';

/** Names of identity lookups in the options and in the configuration. */
export type LookupName = 'partition-identity' | 'partition-activator' | 'storage' | 'disthash' | 'partition' | 'spawn';

export type LookupResult =
  | { readonly status: 'OK'; readonly pid: PID }
  /**
   * - NO_SUCH_KIND: no member hosts the kind.
   * - UNAVAILABLE: the member refused, or it has left.
   * - TIMEOUT: the member did not reply in time.
   * - FULL: the member has reached its limit of activations.
   * - INVALID_IDENTITY: the member rejects the identity.
   */
  | {
      readonly status: 'NO_SUCH_KIND' | 'UNAVAILABLE' | 'TIMEOUT' | 'FULL' | 'INVALID_IDENTITY';
      /** Names the member that did not activate the actor, and the problem. */
      readonly why?: string;
    };

/** `UNKNOWN`: nobody can be asked without activating the actor, or a member did not reply. */
export type PeekResult = { readonly status: 'OK'; readonly pid: PID } | { readonly status: 'NOT_ACTIVE' | 'UNKNOWN' };

/** A running virtual actor. */
export interface Activation {
  readonly identity: string;
  readonly kind: string;
  readonly pid: PID;
}

/** Asks the members of a cluster for the location of virtual actors. */
export interface ActivationFinder {
  /**
   * Returns the activation. The members create it if necessary. Never rejects. Takes at most the time limit of the lookup.
   * @param lost an activation of the same identity that does not reply any more. Lookups that learn this from the members ignore it
   */
  find(identity: string, kind: string, lost?: PID): Promise<LookupResult>;
  /** Asks whether an actor is active, without activating it. Never rejects. */
  peek(identity: string, kind: string): Promise<PeekResult>;
  /** The address of the member that is responsible for the identity. Undefined if the members do not compute this, or no member hosts the kind. */
  ownerOf(identity: string, kind: string): string | undefined;
  /** Whether an activation at this address may continue. False if its member has left or is not the right member for the identity any more. */
  staysAt(address: string, identity: string, kind: string): boolean;
  /** The member has left or the connection to it was lost. It will not reply to pending requests. */
  addressLost(address: string): void;
}

/**
 * Locates virtual actors: sends the requests of this member, and handles the requests of other members. All members of a cluster must use
 * the same lookup (cluster.md §4.1).
 */
export interface IdentityLookup extends ActivationFinder {
  /** The system actors that the other members send requests to, by id. */
  readonly processes: ReadonlyMap<string, Process>;
  /**
   * Returns the process for a PID of this node that no registered process has. Undefined if there is none.
   * @default there are no such processes
   */
  resolve?(pid: PID): Process | undefined;
  /**
   * Returns the activation, and creates it if necessary, without messages. Returns undefined if this member cannot decide this alone: use
   * `find`.
   * @default this member always asks
   */
  findHere?(identity: string, kind: string): PID | undefined;
  /** The member list has changed. The new topology is already in the gossip state. */
  topologyChanged(topology: Topology): void;
  /** An activation on any member has ended. */
  ended(activation: Activation): void;
  /** This member will leave soon: refuse to host new activations. Still find the activations of other members. Idempotent. */
  refuseActivations(): void;
  /** This member is leaving: activate nothing any more and stop all timers. Idempotent. */
  close(): void;
}

/** Creates the parts of an identity lookup. */
export interface IdentityLookupFactory {
  /** The messages of this lookup that are not in `Dialect.messages`. */
  readonly messages: readonly DescMessage[];
  /** Types of messages that all new activations wait for. They are sent before user messages. */
  readonly urgentTypes: readonly string[];
  /** The id of a system actor that exists only on members with this lookup. */
  readonly markerActorId?: string;
  /** Members keep that actor while they leave, so a member without it certainly uses another lookup. @default false */
  readonly keepsMarker?: boolean;
  /** Makes this lookup a variant of `Dialect.ownership`. It then needs neither `create` nor `createFinder`. */
  readonly directory?: DirectoryDialect;
  /**
   * Every member must reply when the member list changes, so an unreachable member blocks new activations.
   * @default false
   */
  readonly needsAll?: boolean;
  /** Creates the lookup of a cluster member. @default this process can only be a client of such a cluster */
  create?(context: IdentityLookupContext): IdentityLookup;
  /** Creates the lookup of a client. @default the lookup has no clients */
  createFinder?(context: FinderContext): ActivationFinder;
}

/** The owner of an identity knows the activation, but another member can host it. */
export interface DirectoryDialect {
  /** The id of the actor that receives the requests for the identities of an owner. */
  readonly actorId: string;
  /** When the members change, each owner sends this type to all placement actors, and handles no requests until they have replied. */
  readonly handoverRequestType: string;
  /** The reply of a member that hosts no activations for other owners. */
  readonly emptyHandover: Message;
}

/** Selects the member for a new activation, if the lookup allows a choice. */
export type MemberStrategy = 'round-robin' | 'local-affinity';

export interface FinderContext {
  readonly system: ActorSystem;
  readonly members: MembersView;
  /** Declares that a PID belongs to an actor, so that this process may stop it. Call this for PIDs that a peer returned as activations. */
  trustAsActor(pid: PID): void;
}

export interface IdentityLookupContext extends FinderContext {
  readonly logger: Logger;
  readonly strategyOf: (kind: string) => MemberStrategy;
  readonly activations: HostedActivations;
  /** Maximum number of virtual actors that this process is responsible for. */
  readonly maxActivations: number;
  /** How long such an actor may be idle before it is stopped, in ms. 0 = never stop. */
  readonly idleTimeoutMs: number;
  readonly gossip: GossipBoard;
  /** Whether a message that is handled now may be so old that its sender has given up, because this process did not run for a while. */
  hasOutdatedMessages(): boolean;
  /** Whether there is an open stream to the address. */
  linked(address: string): boolean;
  /** Rejects if no node replies to a handshake at the address, or with the signal's reason. */
  identify(address: string, signal: AbortSignal): Promise<unknown>;
  /** Removes an activation from the cache of locations. Call this when it has ended, and no member announces it. */
  forget(pid: PID): void;
  /** Whether all peers can read a message type. */
  canRead(typeName: string): boolean;
  /** Counts and logs an invalid message. @param what a constant text that completes "ignored …" */
  reportMalformed(peer: string, what: string): void;
}

export interface Topology {
  readonly hash: bigint;
  /** Ascending by id. */
  readonly members: readonly DialectMember[];
}

/** The current members. */
export interface MembersView {
  readonly topology: Topology;
  byAddress(address: string): DialectMember | undefined;
  /** Whether any member hosts the kind. */
  hosts(kind: string): boolean;
}

/** The activations of this process. */
export interface HostedActivations {
  hosts(kind: string): boolean;
  find(identity: string, kind: string): PID | undefined;
  /** @throws ProtogateError NO_SUCH_KIND, SHED (limit of activations reached) */
  activate(identity: string, kind: string): PID;
  /** Like `activate`, but returns undefined instead of an error. */
  tryActivate(identity: string, kind: string): PID | undefined;
  isStopping(pid: PID): boolean;
  /** If the activation is stopping, returns true and calls `then` when it has stopped. Otherwise returns false. */
  afterStop(identity: string, kind: string, then: () => void): boolean;
  all(): Iterable<Activation>;
}

/** The gossip state of the cluster. */
export interface GossipBoard {
  /** Sets a value of this member. */
  set(key: string, message: Message): void;
  /** Returns the value of any member: the bytes inside its `Any`. */
  read(memberId: string, key: string): Uint8Array | undefined;
  /** Calls `listener` when a value of another member has changed. Returns a function that removes the listener. */
  onNews(listener: () => void): () => void;
}
