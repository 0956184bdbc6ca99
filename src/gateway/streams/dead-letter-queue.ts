import { createHash, randomUUID } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { tableText } from '../../common/excerpt.ts';
import type { Logger } from '../../common/logger.ts';
import { TaskQueue } from '../../common/task-queue.ts';
import type { Correction, DeadLetter, DeadLetterStream, DeadLetterSummary, DeadLetters } from '../api/dead-letters.ts';
import type { NatsConnection } from '../nats/client/connection.ts';
import {
  ID_IN_PROCESS,
  jetstreamErrorCode,
  MESSAGE_NOT_FOUND,
  MESSAGE_TOO_LARGE,
  natsErrorCode,
  STREAM_NOT_FOUND,
  toNatsError,
  WRONG_LAST_SEQUENCE,
} from '../nats/client/errors.ts';
import { readStoredMessage } from '../nats/client/header-decoder.ts';
import {
  type JetStreamClient,
  type JetStreamManager,
  nanos,
  type PublishAck,
  type StoredMessage,
  type StreamInfo,
  type StreamMessage,
  type StreamPublishOptions,
} from '../nats/client/jetstream.ts';
import type { Headers, Message } from '../nats/client/message.ts';
import { createStream, SAFE_REPLICAS } from '../nats/replicas.ts';
import {
  deadLetterHeaders,
  deadLetterId,
  type Failure,
  isReplayable,
  NATS_ID,
  originalHeaders,
  readDeadLetter,
  replayHeaders,
} from './dead-letter.ts';
import { joinLetter, partsIdOf, splitLetter } from './dead-letter-parts.ts';
import { limitLossesOf } from './durability.ts';
import { originsOf, takesSubject } from './stream-subjects.ts';

export interface DeadLetterQueueOptions {
  readonly connection: NatsConnection;
  /** Names of the dead-letter streams, each with the streams that use it. */
  readonly streams: ReadonlyMap<string, readonly string[]>;
  readonly logger: Logger;
}

const TIMEOUT_MS = 5000;
/**
 * Maximum messages that the server sends at the same time. It disconnects a client if more than `max_pending` bytes wait to be sent to it (by
 * default 64 MiB), and a message can have 1 MiB or more.
 */
const MAX_READS = 2;
/** Maximum lists and replays at the same time. They keep what they have read in memory. */
const MAX_LISTS_AND_REPLAYS = 4;
/** Maximum reads that wait, and maximum lists and replays. Further ones fail with SHED. */
const MAX_WAITING = 64;
/** Maximum length of a text in a list, in characters. Any client that can write to the stream chooses the texts. */
const MAX_TEXT = 1000;
/** The same client chooses the number of parts. A NATS server accepts at most 64 MiB in one message. */
const MAX_LETTER_BYTES = 128 * 1024 ** 2;
const MAX_PART_BYTES = 512 * 1024;
/**
 * Deduplication time of a new dead-letter stream. If a gateway crashes between storing and acknowledging a message, the same dead letter is
 * stored again later. The stream then drops the second copy.
 */
const DUPLICATE_WINDOW_MS = 3_600_000;

