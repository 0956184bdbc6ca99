import { limited } from '../../../common/limited.ts';
import type { Logger } from '../../../common/logger.ts';
import { MessageEnvelope } from '../../actor/index.ts';
import type { PubSubBatch } from '../../dialects/index.ts';
import { isFrameworkType, type RemoteStats, type Serialization } from '../../remote/index.ts';
import { withCallId } from '../calls/call-id.ts';

/** Decodes the messages of a batch for actors in this process. */
export class BatchReader {
  readonly #serialization: Serialization;
  readonly #stats: RemoteStats;
  readonly #logger: Logger;

  constructor(serialization: Serialization, stats: RemoteStats, logger: Logger) {
    this.#serialization = serialization;
    this.#stats = stats;
    this.#logger = logger;
  }

  /**
   * Returns the messages as mailboxes take them. Skips those that cannot be decoded and those of framework types.
   * @param batchId the id of the request with the batch. If the batch is sent again, each of its messages then has the same id as before
   */
  read(batch: PubSubBatch, topic: string, batchId?: string): unknown[] {
    const messages: unknown[] = [];
    for (const { typeName, data, serializerId, memory } of batch.messages) {
      if (isFrameworkType(typeName)) {
        this.refuse(topic, { typeName }, 'skipped a published message of a framework type');
        continue;
      }
      try {
        const message = this.#serialization.deserialize(typeName, data, serializerId);
        const headers = batchId === undefined ? undefined : withCallId(undefined, `${batchId}#${messages.length}`, undefined);
        messages.push(new MessageEnvelope(message, undefined, headers, memory));
      } catch (err) {
        this.refuse(topic, { err }, 'skipped a published message that cannot be decoded');
      }
    }
    return messages;
  }

  /** Counts a message that a peer should not have sent. Logs at most one line per topic and interval. */
  refuse(topic: string, fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#stats.malformed++;
    limited(this.#logger, 'published message', `${topic} ${message}`)?.warn({ topic, ...fields }, message);
  }
}
