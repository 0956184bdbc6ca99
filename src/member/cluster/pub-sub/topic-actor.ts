import { type ByteBudget, heldBytes } from '../../../common/byte-budget.ts';
import { toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import {
  type Context,
  DeadLetterResponse,
  EncodedMessage,
  type NotInfluenceReceiveTimeout,
  notInfluenceReceiveTimeout,
  PID,
  ReceiveTimeout,
  Restarting,
  Started,
  Stopping,
  type Timer,
} from '../../actor/index.ts';
import {
  Acknowledge,
  type ClusterDialect,
  DeliverBatchRequest,
  DeliveryStatus,
  Initialize,
  NotifyAboutFailingSubscribersRequest,
  NotifyAboutFailingSubscribersResponse,
  PublishResponse,
  PublishStatus,
  PubSubBatch,
  SubscribeRequest,
  SubscribeResponse,
  type Subscriber,
  TOPIC_KIND,
  UnsubscribeRequest,
  UnsubscribeResponse,
} from '../../dialects/index.ts';
import { isClientAddress } from '../../remote/clients.ts';
import type { WireGuard } from '../../remote/index.ts';
import type { VirtualActor } from '../activations/kind.ts';
import type { ActorCalls } from '../calls/actor-calls.ts';
import { addressOf } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import { ClusterTopology } from '../members/topology.ts';
import type { BatchReader } from './batch-reader.ts';
import { type SubscriberStore, subscriberKey } from './subscriber-store.ts';
import type { TopicHosts } from './topic-hosts.ts';

/** Maximum number of subscribers of one topic. Further subscriptions get no reply. */
const MAX_SUBSCRIBERS = 65_536;
/** Time between two searches for subscribers that are gone, in ms. */
const SEARCH_INTERVAL_MS = 60_000;
/** Number of successive searches that must miss a subscriber before it is removed, because it may be restarting or connecting again. */
const MAX_MISSES = 5;
/**
 * Memory that a topic counts for if a non-member was its first subscriber. A topic with subscribers does not stop, so without this limit
 * non-members could use up the activations of this member.
 */
const TOPIC_BYTES = 4096;
/** Pause before a fallback topic sends subscriptions to the real topic again, in ms. */
const HAND_OVER_RETRY_MS = 1000;
/** Maximum delay of a Node.js timer. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

export interface TopicActorDeps {
  readonly cluster: ActorCalls;
  readonly hosts: TopicHosts;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly guard: Pick<WireGuard, 'contentRefusal' | 'declarePublished'>;
  readonly store: SubscriberStore;
  readonly reader: BatchReader;
  readonly logger: Logger;
  /** Limits the memory for the subscribers of all topics. */
  readonly subscriberBytes: ByteBudget;
  /** Whether this member has a connection to or from the node at an address. */
  isConnected(address: string): boolean;
}

/** Sent by the topic to itself. */
class SearchGone implements NotInfluenceReceiveTimeout {
  readonly [notInfluenceReceiveTimeout] = true;
}

/** Sent by a fallback topic to itself. */
class HandOver implements NotInfluenceReceiveTimeout {
  readonly [notInfluenceReceiveTimeout] = true;
}

interface Entry {
  readonly subscriber: Subscriber;
  /** Whether a member sent the subscription. */
  isFromMember: boolean;
  /** Number of successive searches that missed the subscriber. */
  misses: number;
}

/** One topic. It has a list of subscribers and sends published messages to the delivery actors of their members (cluster.md §8). */
export class TopicActor implements VirtualActor {
  readonly #topic: string;
  readonly #deps: TopicActorDeps;
  readonly #subscribers = new Map<string, Entry>();
  /** `TOPIC_BYTES` or 0. */
  #topicBytes = 0;
  #unsubscribeTopology: (() => void) | undefined;
  #searchTimer: Timer | undefined;
  #handOverTimer: Timer | undefined;
  /** Requests wait only for the first attempt. Otherwise one refused subscription would block the topic. */
  #endFirstHandOver: (() => void) | undefined;

  constructor(topic: string, deps: TopicActorDeps) {
    this.#topic = topic;
    this.#deps = deps;
  }

  /** Without a store, the subscribers would be lost if the topic stopped. */
  mayPassivate(): boolean {
    return this.#subscribers.size === 0;
  }

