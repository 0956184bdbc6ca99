import type { ActorSystem } from '../actor/actor-system.ts';
import type { WireForm } from '../wire/index.ts';
import { ClassicHandshake } from './classic-handshake.ts';
import type { ClientEndpoint } from './client-endpoint.ts';
import { type Clients, isClientAddress } from './clients.ts';
import { DialTurns } from './dial-turns.ts';
import { Endpoint, type EndpointDeps, type EndpointOptions } from './endpoint.ts';
import { BlockedByPeer, EndpointConnected, EndpointTerminated } from './events.ts';
import type { Handshake } from './handshake.ts';
import type { KnownPeers } from './known-peers.ts';
import { LocalAddresses } from './local-addresses.ts';
import { MemberHandshake } from './member-handshake.ts';
import type { NonMembers } from './non-members.ts';
import { PeerForms } from './peer-form.ts';

/** A host name has 253 characters at most. */
const MAX_ADDRESS_LENGTH = 300;
/** `host:port`, IPv6 with or without brackets. Peers choose the address of a reply, and must not make this node open a socket file. */
export const ADDRESS = /^[^\s/]+:\d{1,5}$/;

export interface EndpointsOptions extends EndpointOptions {
  readonly maxEndpoints: number;
  /** Pause before an unreachable address is dialled again, in ms. */
  readonly holdMs: number;
  /** The wire form of all peers, or undefined to detect the form of each peer. */
  readonly form: WireForm | undefined;
}

export interface EndpointsDeps extends Pick<EndpointDeps, 'transport' | 'stats' | 'random' | 'onPeerGone' | 'onUndeliverable'> {
  readonly system: ActorSystem;
  readonly peers: KnownPeers;
  readonly clients: Clients;
  readonly nonMembers: NonMembers;
}

/** All endpoints by address. They are created on demand. */
export class Endpoints {
  readonly #options: EndpointsOptions;
  readonly #deps: EndpointsDeps;
  readonly #byAddress = new Map<string, Endpoint>();
  readonly #forms: PeerForms;
  /** Undefined if all peers use the same address for this node. */
  readonly #localAddresses: LocalAddresses | undefined;
  readonly #dialTurns = new DialTurns();
  /** Unreachable addresses, and when they may be dialled again: monotonic time in ms, earliest first. */
  readonly #unreachable = new Map<string, number>();
  #closing = false;

  constructor(options: EndpointsOptions, deps: EndpointsDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#forms = new PeerForms(options.form);
    this.#localAddresses = options.form === 'L' ? new LocalAddresses() : undefined;
  }

