import { type ActorSystem, headersOf, MessageEnvelope, messageOf, PID, senderOf, Touch, Touched } from '../../actor/index.ts';
import type { Remote } from '../../remote/remote.ts';

// Members of this library can ask each other short questions. A question is a Touch with a header, and so is the reply. So it needs no
// message type, and other members reply with a dead letter.

const HEADER = 'Grain-Question';

/**
 * Replies to the questions that arrive at an id, until the system shuts down.
 * @param reply gets the question, and the address that the sender claims. Returns undefined to send no reply. Must not throw
 */
export function replyToQuestions(
  { system, remote }: { readonly system: ActorSystem; readonly remote: Pick<Remote, 'protectedIds'> },
  id: string,
  reply: (question: string, address: string) => string | undefined | Promise<string | undefined>,
): void {
  remote.protectedIds.add(id);
  system.registry.add(id, {
    sendSystemMessage() {},
    sendUserMessage(pid, envelope) {
      const sender = senderOf(envelope);
      const question = headersOf(envelope)?.[HEADER];
      if (sender === undefined || question === undefined || !(messageOf(envelope) instanceof Touch)) return;
      void Promise.resolve(reply(question, sender.address)).then((text) => {
        if (text !== undefined) system.root.send(sender, new MessageEnvelope(new Touched(pid), undefined, { [HEADER]: text }));
      });
    },
  });
}

/** Returns the reply. Returns null if the node does not know this id, and undefined if it does not reply in time. Never rejects. */
export function askQuestion(
  { registry }: ActorSystem,
  address: string,
  id: string,
  question: string,
  timeoutMs: number,
): Promise<string | null | undefined> {
  const pid = new PID(address, id);
  return new Promise((resolve) => {
    const sender = registry.requests.open(
      (error, reply) => resolve(error === undefined ? headersOf(reply)?.[HEADER] : error.code === 'DEAD_LETTER' ? null : undefined),
      timeoutMs,
      pid,
      true,
    );
    registry.get(pid).sendUserMessage(pid, new MessageEnvelope(new Touch(), sender, { [HEADER]: question }));
  });
}
