import { entriesOf } from '../../common/entries-of.ts';
import { NumberText } from '../../common/number-text.ts';
import { MAX_MESSAGE_DEPTH } from '../../member/wire/index.ts';
import { endOfString } from './json-keys.ts';
import type { MsgpackValue } from './msgpack.ts';
import { PlainObject } from './plain-object.ts';

const SPACE = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const [LIST, LIST_END, OBJECT, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d];
const LITERALS: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['true', true],
  ['false', false],
  ['null', null],
]);

/** Finds a number that a double can change: it has more than 15 digits, or is very small. A match inside a string only costs time. */
export const LONG_NUMBER = /(?:^|[\s:,[])-?\d(?:[\d.]{15}|[\d.]*[eE]-\d{3})/;

type Container = unknown[] | Record<string, unknown>;

/**
 * Converts JSON to a tree in which each number is a `NumberText`. `JSON.parse` would change the digits of 12.50 and of long numbers.
 *
 * @param json valid JSON
 * @param keepsText if false, short numbers are plain numbers, which is faster
 */
export function readExactJson(json: string, keepsText = true): MsgpackValue {
  const root: unknown[] = [];
  const parents: Container[] = [];
  let parent: Container = root;
  let key: string | undefined;
  for (let i = 0; i < json.length; i++) {
    const code = json.charCodeAt(i);
    if (code <= SPACE || code === COMMA || code === COLON) continue;
    if (code === LIST_END || code === OBJECT_END) {
      parent = parents.pop() as Container;
      continue;
    }
    const end = endOfToken(json, i);
    const value = readToken(json.slice(i, end), keepsText);
    i = end - 1;
    if (Array.isArray(parent)) parent.push(value);
    else if (key === undefined) {
      key = value as string;
      continue;
    } else parent[key] = value;
    key = undefined;
    if (code === LIST || code === OBJECT) {
      parents.push(parent);
      parent = value as Container;
    }
  }
  return root[0] as MsgpackValue;
}

function readToken(token: string, keepsText: boolean): unknown {
  switch (token.charCodeAt(0)) {
    case LIST:
      return [];
    case OBJECT:
      return new PlainObject<unknown>();
    case QUOTE:
      return token.includes('\\') ? JSON.parse(token) : token.slice(1, -1);
    default: {
      const literal = LITERALS.get(token);
      if (literal !== undefined) return literal;
      return keepsText || LONG_NUMBER.test(token) ? new NumberText(token) : Number(token);
    }
  }
}

/** Returns the index after a string, a number, `true`, `false`, `null` or an opening bracket. */
function endOfToken(json: string, start: number): number {
  const first = json.charCodeAt(start);
  if (first === QUOTE) return endOfString(json, start) + 1;
  let end = start + 1;
  if (first === LIST || first === OBJECT) return end;
  for (let code = json.charCodeAt(end); code > SPACE && code !== COMMA && code !== LIST_END && code !== OBJECT_END; ) {
    code = json.charCodeAt(++end);
  }
  return end;
}

/** Converts a number of MessagePack. `String` alone would round the digits of 2^60, and drop the sign of -0. */
export function numberTextOf(number: number | bigint): NumberText {
  if (Object.is(number, -0)) return new NumberText('-0');
  return new NumberText(String(Number.isInteger(number) && Math.abs(number as number) < 1e21 ? BigInt(number) : number));
}

/** Writes a tree as JSON, with the digits of each `NumberText` and the sign of -0. @throws Error if the tree is deeper than any message */
export function writeExactJson(value: unknown, depth = 0): string {
  if (value instanceof NumberText) return value.toString();
  if (Object.is(value, -0)) return '-0';
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (depth >= 2 * MAX_MESSAGE_DEPTH) throw new Error(`nested deeper than ${2 * MAX_MESSAGE_DEPTH} levels`);
  if (Array.isArray(value)) return `[${value.map((item) => writeExactJson(item, depth + 1)).join()}]`;
  const fields = entriesOf(value).map(([key, item]) => `${JSON.stringify(key)}:${writeExactJson(item, depth + 1)}`);
  return `{${fields.join()}}`;
}
