import { BoundedMap } from '../../../common/bounded-map.ts';
import { ByteBudget, headerBytes, heldBytes } from '../../../common/byte-budget.ts';
import type { ProtogateError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';
import { limited } from '../../../common/limited.ts';
import { makeRoom } from '../../../common/make-room.ts';
import { ownBytes } from '../../../common/own-bytes.ts';
import {
  type ActorSystem,
  EncodedMessage,
  headersOf,
  MessageEnvelope,
  memoryOf,
  messageOf,
  PID,
  PoisonPill,
  type Process,
  type ReplyCallback,
  senderOf,
  Terminated,
  TerminatedReason,
  Unwatch,
  Watch,
} from '../../actor/index.ts';
import type { LookupResult } from '../identity-lookup.ts';
import { lookupError } from '../lookup-error.ts';
import { grain } from './grain.ts';

/** Maximum bytes of the messages that wait until their actors are located. */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
/** Approximate memory of a waiting message of the framework. It contains only a few names, each with at most 4 KiB. */
const DECODED_MESSAGE_BYTES = 8 * 1024;
/** Maximum number of watchers of one actor. */
const MAX_WATCHERS = 1000;
/** Maximum memory of the watchers of all actors. */
const MAX_WATCHER_BYTES = 32 * 1024 * 1024;
/** How long an actor on one Kotlin node may take to reply to another Kotlin node, in ms. */
const RELAY_TIMEOUT_MS = 60_000;
/** Maximum number and memory of the messages to other Kotlin nodes that have no reply yet. Many actors never reply. */
const MAX_RELAYS = 100_000;
const MAX_RELAY_BYTES = 32 * 1024 * 1024;
/** The ids of activations in this process end like this. A message to an ended activation must not activate another identity. */
const ACTIVATION_ID = /\$\d+$/;

export interface NamedActorsDeps {
  readonly system: ActorSystem;
  find(identity: string, kind: string): Promise<LookupResult>;
  /** Whether this process hosts the actors of a kind. */
  isHostedHere(kind: string): boolean;
  /** Whether all Kotlin nodes can read a message type. */
  canRead(typeName: string): boolean;
  /** Called when an activation of `<kind>/<identity>` has ended. */
  onEnded(name: string, terminated: Terminated): void;
}

/** Receives the reply of an actor on one Kotlin node for an actor on another one. */
interface Relay {
  /** The sender of the message that was forwarded. */
  readonly pid: PID;
  readonly receiver: PID;
}

/** The actors that watch one virtual actor. */
interface Watched {
  /** Undefined until it is located. */
  activation: PID | undefined;
  readonly watchers: Map<string, PID>;
}

/**
 * Lets Kotlin nodes call virtual actors. They send messages to the PID `<address of this node>/<kind>/<identity>`. This process forwards the
 * messages to the activation, in the order in which they arrive.
 *
 * The same PID watches the activation, and Kotlin actors can watch it.
 */
export class NamedActors implements Process {
  readonly #deps: NamedActorsDeps;
  /** Messages that wait until their actor is located, by name. */
  readonly #waiting = new Map<string, unknown[]>();
  #waitingBytes = 0;
  /** By the name of the watched actor. */
  readonly #watched = new Map<string, Watched>();
  readonly #watcherMemory = new ByteBudget(MAX_WATCHER_BYTES);
  /** Pending replies between two Kotlin nodes, by request id. */
  readonly #relays: BoundedMap<number, Relay>;

  constructor(deps: NamedActorsDeps) {
    this.#deps = deps;
    this.#relays = new BoundedMap<number, Relay>({
      ...{ maxEntries: MAX_RELAYS, maxBytes: MAX_RELAY_BYTES },
      sizeOf: (_, { receiver }) => heldBytes(receiver.address, receiver.id),
      onRemoved: (_, { pid }) => deps.system.registry.requests.cancel(pid),
    });
  }

  resolve({ id }: PID): Process | undefined {
    const slash = id.indexOf('/');
    const isActivation = ACTIVATION_ID.test(id) && this.#deps.isHostedHere(id.slice(0, slash));
    return slash > 0 && !isActivation ? this : undefined;
  }

  sendUserMessage(pid: PID, messageOrEnvelope: unknown): void {
    // Only this node stops virtual actors.
    if (messageOf(messageOrEnvelope) instanceof PoisonPill) return;
    if (this.#waitingBytes > MAX_WAITING_BYTES) {
      limited(this.#deps.system.logger, 'kotlin backlog')?.warn(
        { actor: excerpt(pid.id) },
        'dropped a message of a Kotlin node: too many bytes wait for virtual actors',
      );
      return;
    }
    const waiting = this.#waiting.get(pid.id);
    const copy = withoutFrame(messageOrEnvelope);
    this.#waitingBytes += bytesOf(pid, copy);
    if (waiting !== undefined) waiting.push(copy);
    else {
      this.#waiting.set(pid.id, [copy]);
      void this.#deliver(pid);
    }
  }

  sendSystemMessage(pid: PID, message: object): void {
    if (message instanceof Watch) void this.#watch(pid, message.watcher);
    else if (message instanceof Unwatch) this.#unwatch(pid.id, message.watcher);
    else if (message instanceof Terminated) {
      this.#deps.onEnded(pid.id, message);
      // The notice may be late, and the name may already have another activation.
      if (this.#watched.get(pid.id)?.activation?.equals(message.who)) this.#notifyWatchers(pid, message.why);
    }
  }

  /** Notifies all watchers. A Kotlin node would notify only one of them when the connection ends (kotlin.md §5). */
  close(): void {
    const { address } = this.#deps.system;
    for (const name of [...this.#watched.keys()]) this.#notifyWatchers(new PID(address, name), TerminatedReason.Stopped);
  }

  /** The watchers at this address have ended. */
  addressLost(address: string): void {
    for (const [name, { watchers }] of this.#watched) {
      for (const watcher of watchers.values()) if (watcher.address === address) this.#unwatch(name, watcher);
    }
  }

  async #deliver(pid: PID): Promise<void> {
    const { identity, kind } = parseName(pid.id);
    const found = await this.#deps.find(identity, kind);
    const messages = this.#waiting.get(pid.id) ?? [];
    this.#waiting.delete(pid.id);
    for (const message of messages) this.#waitingBytes -= bytesOf(pid, message);
    if (found.status === 'OK') {
      for (const message of messages) this.#forward(found.pid, message);
      return;
    }
    const err = lookupError(found.status, excerpt(identity), excerpt(kind));
    const fields = { actor: excerpt(pid.id), messages: messages.length, err };
    limited(this.#deps.system.logger, 'kotlin call', `${err.code} ${fields.actor}`)?.warn(
      fields,
      'a Kotlin node called a virtual actor that is not available',
    );
    for (const message of messages) this.#replyWithError(senderOf(message), err);
  }

  #forward(target: PID, messageOrEnvelope: unknown): void {
    const { registry } = this.#deps.system;
    const sender = senderOf(messageOrEnvelope);
    if (sender === undefined || registry.isLocal(target)) {
      registry.get(target).sendUserMessage(target, messageOrEnvelope);
      return;
    }
    // A Kotlin node must not get the address of another one, so the reply goes through this node (kotlin.md §2).
    const onReply: ReplyCallback = (error, reply) => {
      this.#relays.delete(relay.requestId);
      if (error === undefined) registry.get(sender).sendUserMessage(sender, messageOf(reply));
      else this.#replyWithError(sender, error);
    };
    const relay = registry.requests.open(onReply, RELAY_TIMEOUT_MS, target, true);
    this.#relays.set(relay.requestId, { pid: relay, receiver: sender });
    registry.get(target).sendUserMessage(target, new MessageEnvelope(messageOf(messageOrEnvelope), relay));
  }

  #replyWithError(sender: PID | undefined, error: ProtogateError): void {
    const { canRead, system } = this.#deps;
    if (sender !== undefined && canRead(grain.errorTypeName)) system.root.send(sender, grain.errorReply(error));
  }

  async #watch(pid: PID, watcher: PID): Promise<void> {
    const known = this.#watched.get(pid.id);
    const key = watcher.toString();
    if (known?.watchers.has(key)) return;
    if (!this.#watcherMemory.reserve(heldBytes(pid.id, key))) {
      limited(this.#deps.system.logger, 'kotlin watchers')?.warn(
        { actor: excerpt(pid.id) },
        'refused a watcher on a Kotlin node: virtual actors have too many watchers',
      );
      return;
    }
    const watched = known ?? { activation: undefined, watchers: new Map<string, PID>() };
    this.#watched.set(pid.id, watched);
    makeRoom(watched.watchers, MAX_WATCHERS, (oldest) => this.#remove(pid.id, watched, oldest));
    watched.watchers.set(key, watcher);
    if (known !== undefined) return;
    const { identity, kind } = parseName(pid.id);
    const found = await this.#deps.find(identity, kind);
    if (found.status !== 'OK') {
      this.#notifyWatchers(pid, TerminatedReason.NotFound);
      return;
    }
    watched.activation = found.pid;
    this.#deps.system.registry.get(found.pid).sendSystemMessage(found.pid, new Watch(pid));
  }

  #unwatch(name: string, watcher: PID): void {
    const watched = this.#watched.get(name);
    if (watched === undefined) return;
    this.#remove(name, watched, watcher.toString());
    if (watched.watchers.size === 0) this.#watched.delete(name);
  }

  #remove(name: string, { watchers }: Watched, key: string): void {
    if (watchers.delete(key)) this.#watcherMemory.release(heldBytes(name, key));
  }

  #notifyWatchers(pid: PID, why: TerminatedReason): void {
    const { registry } = this.#deps.system;
    for (const watcher of [...(this.#watched.get(pid.id)?.watchers.values() ?? [])]) {
      this.#unwatch(pid.id, watcher);
      registry.get(watcher).sendSystemMessage(watcher, new Terminated(pid, why));
    }
  }
}

/** Splits `<kind>/<identity>`. */
function parseName(name: string): { readonly identity: string; readonly kind: string } {
  const slash = name.indexOf('/');
  return { identity: name.slice(slash + 1), kind: name.slice(0, slash) };
}

/** The names count too, because they can be longer than the payload. */
function bytesOf({ id }: PID, messageOrEnvelope: unknown): number {
  const { address = '', id: senderId = '' } = senderOf(messageOrEnvelope) ?? {};
  const content = memoryOf(messageOrEnvelope)?.bytes ?? DECODED_MESSAGE_BYTES + headerBytes(headersOf(messageOrEnvelope));
  return heldBytes(id, address, senderId) + content;
}

/** Copies the payload. Otherwise a short message that waits would keep its whole frame in memory. */
function withoutFrame(messageOrEnvelope: unknown): unknown {
  const message = messageOf(messageOrEnvelope);
  if (!(message instanceof EncodedMessage)) return messageOrEnvelope;
  const copy = new EncodedMessage(message.typeName, ownBytes(message.data), message.serializerId);
  return new MessageEnvelope(copy, senderOf(messageOrEnvelope), headersOf(messageOrEnvelope));
}
