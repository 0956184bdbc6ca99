import { existsSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { z } from 'zod';
import { toError } from '../common/errors.ts';
import { NumberText } from '../common/number-text.ts';
import { findConflicts } from './checks/conflicts.ts';
import { findCredentialProblems } from './config/credential-files.ts';
import { type Draft, readDocument, type Tree } from './config/document.ts';
import { applyEnvironment, applyFlags, unknownKey } from './config/overrides.ts';
import { formatPath, type Path } from './config/path.ts';
import { ConfigError, type ConfigProblem, type LoadedConfig } from './config/problem.ts';
import { fillRouteDirections } from './config/route-direction.ts';
import { configSchema } from './config/schema.ts';
import { configShape, type Shape, shapeAt } from './config/shape.ts';

export interface ConfigSources {
  /** A YAML or JSON file. Without a file, the environment and the flags are the only sources. */
  readonly file?: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** `KEY=VALUE` settings from the command line. */
  readonly settings?: readonly string[];
}

/**
 * Loads a configuration. Flags override the environment, which overrides the file, which overrides the defaults.
 * @throws ConfigError (CONFIG_INVALID) with all problems, each with its key and source
 */
export async function loadConfig(sources: ConfigSources): Promise<LoadedConfig> {
  const shape = configShape();
  const draft = sources.file === undefined ? emptyDraft() : readDocument(sources.file, await readText(sources.file), sources.env);
  applyEnvironment(draft, shape, sources.env);
  applyFlags(draft, shape, sources.settings ?? []);
  if (sources.file === undefined && draft.origins.size + draft.problems.length === 0)
    throw new ConfigError([
      { key: '', message: 'no configuration: write gateway.yaml with `protogate init`, or set another file with -c' },
    ]);
  fillRouteDirections(draft.tree);
  draft.tree = resolvePaths(draft, shape, draft.tree, [], sources.file);

  const parsed = configSchema.safeParse(draft.tree);
  const problems = [...draft.problems];
  if (parsed.success) problems.push(...findConflicts(parsed.data));
  else problems.push(...parsed.error.issues.flatMap((issue) => describeIssue(issue, draft, shape)));
  // A key that could not be read is reported again as missing. Report only the first problem of such a key.
  const unreadable = new Set(draft.problems.map(({ key }) => key));
  const reported = problems.filter((problem, index) => index < draft.problems.length || !unreadable.has(problem.key));
  if (parsed.success && reported.length === 0) reported.push(...findCredentialProblems(parsed.data));
  const located = (found: readonly ConfigProblem[], options?: ErrorOptions) =>
    new ConfigError(sorted(found.map((problem) => withOrigin(problem, draft))), options);
  if (reported.length > 0 || !parsed.success) throw located(reported);
  return {
    config: freeze(parsed.data),
    originOf: (path) => draft.origins.get(formatPath(path)) ?? { source: 'default' },
    located: (error) => (error instanceof ConfigError ? located(error.problems, { cause: error.cause }) : error),
  };
}

function emptyDraft(): Draft {
  return { tree: {}, origins: new Map(), problems: [] };
}

async function readText(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    throw new ConfigError([{ key: '', message: `${file}: ${code === 'ENOENT' ? 'file not found' : toError(error).message}` }]);
  }
}