  get all(): readonly (Endpoint | ClientEndpoint)[] {
    return [...this.#byAddress.values(), ...this.#deps.clients.all];
  }

  get(address: string): Endpoint | ClientEndpoint | undefined {
    return this.#byAddress.get(address) ?? this.#deps.clients.get(address);
  }

  /**
   * Returns the endpoint of an address and creates it if necessary. Undefined when the address is unreachable or invalid, or a limit is
   * reached.
   */
  getOrCreate(address: string): Endpoint | ClientEndpoint | undefined {
    const existing = this.get(address);
    if (existing !== undefined) return existing;
    // Clients cannot be dialled.
    if (isClientAddress(address) || this.#closing || this.#isUnreachable(address)) return undefined;
    if (address.length > MAX_ADDRESS_LENGTH || !ADDRESS.test(address)) return undefined;
    const { peers, nonMembers } = this.#deps;
    const isMember = peers.isMember(address);
    if (!isMember && !nonMembers.hasRoom()) return undefined;
    if (this.#byAddress.size >= this.#options.maxEndpoints && !nonMembers.evictUnanswered(this.#byAddress.values())) return undefined;
    const endpoint = new Endpoint(address, this.#options, this.#newEndpointDeps());
    if (!isMember) nonMembers.add(endpoint);
    this.#byAddress.set(address, endpoint);
    return endpoint;
  }

  /** The address of this node in messages to a peer. */
  localAddressFor(peer: string): string {
    const { address } = this.#deps.system;
    if (this.#localAddresses === undefined) return address;
    const endpoint = this.getOrCreate(peer);
    return endpoint instanceof Endpoint ? endpoint.localAddress : address;
  }

  /** Call it when a Kotlin node has lost its connection to an address of this node. Its later replies to this address would be lost. */
  localAddressLost(address: string): void {
    for (const endpoint of this.#byAddress.values())
      if (endpoint.localAddress === address) endpoint.terminate('it has lost its connection to this node', false);
  }

  isConnected(address: string): boolean {
    return this.#byAddress.get(address)?.state === 'ready';
  }

  disconnect(address: string, reason: string): void {
    this.#byAddress.get(address)?.terminate(reason, false);
  }

  /** Call it when a peer has connected to this node. Replies to its address must not fail because the address was unreachable before. */
  markReachable(address: string): void {
    this.#unreachable.delete(address);
  }

  /**
   * Stores the wire form of a peer. If the endpoint of this peer writes the other form, ends the endpoint, because Go silently drops
   * messages in the wrong form.
   */
  setForm(memberId: string, address: string, form: WireForm): void {
    if (!this.#forms.learn(memberId, form)) return;
    const endpoint = this.#byAddress.get(address);
    if (endpoint?.state === 'ready' && endpoint.memberId === memberId && endpoint.form !== form)
      endpoint.terminate(`it reads form ${form}`, false);
  }

  /** See `PeerForms.doubted`. */
  get doubtedIds(): Set<string> {
    return this.#forms.doubted;
  }

  /** Stops creating endpoints. */
  close(): void {
    this.#closing = true;
  }

  clear(): void {
    this.#byAddress.clear();
  }

  #newEndpointDeps(): EndpointDeps {
    const { system, nonMembers, peers, transport, stats, random, onPeerGone, onUndeliverable } = this.#deps;
    const { logger, eventStream } = system;
    return {
      transport,
      handshake: this.#handshake,
      localAddress: this.#localAddresses?.next(system.address) ?? system.address,
      stats,
      logger,
      random,
      dialTurns: this.#dialTurns,
      isOtherName: (address, memberId) => peers.isOtherName(address, memberId),
      onConnected: ({ address, memberId, form }) => {
        logger.debug({ peer: address, memberId, form }, 'connected to peer');
        eventStream.publish(new EndpointConnected(address, memberId, form));
      },
      onBlocked: ({ address, memberId }) => eventStream.publish(new BlockedByPeer(memberId, address)),
      onReplaced: ({ address, memberId }, formerId) =>
        eventStream.publish(new EndpointTerminated(address, formerId, `${memberId} now listens at its address`, false)),
      onTerminated: (endpoint, reason, unreachable) => {
        const { address, memberId } = endpoint;
        if (this.#byAddress.get(address) === endpoint) this.#byAddress.delete(address);
        nonMembers.delete(endpoint);
        if (unreachable) this.#markUnreachable(address);
        logger.debug({ peer: address, memberId, reason }, 'disconnected from peer');
        eventStream.publish(new EndpointTerminated(address, memberId, reason, unreachable));
      },
      onPeerGone,
      onUndeliverable,
    };
  }

  get #handshake(): Handshake {
    const { system, stats } = this.#deps;
    if (this.#options.form === 'L') return new ClassicHandshake();
    return new MemberHandshake({ memberId: system.id, address: system.address }, this.#forms, stats);
  }

  #isUnreachable(address: string): boolean {
    const until = this.#unreachable.get(address);
    if (until === undefined) return false;
    if (performance.now() < until) return true;
    this.#unreachable.delete(address);
    return false;
  }

  #markUnreachable(address: string): void {
    const now = performance.now();
    for (const [expired, until] of this.#unreachable) {
      if (until > now) break;
      this.#unreachable.delete(expired);
    }
    this.#unreachable.delete(address);
    this.#unreachable.set(address, now + this.#options.holdMs);
  }
}
