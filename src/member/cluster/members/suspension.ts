import { firstInCallback } from '../../../common/first-in-callback.ts';
import { within } from '../../../common/waiting.ts';
import type { ActorSystem, Timer } from '../../actor/index.ts';

/** How often the time is noted, in ms. */
const NOTE_INTERVAL_MS = 500;
/** The shortest usual TTL is 3 s, and it is renewed every second. So a shorter break cannot end the membership. */
const SUSPENDED_MS = 2000;
/** Time limit of the check, in ms. C# callers wait as long for an activation. */
const CHECK_MS = 5000;
/** Members give up a request for an activation after 5 s. One second less, because the message also needed time to arrive. */
const OUTDATED_MS = 4000;
/** How long after the check messages from the time of the break may still be waiting, in ms. */
const BACKLOG_MS = 1000;

/**
 * Detects that this process did not run for a while: it was suspended (SIGSTOP), its container or machine was paused, or the event loop was
 * blocked. Other members may have removed this one in the meantime, and own its identities. If it now handled the requests that arrived during
 * the break, actors would run twice. So messages and lookups wait until the provider has checked the registration.
 */
export class Suspension {
  readonly #system: ActorSystem;
  readonly #checkRegistration: () => Promise<void>;
  /** Wall clock, because the monotonic clock of Linux stops while the machine sleeps. */
  #lastNoted = 0;
  #timer: Timer | undefined;
  #check: Promise<void> | undefined;
  readonly #isFirst = firstInCallback();
  /** When the last break began. Wall clock. */
  #brokeAt = 0;
  /** When all messages from that time are handled. Monotonic, because the wall clock can be set back. */
  #backlogUntil = 0;

  /** @param checkRegistration reports an eviction before it resolves */
  constructor(system: ActorSystem, checkRegistration: () => Promise<void>) {
    this.#system = system;
    this.#checkRegistration = checkRegistration;
  }

  start(): void {
    this.#lastNoted = Date.now();
    this.#noteLater();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Returns undefined if messages can be handled now, else a promise that resolves when they can. Call it before each frame: after a break,
   * Node.js reads the sockets before it runs the timers. It reads the clock once per callback of the event loop, because a callback sees no
   * messages that arrive during a break.
   */
  readonly over = (): Promise<void> | undefined => {
    if (this.#isFirst()) this.#note();
    return this.#check;
  };

  /** Whether this process certainly is still a member. Reads the clock, because this callback itself may have taken seconds. */
  readonly isMember = (): boolean => {
    this.#note();
    return this.#check === undefined;
  };

  /** Whether a message that is handled now may be so old that its sender has given up, because it arrived during a break. */
  readonly hasOutdatedMessages = (): boolean => {
    const isBacklog = this.#check !== undefined || this.#system.nodeClock.now() < this.#backlogUntil;
    return isBacklog && Date.now() - this.#brokeAt >= OUTDATED_MS;
  };

  #note(): void {
    if (this.#timer === undefined) return;
    const now = Date.now();
    const elapsedMs = now - this.#lastNoted;
    this.#lastNoted = now;
    if (elapsedMs >= SUSPENDED_MS) this.#startCheck(elapsedMs);
  }

  #startCheck(elapsedMs: number): void {
    if (this.#check === undefined) this.#brokeAt = this.#lastNoted - elapsedMs;
    this.#system.logger.warn({ elapsedMs }, 'this process did not run for a while: checking whether it is still a member');
    const end = () => {
      // Another break may have started another check.
      if (this.#check !== check) return;
      this.#check = undefined;
      this.#backlogUntil = this.#system.nodeClock.now() + BACKLOG_MS;
    };
    // Messages must not wait forever, even if a provider breaks its contract and rejects.
    const check = within(this.#checkRegistration(), CHECK_MS).then(end, end);
    this.#check = check;
  }

  #noteLater(): void {
    this.#timer = this.#system.nodeClock.setTimer(() => {
      void this.over();
      this.#noteLater();
    }, NOTE_INTERVAL_MS);
    this.#timer.unref();
  }
}
