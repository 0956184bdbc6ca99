import type { Context } from './context.ts';

/**
 * Handles one message, `ctx.message`. If it returns a promise, the next message waits until the promise settles. A rejection counts as a
 * failure of the actor, like a thrown error.
 */
export type Receive = (ctx: Context) => void | Promise<void>;

export interface Actor {
  /** Name of the actor in metrics and traces. @default the name of its class */
  readonly actorType?: string;
  receive(ctx: Context): void | Promise<void>;
  /**
   * Called when another process starts to watch the actor and no other process is watching it. Like `receive`, it never runs at the same
   * time as another message, and an error is a failure of the actor.
   */
  onWatched?(ctx: Context): void | Promise<void>;
  /**
   * Called for each message that still waits when the actor has stopped. It must not throw. If it returns true, it has passed the message on.
   * @default the message becomes a dead letter
   */
  onUndelivered?(messageOrEnvelope: unknown): boolean;
}

/** Creates the actor when it is spawned, and again at every restart. */
export type Producer = (ctx: Context) => Actor;
