import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import { CACHE, lastLine } from '../../../demo/python.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';

/** Like interop/go/build.sh: do not download a newer toolchain. */
const GO_ENV = { ...process.env, GOTOOLCHAIN: 'local', PATH: `${process.env['PATH']}${delimiter}/usr/local/go/bin` };
const exec = promisify(execFile);

export const example = (path: string) => join(PACKAGE_FOLDER, 'examples', path);

/** Downloads the Go modules and returns the environment for the build. Skips the test if that fails. */
export async function goModules(context: TestContext): Promise<NodeJS.ProcessEnv | undefined> {
  try {
    await exec('go', ['mod', 'download'], { cwd: example('go'), env: GO_ENV, timeout: 120_000 });
    return GO_ENV;
  } catch (error) {
    context.skip(`Go 1.25 or nats.go is not available: ${lastLine(error)}`);
    return undefined;
  }
}

let building: Promise<unknown> | undefined;

/** Returns a PATH that contains the nats command. Builds it once if it is missing. Skips the test if that fails. */
export async function natsTool(context: TestContext): Promise<string | undefined> {
  const path = `${CACHE}${delimiter}${process.env['PATH']}`;
  if (path.split(delimiter).some((folder) => existsSync(join(folder, 'nats')))) return path;
  try {
    building ??= exec('sh', [join(PACKAGE_FOLDER, 'scripts/build-nats.sh')], { timeout: 420_000 });
    await building;
    return path;
  } catch (error) {
    context.skip(`the nats command is not in the PATH, and Go cannot build it: ${lastLine(error)}`);
    return undefined;
  }
}

/** Skips the test if jq is missing. */
export async function hasJq(context: TestContext): Promise<boolean> {
  try {
    await exec('jq', ['--version']);
    return true;
  } catch {
    context.skip('jq is not in the PATH: install it');
    return false;
  }
}
