import { setImmediate as turn } from 'node:timers/promises';
import { ByteBudget } from '../../../common/byte-budget.ts';
import type { ProtogateError } from '../../../common/errors.ts';
import { within } from '../../../common/waiting.ts';
import {
  type Actor,
  ActorProcess,
  type ActorSystem,
  type Context,
  DEFAULT_MAILBOX_LIMIT,
  EncodedMessage,
  type PID,
  Touch,
} from '../../actor/index.ts';
import {
  DeliverBatchRequest,
  DeliveryStatus,
  NotifyAboutFailingSubscribersRequest,
  PublishResponse,
  PubSubAutoRespondBatch,
  type PubSubBatch,
  type Subscriber,
  type SubscriberDeliveryReport,
  UnsubscribeRequest,
} from '../../dialects/index.ts';
import type { ActorCalls } from '../calls/actor-calls.ts';
import type { BatchReader } from './batch-reader.ts';
import { subscriberKey } from './subscriber-store.ts';
import type { TopicHosts } from './topic-hosts.ts';

/** Time limit for a subscriber to confirm a batch, in ms, as in C# and Go. */
const SUBSCRIBER_TIMEOUT_MS = 5000;
const REPORT_TIMEOUT_MS = 15_000;
/**
 * Maximum number of unconfirmed messages per subscriber, the same as the limit of its mailbox. Further batches for this subscriber are
 * dropped.
 */
const MAX_UNCONFIRMED = DEFAULT_MAILBOX_LIMIT;
/** Maximum memory of the batches that some subscriber has not confirmed. Further batches are dropped. */
const MAX_UNCONFIRMED_BYTES = 256 * 1024 * 1024;
/** Number of messages to deliver before the event loop can do other work. */
const MESSAGES_PER_TURN = 10_000;
const TOUCH = new Touch();

export interface DeliveryActorDeps {
  readonly system: ActorSystem;
  readonly reader: BatchReader;
  readonly cluster: ActorCalls;
  readonly hosts: Pick<TopicHosts, 'kind'>;
  /** See PubSubDialect. */
  readonly takesReports: boolean;
  /** Ids of system actors. They are never subscribers. */
  readonly protectedIds: ReadonlySet<string>;
}

/**
 * The actor `$pubsub-delivery`. It receives batches from topics on any member, delivers them to the subscribers in this process, and
 * reports subscribers that it could not reach. It never replies: C# treats any reply as a lost subscriber (cluster.md §8).
 */
export class DeliveryActor implements Actor {
  readonly #deps: DeliveryActorDeps;
  /** Number of unconfirmed messages by subscriber. */
  readonly #unconfirmed = new Map<string, number>();
  /** Running lookups of virtual actors, by subscriber. */
  readonly #lookups = new Map<string, Promise<unknown>>();
  readonly #memory = new ByteBudget(MAX_UNCONFIRMED_BYTES);

  constructor(deps: DeliveryActorDeps) {
    this.#deps = deps;
  }

  receive({ message }: Context): void | Promise<void> {
    if (message instanceof DeliverBatchRequest) return this.#deliver(message);
    if (message instanceof EncodedMessage)
      this.#deps.reader.refuse('', { typeName: message.typeName }, 'the pub-sub delivery actor received a message that is not a batch');
  }

  /** Resolves when all messages are in the mailboxes. Confirmations arrive later. */
  async #deliver({ subscribers, batch, topic }: DeliverBatchRequest): Promise<void> {
    const { bytes } = batch.memory;
    if (!this.#memory.reserve(bytes)) {
      this.#deps.reader.refuse(topic, {}, 'the subscribers here are too slow: dropped a batch for all of them');
      return;
    }
    const messages = this.#deps.reader.read(batch, topic);
    const reports: Promise<SubscriberDeliveryReport>[] = [];
    let sent = 0;
    // A peer may list a subscriber more than once. It still receives each message once.
    for (const [key, subscriber] of new Map(subscribers.map((each) => [subscriberKey(each), each]))) {
      reports.push(this.#deliverTo(subscriber, key, batch, messages, topic).then((status) => ({ subscriber, status })));
      sent += messages.length;
      if (sent < MESSAGES_PER_TURN) continue;
      sent = 0;
      await turn();
    }
    void Promise.all(reports).then((all) => {
      this.#memory.release(bytes);
      this.#report(topic, all);
    });
  }

