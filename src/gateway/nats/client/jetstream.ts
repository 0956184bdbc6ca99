// The JetStream API, as far as the gateway uses it. The fields have the names of the server's JSON. Times are in ns.
import type { Headers, Message } from './message.ts';

export interface StreamInfo {
  readonly config: StreamConfig;
  readonly created: string;
  /** Has no name on a single server. */
  readonly cluster?: { readonly name?: string; readonly leader?: string };
  readonly state: {
    readonly messages: number;
    readonly bytes: number;
    readonly last_seq: number;
    /** Number of messages for each subject that matches `subjects_filter`. */
    readonly subjects?: Readonly<Record<string, number>>;
  };
}

export interface StreamConfig {
  readonly name: string;
  /** Missing when the stream only copies other streams. */
  readonly subjects?: readonly string[];
  readonly retention: 'limits' | 'interest' | 'workqueue';
  readonly storage: 'file' | 'memory';
  readonly num_replicas: number;
  /** What a full stream drops: its oldest messages, or new ones. */
  readonly discard: 'old' | 'new';
  readonly max_age: number;
  readonly max_msgs: number;
  readonly max_bytes: number;
  readonly max_msgs_per_subject: number;
  /** Without it, `max_msgs_per_subject` drops the oldest messages, whatever `discard` says. */
  readonly discard_new_per_subject?: boolean;
  /** -1 = no limit. */
  readonly max_msg_size: number;
  readonly duplicate_window: number;
  readonly placement?: { cluster: string; tags: string[] };
  readonly mirror?: { readonly name: string };
  readonly sources?: readonly { readonly name: string }[];
  readonly subject_transform?: { readonly src?: string; readonly dest: string };
  readonly compression?: string;
  readonly no_ack?: boolean;
  readonly sealed?: boolean;
  readonly allow_rollup_hdrs?: boolean;
  readonly allow_msg_ttl?: boolean;
  readonly allow_msg_counter?: boolean;
  readonly allow_msg_schedules?: boolean;
  readonly persist_mode?: string;
  /** Since 2.11, the leader adds its version. */
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface ConsumerInfo {
  readonly config: ConsumerConfig;
  readonly delivered: { readonly consumer_seq: number; readonly stream_seq: number };
  readonly ack_floor: { readonly consumer_seq: number };
  readonly num_ack_pending: number;
  /** Unacknowledged messages that were delivered more than once. */
  readonly num_redelivered: number;
  readonly num_pending: number;
}

export interface ConsumerConfig {
  readonly durable_name?: string;
  readonly ack_policy: 'none' | 'all' | 'explicit' | '';
  readonly deliver_policy: 'all' | 'last' | 'new' | 'by_start_sequence' | 'by_start_time' | 'last_per_subject';
  /** Set for push consumers only. */
  readonly deliver_subject?: string;
  readonly ack_wait?: number;
  readonly backoff?: readonly number[];
  readonly max_ack_pending?: number;
  readonly max_deliver?: number;
  readonly max_batch?: number;
  readonly max_expires?: number;
  readonly headers_only?: boolean;
  readonly filter_subject?: string;
  readonly filter_subjects?: readonly string[];
}

interface AccountUsage {
  readonly streams: number;
  readonly limits: { readonly max_streams: number; readonly max_bytes_required: boolean | number };
}

/** Manages streams and durable consumers. */
export interface JetStreamManager {
  getAccountInfo(): Promise<AccountUsage & { readonly tiers?: { readonly R1?: AccountUsage; readonly R3?: AccountUsage } }>;
  readonly streams: {
    info(stream: string, options?: { readonly subjects_filter: string }): Promise<StreamInfo>;
    add(config: Partial<StreamConfig>): Promise<StreamInfo>;
    purge(stream: string, options?: { readonly filter: string }): Promise<{ readonly purged: number }>;
    /** Lists the streams that store the subject, page by page. */
    names(subject: string): { next(): Promise<string[]> };
    /** With `next_by_subj`, returns the first message from `seq` on that matches this pattern. */
    getMessage(
      stream: string,
      query: { readonly seq: number; readonly next_by_subj?: string } | { readonly last_by_subj: string },
    ): Promise<StoredMessage>;
    deleteMessage(stream: string, sequence: number, erase: boolean): Promise<boolean>;
  };
  readonly consumers: {
    info(stream: string, durable: string): Promise<ConsumerInfo>;
    add(stream: string, config: Partial<ConsumerConfig>): Promise<ConsumerInfo>;
  };
}

/** A message that was read from a stream without a consumer. */
export interface StoredMessage {
  readonly subject: string;
  readonly seq: number;
  readonly time: Date;
  readonly header: Headers;
  readonly data: Uint8Array;
}

/**
 * A message that a durable consumer delivered. An acknowledgement is a message to its `reply` subject. The messages of the library always have
 * this field, although it is missing in their type.
 */
export interface StreamMessage extends Message {
  /** Sequence of the message in the stream. */
  readonly seq: number;
  /** Parsed for every read. */
  readonly info: {
    readonly stream: string;
    readonly streamSequence: number;
    readonly deliverySequence: number;
    readonly deliveryCount: number;
    readonly timestampNanos: number;
  };
}

/** Publishes to streams. */
export interface JetStreamClient {
  /** `$JS.API`, or the prefix of a domain. */
  readonly apiPrefix: string;
  publish(subject: string, data: Uint8Array, options?: Partial<StreamPublishOptions>): Promise<PublishAck>;
}

export interface StreamPublishOptions {
  readonly headers: Headers;
  /** The stream drops a message whose id it already has. */
  readonly msgID: string;
  /** `lastSubjectSequence: 0`: the stream must have no message with this subject. */
  readonly expect: { readonly streamName?: string; readonly lastSubjectSequence?: number };
}

/** The acknowledgement of a stream. */
export interface PublishAck {
  readonly stream: string;
  readonly seq: number;
  /** True when the stream dropped the message because it already has its id. */
  readonly duplicate: boolean;
}

/**
 * Whether the reply names a message in a stream. The library accepts any JSON, from any subscriber. A replicated stream (2.10) also reports
 * an id as a duplicate that it has refused or not stored yet, with the sequence 0.
 */
export function isStored({ stream, seq }: PublishAck): boolean {
  return typeof stream === 'string' && Number.isSafeInteger(seq) && seq > 0;
}

export function nanos(ms: number): number {
  return Math.round(ms * 1e6);
}
