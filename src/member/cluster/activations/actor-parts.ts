import { ProtogateError } from '../../../common/errors.ts';
import { isThenable } from '../../../common/thenable.ts';
import { type Context, Restarting, Started, Stopping } from '../../actor/index.ts';
import { GrainError, toGrainError } from '../calls/grain-error.ts';
import type { ClusterInit, ClusterKind, VirtualActor } from './kind.ts';

/** Something that belongs to one activation of a virtual actor, for example its stored state or its timers. */
export interface ActorPart {
  /**
   * Called before the actor gets its first message. Other messages wait until the promise settles. If it rejects, the waiting callers get the
   * error, and the activation ends.
   */
  load?(signal: AbortSignal): Promise<void>;
  /** Runs around each message. It calls `handle`, and can give it another context. Only one part of an actor has this method. */
  intercept?(ctx: Context, handle: (ctx: Context) => void | Promise<void>): void | Promise<void>;
  /** Handles a message that is not for the actor itself. Returns undefined if the message is not for this part either. */
  receive?(ctx: Context): Promise<void> | undefined;
  /** Called after the actor has handled `Started`, before its next message. */
  started?(): void;
  /** Rejects with a GrainError unless the stored parts of this activation are the latest ones. */
  confirm?(): Promise<void>;
  /** See `Actor.onUndelivered`. */
  onUndelivered?(messageOrEnvelope: unknown): boolean;
  /** Called when the activation stops or restarts. The actor still gets `Stopping` and `Stopped`. */
  end?(): void;
}

/** The key of the ClusterInit in a generated class. A symbol, because every other name can be the name of an RPC. */
export const INIT = Symbol('init');

/** Identifies the activation that a part belongs to: `this` in a generated class, or the ClusterInit of any other virtual actor. */
export type PartOwner = ClusterInit | { readonly [INIT]: ClusterInit };

/** The method of a context that undoes the changes of its message. */
export const ABORT = Symbol('abort');

/** Call it when an error of the actor is caught: the changes that its message has made to stored parts are undone. */
export function abortTransaction(ctx: Context): void {
  (ctx as { [ABORT]?(): void })[ABORT]?.();
}

/** The method of a context that tells whether its reply was sent. */
export const COMMITTED = Symbol('committed');

/** Call it after the reply. Resolves with true when the changes of the message are stored, and with false if they may be not. Never rejects. */
export function isCommitted(ctx: Context): Promise<boolean> {
  return (ctx as { [COMMITTED]?(): Promise<boolean> })[COMMITTED]?.() ?? Promise.resolve(true);
}

/** The method of a context that runs code which continues during other messages. */
export const REENTRANT = Symbol('reentrant');

/** Runs a reentrant method. The changes that it makes to stored parts belong to its own message, also after an `await`. */
export function runReentrant<T>(ctx: Context, code: () => T): T {
  return REENTRANT in ctx ? (ctx as Context & { [REENTRANT](code: () => T): T })[REENTRANT](code) : code();
}

export const PARTS = Symbol('parts');
type WithParts = ClusterInit & { [PARTS]?: ActorPart[] | undefined };
/** Shared by all activations without parts, to save memory. */
const NO_PARTS: ActorPart[] = [];
Object.freeze(NO_PARTS);

/**
 * Adds a part to an activation, and returns the activation.
 * @throws ProtogateError BAD_REQUEST if the actor is already created, because this part would never be loaded
 */
export function addPart(owner: PartOwner, part: ActorPart): ClusterInit {
  const init: WithParts = INIT in owner ? owner[INIT] : owner;
  init[PARTS] ??= [];
  if (Object.isFrozen(init[PARTS])) {
    const rule = 'create stored states, timers and reminders in the fields or in the constructor of an actor';
    throw new ProtogateError('BAD_REQUEST', `${init.kind}/${init.identity} is already running: ${rule}`);
  }
  init[PARTS].push(part);
  return init;
}