/** Stores messages that cannot be handled, and replays them: docs/streams.md. */
export class DeadLetterQueue implements DeadLetters {
  readonly #options: DeadLetterQueueOptions;
  /** Streams whose limits were checked. */
  readonly #checkedLimits = new Set<string>();
  readonly #reads = new TaskQueue({ name: 'reads of dead letters', maxRunning: MAX_READS, maxWaiting: MAX_WAITING });
  readonly #listsAndReplays = new TaskQueue({
    name: 'lists and replays of dead letters',
    maxRunning: MAX_LISTS_AND_REPLAYS,
    maxWaiting: MAX_WAITING,
  });

  constructor(options: DeadLetterQueueOptions) {
    this.#options = options;
  }

  /**
   * Finds the dead-letter stream, or creates it with the storage of the source stream, and without limits.
   *
   * @throws ProtogateError CONFIG_INVALID when the dead-letter stream does not accept the subject of the dead letters; the library's error
   *   when the server does not reply
   */
  async ensure(stream: string, source: StreamInfo): Promise<void> {
    const manager = await this.#manager();
    const found = await manager.streams.info(stream).catch((thrown) => {
      if (jetstreamErrorCode(thrown) === STREAM_NOT_FOUND) return undefined;
      throw thrown;
    });
    if (found === undefined) return this.#create(manager, stream, source);
    if (found.config.retention === 'interest') {
      const remedy = 'name another stream in deadLetter.stream';
      throw new ProtogateError('CONFIG_INVALID', `${stream} confirms and drops messages while it has no consumer (retention: interest)`, {
        remedy,
      });
    }
    this.#warnOfLimits(found, source);
    const letters = subjectOf(stream, source.config.name);
    const subject = [letters, `${letters}.part`].find((each) => !takesSubject(found, each));
    if (subject === undefined) return;
    const advice = `add ${subjectOf(stream, '>')} to its subjects (nats stream edit ${stream} --subjects …)`;
    throw new ProtogateError('CONFIG_INVALID', `the dead-letter stream ${stream} does not accept ${subject}: ${advice}`);
  }

  /** Resolves when the server has stored the whole letter, otherwise rejects. Recreates a deleted stream for the next attempt. */
  async store(stream: string, message: StreamMessage, durable: string, failure: Failure): Promise<PublishAck> {
    const source = message.info.stream;
    const subject = subjectOf(stream, source);
    const msgID = deadLetterId(message, durable);
    const publish = (body: Uint8Array, headers: Headers) => this.#storeOnce(stream, subject, body, headers, msgID);
    // The library adds to the headers that it sends.
    const letterHeaders = () => deadLetterHeaders(message, durable, failure);
    try {
      return await publish(message.data, letterHeaders());
    } catch (thrown) {
      await this.#recreateAfter(thrown, stream, source);
      if (!isRefusal(thrown)) throw thrown;
    }
    const { id, summary, parts } = splitLetter(letterHeaders(), message.data, await this.#maxMessageBytes(stream));
    let isUsed = false;
    try {
      for (const part of parts) await this.#publish(stream, `${subject}.${id}`, part, {});
      // Without a reply, the summary may be stored.
      isUsed = true;
      const stored = await publish(new Uint8Array(0), summary);
      isUsed = !stored.duplicate;
      return stored;
    } catch (thrown) {
      if (isRefusal(thrown)) isUsed = false;
      throw thrown;
    } finally {
      if (!isUsed) await this.#deleteParts(stream, id);
    }
  }

  /** Records that an attempt for a message begins. Resolves with false if an earlier record exists: that attempt never ended. */
  async beginAttempt(stream: string, message: StreamMessage, durable: string): Promise<boolean> {
    const source = message.info.stream;
    const subject = `${subjectOf(stream, source)}.${attemptIdOf(message, durable)}`;
    try {
      await this.#publish(stream, subject, new Uint8Array(0), { expect: { streamName: stream, lastSubjectSequence: 0 } });
      return true;
    } catch (thrown) {
      if (jetstreamErrorCode(thrown) === WRONG_LAST_SEQUENCE) return false;
      await this.#recreateAfter(thrown, stream, source);
      throw thrown;
    }
  }

  /** Removes the record of `beginAttempt`. Never rejects. */
  endAttempt(stream: string, message: StreamMessage, durable: string): Promise<void> {
    return this.#deleteParts(stream, attemptIdOf(message, durable));
  }

  streams(): Promise<readonly DeadLetterStream[]> {
    return Promise.all([...this.#options.streams.keys()].map((stream) => this.#describe(stream)));
  }

  /** Returns the message of a dead letter, as a replay would publish it. @throws the errors of `read` */
  async messageOf(stream: string, sequence: number): Promise<{ readonly letter: DeadLetterSummary; readonly message: Message }> {
    const stored = await this.#get(stream, sequence);
    const letter = readDeadLetter({ ...stored, data: new Uint8Array(0) });
    return { letter, message: { subject: letter.subject, data: stored.data, headers: replayHeaders(stored, false) } };
  }

  async list(stream: string, after: number, limit: number, signal?: AbortSignal): Promise<readonly DeadLetterSummary[]> {
    this.#checkName(stream);
    return this.#listsAndReplays.run(async () => {
      const listed: DeadLetterSummary[] = [];
      for (let next = after + 1; listed.length < limit; ) {
        signal?.throwIfAborted();
        const stored = await this.#find(stream, next, subjectOf(stream, '*'));
        if (stored === undefined) break;
        listed.push(summaryOf(readDeadLetter(stored)));
        next = stored.seq + 1;
      }
      return listed;
    });
  }

  async read(stream: string, sequence: number): Promise<DeadLetter> {
    return readDeadLetter(await this.#get(stream, sequence));
  }

  replay(stream: string, sequence: number, correction?: Correction): Promise<void> {
    return this.#listsAndReplays.run(() => this.#replay(stream, sequence, correction));
  }

  async #replay(stream: string, sequence: number, correction: Correction | undefined): Promise<void> {
    const stored = await this.#get(stream, sequence);
    const { subject, stream: source } = readDeadLetter(stored);
    if (!isReplayable(stored))
      throw new ProtogateError(
        'BAD_REQUEST',
        `dead letter ${sequence} cannot be replayed: its headers could not be read, or its body is missing`,
      );
    // A client that may write to the dead-letter stream must not choose where the gateway publishes.
    if (!this.#options.streams.get(stream)?.includes(source))
      throw new ProtogateError('BAD_REQUEST', `dead letter ${sequence} names the stream ${source}, which this gateway does not ingest`);
    if (/^\$(?:JS|SYS|SRV)\./.test(subject))
      throw new ProtogateError(
        'BAD_REQUEST',
        `dead letter ${sequence} cannot be replayed: its subject ${subject} is reserved for the server`,
      );
    const target = await this.#targetOf(source, subject);
    const publish = (headers: Headers, more: Partial<StreamPublishOptions> = {}) =>
      this.#request(() => this.#publish(target, subject, correction?.body ?? stored.data, { headers, ...more }));
    const headersOf = (newId: boolean) => replayHeaders(stored, newId, correction);
    const publishAgain = async (): Promise<PublishAck> => {
      // The message goes to a stream that `source` copies. When `source` copies it, the server silently drops duplicates, and messages whose
      // headers expect another stream. So send a new id and no expected stream.
      if (target !== source) return publish(headersOf(true), { expect: {} });
      // If the message still has its original id, the server drops it within the duplicate window of the stream. Then publish it again with
      // a new id.
      const first = await publish(headersOf(false)).catch(ifIdInProcess);
      return first?.duplicate === false ? first : publish(headersOf(true));
    };
    const { duplicate } = await publishAgain().catch((thrown) => {
      if (!isTooLarge(thrown) || correction !== undefined || target !== source) throw thrown;
      // The message has fitted once, without the headers of a replay.
      return publish(originalHeaders(stored), { expect: {} });
    });
    if (duplicate) throw droppedAsDuplicate(sequence, target);
    // Returns false when another client replayed the message at the same time. That is not an error.
    await this.#delete(stream, stored);
  }

  async remove(stream: string, sequence: number): Promise<void> {
    if (!(await this.#delete(stream, await this.#getHead(stream, sequence)))) throw notFound(stream, sequence);
  }

  async purge(stream: string): Promise<number> {
    this.#checkName(stream);
    const { messages } = await this.#describe(stream);
    await this.#ifStreamExists(this.#request((manager) => manager.streams.purge(stream)));
    return messages;
  }

  /** Returns the stream to replay a message to: its own stream, or the stream that it was copied from. */
  async #targetOf(stream: string, subject: string): Promise<string> {
    const found = await this.#ifStreamExists(this.#request((manager) => manager.streams.info(stream)));
    if (found === undefined || takesSubject(found, subject)) return stream;
    const origins = originsOf(found);
    if (origins.length === 0) throw new ProtogateError('BAD_REQUEST', notAccepted(stream, subject).message);
    const candidates = await this.#request((manager) => manager.streams.names(subject).next());
    const target = candidates.find((name) => origins.includes(name));
    if (target !== undefined) return target;
    const text = `${stream} copies ${origins.join(', ')}, but none of them accepts ${subject} here: publish the message at its origin`;
    throw new ProtogateError('BAD_REQUEST', text);
  }

  #warnOfLimits({ config }: StreamInfo, { config: source }: StreamInfo): void {
    const { name } = config;
    const losses = [...limitLossesOf(config)];
    if (config.num_replicas < source.num_replicas) losses.push(`it has fewer replicas than ${source.name}`);
    if (config.storage === 'memory' && source.storage === 'file') losses.push(`it is in memory, unlike ${source.name}`);
    if (losses.length > 0 && !this.#checkedLimits.has(name))
      this.#options.logger.warn({ stream: name }, `the dead-letter stream ${name} has limits: ${losses.join('; ')}`);
    this.#checkedLimits.add(name);
  }

  async #recreateAfter(thrown: unknown, stream: string, source: string): Promise<void> {
    if (hasNoStream(thrown)) await this.ensure(stream, await (await this.#manager()).streams.info(source));
  }

  async #describe(stream: string): Promise<DeadLetterStream> {
    // Parts have longer subjects.
    const letters = { subjects_filter: subjectOf(stream, '*') };
    const info = await this.#ifStreamExists(this.#request((manager) => manager.streams.info(stream, letters)));
    const { subjects = {}, bytes = 0, last_seq: lastSequence = 0 } = info?.state ?? {};
    const messages = Object.values(subjects).reduce((sum, count) => sum + count, 0);
    return { stream, sources: this.#options.streams.get(stream) ?? [], messages, bytes, lastSequence };
  }

  async #maxMessageBytes(stream: string): Promise<number> {
    const { config } = await (await this.#manager()).streams.info(stream);
    const limits = [MAX_PART_BYTES, config.max_msg_size, this.#options.connection.client?.info?.max_payload ?? 0];
    return Math.min(...limits.filter((limit) => limit > 0));
  }

  async #create(manager: JetStreamManager, stream: string, { config }: StreamInfo): Promise<void> {
    const { storage, num_replicas, placement } = config;
    const subjects = [subjectOf(stream, '>')];
    const settings = { name: stream, subjects, storage, discard: 'new', duplicate_window: nanos(DUPLICATE_WINDOW_MS) } as const;
    // Dead letters are at least as safe as their source.
    const inherited = { ...(num_replicas >= SAFE_REPLICAS && { num_replicas }), ...(placement && { placement }) };
    const created = await createStream(manager, { ...settings, ...inherited }, this.#options.logger).catch((cause: unknown) => {
      const remedy = `correct this, or create it yourself with the subjects ${subjects}`;
      throw new ProtogateError('UNREACHABLE', `the stream ${stream} cannot be created (${toNatsError(cause).message})`, { cause, remedy });
    });
    this.#options.logger.info({ stream, storage, replicas: created.config.num_replicas }, `created the dead-letter stream ${stream}`);
  }

  /**
   * `duplicate` does not prove that a letter is stored. A replicated stream also remembers the id of a message that it has refused (2.10 and
   * 2.11), and each stream remembers the ids of removed messages.
   */
  async #storeOnce(stream: string, subject: string, body: Uint8Array, headers: Headers, msgID: string): Promise<PublishAck> {
    const first = await this.#publish(stream, subject, body, { headers, msgID }).catch(ifIdInProcess);
    if (first?.duplicate === false) return first;
    if (first !== undefined && first.seq > 0 && (await this.#find(stream, first.seq))?.header.get(NATS_ID) === msgID) return first;
    const second = await this.#publish(stream, subject, body, { headers, msgID: randomUUID() });
    if (!second.duplicate) return second;
    throw new ProtogateError('UNREACHABLE', `the stream ${stream} has dropped a dead letter as a duplicate`);
  }

  /** Checks that the stream itself replied. If the stream no longer accepts the subject, another service may reply, and the message would be lost. */
  async #publish(stream: string, subject: string, body: Uint8Array, options: Partial<StreamPublishOptions>): Promise<PublishAck> {
    const jetStream: JetStreamClient = this.#options.connection.jetstream(TIMEOUT_MS);
    const reply = await jetStream.publish(subject, body, { expect: { streamName: stream }, ...options }).catch((cause) => {
      if (natsErrorCode(cause) === 'NO_RESPONDERS') throw notAccepted(stream, subject, cause);
      throw toNatsError(cause);
    });
    if (reply.stream === stream) return reply;
    throw new ProtogateError('UNREACHABLE', `the stream ${stream} did not store a message to ${subject}: another service replied there`);
  }

  /** Returns false if the dead letter does not exist. */
  async #delete(stream: string, stored: StoredMessage): Promise<boolean> {
    const { seq: sequence } = stored;
    try {
      await this.#request((manager) => manager.streams.deleteMessage(stream, sequence, false));
      await this.#deleteParts(stream, partsIdOf(stored));
      return true;
    } catch (thrown) {
      // If the message does not exist, the server can reply with different errors. So check whether the message exists.
      if (jetstreamErrorCode(thrown) !== undefined && (await this.#find(stream, sequence)) === undefined) return false;
      throw thrown;
    }
  }

  async #get(stream: string, sequence: number): Promise<StoredMessage> {
    const stored = await this.#getHead(stream, sequence);
    const id = partsIdOf(stored);
    if (id === undefined) return stored;
    const parts: Uint8Array[] = [];
    for (let next = 1, bytes = 0; bytes <= MAX_LETTER_BYTES; ) {
      const part = await this.#find(stream, next, subjectOf(stream, `*.${id}`));
      if (part === undefined) break;
      parts.push(part.data);
      bytes += part.data.length;
      next = part.seq + 1;
    }
    const whole = joinLetter(stored, parts);
    if (whole !== undefined) return whole;
    throw new ProtogateError('BAD_REQUEST', `a part of dead letter ${sequence} was removed from ${stream}, for example by its limits`);
  }

  /** Never rejects. Parts without a summary only take up space. */
  async #deleteParts(stream: string, id: string | undefined): Promise<void> {
    if (id === undefined) return;
    await this.#request((manager) => manager.streams.purge(stream, { filter: subjectOf(stream, `*.${id}`) })).catch(() => {});
  }

  /** Returns a dead letter or its summary, but never a part. */
  async #getHead(stream: string, sequence: number): Promise<StoredMessage> {
    this.#checkName(stream);
    const stored = await this.#find(stream, sequence);
    if (stored?.subject.split('.').length === 3) return stored;
    throw notFound(stream, sequence);
  }

  /** Returns the message with the sequence. With a pattern, returns the first message from this sequence on that matches it. */
  async #find(stream: string, seq: number, pattern?: string): Promise<StoredMessage | undefined> {
    const query = pattern === undefined ? { seq } : { seq, next_by_subj: pattern };
    try {
      const stored = await this.#reads.run(() =>
        this.#ifStreamExists(this.#request((manager) => manager.streams.getMessage(stream, query))),
      );
      return stored ? readStoredMessage(stored) : undefined;
    } catch (thrown) {
      if (jetstreamErrorCode(thrown) === MESSAGE_NOT_FOUND) return undefined;
      throw thrown;
    }
  }

  #checkName(stream: string): void {
    const { streams } = this.#options;
    if (streams.has(stream)) return;
    const known = streams.size === 0 ? 'none is configured' : `there are ${[...streams.keys()].join(', ')}`;
    throw new ProtogateError('BAD_REQUEST', `${stream} is not a dead-letter stream of this gateway: ${known}`);
  }

  /** Undefined if the stream was deleted. A deleted stream has no dead letters. It is recreated for the next dead letter. */
  async #ifStreamExists<T>(request: Promise<T>): Promise<T | undefined> {
    return request.catch((thrown) => {
      if (jetstreamErrorCode(thrown) === STREAM_NOT_FOUND) return undefined;
      throw thrown;
    });
  }

  async #request<T>(send: (manager: JetStreamManager) => Promise<T>): Promise<T> {
    try {
      return await send(await this.#manager());
    } catch (thrown) {
      if (thrown instanceof ProtogateError) throw thrown;
      throw new ProtogateError('UNREACHABLE', `the JetStream request failed: ${toNatsError(thrown).message}`, { cause: thrown });
    }
  }

  #manager(): Promise<JetStreamManager> {
    return this.#options.connection.jetstreamManager(TIMEOUT_MS);
  }
}

