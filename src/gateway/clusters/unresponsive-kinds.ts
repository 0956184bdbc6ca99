import { ProtogateError } from '../../common/errors.ts';
import { detached } from '../../common/excerpt.ts';
import { makeRoom } from '../../common/make-room.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';

/** The error of a call if no actor of the kind replies. In this case, the message of the call is not the cause. */
export class KindUnresponsive extends ProtogateError {}

/** A kind is unresponsive if this many of its actors did not reply and no other actor replied in between. */
const MIN_ACTORS = 10;

/**
 * Records which actors did not reply since the last reply of their kind. It never blocks calls: otherwise one caller with failing calls could
 * block all others.
 */
export class UnresponsiveKinds {
  readonly #actors = new Map<string, Set<string>>();

  /** Call this for every reply, including errors of the actor. */
  onReply(membership: string, kind: string): void {
    // The map is nearly always empty, so this costs a call almost nothing.
    if (this.#actors.size > 0) this.#actors.delete(keyOf(membership, kind));
  }

  /** Call this if an actor did not reply. @returns whether the kind is unresponsive */
  onNoReply(membership: string, kind: string, identity: string): boolean {
    const key = keyOf(membership, kind);
    let actors = this.#actors.get(key);
    if (actors === undefined) {
      actors = new Set();
      makeRoom(this.#actors, MAX_KINDS);
      this.#actors.set(key, actors);
    }
    if (actors.size < MIN_ACTORS) actors.add(detached(identity));
    return actors.size === MIN_ACTORS;
  }
}

function keyOf(membership: string, kind: string): string {
  return `${membership} ${kind}`;
}
