import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { onceAborted, pause } from '../../common/waiting.ts';
import type { PartStatus } from '../api/readiness.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import { readStoredMessage } from '../nats/client/header-decoder.ts';
import type { ConsumerInfo, JetStreamManager, StoredMessage, StreamInfo, StreamMessage } from '../nats/client/jetstream.ts';
import { durabilityOf } from './durability.ts';
import { type Durable, type DurableOptions, openDurable, PULL_MS } from './durable-consumer.ts';

/** Lets one gateway at a time pull from a stream. `src/member/state/lease.ts` implements it. */
export interface StreamLease {
  /** False after the lease is lost, until `acquire` is called again. */
  readonly held: boolean;
  /** Resolves when this gateway holds the lease. The returned signal is aborted when the lease is lost. Rejects only with the reason of `signal`. */
  acquire(signal: AbortSignal): Promise<AbortSignal>;
  /** Never rejects. */
  release(): Promise<void>;
}

export interface StreamConsumerOptions extends DurableOptions {
  readonly connection: NatsConnection;
  /** Allows only one gateway at a time to pull. @default all gateways pull in parallel */
  readonly lease?: StreamLease | undefined;
  /** Called before every start. @throws ProtogateError CONFIG_INVALID when something that the stream needs is missing */
  readonly check: (stream: StreamInfo) => Promise<void>;
  /** Called when the lease is lost. Another gateway may pull from now on. */
  readonly onLeaseLost: () => void;
  /**
   * Called before every start, also after a reconnect. Messages that the server sent before this start may have been lost. The server
   * delivers them again later.
   */
  readonly onStart: (durable: Durable) => void;
  /** Must not throw. */
  readonly onMessage: (message: StreamMessage) => void;
  readonly logger: Logger;
}

const API_TIMEOUT_MS = 5000;
const RETRY_MS = 1000;
/** Maximum size of one pull. The server disconnects a client if more than `max_pending` bytes wait to be sent to it (by default 64 MiB). */
const MAX_PULL_BYTES = 16 * 1024 ** 2;
const MIN_MESSAGES = 4;

/** Pulls from a durable consumer until it is stopped. It continues after the loss of the connection, the stream or the lease. */
export class StreamConsumer {
  readonly #options: StreamConsumerOptions;
  readonly #stop = new AbortController();
  #loop: Promise<void> | undefined;
  #status: PartStatus = { ready: false, detail: 'starting' };
  #manager: Promise<JetStreamManager> | undefined;
  readonly #removeListener: () => void;
  /** Size of the largest body so far. */
  #maxBodyBytes = 1;

