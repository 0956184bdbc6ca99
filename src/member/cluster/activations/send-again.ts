import { toError } from '../../../common/errors.ts';
import { EncodedMessage, headersOf, messageOf, senderOf } from '../../actor/index.ts';
import { codedErrorInfo } from '../../dialects/index.ts';
import { hasSecretForm } from '../../remote/replies.ts';
import { callIdToPassOn } from '../calls/call-id.ts';
import type { GrainError } from '../calls/grain-error.ts';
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
  const { root, deadLetters } = cluster.system;
  const replied = cluster.request(identity, kind, messageOf(envelope), { callId, headers, timeoutMs: TIMEOUT_MS }).then(
    (reply) => root.send(sender, reply),
    (thrown: unknown) => {
      // Without a reply, C# sends the call again with the same id. Go would wait until its deadline.
      if (sender.requestId !== 0) return;
      const text = `${kind}/${identity} has moved, and the call may have been applied: ${toError(thrown).message}`;
      root.send(sender, cluster.dialect.grain.errorReply(codedErrorInfo('UNREACHABLE', text)));
    },
  );
  // A repetition of C# may be on its way to the activation that ends.
  if (sender.requestId !== 0) deadLetters.expectReply(sender, replied);
  return true;
}

/**
 * For a call that waits in an activation whose write has failed. After a dead letter, C# can send it with its old id and with a new one
 * (cluster.md §5.7). If this member sent it again, it could be applied long after its caller has given up. So a call of C# without a key gets the
 * error. Returns false for other messages.
 */
export function failInsteadOfResend({ cluster }: ClusterInit, envelope: unknown, error: GrainError): boolean {
  const sender = senderOf(envelope);
  if (!sender?.requestId || hasSecretForm(sender.id) || !(messageOf(envelope) instanceof EncodedMessage)) return false;
  if (callIdToPassOn(cluster, headersOf(envelope), sender) === undefined) return false;
  cluster.system.root.send(sender, cluster.dialect.grain.errorReply(error));
  return true;
}
