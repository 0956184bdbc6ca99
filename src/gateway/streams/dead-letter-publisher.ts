import { setTimeout as delay } from 'node:timers/promises';
import { type ApiError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import type { StreamMessage } from '../nats/client/jetstream.ts';
import type { DeadLetterQueue } from './dead-letter-queue.ts';

export interface DeadLetterPublisherOptions {
  readonly stream: string;
  readonly durable: string;
  /** The dead-letter stream. If undefined, messages that cannot be handled are only logged. */
  readonly deadLetter?: { readonly queue: DeadLetterQueue; readonly stream: string } | undefined;
  readonly logger: Logger;
}

const RETRY_MS = 1000;

/** Stores messages that cannot be handled in the dead-letter stream, if there is one, and logs them. */
export class DeadLetterPublisher {
  readonly #options: DeadLetterPublisherOptions;

  constructor(options: DeadLetterPublisherOptions) {
    this.#options = options;
  }

  /**
   * Retries while `canRetry` returns true. Never rejects.
   *
   * @returns undefined when the message was not stored. Do not acknowledge the message then
   */
  async publish(
    message: StreamMessage,
    error: ApiError,
    attempts: number,
    canRetry: () => boolean,
  ): Promise<'deadLettered' | 'givenUp' | undefined> {
    const { deadLetter, stream, durable, logger } = this.#options;
    const cause = error.code === 'INTERNAL' ? { err: error } : undefined;
    const fields = { stream, durable, sequence: message.seq, subject: message.subject, code: error.code, attempts, ...cause };
    for (;;) {
      try {
        await deadLetter?.queue.store(deadLetter.stream, message, { durable, error, attempts });
        break;
      } catch (thrown) {
        if (!canRetry()) return undefined;
        limited(logger, `dead letter store ${stream} ${durable}`)?.error(
          { ...fields, err: toError(thrown) },
          'a dead letter cannot be stored; keeping the message and retrying',
        );
      }
      await delay(RETRY_MS);
      if (!canRetry()) return undefined;
    }
    const outcome = deadLetter === undefined ? 'given up: the stream has no deadLetter' : `stored in ${deadLetter.stream}`;
    limited(logger, `dead letter ${stream} ${durable}`, error.code)?.warn(
      fields,
      `a message cannot be handled (${error.message}) and is ${outcome}`,
    );
    return deadLetter === undefined ? 'givenUp' : 'deadLettered';
  }
}
