import { ProtogateError, toError } from '../../../common/errors.ts';
import { isThenable } from '../../../common/thenable.ts';
import { orAborted } from '../../../common/waiting.ts';
import {
  type Context,
  EncodedMessage,
  influencesReceiveTimeout,
  type PID,
  ReceiveTimeout,
  Restarting,
  Started,
  Stopped,
  Stopping,
  Touch,
} from '../../actor/index.ts';
import { GrainError, toGrainError } from '../calls/grain-error.ts';
import { ActorWithParts, createWithParts, replyError } from './actor-parts.ts';
import type { ClusterInit, ClusterKind, VirtualActor } from './kind.ts';
import { type Passivation, type PassivationEntry, UNLISTED } from './passivation.ts';

/** The parts that all activations of one kind share. */
export interface KindHost {
  readonly kind: string;
  readonly passivation: Passivation | undefined;
  /** See `ClusterKind`. */
  readonly alwaysActive: readonly string[];
  init(self: PID): ClusterInit;
  isStopping(self: PID): boolean;
  onStopping(self: PID): void;
  onStopped(self: PID): void;
}

/** If `create` throws, the returned actor fails when it starts. So there is one place that handles all errors of a start. */
function create(definition: ClusterKind, init: ClusterInit): VirtualActor {
  try {
    return createWithParts(definition, init);
  } catch (error) {
    return {
      receive({ message }) {
        if (message instanceof Started) throw error;
      },
    };
  }
}

/** How long an activation that could not start waits for its first message, in ms. */
const FAILED_MS = 1000;

/**
 * Wraps the user's actor. Starts it, updates its position in the list of idle activations, and reports when it has stopped.
 *
 * If the actor cannot start, the activation replies to the waiting messages with the error, and ends. If it ended at once, the callers would not
 * get the error, and would activate the actor again and again until their deadline.
 */
export class ActivationActor implements VirtualActor, PassivationEntry {
  readonly pid: PID;
  usedAt = UNLISTED;
  older: PassivationEntry | undefined;
  newer: PassivationEntry | undefined;
  readonly #actor: VirtualActor;
  readonly #host: KindHost;
  /** A GrainError: why the actor could not start. */
  #state: 'starting' | 'started' | GrainError = 'starting';

  constructor(definition: ClusterKind, pid: PID, host: KindHost) {
    this.#actor = create(definition, host.init(pid));
    this.pid = pid;
    this.#host = host;
  }

  /** Shown in metrics and traces instead of the class name, which is the same for all activations. */
  get actorType(): string {
    return this.#host.kind;
  }

  mayPassivate(): boolean {
    if (this.#host.alwaysActive.includes(identityOf(this.pid, this.#host.kind))) return false;
    return this.#actor.mayPassivate?.() ?? true;
  }

  onUndelivered(messageOrEnvelope: unknown): boolean {
    return this.#actor.onUndelivered?.(messageOrEnvelope) ?? false;
  }

  /** Does not call the actor while it stops, because `retain` watches each activation to wait for its end. */
  onWatched(ctx: Context): void | Promise<void> {
    if (!this.#host.isStopping(ctx.self)) return this.#actor.onWatched?.(ctx);
  }

  receive(ctx: Context): void | Promise<void> {
    const { message } = ctx;
    const { passivation } = this.#host;
    // Most messages are calls.
    if (message instanceof EncodedMessage && this.#state === 'started') {
      passivation?.used(this);
      return this.#actor.receive(ctx);
    }
    if (message instanceof Stopping) this.#host.onStopping(ctx.self);
    else if (message instanceof Stopped) return this.#stopped(ctx);
    else if (message instanceof Restarting) passivation?.remove(this);
    else if (passivation !== undefined && !(message instanceof ReceiveTimeout) && influencesReceiveTimeout(message)) passivation.used(this);
    if (this.#state === 'started' || message instanceof Stopping || message instanceof Restarting) return this.#actor.receive(ctx);
    if (message instanceof Started) return this.#load(ctx);
    if (this.#state !== 'starting') this.#refuse(ctx, this.#state);
  }

  /** Other messages wait in the mailbox, so a PoisonPill does not overtake them. */
  #load(ctx: Context): void | Promise<void> {
    if (!(this.#actor instanceof ActorWithParts)) return this.#start(ctx);
    const { signal } = ctx;
    const loading = this.#actor.load(signal);
    if (loading === undefined) return this.#start(ctx);
    return orAborted(loading, signal).then(
      () => this.#start(ctx),
      (reason: unknown) => {
        if (!signal.aborted) this.#fail(ctx, reason);
      },
    );
  }

  #start(ctx: Context): void | Promise<void> {
    this.#state = 'started';
    try {
      const pending = this.#actor.receive(ctx);
      if (isThenable(pending)) return Promise.resolve(pending).catch((reason: unknown) => this.#fail(ctx, reason));
    } catch (reason) {
      this.#fail(ctx, reason);
    }
  }

  #fail(ctx: Context, reason: unknown): void {
    const { self, system } = ctx;
    const { kind } = this.#host;
    const err = toError(reason);
    this.#state = err instanceof ProtogateError ? toGrainError(err) : new GrainError('', err.message, { cause: err });
    system.metrics?.actorFailed(kind);
    system.limited('activation start', kind)?.error({ kind, identity: identityOf(self, kind), err }, 'an activation cannot start');
    system.nodeClock.setTimer(() => system.root.stop(self), FAILED_MS).unref();
  }

  #refuse(ctx: Context, error: GrainError): void {
    // The actor system replies to a Touch. The timers of the actor run until it ends.
    if (ctx.message instanceof Touch || !influencesReceiveTimeout(ctx.message)) return;
    replyError(ctx, this.#host.init(ctx.self), error);
    // After the messages that wait already, so that each of them gets a reply.
    ctx.poison(ctx.self);
  }

  /** The activation ends after the actor has handled `Stopped`. In `Stopped`, an actor can for example save its state. */
  async #stopped(ctx: Context): Promise<void> {
    this.#host.passivation?.remove(this);
    try {
      await this.#actor.receive(ctx);
    } finally {
      this.#host.onStopped(ctx.self);
    }
  }
}

/** Parses `<kind>/<identity>$<number>`, the id that `activate` creates. */
export function identityOf({ id }: PID, kind: string): string {
  return id.slice(kind.length + 1, id.lastIndexOf('$'));
}
