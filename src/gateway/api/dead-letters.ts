/** A stream of messages that could not be handled. */
export interface DeadLetterStream {
  readonly stream: string;
  /** Streams from which the messages were moved here. */
  readonly sources: readonly string[];
  readonly messages: number;
  readonly bytes: number;
  /** Sequence of the newest message; 0 when there was never a message. */
  readonly lastSequence: number;
}

/** A message that could not be handled. */
export interface DeadLetter {
  /** Sequence in the dead-letter stream. */
  readonly sequence: number;
  /** When the dead-letter stream stored the message, ISO 8601. */
  readonly time: string;
  /** The original stream, with the sequence and time of the message there. */
  readonly stream: string;
  readonly durable: string;
  readonly streamSequence: number;
  readonly streamTime: string;
  readonly subject: string;
  /** The message id that the grain received. */
  readonly id: string;
  /** Error code of the last attempt. */
  readonly code: string;
  readonly reason: string;
  /** `not-applied` if it is certain that no attempt reached the actor. */
  readonly outcome: 'not-applied' | 'unknown';
  readonly attempts: number;
  /** Size of the body. */
  readonly bytes: number;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  /** Base64. */
  readonly body: string;
}

/** Another body for a message that is replayed. */
export interface Correction {
  readonly body: Uint8Array;
  /** Replaces the header `Content-Type` of the message. */
  readonly contentType: string;
}

/** An entry of a list. */
export type DeadLetterSummary = Omit<DeadLetter, 'headers' | 'body'>;

/**
 * The dead-letter streams of a gateway, for operators. All methods reject with ProtogateError: BAD_REQUEST when the stream or message does
 * not exist, UNREACHABLE when NATS does not reply, SHED when too many messages are read at the same time.
 */
export interface DeadLetters {
  streams(): Promise<readonly DeadLetterStream[]>;
  /** Returns up to `limit` messages in order, starting after the sequence `after`. Rejects with the signal's reason. */
  list(stream: string, after: number, limit: number, signal?: AbortSignal): Promise<readonly DeadLetterSummary[]>;
  read(stream: string, sequence: number): Promise<DeadLetter>;
  /** Publishes the message to its original stream with its original id, then removes it here. Delivery is at least once. */
  replay(stream: string, sequence: number, correction?: Correction): Promise<void>;
  remove(stream: string, sequence: number): Promise<void>;
  /** Removes all messages. Resolves with their number. */
  purge(stream: string): Promise<number>;
}
