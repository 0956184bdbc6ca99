import { createHash } from 'node:crypto';
import { ProtogateError } from '../../common/errors.ts';
import { detached } from '../../common/excerpt.ts';
import { NumberText } from '../../common/number-text.ts';
import { MAX_IDENTITY_LENGTH } from '../../member/wire/limits.ts';
import { formatSteps, type JsonPath, MAX_STEPS } from './json-path.ts';

/** Reads the values that a template refers to. Returns undefined if the message does not have the value. */
export interface TemplateSource {
  /** The text that the n-th wildcard of the subject matched. The first is 1. */
  capture(number: number): string | undefined;
  header(name: string): string | undefined;
  json(path: JsonPath): unknown;
}

interface Reference {
  /** For error messages: `$json.customer.id`. */
  readonly name: string;
  read(source: TemplateSource): unknown;
  readonly filter: ((text: string) => string) | undefined;
}

type Part = string | Reference;

const FILTERS: Readonly<Record<string, (text: string) => string>> = {
  lower: (text) => text.toLowerCase(),
  upper: (text) => text.toUpperCase(),
  trim: (text) => text.trim(),
  sha256: (text) => createHash('sha256').update(text).digest('hex'),
  // Not `unescapeToken`: its error quotes the text, which can be a value of the body here.
  unescape: (text) => {
    try {
      return decodeURIComponent(text);
    } catch {
      throw new ProtogateError('BAD_REQUEST', 'the filter unescape got text that is not valid escaped UTF-8; write a percent sign as %25');
    }
  },
};

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`;
const STEP = String.raw`\.[\p{L}_][\p{L}\p{N}_]*|\.\d+|\[\d+\]|\[${QUOTED}\]`;
const REFERENCE = String.raw`\d+|header\.[\w-]+|json(?:${STEP})+`;
/** `$$`, `$(reference|filter…)`, `$reference`, or text up to the next `$`. */
const PARTS = new RegExp(String.raw`\$\$|\$\((?<inner>(?:${QUOTED}|[^)"])*)\)|\$(?<bare>${REFERENCE})|(?<literal>[^$]+)`, 'guy');
const STEPS = new RegExp(STEP, 'gu');
const WHOLE_REFERENCE = new RegExp(`^(?:${REFERENCE})$`, 'u');

/**
 * Text with references to values of a message:
 *
 * - `$1` is the text that the first wildcard of the subject matched.
 * - `$json.customer.id`, `$json.lines[0].sku` and `$json["odd key"]` are values of the body.
 * - `$header.X-Id` is a header.
 * - `$(1)0` and `$(json.email|trim|lower)` have parentheses, to separate a reference from the following text or to apply filters.
 * - `$$` is a dollar sign.
 */
export class Template {
  readonly text: string;
  readonly #parts: Part[] = [];
  #highestCapture = 0;
  #readsJson = false;
  /** Cached result of a template without references. */
  #filled: string | undefined;

  private constructor(text: string) {
    this.text = text;
  }

  /** @throws ProtogateError CONFIG_INVALID with the invalid part */
  static parse(text: string): Template {
    const template = new Template(text);
    let read = 0;
    for (const found of text.matchAll(PARTS)) {
      const { inner, bare, literal } = found.groups as Record<string, string | undefined>;
      template.#parts.push(literal ?? (found[0] === '$$' ? '$' : template.#reference(found[0], inner ?? (bare as string))));
      read += found[0].length;
    }
    if (read < text.length)
      throw invalid(text.slice(read), 'is not a reference; write $1, $json.field, $header.Name, or $$ for a dollar sign');
    if (text === '') throw new ProtogateError('CONFIG_INVALID', 'is empty');
    return template;
  }

  /** The highest n of all references `$n`. 0 if there are none. */
  get highestCapture(): number {
    return this.#highestCapture;
  }

  get readsJson(): boolean {
    return this.#readsJson;
  }

  /** The text, if the template has no references. */
  get constant(): string | undefined {
    return this.#parts.every((part) => typeof part === 'string') ? this.#parts.join('') : undefined;
  }

  /**
   * Returns the text of an identity, kind, method or topic.
   *
   * @throws ProtogateError BAD_REQUEST if a value is missing, or if the text is empty, too long or not valid Unicode
   */
  fill(source: TemplateSource): string {
    if (this.#filled !== undefined) return this.#filled;
    let filled = '';
    for (const part of this.#parts) filled += typeof part === 'string' ? part : exactText(part, source);
    if (filled === '') throw new ProtogateError('BAD_REQUEST', `${this.text} results in an empty text`);
    if (filled.length > MAX_IDENTITY_LENGTH) {
      throw new ProtogateError('BAD_REQUEST', `${this.text} results in ${filled.length} characters; the maximum is ${MAX_IDENTITY_LENGTH}`);
    }
    // The client library replaces invalid UTF-8 by U+FFFD. Different invalid bytes must not lead to the same identity.
    if (/[\p{Surrogate}\u{FFFD}]/u.test(filled))
      throw new ProtogateError('BAD_REQUEST', `${this.text} results in text that is not valid UTF-8`);
    if (this.constant !== undefined) this.#filled = filled;
    // The tables of actors keep the names.
    return detached(filled);
  }

  /**
   * Returns the value for a field of the body. If the template is a single reference, the value keeps its type. Otherwise the result is text.
   *
   * @returns undefined if the message does not have a referenced value
   * @throws ProtogateError BAD_REQUEST for a list or an object inside text
   */
  value(source: TemplateSource): unknown {
    const [first] = this.#parts;
    if (this.#parts.length === 1 && typeof first === 'object' && first.filter === undefined) return first.read(source);
    let text = '';
    for (const part of this.#parts) {
      if (typeof part === 'string') text += part;
      else {
        const value = part.read(source);
        if (value === undefined || value === null) return undefined;
        text += filtered(part, scalarText(part, value));
      }
    }
    return text;
  }

  #reference(written: string, inner: string): Reference {
    const [reference = '', ...filters] = splitFilters(inner);
    if (!WHOLE_REFERENCE.test(reference)) throw invalid(written, 'is not $1, $json.field or $header.Name');
    const chain = filters.map((name) => {
      if (Object.hasOwn(FILTERS, name)) return FILTERS[name] as (text: string) => string;
      throw invalid(written, `has the unknown filter ${name}; known filters: ${Object.keys(FILTERS).join(', ')}`);
    });
    const filter = chain.length === 0 ? undefined : (text: string) => chain.reduce((result, apply) => apply(result), text);
    return { ...this.#reader(written, reference), filter };
  }

  #reader(written: string, reference: string): Pick<Reference, 'name' | 'read'> {
    if (reference.startsWith('header.')) {
      const name = reference.slice('header.'.length);
      return { name: `header ${name}`, read: (source) => source.header(name) };
    }
    if (reference.startsWith('json')) {
      const path = (reference.slice('json'.length).match(STEPS) ?? []).map((step) => readStep(written, step));
      if (path.length > MAX_STEPS) throw invalid(written, `has ${path.length} steps; the maximum is ${MAX_STEPS}`);
      this.#readsJson = true;
      return { name: `$json${formatSteps(path)}`, read: (source) => source.json(path) };
    }
    const number = Number(reference);
    if (number === 0) throw invalid(written, 'is not a wildcard: the first wildcard is $1');
    this.#highestCapture = Math.max(this.#highestCapture, number);
    return { name: `$${number}`, read: (source) => source.capture(number) };
  }
}

/**
 * The text of a value in an identity, kind, method or topic.
 *
 * @throws ProtogateError BAD_REQUEST for other types than text, boolean and number
 */
function exactText(reference: Reference, source: TemplateSource): string {
  const { name } = reference;
  const value = reference.read(source);
  if (value === undefined || value === null) {
    throw new ProtogateError('BAD_REQUEST', `the ${name.startsWith('$json') ? 'body' : 'message'} has no ${name}`);
  }
  const text = scalarText(reference, value);
  return filtered(reference, value instanceof NumberText ? identityOf(text) : text);
}

/** `5`, `5.0` and `0.5e1` are the same actor. Longer numbers and negative exponents keep their text, because JavaScript rounds them. */
function identityOf(number: string): string {
  const isExact = number.length <= 17 && !number.includes('-', 1);
  return isExact && Number.isSafeInteger(Number(number)) ? String(Number(number)) : number.replace(/\.0+$/, '');
}

function scalarText({ name }: Reference, value: unknown): string {
  if (typeof value !== 'object' || value instanceof NumberText) return String(value);
  throw new ProtogateError('BAD_REQUEST', `${name} is ${Array.isArray(value) ? 'a list' : 'an object'}`);
}

function filtered({ filter }: Reference, text: string): string {
  return filter === undefined ? text : filter(text);
}

/** Splits at each `|` outside of quotes. */
function splitFilters(inner: string): string[] {
  return (inner.match(new RegExp(`(?:${QUOTED}|[^|"])+`, 'gu')) ?? []).map((part) => part.trim());
}

function readStep(written: string, step: string): string | number {
  const inner = step.startsWith('.') ? step.slice(1) : step.slice(1, -1);
  if (/^\d+$/.test(inner)) return Number(inner);
  if (!inner.startsWith('"')) return inner;
  try {
    return JSON.parse(inner) as string;
  } catch {
    throw invalid(written, `has the key ${inner}, which is not a JSON string`);
  }
}

function invalid(part: string, why: string): ProtogateError {
  return new ProtogateError('CONFIG_INVALID', `"${part}" ${why}`);
}