function summaryOf({ headers: _headers, body: _body, ...summary }: DeadLetter): DeadLetterSummary {
  const shorten = (value: string | number) => (typeof value === 'string' ? tableText(value, MAX_TEXT) : value);
  return Object.fromEntries(Object.entries(summary).map(([name, value]) => [name, shorten(value)])) as unknown as DeadLetterSummary;
}

function subjectOf(deadLetterStream: string, source: string): string {
  return `dlq.${deadLetterStream}.${source}`;
}

function notFound(stream: string, sequence: number): ProtogateError {
  return new ProtogateError('BAD_REQUEST', `there is no dead letter ${sequence} in ${stream}`);
}

function notAccepted(stream: string, subject: string, cause?: unknown): ProtogateError {
  return new ProtogateError('UNREACHABLE', `no stream accepts ${subject}, but ${stream} should`, { cause });
}

/** True when no stream accepts the subject. */
function hasNoStream(thrown: unknown): boolean {
  return thrown instanceof ProtogateError && natsErrorCode(thrown.cause) === 'NO_RESPONDERS';
}

/** The last token of the subject of a record. Such subjects are not listed, like those of parts. */
function attemptIdOf(message: StreamMessage, durable: string): string {
  return `attempt-${createHash('sha256').update(deadLetterId(message, durable)).digest('base64url')}`;
}

function ifIdInProcess(thrown: unknown): undefined {
  if (jetstreamErrorCode(thrown) !== ID_IN_PROCESS) throw thrown;
}

function droppedAsDuplicate(sequence: number, stream: string): ProtogateError {
  const remedy = 'replay it again after the duplicate window of the stream, by default 2 minutes';
  return new ProtogateError('BAD_REQUEST', `${stream} has dropped dead letter ${sequence} as a duplicate`, { remedy });
}

/** True when the message is certainly not stored, and its content may be the cause. */
function isRefusal(thrown: unknown): boolean {
  if (thrown instanceof ProtogateError) return thrown.code === 'TOO_LARGE' || thrown.code === 'BAD_REQUEST';
  return natsErrorCode(thrown) === 'JETSTREAM';
}

function isTooLarge(thrown: unknown): boolean {
  return (thrown instanceof ProtogateError && thrown.code === 'TOO_LARGE') || jetstreamErrorCode(thrown) === MESSAGE_TOO_LARGE;
}
