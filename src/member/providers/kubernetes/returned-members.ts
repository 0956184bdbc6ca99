/**
 * Finds members that this process has removed, and that continue with the same id. The others still list such a member if they have missed
 * that its pod was not ready, if they ignore readiness (C# 1.0, 1.1), or if it is the only C# member.
 */
export class ReturnedMembers {
  readonly #returnMs: number;
  readonly #onReturned: (id: string) => Promise<void>;
  #listed: ReadonlySet<string> = new Set();
  /** Removed members whose pods still have their labels, by id. The timer runs while the member could be listed again. */
  readonly #removed = new Map<string, NodeJS.Timeout | undefined>();

  /** @param onReturned called after each `returnMs` in which a removed member could be listed again. It must not reject */
  constructor(returnMs: number, onReturned: (id: string) => Promise<void>) {
    this.#returnMs = returnMs;
    this.#onReturned = onReturned;
  }

  /**
   * @param listed ids of the members that are ready and not blocked
   * @param labeled ids in the labels of all running pods
   */
  update(listed: ReadonlySet<string>, labeled: ReadonlySet<string>): void {
    for (const id of this.#listed) if (!listed.has(id) && !this.#removed.has(id)) this.#removed.set(id, undefined);
    this.#listed = listed;
    for (const [id, timer] of this.#removed) {
      if (!listed.has(id)) clearTimeout(timer);
      if (!labeled.has(id)) this.#removed.delete(id);
      else this.#removed.set(id, listed.has(id) ? (timer ?? this.#startTimer(id)) : undefined);
    }
  }

  close(): void {
    this.update(new Set(), new Set());
  }

  #startTimer(id: string): NodeJS.Timeout {
    const timer = setTimeout(async () => {
      await this.#onReturned(id);
      if (this.#removed.get(id) === timer) timer.refresh();
    }, this.#returnMs);
    return timer;
  }
}
