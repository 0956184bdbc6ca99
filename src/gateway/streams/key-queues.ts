export interface Sequenced {
  /** Sequence in the stream. */
  readonly sequence: number;
}

/** One queue per key, in stream order. The head may be in progress, all other items wait. A queue exists only while it has items. */
export class KeyQueues<T extends Sequenced> {
  readonly #isStarted: (item: T) => boolean;
  readonly #queues = new Map<string, T[]>();

  /** `isStarted`: whether work on the head has started, so that no item can be inserted before it. */
  constructor(isStarted: (item: T) => boolean) {
    this.#isStarted = isStarted;
  }

  add(key: string, item: T): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) {
      this.#queues.set(key, [item]);
      return;
    }
    const first = this.#isStarted(queue[0] as T) ? 1 : 0;
    // Search from the end: nearly all items arrive in order.
    let index = queue.length;
    while (index > first && (queue[index - 1] as T).sequence > item.sequence) index--;
    queue.splice(index, 0, item);
  }

  remove(key: string, item: T): void {
    const queue = this.#queues.get(key) ?? [];
    const index = queue.indexOf(item);
    if (index >= 0) queue.splice(index, 1);
    if (queue.length === 0) this.#queues.delete(key);
  }

  head(key: string): T | undefined {
    return this.#queues.get(key)?.[0];
  }

  /** All items of one key, the head first. */
  all(key: string): readonly T[] {
    return this.#queues.get(key) ?? [];
  }

  heads(): readonly T[] {
    return [...this.#queues.values()].map(([head]) => head as T);
  }
}
