import type { ActorSystem } from '../../actor/actor-system.ts';
import { messageOf } from '../../actor/envelope.ts';
import { PID } from '../../actor/pid.ts';
import type { Process } from '../../actor/process.ts';
import type { Activation, ClusterDialect } from '../../dialects/index.ts';
import { addressOf } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';

export interface BroadcastDeps {
  readonly system: ActorSystem;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  /** Called when another member reports that an activation has stopped. */
  readonly onActivationStopped: (activation: Activation) => void;
}

/**
 * Sends messages to the event streams of all members, and publishes the messages of other members on the local event stream (cluster.md
 * §2.7). There are no replies and no retries, and members that join later receive nothing.
 */
export class Broadcast implements Process {
  readonly #deps: BroadcastDeps;

  constructor(deps: BroadcastDeps) {
    this.#deps = deps;
  }

  /** Sends a message to every member, including this one. */
  send(message: unknown): void {
    const { system, dialect, members } = this.#deps;
    for (const member of members.members) system.root.send(new PID(addressOf(member), dialect.names.eventStream), message);
  }

  /** Reports to every member that an activation has stopped. */
  activationStopped({ pid, identity, kind }: Activation): void {
    this.send(this.#deps.dialect.placement.terminated(pid, identity, kind));
  }

  /**
   * Reports an activation that does not exist, if the dialect requires it. In C#, the member that stores the location returns a dead PID until
   * a member reports it (cluster.md §5.2 step 3). Do not call this method if the actor is only unreachable from here, because the report would
   * cause a second activation.
   */
  activationMissing(activation: Activation): void {
    if (this.#deps.dialect.placement.announcesDeadActivations) this.activationStopped(activation);
  }

  sendUserMessage(_pid: PID, messageOrEnvelope: unknown): void {
    const { system, dialect, onActivationStopped } = this.#deps;
    const message = messageOf(messageOrEnvelope);
    const stopped = dialect.placement.readTerminated(message);
    if (stopped === undefined) system.eventStream.publish(message);
    else onActivationStopped(stopped);
  }

  sendSystemMessage(): void {}
}