  /** Never rejects. */
  async #deliverTo(
    subscriber: Subscriber,
    key: string,
    batch: PubSubBatch,
    messages: readonly unknown[],
    topic: string,
  ): Promise<DeliveryStatus> {
    const unconfirmed = this.#unconfirmed.get(key) ?? 0;
    if (unconfirmed + messages.length > MAX_UNCONFIRMED && unconfirmed > 0) {
      this.#deps.reader.refuse(topic, { subscriber: key }, 'a subscriber is too slow: dropped a batch for it');
      return DeliveryStatus.Timeout;
    }
    this.#unconfirmed.set(key, unconfirmed + messages.length);
    try {
      return await ('pid' in subscriber ? this.#toPid(subscriber.pid, messages, topic) : this.#toIdentity(subscriber, key, batch));
    } finally {
      const left = (this.#unconfirmed.get(key) ?? 0) - messages.length;
      if (left > 0) this.#unconfirmed.set(key, left);
      else this.#unconfirmed.delete(key);
    }
  }

  async #toPid(pid: PID, messages: readonly unknown[], topic: string): Promise<DeliveryStatus> {
    const { system, protectedIds, reader } = this.#deps;
    const process = system.registry.isLocal(pid) ? system.registry.find(pid.id) : undefined;
    if (process === undefined && system.registry.isLocal(pid)) return DeliveryStatus.SubscriberNoLongerReachable;
    if (!(process instanceof ActorProcess) || protectedIds.has(pid.id)) {
      reader.refuse(topic, { subscriber: pid.toString() }, 'refused to deliver to a subscriber that is not a local actor');
      return DeliveryStatus.OtherError;
    }
    for (const message of messages) process.sendUserMessage(pid, message);
    try {
      // Every actor replies to a Touch after it has handled the messages before it.
      await system.root.requestAsync(pid, TOUCH, { timeoutMs: SUBSCRIBER_TIMEOUT_MS, background: true });
      return DeliveryStatus.Delivered;
    } catch (error) {
      const isStopped = system.registry.find(pid.id) === undefined;
      return isStopped ? DeliveryStatus.SubscriberNoLongerReachable : statusOf(error);
    }
  }

  async #toIdentity({ identity, kind }: { identity: string; kind: string }, key: string, batch: PubSubBatch): Promise<DeliveryStatus> {
    try {
      // A request that finds the location in the cache would overtake one that still waits for it. So all batches wait in the same way.
      const lookup = this.#lookups.get(key) ?? this.#deps.cluster.get(identity, kind).finally(() => this.#lookups.delete(key));
      this.#lookups.set(key, lookup);
      const deadlineMs = performance.now() + SUBSCRIBER_TIMEOUT_MS;
      await within(lookup, SUBSCRIBER_TIMEOUT_MS);
      const message = new PubSubAutoRespondBatch(batch);
      const reply = await this.#deps.cluster.request(identity, kind, message, { timeoutMs: Math.max(1, deadlineMs - performance.now()) });
      return reply instanceof PublishResponse ? DeliveryStatus.Delivered : DeliveryStatus.OtherError;
    } catch (error) {
      return statusOf(error);
    }
  }

  #report(topic: string, reports: readonly SubscriberDeliveryReport[]): void {
    if (this.#deps.takesReports) {
      const failed = reports.filter(({ status }) => status !== DeliveryStatus.Delivered);
      if (failed.length > 0) this.#notifyTopic(topic, new NotifyAboutFailingSubscribersRequest(failed));
      return;
    }
    for (const { subscriber, status } of reports)
      if (status === DeliveryStatus.SubscriberNoLongerReachable) this.#notifyTopic(topic, new UnsubscribeRequest(subscriber));
  }

  #notifyTopic(topic: string, message: object): void {
    const { cluster, hosts, system } = this.#deps;
    cluster
      .request(topic, hosts.kind, message, { timeoutMs: REPORT_TIMEOUT_MS })
      .catch((err: unknown) => system.logger.debug({ topic, err }, 'failing subscribers could not be reported to the topic'));
  }
}

function statusOf(error: unknown): DeliveryStatus {
  return (error as ProtogateError).code === 'TIMEOUT' ? DeliveryStatus.Timeout : DeliveryStatus.OtherError;
}
