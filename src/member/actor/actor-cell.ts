import { ProtogateError, toError } from '../../common/errors.ts';
import { isThenable } from '../../common/thenable.ts';
import type { Actor } from './actor.ts';
import { ActorContext } from './actor-context.ts';
import { ActorExtras } from './actor-extras.ts';
import type { ActorProcess } from './actor-process.ts';
import type { ActorSystem } from './actor-system.ts';
import type { ReceiverContext } from './context.ts';
import { memoryOf, messageOf, senderOf } from './envelope.ts';
import { influencesReceiveTimeout, RECEIVE_TIMEOUT, RESTARTING, ReceiveTimeout, STARTED, STOPPED, STOPPING, Started } from './lifecycle.ts';
import type { Mailbox, MessageInvoker } from './mailbox.ts';
import { PoisonPill, Stop, Terminated, Touch, Touched, Unwatch, Watch } from './messages.ts';
import { measureReceive } from './metrics.ts';
import { chain, type Parent, type ReceiveMiddleware, type ReceiveNext } from './middleware.ts';
import { neutralContext } from './neutral-context.ts';
import type { FullQueue } from './overflow.ts';
import type { PID } from './pid.ts';
import { PidSet } from './pid-set.ts';
import type { Props } from './props.ts';
import { ReceiveTimeoutTimer } from './receive-timeout.ts';
import { RestartStatistics } from './restart-statistics.ts';
import { Supervisor } from './supervision.ts';
import { Continuation, Failure, Restart, ResumeMailbox, Watched } from './system-messages.ts';
import { actorTypeOf } from './type-name.ts';

type Pending = void | Promise<void>;

/** Used after the producer has failed, until the next restart. */
const PLACEHOLDER_ACTOR: Actor = { receive() {} };

/** The states, in the order in which an actor passes through them. Only `Restarting` can return to `Alive`. */
const State = { Alive: 0, Restarting: 1, Stopping: 2, Stopped: 3 } as const;
type State = (typeof State)[keyof typeof State];

/**
 * Runs one actor. It passes messages from the mailbox to the actor, manages children and watchers, and executes the decisions of
 * supervisors. It handles one message at a time. If the actor throws or rejects, the parent receives a Failure. If the actor is already
 * stopping or restarting, the error is only logged.
 */
export class ActorCell extends Supervisor implements MessageInvoker, Parent {
  override readonly system: ActorSystem;
  readonly props: Props;
  readonly self: PID;
  readonly parent: PID;
  readonly mailbox: Mailbox;
  actor: Actor;
  /** The context that the actor receives, including decorators. */
  readonly context: ReceiverContext;

  readonly #process: ActorProcess;
  readonly #context: ActorContext;
  readonly #receive: ReceiveNext | undefined;
  #extras: ActorExtras | undefined;
  #state: State = State.Alive;
  /** True when the mailbox has received a Stop. */
  #hasStop = false;

  constructor(system: ActorSystem, props: Props, self: PID, parent: PID, process: ActorProcess) {
    super();
    this.system = system;
    this.props = props;
    this.self = self;
    this.parent = parent;
    this.mailbox = process.mailbox;
    this.#process = process;
    this.#context = new ActorContext(this);
    this.context = props.contextDecorators.reduceRight<ReceiverContext>((inner, decorate) => decorate(inner), this.#context);
    this.#receive = this.#receiveChain();
    this.actor = neutralContext().runInAsyncScope(props.producer, undefined, this.context);
    system.metrics?.actorSpawned(actorTypeOf(this.actor));
  }

  /** Returns undefined if there are no middleware, metrics and decorators. The actor is then called directly. */
  #receiveChain(): ReceiveNext | undefined {
    const { context, props, system } = this;
    const measure: ReceiveMiddleware[] = system.metrics === undefined ? [] : [measureReceive(system.metrics, this)];
    const middleware = [...measure, ...props.receiveMiddleware];
    if (middleware.length === 0 && context === this.#context) return undefined;
    return chain<ReceiveNext>(middleware, (_ctx, messageOrEnvelope) => context.receive(messageOrEnvelope));
  }

  /** Creates the extras on first use. */
  get #more(): ActorExtras {
    this.#extras ??= new ActorExtras();
    return this.#extras;
  }

