// The chaos test: each round calls new actors while one fault hits the system. At the end, all histories are checked.

import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { toError } from '../../src/common/errors.ts';
import { eventually } from '../../src/kit/testkit/index.ts';
import { inCheckout } from '../../src/kit/testkit/programs.ts';
import { elapse } from '../elapse.ts';
import { check, PROBLEMS } from './check.ts';
import { FAULTS, type FaultName } from './faults.ts';
import { buildPorcupine } from './porcupine.ts';
import { randomOf } from './random.ts';
import { type Node, System, type SystemOptions } from './system.ts';
import { Workload } from './workload.ts';

export interface ChaosOptions extends Omit<SystemOptions, 'folder'> {
  /** Rounds follow each other until this many histories count. */
  readonly histories: number;
  readonly actorsPerRound: number;
  /** Their order is random. No fault comes again before all others have come. */
  readonly faults: readonly FaultName[];
  readonly seed: number;
  say(line: string): void;
}

interface Round {
  readonly fault: { readonly name: FaultName; readonly gateway: string; readonly start: number; readonly end: number };
  readonly workloads: readonly Workload[];
}

/** Runs the test, and returns whether it has passed. The last line that it says has the figures. */
export async function chaos(options: ChaosOptions): Promise<boolean> {
  await mkdir(inCheckout('.cache/chaos'), { recursive: true });
  const folder = await mkdtemp(inCheckout(`.cache/chaos/seed-${options.seed}-`));
  const system = new System({ folder, ...options });
  const rounds: Round[] = [];
  const errors: string[] = [];
  const record = (thrown: unknown) => void errors.push(toError(thrown).message);
  try {
    await Promise.all([system.start(), buildPorcupine()]);
    // The histories so far are checked also if the system does not recover.
    await runRounds(system, rounds, options).catch(record);
    const workloads = rounds.flatMap((round) => round.workloads);
    await Promise.all(workloads.map((workload) => workload.ended()));
    await system.streamIsEmpty().catch(record);
    for (const round of rounds) await Promise.all(round.workloads.map((workload) => workload.finish()));
    errors.push(...reportCallers(system, workloads, options));
  } catch (error) {
    options.say(`the logs are in ${folder}`);
    throw error;
  } finally {
    await system.stop();
  }
  const { failed, figures } = await judge(rounds, folder, options);
  for (const error of errors) options.say(`ERROR ${error}`);
  const hasPassed = failed === 0 && errors.length === 0;
  if (hasPassed) await rm(folder, { recursive: true });
  else options.say(`the logs and the failed histories are in ${folder}`);
  options.say(`${hasPassed ? 'PASSED' : 'FAILED'}: ${figures}`);
  return hasPassed;
}

async function runRounds(system: System, rounds: Round[], { histories, actorsPerRound, faults, seed, say }: ChaosOptions): Promise<void> {
  const random = randomOf(seed);
  const maxRounds = 3 * Math.ceil(histories / actorsPerRound);
  for (let next: FaultName[] = []; countOf(rounds) < histories; ) {
    if (rounds.length === maxRounds) throw new Error(`only ${countOf(rounds)} histories count after ${maxRounds} rounds`);
    if (next.length === 0) next = random.shuffled(faults);
    const first = rounds.length * actorsPerRound;
    const workloads = Array.from({ length: actorsPerRound }, (_, i) => new Workload(first + i, system.callers, seed));
    const fault = await underLoad(system, workloads, next.pop()!, random.pick(system.gateways), (round) => rounds.push(round));
    const seconds = ((fault.end - fault.start) / 1000).toFixed(0);
    say(`${fault.name}: recovered ${seconds} s after its start; ${countOf(rounds)} histories`);
  }
}

/** Runs one fault while the workloads call their actors. */
async function underLoad(system: System, workloads: readonly Workload[], name: FaultName, gateway: Node, add: (round: Round) => void) {
  const fault = { name, gateway: gateway.name, start: 0, end: Number.POSITIVE_INFINITY };
  add({ fault, workloads });
  const load = new AbortController();
  const running = workloads.map((workload) => workload.run(load.signal));
  // An actor that is still slow after this time does not stop the test. Its history does not count.
  const waitForAll = (condition: (workload: Workload) => boolean) => eventually(() => workloads.every(condition)).catch(() => {});
  try {
    await waitForAll((workload) => workload.hasStateAt(performance.now()));
    await elapse(1000, 'more callers learn where the actors are');
    fault.start = performance.now();
    await FAULTS[name](system, gateway);
    await system.recovery();
    fault.end = performance.now();
    await elapse(2000, 'callers can reach an outdated activation');
    await waitForAll((workload) => !workload.hasStateAt(fault.start) || workload.hasLivedThrough(fault));
  } finally {
    load.abort();
    await Promise.all(running);
  }
  return fault;
}

function countOf(rounds: readonly Round[]): number {
  return rounds.flatMap(({ fault, workloads }) => workloads.filter((workload) => workload.hasLivedThrough(fault))).length;
}

/** Says how the calls have ended. Returns an error for each type of caller without a success, because nothing is proven for it. */
function reportCallers({ callers }: System, workloads: readonly Workload[], { say }: ChaosOptions): readonly string[] {
  const attempts = workloads.flatMap(({ calls }) => calls).flatMap((call) => call.attempts);
  return [...new Set(callers.map(({ type }) => type))].flatMap((type) => {
    const names = callers.filter((caller) => caller.type === type).map(({ name }) => name);
    const outcomes = attempts.filter(({ caller }) => names.includes(caller)).map(({ outcome }) => outcome);
    const counts = [...new Set(outcomes)].sort().map((outcome) => `${outcomes.filter((each) => each === outcome).length} ${outcome}`);
    say(`calls from ${type}: ${counts.join(', ')}`);
    return outcomes.includes('ok') || outcomes.includes('queued') ? [] : `no call from ${type} has succeeded`;
  });
}

/** Checks all histories, also those that do not count. Writes the failed ones into the folder. */
async function judge(rounds: readonly Round[], folder: string, { say }: ChaosOptions) {
  const failures: (readonly string[])[] = [];
  let callCount = 0;
  for (const { fault, workloads } of rounds) {
    for (const [index, findings] of (await check(workloads)).entries()) {
      const { identity, calls } = workloads[index]!;
      callCount += calls.length;
      if (findings.length === 0) continue;
      const problems = [...new Set(findings.map(({ problem }) => problem))];
      if (failures.push(problems) <= 20) say(`${identity} in ${fault.name}: ${problems.join(', ')}`);
      // `timeOrigin` converts the times of the history to those of the logs.
      const lines = [{ fault, timeOrigin: performance.timeOrigin }, ...findings, ...calls].map((line) => `${JSON.stringify(line)}\n`);
      await writeFile(join(folder, `${identity}.jsonl`), lines);
    }
  }
  const counts = PROBLEMS.map((problem) => `${failures.filter((problems) => problems.includes(problem)).length} ${problem}`);
  const checked = rounds.flatMap(({ workloads }) => workloads).length;
  const total = `${failures.length} of ${checked} histories fail (${countOf(rounds)} count; ${callCount} calls, ${rounds.length} faults)`;
  return { failed: failures.length, figures: `${total}: ${counts.join(', ')}` };
}
