import { ProtogateError, toError } from '../../common/errors.ts';
import { NumberText } from '../../common/number-text.ts';
import { writeExactJson } from '../transcode/exact-json.ts';
import { Template, type TemplateSource } from './template.ts';

/** Returns a JSON value, or undefined if the message does not have the referenced value. */
type Build = (source: TemplateSource) => unknown;

/** The reference to the whole payload. */
const PAYLOAD = '$json';

/**
 * Builds a message from a payload with another structure: `{ customer: $json.customer.id, lines: $json.items }`. Each text is a template. If it
 * is a single reference, the value keeps its type. A field is omitted if the message does not have the referenced value.
 */
export class BodyTemplate {
  readonly #build: Build;
  #highestCapture = 0;
  #readsJson = false;

  private constructor(written: unknown) {
    this.#build = this.#compile(written, '');
  }

  /** @throws ProtogateError CONFIG_INVALID with the field and the invalid part */
  static parse(written: unknown): BodyTemplate {
    if (written === null) throw new ProtogateError('CONFIG_INVALID', 'is empty');
    return new BodyTemplate(written);
  }

  /** The highest n of all references `$n`. 0 if there are none. */
  get highestCapture(): number {
    return this.#highestCapture;
  }

  get readsJson(): boolean {
    return this.#readsJson;
  }

  /** The body without the fields that refer to the message. This part is the same for every message. */
  get constants(): unknown {
    return this.#build({ capture: () => undefined, header: () => undefined, json: () => undefined });
  }

  /**
   * Builds the message in JSON.
   *
   * @throws ProtogateError BAD_REQUEST if the payload is invalid, or if the whole body is one reference and the message does not have its value
   */
  fill(source: TemplateSource): Uint8Array {
    const value = this.#build(source);
    if (value === undefined)
      throw new ProtogateError('BAD_REQUEST', 'the message does not have the value that the body of the route refers to');
    try {
      return Buffer.from(writeExactJson(value));
    } catch (cause) {
      // The value is nested too deeply.
      throw new ProtogateError('BAD_REQUEST', `cannot convert the body to JSON: ${toError(cause).message}`, { cause });
    }
  }

  #compile(written: unknown, path: string): Build {
    if (typeof written === 'string') return this.#compileText(written, path);
    // A number from code may be rounded already: one from a file is a `NumberText`. Infinity and NaN would become null.
    if (typeof written === 'number' && (!Number.isFinite(written) || (Math.abs(written) >= 2 ** 53 && Math.abs(written) <= 2 ** 64))) {
      const remedy = 'write it in quotes, such as "9007199254740993" or "Infinity"';
      throw new ProtogateError('CONFIG_INVALID', `${path === '' ? '' : `${path}: `}the number would be changed`, { remedy });
    }
    if (typeof written !== 'object' || written === null || written instanceof NumberText) return () => written;
    if (Array.isArray(written)) {
      const items = written.map((item, index) => this.#compile(item, `${path}[${index}]`));
      return (source) => items.map((build) => build(source)).filter((item) => item !== undefined);
    }
    const fields = Object.entries(written).map(
      ([key, value]) => [key, this.#compile(value, path === '' ? key : `${path}.${key}`)] as const,
    );
    return (source) => {
      // Without a prototype, `__proto__` is an ordinary key.
      const object: Record<string, unknown> = Object.create(null);
      for (const [key, build] of fields) {
        const value = build(source);
        if (value !== undefined) object[key] = value;
      }
      return object;
    };
  }

  #compileText(text: string, path: string): Build {
    if (text === '') return () => '';
    if (text === PAYLOAD) {
      this.#readsJson = true;
      return (source) => source.json([]);
    }
    let template: Template;
    try {
      template = Template.parse(text);
    } catch (cause) {
      throw new ProtogateError('CONFIG_INVALID', `${path === '' ? '' : `${path}: `}${toError(cause).message}`, { cause });
    }
    this.#highestCapture = Math.max(this.#highestCapture, template.highestCapture);
    this.#readsJson ||= template.readsJson;
    return (source) => template.value(source);
  }
}
