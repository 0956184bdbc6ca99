/** Remembers recent sequences without allocating. Sequence n is stored in slot n modulo `size`, where a later sequence replaces it. */
export class RecentSequences {
  readonly #slots: Float64Array;

  constructor(size: number) {
    this.#slots = new Float64Array(size);
  }

  add(sequence: number): void {
    this.#slots[sequence % this.#slots.length] = sequence;
  }

  has(sequence: number): boolean {
    return this.#slots[sequence % this.#slots.length] === sequence;
  }

  clear(): void {
    this.#slots.fill(0);
  }
}
