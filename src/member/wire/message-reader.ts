import { isUtf8 } from 'node:buffer';
import type { DescMessage, Message } from '@bufbuild/protobuf';

/** Maximum depth of nested messages. Protobuf-es and C# have the same limit (remote.md §12). */
export const MAX_MESSAGE_DEPTH = 100;

/** The state of the current copy. All codecs share it, because copies are synchronous. */
export const copying = {
  /** How many messages contain the current value. */
  depth: 0,
  /** Approximate memory of the objects besides their encoded size, in bytes. */
  overheadBytes: 0,
};

/** Up to this length, a loop over the characters is faster than the functions of Node.js. */
export const SHORT_TEXT = 16;

const UNUSUAL = new Error('an unusual value');

/** Ends fast code that handles usual values only. The caller then uses protobuf-es. The error has no stack, because it never reaches a user. */
export function unusual(): never {
  throw UNUSUAL;
}

/** Reads usual protobuf data of user messages, after `checkMessage`. Throws for everything else: see `unusual`. */
export class MessageReader {
  readonly data: Uint8Array;
  position = 0;
  /** The number of messages around the position. */
  depth = 0;

  constructor(data: Uint8Array) {
    this.data = data;
  }

  /** The lower 32 bits of a varint. */
  varint(): number {
    const { data } = this;
    let byte = data[this.position++] as number;
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    for (let shift = 7; shift < 70; shift += 7) {
      byte = data[this.position++] as number;
      if (shift < 32) value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    return unusual();
  }

  tag(): number {
    const start = this.position;
    const tag = this.varint();
    return this.position - start < 5 ? tag : unusual();
  }

  /** Reads the length of a value, and returns the position of its end. */
  open(): number {
    const end = this.varint() + this.position;
    return end <= this.data.length ? end : unusual();
  }

  /** The next bytes, up to `end`. A view into the data would keep the whole received frame in memory. */
  copyUpTo(end: number): Uint8Array {
    const start = this.position;
    this.position = end;
    return end <= this.data.length ? new Uint8Array(this.data.subarray(start, end)) : unusual();
  }

  /** Reads a field that the message does not have. It stays in the message, and is sent with it again. */
  unknown(tag: number, message: Message, desc: DescMessage): void {
    const no = tag >>> 3;
    const wireType = tag & 7;
    // Also refuses groups, and known fields with another wire type.
    if (no === 0 || numbersOf(desc).has(no)) unusual();
    const { position } = this;
    let end = position + 4;
    if (wireType === 0) {
      this.varint();
      end = this.position;
    } else if (wireType === 1) end = position + 8;
    else if (wireType === 2) end = this.open();
    else if (wireType !== 5) unusual();
    this.position = position;
    message.$unknown ??= [];
    message.$unknown.push({ no, wireType, data: this.copyUpTo(end) });
  }

  text(): string {
    const { data } = this;
    const end = this.open();
    const start = this.position;
    this.position = end;
    const length = end - start;
    if (length <= SHORT_TEXT) {
      const codes = new Array<number>(length);
      let i = 0;
      for (; i < length && (data[start + i] as number) < 0x80; i++) codes[i] = data[start + i] as number;
      if (i === length) return String.fromCharCode.apply(undefined, codes);
    }
    const buffer = Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length);
    const text = buffer.toString('utf8', start, end);
    return text.includes('\ufffd') && !isUtf8(data.subarray(start, end)) ? unusual() : text;
  }
}

const numbers = new WeakMap<DescMessage, ReadonlySet<number>>();

/** The numbers of the fields of a message. */
function numbersOf(desc: DescMessage): ReadonlySet<number> {
  const known = numbers.get(desc);
  if (known !== undefined) return known;
  const found = new Set(desc.fields.map(({ number }) => number));
  numbers.set(desc, found);
  return found;
}
