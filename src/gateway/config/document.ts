import {
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { toError } from '../../common/errors.ts';
import { JSON_NUMBER, NumberText } from '../../common/number-text.ts';
import { type Interpolation, interpolate } from './interpolation.ts';
import { formatPath, type Path } from './path.ts';
import { ConfigError, type ConfigProblem, formatProblem, type Origin } from './problem.ts';
import { configShape, shapeAt } from './shape.ts';

/** Mappings, lists and scalars as written, before any check. Only the `body` of a route can contain a `NumberText`. */
export type Tree = string | number | NumberText | boolean | null | Tree[] | { [key: string]: Tree };

/** The merged values of all sources so far. */
export interface Draft {
  tree: Tree;
  /** The source of each value, by formatted path. */
  readonly origins: Map<string, Origin>;
  readonly problems: ConfigProblem[];
}

/** Errors of the parser whose message never quotes the file. A quotation could be a part of a secret. */
const CONSTANT_MESSAGES: ReadonlySet<ErrorCode> = new Set([
  'BAD_INDENT',
  'BLOCK_AS_IMPLICIT_KEY',
  'BLOCK_IN_FLOW',
  'MISSING_CHAR',
  'MULTILINE_IMPLICIT_KEY',
  'MULTIPLE_DOCS',
  'TAB_AS_INDENT',
]);

/**
 * Parses YAML 1.2 or JSON. Invalid values become problems of the draft. A value is ignored if it consists of references only and the
 * result is empty (`token: ${TOKEN:-}`).
 * @throws ConfigError if the text is not YAML
 */
export function readDocument(file: string, text: string, env: Readonly<Record<string, string | undefined>>): Draft {
  const lines = new LineCounter();
  const interpolation = interpolate(text, env);
  const document = parseDocument(interpolation.text, { lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const at = (offset: number): Origin => ({ source: 'file', file, line: lines.linePos(offset).line });
  if (document.errors.length > 0) {
    const problems = document.errors.map((error) => ({
      key: '',
      message: CONSTANT_MESSAGES.has(error.code) ? error.message : 'is not YAML; put text with special characters in quotes',
      origin: at(error.pos[0]),
    }));
    // The parser can report many errors for one line, for example for an unquoted `a.{identity}.{method}`.
    throw new ConfigError([...new Map(problems.map((problem) => [formatProblem(problem), problem])).values()]);
  }
  const reader = new TreeReader(document, interpolation, at);
  const tree = reader.read(document.contents, []) ?? {};
  // Problems of an empty file point to its first line.
  if (!reader.origins.has('')) reader.origins.set('', at(0));
  return { tree, origins: reader.origins, problems: reader.problems };
}

class TreeReader {
  readonly origins = new Map<string, Origin>();
  readonly problems: ConfigProblem[] = [];
  readonly #document: Document;
  readonly #interpolation: Interpolation;
  readonly #at: (offset: number) => Origin;
  /** The collections around the current node. Detects an alias inside its own anchor. */
  readonly #parents = new Set<Node>();

  constructor(document: Document, interpolation: Interpolation, at: (offset: number) => Origin) {
    this.#document = document;
    this.#interpolation = interpolation;
    this.#at = at;
  }

  /** @returns undefined if the value is ignored. @param line the node that gives the line number: in a mapping, the key */
  read(node: unknown, path: Path, line = isNode(node) ? node : undefined): Tree | undefined {
    const origin = line?.range ? this.#at(line.range[0]) : undefined;
    if (origin !== undefined) this.origins.set(formatPath(path), origin);
    if (isAlias(node)) {
      const target = node.resolve(this.#document);
      return target === undefined
        ? this.#report(path, 'refers to an anchor that does not exist; put text that begins with * in quotes')
        : this.read(target, path, line);
    }
    if (isMap(node) || isSeq(node)) return this.#collection(node, path);
    const value = isScalar(node) ? node.value : null;
    if (typeof value === 'number' && path.includes('body')) return this.#constant(value, (node as Scalar).source as string, path);
    return typeof value === 'string' ? this.#text(value, path) : (value as number | boolean | null);
  }

  #collection(node: YAMLMap | YAMLSeq, path: Path): Tree | undefined {
    if (this.#parents.has(node)) return this.#report(path, 'is an alias that contains itself');
    this.#parents.add(node);
    const tree = isMap(node) ? this.#mapping(node, path) : this.#list(node, path);
    this.#parents.delete(node);
    return tree;
  }

  #mapping(node: YAMLMap, path: Path): Tree {
    // Without a prototype, `__proto__` is an ordinary key.
    const tree: { [key: string]: Tree } = Object.create(null);
    const names = new Set<string>();
    for (const entry of this.#entries(node, path)) {
      const { key, value } = entry;
      const written = nameOf(entry);
      const name = this.#interpolation.restore(written);
      // As in compose files, such a section contains anchors for the others.
      if (path.length === 0 && name.startsWith('x-')) continue;
      const child = [...path, name];
      if (!isScalar(key) || name !== written) this.#report(path, 'has a key that is not plain text');
      // In braces, `token:abc` and the `b` of `token: a,b` are keys without a value. So such a key is not quoted.
      else if (value === null)
        this.#report(path, 'has text without ": "; add a space after the colon, or put text with commas in quotes', key);
      else if (names.has(name)) this.#report(child, 'is a duplicate key', key);
      else {
        names.add(name);
        const read = this.read(value, child, key);
        if (read !== undefined) tree[name] = read;
      }
    }
    return tree;
  }

  /** The entries of a mapping. The merge key `<<` adds the entries of other mappings, except keys that this mapping has itself. */
  *#entries(node: YAMLMap, path: Path): Iterable<Pair> {
    const names = new Set(node.items.map(nameOf));
    for (const item of node.items) {
      const { key, value } = item;
      if (!isScalar(key) || key.value !== '<<' || key.type !== 'PLAIN') {
        yield item;
        continue;
      }
      for (const source of isSeq(value) ? value.items : [value]) {
        const merged = isAlias(source) ? source.resolve(this.#document) : source;
        if (!isMap(merged) || this.#parents.has(merged)) {
          this.#report([...path, '<<'], 'must be the alias of another mapping, such as *defaults, or a list of aliases', key);
          continue;
        }
        this.#parents.add(merged);
        const added = [...this.#entries(merged, path)].filter((entry) => !names.has(nameOf(entry)));
        this.#parents.delete(merged);
        for (const entry of added) names.add(nameOf(entry));
        yield* added;
      }
    }
  }

  #list(node: YAMLSeq, path: Path): Tree {
    const tree: Tree[] = [];
    for (const item of node.items) {
      const entry = this.read(item, [...path, tree.length]);
      if (entry !== undefined) tree.push(entry);
    }
    return tree;
  }

  /** A number in the `body` of a route keeps its digits, because its field can be a string or have 64 bits. */
  #constant(value: number, written: string, path: Path): Tree | undefined {
    if (String(value) === written && Math.abs(value) < 2 ** 53) return value;
    if (JSON_NUMBER.test(written)) return new NumberText(written);
    return this.#report(path, 'is a number that YAML would change; write it as in JSON, or put it in quotes');
  }

  #text(written: string, path: Path): string | undefined {
    try {
      const filled = this.#interpolation.fill(written, () => shapeAt(configShape(), path)?.writeOnly === true);
      if (filled !== '' || written === '') return filled;
      // An access rule without one of its conditions would allow more calls.
      return path[0] === 'access' ? this.#report(path, 'is empty: set the environment variable') : undefined;
    } catch (error) {
      return this.#report(path, toError(error).message);
    }
  }

  /** @returns undefined, so that callers ignore the value */
  #report(path: Path, message: string, line?: Node): undefined {
    const origin = line?.range ? this.#at(line.range[0]) : this.origins.get(formatPath(path));
    this.problems.push({ key: formatPath(path), message, ...(origin && { origin }) });
  }
}

function nameOf({ key }: Pair): string {
  // The key `007` of a map in a `body` must not become `7`.
  return isScalar(key) ? String(typeof key.value === 'number' ? key.source : key.value) : '';
}
