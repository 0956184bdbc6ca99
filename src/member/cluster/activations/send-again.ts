import { toError } from '../../../common/errors.ts';
import { headersOf, messageOf, senderOf } from '../../actor/index.ts';
import { codedErrorInfo } from '../../dialects/index.ts';
import { hasSecretForm } from '../../remote/replies.ts';
import { REPEATING } from '../../remote/request-origins.ts';
import { callIdOf, callIdToPassOn } from '../calls/call-id.ts';
import type { ClusterInit } from './kind.ts';

/** The deadline of the caller is unknown. This is the time limit for the next activation, in ms. */
const TIMEOUT_MS = 30_000;

/**
 * For an activation that ends and cannot reply. After a dead letter, C# and Go give their next attempt a new id (cluster.md §5.7). So this member
 * sends their call to the next activation itself, and passes the reply on. Returns false for other calls: a dead letter does not change their id.
 */
export function sendAgain({ cluster, identity, kind }: ClusterInit, envelope: unknown): boolean {
  const [sender, headers] = [senderOf(envelope), headersOf(envelope)];
  const callId = callIdToPassOn(cluster, headers, sender);
  if (sender === undefined || hasSecretForm(sender.id) || callId === undefined) return false;
  const { root } = cluster.system;
  cluster.request(identity, kind, messageOf(envelope), { callId, headers, timeoutMs: TIMEOUT_MS }).then(
    (reply) => root.send(sender, reply),
    (thrown: unknown) => {
      // Without a reply, C# sends the call again with the same id. Go would wait until its deadline.
      if (sender.requestId !== 0) return;
      const text = `${kind}/${identity} has moved, and the call may have been applied: ${toError(thrown).message}`;
      root.send(sender, cluster.dialect.grain.errorReply(codedErrorInfo('UNREACHABLE', text)));
    },
  );
  return true;
}

/**
 * Whether the caller keeps the id of this call only as long as it gets no dead letter: C# without a key. Without a reply, it sends the call again after
 * 5 s. If a dead letter arrives just then, it sends the call with both ids (cluster.md §5.7).
 */
export function resendsWithoutReply({ cluster }: ClusterInit, envelope: unknown): boolean {
  const sender = senderOf(envelope);
  return sender?.origin?.startsWith(REPEATING) === true && callIdOf(cluster, headersOf(envelope), sender)?.source === 'sender';
}
