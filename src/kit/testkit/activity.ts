import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ActorMetrics } from '../../member/actor/index.ts';

/** Turns of the event loop without a message after which the actors have finished. A message to another member needs fewer. */
const QUIET_TURNS = 15;
/** After a turn that took this long, in ms, mailboxes may pause for some turns (`TurnDispatcher`). */
const SLOW_TURN_MS = 20;
const PAUSE_TURNS = 40;
/** An actor that does nothing for this long, in ms, waits for the manual clock. Files and servers reply sooner. */
const PATIENCE_MS = 100;
/** Maximum wait, in ms. If a program calls actors in a loop, they never finish. */
const MAX_MS = 2000;

/** Tells when actors have handled their messages. */
export class Activity implements ActorMetrics {
  /** Number of messages that actors have begun or finished to handle. */
  #steps = 0;
  /** Number of messages in progress, of requests without a reply, and of continuations (`ctx.reenterAfter`) that have not finished. */
  #pending = 0;
  /** Those of `#pending` that wait for the manual clock. */
  #waiting = 0;
  /** When `settled` last resolved, in ms of `performance.now`. */
  #settledAt = 0;

  /** Resolves when the actors have handled all messages, except those that wait for the manual clock. */
  async settled(): Promise<void> {
    let steps = this.#steps;
    let now = performance.now();
    const end = now + MAX_MS;
    let lastStepAt = now;
    // The code that ran before this call may have been a slow turn too.
    let quietTurns = now - this.#settledAt > SLOW_TURN_MS ? -PAUSE_TURNS : 0;
    while (now < end && (quietTurns < QUIET_TURNS || (this.#pending > this.#waiting && now - lastStepAt < PATIENCE_MS))) {
      await nextTurn();
      const turnMs = performance.now() - now;
      now += turnMs;
      quietTurns = turnMs > SLOW_TURN_MS ? -PAUSE_TURNS : quietTurns + 1;
      if (steps === this.#steps) continue;
      steps = this.#steps;
      lastStepAt = now;
      quietTurns = Math.min(quietTurns, 0);
    }
    this.#waiting = this.#pending;
    this.#settledAt = now;
  }

  /** Called before each message. */
  mailboxLength(): void {
    this.#steps++;
    this.#pending++;
  }

  messageReceived(): void {
    this.#steps++;
    this.#end();
  }

  continuationStarted(): void {
    this.#pending++;
  }

  continuationEnded(): void {
    this.#steps++;
    this.#end();
  }

  futureStarted(): void {
    this.#pending++;
  }

  futureCompleted(): void {
    this.#end();
  }

  futureTimedOut(): void {
    this.#end();
  }

  actorSpawned(): void {}
  actorStopped(): void {}
  actorRestarted(): void {}
  actorFailed(): void {}
  deadLetter(): void {}

  #end(): void {
    this.#pending--;
    this.#waiting = Math.min(this.#waiting, this.#pending);
  }
}
