import { PID } from '../actor/pid.ts';
import type { Caller } from './known-peers.ts';
import { hasSecretForm } from './replies.ts';

/**
 * A member that is the sender of a message, while the caller has not proved yet that it is a member. Replies to the sender wait for the proof.
 * Otherwise any client could choose to which process of a member this node replies, and so answer the requests of the member or end it.
 */
export class UnprovenSender extends PID {
  readonly caller: Caller;

  constructor({ address, id, requestId, origin }: PID, caller: Caller) {
    super(address, id, requestId, origin);
    this.caller = caller;
  }

  /**
   * Whether replies must wait. Requests of protogate nodes need no proof: their ids cannot be guessed, and C# and Go members have no processes
   * with such ids.
   */
  get mustWait(): boolean {
    return !this.caller.isKnown && !hasSecretForm(this.id);
  }
}

/** Whether the node at the address of the sender has really sent the message. Without a cluster, always true. */
export function isProven(sender: PID): boolean {
  return !(sender instanceof UnprovenSender) || sender.caller.isKnown;
}

/** Whether two unproven senders have used the same stream. */
export function isSameCaller(one: PID, other: PID): boolean {
  return one instanceof UnprovenSender && other instanceof UnprovenSender && one.caller === other.caller;
}
