import type { Member } from './member.ts';

/** The member list of this node and its last change. Published on the event stream after each change. */
export class ClusterTopology {
  /** Hash of the member list. Members with the same list have the same hash (cluster.md §2.2). */
  readonly hash: bigint;
  /** Sorted by id, in byte order. */
  readonly members: readonly Member[];
  readonly joined: readonly Member[];
  readonly left: readonly Member[];

  constructor(hash: bigint, members: readonly Member[], joined: readonly Member[], left: readonly Member[]) {
    this.hash = hash;
    this.members = members;
    this.joined = joined;
    this.left = left;
  }
}

export const EMPTY_TOPOLOGY = new ClusterTopology(0n, [], [], []);