  get children(): readonly PID[] {
    return [...(this.#extras?.children?.values() ?? [])];
  }

  get state(): keyof typeof State {
    return (['Alive', 'Restarting', 'Stopping', 'Stopped'] as const)[this.#state];
  }

  /** True if the actor has no queued, current or stashed message, no pending continuation and no children. */
  get idle(): boolean {
    const { mailbox, stashed } = this;
    const others = stashed + (this.#extras?.continuations?.size ?? 0) + (this.#extras?.children?.size ?? 0);
    return mailbox.idle && !mailbox.suspended && others === 0;
  }

  get watcherCount(): number {
    return this.#extras?.watchers?.size ?? 0;
  }

  /** Number of stashed messages. */
  get stashed(): number {
    return this.#extras?.stash?.length ?? 0;
  }

  /** See `Context`. */
  get signal(): AbortSignal {
    const extras = this.#more;
    extras.ended ??= new AbortController();
    if (this.#hasStop || this.#state >= State.Stopping) this.#abort();
    return extras.ended.signal;
  }

  #abort(): void {
    this.#extras?.ended?.abort(new ProtogateError('STOPPED', `${this.self} is stopping`));
  }

  // --- messages ---

  /**
   * Handles a system message immediately if possible. Returns false if the message must wait in the mailbox. `Watch`, `Unwatch` and repeated
   * `Stop` never wait, because other nodes can send any number of them while the actor waits for a promise.
   */
  handleNow(message: object): boolean {
    if (message instanceof Stop) {
      const isRepeated = this.#hasStop;
      this.#hasStop = true;
      if (!isRepeated) this.#abort();
      return isRepeated;
    }
    if (message instanceof Watch) this.#addWatcher(message);
    else if (message instanceof Unwatch) this.#extras?.watchers?.delete(message.watcher);
    else return false;
    return true;
  }

  invokeUserMessage(messageOrEnvelope: unknown): Pending {
    if (messageOf(messageOrEnvelope) instanceof PoisonPill) return this.#stop();
    return this.#deliver(messageOrEnvelope);
  }

  invokeSystemMessage(message: object): Pending {
    if (message instanceof Continuation) return this.#runContinuation(message);
    if (message instanceof Started) return this.#deliver(message);
    if (message instanceof Watched) return this.#onWatched(message);
    if (message instanceof Terminated) return this.#terminated(message);
    if (message instanceof Failure) return this.#childFailed(message);
    if (message instanceof Stop) return this.#stop();
    if (message instanceof Restart) return this.#restart(message);
    if (message instanceof ResumeMailbox) return this.#resume();
    // These messages are in the mailbox only if they were sent while the actor was being created.
    if (this.handleNow(message)) return;
    this.system.logger.warn({ actor: this.self.toString(), type: message.constructor.name }, 'unknown system message ignored');
  }

  discardUserMessage(messageOrEnvelope: unknown): void {
    this.#release(messageOrEnvelope);
    const message = messageOf(messageOrEnvelope);
    // A stopped actor does not need these two messages, so they are not reported as dead letters.
    if (message instanceof PoisonPill || message instanceof ReceiveTimeout) return;
    if (this.actor.onUndelivered?.(messageOrEnvelope) !== true) this.system.deadLetters.sendUserMessage(this.self, messageOrEnvelope);
  }

  discardSystemMessage(message: object): void {
    if (message instanceof Watch) this.tell(message.watcher, new Terminated(this.self));
  }

  overflow(messageOrEnvelope: unknown, limit: number, dropped: boolean): void {
    this.#release(messageOrEnvelope);
    if (dropped) this.system.overflows.add(this.self, 'mailbox', limit);
    else this.#shed(messageOrEnvelope, 'mailbox', limit);
  }

  /** Called for a message from outside when the messages from outside use too much memory. @param limit in bytes */
  refuse(messageOrEnvelope: unknown, limit: number): void {
    this.#shed(messageOrEnvelope, 'mailbox memory', limit);
  }

  #shed(messageOrEnvelope: unknown, queue: FullQueue, limit: number): void {
    const { overflows, deadLetters } = this.system;
    overflows.add(this.self, queue, limit);
    deadLetters.report(this.self, messageOrEnvelope);
    const reason = new ProtogateError('SHED', `${this.self} has too many messages: its ${queue} is full`);
    deadLetters.explain(this.self, senderOf(messageOrEnvelope), reason);
  }

  /** Counts the memory of a message that the actor keeps, until `#release`. */
  #hold(messageOrEnvelope: unknown): void {
    const memory = memoryOf(messageOrEnvelope);
    if (memory !== undefined) this.#process.hold(memory);
  }

  #release(messageOrEnvelope: unknown): void {
    const memory = memoryOf(messageOrEnvelope);
    if (memory !== undefined) this.#process.release(memory);
  }

  #deliver(messageOrEnvelope: unknown): Pending {
    const context = this.#context;
    context.messageOrEnvelope = messageOrEnvelope;
    try {
      const pending: unknown =
        this.#receive === undefined
          ? neutralContext().runInAsyncScope(this.actor.receive, this.actor, context)
          : neutralContext().runInAsyncScope(this.#receive, undefined, this.context, messageOrEnvelope);
      if (isThenable(pending)) return this.#awaitResult(pending, messageOrEnvelope, true);
      this.#afterReceive();
    } catch (error) {
      this.#fail(error, context.message);
    }
    context.messageOrEnvelope = undefined;
    this.#release(messageOrEnvelope);
  }

  addContinuation(continuation: Continuation): void {
    const extras = this.#more;
    extras.continuations ??= new Set();
    extras.continuations.add(continuation);
    this.#hold(continuation.messageOrEnvelope);
    this.system.metrics?.continuationStarted?.();
  }

  #endContinuation(messageOrEnvelope: unknown): void {
    this.#release(messageOrEnvelope);
    this.system.metrics?.continuationEnded?.();
  }

