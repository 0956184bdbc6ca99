import { isUtf8 } from 'node:buffer';
import { type Msg, type MsgHdrs, MsgHdrsImpl, type NatsConnection as NatsSocket } from 'nats';
// Internal modules of the library. Its version is pinned.
import type { StoredMsgImpl } from 'nats/lib/jetstream/jsmstream_api.js';
import { MsgImpl } from 'nats/lib/nats-base-client/msg.js';
import type { NatsConnectionImpl } from 'nats/lib/nats-base-client/nats.js';
import { ProtogateError } from '../../../common/errors.ts';
import type { StoredMessage } from './jetstream.ts';
import type { Headers } from './message.ts';

/** Maximum number of header lines of a message. Real messages have about a dozen. */
export const MAX_HEADER_LINES = 1000;
/**
 * The decoder still reads this many lines above the maximum, because the gateway and the server add headers to a message that becomes a
 * dead letter.
 */
const EXTRA_LINES = 100;

const VERSION = 'NATS/1.0';
const LINE_END = '\r\n';
/** Header names contain visible ASCII characters only. */
const NOT_IN_NAME = /[^\x21-\x7e]/;
const LINE_BREAK = /[\r\n]/;
const BLANKS = ' \t\r\n';
const PROBLEM = Symbol('problem');
const RAW = Symbol('raw');
/** Invalid UTF-8 becomes U+FFFD, as in the library. */
const UTF8 = new TextDecoder();
/** The library removes a byte order mark at the beginning of a subject, so a reply would go to another subject. */
const SUBJECT_UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

type CheckedHeaders = MsgHdrsImpl & { [PROBLEM]?: string; [RAW]?: Uint8Array };

/** A message whose headers are read by `decodeHeaders`. */
class SafeMessage extends MsgImpl {
  override get subject(): string {
    this._subject ??= SUBJECT_UTF8.decode(this._msg.subject);
    return this._subject;
  }

  override get reply(): string {
    this._reply ??= SUBJECT_UTF8.decode(this._msg.reply);
    return this._reply;
  }

  override get headers(): MsgHdrs | undefined {
    if (this._msg.hdr > -1) this._headers ??= decodeHeaders(this._rdata.subarray(0, this._msg.hdr));
    return this._headers;
  }

  get headerBytes(): number {
    return Math.max(0, this._msg.hdr);
  }
}

/**
 * Replaces the header decoder of one library connection. The library's decoder throws for invalid headers, which any client can send. The error
 * ends the reader of the socket, and the connection receives nothing until its pings fail half a minute later. The library's decoder also takes
 * quadratic time: 0.5 s for 8,000 lines.
 */
export function installHeaderDecoder(socket: NatsSocket): void {
  const { protocol } = socket as NatsConnectionImpl;
  // Copy of the library's method. Only the class of the message and the `catch` differ.
  protocol.processMsg = (head, data) => {
    protocol.inMsgs++;
    protocol.inBytes += data.length;
    const subscription = protocol.subscriptions.get(head.sid);
    if (subscription === undefined) return;
    subscription.received++;
    try {
      subscription.callback(null, new SafeMessage(head, data, protocol) as Msg);
    } catch (error) {
      // The library itself replies to flow control messages. If the reply subject is refused, the message is not from the server.
      if (!(error instanceof ProtogateError)) throw error;
    }
    if (subscription.max !== undefined && subscription.received >= subscription.max) subscription.unsubscribe();
  };
}

/**
 * Decodes a message from `streams.getMessage`. The library received its headers in a JSON response, not as message headers. The library decodes the
 * body again for each access, in 6 ms per MB, which is 6 times as long.
 */
export function readStoredMessage(message: StoredMessage): StoredMessage {
  const { hdrs, data } = (message as StoredMsgImpl).smr.message;
  const { subject, seq, time } = message;
  // `hdrs` and `data` are missing when they are empty, although the type says otherwise.
  return { subject, seq, time, header: decodeHeaders(Buffer.from(hdrs ?? '', 'base64')), data: Buffer.from(data ?? '', 'base64') };
}

