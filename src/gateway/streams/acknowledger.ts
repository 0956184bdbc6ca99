import type { NatsConnection } from '../nats/client/connection.ts';
import type { StreamMessage } from '../nats/client/jetstream.ts';

const ACK = Buffer.from('+ACK');
const NAK = Buffer.from('-NAK');
const TERM = Buffer.from('+TERM');
const IN_PROGRESS = Buffer.from('+WPI');

/** Maximum number of acknowledgements sent together. */
const BATCH_SIZE = 32;
/** How long a smaller batch waits for more acknowledgements. */
const BATCH_DELAY_MS = 1;

interface Acknowledgement {
  readonly reply: string;
  readonly verb: Uint8Array;
}

/** Acknowledges JetStream messages over the current connection, which can differ from the one that delivered them. */
export class Acknowledger {
  readonly #connection: NatsConnection;
  readonly #isBusy: () => boolean;
  #batch: Acknowledgement[] = [];
  #timer: NodeJS.Timeout | undefined;
  /** Acknowledgements that could not be sent because there was no connection, by reply subject. */
  readonly #pending = new Map<string, Uint8Array>();

  /** `isBusy` returns true while other messages are in flight. A batch can then wait a moment without delaying the next delivery. */
  constructor(connection: NatsConnection, isBusy: () => boolean) {
    this.#connection = connection;
    this.#isBusy = isBusy;
  }

  /** Acknowledges a message that was handled. */
  ack(message: StreamMessage): void {
    this.#queue(message, ACK);
  }

  /** Tells the server not to deliver the message again, although it was not handled. */
  term(message: StreamMessage): void {
    this.#queue(message, TERM);
  }

  /** Makes the server deliver the message again after the delay, to any gateway. */
  nak(message: StreamMessage, delayMs = 0): void {
    this.#send(message, delayMs === 0 ? NAK : Buffer.from(`-NAK ${JSON.stringify({ delay: delayMs * 1e6 })}`));
  }

  /** Restarts the ack wait of the server. */
  inProgress(message: StreamMessage): void {
    this.#send(message, IN_PROGRESS);
  }

  /** Sends the acknowledgements that could not be sent because there was no connection. */
  sendPending(): void {
    for (const [reply, verb] of this.#pending) this.#connection.publish(reply, verb);
    this.#pending.clear();
  }

  /** Call it when the stream was deleted. A new stream can have other messages with the same sequences. */
  discardPending(): void {
    this.#pending.clear();
  }

  /** Sends the current batch. */
  readonly flush = (): void => {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const batch = this.#batch;
    this.#batch = [];
    for (const { reply, verb } of batch) if (this.#connection.publish(reply, verb) !== 'sent') this.#pending.set(reply, verb);
  };

  /**
   * Collects acknowledgements and sends them together. After each acknowledgement, the server delivers another message. If acknowledgements
   * were sent one by one, each of them would cost a write and a read on both sides. That would take longer than the rest of the work for a
   * message.
   */
  #queue(message: StreamMessage, verb: Uint8Array): void {
    const count = this.#batch.push({ reply: message.reply as string, verb });
    if (count === 1) setImmediate(this.#flushOrWait);
    else if (count === BATCH_SIZE) setImmediate(this.flush);
  }

  /** Runs in the check phase, after all replies of this turn of the event loop. */
  readonly #flushOrWait = (): void => {
    if (this.#isBusy() && this.#batch.length < BATCH_SIZE) this.#timer ??= setTimeout(this.flush, BATCH_DELAY_MS);
    else this.flush();
  };

  #send(message: StreamMessage, verb: Uint8Array): void {
    this.#connection.publish(message.reply as string, verb);
  }
}
