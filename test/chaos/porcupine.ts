import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { inCheckout } from '../../src/kit/testkit/programs.ts';
import type { List } from './list.ts';

/** Something that has happened to a list, at one moment between `start` and `end`. The times are in ms. */
export interface Step {
  readonly start: number;
  /** Infinity if it can have happened at any later time. */
  readonly end: number;
  /** Undefined if nobody knows it. */
  readonly before?: List;
  readonly adds?: List;
  readonly clears?: boolean;
}

/** `Unknown`: the search took too long. */
export type Verdict = 'Ok' | 'Illegal' | 'Unknown';

const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/local/go/bin`, GOTOOLCHAIN: 'local' };
const PROGRAM = inCheckout('.cache/programs/porcupine');
const run = promisify(execFile);

/** For the `skip` option of a test. */
export function skipWithoutGo(): string | false {
  return spawnSync('go', ['version'], { env }).status !== 0 && 'Porcupine needs Go: install Go 1.25.3 or later';
}

/** Builds the program in porcupine/, unless it is up to date. The first time, Go downloads the module. */
export async function buildPorcupine(): Promise<void> {
  await run('go', ['build', '-buildvcs=false', '-o', PROGRAM, '.'], { cwd: inCheckout('test/chaos/porcupine'), env });
}

/** Returns for each history whether its steps have an order that agrees with all times and lists. */
export async function linearize(histories: readonly (readonly Step[])[]): Promise<readonly Verdict[]> {
  const micros = (ms: number) => Math.min(Math.round(ms * 1000), Number.MAX_SAFE_INTEGER);
  const lines = histories.map((steps) =>
    JSON.stringify(steps.map((step) => ({ ...step, start: micros(step.start), end: micros(step.end) }))),
  );
  const running = run(PROGRAM);
  running.child.stdin!.end(lines.join('\n'));
  return (await running).stdout.split('\n', histories.length) as Verdict[];
}
