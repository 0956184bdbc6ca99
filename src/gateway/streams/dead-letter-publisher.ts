import { toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { pause } from '../../common/waiting.ts';
import type { PublishAck, StreamInfo, StreamMessage } from '../nats/client/jetstream.ts';
import type { Failure } from './dead-letter.ts';
import type { DeadLetterQueue } from './dead-letter-queue.ts';

export interface DeadLetterPublisherOptions {
  readonly stream: string;
  readonly durable: string;
  /** The dead-letter stream, or `drop`: messages that cannot be handled are only logged. */
  readonly deadLetter: { readonly queue: DeadLetterQueue; readonly stream: string } | 'drop';
  readonly logger: Logger;
}

const RETRY_MS = 1000;

/** Stores the messages of one stream that cannot be handled, and logs them. */
export class DeadLetterPublisher {
  readonly #options: DeadLetterPublisherOptions;
  readonly #stop = new AbortController();
  /** Why the dead-letter stream does not exist, or is unsuitable. */
  #streamProblem: string | undefined;
  /** Why each waiting message could not be stored. */
  readonly #waiting = new Map<StreamMessage, string>();

  constructor(options: DeadLetterPublisherOptions) {
    this.#options = options;
  }

  /** Why dead letters cannot be stored now. */
  get problem(): string | undefined {
    const [first = this.#streamProblem] = this.#waiting.values();
    return first && `dead letters cannot be stored: ${first}`;
  }

  /**
   * Finds or creates the dead-letter stream. Resolves after the first attempt and retries in the background, because good messages do not
   * need this stream. Never rejects.
   */
  async prepare(source: StreamInfo): Promise<void> {
    if (this.#streamProblem !== undefined || (await this.#ensure(source))) return;
    const retry = async () => {
      while ((await pause(RETRY_MS, this.#stop.signal)) && !(await this.#ensure(source)));
    };
    void retry();
  }

  /**
   * Retries while `canRetry` returns true. Never rejects.
   *
   * @returns undefined when the message was not stored. Do not acknowledge the message then
   */
  async publish(message: StreamMessage, failure: Failure, canRetry: () => boolean): Promise<PublishAck | 'dropped' | undefined> {
    const { deadLetter, stream, durable, logger } = this.#options;
    const { error, attempts } = failure;
    const cause = error.code === 'INTERNAL' ? { err: error } : undefined;
    const fields = { stream, durable, sequence: message.seq, subject: message.subject, code: error.code, attempts, ...cause };
    try {
      do {
        try {
          // Such a stream may confirm a letter without storing it.
          if (this.#streamProblem !== undefined) throw new Error(this.#streamProblem);
          const stored = deadLetter === 'drop' ? 'dropped' : await deadLetter.queue.store(deadLetter.stream, message, durable, failure);
          const result = deadLetter === 'drop' ? 'dropped (deadLetter.drop)' : `stored in ${deadLetter.stream}`;
          const log = limited(logger, `dead letter ${stream} ${durable}`, error.code);
          log?.warn(fields, `a message cannot be handled (${error.message}) and is ${result}`);
          return stored;
        } catch (thrown) {
          const err = toError(thrown);
          this.#waiting.set(message, err.message);
          const log = limited(logger, `dead letter store ${stream} ${durable}`);
          log?.error({ ...fields, err }, 'a dead letter cannot be stored; keeping the message and retrying');
        }
      } while ((await pause(RETRY_MS, this.#stop.signal)) && canRetry());
      return undefined;
    } finally {
      this.#waiting.delete(message);
    }
  }

  /** See `DeadLetterQueue.beginAttempt`. */
  async beginAttempt(message: StreamMessage): Promise<boolean> {
    const { deadLetter, durable } = this.#options;
    return deadLetter === 'drop' || deadLetter.queue.beginAttempt(deadLetter.stream, message, durable);
  }

  async endAttempt(message: StreamMessage): Promise<void> {
    const { deadLetter, durable } = this.#options;
    if (deadLetter !== 'drop') await deadLetter.queue.endAttempt(deadLetter.stream, message, durable);
  }

  /** Ends all retries. */
  stop(): void {
    this.#stop.abort();
  }

  async #ensure(source: StreamInfo): Promise<boolean> {
    const { deadLetter, stream, logger } = this.#options;
    if (deadLetter === 'drop') return true;
    try {
      await deadLetter.queue.ensure(deadLetter.stream, source);
      this.#streamProblem = undefined;
    } catch (thrown) {
      this.#streamProblem = toError(thrown).message;
      limited(logger, `dead letter stream ${stream}`)?.error({ stream }, `${this.problem}; retrying`);
    }
    return this.#streamProblem === undefined;
  }
}
