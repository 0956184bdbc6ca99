import { ProtogateError, toError } from '../../common/errors.ts';
import { LONG_NUMBER, readExactJson } from './exact-json.ts';
import { findRepeatedKey } from './json-keys.ts';

const UTF8 = new TextDecoder('utf-8', { fatal: true });
const INVALID = 'the body is not valid JSON';
/** Maximum length of a key in an error, in characters. */
const MAX_KEY_SHOWN = 100;

export interface ParsedJson {
  readonly text: string;
  readonly tree: unknown;
}

/**
 * Parses the JSON of a caller. An object with duplicate keys is an error, because programs disagree which of the values counts.
 * No number loses digits: it is a `NumberText`, or `String` returns the value that was written.
 *
 * @param keepsText each number is a `NumberText`
 * @throws ProtogateError BAD_REQUEST
 */
export function parsePayload(body: Uint8Array, keepsText = false): unknown {
  const { text, tree } = parseJson(body);
  const repeated = findRepeatedKey(text);
  if (repeated !== undefined) throw invalid(`duplicate object key "${repeated.slice(0, MAX_KEY_SHOWN)}"`);
  return keepsText || LONG_NUMBER.test(text) ? readExactJson(text, keepsText) : tree;
}

/** Parses JSON that does not come from a caller. @throws ProtogateError BAD_REQUEST */
export function parseJson(body: Uint8Array): ParsedJson {
  let text: string;
  try {
    text = UTF8.decode(body);
  } catch (cause) {
    throw new ProtogateError('BAD_REQUEST', `${INVALID}: it is not UTF-8, or it is compressed`, { cause });
  }
  try {
    return { text, tree: JSON.parse(text) };
  } catch (thrown) {
    throw invalid(toError(thrown).message);
  }
}

/** @param problem can quote the body */
function invalid(problem: string): ProtogateError {
  return new ProtogateError('BAD_REQUEST', INVALID, { textForCaller: `${INVALID}: ${problem}` });
}
