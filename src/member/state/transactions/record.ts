import { ProtogateError } from '../../../common/errors.ts';
import { nameOf, type StateKey } from '../state-key.ts';
import type { Receipt, RecordTime } from './receipts.ts';

const MARK = '#protogate ';

/** What one key of a store contains. */
export interface StoredRecord {
  /** A state has one value, or none after `clear`. An event log has the events of one commit. */
  readonly values: readonly Uint8Array[];
  readonly receipts: readonly Receipt[];
  /** The numbers of the keys with older receipts, the oldest first. */
  readonly pages?: readonly number[] | undefined;
  readonly time?: RecordTime | undefined;
}

type Run = [first: number, count: number];

interface Header extends Omit<StoredRecord, 'values' | 'pages'> {
  /** A list of all numbers would take the room of the state. */
  readonly pages?: readonly Run[] | undefined;
  /** Missing for one value, so that a person can edit it. */
  readonly sizes?: readonly number[] | undefined;
}

/** A record is the line `#protogate JSON` and its values. One value without receipts needs no such line. */
export function encodeRecord({ values, receipts, pages = [], time }: StoredRecord): Uint8Array {
  const only = values.length === 1 ? values[0] : undefined;
  if (only !== undefined && receipts.length + pages.length === 0 && !hasMark(only)) return only;
  const sizes = only === undefined ? values.map(({ length }) => length) : undefined;
  const header: Header = { time, sizes, pages: pages.length > 0 ? runsOf(pages) : undefined, receipts };
  return Buffer.concat([Buffer.from(`${MARK}${JSON.stringify(header)}\n`), ...values]);
}

/** The values are copies, so that they do not keep the receipts in memory. @throws ProtogateError INTERNAL */
export function decodeRecord(bytes: Uint8Array, key?: StateKey): StoredRecord {
  if (!hasMark(bytes)) return { values: [bytes], receipts: [] };
  try {
    let end = bytes.indexOf(0x0a) + 1;
    const { sizes = [bytes.length - end], receipts, pages = [], time } = JSON.parse(textOf(bytes.subarray(MARK.length, end))) as Header;
    const values = sizes.map((size) => {
      end += size;
      return new Uint8Array(bytes.subarray(end - size, end));
    });
    if (end !== bytes.length) throw new Error(`it has ${bytes.length} bytes instead of ${end}`);
    const numbers = pages.flatMap(([first, count]) => Array.from({ length: count }, (_, i) => first + i));
    return { values, receipts: [...receipts], pages: numbers, time };
  } catch (cause) {
    const remedy = 'restore it, or remove its first line';
    throw new ProtogateError('INTERNAL', `the stored record${key === undefined ? '' : ` of ${nameOf(key)}`} is damaged`, { cause, remedy });
  }
}

/**
 * For programs that read or watch a store. Returns the encoded state in the bytes of a key, or its events, without the ids and replies of calls.
 * A deleted state has no value.
 * @throws ProtogateError INTERNAL if the bytes are damaged
 */
export function storedValues(bytes: Uint8Array): readonly Uint8Array[] {
  return decodeRecord(bytes).values;
}

function runsOf(numbers: readonly number[]): Run[] {
  const runs: Run[] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last !== undefined && last[0] + last[1] === number) last[1]++;
    else runs.push([number, 1]);
  }
  return runs;
}

function hasMark(bytes: Uint8Array): boolean {
  return bytes[0] === MARK.charCodeAt(0) && textOf(bytes.subarray(0, MARK.length)) === MARK;
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}
