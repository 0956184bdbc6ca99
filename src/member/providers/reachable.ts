import { tryPort } from '../cluster/liveness/probe.ts';
import { addressOf, type Member } from '../cluster/members/member.ts';

/** Returns the addresses of the members whose port accepts a connection within `limitMs`. */
export async function reachable(members: readonly Pick<Member, 'host' | 'port'>[], limitMs: number): Promise<readonly string[]> {
  const results = await Promise.all(members.map((member) => tryPort(member, limitMs)));
  return members.filter((_, index) => results[index] === 'accepted').map(addressOf);
}