/** Makes paths absolute and checks that they exist. Otherwise a missing file would cause an error later, without the line number. */
function resolvePaths(draft: Draft, shape: Shape | undefined, tree: Tree, path: Path, file: string | undefined): Tree {
  if (Array.isArray(tree)) return tree.map((item, index) => resolvePaths(draft, shape?.items, item, [...path, index], file));
  if (tree !== null && typeof tree === 'object' && !(tree instanceof NumberText)) {
    for (const [key, value] of Object.entries(tree)) {
      tree[key] = resolvePaths(draft, shape && shapeAt(shape, [key]), value, [...path, key], file);
    }
    return tree;
  }
  if (!shape?.format?.endsWith('path') || typeof tree !== 'string' || tree === '') return tree;
  const inFile = draft.origins.get(formatPath(path))?.source === 'file';
  const absolute = resolve(inFile && file !== undefined ? dirname(file) : '.', tree);
  // The value can be the key itself instead of the path of its file. A key has several lines, or belongs to a secret setting.
  const named = shape.writeOnly || /\p{Cc}/u.test(tree) ? 'must be the path of a file, and this file' : absolute;
  if (!existsSync(absolute)) draft.problems.push({ key: formatPath(path), message: `${named} does not exist` });
  else if (shape.format === 'file-path' && statSync(absolute).isDirectory())
    draft.problems.push({ key: formatPath(path), message: `${named} cannot be read: it is a folder` });
  return absolute;
}

/** Translates an issue of zod for the author of the file. */
function describeIssue(issue: z.core.$ZodIssue, draft: Draft, root: Shape): ConfigProblem[] {
  const path = issue.path.map((part) => (typeof part === 'symbol' ? String(part) : part));
  const key = formatPath(path);
  const shape = shapeAt(root, path);
  if (issue.code === 'unrecognized_keys') {
    const known = Object.keys(shape?.properties ?? {});
    return issue.keys.map((name) => ({ key: formatPath([...path, name]), message: unknownKey(name, known) }));
  }
  if (issue.code === 'custom' || issue.code === 'invalid_format' || issue.code === 'too_small') return [{ key, message: issue.message }];
  if (issue.code === 'invalid_union') {
    // The alternatives have different types. The author means the one with the type of the value.
    const meant = issue.errors.find((issues) => !issues.some((inner) => inner.code === 'invalid_type' && inner.path.length === 0));
    if (meant !== undefined) return meant.flatMap((inner) => describeIssue({ ...inner, path: [...path, ...inner.path] }, draft, root));
  }
  const value = valueAt(draft.tree, path);
  if (value === undefined) return [{ key, message: `is missing${shape?.description === undefined ? '' : ` (${shape.description})`}` }];
  if (value === null) return [{ key, message: path.at(-2) === 'provider' ? 'is empty: write {} for the defaults' : 'is empty' }];
  if (issue.code === 'invalid_value') return [{ key, message: `must be one of ${issue.values.map(String).join(', ')}` }];
  if (issue.code !== 'invalid_type') return [{ key, message: issue.message }];
  if (shape?.format === 'host-port') return [{ key, message: `${JSON.stringify(value)} is not host:port` }];
  const wanted = { object: 'a mapping', array: 'a list', string: 'text' }[issue.expected as string] ?? issue.expected;
  // The message does not repeat the value, because YAML reads 1.10 as 1.1.
  const quotes = wanted === 'text' && typeof value !== 'object' ? '; put it in quotes' : '';
  return [{ key, message: `must be ${wanted}${quotes}` }];
}

function valueAt(tree: Tree, path: Path): Tree | undefined {
  let node: Tree | undefined = tree;
  for (const part of path) node = node === null || typeof node !== 'object' ? undefined : (node as Record<string | number, Tree>)[part];
  return node;
}

/** A missing key has no line. It gets the line of the section around it. */
function withOrigin(problem: ConfigProblem, draft: Draft): ConfigProblem {
  if (problem.origin !== undefined) return problem;
  for (let key = problem.key; ; key = key.replace(/(?:\[\d+\]|\.?[^.[\]]*)$/, '')) {
    const origin = draft.origins.get(key);
    if (origin !== undefined) return { ...problem, origin };
    if (key === '') return problem;
  }
}

/** Sorts by line. Problems without a line come last. */
function sorted(problems: ConfigProblem[]): ConfigProblem[] {
  const line = ({ origin }: ConfigProblem) => (origin?.source === 'file' ? origin.line : Number.MAX_SAFE_INTEGER);
  return problems.sort((a, b) => line(a) - line(b));
}

function freeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null) Object.values(Object.freeze(value)).forEach(freeze);
  return value;
}
