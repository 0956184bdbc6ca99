// `npm run chaos [-- OPTIONS]`, see docs/TESTING.md.

import { spawnSync } from 'node:child_process';
import { Command, InvalidArgumentError, Option } from 'commander';
import { skipWithout } from '../../src/kit/testkit/index.ts';
import { programInCheckout } from '../../src/kit/testkit/programs.ts';
import { IN_OWN_NETWORK, isInOwnNetwork, skipWithoutNamespaces } from '../network.ts';
import { chaos } from './chaos.ts';
import { FAULTS, type FaultName, PARTITIONS } from './faults.ts';
import { HOMES } from './list.ts';
import { buildPorcupine } from './porcupine.ts';
import { RULES } from './without.ts';
import { VARIANTS } from './workload.ts';

const ALL_FAULTS = Object.keys(FAULTS) as FaultName[];
const { faults, ...options } = new Command('npm run chaos --')
  .option('--histories <number>', 'how many histories must count', positive, 1000)
  .option('--actors <number>', 'actors for each fault; use fewer on a busy machine', positive, 4 * VARIANTS)
  .option('--seed <number>', 'chooses the faults and the calls', positive, 1 + Math.floor(Math.random() * 1e6))
  .addOption(new Option('--faults <names...>', 'only these faults').choices(ALL_FAULTS).default(ALL_FAULTS, 'all'))
  .addOption(new Option('--without <rule>', 'breaks a rule, so that the test fails').choices(Object.keys(RULES)))
  .parse()
  .opts<{ histories: number; actors: number; seed: number; faults: readonly FaultName[]; without?: string }>();

const noNamespaces = !isInOwnNetwork && skipWithoutNamespaces();
if (!isInOwnNetwork && !noNamespaces) {
  // Go cannot download modules in the new network.
  await buildPorcupine();
  const [program, ...args] = [...IN_OWN_NETWORK, process.execPath, ...programInCheckout('test/chaos/main.ts'), ...process.argv.slice(2)];
  process.exit(spawnSync(program, args, { stdio: 'inherit' }).status ?? 1);
}

const possibleFaults = faults.filter((name) => isAvailable(name, name in PARTITIONS && noNamespaces));
if (possibleFaults.length === 0) process.exit(1);
say(`${options.histories} histories. For the same faults: --seed ${options.seed}`);
const hasPassed = await chaos({
  ...options,
  actorsPerRound: options.actors,
  faults: possibleFaults,
  gateways: 3,
  natsServers: 3,
  peers: HOMES.filter((home) => isAvailable(`the ${home} caller`, skipWithout(home === 'csharp' ? 'csharp' : 'go-s'))),
  say,
});
process.exit(hasPassed ? 0 : 1);

function isAvailable(name: string, obstacle: string | false): boolean {
  if (obstacle) say(`SKIPPED ${name}: ${obstacle}`);
  return !obstacle;
}

function positive(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Use a whole number above 0.');
}

function say(line: string): void {
  console.log(`${new Date().toISOString().slice(11, 19)} ${line}`);
}
