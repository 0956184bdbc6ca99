import { readBatch, type WireBatch } from './batch.ts';
import { guarded, malformed, openField, type Reader, readerOf, readName, skipField } from './reader.ts';
import { sizedBytes, stringSize, Writer } from './writer.ts';

/** The first frame of a stream. The sender is a node that listens, or a C# client, which does not listen. */
export interface ConnectRequest {
  readonly memberId: string;
  /** Undefined for a client. */
  readonly address: string | undefined;
  /** Ids of the members that the sender has blocked (C# 1.x and newer Go). */
  readonly blockList: readonly string[];
}

export interface ConnectResponse {
  readonly memberId: string;
  readonly blocked: boolean;
}

/** One message of a `Receive` stream, in form P or S. */
export type Frame =
  | { readonly kind: 'batch'; readonly batch: WireBatch }
  | { readonly kind: 'connect-request'; readonly request: ConnectRequest }
  | { readonly kind: 'connect-response'; readonly response: ConnectResponse }
  | { readonly kind: 'disconnect' }
  /** The message has no known field. It can be ignored. */
  | { readonly kind: 'empty' };

/**
 * Reads one RemoteMessage.
 * @throws WIRE_MALFORMED, and no other error
 */
export function readFrame(bytes: Uint8Array): Frame {
  const reader = readerOf(bytes);
  const end = bytes.length;
  let frame: Frame = { kind: 'empty' };
  return guarded('remote message', () => {
    while (reader.pos < end) {
      const tag = reader.tag();
      if (tag === 0x0a) frame = { kind: 'batch', batch: readBatch(reader, end) };
      else if (tag === 0x12) frame = { kind: 'connect-request', request: readConnectRequest(reader, end) };
      else if (tag === 0x1a) frame = { kind: 'connect-response', response: readConnectResponse(reader, openField(reader, end)) };
      else if (tag === 0x22) {
        reader.pos = openField(reader, end);
        frame = { kind: 'disconnect' };
      } else skipField(reader, tag, end);
    }
    return frame;
  });
}

function readConnectRequest(reader: Reader, outerEnd: number): ConnectRequest {
  const end = openField(reader, outerEnd);
  let request: ConnectRequest | undefined;
  while (reader.pos < end) {
    const tag = reader.tag();
    if (tag === 0x0a) request = { memberId: readConnection(reader, end).memberId, address: undefined, blockList: [] };
    else if (tag === 0x12) request = readConnection(reader, end);
    else skipField(reader, tag, end);
  }
  if (request === undefined) throw malformed('the ConnectRequest has neither a server nor a client connection');
  return request;
}

function readConnection(reader: Reader, outerEnd: number): ConnectRequest {
  const end = openField(reader, outerEnd);
  let memberId = '';
  let address = '';
  const blockList: string[] = [];
  while (reader.pos < end) {
    const tag = reader.tag();
    if (tag === 0x0a) memberId = readName(reader, end);
    else if (tag === 0x12) address = readName(reader, end);
    else if (tag === 0x1a) blockList.push(readName(reader, end));
    else skipField(reader, tag, end);
  }
  return { memberId, address, blockList };
}

/**
 * Reads the response of the unary `Connect` in form L. Kotlin sends no member id.
 * @throws WIRE_MALFORMED
 */
export function readClassicConnectResponse(bytes: Uint8Array): ConnectResponse {
  return guarded('connect response', () => readConnectResponse(readerOf(bytes), bytes.length));
}

function readConnectResponse(reader: Reader, end: number): ConnectResponse {
  let memberId = '';
  let blocked = false;
  while (reader.pos < end) {
    const tag = reader.tag();
    if (tag === 0x12) memberId = readName(reader, end);
    else if (tag === 0x18) blocked = reader.uint32() !== 0;
    else skipField(reader, tag, end);
  }
  return { memberId, blocked };
}

/**
 * Encodes the first frame of a stream that this node opens. The block list is always empty, because C# nodes evict every member in this
 * list (remote.md §3.3).
 */
export function encodeConnectRequest(memberId: string, address: string): Buffer {
  const connection = 1 + stringSize(memberId) + 1 + stringSize(address);
  const request = 1 + sizedBytes(connection);
  const writer = new Writer(1 + sizedBytes(request));
  writer.tag(0x12).varint(request).tag(0x12).varint(connection).tag(0x0a).string(memberId).tag(0x12).string(address);
  return writer.buffer;
}

/** Encodes the first frame of a client, which does not listen. Only C# nodes accept it (remote.md §3.6). */
export function encodeClientConnectRequest(memberId: string): Buffer {
  const connection = 1 + stringSize(memberId);
  const request = 1 + sizedBytes(connection);
  return new Writer(1 + sizedBytes(request)).tag(0x12).varint(request).tag(0x0a).varint(connection).tag(0x0a).string(memberId).buffer;
}

/**
 * Encodes the reply to a ConnectRequest. `blocked` is never set, because a C# member shuts down when it receives this flag (remote.md §0.3
 * rule 9).
 */
export function encodeConnectResponse(memberId: string): Buffer {
  const response = 1 + stringSize(memberId);
  const writer = new Writer(1 + sizedBytes(response));
  writer.tag(0x1a).varint(response).tag(0x12).string(memberId);
  return writer.buffer;
}

/** Encodes the response of the unary `Connect` in form L. Peers ignore the member id. It shows this node that it has reached itself. */
export function encodeClassicConnectResponse(memberId: string): Buffer {
  return new Writer(1 + stringSize(memberId)).tag(0x12).string(memberId).buffer;
}

/** Sent at shutdown, on the streams that peers have opened. */
export const DISCONNECT_REQUEST = Uint8Array.of(0x22, 0x00);

/**
 * A batch of form S without envelopes. It shows which form a peer uses: a peer of form P ends the call with status 13, a peer of form S
 * with another status (remote.md §10.4).
 */
export const FORM_PROBE = Uint8Array.of(0x0a, 0x05, 0x12, 0x03, 0x66, 0x6f, 0x6f);

/** The same batch in form P: its target is a PID with the id `foo`. */
export const FORM_P_PROBE = Uint8Array.of(0x0a, 0x07, 0x12, 0x05, 0x12, 0x03, 0x66, 0x6f, 0x6f);
