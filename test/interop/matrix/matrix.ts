import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { FailingClient } from '../../../demo/gen/hello_grain.ts';
import { type Cluster, GrainError, type PID, Props, Terminated } from '../../../src/index.ts';
import { eventually, type Peer, skipWithout } from '../../../src/kit/testkit/index.ts';
import { type Context, Touch } from '../../../src/member/actor/index.ts';
import { chooseSome } from '../../chosen.ts';
import { elapse } from '../../elapse.ts';
import { withoutLossOfGo } from '../lost-in-flight.ts';
import { describeOverlaps } from './activation-log.ts';
import { ClusterFixture, stateOf, type Variant } from './cluster-fixture.ts';
import type { Host } from './host.ts';
import { type Caller, Load } from './load.ts';

const TIMEOUT = { timeoutMs: 60_000 };
const REQUESTS_PER_SECOND = process.env['SOAK_SECONDS'] === undefined ? 100 : 500;
const IDENTITIES = process.env['SOAK_SECONDS'] === undefined ? 300 : 1000;
/** Duration of each phase of steady load in ms. */
const PHASE_MS = Math.min(Number(process.env['SOAK_SECONDS'] ?? 1), 60) * 1000;
/** Members need 10 to 20 s to detect that a member was killed. On a busy machine, they need minutes. */
const RECOVERY = { timeoutMs: 180_000 };

const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

const VARIANTS = {
  'C# with PartitionActivator': { peer: 'csharp', lookup: 'partition-activator' },
  'C# with PartitionIdentity': { peer: 'csharp', lookup: 'partition-identity' },
  'Go-P': { peer: 'go-p', lookup: 'disthash' },
  'Go-S': { peer: 'go-s', lookup: 'disthash' },
} as const satisfies Readonly<Record<string, Variant>>;
type VariantName = keyof typeof VARIANTS;

const available = (Object.keys(VARIANTS) as VariantName[]).filter((name) => !skipWithout(VARIANTS[name].peer));
const leftOut = chooseSome(1, available);

