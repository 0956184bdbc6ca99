import { type ActorSystem, PoisonPill, Stop } from '../../actor/index.ts';
import { codedErrorInfo, type Dialect } from '../../dialects/index.ts';
import { isPendingRequest, MessageRefused } from '../../remote/index.ts';

/**
 * Sends an error instead of each reply that cannot be sent, for example because it is too large. Otherwise the caller would wait until its
 * deadline and not learn the reason.
 */
export function replaceRefusedReplies(system: ActorSystem, grain: Dialect['grain']): void {
  let isReplacing = false;
  system.eventStream.subscribe(MessageRefused, ({ target, message, reason }) => {
    // The error itself may be refused too.
    if (isReplacing || !isPendingRequest(target) || message instanceof Stop || message instanceof PoisonPill) return;
    const error = codedErrorInfo(reason.code, `the reply cannot be sent: ${reason.message}`);
    isReplacing = true;
    system.root.send(target, grain.errorReply(error));
    isReplacing = false;
  });
}
