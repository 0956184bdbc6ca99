import { ProtogateError } from '../../common/errors.ts';
import { onlyValue } from '../api/call-headers.ts';
import type { ContentType } from '../api/cluster-client.ts';
import { checkHeaderValue } from '../nats/client/header-decoder.ts';
import type { Message } from '../nats/client/message.ts';
import type { SubjectPattern } from '../nats/subject-pattern.ts';
import { type JsonPath, valueAt } from './json-path.ts';
import { readPayload } from './payload.ts';
import type { TemplateSource } from './template.ts';

/** The values of a message for the templates of its route. The body is parsed once, and only if a template needs it. */
export class RoutedMessage implements TemplateSource {
  readonly #message: Message;
  readonly #pattern: SubjectPattern;
  readonly #contentType: ContentType;
  readonly #ignoreCase: boolean;
  #json: { readonly tree: unknown } | undefined;

  /**
   * @param contentType format of the body. @default application/json
   * @param ignoreCase find keys of the body that differ in upper and lower case too
   */
  constructor(message: Message, pattern: SubjectPattern, contentType: ContentType = 'application/json', ignoreCase = false) {
    this.#message = message;
    this.#pattern = pattern;
    this.#contentType = contentType;
    this.#ignoreCase = ignoreCase;
  }

  /** @throws ProtogateError BAD_REQUEST if the text has U+FFFD, which replaces the invalid bytes of a subject */
  capture(number: number): string {
    const text = this.#pattern.capture(this.#message.subject, number);
    if (text.includes('\uFFFD')) throw new ProtogateError('BAD_REQUEST', `$${number} of the subject is not valid UTF-8`);
    return text;
  }

  /** Finds a header. The case of the name does not matter. @throws ProtogateError BAD_REQUEST if the header has different values or is not UTF-8 */
  header(name: string): string | undefined {
    let found: string | undefined;
    for (const [key, values] of this.#message.headers ?? []) {
      if (key.toLowerCase() === name.toLowerCase()) for (const value of values) found = onlyValue(name, value, found);
    }
    checkHeaderValue(this.#message.headers, name, found);
    return found;
  }

  /** @throws ProtogateError BAD_REQUEST if the body is invalid or several of its keys match */
  json(path: JsonPath): unknown {
    this.#json ??= { tree: readPayload(this.#message.data, this.#contentType) };
    return valueAt(this.#json.tree, path, this.#ignoreCase);
  }
}