/** Tests a cluster of our members and members of one peer type: calls in both directions, and members that join, leave and are killed. */
export function matrix(name: VariantName): void {
  const variant: Variant = VARIANTS[name];
  const skip = skipWithout(variant.peer) || leftOut(name);
  describe(`${name} and protogate members in one cluster`, { skip }, () => {
    const fixture = new ClusterFixture(variant);
    before(() => fixture.open(3));
    after(() => fixture.close());

    it('the peers call our actors, and we call theirs', async () => {
      const [one, other] = fixture.peers as [Peer, Peer];
      for (const identities of [names('peer', 100), names('ours', 100)]) {
        const places = await Promise.all(identities.map((identity) => fixture.peerAsks(one, 'TsGreeter', identity)));
        assert.deepEqual(await Promise.all(identities.map((identity) => fixture.peerAsks(other, 'TsGreeter', identity))), places);
        assert.deepEqual(await Promise.all(identities.map((identity) => fixture.ask('TsGreeter', identity))), places);
        for (const identity of identities) assert.match(await fixture.ask('Hello', identity), new RegExp(`^Hello ${identity} from`));
      }
      if (fixture.dialect === 'csharp') assert.equal(await actorsOf('Hello'), 200);
      assert.deepEqual(await fixture.overlaps(0), []);
    });

    it(`${IDENTITIES} identities are distributed exactly as the owner hash defines`, async (t) => {
      const identities = names('spread', IDENTITIES);
      const [peer] = fixture.peers as [Peer];
      const members = fixture.caller.members.map(({ id, host, port, kinds }) => ({ id, host, port, kinds }));
      const algorithm = { 'partition-activator': 'RendezvousFast', 'partition-identity': 'MemberHashRing', disthash: 'rendezvous' };
      const owners = await each(identities, async (identity) => {
        const hashes = await peer.call<Record<string, string>>('hash', { identity, kind: 'TsGreeter', members });
        return String(hashes[algorithm[variant.lookup]]);
      });
      const callers = [...fixture.peers.map((caller) => (identity: string) => fixture.peerAsks(caller, 'TsGreeter', identity)), greets];
      const places = await each(identities, async (identity, i) => (await callers[i % callers.length]!(identity)).split(' ')[0]!);
      if (variant.lookup !== 'partition-identity') assert.deepEqual(places, owners);
      else {
        // The hash selects the member that stores the location of an identity. Each member assigns its identities to the hosts round-robin.
        for (const directory of new Set(owners.values())) {
          const own = identities.filter((identity) => owners.get(identity) === directory).map((identity) => places.get(identity)!);
          const counts = [...tally(own).values()];
          assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `${directory} assigned ${counts.join(', ')} identities to the hosts`);
        }
      }
      const spread = [...tally(places.values()).values()];
      assert.equal(spread.length, 3);
      t.diagnostic(`the hosts have ${spread.join(', ')} identities`);
      assert.deepEqual(await fixture.overlaps(0), []);
    });

    it('errors keep their type in both directions', async () => {
      const failing = FailingClient.of(fixture.caller, 'x', { kind: 'Failing', timeoutMs: 20_000 });
      const theirs = await failing.fail({ name: 'x' }).catch((error: unknown) => error);
      assert.ok(theirs instanceof GrainError, String(theirs));
      if (fixture.dialect === 'csharp') {
        assert.match(theirs.message, /InvalidOperationException/);
        await assert.rejects(failing.crash({}), { code: 'GRAIN_FAILED', reason: 'REFUSED', message: /this grain refuses/ });
      } else assert.deepEqual([theirs.reason, theirs.message], ['FAILED_PRECONDITION', 'failing on purpose']);
      for (const peer of fixture.peers) {
        const fields = { kind: 'TsFailing', identity: 'x', type: 'hello.HelloRequest', json: { name: 'x' }, timeoutMs: 20_000 };
        const ours = await peer.call<{ type: string; json: Record<string, string> }>('request', fields);
        assert.equal(ours.type, 'cluster.GrainErrorResponse');
        const received = fixture.dialect === 'csharp' ? [ours.json['code'], ours.json['err']] : [ours.json['reason'], ours.json['message']];
        assert.deepEqual(received, ['FAILED_PRECONDITION', 'failing on purpose']);
      }
    });

    it('watchers are notified in both directions', async () => {
      const [peer] = fixture.peers as [Peer];
      await fixture.ask('TsGreeter', 'watched');
      const ours = await placeOf(fixture.caller, 'TsGreeter', 'watched');
      const mark = peer.mark;
      await peerWatches(peer, ours);
      await peer.call('kill', { address: ours.address, id: ours.id, poison: true });
      await peer.waitFor('terminated', ({ who }) => idOf(who) === ours.id, { from: mark, ...TIMEOUT });
      // The next call activates the actor again.
      assert.match(await fixture.peerAsks(peer, 'TsGreeter', 'watched'), /received watched/);

      await fixture.ask('Hello', 'watched');
      const theirs = await placeOf(fixture.caller, 'Hello', 'watched');
      const ended = await watch(fixture.caller, theirs);
      await peer.call('kill', { address: theirs.address, id: theirs.id, poison: true });
      await eventually(() => ended.length === 1, TIMEOUT);
      assert.match(await fixture.ask('Hello', 'watched'), /Hello watched/);
    });

    it('protogate loses no request while three hosts join and leave under load', async (t) => {
      const retries = [fixture.caller.requestRetries, fixture.timeouts] as const;
      const load = new Load('guests', callers(200));
      const began = Date.now();
      const guests: Cluster[] = [];
      for (let i = 0; i < 3; i++) {
        guests.push(await fixture.addGuest());
        await elapse(PHASE_MS / 4, 'the pace of the joins');
      }
      const joined = await fixture.waitForSteadyState();
      await elapse(PHASE_MS, 'a phase of the load');
      const leaving = Date.now();
      await fixture.removeGuest(guests.pop()!);
      await fixture.waitForConsensus();
      // Two hosts leave at the same time. Some identities of each host would move to the other host, which is leaving too.
      await Promise.all(guests.map((guest) => fixture.removeGuest(guest)));
      const left = await fixture.waitForSteadyState();
      await elapse(PHASE_MS, 'a phase of the load');
      await load.stop();
      report(t, load, fixture, retries);
      t.diagnostic(`while joining: ${describeOverlaps(await fixture.overlaps(began, joined))}`);
      t.diagnostic(`while leaving: ${describeOverlaps(await fixture.overlaps(leaving, left))}`);
      assert.deepEqual(await fixture.overlaps(joined, leaving), [], 'in steady state');
      assert.deepEqual(await fixture.overlaps(left), [], 'in steady state');
      assertNoFailure(load, leaving, left);
    });

    it(`protogate loses no request during a rolling restart of three hosts at ${REQUESTS_PER_SECOND} requests per second`, async (t) => {
      const retries = [fixture.caller.requestRetries, fixture.timeouts] as const;
      const load = new Load('rolling', callers(REQUESTS_PER_SECOND));
      await elapse(PHASE_MS / 2, 'a phase of the load');
      const began = Date.now();
      for (const host of fixture.hosts) {
        const exit = await host.stop();
        assert.deepEqual(exit, { code: 0, signal: null }, host.log.slice(-20).join('\n'));
        await host.start();
        await fixture.waitForConsensus();
      }
      const settled = await fixture.waitForSteadyState();
      await elapse(PHASE_MS, 'a phase of the load');
      await load.stop();
      report(t, load, fixture, retries);
      t.diagnostic(`restarted within ${settled - began} ms: ${describeOverlaps(await fixture.overlaps(began, settled))}`);
      assert.deepEqual(await fixture.overlaps(settled), [], 'in steady state');
      assertNoFailure(load, began, settled);
    });

    describe('identities recover after kill -9', { concurrency: true }, () => {
      it('of one of our hosts', async (t) => {
        const [host] = fixture.hosts as [Host];
        const [peer] = fixture.peers as [Peer];
        const identities = names('lost', 60);
        const places = await each(identities, async (identity) => (await greets(identity)).split(' ')[0]!);
        const affected = identities.filter((identity) => places.get(identity) === host.address);
        assert.notEqual(affected.length, 0);
        const watched = await placeOf(fixture.caller, 'TsGreeter', affected[0]!);
        const ended = await watch(fixture.caller, watched);
        const mark = peer.mark;
        await peerWatches(peer, watched);

        const killed = await host.kill();
        const recoveryByPeer = async () => {
          // In this Go-P build, the provider breaks if a lookup fails while a member is leaving (interop/go/README.md).
          if (variant.peer === 'go-p') await fixture.waitForConsensus(RECOVERY);
          return recovery(killed, affected, (identity) => fixture.peerAsks(peer, 'TsGreeter', identity, 5000));
        };
        const [ours, theirs] = await Promise.all([
          recovery(killed, affected, (identity) => fixture.ask('TsGreeter', identity, 5000)),
          recoveryByPeer(),
        ]);
        t.diagnostic(
          `its ${affected.length} identities replied again: to our member after ${ours} ms, to ${variant.peer} after ${theirs} ms`,
        );
        await eventually(() => ended.length === 1, RECOVERY);
        // C# does not notify watchers when a node is lost (remote.md §5.3).
        if (fixture.dialect === 'go') await peer.waitFor('terminated', ({ who }) => idOf(who) === watched.id, { from: mark, ...RECOVERY });
        const settled = await fixture.waitForSteadyState(RECOVERY);
        await each(identities, (identity) => fixture.peerAsks(peer, 'TsGreeter', identity));
        t.diagnostic(`after the loss ${describeOverlaps(await fixture.overlaps(killed, settled))}`);
        assert.deepEqual(await fixture.overlaps(settled), [], 'in steady state');
      });

      it('of a peer', async (t) => {
        const [survivor, victim] = fixture.peers as [Peer, Peer];
        const { address } = await victim.ready;
        const identities = names('lost', 60);
        await each(identities, (identity) => fixture.ask('Hello', identity));
        const places = await each(identities, (identity) => placeOf(fixture.caller, 'Hello', identity));
        const affected = identities.filter((identity) => places.get(identity)!.address === address);
        assert.notEqual(affected.length, 0);
        const ended = await watch(fixture.caller, places.get(affected[0]!)!);

        const killed = Date.now();
        await victim.kill9();
        const found = await recovery(killed, affected, (identity) => fixture.ask('Hello', identity, 5000));
        t.diagnostic(`its ${affected.length} identities replied again after ${found} ms to our member`);
        await eventually(() => ended.length === 1, RECOVERY);
        await fixture.waitForConsensus(RECOVERY);
        await recovery(killed, names('after', 10), (identity) => fixture.peerAsks(survivor, 'TsGreeter', identity, 5000));
      });
    });

    it('the remaining members run, logged no error and are not blocked', async () => {
      const ours = [fixture.caller, ...fixture.guests].map(({ memberId }) => memberId);
      for (const host of fixture.hosts.filter(({ running }) => running)) {
        for (const { id, self } of await host.members()) if (self) ours.push(id);
        assert.deepEqual(
          host.log.filter((line) => line.startsWith('{') && (JSON.parse(line) as { level: string }).level === 'error'),
          [],
        );
      }
      const [peer] = fixture.peers as [Peer];
      assert.ok(peer.process.running);
      const { blocked } = await stateOf(peer);
      assert.deepEqual(
        blocked.filter((id) => ours.includes(id)),
        [],
      );
    });

    function greets(identity: string): Promise<string> {
      return fixture.ask('TsGreeter', identity);
    }

    /** The peers send two tenths of the requests, our member the rest. */
    function callers(rate: number): Caller[] {
      const peers = fixture.peers.map((peer, i) => ({
        ...{ name: `${variant.peer} ${i + 1}`, rate: rate / 10 },
        ask: (identity: string) => fixture.peerAsks(peer, 'TsGreeter', identity),
      }));
      return [...peers, { name: 'ours', rate: (rate * 8) / 10, ask: greets }];
    }

    /** Returns the number of activations of the kind in all running C# members. */
    async function actorsOf(kind: string): Promise<number> {
      const states = await Promise.all(fixture.peers.filter((peer) => peer.process.running).map(stateOf));
      return states.reduce((sum, { actors }) => sum + (actors[kind] ?? 0), 0);
    }
  });
}

