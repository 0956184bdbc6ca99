import { didYouMean, nearest } from '../../common/nearest.ts';
import { NumberText } from '../../common/number-text.ts';
import type { Draft, Tree } from './document.ts';
import { formatPath, type Path } from './path.ts';
import type { Origin } from './problem.ts';
import type { Shape } from './shape.ts';

const ENV_PREFIX = 'PROTOGATE__';

/** A value from the environment or a flag. */
interface Override {
  readonly origin: Origin;
  /** Keys and list indexes, as written. */
  readonly parts: readonly string[];
  readonly value: string;
}

/**
 * Applies variables such as `PROTOGATE__NATS__URL`. `__` separates keys and list indexes. Case and single underscores are ignored:
 * `IN_FLIGHT` is `inFlight`. Empty variables are ignored.
 */
export function applyEnvironment(draft: Draft, shape: Shape, env: Readonly<Record<string, string | undefined>>): void {
  // Numeric order: item 9 of a list must exist before item 10 is set.
  const names = Object.keys(env).sort(new Intl.Collator('en', { numeric: true }).compare);
  for (const name of names) {
    const value = env[name];
    if (!/^protogate_/i.test(name) || !name.includes('__') || value === undefined || value === '') continue;
    const origin: Origin = { source: 'env', name };
    if (name.startsWith(ENV_PREFIX)) apply(draft, shape, { origin, parts: name.slice(ENV_PREFIX.length).split('__'), value });
    else draft.problems.push({ key: '', message: `must begin with ${ENV_PREFIX} (capital letters, two underscores)`, origin });
  }
}

/** Applies `--set KEY=VALUE`. KEY is a path such as `memberships[0].listen`. */
export function applyFlags(draft: Draft, shape: Shape, settings: readonly string[]): void {
  for (const text of settings) {
    const [, key, value] = /^([\w.[\]$-]+)=(.*)$/s.exec(text) ?? [];
    if (key === undefined || value === undefined) {
      // The text can contain a token, so it is not quoted.
      draft.problems.push({ key: '', message: 'is not KEY=VALUE', origin: { source: 'flag', text: '…' } });
      continue;
    }
    const origin: Origin = { source: 'flag', text: key };
    apply(draft, shape, { origin, parts: key.replaceAll(/\[(\d+)\]/g, '.$1').split('.'), value });
  }
}

function apply(draft: Draft, shape: Shape, { origin, parts, value }: Override): void {
  const { path, problem } = resolveKey(shape, parts);
  const isSecond = draft.origins.get(formatPath(path))?.source === origin.source;
  const message = problem ?? (isSecond ? 'is set twice' : assign(draft, path, value));
  if (message === undefined) draft.origins.set(formatPath(path), origin);
  else draft.problems.push({ key: formatPath(path), message, origin });
}

/** Finds a key. Ignores case and underscores. If a part is invalid, returns a problem and the path up to this part. */
function resolveKey(root: Shape, parts: readonly string[]): { path: Path; problem?: string } {
  const path: (string | number)[] = [];
  let shape = root;
  for (const part of parts) {
    if (shape.items !== undefined) {
      if (!/^\d+$/.test(part)) return { path, problem: `is a list: expected an index from 0, not ${part}` };
      path.push(Number(part));
      shape = shape.items;
    } else {
      const properties = shape.properties ?? {};
      const key = Object.keys(properties).find((name) => normalize(name) === normalize(part));
      if (key === undefined) return { path: [...path, part], problem: unknownKey(part, Object.keys(properties)) };
      path.push(key);
      shape = properties[key]!;
    }
  }
  if (shape.items !== undefined) return { path, problem: 'is a list: set its items by index, from 0' };
  if (shape.properties !== undefined && !shape.type?.includes('string')) return { path, problem: 'is a section: set its keys' };
  return { path };
}

/** Sets a value in the tree. @returns an error message if this is not possible */
function assign(draft: Draft, path: Path, value: string): string | undefined {
  let node = draft.tree;
  for (const [depth, part] of path.entries()) {
    const next = path[depth + 1];
    const above = formatPath(path.slice(0, depth));
    if (typeof part === 'number') {
      if (!Array.isArray(node)) return `${above} is not a list in the file`;
      if (part > node.length) return `skips item ${node.length} of the list`;
      node = node[part] = next === undefined ? value : (node[part] ?? emptyFor(next));
    } else {
      if (node === null || typeof node !== 'object' || Array.isArray(node) || node instanceof NumberText)
        return `${above || 'the file'} is not a mapping`;
      node = node[part] = next === undefined ? value : (node[part] ?? emptyFor(next));
    }
  }
  return undefined;
}

function emptyFor(next: string | number): Tree {
  return typeof next === 'number' ? [] : Object.create(null);
}

function normalize(key: string): string {
  return key.replaceAll('_', '').toLowerCase();
}

/** The message for an unknown key, with the most similar known key. */
export function unknownKey(name: string, known: readonly string[]): string {
  if (known.length === 0) return 'unknown key: its parent is not a section';
  return `unknown key${didYouMean(nearest(name, known), `known keys: ${known.join(', ')}`)}`;
}
