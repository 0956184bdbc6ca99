import { randomUUID } from 'node:crypto';
import { MESSAGE_BYTES } from '../../common/byte-budget.ts';
import type { Clock, Timer } from '../actor/clock.ts';
import { isClientAddress } from './clients.ts';
import { RequestOrigins } from './request-origins.ts';

/** Prefix of the secret ids. A member sends a message to such an id to prove that it opened the stream. */
const PROOF_PREFIX = 'proof$';
/** While messages wait, the member is asked for its proof again after this time, in ms. */
const REQUEST_INTERVAL_MS = 100;
/** After this number of requests without a reply, the requests are sent in another way. */
const MAX_REQUESTS = 10;
/**
 * Maximum bytes of waiting messages of all streams together. Above this limit, the messages of the stream that has waited longest are
 * dropped.
 */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
/** Maximum bytes of waiting messages of one stream. */
const MAX_WAITING_BYTES_PER_STREAM = 8 * 1024 * 1024;

/** The peer that opened a stream, with the id and address of its handshake. Any client can send the same handshake. */
export class Caller {
  readonly memberId: string;
  /** The address that the peer listens on, or `$client/…` if it does not listen. */
  readonly address: string;
  /** True if the caller has proved that it is the member it claims to be. Without a cluster, always true. */
  isKnown: boolean;
  /** True if the caller has proved that it is a member. Without a cluster, always false. */
  isMember = false;
  /** False after the stream has closed. The rest of a long frame may still be delivered then. */
  isConnected = true;
  /** See `IncomingStream`. Empty if it is unknown. */
  userAgent = '';

  /** For logs. */
  readonly name: string;
  readonly origins: RequestOrigins;

  constructor(memberId: string, address: string, isKnown: boolean, name = address) {
    this.memberId = memberId;
    this.address = address;
    this.isKnown = isKnown;
    this.name = name;
    this.origins = new RequestOrigins(memberId, address);
  }
}

/** A peer without a handshake: the stream does not show its address (Kotlin). */
export class AnonymousCaller extends Caller {
  constructor(host: string, isKnown: boolean) {
    super('', '', isKnown, host);
  }
}

interface Proof {
  /** The secret id. It is sent to the member only. */
  readonly id: string;
  /** Pause before the member is asked again. */
  timer: Timer | undefined;
  /** How often the member was asked while messages waited. */
  requests: number;
}

interface Waiting {
  readonly messages: (() => void)[];
  bytes: number;
}

export interface KnownPeersDeps {
  readonly clock: Clock;
  /**
   * Asks the node that listens at the address to send a message to the process `id` here.
   * @param isRepeated true if the node has not replied for a while
   */
  requestProof(address: string, id: string, isRepeated: boolean): void;
}

/**
 * Decides which callers are members of the cluster. The id and address of a caller must be in the member list. That is not enough, because
 * any client can find out both. So this node also sends a secret id to the address in the member list. Only the real member receives it.
 * The caller proves that it is the member by sending a message to this id. Until then, its messages about the membership wait, and so do the
 * replies to its requests.
 *
 * Without a cluster, every caller is known.
 */
export class KnownPeers {
  readonly #deps: KnownPeersDeps;
  /** Member ids by address; undefined without a cluster. After a restart, a member can be listed twice with the same address. */
  #members: ReadonlyMap<string, ReadonlySet<string>> | undefined;
  /** Proofs by the address of the member. */
  readonly #proofs = new Map<string, Proof>();
  /** Messages that wait for a proof, in the order in which the callers began to wait. */
  readonly #waiting = new Map<Caller, Waiting>();
  #waitingBytes = 0;
  /** Number of open streams, by address and member id. Any client can open a stream with the address of another node. */
  readonly #streams = new Map<string, Map<string, number>>();

  constructor(deps: KnownPeersDeps) {
    this.#deps = deps;
  }

