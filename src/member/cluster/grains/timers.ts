import { ProtogateError, toError } from '../../../common/errors.ts';
import { MAX_DURATION_MS } from '../../../common/units.ts';
import { type Cancel, type Context, type NotInfluenceReceiveTimeout, notInfluenceReceiveTimeout, type Timer } from '../../actor/index.ts';
import { type ActorPart, abortTransaction, addPart, type PartOwner } from '../activations/actor-parts.ts';
import type { ClusterInit } from '../activations/kind.ts';

/** The actor handles no message until the promise settles. */
export type TimerCallback = (ctx: Context) => void | Promise<void>;

/**
 * The timers of a virtual actor:
 *
 * ```ts
 * class Cart extends CartGrainBase {
 *   readonly #timers = new Timers(this);
 *   override onStarted() { this.#timers.every(60_000, () => this.#refreshPrices()); }
 * ```
 *
 * A callback runs like a call, never at the same time as one. If it fails, the error is logged, and the actor and the timer continue. Timers end
 * when the activation stops or restarts. They do not keep an idle actor active.
 */
export class Timers implements ActorPart {
  readonly #init: ClusterInit;
  readonly #running = new Set<Cancel>();
  #hasEnded = false;

  /** `owner`: `this` in a generated class, or the ClusterInit of another virtual actor. Create it together with the actor. */
  constructor(owner: PartOwner) {
    this.#init = addPart(owner, this);
  }

  /** Calls `callback` once. @returns a function that cancels the timer. @throws BAD_REQUEST for a delay that is negative or above 24 days */
  once(delayMs: number, callback: TimerCallback): Cancel {
    return this.#start(delayMs, false, callback);
  }

  /**
   * Calls `callback` at this interval. If the actor is still busy when the time comes, the callback runs later, but only once.
   * @returns a function that cancels the timer. @throws BAD_REQUEST for an interval that is not above 0, or above 24 days
   */
  every(intervalMs: number, callback: TimerCallback): Cancel {
    return this.#start(intervalMs, true, callback);
  }

  /** Called by the actor. */
  receive(ctx: Context): Promise<void> | undefined {
    return ctx.message instanceof TimerTick ? ctx.message.run(ctx) : undefined;
  }

  /** Called by the actor. */
  end(): void {
    this.#hasEnded = true;
    for (const cancel of this.#running) cancel();
  }

  #start(ms: number, isPeriodic: boolean, callback: TimerCallback): Cancel {
    if (!(ms >= 0 && ms <= MAX_DURATION_MS) || (isPeriodic && ms === 0))
      throw new ProtogateError('BAD_REQUEST', `a timer cannot run after ${ms} ms: use a number above 0 and up to ${MAX_DURATION_MS}`);
    if (this.#hasEnded) return () => {};
    const { cluster, identity, kind, self } = this.#init;
    const { clock, root } = cluster.system;
    /** The actor has not finished with the last tick. */
    let isPending = false;
    let timer: Timer;
    const cancel = () => {
      timer.cancel();
      this.#running.delete(cancel);
    };
    const tick = new TimerTick(async (ctx) => {
      if (!this.#running.has(cancel)) return;
      if (!isPeriodic) this.#running.delete(cancel);
      try {
        await callback(ctx);
      } catch (error) {
        abortTransaction(ctx);
        cluster.system.limited('timer callback', kind)?.error({ kind, identity, err: toError(error) }, 'the callback of a timer failed');
      }
      isPending = false;
    });
    const schedule = () => {
      timer = clock.setTimer(fire, ms);
      timer.unref();
    };
    const fire = () => {
      if (isPeriodic) schedule();
      if (isPending) return;
      isPending = true;
      root.send(self, tick);
    };
    schedule();
    this.#running.add(cancel);
    return cancel;
  }
}

/** Tells an actor that the time of a timer has come. */
class TimerTick implements NotInfluenceReceiveTimeout {
  readonly [notInfluenceReceiveTimeout] = true;
  readonly run: (ctx: Context) => Promise<void>;

  constructor(run: (ctx: Context) => Promise<void>) {
    this.run = run;
  }
}
