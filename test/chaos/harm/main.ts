// `npm run chaos:harm [-- SECONDS]`, see docs/TESTING.md.

import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { toError } from '../../../src/common/errors.ts';
import { PACKAGE_FOLDER } from '../../../src/common/package.ts';
import { seededRandom } from '../../../src/kit/testkit/index.ts';
import { elapse } from '../../elapse.ts';
import { Calls } from './calls.ts';
import { type Fault, faultsOf } from './faults.ts';
import { Member, type Part } from './parts.ts';
import { System } from './system.ts';
import { type Period, summaryOf, violationsOf } from './verdict.ts';

const SECONDS = Number(process.argv[2] ?? 90);
const PER_SECOND = Number(process.env['CHAOS_RATE'] ?? 200);
const SEED = Number(process.env['CHAOS_SEED'] ?? Math.floor(Math.random() * 1e6));
const ONLY = new RegExp(process.env['CHAOS_FAULTS'] ?? '');
const WARM_UP_MS = 5000;
/** Members need 20 s to evict a killed member, and a busy machine is slow. */
const RECOVERY_MS = 90_000;
/** After the recovery, no call may fail. */
const QUIET_MS = 4000;

say(`${SECONDS} s with ${PER_SECOND} calls per second. For the same order of faults: CHAOS_SEED=${SEED}`);
const system = await System.start();
const calls = new Calls(PER_SECOND, system);
// The first calls connect members and compile code. On a busy machine, this takes seconds.
await elapse(WARM_UP_MS, 'load before the first fault');
await calls.ended();
calls.reset();
const violations: string[] = [];
const endedProcesses: Pick<Part, 'name' | 'process'>[] = [];
const random = seededRandom(SEED);
const startedMs = performance.now();
const secondsSince = (ms: number) => (performance.now() - ms) / 1000;
let faults: readonly Fault[] = [{ name: 'no fault', run: async () => {}, explains: () => false }];
try {
  while (secondsSince(startedMs) < SECONDS) {
    if (faults.length === 0) faults = shuffled(faultsOf(system).filter(({ name }) => ONLY.test(name)));
    await test(faults[0]!);
    faults = faults.slice(1);
  }
} catch (error) {
  violations.push(`a process did not start or reply: ${toError(error).message}`);
}
const perSecond = calls.count / secondsSince(startedMs);
await calls.stop();
say(`${calls.count} calls, ${perSecond.toFixed(0)} per second; ${calls.lost.length} lost; ${violations.length} violations`);
for (const violation of violations) console.log(`  ${violation}`);
if (violations.length > 0) await saveLogs();
await system.stop();
process.exit(violations.length > 0 ? 1 : 0);

/** Runs a fault, waits for the recovery, and reports what happened to the calls. */
async function test(fault: Fault): Promise<void> {
  const { name, part, run } = fault;
  say(name);
  const [count, lost, jumps] = [calls.count, calls.lost.length, calls.jumps.length];
  calls.stallMs = 0;
  const before = system.members.map(({ address }) => address);
  const ids = await idsOfOthers(part);
  system.hit = part;
  const process = part?.process;
  await run();
  const runMs = performance.now();
  const problems = await recover(part);
  system.hit = undefined;
  if (part !== undefined && process !== part.process)
    endedProcesses.push({ name: `${part.name}-${endedProcesses.length}`, process: process! });
  const recovery = secondsSince(runMs).toFixed(1);
  const recoveredAt = Date.now();
  await elapse(QUIET_MS, 'load between two faults');
  await calls.ended();
  const now = system.members.map(({ address }) => address);
  const period: Period = {
    fault,
    lost: calls.lost.slice(lost),
    jumps: calls.jumps.slice(jumps),
    recoveredAt,
    ended: before.filter((address) => !now.includes(address)),
    started: now.filter((address) => !before.includes(address)),
    duplicatesOfCsharp: system.duplicatesOfCsharp(),
  };
  const evicted = (await idsOfOthers(part)).filter((id) => !ids.includes(id)).map((id) => `evicted, and has joined again: ${id}`);
  const found = [...problems, ...evicted, ...violationsOf(period)];
  const stall = calls.stallMs > 1000 ? `; the machine stalled for ${(calls.stallMs / 1000).toFixed(1)} s` : '';
  say(`  ${calls.count - count} calls, ${period.lost.length} lost, all members and gateways ready after ${recovery} s${stall}`);
  for (const line of summaryOf(period)) console.log(`           ${line}`);
  for (const line of found) console.log(`  VIOLATION ${line}`);
  violations.push(...found.map((line) => `${name}: ${line}`));
}

/** Waits until all members list each other, and all gateways are ready. Returns the problems that remain. */
async function recover(hit: Fault['part']): Promise<readonly string[]> {
  const startedMs = performance.now();
  for (;;) {
    const problems = await system.problems().catch((error: Error) => [`a process does not reply: ${error.message}`]);
    if (problems.length === 0 || secondsSince(startedMs) * 1000 > RECOVERY_MS) return problems;
    // Members do not join again after an eviction.
    if (hit instanceof Member && problems.some((problem) => problem.endsWith(`does not list ${hit.name}`))) {
      say(`  ${hit.name} was evicted, start it again`);
      await hit.leave();
      await hit.start();
    }
    await elapse(500, 'the interval of the checks for recovery');
  }
}

/** Names and member ids of all processes that a fault does not hit. */
async function idsOfOthers(hit: Fault['part']): Promise<readonly string[]> {
  const others = system.parts.filter((part) => part !== hit);
  return Promise.all(others.map(async (part) => `${part.name} ${JSON.stringify(await part.ids())}`));
}

function shuffled<T>(values: readonly T[]): T[] {
  const keyed = values.map((value) => ({ value, key: random() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ value }) => value);
}

async function saveLogs(): Promise<void> {
  const folder = join(PACKAGE_FOLDER, '.cache/chaos-harm');
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  for (const { name, process } of [...system.parts, ...endedProcesses])
    await writeFile(join(folder, `${name}.log`), process.log.join('\n'));
  const lost = calls.lost.map(({ startedAt, caller, ...call }) => ({ at: new Date(startedAt), caller: caller.name, ...call }));
  await writeFile(join(folder, 'calls.log'), [...lost, ...calls.jumps].map((event) => JSON.stringify(event)).join('\n'));
  say(`logs of all processes, and calls.log with all events above: ${folder}`);
}

function say(text: string): void {
  console.log(`${new Date().toISOString().slice(11, 19)} ${text}`);
}
