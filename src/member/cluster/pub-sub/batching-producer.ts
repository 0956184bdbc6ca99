import { isNotApplied, notApplied, ProtogateError, toError } from '../../../common/errors.ts';
import { pause } from '../../../common/waiting.ts';
import type { EncodedMessage } from '../../actor/index.ts';
import { errorAfterLoss } from '../calls/outcome.ts';

/**
 * What to do after a batch could not be published:
 * - `failBatchAndStop`: rejects its messages and all pending and future ones.
 * - `failBatchAndContinue`: rejects its messages only.
 * - `{ retryAfterMs }`: publishes the batch again. Some subscribers may receive it twice.
 */
export type PublishingErrorDecision = 'failBatchAndStop' | 'failBatchAndContinue' | { readonly retryAfterMs: number };

export interface BatchingProducerOptions {
  /**
   * Maximum number of messages in a batch. A batch also ends at 1 MiB.
   * @default 2000, as in C# and Go
   */
  readonly batchSize?: number;
  /**
   * Maximum number of pending messages. Further ones are rejected with SHED. C# and Go have no limit.
   * @default 100000
   */
  readonly maxQueue?: number;
  /**
   * Time limit for one batch, in ms.
   * @default 5000
   */
  readonly publishTimeoutMs?: number;
  /**
   * The topic stops after this long without a message, in ms, and loses subscribers that are not stored.
   * @default never
   */
  readonly idleTimeoutMs?: number;
  /**
   * Decides what to do after an error. `attempt` counts from 1.
   * @default `failBatchAndStop`, as in C# and Go
   */
  readonly onError?: (error: Error, attempt: number, messages: number) => PublishingErrorDecision | Promise<PublishingErrorDecision>;
}

/** The connection between the producer and its topic. */
export interface BatchingProducerDeps {
  readonly topic: string;
  /** @throws WIRE_REFUSED */
  encode(message: unknown): EncodedMessage;
  initialize(idleTimeoutMs: number, options: PublishLimits): Promise<void>;
  publish(messages: readonly EncodedMessage[], options: PublishLimits): Promise<void>;
}

interface PublishLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

interface PendingMessage {
  readonly message: EncodedMessage;
  readonly signal: AbortSignal | undefined;
  resolve(): void;
  reject(reason: unknown): void;
}

const MAX_BATCH_BYTES = 1024 * 1024;

/**
 * Publishes to one topic in batches. Messages that arrive while a batch is in flight form the next one. The order is preserved. Created by
 * `cluster.pubSub.batchingProducer`. Close it after use.
 */
export class BatchingProducer {
  readonly #deps: BatchingProducerDeps;
  readonly #options: Required<Omit<BatchingProducerOptions, 'idleTimeoutMs'>>;
  readonly #closed = new AbortController();
  #idleTimeoutMs: number | undefined;
  #pending: PendingMessage[] = [];
  #publishing: Promise<void> | undefined;

