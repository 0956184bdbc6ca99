import type { ProtogateError } from '../../common/errors.ts';
import type { PID } from '../actor/pid.ts';
import type { WireForm } from '../wire/index.ts';

// Published on the actor system's event stream.

/** This node has connected to a peer. */
export class EndpointConnected {
  readonly address: string;
  readonly memberId: string;
  readonly form: WireForm;
  constructor(address: string, memberId: string, form: WireForm) {
    this.address = address;
    this.memberId = memberId;
    this.form = form;
  }
}

/**
 * The connection to a peer has ended, or another process now listens at its address. Pending requests will not get a reply. Watchers were
 * notified, and waiting messages became dead letters.
 */
export class EndpointTerminated {
  readonly address: string;
  /** Empty if the handshake never succeeded. */
  readonly memberId: string;
  readonly reason: string;
  /**
   * True if messages to the address fail for a while (`holdMs`), because connecting failed, or the peer blocked this node or does not read.
   */
  readonly unreachable: boolean;
  constructor(address: string, memberId: string, reason: string, unreachable: boolean) {
    this.address = address;
    this.memberId = memberId;
    this.reason = reason;
    this.unreachable = unreachable;
  }
}

/** A peer has this node on its block list. The only remedy is to leave and join again with a new member id (cluster.md §12.1). */
export class BlockedByPeer {
  readonly memberId: string;
  readonly address: string;
  constructor(memberId: string, address: string) {
    this.memberId = memberId;
    this.address = address;
  }
}

/** A peer has its own id on its block list: the other members have evicted it (go-s.md §8 rule 11). */
export class PeerBlockedItself {
  readonly memberId: string;
  constructor(memberId: string) {
    this.memberId = memberId;
  }
}

/** A message was not sent because it could harm the peer, is too large, or cannot be serialized. Published before `send` returns. */
export class MessageRefused {
  readonly target: PID;
  /** Without its envelope. */
  readonly message: unknown;
  readonly reason: ProtogateError;
  constructor(target: PID, message: unknown, reason: ProtogateError) {
    this.target = target;
    this.message = message;
    this.reason = reason;
  }
}
