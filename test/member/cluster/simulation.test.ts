// @background
import assert from 'node:assert/strict';
import { env, execPath } from 'node:process';
import { describe, it } from 'node:test';
import { ManagedProcess } from '../../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../../src/kit/testkit/programs.ts';
import { chooseSome } from '../../chosen.ts';
import type { Simulation } from './simulate.ts';

const seed = Number(env['SIMULATION_SEED'] ?? env['TEST_SEED'] ?? Math.floor(Math.random() * 2 ** 31));
const soakMs = (Number(env['SOAK_SECONDS'] ?? 0) / 3) * 1000;

// The cost grows with the square of the number of members. `npm run soak` uses 100.
const members = Number(env['SIMULATION_MEMBERS'] ?? (soakMs > 0 ? 100 : 20));

const simulations: readonly Omit<Simulation, 'seed' | 'soakMs' | 'members'>[] = [
  { name: 'go', dialect: 'go', gossipIntervalMs: 4000 },
  { name: 'partition-activator', dialect: 'csharp', gossipIntervalMs: 4000 },
  { name: 'partition-identity', dialect: 'csharp', lookup: 'partition-identity', gossipIntervalMs: 1000 },
];

const leftOut = chooseSome(
  1,
  simulations.map(({ name }) => name),
);

describe(`random churn (SIMULATION_SEED=${seed})`, () => {
  for (const simulation of simulations) {
    it(`${simulation.name}: ${members} members, ${100 * members} identities`, { skip: leftOut(simulation.name) }, () =>
      runInProcess({ ...simulation, members, seed, soakMs }),
    );
  }
});

/** Uses a separate process, because the simulation replaces the clock, and the promise hooks of the test runner would double its cost. */
async function runInProcess(simulation: Simulation): Promise<void> {
  const process = await ManagedProcess.start(execPath, [
    ...programInCheckout('test/member/cluster/simulate.ts'),
    JSON.stringify(simulation),
  ]);
  process.onLine((line) => console.log(line));
  const { code } = await process.exited;
  assert.equal(code, 0, process.log.join('\n'));
}
