import { type EncodedMessage, MessageMemory, type PID, SizedMessage } from '../actor/index.ts';

// The messages of cluster pub-sub (cluster.md §8). In C# and Go they differ only in their package.

/** The kind of topics. The identity is the name of the topic. Every member hosts this kind. */
export const TOPIC_KIND = 'prototopic';
/** The kind of topics that only protogate calls (`TopicHosts`). It has no `$`, because a pod needs a label with a kind to count as a Go member. */
export const FALLBACK_TOPIC_KIND = 'protogate-topic';

/** An actor or a virtual actor that receives the messages of a topic. */
export type Subscriber = { readonly pid: PID } | { readonly identity: string; readonly kind: string };

/** A batching producer sends this message before its first batch. */
export class Initialize {
  /** The topic stops after this time without messages. If undefined, it never stops. */
  readonly idleTimeoutMs: number | undefined;
  constructor(idleTimeoutMs: number | undefined) {
    this.idleTimeoutMs = idleTimeoutMs;
  }
}

export class Acknowledge {}

export class SubscribeRequest {
  readonly subscriber: Subscriber;
  constructor(subscriber: Subscriber) {
    this.subscriber = subscriber;
  }
}

export class SubscribeResponse {}

export class UnsubscribeRequest {
  readonly subscriber: Subscriber;
  constructor(subscriber: Subscriber) {
    this.subscriber = subscriber;
  }
}

export class UnsubscribeResponse {}

/** From the publisher to the topic. On the wire the names of all three batch messages end in `Transport`. */
export class PubSubBatch extends SizedMessage {
  readonly messages: readonly EncodedMessage[];
  /** The encoded messages. Set after the batch was read or written for the first time. A topic sends the same bytes to every member. */
  encoded: Uint8Array | undefined;
  #memory: MessageMemory | undefined;
  constructor(messages: readonly EncodedMessage[], encoded?: Uint8Array) {
    super();
    this.messages = messages;
    this.encoded = encoded;
  }

  get memory(): MessageMemory {
    this.#memory ??= new MessageMemory(this.messages.reduce((bytes, message) => bytes + message.memory.bytes, 0));
    return this.#memory;
  }
}

export const PublishStatus = { Ok: 0, Failed: 1 } as const;
export type PublishStatus = (typeof PublishStatus)[keyof typeof PublishStatus];

export class PublishResponse {
  readonly status: number;
  constructor(status: number = PublishStatus.Ok) {
    this.status = status;
  }
}

/** From the topic to the delivery actor of a member. */
export class DeliverBatchRequest extends SizedMessage {
  readonly subscribers: readonly Subscriber[];
  readonly batch: PubSubBatch;
  readonly topic: string;
  constructor(subscribers: readonly Subscriber[], batch: PubSubBatch, topic: string) {
    super();
    this.subscribers = subscribers;
    this.batch = batch;
    this.topic = topic;
  }

  get memory(): MessageMemory {
    return this.batch.memory;
  }
}

/** From the delivery actor to a subscriber. The runtime passes the messages to the actor one by one and replies with PublishResponse. */
export class PubSubAutoRespondBatch extends SizedMessage {
  readonly batch: PubSubBatch;
  constructor(batch: PubSubBatch) {
    super();
    this.batch = batch;
  }

  get memory(): MessageMemory {
    return this.batch.memory;
  }
}

export const DeliveryStatus = { Delivered: 0, SubscriberNoLongerReachable: 1, Timeout: 2, OtherError: 127 } as const;
export type DeliveryStatus = (typeof DeliveryStatus)[keyof typeof DeliveryStatus];

export interface SubscriberDeliveryReport {
  readonly subscriber: Subscriber;
  readonly status: number;
}

/** From the delivery actor to the topic. */
export class NotifyAboutFailingSubscribersRequest {
  readonly invalidDeliveries: readonly SubscriberDeliveryReport[];
  constructor(invalidDeliveries: readonly SubscriberDeliveryReport[]) {
    this.invalidDeliveries = invalidDeliveries;
  }
}

export class NotifyAboutFailingSubscribersResponse {}
