import { isDeepStrictEqual } from 'node:util';
import { digest, type Receipt } from './receipts.ts';
import type { Snapshot, Storage } from './storage.ts';

interface RewoundPart {
  /** Digests of the stored changes that the method has not made again yet. */
  readonly expected: string[];
  readonly latest: Snapshot;
}

/** Identifies a change in `Receipt.progress`. */
export function digestOf({ bytes }: Snapshot): string {
  return bytes === undefined ? '' : digest(bytes);
}

/**
 * Runs a call again that has stored changes but has not ended, for example because its process died between `save` and the reply. The method sees
 * the state that it saw the first time, and makes the same changes in memory only. So it completes the rest of its work, and has the right reply.
 */
export class Replay {
  readonly #parts = new Map<Storage, RewoundPart>();

  /** Shows the actor an earlier snapshot. */
  rewind(storage: Storage, earlier: Snapshot, { changes }: NonNullable<Receipt['progress']>): void {
    this.#parts.set(storage, { expected: [...changes], latest: storage.current! });
    storage.current = earlier;
  }

  /**
   * - `stored`: the first attempt has stored this change. It is now made in memory.
   * - `new`: the first attempt did not get this far.
   * - `different`: the method has computed another change, or it continues from a state that other calls have changed since.
   */
  take(storage: Storage, change: Snapshot): 'stored' | 'new' | 'different' {
    const part = this.#parts.get(storage);
    if (part === undefined) return 'new';
    if (part.expected[0] !== digestOf(change)) return 'different';
    part.expected.shift();
    const isLatest = part.expected.length === 0 && change.count === part.latest.count && isDeepStrictEqual(change.value, part.latest.value);
    storage.current = isLatest ? part.latest : change;
    if (isLatest) this.#parts.delete(storage);
    return 'stored';
  }

  /** Returns to the latest snapshots. False if the method has left out a stored change. */
  finish(): boolean {
    const parts = [...this.#parts];
    this.#parts.clear();
    for (const [storage, { latest }] of parts) storage.current = latest;
    return parts.every(([, { expected }]) => expected.length === 0);
  }
}
