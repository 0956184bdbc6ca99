import { eventually, type Peer } from '../../src/kit/testkit/index.ts';

const PATIENT = { timeoutMs: 60_000 };

/** The ids of the members that a peer lists, sorted. */
export async function listedBy(peer: Peer): Promise<string[]> {
  return (await peer.call<{ members: { id: string }[] }>('members')).members.map(({ id }) => id).sort();
}

/** Freezes one of two Go members for longer than its TTL. Then both block it permanently, although it runs and is registered. */
export async function freezeUntilBlocked(healthy: Peer, frozen: Peer, consulUrl: string, cluster: string): Promise<void> {
  const { memberId } = await frozen.ready;
  const countPassing = async () => ((await (await fetch(`${consulUrl}/v1/health/service/${cluster}?passing`)).json()) as unknown[]).length;
  for (const peer of [healthy, frozen]) await eventually(async () => (await listedBy(peer)).length === 2, PATIENT);
  // It learns of its absence only from a query that is open while its TTL expires. Otherwise it renews the TTL first, and is frozen again.
  await eventually(async () => {
    frozen.process.signal('SIGSTOP');
    await eventually(async () => (await countPassing()) === 1 && !(await listedBy(healthy)).includes(memberId), PATIENT);
    frozen.process.signal('SIGCONT');
    await eventually(async () => !(await listedBy(frozen)).includes(memberId), { timeoutMs: 5000 });
  }, PATIENT);
}
