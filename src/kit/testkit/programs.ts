import { accessSync, constants, existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { ProtogateError } from '../../common/errors.ts';
import { PACKAGE_FOLDER } from '../../common/package.ts';

// scripts/tools.mjs installs the programs in these folders. That script cannot be imported from here, so the paths are repeated.

/** Returns the absolute path of a file in the checkout. */
export function inCheckout(path: string): string {
  return join(PACKAGE_FOLDER, path);
}

/** False in the npm package. */
export const isCheckout = existsSync(inCheckout('src/cli/main.ts'));

/**
 * Returns the absolute path of a TypeScript file in the checkout that another process loads. `npm test` has compiled it
 * (`scripts/test/compile.mjs`). Otherwise, the process needs a loader.
 */
export function moduleInCheckout(path: string): string {
  const compiled = process.env['PROTOGATE_COMPILED'];
  return compiled === undefined ? inCheckout(path) : join(compiled, path.replace(/\.ts$/, '.js'));
}

/** Arguments for Node.js that run a TypeScript file in the checkout. */
export function programInCheckout(path: string): readonly string[] {
  const file = moduleInCheckout(path);
  // scripts/test/environment.mjs sets the flags.
  const flags = JSON.parse(process.env['PROTOGATE_NODE_FLAGS'] ?? '[]') as readonly string[];
  return file.endsWith('.ts') ? ['--import', 'tsx', file] : [...flags, file];
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Finds a server program: first by its environment variable, then on the PATH, then in `.tools/bin`.
 * @throws ProtogateError CONFIG_INVALID if it is not installed
 */
export function programOf(name: 'consul' | 'nats-server'): string {
  const variable = name === 'consul' ? 'PROTOGATE_CONSUL' : 'PROTOGATE_NATS_SERVER';
  const named = process.env[variable];
  if (named) return named;
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), inCheckout('.tools/bin')];
  const found = folders.map((folder) => join(folder, name)).find(isExecutable);
  if (found) return found;
  throw new ProtogateError('CONFIG_INVALID', `${name} is not on the PATH: install it, or set ${variable}=/path/to/${name}`);
}