  /** Sets the member list: the address and the id of each member. */
  setMembers(list: Iterable<readonly [address: string, memberId: string]>): void {
    const members = new Map<string, Set<string>>();
    for (const [address, memberId] of list) members.set(address, (members.get(address) ?? new Set()).add(memberId));
    const before = this.#members;
    this.#members = members;
    // A member can connect before it is listed.
    for (const [address, ids] of members)
      for (const id of ids) if (this.#streams.get(address)?.has(id) && !before?.get(address)?.has(id)) this.#requestProof(address);
    for (const caller of this.#waiting.keys()) if (this.claimsMembership(caller)) this.#requestProof(caller.address);
    for (const [address, { timer }] of this.#proofs) {
      if (members.has(address)) continue;
      timer?.cancel();
      this.#proofs.delete(address);
    }
  }

  /** Whether a member listens at the address. */
  isMember(address: string): boolean {
    return this.#members === undefined || this.#members.has(address);
  }

  /**
   * Whether this node may send an unrequested notice to the address. Allowed for members, and for clients, because they opened the stream.
   */
  mayNotify(address: string): boolean {
    return this.isMember(address) || isClientAddress(address);
  }

  /** Creates the caller of a new stream. If the caller claims to be a member, that member is asked for its proof immediately. */
  createCaller(memberId: string, address: string): Caller {
    const caller = new Caller(memberId, address, this.#members === undefined);
    this.#countStream(caller, 1);
    if (this.claimsMembership(caller)) this.#requestProof(address);
    return caller;
  }

  createAnonymousCaller(host: string): AnonymousCaller {
    return new AnonymousCaller(host, this.#members === undefined);
  }

  /** Whether the caller has the id and the address of a member. */
  claimsMembership({ memberId, address }: Caller): boolean {
    return this.#members?.get(address)?.has(memberId) === true;
  }

  /** Whether a member listens at an address that is not in the member list, for example because its host has another name. */
  isOtherName(address: string, memberId: string): boolean {
    if (this.#members === undefined || this.#members.has(address)) return false;
    for (const ids of this.#members.values()) if (ids.has(memberId)) return true;
    return false;
  }

  /** Whether a node with this address has an open stream to this node. */
  hasStreamFrom(address: string): boolean {
    return this.#streams.has(address);
  }

  /**
   * Whether the node that opened a stream is still there, perhaps with another stream. A member is there until it leaves, but this does not
   * apply to a caller that has only claimed to be this member.
   */
  isPresent(caller: Caller): boolean {
    if (caller.isConnected) return true;
    if (this.claimsMembership(caller)) return caller.isKnown;
    return this.#streams.get(caller.address)?.has(caller.memberId) === true;
  }

  /**
   * Calls `deliver` immediately if the caller is known, otherwise after its proof. Without a proof, `deliver` is never called. Returns false if
   * the message is dropped: the stream of the caller has closed, or 8 MiB of its messages already wait.
   * @param bytes the memory that `deliver` holds
   */
  whenKnown(caller: Caller, bytes: number, deliver: () => void): boolean {
    if (caller.isKnown) {
      deliver();
      return true;
    }
    if (!caller.isConnected) return false;
    const waiting = this.#waiting.get(caller) ?? { messages: [], bytes: 0 };
    const needed = bytes + MESSAGE_BYTES;
    if (waiting.bytes + needed > MAX_WAITING_BYTES_PER_STREAM) return false;
    this.#waiting.set(caller, waiting);
    waiting.messages.push(deliver);
    waiting.bytes += needed;
    this.#waitingBytes += needed;
    if (this.claimsMembership(caller)) this.#requestProof(caller.address);
    for (const oldest of this.#waiting.keys()) {
      if (this.#waitingBytes <= MAX_WAITING_BYTES) break;
      this.#dropWaiting(oldest);
    }
    return true;
  }

  /** Handles a message to the id `target` from a caller that is not known yet. Returns true if the message is a proof, valid or not. */
  acceptProof(caller: Caller, target: string): boolean {
    if (!isProofId(target)) return false;
    if (this.#proofs.get(caller.address)?.id !== target || !this.claimsMembership(caller)) return true;
    caller.isKnown = true;
    caller.isMember = true;
    const messages = this.#waiting.get(caller)?.messages ?? [];
    this.#dropWaiting(caller);
    for (const deliver of messages) deliver();
    return true;
  }

  /** Call it when the stream of the caller has closed. Drops the waiting messages of the caller. */
  disconnected(caller: Caller): void {
    if (caller.isConnected && !(caller instanceof AnonymousCaller)) this.#countStream(caller, -1);
    caller.isConnected = false;
    this.#dropWaiting(caller);
  }

  /** Stops requesting proofs. */
  close(): void {
    for (const { timer } of this.#proofs.values()) timer?.cancel();
  }

  #countStream({ address, memberId }: Caller, change: 1 | -1): void {
    const streams = this.#streams.get(address) ?? new Map<string, number>();
    const count = (streams.get(memberId) ?? 0) + change;
    if (count > 0) streams.set(memberId, count);
    else streams.delete(memberId);
    if (streams.size > 0) this.#streams.set(address, streams);
    else this.#streams.delete(address);
  }

  #dropWaiting(caller: Caller): void {
    this.#waitingBytes -= this.#waiting.get(caller)?.bytes ?? 0;
    this.#waiting.delete(caller);
  }

  #requestProof(address: string): void {
    const proof: Proof = this.#proofs.get(address) ?? { id: PROOF_PREFIX + randomUUID(), timer: undefined, requests: 0 };
    this.#proofs.set(address, proof);
    // The running timer requests the proof again if necessary.
    if (proof.timer !== undefined) return;
    this.#deps.requestProof(address, proof.id, ++proof.requests > MAX_REQUESTS);
    proof.timer = this.#deps.clock.setTimer(() => {
      proof.timer = undefined;
      if (this.#hasWaitingMessages(address)) this.#requestProof(address);
      else proof.requests = 0;
    }, REQUEST_INTERVAL_MS);
    proof.timer.unref();
  }

  #hasWaitingMessages(address: string): boolean {
    for (const caller of this.#waiting.keys()) if (caller.address === address && this.claimsMembership(caller)) return true;
    return false;
  }
}

export function isProofId(id: string): boolean {
  return id.startsWith(PROOF_PREFIX);
}
