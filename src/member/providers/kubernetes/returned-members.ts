import type { Listing, PodMember } from './listing.ts';

/**
 * Finds members that were not ready for a while, and continue with the same id. The others have not blocked such a member if they have missed
 * this, if they ignore readiness (C# 1.0, 1.1), or if it is the only C# member.
 */
export class ReturnedMembers {
  readonly #onReturned: (member: PodMember) => void;
  readonly #returnMs: number;
  /** Ids of the members in the last listing. */
  #listed: ReadonlySet<string> = new Set();
  /** Members whose pods still have their labels, by id. The timer runs while the pod is ready again. */
  readonly #removed = new Map<string, NodeJS.Timeout | undefined>();

  /** @param onReturned called when a member has been ready again for `returnMs` */
  constructor(returnMs: number, onReturned: (member: PodMember) => void) {
    this.#returnMs = returnMs;
    this.#onReturned = onReturned;
  }

  update({ members, notReady }: Pick<Listing, 'members' | 'notReady'>): void {
    const ready = new Map(members.map((each) => [each.member.id, each]));
    const waiting = new Set(notReady.map(({ member }) => member.id));
    for (const id of this.#listed) if (waiting.has(id) && !this.#removed.has(id)) this.#removed.set(id, undefined);
    this.#listed = new Set(ready.keys());
    for (const [id, timer] of this.#removed) {
      const member = ready.get(id);
      if (member !== undefined) this.#removed.set(id, timer ?? setTimeout(this.#onReturned, this.#returnMs, member));
      else {
        clearTimeout(timer);
        if (waiting.has(id)) this.#removed.set(id, undefined);
        else this.#removed.delete(id);
      }
    }
  }

  close(): void {
    this.update({ members: [], notReady: [] });
  }
}
