import { toError } from '../../../common/errors.ts';
import { firstInCallback } from '../../../common/first-in-callback.ts';
import { type ActorSystem, type PID, systemClock, type Timer } from '../../actor/index.ts';

/** An activation in the linked list of its kind. Only `Passivation` changes the links. */
export interface PassivationEntry {
  readonly pid: PID;
  /** Returns false if the actor must not stop although it is idle. */
  mayPassivate(): boolean;
  /** Time of the last message, in ms of the clock of the actors. */
  usedAt: number;
  older: PassivationEntry | undefined;
  newer: PassivationEntry | undefined;
}

/** `usedAt` of an entry that is not in the list. */
export const UNLISTED = -1;
/** Minimum time between two checks, in ms. */
const MIN_INTERVAL_MS = 100;
/** Maximum number of activations stopped in one check. Each stop costs work and is broadcast to all members. */
const MAX_PER_CHECK = 1000;

/**
 * Stops idle activations of one kind. The list is sorted by the time of the last message. Therefore a message needs no timer, and a check
 * visits only the idle activations.
 */
export class Passivation {
  readonly #system: ActorSystem;
  readonly #timeoutMs: number;
  readonly #stop: (pid: PID) => void;
  #oldest: PassivationEntry | undefined;
  #newest: PassivationEntry | undefined;
  #timer: Timer | undefined;
  readonly #isFirst = firstInCallback();
  /** When this callback of the event loop began, in ms of the clock of the actors. */
  #now = 0;

  /** `stop` is called for each idle activation. `timeoutMs`: time without a message after which an activation is idle. */
  constructor(system: ActorSystem, timeoutMs: number, stop: (pid: PID) => void) {
    this.#system = system;
    this.#timeoutMs = timeoutMs;
    this.#stop = stop;
  }

  /** Time of the last message of the activation that has been idle for longest. */
  get oldestUse(): number {
    return this.#oldest?.usedAt ?? Number.POSITIVE_INFINITY;
  }

  /** The activation received a message. */
  used(entry: PassivationEntry): void {
    const { clock } = this.#system;
    // A whole number needs no object of its own. A clock of a test can change at any time.
    if (clock !== systemClock || this.#isFirst()) this.#now = Math.ceil(clock.now());
    const now = this.#now;
    // Entries with the same time may be in any order.
    if (entry.usedAt === now) return;
    if (entry === this.#newest) {
      entry.usedAt = now;
      return;
    }
    this.remove(entry);
    entry.usedAt = now;
    entry.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
    if (this.#timer === undefined) this.#checkIn(this.#timeoutMs);
  }

  /** Does nothing if the entry is not in the list. */
  remove(entry: PassivationEntry): void {
    entry.usedAt = UNLISTED;
    const { older, newer } = entry;
    if (older !== undefined) older.newer = newer;
    else if (this.#oldest === entry) this.#oldest = newer;
    if (newer !== undefined) newer.older = older;
    else if (this.#newest === entry) this.#newest = older;
    entry.older = undefined;
    entry.newer = undefined;
  }

  /** Stops up to `count` activations without a message since `before`, the longest idle ones first. Returns how many it stopped. */
  passivate(before: number, count: number): number {
    let stopped = 0;
    for (let checks = MAX_PER_CHECK; checks > 0 && stopped < count; checks--) {
      const entry = this.#oldest;
      if (entry === undefined || entry.usedAt > before) break;
      if (this.#isIdle(entry)) {
        this.remove(entry);
        this.#stop(entry.pid);
        stopped++;
      } else this.used(entry);
    }
    return stopped;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #isIdle(entry: PassivationEntry): boolean {
    const { registry } = this.#system;
    if (!registry.isIdle(entry.pid)) return false;
    try {
      return entry.mayPassivate();
    } catch (error) {
      const actor = String(entry.pid);
      this.#system
        .limited('passivation', actor)
        ?.error({ actor, err: toError(error) }, 'mayPassivate failed: the activation keeps running');
      return false;
    }
  }

  #checkIn(delayMs: number): void {
    this.#timer = this.#system.clock.setTimer(this.#check, Math.max(delayMs, MIN_INTERVAL_MS));
    this.#timer.unref();
  }

  readonly #check = (): void => {
    const now = this.#system.clock.now();
    this.passivate(now - this.#timeoutMs, MAX_PER_CHECK);
    this.#timer = undefined;
    if (this.#oldest !== undefined) this.#checkIn(this.#oldest.usedAt + this.#timeoutMs - now);
  };
}