/** `before`: number of retries by our client and by the C# clients when the load started. */
function report(t: TestContext, load: Load, fixture: ClusterFixture, before: readonly [number, number]): void {
  const [ours, theirs] = [fixture.caller.requestRetries - before[0], fixture.timeouts - before[1]];
  t.diagnostic(`${load}; our client retried ${ours} times${theirs === 0 ? '' : `, C# clients ${theirs} times`}`);
  for (const { caller, identity, at, error } of load.failures.slice(0, 10)) {
    t.diagnostic(`failed at ${new Date(at).toISOString()}: ${caller}, ${identity}: ${error}`);
  }
}

/** `from`, `until`: when hosts were leaving. */
function assertNoFailure({ failures }: Load, from: number, until: number): void {
  assert.deepEqual(withoutLossOfGo(failures, ({ at }) => at >= from && at < until).slice(0, 10), []);
}

function idOf(pid: unknown): string {
  return (pid as { id: string }).id;
}

/** Runs `work` for all identities, 50 at a time. */
async function each<T>(identities: readonly string[], work: (identity: string, i: number) => Promise<T>): Promise<Map<string, T>> {
  const results = new Map<string, T>();
  for (let i = 0; i < identities.length; i += 50) {
    const some = identities.slice(i, i + 50);
    const done = await Promise.all(some.map((identity, k) => work(identity, i + k)));
    for (const [k, identity] of some.entries()) results.set(identity, done[k]!);
  }
  return results;
}

function tally(values: Iterable<string>): Map<string, number> {
  const counts = new Map<string, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

async function placeOf(cluster: Cluster, kind: string, identity: string): Promise<PID> {
  const { pid, status } = await cluster.get(identity, kind);
  assert.ok(pid, status);
  return pid;
}

/** Watches `pid`, and resolves when its member has the watch. The returned array contains the Terminated messages received so far. */
async function watch({ system }: Cluster, pid: PID): Promise<readonly Terminated[]> {
  const received: Terminated[] = [];
  await new Promise<void>((resolve) => {
    const receive = (ctx: Context) => (ctx.message instanceof Terminated ? void received.push(ctx.message) : resolve(ctx.watch(pid)));
    system.root.spawn(Props.fromFunction(receive));
  });
  // This request arrives behind the watch.
  await system.root.requestAsync(pid, new Touch(), TIMEOUT);
  return received;
}

/** Lets a peer watch an actor of the kind TsGreeter, and resolves when its member has the watch. */
async function peerWatches(peer: Peer, { address, id }: PID): Promise<void> {
  await peer.call('watch', { address, id });
  // This request arrives behind the watch.
  await peer.call('ask', { address, id, type: 'hello.HelloRequest', json: { name: 'watched' }, ...TIMEOUT });
}

/** Calls each identity until it replies. Returns the time from `since` until all have replied. */
async function recovery(since: number, identities: readonly string[], ask: (identity: string) => Promise<string>): Promise<number> {
  await Promise.all(identities.map((identity) => eventually(async () => (await ask(identity)) !== '', RECOVERY)));
  return Date.now() - since;
}
