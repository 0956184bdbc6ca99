// @slow

import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { eventually, MemoryDirectory, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { Cluster, type ClusterOptions, type Member, type ProviderFactory } from '../../../../src/member/cluster/index.ts';
import type { LookupName } from '../../../../src/member/dialects/index.ts';
import { fixed } from '../../../../src/member/providers/static/index.ts';
import type { Transport } from '../../../../src/member/remote/index.ts';
import { elapse } from '../../../elapse.ts';
import { LinesLogger } from '../../providers/lines-logger.ts';

const TIMEOUT = { timeoutMs: 60_000 };

class TestMembers {
  readonly network = new MemoryNetwork();
  readonly logger = new LinesLogger();
  readonly #directory = new MemoryDirectory(this.network);
  /** See `ClusterProvider.isReliable`. */
  isReliable = true;
  /** Runs while a provider reads the list. */
  onCheck = async (): Promise<void> => {};

  /** Like a provider whose server is frozen, it notices this only when it reads the list. */
  readonly #provider: ProviderFactory = (context) => {
    const provider = this.#directory.provider(context);
    const checkRegistration = async () => {
      await this.onCheck();
      Object.assign(provider, { isReliable: this.isReliable });
    };
    return Object.assign(provider, { checkRegistration });
  };

  create(remote: ClusterOptions['remote'] = {}, options: Partial<ClusterOptions> = {}): Cluster {
    const { network, logger } = this;
    const common = { dialect: 'csharp', cluster: 'memory', provider: this.#provider, logger } as const;
    return new Cluster({ ...common, ...options, remote: { transport: network.transport(), holdMs: 20, dialBackoffMs: 1, ...remote } });
  }

  /**
   * Creates a member whose advertised address can be reached only by the member itself. This happens if the member is behind a firewall, or
   * if it advertises 127.0.0.1 and the other members run on other machines.
   */
  createHidden(options: Partial<ClusterOptions> = {}): Cluster {
    return this.create({ transport: this.insider(), advertise: 'hidden:0' }, options);
  }

  /** A transport that can connect to hidden members. */
  insider(): Transport {
    const transport = this.network.transport();
    return { ...transport, connect: (address) => transport.connect(address.replace('hidden:', '127.0.0.1:')) };
  }

  /** Like the provider for Consul: before it registers a member, it lets the member examine the others, and retries. */
  examining(others: () => readonly Member[]): ProviderFactory {
    return (context) => {
      const provider = this.#provider(context);
      const startMember: typeof provider.startMember = async (start, signal) => {
        for (let problem: unknown = 'not examined'; problem !== undefined; await elapse(1, 'the backoff of the provider')) {
          problem = await start.examine?.(others(), signal).then(
            () => undefined,
            (error) => error,
          );
          if (problem instanceof Error) start.onRetry?.(problem.message);
        }
        await provider.startMember(start, signal);
      };
      return { ...provider, startMember };
    };
  }
}

describe('members and their addresses', { concurrency: true }, () => {
  it('an unreachable member is logged at most once per interval', async (t) => {
    const members = new TestMembers();
    const [here, there] = [members.create(), members.create({}, { lookup: 'partition-identity' })];
    t.after(() => Promise.all([here.leave(), there.leave()]));
    await Promise.all([here.join(), there.join()]);
    await eventually(() => here.members.length === 2 && there.members.length === 2);
    const dials = () => here.remote.stats.dials;
    members.network.cut(here.address, there.address);
    const before = dials();
    await eventually(() => dials() > before + 20);
    assert.deepEqual(members.logger.lines.filter((line) => line.includes('cannot be reached')).sort(), [
      `warn: the member ${here.address} cannot be reached: C# members activate no new virtual actors until it replies or is no longer listed`,
      `warn: the member ${there.address} cannot be reached: messages to it are lost`,
    ]);
  });

  it('a member does not register if its address is unreachable or leads to another process', async (t) => {
    const members = new TestMembers();
    const other = members.create();
    await other.join();
    t.after(() => other.leave());
    const lists = other.topology;
    for (const [advertise, reason] of [
      ['nowhere:1', /nowhere:1 does not lead to this process.*memberships\[\]\.advertise/],
      ['0.0.0.0:1', /0\.0\.0\.0:1 is not the address of a machine.*remote\.advertise/],
      [other.address, new RegExp(`${other.address} leads to another process, the member ${other.memberId}`)],
    ] as const) {
      const wrong = members.create({ advertise });
      await assert.rejects(wrong.join(), { code: 'UNREACHABLE', message: reason, retryable: false });
    }
    assert.equal(other.topology, lists, 'the other members have not seen it');
  });

  it('a member does not register if the existing members cannot connect to it', async (t) => {
    const members = new TestMembers();
    const other = members.create();
    await other.join();
    t.after(() => other.leave());
    const hidden = members.createHidden({ provider: fixed({ members: [other.address, 'dead:1'] }) });
    await assert.rejects(hidden.join(), { code: 'UNREACHABLE', message: new RegExp(`cannot be reached by ${other.address}: set`) });
  });

  it('a member registers only when it can reach every listed member', async (t) => {
    const members = new TestMembers();
    const [near, far, frozen] = [members.create(), members.create(), members.create()];
    await Promise.all([near.join(), far.join(), frozen.join()]);
    await eventually(() => near.members.length === 3);
    const joining = members.create({}, { provider: members.examining(() => near.members) });
    t.after(() => Promise.all([near.leave(), far.leave(), frozen.leave(), joining.leave()]));
    await joining.listen();
    members.network.drop(1, frozen.address);
    members.network.cut(joining.address, far.address);
    const joined = joining.join();
    await eventually(() => assert.match(joining.delay ?? '', new RegExp(`cannot be reached: .*${far.address}.*tls`)), TIMEOUT);
    members.network.heal(far.address);
    await eventually(() => assert.match(joining.delay ?? '', new RegExp(`cannot be reached: ${frozen.address}`)), TIMEOUT);
    assert.equal(near.members.length, 3, 'the other members have not seen it');
    // The directory removes the frozen member when its registration has expired.
    members.network.cut(frozen.address);
    await joined;
    assert.equal(joining.delay, undefined);
  });

  it('a member waits while only some of the others can connect to it', async (t) => {
    const members = new TestMembers();
    const [near, far] = [members.create({ transport: members.insider() }), members.create()];
    await Promise.all([near.join(), far.join()]);
    await eventually(() => near.members.length === 2);
    const hidden = members.createHidden({ provider: members.examining(() => near.members) });
    t.after(() => Promise.all([near.leave(), far.leave(), hidden.leave()]));
    const joined = hidden.join();
    await eventually(() => assert.match(hidden.delay ?? '', new RegExp(`cannot be reached by ${far.address}: set`)), TIMEOUT);
    await far.leave();
    await joined;
  });

  describe('if one of several members stays unreachable, a member', { concurrency: true }, () => {
    async function test(t: TestContext, lookup: LookupName, endOfStay?: (members: TestMembers, here: Cluster, near: Cluster) => void) {
      const members = new TestMembers();
      members.isReliable = lookup !== 'partition-identity' || endOfStay === undefined;
      const evictions: string[] = [];
      const here = members.create({}, { lookup, gossipIntervalMs: 10, onEvicted: (reason) => void evictions.push(reason) });
      const [near, far] = [members.create({}, { lookup }), members.create({}, { lookup })];
      t.after(() => Promise.all([here.leave(), near.leave(), far.leave()]));
      await Promise.all([here.join(), near.join(), far.join()]);
      await eventually(() => here.members.length === 3);
      members.network.cut(here.address, far.address);
      if (endOfStay !== undefined) {
        await eventually(() => assert.deepEqual(here.silentMembers, [far.address]), TIMEOUT);
        await elapse(5000, 'the link stays cut');
        assert.deepEqual(evictions, []);
        endOfStay(members, here, near);
      }
      await eventually(() => assert.match(evictions.join(), /cannot be reached: /), TIMEOUT);
      await eventually(() => near.members.length === 2, TIMEOUT);
    }

    it('leaves if the cluster needs every member', (t) => test(t, 'partition-identity'));

    it('stays with other lookups, until no member replies', (t) =>
      test(t, 'partition-activator', ({ network }, here, near) => network.cut(here.address, near.address)));

    it('stays if a new list shows that the other one is gone', async (t) => {
      const members = new TestMembers();
      const evictions: string[] = [];
      const here = members.create({}, { gossipIntervalMs: 10, onEvicted: (reason) => void evictions.push(reason) });
      const far = members.create();
      t.after(() => Promise.all([here.leave(), far.leave()]));
      await Promise.all([here.join(), far.join()]);
      await eventually(() => here.members.length === 2);
      let isChecked = false;
      members.onCheck = async () => {
        void far.leave();
        await eventually(() => here.members.length === 1, TIMEOUT);
        isChecked = true;
      };
      members.network.cut(here.address, far.address);
      await eventually(() => isChecked, TIMEOUT);
      assert.deepEqual(evictions, []);
    });

    it('stays while the provider cannot read the list, because the other one may have crashed', (t) =>
      test(t, 'partition-identity', (members) => {
        members.isReliable = true;
      }));
  });

  it('a member leaves if no other member can connect to it, even if it joined first', async (t) => {
    const members = new TestMembers();
    const evictions: string[] = [];
    const hidden = members.createHidden({ onEvicted: (reason) => void evictions.push(reason) });
    await hidden.join();
    const other = members.create();
    t.after(() => other.leave());
    await other.join();
    await eventually(() => assert.equal(other.members.length, 2), TIMEOUT);
    await eventually(() => assert.equal(other.members.length, 1), TIMEOUT);
    assert.match(evictions.join(), new RegExp(`hidden:\\d+ cannot be reached by ${other.address}`));
  });
});
