import { ProtogateError } from '../../../common/errors.ts';
import { type ActorSystem, type PID, Touch } from '../../actor/index.ts';

/** How long a node may take to reply, in ms. */
const REPLY_TIMEOUT_MS = 5000;

/** Whether a node has an actor with this id. Returns undefined if the node does not reply. @throws only the signal's reason */
export async function hasActor(
  pid: PID,
  system: ActorSystem,
  signal: AbortSignal | undefined,
  timeoutMs = REPLY_TIMEOUT_MS,
): Promise<boolean | undefined> {
  try {
    await system.root.requestAsync(pid, new Touch(), { timeoutMs, signal, background: true });
    return true;
  } catch (error) {
    signal?.throwIfAborted();
    return error instanceof ProtogateError && error.code === 'DEAD_LETTER' ? false : undefined;
  }
}
