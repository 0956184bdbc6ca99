import { ByteBudget } from '../../../common/byte-budget.ts';
import { inPlaceOf, notApplied, ProtogateError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { within } from '../../../common/waiting.ts';
import {
  type ActorSystem,
  boundedMailbox,
  type Context,
  EncodedMessage,
  LOCAL_ADDRESS,
  PID,
  Props,
  Restarting,
  Started,
  Stopped,
  Stopping,
  Touch,
} from '../../actor/index.ts';
import {
  Acknowledge,
  type ClusterDialect,
  FALLBACK_TOPIC_KIND,
  Initialize,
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
import type { Remote } from '../../remote/index.ts';
import { type ClusterKind, kindName } from '../activations/kind.ts';
import type { ActorCalls } from '../calls/actor-calls.ts';
import { type ClusterRequestOptions, DEFAULT_TIMEOUT_MS } from '../calls/request.ts';
import type { MemberList } from '../members/member-list.ts';
import { ClusterTopology } from '../members/topology.ts';
import { BatchReader } from './batch-reader.ts';
import { BatchingProducer, type BatchingProducerOptions } from './batching-producer.ts';
import { DeliveryActor } from './delivery-actor.ts';
import { noStore, type SubscriberStore, subscriberKey } from './subscriber-store.ts';
import { SubscribingActor } from './subscribing-actor.ts';
import { MAX_TIMER_MS, TopicActor, type TopicActorDeps } from './topic-actor.ts';
import { NO_TOPIC_HOSTS, TopicHosts } from './topic-hosts.ts';

/** Interval in which subscriptions of local actors are renewed, in ms. */
const RENEW_INTERVAL_MS = 10_000;
/** Maximum number of batches that wait for delivery here. */
const MAX_PENDING_BATCHES = 100_000;
/** Maximum memory for the subscribers of all topics on this member. */
const MAX_SUBSCRIBER_BYTES = 128 * 1024 * 1024;
/** Maximum size of a batch. The rest of a 4 MiB frame is for the list of subscribers. */
const MAX_BATCH_BYTES = 3 * 1024 * 1024;

/** Receives published messages one by one: an object if the type has a codec, otherwise an EncodedMessage. */
export type SubscriberHandler = (message: unknown, ctx: Context) => void | Promise<void>;

/** One subscriber of one topic. */
export interface Subscription {
  readonly topic: string;
  readonly subscriber: Subscriber;
  /** Like `pubSub.unsubscribe`. If the subscriber is a handler, its actor stops too, even when the topic cannot be reached. */
  unsubscribe(options?: ClusterRequestOptions): Promise<void>;
}

export interface PubSubDeps {
  readonly system: ActorSystem;
  readonly remote: Pick<Remote, 'guard' | 'isConnected' | 'knownPeers' | 'protectedIds' | 'serialization' | 'stats'>;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly logger: Logger;
  /** See `ClusterOptions.hostTopics`. */
  readonly hostTopics: boolean | undefined;
  readonly store: SubscriberStore | undefined;
  readonly cluster: ActorCalls;
}

/**
 * The topics of one cluster. A message published by any member goes to all subscribers on all members (cluster.md §8). Delivery is at most
 * once: while a subscriber, its member, or the member with the topic is unavailable, the subscriber misses messages.
 */
export class PubSub {
  /** The kind of the topic actors. A member hosts it. */
  readonly topics: ClusterKind;
  readonly #deps: PubSubDeps;
  readonly #reader: BatchReader;
  readonly #hosts: TopicHosts;
  /** Subscriptions of actors in this process. */
  readonly #localSubscriptions = new Map<string, { readonly topic: string; readonly pid: PID; readonly controller: AbortController }>();
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: PubSubDeps) {
    const { cluster, dialect, logger, members, remote, store = noStore } = deps;
    const { guard, serialization, stats } = remote;
    this.#deps = deps;
    this.#hosts = new TopicHosts(deps.hostTopics);
    this.#reader = new BatchReader(serialization, stats, logger);
    for (const [type, codec] of dialect.pubSub.codecs) serialization.registerClass(type, codec);
    const topicDeps: TopicActorDeps = {
      cluster,
      dialect,
      members,
      guard,
      hosts: this.#hosts,
      // Fallback topics must not change the lists of the real topics.
      store: deps.hostTopics === true ? store : noStore,
      reader: this.#reader,
      logger,
      subscriberBytes: new ByteBudget(MAX_SUBSCRIBER_BYTES),
      isConnected: (address) => remote.isConnected(address) || remote.knownPeers.hasStreamFrom(address),
    };
    this.topics = { names: this.#hosts.hostedKind, create: ({ identity }) => new TopicActor(identity, topicDeps) };
  }

  /** Whether this process uses fallback topics, because it has never seen a member that hosts topics (`ClusterOptions.hostTopics`). */
  get usesFallback(): boolean {
    return this.#hosts.usesFallback;
  }

  /** Returns a kind whose actors also accept batches of published messages. */
  subscribing(kind: ClusterKind): ClusterKind {
    const name = kindName(kind, this.#deps.dialect.name);
    if (name === TOPIC_KIND || name === FALLBACK_TOPIC_KIND)
      throw new ProtogateError('CONFIG_INVALID', `the kind ${name} is reserved for topics: to store subscribers, set subscriberStore`);
    return { ...kind, create: (init) => new SubscribingActor(kind.create(init), this.#reader, init.cluster.system.root) };
  }

  /** Starts to deliver messages to subscribers in this process. */
  start(): void {
    const { cluster, dialect, remote, system } = this.#deps;
    const { pubSubDelivery } = dialect.names;
    const { protectedIds } = remote;
    const { takesReports } = dialect.pubSub;
    const actor = () => new DeliveryActor({ system, reader: this.#reader, cluster, hosts: this.#hosts, takesReports, protectedIds });
    const mailbox = boundedMailbox({ limit: MAX_PENDING_BATCHES });
    system.root.spawnNamed(Props.fromProducer(actor).withMailbox(mailbox), pubSubDelivery);
    protectedIds.add(pubSubDelivery);
    this.#timer = setInterval(() => this.#renew(), RENEW_INTERVAL_MS).unref();
    system.eventStream.subscribe(ClusterTopology, ({ members }) => {
      this.#hosts.update(members);
      this.#renew();
    });
  }

  close(): void {
    clearInterval(this.#timer);
    for (const key of this.#localSubscriptions.keys()) this.#release(key);
  }

  /** Like `publishBatch`, for one message. */
  publish(topic: string, message: unknown, options?: ClusterRequestOptions): Promise<void> {
    return this.publishBatch(topic, [message], options);
  }

  /**
   * Publishes messages. Resolves when the topic has accepted them, before the subscribers receive them. Each subscriber receives them in
   * order.
   * @throws UNREACHABLE (no member is available, a fallback topic has no subscriber, or with C# a subscribed virtual actor cannot be
   * found); NO_SUCH_KIND (no member hosts topics);
   * TIMEOUT; TOO_LARGE; WIRE_REFUSED (peers may not know the type); the signal's reason
   */
  async publishBatch(topic: string, messages: readonly unknown[], options?: ClusterRequestOptions): Promise<void> {
    return this.#publish(
      topic,
      messages.map((message) => this.#encode(message)),
      options,
    );
  }

  /**
   * Subscribes a handler, an actor or a virtual actor to a topic. Subscribing it twice has no further effect.
   *
   * The topic is an actor itself. When it moves or restarts, it loses its subscribers, unless a `SubscriberStore` keeps them. Subscriptions
   * of handlers and of actors in this process are therefore renewed after each member change and every 10 s. Subscriptions of virtual
   * actors are not renewed.
   * @throws TIMEOUT; UNREACHABLE; NO_SUCH_KIND (no member hosts topics); the signal's reason
   */
  async subscribe(topic: string, to: SubscriberHandler | Subscriber | PID, options?: ClusterRequestOptions): Promise<Subscription> {
    const spawned = typeof to === 'function' ? this.#deps.system.root.spawn(Props.fromFunction((ctx) => handle(to, ctx))) : undefined;
    const subscriber = this.#withAddress(spawned ?? (to as Subscriber | PID));
    const end = () => spawned && this.#deps.system.root.poison(spawned);
    try {
      await this.#request(topic, new SubscribeRequest(subscriber), SubscribeResponse, options);
    } catch (error) {
      end();
      throw error;
    }
    if ('pid' in subscriber && this.#deps.system.registry.isLocal(subscriber.pid))
      this.#localSubscriptions.set(subscriptionKey(topic, subscriber), { topic, pid: subscriber.pid, controller: new AbortController() });
    return {
      topic,
      subscriber,
      unsubscribe: (each) => this.unsubscribe(topic, subscriber, each).finally(end),
    };
  }

  /** Removes a subscription. Has no effect if there is none. @throws TIMEOUT; UNREACHABLE; the signal's reason */
  async unsubscribe(topic: string, from: Subscriber | PID, options?: ClusterRequestOptions): Promise<void> {
    const subscriber = this.#withAddress(from);
    this.#release(subscriptionKey(topic, subscriber));
    await this.#request(topic, new UnsubscribeRequest(subscriber), UnsubscribeResponse, options);
  }

  /** Creates a producer that publishes many messages to one topic in batches. */
  batchingProducer(topic: string, options?: BatchingProducerOptions): BatchingProducer {
    return new BatchingProducer(
      {
        topic,
        encode: (message) => this.#encode(message),
        initialize: (idleTimeoutMs, limits) => this.#request(topic, new Initialize(idleTimeoutMs), Acknowledge, limits).then(() => {}),
        publish: (messages, limits) => this.#publish(topic, messages, limits),
      },
      options,
    );
  }

  async #publish(topic: string, messages: readonly EncodedMessage[], options: ClusterRequestOptions | undefined): Promise<void> {
    const bytes = messages.reduce((sum, { data, typeName }) => sum + data.length + typeName.length, 0);
    if (bytes > MAX_BATCH_BYTES)
      throw notApplied(
        new ProtogateError('TOO_LARGE', `a batch of ${bytes} bytes for the topic ${topic}; publish at most ${MAX_BATCH_BYTES} at a time`),
      );
    const isFallback = this.usesFallback;
    const { status } = await this.#request(topic, new PubSubBatch(messages), PublishResponse, options);
    if (status !== PublishStatus.Ok && isFallback)
      throw new ProtogateError(
        'UNREACHABLE',
        `no member hosts topics, and the fallback for ${topic} has no subscribers or cannot deliver`,
        {
          remedy: NO_TOPIC_HOSTS,
        },
      );
    if (status !== PublishStatus.Ok)
      throw new ProtogateError('UNREACHABLE', `the topic ${topic} could not deliver: a virtual actor subscribed to it cannot be found`);
  }

  #encode(message: unknown): EncodedMessage {
    const { remote } = this.#deps;
    const { typeName, data, serializerId } = remote.serialization.serialize(message);
    const encoded = message instanceof EncodedMessage ? message : new EncodedMessage(typeName, data, serializerId);
    const refusal = remote.guard.contentRefusal(encoded);
    if (refusal !== undefined) throw notApplied(refusal);
    return encoded;
  }

  async #request<T>(topic: string, message: object, replyType: new () => T, options: ClusterRequestOptions | undefined): Promise<T> {
    const handOver = this.#hosts.handOverOf(topic);
    if (handOver !== undefined) options = await afterHandOver(topic, handOver, options);
    const reply = await this.#deps.cluster.request(topic, this.#hosts.kind, message, options).catch((error: unknown) => {
      if (!(error instanceof ProtogateError) || error.code !== 'NO_SUCH_KIND') throw error;
      throw inPlaceOf(error, new ProtogateError('NO_SUCH_KIND', `no member hosts the topic ${topic}`, { remedy: NO_TOPIC_HOSTS }));
    });
    if (reply instanceof replyType) return reply;
    throw new ProtogateError(
      'WIRE_MALFORMED',
      `the topic ${topic} replied to ${message.constructor.name} with an unexpected message instead of ${replyType.name}`,
    );
  }

  /** Adds the address of this member to PIDs that were created before it had one. Topics on other members need the address. */
  #withAddress(subscriber: Subscriber | PID): Subscriber {
    const pid = subscriber instanceof PID ? subscriber : 'pid' in subscriber ? subscriber.pid : undefined;
    if (pid === undefined) return subscriber as Subscriber;
    return { pid: pid.address === LOCAL_ADDRESS ? new PID(this.#deps.system.address, pid.id) : pid };
  }

  #renew(): void {
    const { cluster, logger, system } = this.#deps;
    for (const [key, { topic, pid, controller }] of this.#localSubscriptions) {
      if (system.registry.find(pid.id) === undefined) {
        this.#release(key);
        continue;
      }
      cluster
        .request(topic, this.#hosts.kind, new SubscribeRequest({ pid }), { timeoutMs: RENEW_INTERVAL_MS, signal: controller.signal })
        .catch((err: unknown) => {
          if (!controller.signal.aborted) logger.warn({ topic, pid: pid.toString(), err }, 'a subscription could not be renewed; retrying');
        });
    }
  }

  #release(key: string): void {
    this.#localSubscriptions.get(key)?.controller.abort();
    this.#localSubscriptions.delete(key);
  }
}

/** Returns the options with the remaining time. @throws TIMEOUT; the signal's reason */
async function afterHandOver(topic: string, handOver: Promise<void>, options: ClusterRequestOptions = {}): Promise<ClusterRequestOptions> {
  const { timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options;
  const deadlineMs = performance.now() + timeoutMs;
  if (
    await within(
      handOver.then(() => true),
      Math.min(timeoutMs, MAX_TIMER_MS),
      signal,
    )
  )
    return { ...options, timeoutMs: Math.max(1, deadlineMs - performance.now()) };
  throw notApplied(new ProtogateError('TIMEOUT', `the subscriptions of the topic ${topic} are still moving to another member: try again`));
}

function subscriptionKey(topic: string, subscriber: Subscriber): string {
  return `${topic}\n${subscriberKey(subscriber)}`;
}

/** Lifecycle messages are not passed to the handler. */
function handle(handler: SubscriberHandler, ctx: Context): void | Promise<void> {
  const { message } = ctx;
  for (const own of [Started, Touch, Restarting, Stopping, Stopped]) if (message instanceof own) return;
  return handler(message, ctx);
}
