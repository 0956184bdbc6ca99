import { headerBytes, MESSAGE_BYTES } from '../../common/byte-budget.ts';
import { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import { ActorProcess } from '../actor/actor-process.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import { headersOf, memoryOf, messageOf, senderOf } from '../actor/envelope.ts';
import { Terminated, TerminatedReason, Touch, Unwatch, Watch } from '../actor/messages.ts';
import { LOCAL_ADDRESS, PID } from '../actor/pid.ts';
import type { Process } from '../actor/process.ts';
import { EMPTY, OutgoingEnvelope } from '../wire/index.ts';
import { ACTOR_TYPES } from './actor-messages.ts';
import type { Endpoints } from './endpoints.ts';
import { MessageRefused } from './events.ts';
import { isActorProtocol } from './framework-types.ts';
import type { PeerTraits, WireGuard } from './guard.ts';
import type { IncomingWatches } from './incoming-watches.ts';
import type { Caller, KnownPeers } from './known-peers.ts';
import type { NonMembers } from './non-members.ts';
import { isReplyId, type Replies } from './replies.ts';
import type { ReplyAdapter } from './reply-adapter.ts';
import type { Serialization } from './serialization.ts';
import type { RemoteStats } from './stats.ts';
import { UnprovenSender } from './unproven-sender.ts';

/** How long a peer may take to reply to the Touch that follows a Watch, in ms. */
const TOUCH_TIMEOUT_MS = 10_000;
/**
 * After so many requests and replies, no more mailboxes run in this turn of the event loop, and the messages are sent. So the peer handles them while this node
 * continues. With longer turns, the two processes would wait for each other, and a third of the throughput would be lost.
 * Other messages do not count: if an actor sends them in a loop, the peer could no longer handle them as fast as they arrive.
 */
const REQUESTS_PER_TURN = 64;
/** No node has an actor with this id. */
const MISSING_ACTOR = 'protogate-proof';
/** The sender of messages that have none, for peers that need one. It ignores replies. */
export const NO_SENDER = new PID(LOCAL_ADDRESS, '$no-sender');

export interface OutboundDeps {
  readonly system: ActorSystem;
  readonly serialization: Serialization;
  readonly guard: WireGuard;
  readonly traits: PeerTraits;
  readonly endpoints: Endpoints;
  readonly nonMembers: NonMembers;
  readonly peers: KnownPeers;
  readonly incomingWatches: IncomingWatches;
  readonly replies: Replies;
  readonly replyAdapter: ReplyAdapter | undefined;
  readonly stats: RemoteStats;
}

/** Receives all messages to PIDs of other nodes and sends them there. Also watches actors on other nodes. */
export class Outbound implements Process {
  readonly #deps: OutboundDeps;
  readonly #urgentTypes = new Set<string>();
  /** Number of requests and replies that were sent. */
  #requests = 0;

  constructor(deps: OutboundDeps) {
    this.#deps = deps;
  }

  markUrgent(typeNames: readonly string[]): void {
    for (const name of typeNames) this.#urgentTypes.add(name);
  }

  sendUserMessage(pid: PID, message: unknown): void {
    this.#send(pid, messageOf(message), senderOf(message), headersOf(message));
  }

  sendSystemMessage(pid: PID, message: object): void {
    if (message instanceof Watch) this.#watch(message.watcher, pid);
    else if (message instanceof Unwatch) {
      this.#deps.endpoints.get(pid.address)?.watches.remove(message.watcher, pid);
      this.#send(pid, new Unwatch(this.#watcherFor(pid.address, message.watcher)), undefined, undefined);
    } else if (message instanceof Terminated) {
      this.#deps.incomingWatches.remove(pid, message.who);
      // A Kotlin node ignores the message if it has lost the address in `who` (kotlin.md §5).
      this.#send(pid, new Terminated(this.#pidFor(pid.address, message.who), message.why), undefined, undefined);
    } else this.#send(pid, message, undefined, undefined);
  }

  stopRefusal(pid: PID): ProtogateError | undefined {
    return this.#deps.guard.refusal(new OutgoingEnvelope(ACTOR_TYPES.stop, EMPTY, 0, pid, undefined, undefined), true);
  }

  /**
   * Asks the member at an address to send a message to the process `id` here. Urgent, because messages wait for this proof. A repeated request
   * is for an actor that does not exist: the member replies immediately, while its actors can be busy for seconds. But it logs the request.
   */
  requestProof(address: string, id: string, isRepeated: boolean): void {
    const { system, traits, endpoints } = this.#deps;
    // A stream of this node to itself would count as proof that others can connect to it.
    if (traits.touchable === undefined || address === system.address) return;
    const target = new PID(address, isRepeated ? MISSING_ACTOR : traits.touchable);
    const envelope = new OutgoingEnvelope(ACTOR_TYPES.touch, EMPTY, 0, target, new PID(system.address, id), undefined);
    endpoints.getOrCreate(address)?.send(envelope, true);
  }

  /** Called when a peer reports that one of its actors has ended. */
  onTerminated(watcher: PID, terminated: Terminated, caller: Caller): void {
    const { endpoints, replies, system } = this.#deps;
    const watched = endpoints.get(terminated.who.address)?.watches.remove(replies.localPid(watcher), terminated.who);
    if (watched === false) system.logger.debug({ who: terminated.who.toString() }, 'received Terminated for an actor that is not watched');
    // Notify the watcher even if no watch is stored. After a reconnect, the entry of a waiting stopAsync is missing. An unneeded notice does
    // no harm. But non-members must not fill the mailbox of an actor.
    if (watched === true || caller.isKnown || !(system.registry.get(watcher) instanceof ActorProcess)) this.#notify(watcher, terminated);
  }

  /**
   * Like `onTerminated`, for a stream that does not show which peer opened it. The watches show it. The peer may have another name for its own
   * address.
   */
  onAnonymousTerminated(watcher: PID, { who, why }: Terminated): void {
    const { endpoints, replies } = this.#deps;
    const local = replies.watcherAt(watcher);
    if (local === undefined) return;
    const named = endpoints.get(who.address);
    // Actors of several Kotlin nodes have the same ids, so the address decides if possible.
    const candidates = named !== undefined && named.watches.size > 0 ? [named] : endpoints.all;
    const endpoint = candidates.find(({ watches }) => watches.remove(local, who));
    if (endpoint !== undefined) this.#notify(local, new Terminated(new PID(endpoint.address, who.id), why));
  }

  /** Called when the process that ran the watched actors has ended, or cannot be reached. */
  onPeerGone(watches: readonly { readonly watcher: PID; readonly watchee: PID }[]): void {
    for (const { watcher, watchee } of watches) this.#notify(watcher, new Terminated(watchee, TerminatedReason.AddressTerminated));
  }

  onUndeliverable(envelope: OutgoingEnvelope, reason: ProtogateError): void {
    this.#deps.stats.undeliverable++;
    this.#deps.system.deadLetters.explain(envelope.target as PID, envelope.sender as PID | undefined, reason);
  }

  #send(target: PID, message: unknown, sender: PID | undefined, headers: Readonly<Record<string, string>> | undefined): void {
    const unproven = unprovenOf(target) ?? unprovenOf(sender);
    if (unproven !== undefined) {
      const names = target.id.length + (sender?.id.length ?? 0);
      const bytes = (memoryOf(message)?.bytes ?? MESSAGE_BYTES) + names + headerBytes(headers);
      if (!this.#deps.peers.whenKnown(unproven.caller, bytes, () => this.#send(target, message, sender, headers)))
        this.#deps.stats.undeliverable++;
      return;
    }
    const { serialization, guard, endpoints, replyAdapter } = this.#deps;
    try {
      const serialized = serialization.serialize(message);
      const { typeName, data, serializerId, trusted, contents } = replyAdapter?.adapt(target, serialized) ?? serialized;
      const from = this.#senderFor(target.address, typeName, sender);
      const envelope = new OutgoingEnvelope(typeName, data, serializerId, target, from, headers);
      const refusal = guard.refusal(envelope, trusted, contents);
      if (refusal !== undefined) {
        this.#refuse(target, message, sender, refusal);
        return;
      }
      const endpoint = endpoints.getOrCreate(target.address);
      if (endpoint === undefined) {
        this.onUndeliverable(envelope, new ProtogateError('UNREACHABLE', `${target.address} is not reachable`));
        return;
      }
      const urgent = this.#urgentTypes.has(typeName);
      endpoint.send(envelope, urgent);
      this.#deps.nonMembers.limitWaitingBytes(endpoint);
      const isPartOfRequest = sender !== undefined || target.requestId !== 0;
      if (urgent || (isPartOfRequest && ++this.#requests % REQUESTS_PER_TURN === 0)) this.#deps.system.dispatcher.yieldTurn?.();
    } catch (error) {
      this.#refuse(
        target,
        message,
        sender,
        error instanceof ProtogateError ? error : new ProtogateError('INTERNAL', `cannot send to ${target}`, { cause: error }),
      );
    }
  }

  #watch(watcher: PID, watchee: PID): void {
    const { endpoints, traits } = this.#deps;
    const endpoint = endpoints.getOrCreate(watchee.address);
    if (endpoint === undefined) {
      this.#notify(watcher, new Terminated(watchee, TerminatedReason.AddressTerminated));
      return;
    }
    endpoint.watches.add(watcher, watchee);
    this.#send(watchee, new Watch(this.#watcherFor(watchee.address, watcher)), undefined, undefined);
    // Send no Touch to system actors. They always exist, and Go's activator logs an error when it receives a Touch.
    if (traits.ignoresWatchOfMissing && !traits.isSystemId(watchee.id)) this.#touchAfterWatch(watcher, watchee);
  }

  /**
   * Sends a Touch after the Watch, on the same stream. A dead letter for the Touch means that the watched actor does not exist (go-s.md
   * §2.5).
   */
  #touchAfterWatch(watcher: PID, watchee: PID): void {
    const { system, endpoints } = this.#deps;
    const reply = system.registry.requests.open(
      (error) => {
        const missing = error?.code === 'DEAD_LETTER' && endpoints.get(watchee.address)?.watches.remove(watcher, watchee) === true;
        if (missing) this.#notify(watcher, new Terminated(watchee, TerminatedReason.NotFound));
      },
      TOUCH_TIMEOUT_MS,
      watchee,
      true,
    );
    this.#send(watchee, new Touch(), reply, undefined);
  }

  #senderFor(peer: string, typeName: string, sender: PID | undefined): PID | undefined {
    if (sender !== undefined) return this.#pidFor(peer, sender);
    return this.#deps.traits.needsSender && !isActorProtocol(typeName) ? this.#pidFor(peer, NO_SENDER) : undefined;
  }

  /**
   * Returns the PID with which a peer can reach the process. Local PIDs get the address that this peer uses for this node. They may have no
   * address yet, if they were created before the node had one. The PID of a request gets the id that only this peer may reply to.
   */
  #pidFor(peer: string, pid: PID): PID {
    const { endpoints, replies, system, traits } = this.#deps;
    if (!system.registry.isLocal(pid)) {
      if (!traits.dialsWithoutPause) return pid;
      throw new ProtogateError(
        'WIRE_REFUSED',
        `not sent: ${peer} would connect to ${pid.address}, and Kotlin nodes must only get addresses of this node`,
      );
    }
    const address = endpoints.localAddressFor(peer);
    if (pid.id === system.registry.requests.id) return new PID(address, replies.idFor(peer, pid.requestId), pid.requestId);
    return pid.address === address ? pid : new PID(address, pid.id, pid.requestId);
  }

  /** Anybody can guess the id of a watcher. Streams of Kotlin nodes do not show who opened them, so their notices need a secret id. */
  #watcherFor(peer: string, watcher: PID): PID {
    const pid = this.#pidFor(peer, watcher);
    const isPlain = this.#deps.traits.form === 'L' && !isReplyId(pid.id);
    return isPlain ? new PID(pid.address, this.#deps.replies.idForWatcher(pid.id)) : pid;
  }

  #notify(watcher: PID, terminated: Terminated): void {
    this.#deps.system.registry.get(watcher).sendSystemMessage(watcher, terminated);
  }

  #refuse(target: PID, message: unknown, sender: PID | undefined, reason: ProtogateError): void {
    this.#deps.stats.refused++;
    limited(this.#deps.system.logger, 'refused to send', reason.code)?.warn(
      { peer: excerpt(target.address), err: reason },
      'refused to send a message',
    );
    this.#deps.system.eventStream.publish(new MessageRefused(target, message, reason));
    this.#deps.system.deadLetters.explain(target, sender, reason);
  }
}

function unprovenOf(pid: PID | undefined): UnprovenSender | undefined {
  return pid instanceof UnprovenSender && pid.mustWait ? pid : undefined;
}
