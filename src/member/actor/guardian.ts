import { ProtogateError } from '../../common/errors.ts';
import { onceAborted } from '../../common/waiting.ts';
import type { ActorSystem } from './actor-system.ts';
import { Terminated } from './messages.ts';
import type { Parent } from './middleware.ts';
import type { PID } from './pid.ts';
import type { Process } from './process.ts';
import { defaultStrategy, type SupervisionStrategy, Supervisor } from './supervision.ts';
import { Failure } from './system-messages.ts';

const GUARDIAN_ID = '$guardian';

/**
 * Parents of the actors that the root context spawns. As in Go and C#, each strategy in props (`withGuardian`) has its own guardian, so
 * that an all-for-one strategy affects only the actors that use it. Actors without a strategy are children of `$guardian`.
 */
export class Guardians {
  readonly #system: ActorSystem;
  readonly #default: Guardian;
  readonly #others = new Map<SupervisionStrategy, Guardian>();
  #closed = false;
  #onChildless: (() => void) | undefined;

  constructor(system: ActorSystem) {
    this.#system = system;
    this.#default = new Guardian(system, GUARDIAN_ID, defaultStrategy, () => this.#onGuardianChildless());
  }

  /** Calls `spawn` with the guardian of a strategy. */
  spawn(strategy: SupervisionStrategy | undefined, spawn: (guardian: Parent) => PID): PID {
    const guardian = this.#guardianOf(strategy);
    guardian.spawning++;
    try {
      return spawn(guardian);
    } finally {
      guardian.spawning--;
      this.#removeIfUnused(guardian);
    }
  }

  /**
   * Refuses new actors and stops the existing ones. Resolves when all have stopped or `signal` aborts. Returns the actors that are still
   * running.
   */
  close(signal: AbortSignal): Promise<readonly PID[]> {
    this.#closed = true;
    return new Promise((resolve) => {
      const done = () => resolve(this.#children);
      this.#onChildless = done;
      onceAborted(signal, done);
      for (const guardian of this.#all) guardian.close();
      if (this.#children.length === 0 || signal.aborted) done();
    });
  }

  get #all(): readonly Guardian[] {
    return [this.#default, ...this.#others.values()];
  }

  get #children(): readonly PID[] {
    return this.#all.flatMap((guardian) => guardian.children);
  }

  #guardianOf(strategy: SupervisionStrategy | undefined): Guardian {
    if (strategy === undefined) return this.#default;
    const existing = this.#others.get(strategy);
    if (existing !== undefined) return existing;
    const id = GUARDIAN_ID + this.#system.registry.nextId();
    const guardian = new Guardian(this.#system, id, strategy, () => {
      this.#removeIfUnused(guardian);
      this.#onGuardianChildless();
    });
    if (this.#closed) guardian.close();
    this.#others.set(strategy, guardian);
    return guardian;
  }

  /** Removes a guardian without children, because callers may create a new strategy, and therefore a new guardian, for each spawn. */
  #removeIfUnused(guardian: Guardian): void {
    if (guardian === this.#default || guardian.spawning > 0 || guardian.children.length > 0) return;
    this.#others.delete(guardian.strategy);
    this.#system.registry.remove(guardian.self);
  }

  #onGuardianChildless(): void {
    if (this.#closed && this.#children.length === 0) this.#onChildless?.();
  }
}

class Guardian extends Supervisor implements Process, Parent {
  readonly self: PID;
  readonly strategy: SupervisionStrategy;
  override readonly system: ActorSystem;
  /** Number of spawns in progress. */
  spawning = 0;
  readonly #children = new Map<string, PID>();
  readonly #onChildless: () => void;
  #closed = false;

  constructor(system: ActorSystem, id: string, strategy: SupervisionStrategy, onChildless: () => void) {
    super();
    this.system = system;
    this.strategy = strategy;
    this.#onChildless = onChildless;
    this.self = system.registry.add(id, this);
  }

  get children(): readonly PID[] {
    return [...this.#children.values()];
  }

  checkSpawn(id: string): void {
    if (this.#closed) throw new ProtogateError('STOPPED', `cannot spawn "${id}": the actor system is shut down`);
  }

  addChild(child: PID): void {
    this.#children.set(child.id, child);
  }

  close(): void {
    this.#closed = true;
    this.stopChildren(this.children);
  }

  sendUserMessage(_pid: PID, messageOrEnvelope: unknown): void {
    this.system.deadLetters.sendUserMessage(this.self, messageOrEnvelope);
  }

  sendSystemMessage(_pid: PID, message: object): void {
    if (message instanceof Failure) this.#childFailed(message);
    else if (message instanceof Terminated) this.#childStopped(message.who);
  }

  #childStopped(who: PID): void {
    if (this.#children.get(who.id) === who) this.#children.delete(who.id);
    if (this.#children.size === 0) this.#onChildless();
  }

  #childFailed(failure: Failure): void {
    if (this.#children.get(failure.who.id) === failure.who) this.supervise(this.strategy, failure);
  }

  override peersOf(): readonly PID[] {
    return this.children;
  }

  /** A guardian has no supervisor, so the actor stops. */
  override escalateFailure(failure: Failure): void {
    this.report(failure, 'stop');
    this.stopChildren([failure.who]);
  }
}
