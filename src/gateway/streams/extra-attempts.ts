import { toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import { pause } from '../../common/waiting.ts';
import type { GrainCall } from '../api/cluster-client.ts';
import type { CallNames, Clusters } from '../api/clusters.ts';
import type { Message } from '../nats/client/message.ts';
import type { DeadLetterPublisherOptions } from './dead-letter-publisher.ts';

export interface ExtraAttemptsOptions extends DeadLetterPublisherOptions {
  readonly clusters: Pick<Clusters, 'hasConfirmed'>;
  /** Resolves with true if the actor has confirmed the message. @param sequence in the original stream */
  readonly call: (message: Message, sequence: number) => Promise<boolean>;
}

/** The dead letters of one kind. */
interface Waiting {
  readonly names: CallNames;
  /** When the first of them failed, in ms of `performance.now`. */
  readonly sinceMs: number;
  /** In the dead-letter stream. */
  readonly sequences: number[];
}

const CHECK_MS = 1000;
/** Further dead letters of a kind get no extra attempt. */
const MAX_WAITING = 100_000;
/** Number of attempts at the same time. */
const BATCH_SIZE = 8;

/**
 * The gateway does not see every outage. For example, a program that is down looks like a program that ignores a message, if another client
 * subscribes to its subject. So a message that got no reply becomes a dead letter in both cases, and keeps no other message out. When its
 * kind confirms a call again, the dead letter gets one more attempt.
 */
export class ExtraAttempts {
  readonly #options: ExtraAttemptsOptions;
  /** By the name of the kind. Only kinds that had a host get here, so messages cannot make up names. */
  readonly #waiting = new Map<string, Waiting>();
  readonly #stop = new AbortController();
  #loop: Promise<void> | undefined;

  constructor(options: ExtraAttemptsOptions) {
    this.#options = options;
  }

  /** @param failedMs when the last attempt failed, in ms of `performance.now` */
  add({ kind, membership }: GrainCall, sequence: number, failedMs: number): void {
    const waiting = this.#waiting.get(kind) ?? { names: { kind, membership }, sinceMs: failedMs, sequences: [] };
    this.#waiting.set(kind, waiting);
    if (waiting.sequences.length < MAX_WAITING) waiting.sequences.push(sequence);
    this.#loop ??= this.#run();
  }

  /** Resolves when the attempts in progress have ended. The other dead letters stay where they are. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { clusters } = this.#options;
    const { signal } = this.#stop;
    while (this.#waiting.size > 0 && (await pause(CHECK_MS, signal))) {
      for (const [kind, { names, sinceMs, sequences }] of this.#waiting) {
        if (!clusters.hasConfirmed(names, sinceMs)) continue;
        this.#waiting.delete(kind);
        while (sequences.length > 0 && !signal.aborted)
          await Promise.all(sequences.splice(0, BATCH_SIZE).map((each) => this.#attempt(each)));
      }
    }
    this.#loop = undefined;
  }

  /** Calls the actor of a dead letter, and removes the letter if the actor confirms it. Never rejects. */
  async #attempt(sequence: number): Promise<void> {
    const { deadLetter, stream, durable, call, logger } = this.#options;
    if (deadLetter === 'drop') return;
    try {
      const { letter, message } = await deadLetter.queue.messageOf(deadLetter.stream, sequence);
      // A recreated dead-letter stream has other letters with the same sequences.
      if (letter.stream !== stream || letter.durable !== durable || !(await call(message, letter.streamSequence))) return;
      await deadLetter.queue.remove(deadLetter.stream, sequence);
      limited(logger, `extra attempt ${stream} ${durable}`)?.info(
        { stream, sequence },
        'removed a dead letter: its actor has confirmed it',
      );
    } catch (thrown) {
      const text = `the extra attempt for a dead letter has not completed: ${toError(thrown).message}`;
      limited(logger, `extra attempt ${stream} ${durable}`, 'failed')?.info({ stream, sequence }, text);
    }
  }
}
