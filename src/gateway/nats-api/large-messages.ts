import { setTimeout as delay } from 'node:timers/promises';
import { LARGE_BODY_BYTES, type Turns } from '../calls/turns.ts';
import { type Message, sizeOf } from '../nats/client/message.ts';

export interface LargeMessagesOptions {
  readonly turns: Turns;
  /** Messages with the same key stay in order. */
  readonly keyOf: (message: Message) => string;
  /**
   * Large messages of different groups take turns, and each group gets a fair share of the memory. A message that waits behind another
   * message belongs to the group of that message.
   */
  readonly groupOf: (message: Message) => string;
  /** Whether the message would be accepted now. */
  readonly hasRoom: (message: Message) => boolean;
  /** Must not throw. */
  readonly handle: (message: Message) => void;
  /** Called for messages that exceed the memory limit. Must not throw. */
  readonly reject: (message: Message) => void;
}

/** A large message, and the messages with the same key that arrived after it. */
interface Queue {
  readonly group: string;
  readonly messages: Message[];
}

/** Maximum bytes of all waiting messages. The limit is the same as the default buffer of a NATS server for one client. */
export const MAX_WAITING_BYTES = 64 * 1024 ** 2;
/** Memory of a message besides its content. */
const MESSAGE_OVERHEAD_BYTES = 1024;
/** A message is rejected if its group already uses at least this many times the memory that is still free. */
const MAX_GROUP_SHARE = 4;
/** Maximum time per turn for handling the small messages that waited behind a large message. */
const MAX_TURN_MS = 10;
const RETRY_MS = 10;
/**
 * Maximum number of checks, one every `RETRY_MS`, for room for the waiting messages of one key. Afterwards it rejects these messages, because the
 * actor probably hangs.
 */
const MAX_RETRIES = 500;

/** Gives each large message its own turn of the event loop. Later messages with the same key wait, all others are handled immediately. */
export class LargeMessages {
  readonly #options: LargeMessagesOptions;
  /** Queues by key. */
  readonly #queues = new Map<string, Queue>();
  /** Waiting bytes by group. */
  readonly #bytes = new Map<string, number>();
  #totalBytes = 0;

  constructor(options: LargeMessagesOptions) {
    this.#options = options;
  }

  add(message: Message): void {
    const { handle, reject, keyOf, groupOf } = this.#options;
    const queue = this.#queues.size === 0 ? undefined : this.#queues.get(keyOf(message));
    if (queue === undefined && !isLarge(message)) {
      handle(message);
      return;
    }
    const group = queue?.group ?? groupOf(message);
    const free = MAX_WAITING_BYTES - this.#totalBytes;
    const bytes = sizeOf(message) + MESSAGE_OVERHEAD_BYTES;
    if (bytes > free || (this.#bytes.get(group) ?? 0) >= MAX_GROUP_SHARE * free) {
      reject(message);
      return;
    }
    this.#addBytes(group, bytes);
    if (queue === undefined) void this.#process(keyOf(message), { group, messages: [message] });
    else queue.messages.push(message);
  }

  /** Resolves when no message waits. */
  async idle(): Promise<void> {
    while (this.#queues.size > 0) await new Promise((resolve) => setImmediate(resolve));
  }

  async #process(key: string, queue: Queue): Promise<void> {
    const { turns, hasRoom, handle } = this.#options;
    const { group, messages } = queue;
    this.#queues.set(key, queue);
    let retries = 0;
    // If all small messages were handled together, they would exceed the in-flight limit, although there was room when each of them arrived.
    const mustWait = (message: Message) => !isLarge(message) && retries < MAX_RETRIES && !hasRoom(message);
    for (let next = messages[0]; next !== undefined; next = messages[0]) {
      if (mustWait(next)) {
        retries++;
        await delay(RETRY_MS);
        continue;
      }
      // Small messages form their own group. Otherwise they would wait for all large messages of their kind.
      await turns.next(isLarge(next) ? group : `small ${group}`);
      const endMs = performance.now() + MAX_TURN_MS;
      let handled = 0;
      do {
        this.#addBytes(group, -sizeOf(next) - MESSAGE_OVERHEAD_BYTES);
        handle(next);
        next = messages[++handled];
      } while (next !== undefined && !isLarge(next) && performance.now() < endMs && !mustWait(next));
      messages.splice(0, handled);
    }
    this.#queues.delete(key);
  }

  #addBytes(group: string, bytes: number): void {
    this.#totalBytes += bytes;
    const total = (this.#bytes.get(group) ?? 0) + bytes;
    if (total === 0) this.#bytes.delete(group);
    else this.#bytes.set(group, total);
  }
}

function isLarge({ data }: Message): boolean {
  return data.length > LARGE_BODY_BYTES;
}
