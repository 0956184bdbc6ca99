import { randomUUID } from 'node:crypto';
import { decodeHeaders, encodeHeaders } from '../nats/client/header-decoder.ts';
import type { StoredMessage } from '../nats/client/jetstream.ts';
import { createHeaders, type Headers } from '../nats/client/message.ts';
import { BYTES, summaryHeaders } from './dead-letter.ts';

// A dead letter is larger than its message, so the server can refuse it. It is then stored as bytes that the server does not interpret, in
// several messages. A short summary takes its place in the list.

/** `ID HEADER_BYTES`. The parts have the subject of the summary, followed by the id. */
const PARTS = 'Dead-Letter-Parts';
/** Room for the headers of a part, and for what the server counts in addition. */
const RESERVE_BYTES = 256;

export interface SplitLetter {
  readonly id: string;
  readonly summary: Headers;
  readonly parts: readonly Uint8Array[];
}

/** @param maxBytes maximum size of a message in the dead-letter stream */
export function splitLetter(headers: Headers, body: Uint8Array, maxBytes: number): SplitLetter {
  const id = randomUUID();
  const head = encodeHeaders(headers);
  const bytes = Buffer.concat([head, body]);
  const size = Math.max(RESERVE_BYTES, maxBytes - RESERVE_BYTES);
  const parts = Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) => bytes.subarray(index * size, (index + 1) * size));
  const summary = createHeaders([...summaryHeaders(headers), [BYTES, String(body.length)], [PARTS, `${id} ${head.length}`]]);
  return { id, summary, parts };
}

/** The id of the parts. Undefined if the dead letter is one message. It has no wildcard, although any client may have written the letter. */
export function partsIdOf({ header }: StoredMessage): string | undefined {
  return /^[\da-f-]{36}(?= )/.exec(header.get(PARTS))?.[0];
}

/** Returns the whole dead letter. Undefined if a part is missing. */
export function joinLetter(summary: StoredMessage, parts: readonly Uint8Array[]): StoredMessage | undefined {
  const headerBytes = Number(summary.header.get(PARTS).split(' ')[1]);
  const bytes = Buffer.concat(parts);
  if (bytes.length !== headerBytes + Number(summary.header.get(BYTES))) return undefined;
  const header = decodeHeaders(bytes.subarray(0, headerBytes));
  header.set(PARTS, summary.header.get(PARTS));
  return { ...summary, header, data: bytes.subarray(headerBytes) };
}
