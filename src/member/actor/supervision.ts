import { backoffMs } from '../../common/backoff.ts';
import { toError } from '../../common/errors.ts';
import type { ActorSystem } from './actor-system.ts';
import { Stop } from './messages.ts';
import type { PID } from './pid.ts';
import { Failure, Restart, ResumeMailbox } from './system-messages.ts';

/** What to do with a failed actor: `resume` keeps its state, `restart` creates a new actor, `escalate` makes the supervisor fail. */
export type Directive = 'resume' | 'restart' | 'stop' | 'escalate';

/** Returns the directive for a failure. `reason` is the error. */
export type Decider = (reason: unknown, failure: Failure) => Directive;

/** The supervisor that a strategy controls: a parent actor, or a guardian for actors spawned by the root context. */
export abstract class Supervisor {
  abstract readonly system: ActorSystem;

  /** The actors that an all-for-one strategy restarts or stops together with `child`, including `child`. */
  abstract peersOf(child: PID): readonly PID[];

  /** Makes the supervisor itself fail. */
  abstract escalateFailure(failure: Failure): void;

  /** Lets the children continue with their current state. */
  resumeChildren(children: readonly PID[]): void {
    for (const child of children) this.tell(child, new ResumeMailbox());
  }

  /** Restarts the children after `delayMs`. Until then they handle no messages. */
  restartChildren(children: readonly PID[], delayMs = 0): void {
    for (const child of children) this.tell(child, new Restart(delayMs));
  }

  stopChildren(children: readonly PID[]): void {
    for (const child of children) this.tell(child, new Stop());
  }

  /** Logs a decision and publishes it as a SupervisionEvent. */
  report(failure: Failure, directive: Directive): void {
    const err = toError(failure.reason);
    const actor = failure.who.toString();
    this.system.limited('actor failed', `${directive} ${actor} ${err.message}`)?.error({ actor, err, directive }, 'actor failed');
    this.system.eventStream.publish(new SupervisionEvent(failure.who, failure.reason, directive));
  }

  /** If the strategy throws, the supervisor fails. */
  protected supervise(strategy: SupervisionStrategy, failure: Failure): void {
    try {
      strategy.handleFailure(this, failure);
    } catch (error) {
      this.escalateFailure(new Failure(failure.who, error, failure.message, failure.restarts));
    }
  }

  protected tell(target: PID, message: object): void {
    this.system.registry.get(target).sendSystemMessage(target, message);
  }
}

/** Handles failures of children. Strategies have no state, so several supervisors can share one. */
export interface SupervisionStrategy {
  handleFailure(supervisor: Supervisor, failure: Failure): void;
}

/** Published on the event stream for every decision of a supervisor. */
export class SupervisionEvent {
  readonly child: PID;
  readonly reason: unknown;
  readonly directive: Directive;
  constructor(child: PID, reason: unknown, directive: Directive) {
    this.child = child;
    this.reason = reason;
    this.directive = directive;
  }
}

export interface RestartLimits {
  /** Maximum restarts within `withinMs`. The next failure stops the actor. 0 = never restart, Infinity = always. @default 10 */
  readonly maxRetries?: number;
  /** Time window for `maxRetries`, in ms; Infinity = since the actor was spawned. @default 10000 */
  readonly withinMs?: number;
  /** @default always 'restart' */
  readonly decider?: Decider;
}

const DEFAULT_MAX_RETRIES = 10;
const DEFAULT_WITHIN_MS = 10_000;
const restartAlways: Decider = () => 'restart';

/** Applies the directive to the failed child only. The default strategy, with the limits of Go and C#: 10 restarts in 10 s. */
export function oneForOne(limits: RestartLimits = {}): SupervisionStrategy {
  return restarting(limits, (_supervisor, child) => [child]);
}

/** Restarts or stops all children when one fails. `resume` applies to the failed child only. */
export function allForOne(limits: RestartLimits = {}): SupervisionStrategy {
  return restarting(limits, (supervisor, child) => supervisor.peersOf(child));
}

function restarting(limits: RestartLimits, affected: (supervisor: Supervisor, child: PID) => readonly PID[]): SupervisionStrategy {
  const { maxRetries = DEFAULT_MAX_RETRIES, withinMs = DEFAULT_WITHIN_MS, decider = restartAlways } = limits;
  return {
    handleFailure(supervisor, failure) {
      const { who, reason, restarts } = failure;
      let directive = decider(reason, failure);
      if (directive === 'restart' && maxRetries !== Number.POSITIVE_INFINITY && restarts.fail(withinMs) > maxRetries) {
        restarts.reset();
        directive = 'stop';
      }
      supervisor.report(failure, directive);
      if (directive === 'resume') supervisor.resumeChildren([who]);
      else if (directive === 'restart') supervisor.restartChildren(affected(supervisor, who));
      else if (directive === 'stop') supervisor.stopChildren(affected(supervisor, who));
      else supervisor.escalateFailure(failure);
    },
  };
}

export interface BackoffOptions {
  /** Delay before the first restart, in ms. @default 100 */
  readonly initialMs?: number;
  /** Maximum delay, in ms. @default 30000 */
  readonly maxMs?: number;
  /** Only failures within this time increase the delay, in ms. @default 60000 */
  readonly windowMs?: number;
  /** Returns a number x with 0 ≤ x < 1. @default Math.random */
  readonly random?: () => number;
}

/**
 * Restarts the failed child after a delay that doubles with every failure within `windowMs`. A random part of up to 20 % is added, so that
 * actors that failed together do not restart together. (In Go and C# the delay grows by `initialBackoff` each time.)
 */
export function exponentialBackoff(options: BackoffOptions = {}): SupervisionStrategy {
  const { initialMs = 100, maxMs = 30_000, windowMs = 60_000, random = Math.random } = options;
  return {
    handleFailure(supervisor, failure) {
      const failures = failure.restarts.fail(windowMs);
      const delayMs = Math.min(maxMs, Math.round(backoffMs(failures - 1, { firstMs: initialMs, maxMs }) * (1 + random() / 5)));
      supervisor.report(failure, 'restart');
      supervisor.restartChildren([failure.who], delayMs);
    },
  };
}

export const defaultStrategy: SupervisionStrategy = oneForOne();
