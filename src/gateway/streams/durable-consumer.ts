import { ProtogateError } from '../../common/errors.ts';
import { errorFor, type Problem, prefixed, withRemedy } from '../../common/problem.ts';
import { formatDuration } from '../../common/units.ts';
import { CONSUMER_NOT_FOUND, jetstreamErrorCode, MESSAGE_NOT_FOUND, STREAM_NOT_FOUND } from '../nats/client/errors.ts';
import { type ConsumerInfo, type JetStreamManager, nanos, type StreamInfo } from '../nats/client/jetstream.ts';
import { SubjectPattern } from '../nats/subject-pattern.ts';
import { originsOf, storedSubjects, subjectsOf } from './stream-subjects.ts';

export interface DurableOptions {
  readonly stream: string;
  readonly durable: string;
  /** Subjects to consume. `>` = all subjects of the stream. */
  readonly filter: string;
  /** Maximum number of unacknowledged messages, for all gateways that share the durable. */
  readonly maxInFlight: number;
}

/** The current state of a durable consumer. */
export interface Durable {
  readonly stream: StreamInfo;
  readonly consumer: ConsumerInfo;
  /** The server delivers a message again after this time without an acknowledgement. */
  readonly ackWaitMs: number;
  /** Settings that are probably a mistake, as sentences for the log. */
  readonly warnings: readonly string[];
}

/** Ack wait of a new durable. After this time, the messages of a killed gateway are delivered again. */
const ACK_WAIT_MS = 10_000;
/**
 * How long a pull request stays open at the server. When a gateway freezes, its pull request must expire before its lease. Otherwise the server
 * still sends messages to that gateway, and later delivers them again, mixed with newer messages.
 */
export const PULL_MS = 5000;
/** The server rejects a filter that matches no subject of the stream. */
const FILTER_NOT_IN_STREAM = 10093;

/**
 * Finds the durable, or creates it.
 *
 * @throws ProtogateError CONFIG_INVALID when the stream does not exist or the durable is unsuitable; the library's error when the server does not
 *   reply
 */
export async function openDurable(manager: JetStreamManager, options: DurableOptions): Promise<Durable> {
  const stream = await findStream(manager, options.stream, options.filter);
  if (!canMatch(stream, options) && !(await hasMessages(manager, options)))
    throw new ProtogateError('CONFIG_INVALID', noMatch(stream, options));
  const consumer = await findOrCreate(manager, coversStream(stream, options.filter) ? { ...options, filter: '>' } : options);
  return checkDurable(stream, consumer, options);
}

/** @throws ProtogateError CONFIG_INVALID when the durable is unsuitable */
export function checkDurable(stream: StreamInfo, consumer: ConsumerInfo, options: DurableOptions): Durable {
  const problem = problemOf(consumer, options, stream);
  if (problem !== undefined) throw errorFor('CONFIG_INVALID', prefixed(`${nameOf(options)} `, problem));
  const { ack_wait = nanos(ACK_WAIT_MS), backoff = [] } = consumer.config;
  const warnings = [...filterWarnings(stream, consumer, options), ...differencesOf(stream, consumer, options)];
  return { stream, consumer, ackWaitMs: Math.min(ack_wait, ...backoff) / 1e6, warnings };
}

/**
 * True when the filter equals the subjects of the stream. The durable is then created without a filter, because nats-server 2.9 needs up to
 * 1 ms per message to search with a filter. If the stream still contains older messages with other subjects, the gateway acknowledges them
 * without handling them. A work queue would delete these messages, so the durable of a work queue always gets the filter.
 */
function coversStream(stream: StreamInfo, filter: string): boolean {
  const { retention, subject_transform } = stream.config;
  const isPlain = retention !== 'workqueue' && subject_transform === undefined && originsOf(stream).length === 0;
  return isPlain && subjectsOf(stream).join() === filter;
}

/** Whether the stream can receive messages that match the filter. nats-server 2.10 and later accept a durable with any filter. */
function canMatch(stream: StreamInfo, { filter }: DurableOptions): boolean {
  const pattern = SubjectPattern.parse(filter);
  const stored = storedSubjects(stream, pattern);
  return originsOf(stream).length > 0 || stored.some((subject) => SubjectPattern.parse(subject).overlaps(pattern));
}

/**
 * Whether the stream contains messages that match the filter, from the time when it had other subjects. Also true if this is unknown, for
 * example because the user may not read messages.
 */
function hasMessages(manager: JetStreamManager, { stream, filter }: DurableOptions): Promise<boolean> {
  return manager.streams.getMessage(stream, { seq: 1, next_by_subj: filter }).then(
    () => true,
    (error: unknown) => jetstreamErrorCode(error) !== MESSAGE_NOT_FOUND,
  );
}

function noMatch(stream: StreamInfo, { filter }: DurableOptions): string {
  const stored = storedSubjects(stream, SubjectPattern.parse(filter)).join(', ');
  return `the filter ${filter} matches no subject of the stream ${stream.config.name} (${stored}): correct one of them`;
}

