import { excerpt } from '../../common/excerpt.ts';

/** Maximum length of an error text in a header, in characters. */
const MAX_TEXT = 1000;

/** Makes an error text safe for a header: one line, limited length, no lone surrogate. Error texts can quote what callers sent. */
export function printable(text: string): string {
  const oneLine = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  return excerpt(oneLine, MAX_TEXT).toWellFormed();
}
