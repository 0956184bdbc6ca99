import { connect } from 'node:net';
import { addressOf, type Member } from '../cluster/members/member.ts';

type Listener = Pick<Member, 'host' | 'port'>;

/** Returns the addresses of the members whose port accepts a connection within `limitMs`. */
export async function reachable(members: readonly Listener[], limitMs: number): Promise<readonly string[]> {
  const reachable = await Promise.all(members.map(async (member) => ((await accepts(member, limitMs)) ? [addressOf(member)] : [])));
  return reachable.flat();
}

function accepts({ host, port }: Listener, limitMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: limitMs });
    const settle = (accepted: boolean) => {
      socket.destroy();
      resolve(accepted);
    };
    socket.once('connect', () => settle(true));
    socket.once('timeout', () => settle(false));
    socket.once('error', () => settle(false));
  });
}