export function partsOf(init: ClusterInit): readonly ActorPart[] {
  return (init as WithParts)[PARTS] ?? [];
}

/** Creates a virtual actor, with its parts if it has any. */
export function createWithParts(kind: Pick<ClusterKind, 'create'>, init: WithParts): VirtualActor {
  // Set before `create`, because a program can pass a copy of `init` to its parts.
  const parts: ActorPart[] = [];
  init[PARTS] = parts;
  const actor = kind.create(init);
  if (Object.freeze(parts).length > 0) return new ActorWithParts(actor, init, parts);
  init[PARTS] = NO_PARTS;
  return actor;
}

/** A virtual actor with its parts. */
export class ActorWithParts implements VirtualActor {
  readonly #actor: VirtualActor;
  readonly #init: ClusterInit;
  readonly #parts: readonly ActorPart[];
  readonly #interceptor: ActorPart | undefined;
  #hasStarted = false;
  #isStarting = false;

  constructor(actor: VirtualActor, init: ClusterInit, parts: readonly ActorPart[]) {
    this.#actor = actor;
    this.#init = init;
    this.#parts = parts;
    this.#interceptor = parts.find((part) => part.intercept !== undefined);
  }

  /** Called before the actor gets its first message. Returns undefined if there is nothing to load. Rejects with a GrainError. */
  load(signal: AbortSignal): Promise<unknown> | undefined {
    const loading = this.#parts.flatMap((part) => part.load?.(signal) ?? []);
    if (loading.length === 0) return undefined;
    return Promise.all(loading).catch((reason: unknown) => {
      throw toGrainError(reason);
    });
  }

  onUndelivered(messageOrEnvelope: unknown): boolean {
    return [this.#actor, ...this.#parts].some((each) => each.onUndelivered?.(messageOrEnvelope));
  }

  mayPassivate(): boolean {
    return this.#actor.mayPassivate?.() ?? true;
  }

  onWatched(ctx: Context): void | Promise<void> {
    return this.#actor.onWatched?.(ctx);
  }

  receive(ctx: Context): void | Promise<void> {
    const { message } = ctx;
    if (this.#isStarting) for (const part of this.#parts) part.started?.();
    this.#isStarting = message instanceof Started;
    this.#hasStarted ||= this.#isStarting;
    if (message instanceof Stopping || message instanceof Restarting) for (const part of this.#parts) part.end?.();
    if (!this.#hasStarted) return;
    return this.#interceptor === undefined ? this.#receive(ctx) : this.#interceptor.intercept?.(ctx, (own) => this.#receive(own));
  }

  #receive(ctx: Context): void | Promise<void> {
    try {
      const pending = this.#receiveAsPart(ctx) ?? this.#actor.receive(ctx);
      if (isThenable(pending)) return Promise.resolve(pending).catch((error: unknown) => this.#onError(ctx, error));
    } catch (error) {
      this.#onError(ctx, error);
    }
  }

  #receiveAsPart(ctx: Context): Promise<void> | undefined {
    for (const part of this.#parts) {
      const pending = part.receive?.(ctx);
      if (pending !== undefined) return pending;
    }
    return undefined;
  }

  /**
   * A GrainError is for the caller, as in the methods of generated grains. Any other error is a failure of the actor. `Started` has no caller, so
   * all its errors are failures.
   */
  #onError(ctx: Context, error: unknown): void {
    if (!(error instanceof GrainError) || ctx.message instanceof Started) throw error;
    abortTransaction(ctx);
    replyError(ctx, this.#init, error);
  }
}

/** Sends an error to the caller, or logs it if the message has no sender. */
export function replyError(ctx: Context, { kind, identity, cluster }: ClusterInit, error: GrainError): void {
  if (ctx.sender === undefined) {
    ctx.system.limited('failed tell', kind)?.warn({ kind, identity, err: error }, 'a message without a sender could not be handled');
    return;
  }
  ctx.respond(cluster.dialect.grain.errorReply(error));
}