  /** Called when the actor restarts or ends. Promises of dropped continuations may settle later, or never. */
  #dropContinuations(): void {
    const extras = this.#extras;
    if (extras === undefined) return;
    for (const { messageOrEnvelope } of extras.continuations ?? []) this.#endContinuation(messageOrEnvelope);
    extras.continuations = undefined;
    extras.delayedContinuations = undefined;
  }

  #runContinuation(continuation: Continuation): Pending {
    const extras = this.#extras;
    if (this.#state !== State.Alive || extras?.continuations?.has(continuation) !== true) return;
    if (this.mailbox.suspended) {
      extras.delayedContinuations ??= [];
      extras.delayedContinuations.push(continuation);
      return;
    }
    extras.continuations.delete(continuation);
    const { messageOrEnvelope } = continuation;
    const context = this.#context;
    context.messageOrEnvelope = messageOrEnvelope;
    try {
      const pending: unknown = continuation.runInAsyncScope(continuation.run);
      if (isThenable(pending)) return this.#awaitResult(pending, messageOrEnvelope, false);
    } catch (error) {
      this.#fail(error, context.message);
    }
    context.messageOrEnvelope = undefined;
    this.#endContinuation(messageOrEnvelope);
  }

  async #awaitResult(pending: PromiseLike<unknown>, messageOrEnvelope: unknown, isWholeTurn: boolean): Promise<void> {
    try {
      await pending;
      if (isWholeTurn) this.#afterReceive();
    } catch (error) {
      this.#fail(error, this.#context.message);
    }
    this.#context.messageOrEnvelope = undefined;
    if (isWholeTurn) this.#release(messageOrEnvelope);
    else this.#endContinuation(messageOrEnvelope);
  }

  #afterReceive(): void {
    const { message } = this.#context;
    const receiveTimeout = this.#extras?.receiveTimeout;
    if (receiveTimeout !== undefined && influencesReceiveTimeout(message)) receiveTimeout.noteActivity();
    if (message instanceof Touch && this.#context.sender !== undefined) this.#context.respond(new Touched(this.self));
  }

  stash(messageOrEnvelope: unknown): void {
    const { stashLimit } = this.props;
    const extras = this.#more;
    extras.stash ??= [];
    if (extras.stash.length < stashLimit) {
      extras.stash.push(messageOrEnvelope);
      this.#hold(messageOrEnvelope);
      return;
    }
    this.#shed(messageOrEnvelope, 'stash', stashLimit);
  }

  unstash(count: number): boolean {
    const messages = this.#extras?.stash?.splice(0, count) ?? [];
    this.mailbox.putBack(messages);
    return messages.length > 0;
  }

  setReceiveTimeout(timeoutMs: number): void {
    if (this.#extras?.receiveTimeout !== undefined) {
      this.#extras.receiveTimeout.cancel();
      this.#extras.receiveTimeout = undefined;
    }
    if (timeoutMs <= 0 || this.#state !== State.Alive) return;
    const extras = this.#more;
    const isBusy = () => !this.mailbox.idle || this.mailbox.suspended;
    extras.receiveTimeout = new ReceiveTimeoutTimer(this.system.clock, timeoutMs, isBusy, () => {
      extras.receiveTimeout = undefined;
      this.mailbox.postUserMessage(RECEIVE_TIMEOUT);
    });
  }

  // --- children and watchers ---

  checkSpawn(id: string, props: Props): void {
    if (this.#state !== State.Alive) {
      throw new ProtogateError('STOPPED', `${this.self} cannot spawn "${id}": it is stopping or restarting`);
    }
    if (props.guardian !== undefined) {
      throw new ProtogateError(
        'CONFIG_INVALID',
        `"${id}" has a guardian strategy, which is for actors spawned by the root context; use withSupervisor of ${this.self}`,
      );
    }
  }

  addChild(child: PID): void {
    const extras = this.#more;
    extras.children ??= new Map();
    extras.children.set(child.id, child);
  }

  #addWatcher(watch: Watch): void {
    if (this.#state === State.Stopped) {
      this.discardSystemMessage(watch);
      return;
    }
    const extras = this.#more;
    extras.watchers ??= new PidSet();
    const isFirst = extras.watchers.size === 0;
    extras.watchers.add(watch.watcher);
    if (!isFirst || extras.isWatchedPending || this.actor.onWatched === undefined) return;
    extras.isWatchedPending = true;
    this.mailbox.postSystemMessage(new Watched(watch));
  }

  #onWatched({ watch }: Watched): Pending {
    const { actor } = this;
    const continuation = new Continuation(watch);
    continuation.run = () => {
      this.#more.isWatchedPending = false;
      return actor.onWatched?.(this.context);
    };
    this.addContinuation(continuation);
    return this.#runContinuation(continuation);
  }

  #terminated(message: Terminated): Pending {
    // Compare the PID objects and do not use `equals`, because a new child with the same name may exist before Terminated of the old one
    // arrives.
    const children = this.#extras?.children;
    if (children?.get(message.who.id) === message.who) children.delete(message.who.id);
    return after(this.#deliver(message), () => this.#finishWhenChildless());
  }

  // --- stop and restart ---

  #stop(): Pending {
    if (this.#state >= State.Stopping) return;
    this.#state = State.Stopping;
    this.#abort();
    this.#pause();
    return after(this.#deliver(STOPPING), () => this.#stopChildrenFirst());
  }

  #restart(message: Restart): Pending {
    if (this.#state !== State.Alive) return;
    this.#pause();
    if (message.delayMs > 0) {
      const restart = () => this.mailbox.postSystemMessage(new Restart());
      this.#more.restartTimer = this.system.clock.setTimer(restart, message.delayMs);
      return;
    }
    this.#state = State.Restarting;
    return after(this.#deliver(RESTARTING), () => this.#stopChildrenFirst());
  }

  #pause(): void {
    this.mailbox.suspend();
    this.setReceiveTimeout(0);
    this.#extras?.restartTimer?.cancel();
  }

  #stopChildrenFirst(): Pending {
    this.stopChildren(this.children);
    return this.#finishWhenChildless();
  }

  #finishWhenChildless(): Pending {
    if ((this.#extras?.children?.size ?? 0) > 0) return;
    if (this.#state === State.Restarting) return this.#createActor();
    if (this.#state === State.Stopping) return after(this.#deliver(STOPPED), () => this.#finishStop());
  }

  #createActor(): Pending {
    this.#state = State.Alive;
    if (this.#extras !== undefined) {
      this.#extras.isWatchedPending = false;
      this.#extras.escalated = undefined;
    }
    this.#dropContinuations();
    try {
      this.actor = neutralContext().runInAsyncScope(this.props.producer, undefined, this.context);
    } catch (error) {
      // The old actor has already received Restarting. It must not receive Restarting again at the next attempt.
      this.actor = PLACEHOLDER_ACTOR;
      this.#fail(error, STARTED);
      return;
    }
    this.system.metrics?.actorRestarted(actorTypeOf(this.actor));
    this.unstash(Number.POSITIVE_INFINITY);
    this.mailbox.resume();
    return this.#deliver(STARTED);
  }

  #finishStop(): void {
    this.#state = State.Stopped;
    this.system.metrics?.actorStopped(actorTypeOf(this.actor));
    this.system.registry.remove(this.self);
    for (const message of this.#extras?.stash?.splice(0) ?? []) this.discardUserMessage(message);
    this.mailbox.close();
    this.#dropContinuations();
    const terminated = new Terminated(this.self);
    for (const watcher of this.#extras?.watchers ?? []) {
      if (!watcher.equals(this.parent)) this.tell(watcher, terminated);
    }
    this.tell(this.parent, terminated);
  }

  // --- failures ---

  #fail(reason: unknown, message: unknown): void {
    if (this.#state !== State.Alive) {
      const err = toError(reason);
      const actor = this.self.toString();
      this.system
        .limited('actor failed to stop', `${actor} ${err.message}`)
        ?.error({ actor, err }, 'actor failed while stopping or restarting');
      return;
    }
    this.mailbox.suspend();
    this.system.metrics?.actorFailed(actorTypeOf(this.actor));
    const extras = this.#more;
    extras.restarts ??= new RestartStatistics(this.system.clock);
    this.tell(this.parent, new Failure(this.self, reason, message, extras.restarts));
  }

  #childFailed(failure: Failure): void {
    // While this actor stops or restarts, it ignores failures of its children, because it stops all of them.
    if (this.#state !== State.Alive || this.#extras?.children?.get(failure.who.id) !== failure.who) return;
    this.supervise(this.props.supervisor, failure);
  }

  #resume(): void {
    if (this.#state !== State.Alive) return;
    this.mailbox.resume();
    for (const continuation of this.#extras?.delayedContinuations?.splice(0) ?? []) this.mailbox.postSystemMessage(continuation);
    this.resumeChildren(this.#extras?.escalated?.splice(0) ?? []);
  }

  override peersOf(): readonly PID[] {
    return this.children;
  }

  override escalateFailure(failure: Failure): void {
    const extras = this.#more;
    extras.escalated ??= [];
    extras.escalated.push(failure.who);
    this.#fail(failure.reason, failure.message);
  }
}

/**
 * Calls `next` immediately if there is no promise to wait for, so that synchronous actors stop and restart within one turn of the event
 * loop.
 */
function after(pending: Pending, next: () => Pending): Pending {
  return pending === undefined ? next() : pending.then(next);
}
