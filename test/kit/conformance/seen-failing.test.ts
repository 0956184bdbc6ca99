import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { EXPECTED, ExpectedFailures } from '../../../src/kit/conformance/expected.ts';
import { readScenarios, type Scenario } from '../../../src/kit/conformance/scenario.ts';
import { ConsulServer, seededRandom } from '../../../src/kit/testkit/index.ts';
import { appliesTo, BrokenNodes, type NodeName } from './broken-nodes.ts';
import { MUTATIONS } from './mutations.ts';
import { readFailures } from './seen-failing.ts';

/** How many broken nodes one run starts, and how many cases run on each of them. */
const NODES = 3;
const CASES = 8;

const scenarios = new Map(readScenarios().map((scenario) => [scenario.id, scenario]));
const failures = Object.entries(readFailures());
const isLocal = (node: string) => node === 'protogate' || node in MUTATIONS;

describe('the cases of the conformance kit', () => {
  it('were all seen failing', () => {
    const known = new Set(failures.map(([id]) => id));
    const unknown = [...scenarios.keys()].filter((id) => !known.has(id));
    assert.deepEqual(unknown, [], 'new cases: run `npm run seen-failing`, which finds a broken node for each of them');
    const removed = [...known].filter((id) => !scenarios.has(id));
    assert.deepEqual(removed, [], 'these cases do not exist any more: run `npm run seen-failing`');
  });

  it('are still on the list of the peer that fails them', () => {
    for (const [id, { node }] of failures) {
      const scenario = scenarios.get(id);
      if (isLocal(node) || scenario === undefined || !appliesTo(node, scenario)) continue;
      const isListed = ExpectedFailures.read(join(EXPECTED, `${node}.txt`)).isExpected({ scenario, outcome: 'fail' });
      assert.ok(isListed, `${node} does not fail ${id} any more: run \`npm run seen-failing -- ${id}\``);
    }
  });

  it('fail on the broken node, and pass on a correct one', async (t) => {
    const seed = Number(process.env['MUTATION_SEED'] ?? process.env['TEST_SEED'] ?? randomInt(1_000_000));
    const isSoak = process.env['SOAK_SECONDS'] !== undefined;
    t.diagnostic(`MUTATION_SEED=${seed}`);
    const random = seededRandom(seed);
    const shuffled = <T>(items: Iterable<T>) =>
      [...items]
        .map((item) => ({ item, at: random() }))
        .sort((a, b) => a.at - b.at)
        .map(({ item }) => item);
    const names = shuffled(new Set(failures.map(([, { node }]) => node).filter(isLocal))) as NodeName[];
    const problems: string[] = [];
    const again: Scenario[] = [];
    const consul = await ConsulServer.start();
    const correct = new BrokenNodes(consul.url, 5000);
    try {
      for (let i = 0; i < (isSoak ? names.length : NODES); i += NODES) {
        const broken = new BrokenNodes(consul.url, 1000);
        const check = async (id: string, name: NodeName) => {
          const scenario = scenarios.get(id);
          if (scenario === undefined) return;
          const fails = async () => (await broken.failureOf(scenario, name)) !== undefined;
          // A case that states that something does not happen can end before a slow node does it.
          if (!(await fails()) && !(await fails()))
            problems.push(`${id} passes on the node that ${name}: run \`npm run seen-failing -- ${id}\``);
          const reason = name === 'protogate' ? undefined : await correct.failureOf(scenario, 'protogate');
          if (reason === undefined) return;
          t.diagnostic(`${id} runs again: ${reason}`);
          again.push(scenario);
        };
        const checks = names.slice(i, i + NODES).flatMap((name) => {
          const ids = shuffled(failures.filter(([, { node }]) => node === name).map(([id]) => id));
          return ids.slice(0, isSoak ? undefined : CASES).map((id) => check(id, name));
        });
        await Promise.all(checks).finally(() => broken.close());
      }
      // All nodes share this process, which can be too slow for a case. As in `runSession`, the case runs again, alone and on a new node.
      for (const scenario of again) {
        const alone = new BrokenNodes(consul.url, 5000);
        const reason = await alone.failureOf(scenario, 'protogate').finally(() => alone.close());
        if (reason !== undefined) problems.push(`${scenario.id} fails on a correct node: ${reason}`);
      }
    } finally {
      await correct.close();
      await consul.stop();
    }
    assert.deepEqual(problems, []);
  });
});