  constructor(deps: BatchingProducerDeps, options: BatchingProducerOptions = {}) {
    this.#deps = deps;
    this.#options = {
      batchSize: options.batchSize ?? 2000,
      maxQueue: options.maxQueue ?? 100_000,
      publishTimeoutMs: options.publishTimeoutMs ?? 5000,
      onError: options.onError ?? (() => 'failBatchAndStop'),
    };
    this.#idleTimeoutMs = options.idleTimeoutMs;
    const { batchSize, maxQueue } = this.#options;
    if (!(batchSize >= 1 && maxQueue >= 1))
      throw new ProtogateError('CONFIG_INVALID', `batchSize ${batchSize}, maxQueue ${maxQueue}: both must be at least 1`);
  }

  get topic(): string {
    return this.#deps.topic;
  }

  /** Number of pending messages, without the batch in flight. */
  get waiting(): number {
    return this.#pending.length;
  }

  /**
   * Publishes a message. Resolves when the topic has accepted it, not when subscribers have received it. Aborting the signal removes the
   * message while it is pending.
   * @throws SHED (the queue is full); STOPPED (closed, or stopped after an error); WIRE_REFUSED (peers may not know the type); the signal's
   * reason; the error of its batch: TIMEOUT, UNREACHABLE or TOO_LARGE
   */
  produce(message: unknown, { signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      try {
        this.#closed.signal.throwIfAborted();
        if (this.#pending.length >= this.#options.maxQueue)
          throw new ProtogateError('SHED', `${this.#options.maxQueue} messages are waiting to be published to ${this.topic}: slow down`);
        this.#pending.push({ message: this.#deps.encode(message), signal, resolve, reject });
      } catch (error) {
        throw notApplied(error);
      }
      this.#publishing ??= this.#publishAll();
    });
  }

  /** Rejects pending messages with STOPPED and waits for the batch in flight. Idempotent, never rejects. */
  async close(): Promise<void> {
    this.#stop(new ProtogateError('STOPPED', `the producer for ${this.topic} is closed`));
    await this.#publishing;
  }

  #stop(reason: ProtogateError): void {
    this.#closed.abort(reason);
    const error = notApplied(this.#closed.signal.reason);
    for (const { reject } of this.#pending.splice(0)) reject(error);
  }

  async #publishAll(): Promise<void> {
    // Wait, so that all messages of this turn of the event loop go into the same batch.
    await undefined;
    for (let batch = this.#nextBatch(); batch.length > 0; batch = this.#nextBatch()) await this.#publish(batch);
    this.#publishing = undefined;
  }

  #nextBatch(): PendingMessage[] {
    let count = 0;
    for (let bytes = 0; count < Math.min(this.#pending.length, this.#options.batchSize); count++) {
      bytes += (this.#pending[count] as PendingMessage).message.data.length;
      if (bytes > MAX_BATCH_BYTES && count > 0) break;
    }
    return this.#pending.splice(0, count);
  }

  async #publish(messages: PendingMessage[]): Promise<void> {
    let loss: string | undefined;
    for (let attempt = 1, batch = messages; ; attempt++) {
      batch = withoutAborted(batch);
      if (batch.length === 0) return;
      try {
        await this.#publishOnce(batch);
        for (const { resolve } of batch) resolve();
        return;
      } catch (thrown) {
        const error = loss !== undefined && thrown instanceof ProtogateError ? errorAfterLoss(loss, thrown) : toError(thrown);
        if (!isNotApplied(error)) loss ??= error.message;
        const decision = this.#closed.signal.aborted ? 'failBatchAndStop' : await this.#decide(error, attempt, batch.length);
        if (typeof decision === 'object') {
          await pause(decision.retryAfterMs, this.#closed.signal);
          continue;
        }
        for (const { reject } of batch) reject(error);
        if (decision === 'failBatchAndStop')
          this.#stop(new ProtogateError('STOPPED', `the producer for ${this.topic} stopped: ${error.message}`, { cause: error }));
        return;
      }
    }
  }

  async #publishOnce(batch: readonly PendingMessage[]): Promise<void> {
    const { signal } = this.#closed;
    signal.throwIfAborted();
    const limits = { timeoutMs: this.#options.publishTimeoutMs, signal };
    if (this.#idleTimeoutMs !== undefined) await this.#deps.initialize(this.#idleTimeoutMs, limits);
    this.#idleTimeoutMs = undefined;
    await this.#deps.publish(
      batch.map(({ message }) => message),
      limits,
    );
  }

  /** If the handler throws, the producer stops. */
  async #decide(error: Error, attempt: number, messages: number): Promise<PublishingErrorDecision> {
    try {
      return await this.#options.onError(error, attempt, messages);
    } catch {
      return 'failBatchAndStop';
    }
  }
}

function withoutAborted(batch: PendingMessage[]): PendingMessage[] {
  return batch.filter(({ signal, reject }) => {
    if (signal?.aborted) reject(signal.reason);
    return !signal?.aborted;
  });
}
