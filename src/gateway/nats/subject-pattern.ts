import { ProtogateError } from '../../common/errors.ts';
import { patternProblem } from './client/outgoing-check.ts';

/** A NATS subject with wildcards: `*` matches one token, `>` at the end matches one or more. */
export class SubjectPattern {
  readonly text: string;
  readonly #tokens: readonly string[];
  /** Indexes of the wildcard tokens, in order: `$1` is the first one. */
  readonly #wildcards: readonly number[];
  /** The pattern as a regular expression. Fast enough for every message of a stream, because it does not allocate an array of tokens. */
  readonly #matcher: RegExp;

  private constructor(text: string) {
    this.text = text;
    this.#tokens = text.split('.');
    this.#wildcards = [...this.#tokens.keys()].filter((index) => isWildcard(this.#tokens[index]));
    this.#matcher = new RegExp(`^${this.#tokens.map(expressionOf).join('\\.')}$`, 's');
  }

  /** @throws ProtogateError CONFIG_INVALID with the reason */
  static parse(text: string): SubjectPattern {
    const pattern = new SubjectPattern(text);
    const problem = pattern.#problem();
    if (problem !== undefined) throw new ProtogateError('CONFIG_INVALID', `"${text}" is not a NATS subject: ${problem}`);
    return pattern;
  }

  get wildcards(): number {
    return this.#wildcards.length;
  }

  /** The text that the n-th wildcard, counted from 1, matches in a subject. For `>` it includes the dots. The subject must match the pattern. */
  capture(subject: string, number: number): string {
    const index = this.#wildcards[number - 1] as number;
    let begin = 0;
    for (let i = 0; i < index; i++) begin = subject.indexOf('.', begin) + 1;
    const end = this.#tokens[index] === '>' ? -1 : subject.indexOf('.', begin);
    return end < 0 ? subject.slice(begin) : subject.slice(begin, end);
  }

  matches(subject: string): boolean {
    return this.#matcher.test(subject);
  }

  /** True when this pattern matches every subject that the other pattern matches. */
  covers(other: SubjectPattern): boolean {
    const isOpen = this.#tokens.at(-1) === '>';
    const length = this.#tokens.length;
    if (isOpen ? other.#tokens.length < length : other.#tokens.length !== length) return false;
    return this.#tokens.every((own, index) => own === '>' || own === other.#tokens[index] || (own === '*' && other.#tokens[index] !== '>'));
  }

  /** True when at least one subject matches both patterns. */
  overlaps(other: SubjectPattern): boolean {
    const length = Math.max(other.#tokens.length, this.#tokens.length);
    for (let index = 0; index < length; index++) {
      const [own, token] = [this.#tokens[index], other.#tokens[index]];
      if (own === undefined || token === undefined) return false;
      if (own === '>' || token === '>') return true;
      if (own !== '*' && token !== '*' && own !== token) return false;
    }
    return true;
  }

  #problem(): string | undefined {
    // NATS accepts these two, but in a configuration they are typing errors.
    if (/[\s\p{Cc}]/u.test(this.text)) return 'it contains a space or a control character';
    if (this.#tokens.some((token) => !isWildcard(token) && /[*>]/.test(token))) return 'a wildcard (* or >) must be a whole token';
    return patternProblem(this.text);
  }
}

function expressionOf(token: string): string {
  if (token === '*') return '[^.]+';
  return token === '>' ? '.+' : token.replace(/[\\^$*+?()[\]{}|]/g, '\\$&');
}

function isWildcard(token: string | undefined): boolean {
  return token === '*' || token === '>';
}
