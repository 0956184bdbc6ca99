import type { Message } from '@bufbuild/protobuf';
import { pause } from '../../../../common/waiting.ts';
import { type ActorSystem, PID } from '../../../actor/index.ts';
import { memberAddress } from '../../../hashing/member.ts';
import type { HostedActivations, Topology } from '../../identity-lookup.ts';
import { handoverFor } from './handover.ts';
import { DIRECTORY, handoverMessage } from './messages.ts';

/** Time limits of one attempt and of all attempts for a chunk, as in C#. */
const ACK_MS = 2000;
const LIMIT_MS = 30_000;
const UNREACHABLE_MS = 200;

/**
 * Sends the activations of this member to the directories of the other members. In push mode, the other members do not request these
 * activations (cluster.md §4.4). Resolves when all other members have acknowledged, or after the time limit. Never rejects.
 */
export async function pushHandovers(
  system: ActorSystem,
  activations: HostedActivations,
  { hash, members }: Topology,
  signal: AbortSignal,
): Promise<void> {
  const deadline = system.nodeClock.now() + LIMIT_MS;
  const send = async (address: string, message: Message): Promise<void> => {
    while (!signal.aborted && system.nodeClock.now() < deadline) {
      try {
        await system.root.requestAsync(new PID(address, DIRECTORY), message, { timeoutMs: ACK_MS, signal, background: true });
        return;
      } catch (error) {
        if ((error as { code?: string }).code === 'STOPPED') return;
        await pause(UNREACHABLE_MS, signal, { ref: false });
      }
    }
  };
  const others = members.map(memberAddress).filter((address) => address !== system.address);
  await Promise.all(
    others.flatMap((address) =>
      handoverFor({ address, members, before: undefined, topologyHash: hash }, activations.all()).map((chunk) =>
        send(address, handoverMessage(chunk, system.address)),
      ),
    ),
  );
}
