import { isUtf8 } from 'node:buffer';
import { addExtension, Packr } from 'msgpackr';
import { ProtogateError } from '../../common/errors.ts';
import type { NumberText } from '../../common/number-text.ts';
import { MAX_MESSAGE_DEPTH } from '../../member/wire/index.ts';
import { NO_COMPRESSION } from '../api/unreadable-body.ts';
import { numberTextOf } from './exact-json.ts';
import { isTimestampInRange } from './json-well-known.ts';
import { PlainObject } from './plain-object.ts';

/** Maximum number of maps and lists in a body. One byte of the body can create an object of several hundred bytes. */
const MAX_CONTAINERS = 100_000;

/** A decoded map. All keys are strings, and it has no prototype. */
export type MsgpackObject = { readonly [key: string]: MsgpackValue };

/**
 * 64-bit integers are decoded to bigint. Timestamps are decoded to a Date; its `toISOString` includes the nanoseconds. Only the bodies that
 * routes build contain a `NumberText`.
 */
export type MsgpackValue =
  | null
  | boolean
  | number
  | bigint
  | NumberText
  | string
  | Uint8Array
  | Date
  | NegativeZero
  | readonly MsgpackValue[]
  | MsgpackObject
  | ReadonlyMap<MsgpackValue, MsgpackValue>;

const packr = new Packr({ useRecords: false });

/** @param text a timestamp in the JSON of a reply */
export function timestampOf(text: string): Date {
  const fraction = /\.(\d{4,})Z$/.exec(text)?.[1];
  return fraction === undefined ? new Date(text) : new PreciseDate(Math.floor(Date.parse(text) / 1000), Number(fraction.padEnd(9, '0')));
}

/** @param number of a reply */
export function numberOf(number: number): MsgpackValue {
  return Object.is(number, -0) ? new NegativeZero() : number;
}

export function encodeMsgpack(value: MsgpackValue): Uint8Array {
  return packr.pack(value);
}

/**
 * Decodes the single value in `bytes`. Binary values are views into `bytes`.
 *
 * msgpackr is not used here: it drops the nanoseconds of timestamps, accepts its own extensions, trusts length prefixes, and does not limit
 * the depth or the number of maps and lists.
 *
 * @throws ProtogateError BAD_REQUEST
 */
export function decodeMsgpack(bytes: Uint8Array): MsgpackValue {
  return new Reader(bytes).read();
}

function invalid(problem: string, forCaller = problem): ProtogateError {
  const text = 'the body is not valid MessagePack: ';
  return new ProtogateError('BAD_REQUEST', text + problem, { textForCaller: text + forCaller });
}

export function isMap(value: MsgpackValue): value is MsgpackObject {
  return value instanceof PlainObject;
}

class Reader {
  readonly #bytes: Buffer;
  #position = 0;
  #containerCount = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  read(): MsgpackValue {
    const value = this.#readValue(0);
    if (this.#position < this.#bytes.length) throw invalid('unexpected bytes after the value');
    return value;
  }