  receive(ctx: Context): void | Promise<void> {
    const { message } = ctx;
    if (message instanceof PubSubBatch) return this.#publish(ctx, message);
    if (message instanceof SubscribeRequest) return this.#subscribe(ctx, message.subscriber);
    if (message instanceof UnsubscribeRequest) return this.#unsubscribe(ctx, message.subscriber);
    if (message instanceof NotifyAboutFailingSubscribersRequest) return this.#removeFailing(ctx, message);
    if (message instanceof DeadLetterResponse) return this.#onDeadLetter(message);
    if (message instanceof ClusterTopology)
      return this.#removePids(({ address }) => message.left.some((member) => addressOf(member) === address));
    if (message instanceof HandOver) return this.#handOver(ctx);
    if (message instanceof SearchGone) return this.#searchGone(ctx);
    if (message instanceof Started) return this.#start(ctx);
    if (message instanceof Stopping || message instanceof Restarting) this.#stop();
    else if (message instanceof Initialize) this.#initialize(ctx, message);
    else if (message instanceof ReceiveTimeout) ctx.poison(ctx.self);
    else if (message instanceof EncodedMessage)
      this.#deps.reader.refuse(this.#topic, { typeName: message.typeName }, 'a topic received a message that is not for topics');
  }

  async #start(ctx: Context): Promise<void> {
    const { system, self } = ctx;
    this.#unsubscribeTopology = system.eventStream.subscribe(ClusterTopology, (topology) => {
      // Not through the mailbox, because the next message of a publisher already goes to the real topic.
      this.#handOverLater(ctx, 0);
      system.root.send(self, topology);
    });
    let subscribers: readonly Subscriber[];
    try {
      subscribers = await this.#deps.store.load(this.#topic);
    } catch (error) {
      // The callers activate the topic again. So it never overwrites a list that it could not read. An error reply would crash Go publishers
      // (cluster.md §8).
      system.limited('topic subscribers')?.error({ topic: this.#topic, err: toError(error) }, 'a topic cannot load its subscribers');
      ctx.stop(self);
      return;
    }
    for (const subscriber of subscribers) {
      const key = subscriberKey(subscriber);
      if (this.#subscribers.has(key)) continue;
      this.#deps.subscriberBytes.add(bytesOf(key));
      this.#subscribers.set(key, { subscriber, isFromMember: true, misses: 0 });
    }
    if (subscribers.length > 0) this.#searchLater(ctx);
    await this.#removePids(({ address }) => this.#deps.members.byAddress(address) === undefined);
  }

  #stop(): void {
    this.#unsubscribeTopology?.();
    this.#searchTimer?.cancel();
    this.#handOverTimer?.cancel();
    this.#endFirstHandOver?.();
    for (const key of this.#subscribers.keys()) this.#remove(key);
  }

  /** Returns false if too little memory is left. */
  #add(key: string, subscriber: Subscriber, isFromMember: boolean): boolean {
    const topicBytes = isFromMember || this.#subscribers.size > 0 ? 0 : TOPIC_BYTES;
    if (!this.#deps.subscriberBytes.reserveFor(isFromMember, bytesOf(key) + topicBytes)) return false;
    this.#topicBytes += topicBytes;
    this.#subscribers.set(key, { subscriber, isFromMember, misses: 0 });
    return true;
  }

  /** Returns false if there is no such subscriber. */
  #remove(key: string): boolean {
    if (!this.#subscribers.delete(key)) return false;
    this.#deps.subscriberBytes.release(bytesOf(key));
    if (this.#subscribers.size === 0) {
      this.#deps.subscriberBytes.release(this.#topicBytes);
      this.#topicBytes = 0;
    }
    return true;
  }

  #searchLater({ self, system }: Context): void {
    this.#searchTimer ??= system.nodeClock.setTimer(() => system.root.send(self, new SearchGone()), SEARCH_INTERVAL_MS);
    this.#searchTimer.unref();
  }

  /** The member list shows when members are gone. Nothing shows it for actors of this process and of other nodes, such as clients. */
  async #searchGone(ctx: Context): Promise<void> {
    await this.#removeIf((entry) => {
      entry.misses = this.#isMissing(entry, ctx) ? entry.misses + 1 : 0;
      return entry.misses >= MAX_MISSES;
    });
    this.#searchTimer = undefined;
    if (this.#subscribers.size > 0) this.#searchLater(ctx);
  }

  #isMissing({ subscriber, isFromMember }: Entry, { system: { deadLetters, registry } }: Context): boolean {
    const { isConnected, members } = this.#deps;
    // Virtual actors subscribe only once, so the subscription must remain while their kind is not in use. But non-members can invent kinds.
    if (!('pid' in subscriber)) return !isFromMember && !members.hosts(subscriber.kind);
    const { pid } = subscriber;
    if (registry.isLocal(pid)) return registry.get(pid) === deadLetters;
    return members.byAddress(pid.address) === undefined && !isConnected(pid.address);
  }

  get #isFallback(): boolean {
    return this.#deps.hosts.hostedKind !== TOPIC_KIND;
  }

  /** Whether this is a fallback topic, and members that host the real topic exist or are expected. */
  get #isReplaced(): boolean {
    return this.#isFallback && !this.#deps.hosts.usesFallback;
  }

  #handOverLater({ self, system }: Context, delayMs: number): void {
    if (!this.#isReplaced || this.#subscribers.size === 0) return;
    this.#endFirstHandOver ??= this.#deps.hosts.beginHandOver(this.#topic);
    this.#handOverTimer ??= system.nodeClock.setTimer(() => system.root.send(self, new HandOver()), delayMs);
    this.#handOverTimer.unref();
  }

  /** Moves the subscriptions to the real topic, because virtual actors subscribe only once. Each stays here until it is confirmed there. */
  async #handOver(ctx: Context): Promise<void> {
    for (const [key, { subscriber }] of this.#subscribers) {
      const reply = await this.#deps.cluster.request(this.#topic, TOPIC_KIND, new SubscribeRequest(subscriber)).catch(toError);
      if (!(reply instanceof SubscribeResponse)) break;
      this.#remove(key);
    }
    this.#endFirstHandOver?.();
    this.#handOverTimer = undefined;
    this.#handOverLater(ctx, HAND_OVER_RETRY_MS);
  }

  #initialize(ctx: Context, { idleTimeoutMs = 0 }: Initialize): void {
    if (idleTimeoutMs > 0) ctx.setReceiveTimeout(Math.min(idleTimeoutMs, MAX_TIMER_MS));
    ctx.respond(new Acknowledge());
  }

  async #subscribe(ctx: Context, subscriber: Subscriber): Promise<void> {
    const { reader } = this.#deps;
    const key = subscriberKey(subscriber);
    const isFromMember = this.#isFromMember(ctx);
    if ('pid' in subscriber && !isFromMember && this.#isOfMember(subscriber.pid)) {
      reader.refuse(this.#topic, {}, 'a node outside the cluster cannot subscribe actors of a member');
      return;
    }
    if (this.#isReplaced) {
      reader.refuse(this.#topic, {}, 'a fallback topic refused a subscription, because other members host the topics');
      return;
    }
    const existing = this.#subscribers.get(key);
    if (existing !== undefined) existing.isFromMember ||= isFromMember;
    else {
      if (this.#subscribers.size >= MAX_SUBSCRIBERS) {
        reader.refuse(this.#topic, {}, `a topic has reached the maximum of ${MAX_SUBSCRIBERS} subscribers`);
        return;
      }
      if (!this.#add(key, subscriber, isFromMember)) {
        reader.refuse(this.#topic, {}, 'refused a subscription: the subscribers of all topics use too much memory');
        return;
      }
      this.#searchLater(ctx);
      await this.#save();
    }
    ctx.respond(new SubscribeResponse());
  }

  async #unsubscribe(ctx: Context, subscriber: Subscriber): Promise<void> {
    const key = subscriberKey(subscriber);
    if (this.#subscribers.get(key)?.isFromMember && !this.#isFromMember(ctx)) {
      this.#deps.reader.refuse(this.#topic, {}, 'a node outside the cluster cannot remove a subscriber of a member');
      return;
    }
    if (this.#remove(key)) await this.#save();
    ctx.respond(new UnsubscribeResponse());
  }

  async #publish(ctx: Context, batch: PubSubBatch): Promise<void> {
    // The application may have stored subscribers and not have started yet. So a fallback topic confirms no message that nobody receives.
    const isRefused = this.#isReplaced || (this.#isFallback && this.#subscribers.size === 0);
    const status = !isRefused && this.#checkMessages(ctx, batch) ? await this.#deliver(ctx, batch) : PublishStatus.Failed;
    ctx.respond(new PublishResponse(status));
  }

  #isFromMember({ sender }: Context): boolean {
    return sender !== undefined && this.#isOfMember(sender);
  }

  /** The actors of a C# client have PIDs on the member that it is connected to. */
  #isOfMember({ address, id }: PID): boolean {
    return this.#deps.members.byAddress(address) !== undefined && !isClientAddress(id);
  }

  /** Members publish types that all members have. From other senders, only messages that are known to be harmless are accepted. */
  #checkMessages(ctx: Context, batch: PubSubBatch): boolean {
    const { guard, reader } = this.#deps;
    const { sender } = ctx;
    const isMember = this.#isFromMember(ctx);
    if (isMember) guard.declarePublished(batch.messages);
    for (const message of batch.messages) {
      const err = guard.contentRefusal(message);
      if (err === undefined) continue;
      const what = isMember
        ? 'refused to publish a message that could crash members'
        : 'refused to publish for a sender that is not a member';
      reader.refuse(this.#topic, { err, sender: sender?.toString() }, what);
      return false;
    }
    return true;
  }

  async #deliver(ctx: Context, batch: PubSubBatch): Promise<PublishStatus> {
    const byAddress = new Map<string, Subscriber[]>();
    const add = (address: string, subscriber: Subscriber) => {
      const subscribers = byAddress.get(address);
      if (subscribers === undefined) byAddress.set(address, [subscriber]);
      else subscribers.push(subscriber);
    };
    const { cluster, dialect } = this.#deps;
    const lookups: Promise<boolean>[] = [];
    for (const { subscriber } of this.#subscribers.values()) {
      if ('pid' in subscriber) add(subscriber.pid.address, subscriber);
      else
        lookups.push(
          cluster.get(subscriber.identity, subscriber.kind).then((found) => {
            if (found.status === 'OK') add(found.pid.address, subscriber);
            return found.status === 'OK';
          }),
        );
    }
    const found = await Promise.all(lookups);
    if (found.includes(false) && dialect.pubSub.failsWithoutEverySubscriber) return PublishStatus.Failed;
    for (const [address, subscribers] of byAddress)
      ctx.request(new PID(address, dialect.names.pubSubDelivery), new DeliverBatchRequest(subscribers, batch, this.#topic));
    return PublishStatus.Ok;
  }

  async #removeFailing(ctx: Context, { invalidDeliveries }: NotifyAboutFailingSubscribersRequest): Promise<void> {
    const failing = new Set<string>();
    for (const { subscriber, status } of invalidDeliveries) {
      const key = subscriberKey(subscriber);
      if (status === DeliveryStatus.SubscriberNoLongerReachable) failing.add(key);
      this.#deps.logger.debug({ topic: this.#topic, subscriber: key, status }, 'a subscriber did not accept a batch');
    }
    // Nodes outside the cluster can report only their own subscribers.
    const isFromMember = this.#isFromMember(ctx);
    await this.#removePids((pid) => failing.has(pid.toString()) && (isFromMember || pid.address === ctx.sender?.address));
    ctx.respond(new NotifyAboutFailingSubscribersResponse());
  }

  /**
   * Removes the subscribers of a member that has no delivery actor or no longer exists. An unreachable member may return, so its
   * subscribers stay.
   */
  #onDeadLetter({ target, reason }: DeadLetterResponse): Promise<void> | undefined {
    if (target?.id !== this.#deps.dialect.names.pubSubDelivery) return undefined;
    const { address } = target;
    const lost = reason === undefined || (reason.code === 'UNREACHABLE' && this.#deps.members.byAddress(address) === undefined);
    return lost ? this.#removePids((pid) => pid.address === address) : undefined;
  }

  /** Virtual actors stay subscribed, because they are activated again on other members. */
  #removePids(isGone: (pid: PID) => boolean): Promise<void> {
    return this.#removeIf(({ subscriber }) => 'pid' in subscriber && isGone(subscriber.pid));
  }

  async #removeIf(isGone: (entry: Entry) => boolean): Promise<void> {
    const before = this.#subscribers.size;
    for (const [key, entry] of this.#subscribers) if (isGone(entry)) this.#remove(key);
    const removed = before - this.#subscribers.size;
    if (removed === 0) return;
    this.#deps.logger.info({ topic: this.#topic, removed }, 'removed lost subscribers from a topic');
    await this.#save();
  }

  async #save(): Promise<void> {
    try {
      await this.#deps.store.save(
        this.#topic,
        Array.from(this.#subscribers.values(), ({ subscriber }) => subscriber),
      );
    } catch (error) {
      this.#deps.logger.error({ topic: this.#topic, err: toError(error) }, 'the subscribers of a topic could not be saved');
    }
  }
}

/** Approximate memory of a subscriber, whose names are also in its key. */
function bytesOf(key: string): number {
  return heldBytes(key, key);
}
