import { connect } from 'node:net';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { withTimeLimit } from '../../../common/waiting.ts';
import { type ActorSystem, PID, Touch } from '../../actor/index.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import type { Member } from '../members/member.ts';
import type { Identify, NodeIdentity } from '../members/provider.ts';

// A handshake shows that this process can connect to a node. A reply shows that the node can also connect to this process.

/** How long a node may take to reply, in ms. */
const REPLY_TIMEOUT_MS = 5000;
/** The same for `memberReplies`, whose callers try several times. */
const ATTEMPT_MS = 1000;
/** Time limit of a handshake, in ms. */
const HANDSHAKE_MS = 5000;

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

/** An actor that every member has and that accepts a Touch. */
export function probeTarget(address: string, { names }: ClusterDialect): PID {
  return new PID(address, names.pubSubDelivery);
}

export interface ProbeOptions {
  readonly signal?: AbortSignal | undefined;
  /** Time limit of one attempt, in ms. */
  readonly timeoutMs?: number;
  /** @default 1 */
  readonly attempts?: number;
}

/** Whether the member at an address replies to one of `attempts` requests. @throws only the signal's reason */
export async function memberReplies(
  { system, dialect }: { readonly system: ActorSystem; readonly dialect: ClusterDialect },
  address: string,
  { signal, timeoutMs = ATTEMPT_MS, attempts = 1 }: ProbeOptions,
): Promise<boolean> {
  for (let attempt = 0; attempt < attempts; attempt++)
    if ((await hasActor(probeTarget(address, dialect), system, signal, timeoutMs)) !== undefined) return true;
  return false;
}

/**
 * Returns the identity of the node at an address, or why the handshake failed: UNREACHABLE, a TimeoutError, or the signal's reason. Never
 * rejects.
 * @param self a Remote, or the context of a provider. Only the context supports `member`: see `Identify`
 */
export function handshake(
  self: { readonly identify: Identify },
  address: string,
  { signal, timeoutMs = HANDSHAKE_MS, member }: ProbeOptions & { readonly member?: Member },
): Promise<NodeIdentity | Error> {
  return withTimeLimit(timeoutMs, signal, (limited) => self.identify(address, limited, member)).catch(toError);
}

/** Opens a TCP connection and closes it. `refused`: the machine runs, but no process listens at the port. Never rejects. */
export function tryPort({ host, port }: Pick<Member, 'host' | 'port'>, limitMs: number): Promise<'accepted' | 'refused' | 'failed'> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: limitMs });
    const settle = (result: 'accepted' | 'refused' | 'failed') => {
      socket.destroy();
      resolve(result);
    };
    socket.once('connect', () => settle('accepted'));
    socket.once('timeout', () => settle('failed'));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => settle(code === 'ECONNREFUSED' ? 'refused' : 'failed'));
  });
}