  constructor(options: StreamConsumerOptions) {
    this.#options = options;
    this.#removeListener = options.connection.onChange(() => {
      this.#manager = undefined;
    });
  }

  /**
   * Finds the stream, creates the durable if necessary, logs how messages can be lost, and pulls. Resolves after the first attempt to find the
   * stream. Retries in the background until `stop`. Never rejects.
   */
  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#loop = this.#pullLoop(resolve).finally(resolve);
    });
  }

  status(): PartStatus {
    return this.#status;
  }

  /** The current state of the durable on the server. Rejects when the server does not reply. */
  async info(): Promise<ConsumerInfo> {
    return (await this.#api()).consumers.info(this.#options.stream, this.#options.durable);
  }

  /** Reads the first message from this sequence on that matches the filter, without consuming it. Rejects if there is none. */
  async peek(seq: number): Promise<StoredMessage> {
    const { stream, filter } = this.#options;
    return readStoredMessage(await (await this.#api()).streams.getMessage(stream, { seq, next_by_subj: filter }));
  }

  async stop(): Promise<void> {
    this.#stop.abort(new ProtogateError('STOPPED', 'the stream consumer is stopped'));
    this.#removeListener();
    await this.#loop;
  }

  /** Uses one manager for each connection, because every new manager requests the account information. */
  async #api(): Promise<JetStreamManager> {
    const { connection } = this.#options;
    if (connection.client === undefined) throw new ProtogateError('UNREACHABLE', connection.status().detail);
    this.#manager ??= connection.jetstreamManager(API_TIMEOUT_MS);
    return this.#manager;
  }

  async #find(): Promise<Durable> {
    const found = await openDurable(await this.#api(), this.#options);
    await this.#options.check(found.stream);
    return found;
  }

  /** @param onAttempt called after each attempt to find the stream */
  async #pullLoop(onAttempt: () => void): Promise<void> {
    const { signal } = this.#stop;
    for (let isFound = false; !signal.aborted; ) {
      try {
        await this.#options.connection.ready(signal);
        // Do this before the lease is acquired, so that a gateway without the lease reports a missing stream too.
        if (!isFound) {
          this.#logDurability(await this.#find());
          this.#status = { ready: true, detail: 'starting' };
          isFound = true;
        }
        onAttempt();
        await this.#consume(await this.#acquireLease(signal));
      } catch (thrown) {
        if (signal.aborted) return;
        this.#onFailure(thrown);
        onAttempt();
      }
      await pause(RETRY_MS, signal);
    }
  }

  /** Returns a signal that is aborted when the lease is lost. */
  async #acquireLease(signal: AbortSignal): Promise<AbortSignal> {
    const { lease, onLeaseLost } = this.#options;
    if (lease === undefined) return signal;
    if (!lease.held) this.#status = { ready: true, detail: 'standby: another gateway consumes the stream' };
    const lost = await lease.acquire(signal);
    // `acquire` can return the same signal again. Adding the same listener twice has no effect.
    onceAborted(lost, onLeaseLost);
    return lost;
  }

  /** Pulls until the lease or the connection is lost, or the consumer is stopped. */
  async #consume(leaseLost: AbortSignal): Promise<void> {
    const { connection, stream, durable, onStart, onMessage } = this.#options;
    const found = await this.#find();
    const socket = connection.client;
    if (socket === undefined) return;
    const consumer = await connection.jetstream(API_TIMEOUT_MS).consumers.get(stream, durable);
    const ended = AbortSignal.any([leaseLost, this.#stop.signal]);
    if (ended.aborted) return;
    onStart(found);
    const messages = await consumer.consume({
      max_messages: this.#pullSize(found),
      expires: PULL_MS,
      abort_on_missing_resource: true,
      callback: (message) => {
        if (message.data.length > this.#maxBodyBytes) this.#maxBodyBytes = message.data.length;
        onMessage(message);
      },
    });
    const stop = () => messages.stop();
    onceAborted(ended, stop);
    // The library does not stop `messages` when the connection ends.
    void socket.closed().then(stop);
    try {
      this.#status = { ready: true, detail: `pulls ${stream} as ${durable}` };
      const error = await messages.closed();
      if (error instanceof Error && !socket.isClosed()) throw error;
    } finally {
      ended.removeEventListener('abort', stop);
    }
    if (!connection.connected) this.#status = { ready: false, detail: 'not pulling: the connection to NATS is lost' };
  }

  /** Messages per pull, estimated from known body sizes. The library can limit either messages or bytes, not both. */
  #pullSize({ consumer, stream }: Durable): number {
    const { messages, bytes } = stream.state;
    const messageBytes = Math.max(this.#maxBodyBytes, bytes / Math.max(messages, 1));
    const maxMessages = consumer.config.max_ack_pending ?? this.#options.maxInFlight;
    return Math.min(maxMessages, Math.max(MIN_MESSAGES, Math.floor(MAX_PULL_BYTES / messageBytes)));
  }

  #logDurability({ stream, warnings }: Durable): void {
    const { stream: name, durable, logger } = this.#options;
    const { storage, replicas, losses } = durabilityOf(stream);
    logger.info({ stream: name, durable, storage, replicas }, `ingesting ${name}: ${losses.join('; ')}`);
    for (const warning of warnings) logger.warn({ stream: name, durable }, warning);
  }

  #onFailure(thrown: unknown): void {
    const { stream, durable } = this.#options;
    const err = toError(thrown);
    this.#status = { ready: false, detail: err.message };
    limited(this.#options.logger, `pull ${stream} ${durable}`, err.message)?.warn(
      { stream, durable, err },
      `cannot pull from ${stream}: ${err.message}; retrying`,
    );
  }
}
