import { eventually, type Peer } from '../../src/kit/testkit/index.ts';

/**
 * Waits until each C# member lists `count` members, and knows that all of them have this list. With PartitionIdentity, earlier requests can
 * time out (seen on a busy machine).
 */
export async function untilConsensus(peers: readonly Peer[], count: number): Promise<void> {
  const hasConsensus = async (peer: Peer) => {
    const { members, hash } = await peer.call<{ members: unknown[]; hash: string }>('members');
    if (members.length !== count) return false;
    const { topologyConsensus } = await peer.call<{ topologyConsensus: { reached: boolean; hash: string } }>('state');
    return topologyConsensus.reached && topologyConsensus.hash === hash;
  };
  for (const peer of peers) await eventually(() => hasConsensus(peer), { timeoutMs: 60_000 });
}
