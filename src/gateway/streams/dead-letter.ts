import { randomUUID } from 'node:crypto';
import type { ProtogateError } from '../../common/errors.ts';
import { excerpt } from '../../common/excerpt.ts';
import type { Correction, DeadLetter } from '../api/dead-letters.ts';
import { headerProblem, rawHeadersOf } from '../nats/client/header-decoder.ts';
import type { StoredMessage, StreamMessage } from '../nats/client/jetstream.ts';
import { createHeaders, type Headers } from '../nats/client/message.ts';
import { printable } from '../nats/printable.ts';

/** Header of a replayed message: the id that the message had before the replay. */
export const MESSAGE_ID = 'Grain-Message-Id';
export const NATS_ID = 'Nats-Msg-Id';
const PREFIX = 'Dead-Letter-';
/** Why the original headers are missing. */
const UNREAD = `${PREFIX}Unread-Headers`;
/** The size of a body that is stored in parts. */
export const BYTES = `${PREFIX}Bytes`;
/** Maximum size of a text in a summary. */
const MAX_SUMMARY_BYTES = 100;

/**
 * Returns the message id that the grain gets. It is the same for every delivery. A replayed message keeps its first id. Other messages have the id
 * from the publisher, or an id made of stream, sequence and time. The time is needed because the sequences of a recreated stream start at 1 again.
 */
export function messageIdOf(headers: Headers | undefined, stream: string, sequence: number, timestampNanos: number): string {
  const given = headers?.get(MESSAGE_ID) || headers?.get(NATS_ID);
  return given || `${stream}:${sequence}:${Math.floor(timestampNanos / 1e6)}`;
}

/** Why a message could not be handled. */
export interface Failure {
  readonly error: ProtogateError;
  /** Of all attempts together. */
  readonly outcome: ProtogateError['outcome'];
  readonly attempts: number;
}

/**
 * Returns the headers of a dead letter: the original headers, and `Dead-Letter-…`. Original `Nats-…` headers are renamed, because the server would
 * interpret them. If one of the original headers cannot be read or is not UTF-8, all of them are kept as one text in base64.
 */
export function deadLetterHeaders(message: StreamMessage, durable: string, { error, outcome, attempts }: Failure): Headers {
  const { info, subject } = message;
  const headers = createHeaders();
  const problem = headerProblem(message.headers);
  const raw = rawHeadersOf(message.headers);
  if (problem !== undefined) headers.set(UNREAD, printable(problem));
  if (raw.length > 0) headers.set(`${PREFIX}Raw-Headers`, Buffer.from(raw).toString('base64'));
  for (const [name, values] of (problem === undefined && message.headers) || []) {
    if (name.toLowerCase().startsWith(PREFIX.toLowerCase())) continue;
    for (const value of values) headers.append(isNatsHeader(name) ? `${PREFIX}${name}` : name, value);
  }
  const details = {
    Stream: info.stream,
    Durable: durable,
    Sequence: info.streamSequence,
    Subject: subject,
    Id: printable(messageIdOf(message.headers, info.stream, info.streamSequence, info.timestampNanos)),
    Code: error.code,
    Reason: printable(error.textForCaller),
    Outcome: outcome,
    Attempts: attempts,
    Time: new Date(Math.floor(info.timestampNanos / 1e6)).toISOString(),
  };
  for (const [name, value] of Object.entries(details)) headers.set(`${PREFIX}${name}`, String(value));
  return headers;
}

/**
 * Id for the deduplication of dead letters. It is the same for every delivery, so a crash between storing and acknowledging creates no
 * second letter. The id contains the timestamp of the message, so that it is different in a recreated stream.
 */
export function deadLetterId({ info }: StreamMessage, durable: string): string {
  return `${info.stream}/${durable}/${info.streamSequence}@${info.timestampNanos}`;
}

/** Returns the headers that a list shows, with short values. */
export function summaryHeaders(headers: Headers): (readonly [name: string, value: string])[] {
  const names = ['Stream', 'Durable', 'Sequence', 'Subject', 'Id', 'Code', 'Reason', 'Outcome', 'Attempts', 'Time'];
  const shorten = (text: string) => excerpt(text, new TextEncoder().encodeInto(text, new Uint8Array(MAX_SUMMARY_BYTES)).read);
  return names.map((name) => [`${PREFIX}${name}`, shorten(headers.get(`${PREFIX}${name}`))]);
}

export function readDeadLetter({ seq, time, header, data }: StoredMessage): DeadLetter {
  const detail = (name: string) => header?.get(`${PREFIX}${name}`) ?? '';
  // fromEntries, because a publisher can name a header `__proto__`.
  const headers = Object.fromEntries([...(header ?? [])].filter(([name]) => !name.startsWith(PREFIX) && !isNatsHeader(name)));
  return {
    sequence: seq,
    time: time.toISOString(),
    stream: detail('Stream'),
    durable: detail('Durable'),
    streamSequence: Number(detail('Sequence')),
    streamTime: detail('Time'),
    subject: detail('Subject'),
    id: detail('Id'),
    code: detail('Code'),
    reason: detail('Reason'),
    outcome: detail('Outcome') === 'not-applied' ? 'not-applied' : 'unknown',
    attempts: Number(detail('Attempts')),
    bytes: Number(header.get(BYTES) || data.length),
    headers,
    body: Buffer.from(data).toString('base64'),
  };
}

/** Returns false if a part of the message is missing, because the replayed message would be a different message. */
export function isReplayable({ header }: StoredMessage): boolean {
  // Earlier versions stored a large message without its body.
  return !header.has(UNREAD) && !header.has(`${PREFIX}Omitted-Bytes`);
}

/**
 * Returns the headers of the replayed message. If `newId` is true, the message gets a new `Nats-Msg-Id`: with the original one, the server
 * would drop the message as a duplicate.
 */
export function replayHeaders({ header }: StoredMessage, newId: boolean, correction?: Correction): Headers {
  const headers = createHeaders();
  for (const [name, values] of header ?? []) {
    if (name.startsWith(PREFIX) || isNatsHeader(name) || (correction && /^content-/i.test(name))) continue;
    for (const value of values) headers.append(name, value);
  }
  if (correction) headers.set('Content-Type', correction.contentType);
  const original = header?.get(`${PREFIX}${NATS_ID}`) ?? '';
  // Use `Dead-Letter-Id` only if both other ids are missing, because it can contain a truncated id.
  headers.set(MESSAGE_ID, header?.get(MESSAGE_ID) || original || header?.get(`${PREFIX}Id`) || '');
  if (newId) headers.set(NATS_ID, randomUUID());
  else if (original !== '') headers.set(NATS_ID, original);
  return headers;
}

/** Returns only the headers that the publisher has sent, for a message that has no room for others. */
export function originalHeaders({ header }: StoredMessage): Headers {
  const headers = createHeaders();
  for (const [name, values] of header) {
    const original = name === `${PREFIX}${NATS_ID}` ? NATS_ID : name;
    if (!original.startsWith(PREFIX) && !isNatsHeader(name)) for (const value of values) headers.append(original, value);
  }
  return headers;
}

function isNatsHeader(name: string): boolean {
  return name.toLowerCase().startsWith('nats-');
}
