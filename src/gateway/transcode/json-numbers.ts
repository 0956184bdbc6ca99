// Numbers by the grammar of JSON. `Number` and `BigInt` accept more, such as "0x10" and " ", and `Number` rounds.
import { JSON_NUMBER, NumberText } from '../../common/number-text.ts';

const SHORT_INTEGER = /^-?[1-9]\d{0,19}$/;

/** Maximum length of an integer as text. BigInt would take 0.3 s for a million digits. */
export const MAX_INTEGER_LENGTH = 100;
/** Of 64 bits. */
const MAX_INTEGER_DIGITS = 20;
/** The exact value between two floats has fewer digits. */
const MAX_FLOAT_DIGITS = 200;

/** The number `sign digits × 10^exponent`. The digits neither begin nor end with 0, so zero has none. */
interface Decimal {
  readonly sign: string;
  readonly digits: string;
  readonly exponent: number;
}

function decimalOf(text: string): Decimal | undefined {
  const [, sign, whole, fraction = '', exponent = '0'] = JSON_NUMBER.exec(text) ?? [];
  if (sign === undefined) return undefined;
  const all = whole + fraction;
  let [start, end] = [0, all.length];
  while (start < end && all[start] === '0') start++;
  while (start < end && all[end - 1] === '0') end--;
  return { sign, digits: all.slice(start, end), exponent: Number(exponent) - fraction.length + all.length - end };
}

/** The text of a number, with or without quotes. A plain number has all its digits: see `parsePayload`. */
function textOf(json: unknown): string | undefined {
  return typeof json === 'string' || typeof json === 'number' || json instanceof NumberText ? String(json) : undefined;
}

/** Accepts `1e3` and `1.0` too. Undefined if the value is not exactly an integer, or is far beyond 64 bits. */
export function readInteger(json: unknown): bigint | undefined {
  if (Number.isSafeInteger(json)) return BigInt(json as number);
  const text = textOf(json);
  if (text === undefined || text.length > MAX_INTEGER_LENGTH) return undefined;
  if (SHORT_INTEGER.test(text)) return BigInt(text);
  const decimal = decimalOf(text);
  if (decimal === undefined) return undefined;
  const { sign, digits, exponent } = decimal;
  if (digits === '') return 0n;
  return exponent >= 0 && digits.length + exponent <= MAX_INTEGER_DIGITS ? BigInt(sign + digits + '0'.repeat(exponent)) : undefined;
}

/** Undefined if the value is not a number, or is too large. */
export function readDouble(json: unknown): number | undefined {
  const number = json instanceof NumberText || (typeof json === 'string' && JSON_NUMBER.test(json)) ? Number(String(json)) : json;
  return Number.isFinite(number) ? (number as number) : undefined;
}

/** Returns the nearest `float`. Undefined if the value is not a number, or is too large. */
export function readFloat(json: unknown): number | undefined {
  const double = readDouble(json);
  if (double === undefined) return undefined;
  let float = Math.fround(double);
  // If the double is exactly between two floats, the digits decide. Rounding twice would change 7.038531e-26.
  const inner = Math.fround(double * (1 - Number.EPSILON));
  const outer = Math.fround(double * (1 + Number.EPSILON));
  if (inner !== outer && Math.abs(double) === (Math.abs(inner) + Math.min(Math.abs(outer), 2 ** 128)) / 2) {
    const excess = compare(decimalOf(String(json)) as Decimal, Math.abs(double));
    if (excess !== 0n) float = excess < 0n ? inner : outer;
  }
  return Number.isFinite(float) ? float : undefined;
}

/** Positive if the digits are more than `middle`, which is between two floats and therefore a multiple of 2^-150. */
function compare({ digits, exponent }: Decimal, middle: number): bigint {
  const kept = digits.length > MAX_FLOAT_DIGITS ? `${digits.slice(0, MAX_FLOAT_DIGITS)}1` : digits;
  const power = exponent + digits.length - kept.length;
  const scale = 10n ** BigInt(Math.abs(power));
  const [left, right] = [BigInt(kept) << 150n, BigInt(middle * 2 ** 150)];
  return power < 0 ? left - right * scale : left * scale - right;
}
