import { availablePeers, type MemberKind, type Peer, skipWithout } from '../../src/kit/testkit/index.ts';
import { chooseSome } from '../chosen.ts';
import type { Rig } from '../gateway/rig.ts';

export interface PeerGroup {
  readonly kind: MemberKind;
  /** Name of the membership, of the cluster and of the Consul service. */
  readonly name: string;
  readonly peers: Peer[];
}

const leftOut = chooseSome(
  1,
  (['go-p', 'go-p2', 'go-s'] as const).filter((kind) => !skipWithout(kind)),
);
const peers = availablePeers().map(({ kind, absent }) => ({ kind, absent: absent ?? (leftOut(kind) || undefined) }));
/** The peers without a group, and the reasons. */
export const absent = peers.filter((peer) => peer.absent !== undefined);
export const noPeer = absent.length === peers.length && absent.map((peer) => `${peer.kind}: ${peer.absent}`).join('; ');

export function startPeer(rig: Rig, { kind, name }: Pick<PeerGroup, 'kind' | 'name'>): Promise<Peer> {
  return rig.peer(kind, name, { kinds: ['Hello', 'Counter', 'Failing', 'Slow'] });
}

/** Starts `each` members of every available peer type, with one Consul service per type. */
export function startGroups(rig: Rig, each: number): Promise<readonly PeerGroup[]> {
  const start = async ({ kind }: { kind: MemberKind }) => {
    const group = { kind, name: `${kind}-peers` };
    return { ...group, peers: await Promise.all(Array.from({ length: each }, () => startPeer(rig, group))) };
  };
  return Promise.all(peers.filter((peer) => !absent.includes(peer)).map(start));
}

export function membershipsOf(rig: Rig, groups: readonly PeerGroup[]): readonly object[] {
  return groups.map(({ kind, name }) => rig.membership(name, { dialect: kind === 'csharp' ? 'csharp' : 'go' }));
}
