import { ScalarType } from '@bufbuild/protobuf';
import type { BinaryWriter } from '@bufbuild/protobuf/wire';
import { MAX_INTEGER_LENGTH, readDouble, readFloat, readInteger } from './json-numbers.ts';

export type Scalar = number | bigint | string | boolean | Uint8Array;

/** Reads a value as Go's protojson does. Returns undefined if the JSON value does not match the type. */
export function readScalar(scalar: ScalarType, json: unknown): Scalar | undefined {
  switch (scalar) {
    case ScalarType.STRING:
      return typeof json === 'string' && json.isWellFormed() ? json : undefined;
    case ScalarType.BOOL:
      return typeof json === 'boolean' ? json : undefined;
    case ScalarType.BYTES:
      return typeof json === 'string' ? readBase64(json) : undefined;
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      if (json === 'NaN' || json === 'Infinity' || json === '-Infinity') return Number(json);
      return scalar === ScalarType.DOUBLE ? readDouble(json) : readFloat(json);
    case ScalarType.INT64:
    case ScalarType.SINT64:
    case ScalarType.SFIXED64:
      return read64Bits(json, BigInt.asIntN);
    case ScalarType.UINT64:
    case ScalarType.FIXED64:
      return read64Bits(json, BigInt.asUintN);
    default: {
      const number = typeof json === 'number' ? json : Number(readInteger(json));
      const wrapped = isUnsigned(scalar) ? number >>> 0 : number | 0;
      return wrapped === number ? wrapped : undefined;
    }
  }
}

/** Reads the key of a map. Integers can have a sign and leading zeros here, but no fraction and no exponent. */
export function readMapKey(scalar: ScalarType, key: string): Scalar | undefined {
  if (scalar === ScalarType.STRING) return readScalar(scalar, key);
  if (scalar === ScalarType.BOOL) return key === 'true' || key === 'false' ? key === 'true' : undefined;
  if (key.length > MAX_INTEGER_LENGTH || !(isUnsigned(scalar) ? /^\d+$/ : /^[+-]?\d+$/).test(key)) return undefined;
  return readScalar(scalar, key.length < 16 ? Number(key) : String(BigInt(key)));
}

function isUnsigned(scalar: ScalarType): boolean {
  return scalar === ScalarType.UINT32 || scalar === ScalarType.FIXED32 || scalar === ScalarType.UINT64 || scalar === ScalarType.FIXED64;
}

function read64Bits(json: unknown, wrap: (bits: 64, value: bigint) => bigint): bigint | undefined {
  const value = readInteger(json);
  return value !== undefined && wrap(64, value) === value ? value : undefined;
}

/** One of the two alphabets, with complete padding or none. */
const BASE64 = /^(?:[A-Za-z\d+/]*|[\w-]*)(={0,2})$/;

/** `Buffer.from` alone would skip invalid characters, and stop at the first `=`. */
function readBase64(written: string): Uint8Array | undefined {
  // Go skips line breaks, but counts them when it decides whether the text has padding.
  const text = written.replace(/[\r\n]/g, '');
  const padding = BASE64.exec(text)?.[1];
  const isValid = written.length % 4 === 0 ? padding !== undefined && text.length % 4 === 0 : padding === '' && text.length % 4 !== 1;
  return isValid ? Buffer.from(text, 'base64') : undefined;
}

export function writeScalar(writer: BinaryWriter, scalar: ScalarType, value: Scalar): void {
  switch (scalar) {
    case ScalarType.STRING:
      writer.string(value as string);
      break;
    case ScalarType.BOOL:
      writer.bool(value as boolean);
      break;
    case ScalarType.BYTES:
      writer.bytes(value as Uint8Array);
      break;
    case ScalarType.DOUBLE:
      writer.double(value as number);
      break;
    case ScalarType.FLOAT:
      writer.float(value as number);
      break;
    case ScalarType.INT64:
      writer.int64(value as bigint);
      break;
    case ScalarType.SINT64:
      writer.sint64(value as bigint);
      break;
    case ScalarType.UINT64:
      writer.uint64(value as bigint);
      break;
    case ScalarType.FIXED64:
      writer.fixed64(value as bigint);
      break;
    case ScalarType.SFIXED64:
      writer.sfixed64(value as bigint);
      break;
    case ScalarType.INT32:
      writer.int32(value as number);
      break;
    case ScalarType.SINT32:
      writer.sint32(value as number);
      break;
    case ScalarType.UINT32:
      writer.uint32(value as number);
      break;
    case ScalarType.FIXED32:
      writer.fixed32(value as number);
      break;
    case ScalarType.SFIXED32:
      writer.sfixed32(value as number);
      break;
  }
}

export function isZero(value: Scalar): boolean {
  return value instanceof Uint8Array ? value.length === 0 : Object.is(value, 0) || value === '' || value === false || value === 0n;
}
