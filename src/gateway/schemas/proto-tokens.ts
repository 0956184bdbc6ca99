import { excerpt } from '../../common/excerpt.ts';
import { refusal } from './schema-source.ts';

export interface Token {
  /** A name can contain dots. The last token of a file is `end`. */
  readonly kind: 'name' | 'number' | 'string' | 'symbol' | 'end';
  /** As in the file: a string has its quotes. */
  readonly text: string;
  readonly line: number;
  /** The comment directly above or before the token. */
  readonly leading: string;
  /** The comment after the token, in the same line. */
  trailing: string;
}

/**
 * The grain generator of C# also accepts spaces outside of ASCII. Names with other letters are read whole, for the error. As in protoc, only
 * LF ends a line. A dot in the pattern would also stop at CR, U+2028 and U+2029.
 */
const TOKEN =
  /(\s+)|(\/\/[^\n]*|\/\*[\s\S]*?\*\/)|([\p{L}_][\p{L}\d_]*(?:\.[\p{L}_][\p{L}\d_]*)*)|(0[xX][\da-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)|("(?:\\[^\n]|[^"\\\n])*"|'(?:\\[^\n]|[^'\\\n])*')|\/\*|[\s\S]/gu;
const ESCAPE = /\\([0-7]{1,3}|[xX][\da-fA-F]{1,2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4}|.)/s;
const CONTROLS: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Reads the tokens of a `.proto` file. All methods throw ProtogateError CONFIG_INVALID with the file and the line. */
export class Tokens {
  readonly #origin: string;
  readonly #all: Token[] = [];
  #position = 0;

  constructor(origin: string, text: string) {
    this.#origin = origin;
    let line = 1;
    let leading = '';
    for (const [found, space, comment, name, number, string] of text.replace(/\r\n/g, '\n').matchAll(TOKEN)) {
      const lineEnds = found.includes('\n') ? found.split('\n').length - 1 : 0;
      const previous = this.#all.at(-1);
      if (found === '/*') throw refusal(origin, line, 'the comment has no end', 'add */');
      if (comment !== undefined) {
        const content = comment.startsWith('//') ? `${comment.slice(2)}\n` : comment.slice(2, -2).replace(/\n[ \t]*\*?/g, '\n');
        if (previous?.line === line) previous.trailing = content;
        else leading += content;
      } else if (space === undefined) {
        const kind = name ? 'name' : number ? 'number' : string ? 'string' : 'symbol';
        this.#all.push({ kind, text: found, line, leading, trailing: '' });
        leading = '';
      } else if (lineEnds > 1) leading = '';
      line += lineEnds;
    }
    this.#all.push({ kind: 'end', text: '', line: this.#all.at(-1)?.line ?? 1, leading: '', trailing: '' });
  }

  /** @param ahead 0 is the next token, -1 the one that was read last */
  peek(ahead = 0): Token {
    return this.#all[this.#position + ahead] ?? (this.#all.at(-1) as Token);
  }

  /** Reads the next token if it has this text. */
  accept(text: string): boolean {
    const isNext = this.peek().text === text;
    if (isNext) this.#position++;
    return isNext;
  }

  expect(text: string): void {
    if (this.accept(text)) return;
    const { line } = this.peek(-1);
    // The C# generator reports no error here. It drops the statement and the next one, so its methods have other indexes.
    if (text === ';' && this.peek().line > line) throw this.error('the statement has no end', 'add ; and build the members again', line);
    throw this.unexpected(`'${text}'`);
  }

  /** Reads the next token. @param what for the error, such as `a name` */
  read(what: string, kind?: Token['kind']): string {
    const token = this.peek();
    if (token.kind === 'end' || token.kind !== (kind ?? token.kind)) throw this.unexpected(what);
    this.#position++;
    return token.text;
  }

  /** Reads a name without dots. */
  name(): string {
    if (/\W/.test(this.peek().text)) throw this.unexpected('a name of ASCII letters, digits and _');
    return this.read('a name', 'name');
  }

  /** Reads a name such as `.shop.Order`. It can have spaces around its dots. */
  dottedName(): string {
    let name = this.peek().text === '.' ? '' : this.read('a name', 'name');
    while (this.accept('.')) name += `.${this.read('a name', 'name')}`;
    return name;
  }

  integer(min: number, max: number): number {
    const sign = this.accept('-') ? -1 : 1;
    const value = sign * Number(integerOf(this.peek().text) ?? Number.NaN);
    if (!(value >= min && value <= max)) throw this.unexpected(`a number from ${min} to ${max}`);
    this.#position++;
    return value || 0;
  }

  /** Reads a string, which can have several parts. */
  bytes(): Buffer {
    const parts: Buffer[] = [];
    do {
      for (const [i, part] of this.read('a string in quotes', 'string').slice(1, -1).split(ESCAPE).entries())
        parts.push(i % 2 === 0 ? Buffer.from(part) : bytesOfEscape(part));
    } while (this.peek().kind === 'string');
    return Buffer.concat(parts);
  }

  unexpected(what: string): Error {
    const { kind, text } = this.peek();
    if (kind === 'end') return this.error('the file ends in the middle of a definition', 'copy the complete file again');
    return this.error(`unexpected '${excerpt(text)}'`, `write ${what} here`);
  }

  error(problem: string, remedy: string, line = this.peek().line): Error {
    return refusal(this.#origin, line, problem, remedy);
  }
}

/** The value of a decimal, octal or hexadecimal number without a sign. */
export function integerOf(text: string): bigint | undefined {
  if (text.length > 100) return undefined;
  if (/^0[0-7]+$/.test(text)) return BigInt(`0o${text}`);
  return /^(?:0|[1-9]\d*|0x[\da-f]+)$/i.test(text) ? BigInt(text) : undefined;
}

function bytesOfEscape(code: string): Buffer {
  if (/^[0-7]/.test(code)) return Buffer.of(Number.parseInt(code, 8));
  // Other backslashes stay, as in the import "Protos\Messages.proto".
  if (code.length === 1) return Buffer.from(CONTROLS[code] ?? (/["'?\\]/.test(code) ? code : `\\${code}`));
  const value = Number.parseInt(code.slice(1), 16);
  return /^x/i.test(code) ? Buffer.of(value) : Buffer.from(String.fromCodePoint(value));
}
