import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MemoryDirectory, MemoryNetwork } from '../../../../src/kit/testkit/index.ts';
import { Cluster } from '../../../../src/member/cluster/index.ts';
import type { ProviderFactory, Renewal } from '../../../../src/member/cluster/members/provider.ts';
import { elapse } from '../../../elapse.ts';
import { VirtualTime } from '../virtual-time.ts';

describe('a member that cannot renew its registration', () => {
  const time = new VirtualTime();
  const pass = (ms: number) => time.run(elapse(ms, 'virtual time'));

  it('is fenced before it expires, also if its agent has passed the last renewal and the servers have not', async () => {
    const network = new MemoryNetwork();
    const directory = new MemoryDirectory(network);
    const join = async () => {
      const renewal: { state: Renewal['state']; expiresAt: number } = { state: 'confirmed', expiresAt: Number.POSITIVE_INFINITY };
      const provider: ProviderFactory = (context) => Object.assign(directory.provider(context), { renewal });
      const kinds = [{ names: 'Cart', create: () => ({ receive() {} }) }];
      const cluster = new Cluster({ dialect: 'go', cluster: 'fence', provider, kinds, remote: { transport: network.transport() } });
      await time.run(cluster.join());
      return { cluster, renewal };
    };
    const [{ cluster, renewal }, rival] = [await join(), await join()];
    await pass(1000);

    // With a TTL of 5 s.
    Object.assign(renewal, { state: 'unconfirmed', expiresAt: performance.now() + 3500 });
    await pass(1000);
    assert.equal(cluster.joined, true);
    renewal.state = 'failed';
    await pass(2400);
    assert.equal(cluster.joined, false);
    await time.run(Promise.all([cluster.leave(), rival.cluster.leave()]));
  });
});