/** The first decoding error. When it is defined, the headers are incomplete: do not use them. */
export function headerProblem(headers: Headers | undefined): string | undefined {
  return (headers as CheckedHeaders | undefined)?.[PROBLEM];
}

/** Decodes headers like the library, but in linear time and without throwing. It stops at the first invalid line: see `headerProblem`. */
export function decodeHeaders(bytes: Uint8Array): MsgHdrsImpl {
  const text = UTF8.decode(bytes);
  const headers: CheckedHeaders = new MsgHdrsImpl();
  let end = lineEnd(text, 0);
  readStatus(headers, text.slice(0, end));
  let count = 0;
  for (let start = end + LINE_END.length; start < text.length; start = end + LINE_END.length) {
    end = lineEnd(text, start);
    if (start === end) continue;
    if (++count > MAX_HEADER_LINES) setProblem(headers, `there are more than ${MAX_HEADER_LINES} lines`);
    if (count > MAX_HEADER_LINES + EXTRA_LINES) break;
    const problem = readLine(headers, text.slice(start, end));
    if (problem === undefined) continue;
    setProblem(headers, problem);
    break;
  }
  if (headers[PROBLEM] !== undefined || (text.includes('\uFFFD') && !isUtf8(bytes))) headers[RAW] = bytes;
  return headers;
}

/**
 * Checks a value of these headers before the gateway uses it or passes it on. Other headers can have any encoding.
 *
 * @throws ProtogateError BAD_REQUEST if it is not UTF-8. The headers then have a `headerProblem`, so their dead letter cannot be replayed
 */
export function checkHeaderValue(headers: Headers | undefined, name: string, value: string | undefined): void {
  const checked = headers as CheckedHeaders | undefined;
  if (checked?.[RAW] === undefined || !value?.includes('\uFFFD')) return;
  setProblem(checked, `the value of ${quote(name)} is not valid UTF-8`);
  throw new ProtogateError('BAD_REQUEST', checked[PROBLEM] as string);
}

/** The received bytes of headers that have a `headerProblem` or are not UTF-8. Empty for other headers. */
export function rawHeadersOf(headers: Headers | undefined): Uint8Array {
  return (headers as CheckedHeaders | undefined)?.[RAW] ?? new Uint8Array(0);
}

export function encodeHeaders(headers: Headers): Uint8Array {
  return (headers as MsgHdrsImpl).encode();
}

function setProblem(headers: CheckedHeaders, problem: string): void {
  headers[PROBLEM] ??= `the NATS headers cannot be read: ${problem}`;
}

function lineEnd(text: string, start: number): number {
  const end = text.indexOf(LINE_END, start);
  return end === -1 ? text.length : end;
}

/** Reads the first line, for example `NATS/1.0 503 No Responders`, with the same tolerance as the library. */
function readStatus(headers: MsgHdrsImpl, line: string): void {
  const status = line.replace(VERSION, '').trim();
  if (line === VERSION || status === '') return;
  headers._code = Number.parseInt(status, 10) || 0;
  headers._description = status.replace(String(headers._code), '').trim();
}

/** Returns the error of an invalid line. Lines without a colon are ignored, as in the library. */
function readLine({ headers }: MsgHdrsImpl, line: string): string | undefined {
  const colon = line.indexOf(':');
  if (colon === -1) return undefined;
  const name = line.slice(0, colon);
  if (NOT_IN_NAME.test(name)) return `${quote(name)} is not a valid header name`;
  const value = withoutBlanks(line, colon + 1);
  if (LINE_BREAK.test(value)) return `the value of ${quote(name)} contains a line break`;
  const values = headers.get(name);
  if (values === undefined) headers.set(name, [value]);
  else values.push(value);
  return undefined;
}

/** Not `trim`, which also removes Unicode spaces. Not a regular expression, which would take quadratic time. */
function withoutBlanks(line: string, start: number): string {
  let end = line.length;
  while (start < end && BLANKS.includes(line[start]!)) start++;
  while (start < end && BLANKS.includes(line[end - 1]!)) end--;
  return line.slice(start, end);
}

/** Makes a name safe for an error text. */
function quote(name: string): string {
  return JSON.stringify(name.length > 100 ? `${name.slice(0, 100)}…` : name);
}
