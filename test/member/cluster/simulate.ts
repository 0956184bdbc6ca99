import assert from 'node:assert/strict';
import { silentLogger } from '../../../src/common/logger.ts';
import { eventually, seededRandom } from '../../../src/kit/testkit/index.ts';
import type { Cluster, ClusterOptions, Member } from '../../../src/member/cluster/index.ts';
import { addressOf } from '../../../src/member/cluster/index.ts';
import { dialects } from '../../../src/member/dialects/index.ts';
import { MemberRing } from '../../../src/member/hashing/member-ring.ts';
import { elapse } from '../../elapse.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import { VirtualTime } from './virtual-time.ts';

/** Minimum number of rounds in which the members change. If `soakMs` is set, rounds continue until this time has passed. */
const MIN_ROUNDS = 1;
/** Number of members that send requests. Each of them has to connect to all other members. */
const CALLERS = 10;
const TIMEOUT = { timeoutMs: 120_000, everyMs: 100 };
/** Maximum number of requests in flight. */
const IN_FLIGHT = 500;

type Locations = ReadonlyMap<string, string>;

/**
 * Each function returns the member that owns an identity according to the hash function of the lookup. With `partition-identity`, the owner
 * stores the location of the activation. With the other lookups, the owner hosts the activation.
 */
const ownerSelectors = {
  go: (members: readonly Member[]) => dialects.go.ownership.selector(members),
  'partition-activator': (members: readonly Member[]) => dialects.csharp.ownership.selector(members),
  'partition-identity': (members: readonly Member[]) => new MemberRing(members),
};

/** The parameters that `simulation.test.ts` passes to this process. */
export interface Simulation extends Pick<ClusterOptions, 'dialect' | 'lookup'> {
  readonly name: keyof typeof ownerSelectors;
  readonly seed: number;
  /** Number of members. There are a hundred times as many identities. */
  readonly members: number;
  /** Longer than the default of 300 ms, because all members share one core. */
  readonly gossipIntervalMs: number;
  /** Duration in real time, in ms. */
  readonly soakMs: number;
}

async function simulate({ name, seed, members: count, gossipIntervalMs, soakMs, ...options }: Simulation): Promise<void> {
  const time = new VirtualTime();
  const random = seededRandom(seed);
  const cluster = new SimulatedCluster({ cluster: options, gossipIntervalMs, random, seed, logger: silentLogger });
  const identities = Array.from({ length: 100 * count }, (_, i) => `actor-${i}`);
  const print = (what: string) => console.log(`${name}: ${what}`);
  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const [start, real] = [time.passed, time.now()];
    const result = await time.run(work());
    print(`${what} after ${((time.passed - start) / 1000).toFixed(1)} s, simulated in ${((time.now() - real) / 1000).toFixed(1)} s`);
    return result;
  };

  await timed('consensus', () => Promise.all(Array.from({ length: count }, () => cluster.join())).then(() => waitForConsensus(cluster)));
  let locations = await timed('all identities activated', () => locateAll(cluster, identities));
  let members = cluster.members.map(memberOf);
  assert.equal(cluster.activations, identities.length);

  const end = time.now() + soakMs;
  for (let round = 1; round <= MIN_ROUNDS || time.now() < end; round++) {
    const activations = cluster.activations;
    const what = await time.run(churn(cluster, random, identities));
    await timed(`${what}: consensus`, () => waitForConsensus(cluster));
    const now = await timed('all identities located', () => locateAll(cluster, identities));
    const after = cluster.members.map(memberOf);
    print(
      `${moves('activations', identities, locationOf(locations), locationOf(now), members, after)}, ${cluster.activations - activations} activated`,
    );
    const [before, since] = [ownerSelectors[name](members), ownerSelectors[name](after)];
    const owner = (of: typeof before) => (identity: string) => of.ownerOf(identity, 'Locator');
    print(moves('names', identities, owner(before), owner(since), members, after));
    [locations, members] = [now, after];
  }
  // Exit while all members are still in the cluster. A hundred orderly departures would take longer than the test itself.
  process.exit(0);
}

