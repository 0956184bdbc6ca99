import type { NatsConnection } from '../nats/client/connection.ts';
import { nanos } from '../nats/client/jetstream.ts';
import type { Message } from '../nats/client/message.ts';
import { ReplySubjects } from '../nats/reply-subjects.ts';

/** Statistics of one endpoint since its start. */
export interface EndpointStats {
  readonly name: string;
  readonly subject: string;
  /** Queue group. */
  readonly queue: string;
  /** Shown by INFO. */
  readonly metadata: Readonly<Record<string, string>>;
  readonly requests: number;
  readonly errors: number;
  /** Empty when there was no error. */
  readonly lastError: string;
  /** Sum of the times from receiving a request to sending its reply. */
  readonly processingMs: number;
}

export interface MicroServiceOptions {
  readonly connection: NatsConnection;
  /** @default protogate */
  readonly name?: string;
  /** Allowed reply subjects. @default those of a gateway without routes */
  readonly replies?: Pick<ReplySubjects, 'allows'>;
  /** Id of this process, without dots and spaces. */
  readonly id: string;
  /** Version, for example `1.2.3`. */
  readonly version: string;
  readonly description?: string;
  /** Part of every PING, INFO and STATS reply. @default empty */
  readonly metadata?: Readonly<Record<string, string>>;
  /** Called for each PING. */
  readonly onPing?: (message: Message) => void;
  /** Called for each INFO and STATS. */
  readonly endpoints: () => readonly EndpointStats[];
  /** Wall clock in ms. @default Date.now */
  readonly now?: () => number;
}

const UTF8 = new TextEncoder();
/** Maximum age of a reply. Any client can send requests, and a reply lists all kinds. */
const MAX_AGE_MS = 1000;

/**
 * Implements NATS service discovery (ADR-32: `$SRV.PING|INFO|STATS[.name[.id]]`), so that `nats micro ls/info/stats` shows the gateway.
 *
 * It does not use the services API of the client library. That API measures only the synchronous part of a handler, so its statistics would
 * show no duration and no errors.
 */
export class MicroService {
  readonly #options: MicroServiceOptions;
  readonly #identity: { readonly name: string; readonly id: string; readonly version: string; readonly metadata: object };
  readonly #started: string;
  readonly #unsubscribe: readonly (() => Promise<void>)[];

  /** Starts to reply. */
  constructor(options: MicroServiceOptions) {
    this.#options = options;
    const { connection, name = 'protogate', id, version, metadata = {}, onPing, replies = new ReplySubjects() } = options;
    this.#identity = { name, id, version, metadata };
    this.#started = new Date((options.now ?? Date.now)()).toISOString();
    const replyTo = { PING: () => this.#ping(), INFO: () => this.#info(), STATS: () => this.#stats() };
    this.#unsubscribe = Object.entries(replyTo).flatMap(([verb, createReply]) => {
      const encodedReply = encodedOncePer(MAX_AGE_MS, createReply);
      return [`$SRV.${verb}`, `$SRV.${verb}.${name}`, `$SRV.${verb}.${name}.${id}`].map((subject) =>
        connection.subscribe(subject, (message) => {
          const { reply } = message;
          if (verb === 'PING') onPing?.(message);
          if (reply && replies.allows(reply)) connection.publish(reply, encodedReply());
        }),
      );
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#unsubscribe.map((unsubscribe) => unsubscribe()));
  }

  #ping(): object {
    return { type: 'io.nats.micro.v1.ping_response', ...this.#identity };
  }

  #info(): object {
    const endpoints = this.#options.endpoints().map(({ name, subject, queue, metadata }) => ({
      name,
      subject,
      queue_group: queue,
      metadata,
    }));
    return { type: 'io.nats.micro.v1.info_response', ...this.#identity, description: this.#options.description ?? '', endpoints };
  }

  #stats(): object {
    const endpoints = this.#options.endpoints().map(({ name, subject, queue, requests, errors, lastError, processingMs }) => ({
      name,
      subject,
      queue_group: queue,
      num_requests: requests,
      num_errors: errors,
      last_error: lastError,
      processing_time: nanos(processingMs),
      average_processing_time: requests === 0 ? 0 : nanos(processingMs / requests),
    }));
    return { type: 'io.nats.micro.v1.stats_response', ...this.#identity, started: this.#started, endpoints };
  }
}

/** Returns a function that calls `create` at most once in `maxAgeMs`, and encodes the result as JSON. */
function encodedOncePer(maxAgeMs: number, create: () => object): () => Uint8Array {
  let encoded = new Uint8Array();
  let createdMs = Number.NEGATIVE_INFINITY;
  return () => {
    const nowMs = performance.now();
    if (nowMs < createdMs + maxAgeMs) return encoded;
    createdMs = nowMs;
    encoded = UTF8.encode(JSON.stringify(create()));
    return encoded;
  };
}
