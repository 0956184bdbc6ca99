import assert from 'node:assert/strict';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually, seededRandom } from '../../../src/kit/testkit/index.ts';
import type { ClusterOptions } from '../../../src/member/cluster/index.ts';
import { elapse } from '../../elapse.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import { VirtualTime } from './virtual-time.ts';

/** The parameters that `joins.test.ts` passes to this process. */
export interface Joins {
  readonly dialect: ClusterOptions['dialect'];
  readonly seed: number;
  /** The joins to measure: those of the member with this number. The last one ends the simulation. */
  readonly measured: readonly number[];
}

/** Longer than the default of 300 ms, because all members share one core. */
const GOSSIP_INTERVAL_MS = 3000;
/** Members must agree within this time after a join. All traffic during this time counts. */
const WINDOW_MS = 5 * GOSSIP_INTERVAL_MS;

/** Lets members join one after the other. Prints how many bytes each member sends when one of them joins. */
async function simulate({ dialect, seed, measured }: Joins): Promise<void> {
  const time = new VirtualTime();
  const random = seededRandom(seed);
  const cluster = new SimulatedCluster({ cluster: { dialect }, gossipIntervalMs: GOSSIP_INTERVAL_MS, random, seed, logger: silentLogger });
  const agree = () =>
    eventually(
      async () => {
        for (const { members } of cluster.members) assert.equal(members.length, cluster.members.length);
        await Promise.all(cluster.members.map((member) => member.consensus()));
      },
      { timeoutMs: WINDOW_MS },
    );
  for (const count of measured) {
    while (cluster.members.length < count - 1) await time.run(cluster.join());
    await time.run(agree());
    const [sent, start] = [cluster.sentBytes, time.passed];
    await time.run(cluster.join().then(agree));
    const agreedMs = time.passed - start;
    await time.run(elapse(WINDOW_MS - agreedMs, 'the measured window, in virtual time'));
    console.log(JSON.stringify({ count, agreedMs, bytes: Math.round((cluster.sentBytes - sent) / count) }));
  }
  // Exit while all members are still in the cluster. A hundred orderly departures would take longer than the test itself.
  process.exit(0);
}

await simulate(JSON.parse(process.argv[2] as string) as Joins);
