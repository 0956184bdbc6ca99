import { ProtogateError } from '../../common/errors.ts';
import { type Headers, withHeader } from '../../member/actor/index.ts';

/**
 * Every forwarded message has this header. It lists the entries of `federation` and `programs` that have forwarded the message.
 * Actors that send the message on with `Forward` keep it.
 */
const PASSED = 'protogate-passed';
const SEPARATOR = ', ';
/** Maximum length of the header, in characters. Enough for ten clusters. Any member can send a longer one. */
const MAX_LENGTH = 2000;

/** Gateways would forward a message in a loop, because they have opposite entries in `federation` or `programs`. */
export class ForwardingLoop extends ProtogateError {}

/**
 * Returns the headers of the forwarded message.
 * @param entry describes the entry, in the same way in all gateways
 * @throws ForwardingLoop (NO_SUCH_KIND) if this entry has forwarded the message before
 */
export function withPassedEntry(headers: Headers | undefined, entry: string): Headers {
  const passed = headers?.[PASSED];
  if (passed === undefined) return withHeader(headers, PASSED, entry);
  const list = passed.slice(0, MAX_LENGTH);
  // Names can contain the separator, so the list is not split.
  if (passed.length > MAX_LENGTH || `${SEPARATOR}${list}${SEPARATOR}`.includes(`${SEPARATOR}${entry}${SEPARATOR}`))
    throw new ForwardingLoop(
      'NO_SUCH_KIND',
      `gateways forward messages in a loop, because of these entries in federation or programs: ${list}. Remove one of the entries, or change its target`,
    );
  return withHeader(headers, PASSED, `${list}${SEPARATOR}${entry}`);
}
