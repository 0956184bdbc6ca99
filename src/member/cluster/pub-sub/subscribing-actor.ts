import { type Context, DeadLetterResponse, MessageEnvelope, messageOf, type RootContext, senderOf } from '../../actor/index.ts';
import { PublishResponse, PubSubAutoRespondBatch } from '../../dialects/index.ts';
import type { VirtualActor } from '../activations/kind.ts';
import { callIdOf } from '../calls/call-id.ts';
import type { BatchReader } from './batch-reader.ts';

class EndOfBatch {}

/**
 * Marks the end of a batch in the mailbox. When it arrives, all messages of the batch have been handled. In an actor with stored parts, it also
 * waits for the reentrant ones.
 */
export const END_OF_BATCH = new EndOfBatch();
const PUBLISHED = new PublishResponse();

/**
 * A virtual actor that can subscribe to topics. A batch arrives as one request from the delivery actor of any member. The user's actor
 * receives the messages of the batch one by one, without a sender, and this class sends the reply (cluster.md §8).
 */
export class SubscribingActor implements VirtualActor {
  readonly #actor: VirtualActor;
  readonly #reader: BatchReader;
  readonly #root: RootContext;

  constructor(actor: VirtualActor, reader: BatchReader, root: RootContext) {
    this.#root = root;
    this.#actor = actor;
    this.#reader = reader;
  }

  mayPassivate(): boolean {
    return this.#actor.mayPassivate?.() ?? true;
  }

  onWatched(ctx: Context): void | Promise<void> {
    return this.#actor.onWatched?.(ctx);
  }

  /** The dead letter names no target, because the actor can have handled a part of the batch. So the next attempt has the same id. */
  onUndelivered(envelope: unknown): boolean {
    const sender = senderOf(envelope);
    if (messageOf(envelope) !== END_OF_BATCH) return this.#actor.onUndelivered?.(envelope) ?? false;
    if (sender !== undefined) this.#root.send(sender, new DeadLetterResponse(undefined));
    return true;
  }

  receive(ctx: Context): void | Promise<void> {
    const { message } = ctx;
    if (message instanceof PubSubAutoRespondBatch) {
      // The messages go through the mailbox. If one of them restarts the actor, the others are not lost.
      const batchId = callIdOf(ctx, ctx.headers, ctx.sender)?.text;
      for (const published of this.#reader.read(message.batch, ctx.self.id, batchId)) ctx.send(ctx.self, published);
      ctx.send(ctx.self, new MessageEnvelope(END_OF_BATCH, ctx.sender));
      return;
    }
    if (message !== END_OF_BATCH) return this.#actor.receive(ctx);
    if (ctx.sender !== undefined) ctx.respond(PUBLISHED);
  }
}
