import { headerBytes, MESSAGE_BYTES } from '../../common/byte-budget.ts';
import { dropLargest } from '../../common/drop-largest.ts';
import { excerpt } from '../../common/excerpt.ts';
import { limited } from '../../common/limited.ts';
import type { LogFields, Logger } from '../../common/logger.ts';
import { ownBytes } from '../../common/own-bytes.ts';
import { ActorProcess } from '../actor/actor-process.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import { EncodedMessage, MessageEnvelope } from '../actor/envelope.ts';
import { MessageMemory } from '../actor/message-memory.ts';
import { DeadLetterResponse, PoisonPill, Stop, Terminated, Touch, Unwatch, Watch } from '../actor/messages.ts';
import { LOCAL_ADDRESS, PID } from '../actor/pid.ts';
import type { Process } from '../actor/process.ts';
import { blankEnvelope, EMPTY, envelopeCount, type ReceivedEnvelope, readEnvelope, readerOf, type WireBatch } from '../wire/index.ts';
import { ACTOR_TYPES } from './actor-messages.ts';
import { isClientAddress } from './clients.ts';
import { isActorProtocol } from './framework-types.ts';
import type { IncomingWatches } from './incoming-watches.ts';
import { AnonymousCaller, type Caller, type KnownPeers } from './known-peers.ts';
import { isReplyId } from './replies.ts';
import type { ReplyAdapter } from './reply-adapter.ts';
import type { Serialization } from './serialization.ts';
import type { RemoteStats } from './stats.ts';
import { UnprovenSender } from './unproven-sender.ts';

export interface DeliveryDeps {
  readonly system: ActorSystem;
  readonly serialization: Serialization;
  readonly stats: RemoteStats;
  readonly logger: Logger;
  /** Ids of system actors, which peers cannot stop. */
  readonly protectedIds: ReadonlySet<string>;
  /** Kinds of the virtual actors here. Their ids begin with `<kind>/`. */
  readonly hostedKinds: ReadonlySet<string>;
  readonly peers: KnownPeers;
  readonly incomingWatches: IncomingWatches;
  /** Maximum bytes of waiting frames from callers that are not members. */
  readonly maxWaitingBytes: number;
  /** See `PeerTraits`. */
  readonly memberTypes: ReadonlySet<string>;
  /** See `PeerTraits`. */
  readonly topicRequests: ReadonlySet<string>;
  /** See `PeerTraits`. */
  readonly memberRequests: ReadonlySet<string>;
  /** See `PeerTraits`. */
  readonly sentOnce?: string | undefined;
  /** See `PeerTraits`. */
  readonly requestSlots?: number | undefined;
  /** Whether peers can read a DeadLetterResponse. Kotlin cannot. */
  readonly reportsMissing: boolean;
  /** See `RemoteOptions`. */
  readonly delayFrames?: (() => Promise<void> | undefined) | undefined;
  readonly replyAdapter?: ReplyAdapter | undefined;
  /** Called when a peer reports that one of its actors has ended. */
  onTerminated(watcher: PID, terminated: Terminated, caller: Caller): void;
  /** Called instead of `onTerminated` if the stream does not show which peer has opened it. */
  onAnonymousTerminated(watcher: PID, terminated: Terminated): void;
}

/**
 * Maximum cost of one frame, in characters of names: the target, sender and type of every envelope. A frame stores each name once, but its
 * envelopes can use it thousands of times, and each reply repeats it. Normal frames need 1 % of this.
 */
const MAX_COST = 16 * 1024 * 1024;
/** Cost of an envelope that cannot be read. Creating the error takes as long as handling a long name. */
const MALFORMED_COST = 16 * 1024;
/**
 * Cost of each payload byte of a type that is slow to decode. An unknown caller can therefore send 256 KiB of such payloads in one frame.
 */
const COSTLY_BYTE_COST = 64;
/** Maximum time for delivering frames in one turn of the event loop, in ms. Known and unknown callers each have this time. */
const TURN_MS = 10;
/** Number of messages of a known caller between two checks of the time. For unknown callers, the time is checked after every message. */
const TIME_CHECK_INTERVAL = 32;
/** Number of messages of a known caller before the first check of the time. C# and Go write at most 1000 messages into one frame. */
const UNCHECKED_MESSAGES = 1000;

/** Payloads are views into frames up to this size. C# and Go write 64 KiB, and the last message may exceed it. */
const MAX_VIEWED_BYTES = 128 * 1024;
/** When the waiting messages of all actors use more memory than this, small payloads are copied. */
const MAX_BYTES_WITH_VIEWS = 1024 * 1024;

