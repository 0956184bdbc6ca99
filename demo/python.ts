import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PACKAGE_FOLDER } from '../src/common/package.ts';

/** Folder for packages and programs that the tests and the demo install. */
export const CACHE = join(PACKAGE_FOLDER, '.cache/examples');

/**
 * Installs the packages of a requirements.txt, once per version of that file, and returns their folder for PYTHONPATH.
 * Calls `skip` if Python or the packages are not available.
 */
export async function pythonPackages(context: { skip(reason: string): void }, requirements: string): Promise<string | undefined> {
  const text = await readFile(requirements, 'utf8');
  const key = createHash('sha256').update(text).digest('hex').slice(0, 16);
  const folder = join(CACHE, `python-${key}`);
  await mkdir(CACHE, { recursive: true });
  const installing = await mkdtemp(join(CACHE, 'installing-'));
  try {
    // Python can be missing now, although the packages were installed.
    const args = existsSync(folder) ? ['--version'] : ['-m', 'pip', 'install', '--quiet', '--target', installing, '-r', requirements];
    await promisify(execFile)('python3', args, { timeout: 120_000 });
    if (!existsSync(folder)) await rename(installing, folder);
    return folder;
  } catch (error) {
    context.skip(`python3 with ${text.trim()} is not available: ${lastLine(error)}`);
    return undefined;
  } finally {
    await rm(installing, { recursive: true, force: true });
  }
}

/** Returns the last line that a failed program printed to stderr, or else to stdout. */
export function lastLine(error: unknown): string {
  const { stderr = '', stdout = '', message } = error as Error & { stderr?: string; stdout?: string };
  return (stderr.trim() || stdout.trim()).split('\n').at(-1) || message;
}
