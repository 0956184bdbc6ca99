import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { eventually, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { EncodedMessage } from '../../../../src/member/actor/index.ts';
import { Cluster, type ClusterKind, type Member, type ProviderStart } from '../../../../src/member/cluster/index.ts';
import type { LookupName } from '../../../../src/member/dialects/index.ts';
import { MemberRing } from '../../../../src/member/hashing/member-ring.ts';

const call = new EncodedMessage('test.Call', new Uint8Array());
const TIMEOUT = { timeoutMs: 30_000 };

/**
 * A C# cluster in this process: a host of actors, a caller, and `frozen`, which only has a part of the directory. `suspend` simulates that
 * the process did not run for a while. Only the provider of `frozen` then takes time to reply.
 */
class Stage {
  readonly activated: string[] = [];
  /** One function per running check of `frozen`. It ends the check. */
  readonly checks: (() => void)[] = [];
  readonly #starts = new Map<string, ProviderStart>();
  readonly #network = new MemoryNetwork();
  readonly #clusters: Cluster[] = [];
  #frozen: Cluster | undefined;
  #suspendedMs = 0;

  private constructor(t: TestContext) {
    const now = Date.now;
    t.mock.method(Date, 'now', () => now() + this.#suspendedMs);
    t.after(() => Promise.all(this.#clusters.map((cluster) => cluster.leave())));
  }

  readonly #echo: ClusterKind = {
    names: 'Echo',
    create: ({ identity }) => {
      this.activated.push(identity);
      return { receive: (ctx) => void (ctx.message instanceof EncodedMessage && ctx.respond(ctx.message)) };
    },
  };

  /** Only `frozen`, which hosts the actors. */
  static async alone(t: TestContext, lookup: LookupName) {
    const stage = new Stage(t);
    const frozen = await stage.#join([stage.#echo], lookup);
    stage.#frozen = frozen;
    return { stage, frozen };
  }

  static async start(t: TestContext) {
    const stage = new Stage(t);
    const host = await stage.#join([stage.#echo]);
    const caller = await stage.#join();
    const frozen = await stage.#join();
    stage.#frozen = frozen;
    // A member answers requests for new identities only after all members have handed over their identities.
    for (const [i, cluster] of stage.#clusters.entries()) await caller.request(stage.ownedBy(cluster, `first-${i}`), 'Echo', call, TIMEOUT);
    stage.activated.length = 0;
    return { stage, host, caller, frozen };
  }

  /** An identity in the directory of the member. */
  ownedBy({ address }: Cluster, prefix: string): string {
    const ring = new MemberRing(this.#members);
    for (let i = 0; ; i++) if (ring.ownerOf(`${prefix}-${i}`) === address) return `${prefix}-${i}`;
  }

  suspend(ms: number): void {
    this.#suspendedMs += ms;
  }

  /** The other members remove `frozen`, and its provider reports this. */
  evictFrozen(): void {
    const { memberId } = this.#frozen!;
    const { onSelfLost } = this.#starts.get(memberId)!;
    this.#starts.delete(memberId);
    this.#publish();
    onSelfLost('its check has expired');
  }

  get #members(): Member[] {
    return [...this.#starts.values()].map(({ self }) => self);
  }

  async #join(kinds: ClusterKind[] = [], lookup: LookupName = 'partition-identity'): Promise<Cluster> {
    let id = '';
    const cluster: Cluster = new Cluster({
      dialect: 'csharp',
      cluster: 'test',
      lookup,
      kinds,
      types: [call.typeName],
      gossipIntervalMs: 20,
      remote: { transport: this.#network.transport() },
      provider: () => ({
        startMember: async (start) => {
          id = start.self.id;
          this.#starts.set(id, start);
          this.#publish();
        },
        deregister: async () => {
          this.#starts.delete(id);
          this.#publish();
        },
        checkRegistration: () => (cluster === this.#frozen ? new Promise((resolve) => this.checks.push(resolve)) : Promise.resolve()),
        close: async () => {},
      }),
    });
    this.#clusters.push(cluster);
    await cluster.join();
    return cluster;
  }

  #publish(): void {
    for (const { onMembers } of this.#starts.values()) onMembers(this.#members);
  }
}

describe('a member that did not run for a while', () => {
  it('handles no messages until the provider has checked its registration, and loses none', async (t) => {
    const { stage, caller, frozen } = await Stage.start(t);
    const identity = stage.ownedBy(frozen, 'new');
    stage.suspend(10_000);
    const answer = caller.request(identity, 'Echo', call, TIMEOUT);
    await eventually(() => stage.checks.length === 1);
    // Its own lookups wait too.
    const own = frozen.request(identity, 'Echo', call, TIMEOUT);
    // The other members work.
    await caller.request(stage.ownedBy(caller, 'new'), 'Echo', call, TIMEOUT);
    assert.ok(!stage.activated.includes(identity));
    stage.checks[0]!();
    await Promise.all([answer, own]);
    assert.equal(stage.activated.filter((name) => name === identity).length, 1);
    assert.equal(stage.checks.length, 1);
  });

  it('requests no activations if it was evicted, so no actor runs twice', async (t) => {
    const { stage, caller, frozen } = await Stage.start(t);
    const identities = Array.from({ length: 20 }, (_, i) => stage.ownedBy(frozen, `new-${i}`));
    stage.suspend(10_000);
    const answers = identities.map((identity) => caller.request(identity, 'Echo', call, TIMEOUT));
    await eventually(() => stage.checks.length === 1);
    assert.deepEqual(stage.activated, []);
    stage.evictFrozen();
    stage.checks[0]!();
    await Promise.all(answers);
    assert.deepEqual(stage.activated.sort(), identities.sort());
  });

  it('activates no actors for requests from the time of the break, because their senders have asked others', async (t) => {
    const { stage, host, caller } = await Stage.start(t);
    stage.suspend(600_000);
    const { status } = await caller.get(stage.ownedBy(caller, 'new'), 'Echo');
    assert.deepEqual([status, stage.activated], ['UNAVAILABLE', []]);
    // Later requests are up to date, even if only the clock was wrong and is corrected now.
    stage.suspend(-590_000);
    await host.request(stage.ownedBy(caller, 'new'), 'Echo', call, TIMEOUT);
  });

  it('continues without a check after a short break', async (t) => {
    const { stage, caller, frozen } = await Stage.start(t);
    stage.suspend(1000);
    await caller.request(stage.ownedBy(frozen, 'new'), 'Echo', call, TIMEOUT);
    assert.deepEqual(stage.checks, []);
  });

  for (const lookup of ['partition-activator', 'partition-identity'] as const)
    it(`creates none of its own actors before the check, and none if it was evicted: ${lookup}`, async (t) => {
      const { stage, frozen } = await Stage.alone(t, lookup);
      await frozen.request('before', 'Echo', call, TIMEOUT);
      // A break is noticed in the next callback of the event loop.
      await turn();
      stage.suspend(10_000);
      const evicted = assert.rejects(frozen.request('after', 'Echo', call), { code: 'STOPPED' });
      await eventually(() => stage.checks.length === 1);
      stage.evictFrozen();
      stage.checks[0]!();
      await evicted;
      await assert.rejects(frozen.request('later', 'Echo', call, { timeoutMs: 100 }));
      assert.deepEqual(stage.activated, ['before']);
    });

  it('creates no actors before the check if the caller itself blocked the process', async (t) => {
    const { stage, frozen } = await Stage.alone(t, 'partition-activator');
    const first = frozen.request('first', 'Echo', call, TIMEOUT);
    stage.suspend(10_000);
    const second = frozen.request('second', 'Echo', call, TIMEOUT);
    await eventually(() => stage.checks.length === 1);
    assert.deepEqual(stage.activated, ['first']);
    stage.checks[0]!();
    await Promise.all([first, second]);
  });
});