/** An unknown caller gets no reply about a missing actor if the actor's id has more characters than this. */
const MAX_REPORTED_ID_LENGTH = 256;

/** Maximum number of watchers of one actor. When it is reached, only members can add another watcher. */
const MAX_WATCHERS = 1000;

/** Approximate memory of an entry in the tables of a frame, besides its text. */
const TABLE_ENTRY_BYTES = 100;

const EMPTY_BATCH: WireBatch = { reader: readerOf(EMPTY), typeNames: [], targets: [], senders: [], bounds: [], form: undefined };

/** A frame that is delivered over several turns of the event loop. */
interface Unfinished {
  batch: WireBatch;
  readonly caller: Caller;
  readonly onDone: () => void;
  next: number;
  budget: number;
  /** See `frameBytes`. */
  bytes: number;
}

/** The waiting frames of known callers, or those of unknown callers. Known and unknown callers do not wait for each other. */
interface Lane {
  readonly unfinished: Unfinished[];
  /** When delivery must stop in this turn of the event loop; 0 = not started yet. */
  turnEnd: number;
}

/** Delivers the envelopes of received batches to local processes. */
export class Delivery {
  readonly #deps: DeliveryDeps;
  /** Reused for every envelope, so that decoding allocates no objects. */
  readonly #envelope: ReceivedEnvelope = blankEnvelope();
  readonly #known: Lane = { unfinished: [], turnEnd: 0 };
  readonly #unknown: Lane = { unfinished: [], turnEnd: 0 };
  /** Memory of all waiting frames. */
  #waitingBytes = 0;
  /** The promise that the delayed frames wait for. */
  #delay: Promise<void> | undefined;
  /** Remaining cost that the current frame may cause (see `MAX_COST`). */
  #budget = 0;
  /** Whether the current frame has more than `MAX_VIEWED_BYTES`. Stored, because `data.buffer` takes long. */
  #isLongFrame = false;

  constructor(deps: DeliveryDeps) {
    this.#deps = deps;
  }

