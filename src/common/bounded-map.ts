import { makeRoom } from './make-room.ts';

export interface Bounds<Key, Value> {
  readonly maxEntries: number;
  /** Maximum memory of all entries. One entry may always be larger. */
  readonly maxBytes: number;
  /** Memory of an entry in bytes: see `heldBytes`. Must always return the same number for the same entry. */
  sizeOf(key: Key, value: Value): number;
  /** Called for each entry that was removed or replaced. */
  onRemoved?(key: Key, value: Value): void;
}

/**
 * A cache with a maximum number of entries and a maximum size in bytes. When it is full, `set` removes the oldest entries.
 *
 * The package lru-cache 11 does not fit: it clears all its slots each time its last entry is deleted. With 100,000 slots, one `set` and
 * `delete` then take 420 µs instead of 0.2 µs.
 */
export class BoundedMap<Key, Value> {
  readonly #bounds: Bounds<Key, Value>;
  readonly #entries = new Map<Key, Value>();
  #bytes = 0;

  constructor(bounds: Bounds<Key, Value>) {
    this.#bounds = bounds;
  }

  get size(): number {
    return this.#entries.size;
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  values(): IterableIterator<Value> {
    return this.#entries.values();
  }

  /** Adds an entry as the newest one. Replaces the entry with the same key. */
  set(key: Key, value: Value): void {
    const { maxBytes, maxEntries, sizeOf } = this.#bounds;
    const remove = (oldest: Key) => void this.delete(oldest);
    const bytes = sizeOf(key, value);
    this.delete(key);
    makeRoom(this.#entries, maxEntries, remove);
    while (this.#entries.size > 0 && this.#bytes + bytes > maxBytes) makeRoom(this.#entries, this.#entries.size, remove);
    this.#bytes += bytes;
    this.#entries.set(key, value);
  }

  /** Returns false if there is no such entry. */
  delete(key: Key): boolean {
    const value = this.#entries.get(key);
    if (value === undefined) return false;
    this.#entries.delete(key);
    this.#bytes -= this.#bounds.sizeOf(key, value);
    this.#bounds.onRemoved?.(key, value);
    return true;
  }

  clear(): void {
    for (const key of this.#entries.keys()) this.delete(key);
  }
}