/** Applies several random changes at once while calls continue. Returns a description. */
async function churn(cluster: SimulatedCluster, random: () => number, identities: readonly string[]): Promise<string> {
  const calling = new AbortController();
  const calls = callRepeatedly(cluster, random, identities, calling.signal);
  const done: Promise<unknown>[] = [];
  const randomUpTo = (max: number) => 1 + Math.floor(random() * max);
  const [joins, leaves, kills, cutOff, cuts] = [randomUpTo(3), randomUpTo(2), randomUpTo(2), randomUpTo(2), randomUpTo(4)];
  for (let i = 0; i < joins; i++) done.push(cluster.join());
  for (let i = 0; i < leaves; i++) done.push(cluster.leave(cluster.pick()));
  for (let i = 0; i < kills; i++) cluster.kill(cluster.pick());
  const isolated = Array.from({ length: cutOff }, () => cluster.pick().address);
  for (const address of isolated) cluster.network.cut(address);
  const links = Array.from({ length: cuts }, () => [cluster.pick().address, cluster.pick().address] as const);
  for (const link of links) cluster.network.cut(...link);
  await Promise.all(done);
  // This is long enough for the isolated members to be removed from the member list.
  await elapse(3000, 'the links are cut, in virtual time');
  for (const address of isolated) cluster.network.heal(address, address);
  for (const link of links) cluster.network.heal(...link);
  calling.abort();
  await calls;
  return `${joins} joined, ${leaves} left, ${kills} killed, ${cutOff} cut off, ${cuts} links cut`;
}

/** Sends random calls until the signal aborts, and ignores their results. */
async function callRepeatedly(
  cluster: SimulatedCluster,
  random: () => number,
  identities: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const calls = Array.from({ length: 50 }, () => cluster.locate(cluster.pick(), identities[Math.floor(random() * identities.length)]!));
    void Promise.allSettled(calls);
    await elapse(100, 'the pace of the load');
  }
}

/** Waits until all members have the same list, with all current members. */
async function waitForConsensus(cluster: SimulatedCluster): Promise<void> {
  await eventually(() => {
    const { members, rejoining } = cluster;
    assert.equal(rejoining, 0);
    const hashes = new Set(members.map(({ topology }) => topology.hash));
    assert.equal(hashes.size, 1, `${hashes.size} different lists of ${members.map((m) => m.members.length)}`);
    assert.equal(members[0]!.members.length, members.length);
  }, TIMEOUT);
}

/** Sends a request to every identity until each one has exactly one activation, at the address that replied. Returns these addresses. */
async function locateAll(cluster: SimulatedCluster, identities: readonly string[]): Promise<Locations> {
  const locations = new Map<string, string>();
  let open = identities;
  const callers = Array.from({ length: CALLERS }, () => cluster.pick());
  await eventually(async () => {
    const queue = open.values();
    const work = async () => {
      for (const identity of queue) locations.set(identity, await cluster.locate(cluster.pick(callers), identity));
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, work));
    open = identities.filter((identity) => cluster.hostsOf(identity).join() !== locations.get(identity));
    const examples = open
      .slice(0, 3)
      .map((identity) => `${identity} replied from ${locations.get(identity)}, is hosted at [${cluster.hostsOf(identity)}]`);
    assert.equal(open.length, 0, `${open.length} identities are not where they should be: ${examples.join('; ')}`);
  }, TIMEOUT);
  return locations;
}

/** Asserts that no more identities moved than necessary, with a tolerance of 1 %. Returns the numbers. */
function moves(
  what: string,
  identities: readonly string[],
  before: (identity: string) => string | undefined,
  after: (identity: string) => string | undefined,
  was: readonly Member[],
  is: readonly Member[],
): string {
  const [old, present] = [new Set(was.map(addressOf)), new Set(is.map(addressOf))];
  let moved = 0;
  let required = 0;
  for (const identity of identities) {
    const [from, to] = [before(identity)!, after(identity)!];
    if (from === to) continue;
    moved++;
    // This identity had to move, because its member has left or because a new member owns it.
    if (!present.has(from) || !old.has(to)) required++;
  }
  assert.ok(moved <= required * 1.01, `${moved} ${what} moved, ${required} had to`);
  return `${moved} of ${identities.length} ${what} moved, ${required} had to`;
}

const locationOf = (locations: Locations) => (identity: string) => locations.get(identity);
const memberOf = ({ memberId, address, members }: Cluster): Member =>
  members.find(({ id }) => id === memberId) ?? { id: memberId, ...split(address) };
const split = (address: string) => ({ host: address.split(':')[0]!, port: Number(address.split(':')[1]), kinds: ['Locator'] });

await simulate(JSON.parse(process.argv[2] as string) as Simulation);
