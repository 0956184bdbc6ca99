import { ProtogateError } from '../../common/errors.ts';
import { endOfString } from '../transcode/json-keys.ts';
import { parseJson } from '../transcode/json-text.ts';

// The requests and replies of a program with state are `{"state":…,"message":…}`. Both parts stay JSON text, because `JSON.parse` would change
// long numbers and the order of keys in the state.

const UTF8 = new TextEncoder();
const [START, NULL, MIDDLE, END] = [UTF8.encode('{"state":'), UTF8.encode('null'), UTF8.encode(',"message":'), UTF8.encode('}')];
const FORM = 'the body must be an object with no other keys than "state" and "message", because programs[].state is set';

export interface ReplyEnvelope {
  /** Undefined: the state is unchanged. Null: it must be deleted. */
  readonly state: Uint8Array | null | undefined;
  /** Empty for the default message. */
  readonly message: Uint8Array;
}

/** @param state null if none is stored */
export function writeEnvelope(state: Uint8Array | null, message: Uint8Array): Uint8Array {
  return Buffer.concat([START, state ?? NULL, MIDDLE, message, END]);
}

/**
 * An empty body has neither part.
 * @param ignoreCase also accept `State` and `Message`, as .NET writes them
 * @throws ProtogateError BAD_REQUEST
 */
export function readEnvelope(body: Uint8Array, ignoreCase: boolean): ReplyEnvelope {
  if (body.length === 0) return { state: undefined, message: body };
  const { text } = parseJson(body);
  if (!text.trimStart().startsWith('{')) throw new ProtogateError('BAD_REQUEST', FORM);
  const parts: { state?: string; message?: string } = {};
  for (const [written, value] of membersOf(text)) {
    const key = written.toLowerCase();
    // Other keys are not quoted. They can be a part of the state.
    if (key !== 'state' && key !== 'message') throw new ProtogateError('BAD_REQUEST', FORM);
    if (key in parts)
      throw new ProtogateError('BAD_REQUEST', `the body has "${key}" twice, the second time as "${written}": send only one`);
    if (key !== written && !ignoreCase)
      throw new ProtogateError('BAD_REQUEST', `the body has the key "${written}": write "${key}", or set fieldNames: ignoreCase`);
    parts[key] = value;
  }
  const { state, message = 'null' } = parts;
  return {
    state: state === undefined ? undefined : state === 'null' ? null : UTF8.encode(state),
    message: Buffer.from(message === 'null' ? '' : message),
  };
}

/** Returns the keys of an object, each with the text of its value. @param json a valid JSON object */
function* membersOf(json: string): Iterable<[key: string, value: string]> {
  let key: string | undefined;
  let valueStart = 0;
  for (let i = 0, depth = 0; i < json.length; i++) {
    const character = json[i];
    if (character === '"') {
      const end = endOfString(json, i);
      key ??= JSON.parse(json.slice(i, end + 1)) as string;
      i = end;
    } else if (character === '{' || character === '[') depth++;
    else if (depth > 1) {
      if (character === '}' || character === ']') depth--;
    } else if (character === ':') valueStart = i + 1;
    else if ((character === ',' || character === '}') && key !== undefined) {
      yield [key, json.slice(valueStart, i).trim()];
      key = undefined;
    }
  }
}
