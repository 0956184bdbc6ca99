import { BoundedMap } from '../../../common/bounded-map.ts';
import { heldBytes } from '../../../common/byte-budget.ts';
import { detached } from '../../../common/excerpt.ts';
import type { PID } from '../../actor/pid.ts';

/** Average memory per entry, in bytes. Normal entries need a third of it. */
const BYTES_PER_ENTRY = 1024;

interface Location {
  readonly identity: string;
  readonly kind: string;
  readonly pid: PID;
}

/**
 * Caches the locations of activations. When the cache is full, the oldest tenth is removed. Entries are also removed when their member
 * leaves, when a request becomes a dead letter, and when a peer broadcasts that the activation stopped (cluster.md §5.6).
 */
export class PidCache {
  readonly #byKind = new Map<string, Map<string, PID>>();
  readonly #byPid: BoundedMap<string, Location>;

  /** `capacity`: maximum number of entries. */
  constructor(capacity: number) {
    this.#byPid = new BoundedMap({
      maxEntries: capacity,
      maxBytes: capacity * BYTES_PER_ENTRY,
      sizeOf: (key, { identity, pid }) => heldBytes(key, identity, pid.id),
      onRemoved: (_, { identity, kind }) => this.#byKind.get(kind)?.delete(identity),
    });
  }

  get size(): number {
    return this.#byPid.size;
  }

  get(identity: string, kind: string): PID | undefined {
    return this.#byKind.get(kind)?.get(identity);
  }

  set(identity: string, kind: string, pid: PID): void {
    identity = detached(identity);
    this.remove(identity, kind);
    const location = { identity, kind, pid: pid.withRequestId(0) };
    this.#byPid.set(pid.toString(), location);
    const ofKind = this.#byKind.get(kind);
    if (ofKind === undefined) this.#byKind.set(kind, new Map([[identity, location.pid]]));
    else ofKind.set(identity, location.pid);
  }

  remove(identity: string, kind: string): void {
    const pid = this.get(identity, kind);
    if (pid !== undefined) this.removePid(pid);
  }

  /** Removes this activation, but not a newer one of the same identity, because the report that the old one stopped may arrive late. */
  removePid(pid: PID): void {
    this.#byPid.delete(pid.toString());
  }

  removeAddress(address: string): void {
    this.retain((pid) => pid.address !== address);
  }

  /** Drops every entry for which `keep` returns false. */
  retain(keep: (pid: PID, identity: string, kind: string) => boolean): void {
    for (const { identity, kind, pid } of this.#byPid.values()) if (!keep(pid, identity, kind)) this.removePid(pid);
  }
}
