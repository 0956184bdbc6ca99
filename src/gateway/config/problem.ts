import { ProtogateError } from '../../common/errors.ts';
import type { Problem } from '../../common/problem.ts';
import type { Path } from './path.ts';
import type { GatewayConfig } from './schema.ts';

/** The source of a value. */
export type Origin =
  | { readonly source: 'default' }
  | { readonly source: 'file'; readonly file: string; readonly line: number }
  | { readonly source: 'env'; readonly name: string }
  | { readonly source: 'flag'; readonly text: string };

/** One error in a configuration. */
export interface ConfigProblem extends Problem {
  /** Path such as `memberships[0].provider.consul.url`. Empty for the whole file. */
  readonly key: string;
  readonly origin?: Origin;
}

/** Puts the path of a section before the keys of its problems. An empty key means the section itself. */
export function inSection(section: string, problems: Iterable<ConfigProblem>): ConfigProblem[] {
  return Array.from(problems, (problem) => ({ ...problem, key: problem.key === '' ? section : `${section}.${problem.key}` }));
}

/** Checks each entry of a list. The keys that `problemsOf` returns are relative to the entry. */
export function inEach<T>(
  list: string,
  entries: readonly T[],
  problemsOf: (entry: T, index: number) => Iterable<ConfigProblem>,
): ConfigProblem[] {
  return entries.flatMap((entry, index) => inSection(`${list}[${index}]`, problemsOf(entry, index)));
}

export interface LoadedConfig {
  readonly config: GatewayConfig;
  /** The source of the value at a path. */
  originOf(path: Path): Origin;
  /** Adds the file and line of each key to a ConfigError. Returns other errors unchanged. */
  located(error: unknown): unknown;
}

/** CONFIG_INVALID. The message has one line per problem. */
export class ConfigError extends ProtogateError {
  readonly problems: readonly ConfigProblem[];

  constructor(problems: readonly ConfigProblem[], options?: ErrorOptions) {
    super('CONFIG_INVALID', problems.map(formatProblem).join('\n'), options);
    this.problems = problems;
  }
}

/** `gateway.yaml:7: limits.requestTimeout: "5x" is not a duration…` */
export function formatProblem({ key, message, origin }: ConfigProblem): string {
  return [origin === undefined ? '' : formatOrigin(origin), key, message].filter((part) => part !== '').join(': ');
}

export function formatOrigin(origin: Origin): string {
  switch (origin.source) {
    case 'default':
      return 'default';
    case 'file':
      return `${origin.file}:${origin.line}`;
    case 'env':
      return origin.name;
    case 'flag':
      return `--set ${origin.text}`;
  }
}