  #readValue(depth: number): MsgpackValue {
    const token = this.#readUint(1);
    if (token < 0x80) return token;
    if (token < 0x90) return this.#readMap(token & 0x0f, depth);
    if (token < 0xa0) return this.#readArray(token & 0x0f, depth);
    if (token < 0xc0) return this.#readText(token & 0x1f);
    if (token >= 0xe0) return token - 0x100;
    const bytes = this.#bytes;
    switch (token) {
      case 0xc0:
        return null;
      case 0xc1:
        throw invalid('0xc1 is not used in MessagePack');
      case 0xc2:
      case 0xc3:
        return token === 0xc3;
      case 0xc4:
      case 0xc5:
      case 0xc6: {
        const length = this.#readUint(1 << (token - 0xc4));
        const start = this.#advance(length);
        return bytes.subarray(start, start + length);
      }
      case 0xc7:
      case 0xc8:
      case 0xc9:
        return this.#readTimestamp(this.#readUint(1 << (token - 0xc7)));
      case 0xca:
        return bytes.readFloatBE(this.#advance(4));
      case 0xcb:
        return bytes.readDoubleBE(this.#advance(8));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#readUint(1 << (token - 0xcc));
      case 0xcf:
        return bytes.readBigUInt64BE(this.#advance(8));
      case 0xd0:
      case 0xd1:
      case 0xd2: {
        const size = 1 << (token - 0xd0);
        return bytes.readIntBE(this.#advance(size), size);
      }
      case 0xd3:
        return bytes.readBigInt64BE(this.#advance(8));
      case 0xd4:
      case 0xd5:
      case 0xd6:
      case 0xd7:
      case 0xd8:
        return this.#readTimestamp(1 << (token - 0xd4));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#readText(this.#readUint(1 << (token - 0xd9)));
      case 0xdc:
      case 0xdd:
        return this.#readArray(this.#readUint(token === 0xdc ? 2 : 4), depth);
      default:
        return this.#readMap(this.#readUint(token === 0xde ? 2 : 4), depth);
    }
  }

  #advance(size: number): number {
    const start = this.#position;
    if (size > this.#bytes.length - start) throw invalid(`truncated at byte ${this.#bytes.length}`);
    this.#position = start + size;
    return start;
  }

  #readUint(size: number): number {
    return this.#bytes.readUIntBE(this.#advance(size), size);
  }

  #readText(length: number): string {
    const start = this.#advance(length);
    if (!isUtf8(this.#bytes.subarray(start, this.#position))) throw invalid(`text at byte ${start} is not valid UTF-8`);
    return this.#bytes.toString('utf8', start, this.#position);
  }

  #readArray(length: number, depth: number): MsgpackValue {
    this.#checkLimits(depth);
    const items: MsgpackValue[] = [];
    for (let i = 0; i < length; i++) items.push(this.#readValue(depth + 1));
    return items;
  }

  #readMap(length: number, depth: number): MsgpackValue {
    this.#checkLimits(depth);
    // Not a Map: its hashes of numbers are predictable, so a caller could send keys that collide.
    const map = new PlainObject<MsgpackValue>();
    for (let i = 0; i < length; i++) {
      const value = this.#readValue(depth + 1);
      if (typeof value === 'object') throw invalid('a map key is not a string, number or boolean');
      const key = String(typeof value === 'number' && !Number.isSafeInteger(value) ? numberTextOf(value) : value);
      if (key in map) throw invalid('duplicate key', `duplicate key "${key}"`);
      map[key] = this.#readValue(depth + 1);
    }
    return map;
  }

  #readTimestamp(length: number): Date {
    const bytes = this.#bytes;
    const type = bytes.readInt8(this.#advance(1));
    const start = this.#advance(length);
    if (type === 98 || type === 99) throw invalid(`it has the LZ4 compression of MessagePack-CSharp: ${NO_COMPRESSION}`);
    if (type !== -1) throw invalid(`extension type ${type} is not supported, only timestamps (-1)`);
    if (length === 4) return new Date(bytes.readUInt32BE(start) * 1000);
    if (length !== 8 && length !== 12) throw invalid(`a timestamp cannot have ${length} bytes`);
    const nanos = length === 8 ? bytes.readUInt32BE(start) >>> 2 : bytes.readUInt32BE(start);
    if (nanos > 999_999_999) throw invalid('the timestamp has more than 999999999 nanoseconds');
    const seconds =
      length === 8 ? (bytes.readUInt32BE(start) & 3) * 2 ** 32 + bytes.readUInt32BE(start + 4) : Number(bytes.readBigInt64BE(start + 4));
    if (!isTimestampInRange(seconds)) throw invalid('the timestamp is outside the years 1 to 9999');
    return nanos % 1_000_000 === 0 ? new Date(seconds * 1000 + nanos / 1_000_000) : new PreciseDate(seconds, nanos);
  }

  /** Allows twice the depth of protobuf, because lists are levels in MessagePack but not in protobuf. */
  #checkLimits(depth: number): void {
    if (depth >= 2 * MAX_MESSAGE_DEPTH) throw invalid(`nested deeper than ${2 * MAX_MESSAGE_DEPTH} levels`);
    if (++this.#containerCount > MAX_CONTAINERS) throw invalid(`more than ${MAX_CONTAINERS} maps and lists`);
  }
}

/** The float -0, which msgpackr would write as the integer 0. */
class NegativeZero {
  readonly bytes = [0xcb, 0x80, 0, 0, 0, 0, 0, 0, 0];

  static {
    type Allocate = (size: number) => { readonly target: Uint8Array; readonly position: number };
    // If this function returns nothing, msgpackr does not write the header of an extension.
    const pack = ({ bytes }: NegativeZero, allocate: Allocate) => {
      const { target, position } = allocate(bytes.length);
      target.set(bytes, position);
    };
    addExtension({ Class: NegativeZero, type: -1, pack: pack as unknown as () => Uint8Array });
  }
}

/** A Date with nanoseconds in `toISOString` and in MessagePack. */
class PreciseDate extends Date {
  readonly #nanos: number;

  static {
    addExtension({ Class: PreciseDate, type: -1, pack: (date: PreciseDate) => date.#timestamp96() });
  }

  constructor(seconds: number, nanos: number) {
    super(seconds * 1000);
    this.#nanos = nanos;
  }

  #timestamp96(): Buffer {
    const bytes = Buffer.alloc(12);
    bytes.writeUInt32BE(this.#nanos);
    bytes.writeBigInt64BE(BigInt(this.getTime() / 1000), 4);
    return bytes;
  }

  override toISOString(): string {
    return super.toISOString().replace('000Z', `${String(this.#nanos).padStart(9, '0')}Z`);
  }
}
