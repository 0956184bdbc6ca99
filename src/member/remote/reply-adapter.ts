import type { PID } from '../actor/pid.ts';
import type { ReceivedEnvelope } from '../wire/index.ts';
import type { Caller } from './known-peers.ts';
import type { Serialized } from './serialization.ts';

/** Changes the replies to callers that cannot read the usual form. Actors and stored replies do not see the difference. */
export interface ReplyAdapter {
  /** Called for each user message of a peer, before it is delivered. The envelope is valid only during the call. */
  onReceived(envelope: ReceivedEnvelope, sender: PID | undefined, caller: Caller): void;
  /** Returns what to send instead of a message. For a reply, `target` is the same object as `sender` of its request. */
  adapt(target: PID, message: Serialized): Serialized;
}
