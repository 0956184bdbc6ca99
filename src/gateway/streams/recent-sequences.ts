/**
 * Remembers recent messages without allocating. Sequence n is stored in slot n modulo `size`, where a later sequence replaces it. The time is
 * compared too, because a recreated stream has the same sequences, and the library can continue to pull from it silently.
 */
export class RecentSequences {
  readonly #sequences: Float64Array;
  readonly #times: Float64Array;

  constructor(size: number) {
    this.#sequences = new Float64Array(size);
    this.#times = new Float64Array(size);
  }

  add(sequence: number, timestampNanos: number): void {
    const slot = sequence % this.#sequences.length;
    this.#sequences[slot] = sequence;
    this.#times[slot] = timestampNanos;
  }

  has(sequence: number, timestampNanos: number): boolean {
    const slot = sequence % this.#sequences.length;
    return this.#sequences[slot] === sequence && this.#times[slot] === timestampNanos;
  }
}
