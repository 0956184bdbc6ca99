import { heldBytes } from '../../../common/byte-budget.ts';
import { ProtogateError } from '../../../common/errors.ts';
import { limited } from '../../../common/limited.ts';
import { type ActorSystem, type PID, Props, type Telemetry } from '../../actor/index.ts';
import { maxNameBytes } from '../../dialects/activation.ts';
import type { Activation, HostedActivations } from '../../dialects/index.ts';
import { ActivationActor, identityOf, type KindHost } from './activation-actor.ts';
import type { ClusterInit, ClusterKind } from './kind.ts';
import { Passivation } from './passivation.ts';

export interface ActivationsDeps {
  readonly system: ActorSystem;
  /** The hosted kinds, by the name that this member advertises. */
  readonly kinds: ReadonlyMap<string, ClusterKind>;
  /** Idle timeout of kinds that do not set their own, in ms. 0 = never stop. */
  readonly idleTimeoutMs: number;
  /** Maximum number of active virtual actors. Actors that are stopping do not count, but their number has the same limit. */
  readonly maxActivations: number;
  /** See `ClusterOptions.telemetry`. */
  readonly telemetry?: Telemetry | undefined;
  /** See `Suspension`. */
  readonly isMember: () => boolean;
  /** See `Fence`. @default never */
  readonly isFenced?: () => boolean;
  readonly init: (activation: Omit<ClusterInit, 'cluster'>) => ClusterInit;
  /** Called when an activation has stopped, for any reason. */
  readonly onStopped: (activation: Activation) => void;
}

/**
 * An activation must be idle for this long, in ms, before it is stopped to make room. Otherwise a new activation could stop while its first
 * message is still in transit.
 */
const MIN_IDLE_MS = 1000;

/** Maximum number of callers that wait until an activation has stopped. */
const MAX_WAITING = 4096;

/**
 * The virtual actors in this process: one activation per identity and kind. An entry remains until its actor has stopped, so an identity
 * never has two running actors. `afterStop` waits for the stop.
 */
export class Activations implements HostedActivations {
  readonly #deps: ActivationsDeps;
  /** Kind → identity → PID. */
  readonly #byKind: ReadonlyMap<string, Map<string, PID>>;
  readonly #props: ReadonlyMap<string, Props>;
  /** Idle checks, by kind. Kinds without an idle timeout have no entry. */
  readonly #passivations = new Map<string, Passivation>();
  /** Activations that are stopping, by PID id, with the callbacks to run when they have stopped. */
  readonly #stopping = new Map<string, (() => void)[]>();
  /** Number of these callbacks. */
  #waiting = 0;
  #isCreating = false;
  /** Memory of the names of the active virtual actors, without those that are stopping. */
  #nameBytes = 0;

  constructor(deps: ActivationsDeps) {
    this.#deps = deps;
    this.#byKind = new Map([...deps.kinds.keys()].map((kind) => [kind, new Map()]));
    this.#props = new Map([...deps.kinds].map(([kind, definition]) => [kind, this.#propsOf(kind, definition)]));
  }