/** @throws ProtogateError CONFIG_INVALID when the stream does not exist */
export async function findStream(manager: JetStreamManager, stream: string, filter: string): Promise<StreamInfo> {
  try {
    return await manager.streams.info(stream);
  } catch (cause) {
    if (jetstreamErrorCode(cause) !== STREAM_NOT_FOUND) throw cause;
    const command = `nats stream add ${stream} --subjects '${filter === '>' ? 'YOUR.SUBJECTS.>' : filter}' --storage file --defaults`;
    const remedy = `create it, for example with ${command}. If it is in another JetStream domain, set nats.jetstream.domain`;
    throw new ProtogateError('CONFIG_INVALID', `there is no JetStream stream ${stream}`, { cause, remedy });
  }
}

async function findOrCreate(manager: JetStreamManager, { stream, durable, filter, maxInFlight }: DurableOptions): Promise<ConsumerInfo> {
  try {
    return await manager.consumers.info(stream, durable);
  } catch (thrown) {
    if (jetstreamErrorCode(thrown) !== CONSUMER_NOT_FOUND) throw thrown;
  }
  try {
    return await manager.consumers.add(stream, {
      durable_name: durable,
      ack_policy: 'explicit',
      deliver_policy: 'all',
      ack_wait: nanos(ACK_WAIT_MS),
      max_ack_pending: maxInFlight,
      max_deliver: -1,
      ...(filter === '>' ? {} : { filter_subject: filter }),
    });
  } catch (cause) {
    if (jetstreamErrorCode(cause) !== FILTER_NOT_IN_STREAM) throw cause;
    throw new ProtogateError('CONFIG_INVALID', `the filter ${filter} matches no subject of the stream ${stream}`, { cause });
  }
}

/** Why an existing durable cannot be used. */
function problemOf({ config }: ConsumerInfo, { filter }: DurableOptions, stream: StreamInfo): Problem | undefined {
  if (config.deliver_subject !== undefined)
    return withRemedy('is a push consumer, but the gateway needs a pull consumer', 'use another durable name');
  if (config.ack_policy !== 'explicit')
    return withRemedy(`has the ack policy ${config.ack_policy}`, 'set it to explicit, or messages are lost');
  if (config.headers_only) return { message: 'delivers only headers (headers_only): the gateway needs the bodies' };
  const current = filterOf(config);
  // If the durable has no filter, the stream had no other subjects when the durable was created. Now the gateway would also acknowledge
  // messages with other subjects, and a work queue would delete these messages.
  if (current !== filter && (current !== '>' || stream.config.retention === 'workqueue'))
    return withRemedy(`has the filter ${current}, not ${filter}`, 'use another durable name, or change one of the filters');
  const { max_ack_pending = 0, max_deliver = -1, max_batch = 0, max_expires = 0 } = config;
  if (max_ack_pending < 0)
    return withRemedy('has no limit for messages in flight (max_ack_pending -1)', 'set one, or memory usage is unlimited');
  // Each restart of a gateway can add a delivery. After the last one, the server skips the message, and nobody stores a dead letter.
  if (max_deliver > 0)
    return withRemedy(
      `stops after ${max_deliver} deliveries (max_deliver)`,
      'set it to -1, or messages are lost. maxDeliver limits the attempts',
    );
  // The server rejects larger pulls, and the library retries them silently.
  if (max_batch > 0 && max_batch < max_ack_pending)
    return withRemedy(
      `allows ${max_batch} messages per pull (max_batch), fewer than in flight (max_ack_pending ${max_ack_pending})`,
      'make them equal',
    );
  if (max_expires > 0 && max_expires < nanos(PULL_MS))
    return withRemedy(
      `lets a pull wait only ${formatDuration(max_expires / 1e6)} (max_expires)`,
      `set it to ${formatDuration(PULL_MS)} or more`,
    );
  return undefined;
}

/** Warns when the filter is probably wrong. */
function* filterWarnings(stream: StreamInfo, { num_pending, delivered }: ConsumerInfo, options: DurableOptions): Iterable<string> {
  const { messages } = stream.state;
  if (!canMatch(stream, options)) yield noMatch(stream, options);
  else if (originsOf(stream).length > 0 && messages > 0 && num_pending === 0 && delivered.consumer_seq === 0)
    yield `the filter ${options.filter} matches none of the ${messages} messages in the stream ${options.stream}: compare their subjects`;
}

/** Describes how an existing durable differs from the durable that the gateway would create. */
function* differencesOf(stream: StreamInfo, { config }: ConsumerInfo, options: DurableOptions): Iterable<string> {
  const { max_ack_pending = 0 } = config;
  const name = `${nameOf(options)} has other settings:`;
  if (max_ack_pending !== options.maxInFlight)
    yield `${name} ${max_ack_pending} messages in flight (max_ack_pending), not ${options.maxInFlight} (maxInFlight)`;
  if (filterOf(config) !== options.filter && !coversStream(stream, options.filter))
    yield `${name} no filter. Messages that do not match ${options.filter} are acknowledged unhandled`;
}

function filterOf({ filter_subjects, filter_subject }: ConsumerInfo['config']): string {
  return filter_subjects?.join() ?? (filter_subject || '>');
}

function nameOf({ stream, durable }: DurableOptions): string {
  return `the durable ${durable} of the stream ${stream}`;
}
