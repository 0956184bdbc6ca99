import { orAborted } from '../../common/waiting.ts';
import { seededRandom } from '../testkit/index.ts';
import { otherGeneration } from './applicability.ts';
import type { ExpectedFailures } from './expected.ts';
import { failureOfOlderRelease } from './older-releases.ts';
import type { Report, ReportedCase } from './report.ts';
import { Runner, type RunOptions } from './runner.ts';
import { readScenarios, type Scenario } from './scenario.ts';
import type { Target } from './target.ts';

export interface SessionOptions extends RunOptions {
  readonly scenarios: readonly Scenario[];
  /** Returns the list of expected failures of a generation. */
  readonly expected: (generation: string) => ExpectedFailures;
  /** Reports the cases in a random order that depends on this number, and starts them in this order. @default the order of the files */
  readonly seed?: number;
  /** Is called in the order of the cases, so a result can wait for an earlier case. */
  readonly onResult?: (result: ReportedCase) => void;
  /** Is called after each case. Cases that do not apply to the node are not counted. */
  readonly onProgress?: (done: number, all: number) => void;
}

/** How many cases share a node. */
const SHARING = 4;
/** How many more members run cases. Each one costs the start of a program, or of two with destructive cases. */
const COPIES = 5;

/**
 * Recognizes the node, runs all cases and closes the target. Cases run at the same time if they do not disturb each other:
 * - cases with `sharesNode` run together on one node. Then the other cases without a cluster run there, one after the other
 * - cases with a cluster change its member list. So several members, each in its own cluster, run one case at a time
 * - most destructive cases end their node, so each needs a new one. They run at the same time, on the nodes of the copies
 *
 * A case with an unexpected result runs again at the end, alone and on a new copy.
 * @throws UNREACHABLE, TIMEOUT, WIRE_MALFORMED, CONFIG_INVALID
 */
export async function runSession(target: Target, options: SessionOptions): Promise<Report> {
  const date = new Date().toISOString();
  const { seed, signal, onResult } = options;
  const scenarios = shuffled(options.scenarios, seed);
  const runner = new Runner(target, options);
  const copies = Array.from({ length: COPIES }, () => runner.copy()).filter((copy) => copy !== undefined);

  const run = async (): Promise<Report> => {
    const node = await runner.recognize();
    const expected = options.expected(node.generation);
    const results = new Map<Scenario, ReportedCase>();
    const cases: ReportedCase[] = [];
    const resultOf = async (on: Runner, scenario: Scenario) => {
      signal?.throwIfAborted();
      const result = await on.run(scenario);
      // The target is closed then, and would start again.
      signal?.throwIfAborted();
      return result;
    };
    const passing = new Map<string, Promise<boolean>>();
    const passes = (on: Runner, id: string): Promise<boolean> => {
      const isPassing =
        passing.get(id) ?? resultOf(on, readScenarios().find((one) => one.id === id)!).then(({ outcome }) => outcome === 'pass');
      passing.set(id, isPassing);
      return isPassing;
    };
    const runCase = async (on: Runner, scenario: Scenario): Promise<ReportedCase> => {
      const result = await resultOf(on, scenario);
      const isFailure = result.outcome === 'fail' || result.outcome === 'non-strict';
      const known = isFailure && (await failureOfOlderRelease(node.generation, scenario.id, (id) => passes(on, id)));
      const explanation = isFailure ? expected.explanationOf(scenario) : undefined;
      return known
        ? { ...result, expected: true, reason: `${known}; ${result.reason}` }
        : {
            ...result,
            expected: expected.isExpected(result) && (result.outcome !== 'skipped' || result.alive),
            ...(explanation && { known: explanation }),
          };
    };
    const isProgram = target.copy !== undefined;
    const hasCluster = isProgram || typeof (await target.member()) !== 'string';
    const canRun = (scenario: Scenario) =>
      otherGeneration(scenario, node) === undefined &&
      (options.destructive || !scenario.destructive) &&
      (isProgram || !scenario.needsProgram) &&
      (isProgram || options.hasContract || !scenario.needsContract) &&
      (hasCluster || scenario.node === 'plain');
    const reportProgress = () => {
      const done = [...results.values()].filter(({ outcome }) => outcome !== 'skipped').length;
      options.onProgress?.(done, done + scenarios.filter((scenario) => !results.has(scenario) && canRun(scenario)).length);
    };
    reportProgress();
    const report = (result: ReportedCase) => {
      results.set(result.scenario, result);
      reportProgress();
      for (const scenario of scenarios.slice(cases.length)) {
        const next = results.get(scenario);
        if (next === undefined) return;
        cases.push(next);
        onResult?.(next);
      }
    };
    /** Calls with the same iterator share its cases. Ends if the node cannot be started. The cases without a result run at the end. */
    const runAll = async (on: Runner, queue: Iterable<Scenario>) => {
      for (const scenario of queue) {
        const result = await runCase(on, scenario).catch(() => undefined);
        if (result === undefined) return;
        if (result.expected) report(result);
      }
    };
    const sharing = scenarios.filter(({ sharesNode }) => sharesNode).values();
    const plain = scenarios.filter(({ sharesNode, node }) => !sharesNode && node === 'plain');
    const others = plain.filter(({ destructive }) => !destructive);
    const destructive = plain.filter((scenario) => scenario.destructive).values();
    const ofMembers = scenarios
      .filter((scenario) => scenario.node === 'member')
      .toSorted((a, b) => Number(b.slow) - Number(a.slow))
      .values();
    const runFirst = async () => {
      await Promise.all(Array.from({ length: SHARING }, () => runAll(runner, sharing)));
      await runAll(runner, others);
      await runAll(runner, ofMembers);
    };
    const runCopy = async (copy: Runner) => {
      await runAll(copy, ofMembers);
      // This takes seconds.
      copy.leave();
      await runAll(copy, destructive);
    };
    await Promise.all([runFirst(), ...copies.map(runCopy)]);
    // Only a node that others have started has no copies. Other nodes must be new for these cases: a Go node that has spawned actors can
    // reply once more after its activator was stopped.
    await runAll(runner, destructive);
    // A busy machine can be too slow for a case. It can also evict a node, which then fails each case with a cluster.
    const again = scenarios.filter((scenario) => !results.has(scenario));
    if (again.length > 0) {
      // Otherwise members that are still leaving would change the member list during the next case.
      await runner.close();
      const last = runner.copy() ?? runner;
      copies.push(last);
      for (const scenario of again) report(await runCase(last, scenario));
    }
    return { date, ...(seed !== undefined && { seed }), node, cases };
  };

  try {
    return await orAborted(run(), signal);
  } finally {
    // A member of the kit leaves sooner if the tested node no longer sends gossip.
    await Promise.all([target.end?.(), ...[runner, ...copies].map((one) => one.close())]);
    await target.close();
  }
}

function shuffled<T>(items: readonly T[], seed: number | undefined): readonly T[] {
  if (seed === undefined) return items;
  const random = seededRandom(seed);
  return items
    .map((item) => ({ item, at: random() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}
