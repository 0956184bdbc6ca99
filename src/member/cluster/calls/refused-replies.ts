import { type ActorSystem, EncodedMessage, PoisonPill, Stop } from '../../actor/index.ts';
import type { Dialect } from '../../dialects/index.ts';
import { isPendingRequest, MessageRefused } from '../../remote/index.ts';

/**
 * Sends an error instead of each reply that cannot be sent, for example because it is too large. Otherwise the caller would wait until its
 * deadline and not learn the reason.
 */
export function replaceRefusedReplies(system: ActorSystem, { errorTypeName, encodeError }: Dialect['grain']): void {
  let isReplacing = false;
  system.eventStream.subscribe(MessageRefused, ({ target, message, reason }) => {
    // The error itself may be refused too.
    if (isReplacing || !isPendingRequest(target) || message instanceof Stop || message instanceof PoisonPill) return;
    const error = encodeError({ reason: reason.code, message: `the reply cannot be sent: ${reason.message}`, metadata: {} });
    isReplacing = true;
    system.root.send(target, new EncodedMessage(errorTypeName, error));
    isReplacing = false;
  });
}