  /** Names of the hosted kinds, sorted. */
  get kinds(): readonly string[] {
    return [...this.#byKind.keys()].sort();
  }

  hosts(kind: string): boolean {
    return this.#byKind.has(kind);
  }

  /** Number of activations per hosted kind, including zeros. */
  counts(): Record<string, number> {
    return Object.fromEntries([...this.#byKind].map(([kind, activations]) => [kind, activations.size]));
  }

  *all(): Generator<Activation> {
    for (const [kind, activations] of this.#byKind) for (const [identity, pid] of activations) yield { identity, kind, pid };
  }

  find(identity: string, kind: string): PID | undefined {
    return this.#byKind.get(kind)?.get(identity);
  }

  /**
   * Returns the activation of an identity, and creates it if necessary. It does not wait for the actor to start.
   * @throws NO_SUCH_KIND; SHED (the maximum is reached, and no actor is idle); UNREACHABLE (this member is fenced)
   */
  activate(identity: string, kind: string): PID {
    const activations = this.#byKind.get(kind);
    const props = this.#props.get(kind);
    if (activations === undefined || props === undefined)
      throw new ProtogateError('NO_SUCH_KIND', `this member does not host the kind ${kind}`);
    if (this.#deps.isFenced?.()) throw new ProtogateError('UNREACHABLE', 'this member cannot renew its registration');
    const known = activations.get(identity);
    if (known !== undefined) return known;
    this.#makeRoom();
    this.#isCreating = true;
    try {
      const pid = this.#deps.system.root.spawnPrefix(props, `${kind}/${identity}`);
      activations.set(identity, pid);
      this.#nameBytes += nameBytes(pid);
      return pid;
    } finally {
      this.#isCreating = false;
    }
  }

  tryActivate(identity: string, kind: string): PID | undefined {
    // The constructor of an actor can call other actors, and even itself.
    if (this.#isCreating || !this.#deps.isMember()) return undefined;
    try {
      return this.activate(identity, kind);
    } catch {
      return undefined;
    }
  }

  isStopping({ id }: PID): boolean {
    return this.#stopping.size > 0 && this.#stopping.has(id);
  }

  /**
   * Calls `then` when the activation of this identity has stopped. Returns false and never calls `then` if no activation of this identity
   * is stopping, or if too many callers wait already. They then get the activation that is stopping, and retry when it has stopped.
   */
  afterStop(identity: string, kind: string, then: () => void): boolean {
    if (this.#stopping.size === 0 || this.#waiting >= MAX_WAITING) return false;
    const pid = this.find(identity, kind);
    const waiting = pid && this.#stopping.get(pid.id);
    if (waiting === undefined) return false;
    waiting.push(then);
    this.#waiting++;
    return true;
  }

  /**
   * Stops each activation for which `keep` returns false, after it has handled its pending messages or after `limitMs` (default 10,000).
   * Resolves when they have stopped, or after the limit. Never rejects.
   */
  async retain(keep: (identity: string, kind: string) => boolean, limitMs?: number): Promise<void> {
    const { root } = this.#deps.system;
    const stopping = [...this.all()].filter(({ identity, kind }) => !keep(identity, kind));
    for (const { pid } of stopping) this.#markStopping(pid);
    await Promise.all(stopping.map(({ pid }) => root.poisonAsync(pid, { timeoutMs: limitMs }).catch(() => root.stop(pid))));
  }

  /** Stops all activations immediately. Their pending messages become dead letters, so the callers retry with other members. */
  stopAll(): void {
    for (const { pid } of this.all()) this.#passivate(pid);
  }

  close(): void {
    for (const passivation of this.#passivations.values()) passivation.close();
  }

  /** @throws SHED */
  #makeRoom(): void {
    const { maxActivations, system } = this.#deps;
    const before = system.clock.now() - MIN_IDLE_MS;
    // Several idle actors with short names may have to stop for one with a long name.
    while (this.#active >= maxActivations || this.#nameBytes >= maxNameBytes(maxActivations)) {
      const byAge = [...this.#passivations.values()].sort((a, b) => a.oldestUse - b.oldestUse);
      if (this.#stopping.size < maxActivations && byAge.some((passivation) => passivation.passivate(before, 1) > 0)) continue;
      const message = `all ${this.#active} virtual actors here are busy: raise limits.activations (library: maxActivations), or add members`;
      limited(this.#deps.system.logger, 'too many activations')?.warn(
        { activations: this.#active, stopping: this.#stopping.size },
        message,
      );
      throw new ProtogateError('SHED', message);
    }
  }

  /** Number of activations that are not stopping. */
  get #active(): number {
    let active = -this.#stopping.size;
    for (const activations of this.#byKind.values()) active += activations.size;
    return active;
  }

  /**
   * All activations of a kind share one Props and read their identity from their id. A closure per activation would double the memory of an
   * idle activation.
   */
  #propsOf(kind: string, definition: ClusterKind): Props {
    const { system, idleTimeoutMs, telemetry } = this.#deps;
    const timeoutMs = definition.idleTimeoutMs ?? idleTimeoutMs;
    const passivation = timeoutMs > 0 ? new Passivation(system, timeoutMs, (pid) => this.#passivate(pid)) : undefined;
    if (passivation !== undefined) this.#passivations.set(kind, passivation);
    const host: KindHost = {
      kind,
      passivation,
      alwaysActive: definition.alwaysActive ?? [],
      init: (self) => this.#deps.init({ identity: identityOf(self, kind), kind, self }),
      isStopping: (self) => this.isStopping(self),
      onStopping: (self) => this.#markStopping(self),
      onStopped: (self) => this.#stopped(self, kind),
    };
    const props = Props.fromProducer(({ self }) => new ActivationActor(definition, self, host));
    return telemetry?.props(props) ?? props;
  }

  #passivate(pid: PID): void {
    // Mark it before it has stopped, because from now on callers must wait for the next activation.
    this.#markStopping(pid);
    this.#deps.system.root.stop(pid);
  }

  #markStopping(pid: PID): void {
    if (this.#stopping.has(pid.id)) return;
    this.#stopping.set(pid.id, []);
    this.#nameBytes -= nameBytes(pid);
  }

  #stopped(pid: PID, kind: string): void {
    const identity = identityOf(pid, kind);
    this.#markStopping(pid);
    this.#byKind.get(kind)?.delete(identity);
    this.#deps.onStopped({ identity, kind, pid });
    const waiting = this.#stopping.get(pid.id) ?? [];
    this.#stopping.delete(pid.id);
    this.#waiting -= waiting.length;
    for (const then of waiting) then();
  }
}

/** The identity and the id of an activation. The id contains the kind and the identity. */
function nameBytes({ id }: PID): number {
  return heldBytes(id, id);
}