  /**
   * Delivers a batch. An envelope that cannot be read is skipped and counted. If the sender has no address, the address of the caller is
   * used, because C# omits its own address (remote.md §2.5).
   *
   * Returns false if the batch must wait or needs more than one turn of the event loop. Then do not deliver another batch of this stream until
   * `onDone` is called.
   */
  deliver(batch: WireBatch, caller: Caller, onDone: () => void): boolean {
    this.#deps.stats.envelopesReceived += envelopeCount(batch);
    this.#budget = MAX_COST;
    const next = this.#isDelayed() ? 0 : this.#deliverSome(batch, caller, 0);
    if (next === envelopeCount(batch)) return true;
    const bytes = frameBytes(batch);
    this.#laneOf(caller).unfinished.push({ batch, caller, onDone, next, budget: this.#budget, bytes });
    this.#waitingBytes += bytes;
    if (this.#waitingBytes > this.#deps.maxWaitingBytes) this.#dropLargest();
    return false;
  }

  /**
   * Limits the memory of waiting frames, except those of connected members: a member's stream is paused until its frame was delivered, so each
   * has only one. The largest frames are dropped first, because a node that is about to join sends small frames.
   */
  #dropLargest(): void {
    const { stats, maxWaitingBytes } = this.#deps;
    const drop = (frame: Unfinished) => {
      frame.batch = EMPTY_BATCH;
      this.#waitingBytes -= frame.bytes;
      frame.bytes = 0;
      stats.malformed++;
      this.#warn(frame.caller.name, {}, 'dropped a frame from outside the cluster: too many bytes are waiting');
    };
    const waiting = [...this.#unknown.unfinished, ...this.#known.unfinished];
    const limited = waiting.filter(({ caller }) => !caller.isMember || !caller.isConnected);
    dropLargest(limited, ({ bytes }) => bytes, maxWaitingBytes, drop);
  }

  #isDelayed(): boolean {
    const delay = this.#deps.delayFrames?.();
    if (delay !== undefined && delay !== this.#delay)
      void delay.then(() => {
        // If the turn of a lane has started, the next turn is already scheduled.
        for (const lane of [this.#known, this.#unknown]) if (lane.turnEnd === 0) this.#nextTurn(lane);
      });
    this.#delay = delay;
    return delay !== undefined;
  }

  #laneOf(caller: Caller): Lane {
    return caller.isKnown ? this.#known : this.#unknown;
  }

  /** Delivers envelopes from an index until the batch or the turn ends. Returns the index of the next envelope. */
  #deliverSome(batch: WireBatch, caller: Caller, from: number): number {
    const count = envelopeCount(batch);
    this.#isLongFrame = batch.reader.len > MAX_VIEWED_BYTES;
    let nextTimeCheck = caller.isKnown && from === 0 ? UNCHECKED_MESSAGES : from;
    for (let i = from; i < count && this.#budget >= 0; i++) {
      if (i === nextTimeCheck) {
        const lane = this.#laneOf(caller);
        // If other frames wait, the callers take turns.
        if (this.#isTurnOver(lane) || (i > from && lane.unfinished.length > 0)) return i;
        nextTimeCheck += caller.isKnown ? TIME_CHECK_INTERVAL : 1;
      }
      try {
        readEnvelope(batch, i, this.#envelope);
        this.#budget -= nameLength(this.#envelope);
        if (this.#budget >= 0) this.#deliverOne(this.#envelope, caller);
      } catch (error) {
        this.#budget -= MALFORMED_COST;
        this.#onMalformed(caller, error);
      }
    }
    if (this.#budget < 0) {
      this.#deps.stats.malformed++;
      this.#warn(caller.name, {}, 'skipped the rest of a frame: its messages repeat long names or are unreadable');
    }
    return count;
  }

  /** The cost of the payload, in addition to the cost of the names. */
  #payloadCost({ typeName, data }: ReceivedEnvelope): number {
    return this.#deps.serialization.isCostly(typeName) ? COSTLY_BYTE_COST * data.length : 0;
  }

  #isTurnOver(lane: Lane): boolean {
    const now = performance.now();
    if (lane.turnEnd === 0) {
      lane.turnEnd = now + TURN_MS;
      setImmediate(() => this.#nextTurn(lane));
    }
    return now >= lane.turnEnd;
  }

  #nextTurn(lane: Lane): void {
    lane.turnEnd = 0;
    while (lane.unfinished.length > 0 && !this.#isDelayed() && !this.#isTurnOver(lane)) {
      const frame = lane.unfinished.shift() as Unfinished;
      this.#budget = frame.budget;
      frame.next = this.#deliverSome(frame.batch, frame.caller, frame.next);
      frame.budget = this.#budget;
      if (frame.next < envelopeCount(frame.batch)) lane.unfinished.push(frame);
      else {
        this.#waitingBytes -= frame.bytes;
        frame.onDone();
      }
    }
  }

  #deliverOne(envelope: ReceivedEnvelope, caller: Caller): void {
    const { system, peers } = this.#deps;
    const { target } = envelope;
    // Nodes do not forward messages for each other.
    if (target.address !== undefined && target.address !== system.address && target.address !== LOCAL_ADDRESS) {
      throw new Error(`the message is for ${excerpt(`${target.address}/${target.id}`)}, but this node is ${system.address}`);
    }
    const sender = this.#senderOf(envelope, caller);
    if (!caller.isKnown && (peers.acceptProof(caller, target.id) || this.#isWithheld(envelope, sender, caller))) return;
    if (!caller.isKnown) this.#budget -= this.#payloadCost(envelope);
    if (this.#budget < 0) return;
    const to = new PID(system.address, target.id, envelope.targetRequestId || target.requestId);
    const message = this.#deps.serialization.deserialize(envelope.typeName, this.#payloadToKeep(envelope.data), envelope.serializerId);
    if (message instanceof DeadLetterResponse) this.#checkNotMember(message.target, caller);
    if (message instanceof Terminated && caller instanceof AnonymousCaller) {
      this.#deps.onAnonymousTerminated(to, message);
      return;
    }
    const process = system.registry.get(to);
    if (process === system.deadLetters && !this.#mayReportMissing(to, message, sender)) {
      system.deadLetters.report(to, message);
    } else if (message instanceof Watch) {
      this.#checkNotMember(message.watcher, caller);
      const isAdded = (caller.isKnown || !hasMaxWatchers(process)) && this.#deps.incomingWatches.add(message.watcher, to, caller);
      if (isAdded) process.sendSystemMessage(to, message);
      else throw new Error(`refused to watch ${excerpt(to.id)}: it has ${MAX_WATCHERS} watchers, or all watches use too much memory`);
    } else if (message instanceof Unwatch) {
      this.#checkNotMember(message.watcher, caller);
      this.#deps.incomingWatches.remove(message.watcher, to);
      process.sendSystemMessage(to, message);
    } else if (message instanceof Terminated) {
      const terminated = terminatedAt(caller.address, message);
      const { address } = terminated.who;
      // A node can only report the end of its own actors.
      if (address !== caller.address || address === system.address)
        throw new Error(`${caller.address} reports the end of ${excerpt(`${terminated.who}`)}, which is not an actor of that node`);
      this.#deps.onTerminated(to, terminated, caller);
    } else if (message instanceof Stop) {
      if (this.#mayStop(to, caller)) process.sendSystemMessage(to, message);
    } else if (!(message instanceof PoisonPill) || this.#mayStop(to, caller)) {
      this.#deps.replyAdapter?.onReceived(envelope, sender, caller);
      process.sendUserMessage(to, this.#wrap(envelope, message, sender, process));
    }
  }

  /** Members also forward requests of other members. */
  #senderOf(envelope: ReceivedEnvelope, caller: Caller): PID | undefined {
    const { peers, system, requestSlots } = this.#deps;
    const sender = senderOf(envelope, caller, system.address, requestSlots);
    if (sender === undefined || caller.isKnown || caller instanceof AnonymousCaller) return sender;
    this.#checkNotMember(sender, caller);
    // The proxy of an actor on a C# client (see `Clients`).
    if (sender.address === system.address && isClientAddress(sender.id)) return sender;
    return peers.isMember(sender.address) ? new UnprovenSender(sender, caller) : sender;
  }

  /** Adds the sender, the headers and the memory of a message, if the receiver needs them. */
  #wrap(envelope: ReceivedEnvelope, message: unknown, sender: PID | undefined, process: Process): unknown {
    const { data, headers } = envelope;
    const isBare = sender === undefined && headers === undefined;
    if (!(process instanceof ActorProcess)) return isBare ? message : new MessageEnvelope(message, sender, headers);
    // The actor needs only the PoisonPill. Without a sender, it uses no memory, and so it is never refused.
    if ((isBare && message instanceof EncodedMessage) || message instanceof PoisonPill) return message;
    const bytes = MESSAGE_BYTES + data.length + nameLength(envelope) + headerBytes(headers);
    return new MessageEnvelope(message, sender, headers, new MessageMemory(bytes));
  }

  /**
   * Returns the payload, or a copy if the view would keep a much larger frame in memory. Views into normal frames are copied only if the
   * actors are behind, because few of them need little memory.
   */
  #payloadToKeep(data: Uint8Array): Uint8Array {
    const isBehind = this.#deps.system.mailboxMemory.used > MAX_BYTES_WITH_VIEWS;
    return isBehind || this.#isLongFrame ? ownBytes(data) : data;
  }

  /**
   * Returns true if a message of an unknown caller must not be delivered now. What only members may do waits until the caller has proved that
   * it is a member.
   */
  #isWithheld(envelope: ReceivedEnvelope, sender: PID | undefined, caller: Caller): boolean {
    const { typeName, target } = envelope;
    const { peers, memberTypes, memberRequests, topicRequests, sentOnce, stats, system } = this.#deps;
    const isRequest = memberRequests.has(typeName);
    const isTopicRequest = topicRequests.has(typeName);
    const isOfMembers = memberTypes.has(typeName) || isTopicRequest;
    const needsProof = isRequest || isOfMembers || (isActorProtocol(typeName) && typeName !== ACTOR_TYPES.touch);
    // Streams of Kotlin nodes do not show who opened them. The secret id in a reply proves that the caller may reply.
    if (!needsProof || caller instanceof AnonymousCaller || isReplyId(target.id)) return false;
    const isAtMember = peers.isMember(caller.address);
    // Go's gossip is sent only once, so a copy of it waits even if the caller is not in the member list yet. This node replies to the gossip
    // immediately.
    if (isAtMember || isRequest || typeName === sentOnce) this.#deliverWhenKnown(envelope, caller);
    if (isAtMember || isRequest) return true;
    // Nodes outside the cluster may watch actors, report the end of their own actors, and send other requests. But a request in the name of this
    // node would count as that of a member. The actors of C# clients have ids on this node.
    const isForged = sender?.address === system.address && !(isTopicRequest && isClientAddress(sender.id));
    if (!isOfMembers || (sender !== undefined && !isForged)) return false;
    stats.malformed++;
    return true;
  }

  /** Nodes outside the cluster cannot name a member as the sender, or in a message about watches. */
  #checkNotMember(pid: PID | undefined, caller: Caller): void {
    const { peers, system } = this.#deps;
    if (pid === undefined || caller.isKnown || caller instanceof AnonymousCaller || pid.address === system.address) return;
    if (peers.isMember(pid.address) && !peers.isMember(caller.address))
      throw new Error(`${caller.address} sent a message in the name of the member ${pid.address}`);
  }

  #deliverWhenKnown(envelope: ReceivedEnvelope, caller: Caller): void {
    const copy = { ...envelope, data: ownBytes(envelope.data) };
    const deliver = () => {
      try {
        this.#deliverOne(copy, caller);
      } catch (error) {
        this.#onMalformed(caller, error);
      }
    };
    if (!this.#deps.peers.whenKnown(caller, copy.data.length + nameLength(copy) + headerBytes(copy.headers), deliver))
      this.#deps.stats.malformed++;
  }

  /**
   * Whether to reply that the target does not exist. Only members get this reply, because an unknown caller could have thousands of replies
   * sent to any address. There are two exceptions. A node that is about to join sends a Touch to find out which actors the members have. C#
   * and Go clients that listen cache the address of a virtual actor, and look it up again only after this reply.
   */
  #mayReportMissing({ id }: PID, message: unknown, sender: PID | undefined): boolean {
    if (!this.#deps.reportsMissing && !(message instanceof Watch)) return false;
    const recipient = message instanceof Watch ? message.watcher : sender;
    if (recipient === undefined || this.#deps.peers.mayNotify(recipient.address)) return true;
    if (id.length > MAX_REPORTED_ID_LENGTH) return false;
    return message instanceof Touch || this.#deps.hostedKinds.has(id.slice(0, id.indexOf('/')));
  }

  #onMalformed(caller: Caller, error: unknown): void {
    this.#deps.stats.malformed++;
    this.#warn(caller.name, { err: error }, 'skipped a malformed message');
  }

  /** No other node can stop system actors. In a cluster, only members can stop other actors, because anyone can guess the ids. */
  #mayStop({ id }: PID, caller: Caller): boolean {
    if (!this.#deps.protectedIds.has(id) && caller.isKnown) return true;
    this.#deps.stats.malformed++;
    this.#warn(caller.name, { id: excerpt(id) }, 'refused to stop an actor for another node');
    return false;
  }

  #warn(peer: string, fields: LogFields, message: string): void {
    limited(this.#deps.logger, 'inbound delivery', `${peer} ${message}`)?.warn({ peer, ...fields }, message);
  }
}

function hasMaxWatchers(process: Process): boolean {
  return process instanceof ActorProcess && (process.cell?.watcherCount ?? 0) >= MAX_WATCHERS;
}

/** Approximate memory of a frame. Its tables can need much more memory than its bytes. */
function frameBytes({ reader, typeNames, targets, senders, bounds }: WireBatch): number {
  return reader.len + TABLE_ENTRY_BYTES * (typeNames.length + targets.length + senders.length) + 8 * bounds.length;
}

function nameLength({ typeName, target, sender }: ReceivedEnvelope): number {
  return typeName.length + target.id.length + (sender === undefined ? 0 : sender.id.length + sender.address.length);
}

/** For a missing actor, Go repeats the address that the Watch was sent to: LOCAL_ADDRESS (see `Outbox.nextFrame`). */
function terminatedAt(peerAddress: string, terminated: Terminated): Terminated {
  const { who, why } = terminated;
  return who.address === LOCAL_ADDRESS ? new Terminated(new PID(peerAddress, who.id, who.requestId), why) : terminated;
}

function senderOf(envelope: ReceivedEnvelope, caller: Caller, ownAddress: string, slots: number | undefined): PID | undefined {
  const { sender } = envelope;
  if (sender === undefined) return undefined;
  const address = sender.address === '' || sender.address === LOCAL_ADDRESS ? caller.address : sender.address;
  // Without an address, the reply would go to an actor of this node, or nowhere.
  if (address === '')
    throw new Error(`the sender ${excerpt(sender.id)} has no address: a Kotlin node must call Remote.start before it spawns actors`);
  // A Kotlin actor has passed on a message of this node, together with its sender (see `LocalAddresses`).
  const isOwn = address[ownAddress.length] === '#' && address.startsWith(ownAddress);
  const requestId = envelope.senderRequestId || sender.requestId;
  return new PID(isOwn ? ownAddress : address, sender.id, requestId, caller.origins.of(address, sender.id, requestId, slots));
}
