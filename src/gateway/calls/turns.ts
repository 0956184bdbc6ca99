/** Bodies above this size count as large. Decoding a large body takes between half a millisecond and some hundred milliseconds. */
export const LARGE_BODY_BYTES = 16 * 1024;
/** Maximum number of consecutive turns of the event loop in which sockets are read and no large body is decoded. */
const MAX_POSTPONED = 16;
/**
 * Pause after a large body, as a fraction of the time that the body took. In the pause, other calls continue: they need several turns of
 * the event loop.
 */
const REST = 0.25;
const MAX_REST_MS = 50;
/** When no body waits and more groups than this are known, all are forgotten. */
const MAX_IDLE_GROUPS = 1000;

/**
 * Handles each large body in a separate turn of the event loop, with a pause after it, so that sockets, timers and peers are served in
 * between. While more bodies arrive, sockets are read first, because a NATS server disconnects clients that read too slowly.
 * Use one instance per gateway: the turns of several instances would follow each other without a pause.
 */
export class Turns {
  readonly #waiting = new Map<string, (() => void)[]>();
  /** Time used by each group, in ms. A group gets no advantage from the time in which it was idle. */
  readonly #taken = new Map<string, number>();
  #leastTaken = 0;
  /** The group of the current turn. */
  #group = '';
  #isScheduled = false;
  /** When the turn of the last body began; undefined after its pause. */
  #beganMs: number | undefined;
  /** Whether a large body arrived in this turn. */
  #arrived = false;
  #postponed = 0;

  /** Does work on a body: at once if the body is small, otherwise in a turn of its own. See `next`. */
  run<T>(group: string, bytes: number, work: () => T): T | Promise<Awaited<T>> {
    return bytes > LARGE_BODY_BYTES ? (this.next(group).then(work) as Promise<Awaited<T>>) : work();
  }

  /**
   * Resolves in a separate turn of the event loop. The group that has used the least time comes first. Within a group, the first caller
   * comes first.
   */
  next(group: string): Promise<void> {
    this.#arrived = true;
    return new Promise((resolve) => {
      const others = this.#waiting.get(group);
      if (others === undefined) {
        this.#waiting.set(group, [resolve]);
        this.#taken.set(group, Math.max(this.#taken.get(group) ?? 0, this.#leastTaken));
      } else others.push(resolve);
      if (this.#isScheduled) return;
      this.#isScheduled = true;
      setImmediate(this.#turn);
    });
  }

  readonly #turn = (): void => {
    const tookMs = this.#beganMs === undefined ? 0 : performance.now() - this.#beganMs;
    if (tookMs > 0) this.#taken.set(this.#group, (this.#taken.get(this.#group) as number) + tookMs);
    const restMs = REST * tookMs;
    this.#beganMs = undefined;
    if (restMs >= 1) {
      setTimeout(this.#turn, Math.min(restMs, MAX_REST_MS));
      return;
    }
    this.#isScheduled = this.#waiting.size > 0;
    if (!this.#isScheduled) {
      if (this.#taken.size > MAX_IDLE_GROUPS) this.#taken.clear();
      return;
    }
    setImmediate(this.#turn);
    const waits = this.#arrived && this.#postponed < MAX_POSTPONED;
    this.#arrived = false;
    this.#postponed = waits ? this.#postponed + 1 : 0;
    if (waits) return;
    this.#beganMs = performance.now();
    this.#shift()();
  };

  #shift(): () => void {
    this.#leastTaken = Number.POSITIVE_INFINITY;
    for (const group of this.#waiting.keys()) {
      const taken = this.#taken.get(group) as number;
      if (taken < this.#leastTaken) [this.#leastTaken, this.#group] = [taken, group];
    }
    const first = this.#waiting.get(this.#group) as (() => void)[];
    if (first.length === 1) this.#waiting.delete(this.#group);
    return first.shift() as () => void;
  }
}
