import type { Member } from '../members/member.ts';

/** Number of neighbors of each member. */
const COUNT = 3;

/**
 * The members to which this one passes on the gossip of others. They follow this member in the sorted list: the next member, and two that are
 * further away. So news reaches each of 100 members in about four gossip intervals, and each member sends it only three times.
 */
export function neighborsOf(selfId: string, members: readonly Member[]): readonly Member[] {
  const self = members.findIndex(({ id }) => id === selfId);
  const distances = Array.from({ length: COUNT }, (_, i) => Math.round(members.length ** (i / COUNT)));
  return members.filter(({ id }, i) => id !== selfId && distances.includes((i - self + members.length) % members.length));
}
