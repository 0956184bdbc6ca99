import type { MsgHdrs, NatsConnection as NatsSocket } from 'nats';
// An internal module of the library. Its version is pinned.
import type { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { ProtogateError } from '../../../common/errors.ts';
import { excerpt } from '../../../common/excerpt.ts';

/**
 * Maximum size of a subject together with its reply subject or queue group. The server closes a connection that sends a line above 4096
 * bytes (`max_control_line`, which it does not announce). The rest of the line is a verb and two numbers.
 */
export const MAX_SUBJECT_BYTES = 4096 - 32;
/** Maximum size of the encoded headers of a message. JetStream stores no more, and any subject can belong to a stream. */
export const MAX_HEADER_BYTES = 64 * 1024 - 1;

/** Almost every subject matches this, and needs no further check of its characters. */
const PLAIN_SUBJECT = /^[\w$%=-]+(?:\.[\w$%=-]+)*$/;
const SPACE_OR_CONTROL = /[^!-~\u0080-\u{10FFFF}]/u;
/** A lone surrogate would be sent as U+FFFD. And U+FFFD replaces bytes of a received subject that were not valid. */
const NOT_UTF8 = /[\p{Surrogate}\uFFFD]/u;
/** Visible ASCII characters except the colon. */
const HEADER_NAME = /^[!-9;-~]+$/;
const NOT_IN_HEADER_VALUE = /[\r\n\p{Surrogate}]/u;

/** Why NATS cannot subscribe to a subject. Undefined if it can. */
export function patternProblem(subject: string, maxBytes = MAX_SUBJECT_BYTES): string | undefined {
  if (subject.length > maxBytes) return `it has more than ${maxBytes} bytes`;
  if (PLAIN_SUBJECT.test(subject)) return undefined;
  if (Buffer.byteLength(subject) > maxBytes) return `it has more than ${maxBytes} bytes`;
  if (SPACE_OR_CONTROL.test(subject)) return 'it contains a space or a control character';
  if (NOT_UTF8.test(subject)) return 'it is not valid UTF-8';
  if (/(?:^|\.)(?:\.|$)/.test(subject)) return 'it has an empty token';
  return /(?:^|\.)>\./.test(subject) ? '> must be the last token' : undefined;
}

/** Why NATS cannot publish to a subject. Undefined if it can. */
export function subjectProblem(subject: string, maxBytes = MAX_SUBJECT_BYTES): string | undefined {
  const problem = patternProblem(subject, maxBytes);
  if (problem !== undefined || !(subject.includes('*') || subject.includes('>'))) return problem;
  // The request that creates a consumer has its filter in the subject.
  return /(?:^|\.)[*>](?:\.|$)/.test(subject) && !subject.startsWith('$JS.') ? 'it has wildcards' : undefined;
}

/** @throws ProtogateError BAD_REQUEST if NATS cannot publish to the subject, or if it has more than `maxBytes` */
export function checkSubject(subject: string, maxBytes?: number): void {
  refuse('subject', subject, subjectProblem(subject, maxBytes));
}

/** @throws ProtogateError BAD_REQUEST if NATS cannot subscribe to the subject in this queue group */
export function checkSubscription(subject: string, queue: string | undefined): void {
  refuse('subject', subject, patternProblem(subject));
  if (queue !== undefined) refuse('queue group', queue, patternProblem(queue, MAX_SUBJECT_BYTES - Buffer.byteLength(subject)));
}

/**
 * Checks everything that one connection of the library sends: also requests, acknowledgements, JetStream and buckets. The library writes
 * subjects unchecked, so a subject could end the connection or contain further commands.
 *
 * The methods of the library then throw or reject with a ProtogateError, before they have written anything. BAD_REQUEST: an invalid
 * subject, queue group or header. TOO_LARGE: the headers exceed `MAX_HEADER_BYTES`, or the message exceeds `max_payload` of the server.
 */
export function installOutgoingCheck(socket: NatsSocket): void {
  const connection = socket as NatsConnectionImpl;
  const { protocol, _check: checkState } = connection;
  const { publish, subscribe, resub } = protocol;
  // The library has an error of its own for an empty subject.
  connection._check = (subject, isSubscription, isMessage) => checkState.call(connection, subject || '.', isSubscription, isMessage);
  protocol.publish = (subject, payload = '', options) => {
    const { reply = '', headers } = options ?? {};
    checkSubject(subject);
    if (reply !== '') refuse('reply subject', reply, subjectProblem(reply, MAX_SUBJECT_BYTES - Buffer.byteLength(subject)));
    const encoded = headers && new EncodedHeaders(subject, headers);
    const bytes = Buffer.byteLength(payload) + (encoded?.bytes.length ?? 0);
    const maxBytes = protocol.info?.max_payload ?? Number.POSITIVE_INFINITY;
    if (bytes > maxBytes) {
      const summary = `the message to ${quote(subject)} has ${bytes} bytes with its headers, max_payload of the NATS server is ${maxBytes}`;
      throw new ProtogateError('TOO_LARGE', summary, { remedy: 'send less, or increase max_payload' });
    }
    publish.call(protocol, subject, payload, { reply, headers: encoded as unknown as MsgHdrs });
  };
  protocol.subscribe = (subscription) => {
    checkSubscription(subscription.subject, subscription.queue);
    return subscribe.call(protocol, subscription);
  };
  protocol.resub = (subscription, subject) => {
    checkSubscription(subject, subscription.queue);
    resub.call(protocol, subscription, subject);
  };
}

/** Checked headers. The library calls only `encode`, so it sends the bytes that were measured. */
class EncodedHeaders {
  readonly bytes: Uint8Array;

  constructor(subject: string, headers: MsgHdrs) {
    refuse('status', headers.description, valueProblem(headers.description));
    for (const [name, values] of headers) {
      if (!HEADER_NAME.test(name)) refuse('header', name, 'its name must consist of visible ASCII characters except :');
      for (const value of values) refuse('header', name, valueProblem(value));
    }
    // `encode` is missing in the type of the library.
    this.bytes = (headers as MsgHdrs & EncodedHeaders).encode();
    if (this.bytes.length <= MAX_HEADER_BYTES) return;
    const summary = `the headers of the message to ${quote(subject)} have ${this.bytes.length} bytes, the limit is ${MAX_HEADER_BYTES}`;
    throw new ProtogateError('TOO_LARGE', summary, { remedy: 'put large values into the body' });
  }

  encode(): Uint8Array {
    return this.bytes;
  }
}

function valueProblem(value: string): string | undefined {
  return NOT_IN_HEADER_VALUE.test(value) ? 'its value contains a line break or a lone surrogate' : undefined;
}

function refuse(what: string, text: string, problem: string | undefined): void {
  if (problem !== undefined) throw new ProtogateError('BAD_REQUEST', `the ${what} ${quote(text)} cannot be sent over NATS: ${problem}`);
}

function quote(text: string): string {
  return JSON.stringify(excerpt(text, 100));
}
