import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MemoryDirectory, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { Cluster } from '../../../../src/member/cluster/index.ts';
import { untilQuiet } from '../../../../src/member/cluster/members/linger.ts';
import { elapse } from '../../../elapse.ts';
import { VirtualTime } from '../virtual-time.ts';

describe('a member that leaves', () => {
  const time = new VirtualTime();
  const waited = async (receivedAt: (ms: number) => number) => {
    const startedAt = time.passed;
    await time.run(
      untilQuiet(
        () => receivedAt(time.passed - startedAt),
        1000,
        () => false,
      ),
    );
    // The virtual time advances by one more step after the wait has ended.
    return Math.floor((time.passed - startedAt) / 100) * 100;
  };

  it('waits for one quiet period when no frames arrive', async () => {
    assert.equal(await waited(() => 0), 1000);
  });

  it('waits longer while a peer still sends frames', async () => {
    assert.equal(await waited((ms) => Math.floor(Math.min(ms, 2400) / 300)), 3400);
  });

  it('stops waiting after four periods if a peer keeps sending', async () => {
    assert.equal(await waited((ms) => ms), 4000);
  });

  describe('from a Go cluster', () => {
    /** Two gossip intervals and `lingerMs`. */
    const LONG_MS = 2600;
    const join = async (...roles: ('member' | 'client')[]) => {
      const network = new MemoryNetwork();
      const { provider } = new MemoryDirectory(network);
      const clusters = roles.map(
        (role) => new Cluster({ dialect: 'go', cluster: 'leaving', provider, role, remote: { transport: network.transport() } }),
      );
      for (const cluster of clusters) await time.run(cluster.join());
      await time.run(elapse(1000, 'virtual time'));
      return clusters as [Cluster, Cluster];
    };
    const leave = async (...clusters: Cluster[]) => {
      const startedAt = time.passed;
      await time.run(Promise.all(clusters.map((cluster) => cluster.leave())));
      return time.passed - startedAt;
    };

    it('does not wait if it is alone', async () => {
      const [member] = await join('member');
      assert.ok((await leave(member)) <= 50);
    });

    it('does not wait for members that leave too', async () => {
      const members = await join('member', 'member', 'member');
      assert.ok((await leave(...members)) <= 300);
    });

    it('waits while another member stays', async () => {
      const [member, other] = await join('member', 'member');
      assert.ok((await leave(member)) >= LONG_MS);
      await leave(other);
    });

    it('waits while a client is connected', async () => {
      const [member, client] = await join('member', 'client');
      assert.ok((await leave(member)) >= LONG_MS);
      await leave(client);
    });
  });
});
