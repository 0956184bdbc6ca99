import { ProtogateError } from '../../common/errors.ts';
import { type Deferred, deferred } from '../../common/waiting.ts';
import type { FrameLimits, OutgoingEnvelope, WireForm } from '../wire/index.ts';
import { Outbox } from './outbox.ts';
import type { RemoteStats } from './stats.ts';

/** The stream that frames are written to. It was opened by this node or by a client. */
export interface FrameSink {
  /** `done` is called when the frame was passed to the network, or when the stream has ended. */
  write(frame: Uint8Array, done: () => void): void;
}

export interface FrameWriterOptions {
  readonly outboxBytes: number;
  readonly frame: FrameLimits;
}

/**
 * Writes the messages for one peer to its stream. Messages of one turn of the event loop share a frame. While a write is in progress, new
 * messages are collected for the next frame (remote.md §3.7). Without a stream, all messages wait.
 */
export class FrameWriter {
  readonly #options: FrameWriterOptions;
  readonly #stats: RemoteStats;
  readonly #outbox: Outbox;
  #sink: FrameSink | undefined;
  #form: WireForm = 'S';
  /** Incremented for each stream, to ignore late events of earlier ones. */
  #generation = 0;
  #writing = false;
  #flushScheduled = false;
  #flushed: Deferred | undefined;

  constructor(options: FrameWriterOptions, stats: RemoteStats) {
    this.#options = options;
    this.#stats = stats;
    this.#outbox = new Outbox(options.outboxBytes);
  }

  get waiting(): { readonly messages: number; readonly bytes: number } {
    return { messages: this.#outbox.length, bytes: this.#outbox.bytes };
  }

  get isEmpty(): boolean {
    return this.#outbox.length === 0;
  }

  get form(): WireForm {
    return this.#form;
  }

  /** Returns an error if the message was not accepted. */
  add(envelope: OutgoingEnvelope, urgent: boolean): ProtogateError | undefined {
    if (!this.#outbox.add(envelope, urgent)) {
      return new ProtogateError(
        'SHED',
        `too many messages for ${envelope.target.address}: ${this.#outbox.bytes} bytes are already waiting`,
      );
    }
    if (this.#sink !== undefined) this.#scheduleFlush(urgent);
    return undefined;
  }

  /** Writes the waiting messages, and all later ones, to this stream. */
  open(sink: FrameSink, form: WireForm): void {
    this.#sink = sink;
    this.#form = form;
    this.#flush();
  }

  /** Call this method when the stream has ended. Messages then wait for the next stream. */
  close(): void {
    this.#generation++;
    this.#writing = false;
    this.#outbox.onWritten();
    this.#sink = undefined;
  }

  /** Removes and returns the waiting messages. */
  drain(): readonly OutgoingEnvelope[] {
    const waiting = this.#outbox.drain();
    this.#resolveFlushed();
    return waiting;
  }

  /** Resolves when every waiting message was passed to the network or has failed. */
  flushed(): Promise<void> {
    if (this.#sink === undefined || (this.isEmpty && !this.#writing)) return Promise.resolve();
    this.#flushed ??= deferred();
    return this.#flushed.promise;
  }

  #resolveFlushed(): void {
    this.#flushed?.resolve();
    this.#flushed = undefined;
  }

  #scheduleFlush(urgent: boolean): void {
    if (this.#writing) return;
    // Write before any mailbox runs, because a message handler can block the event loop.
    if (urgent) queueMicrotask(this.#flushNow);
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    // Write after this turn of the event loop, so that all messages of the turn share a frame.
    setImmediate(this.#flushNow);
  }

  readonly #flushNow = (): void => {
    this.#flushScheduled = false;
    this.#flush();
  };

  #flush(): void {
    if (this.#writing || this.#sink === undefined) return;
    if (this.isEmpty) {
      this.#resolveFlushed();
      return;
    }
    const { frame, count } = this.#outbox.nextFrame(this.#form, this.#options.frame);
    const stats = this.#stats;
    stats.framesSent++;
    stats.envelopesSent += count;
    stats.bytesSent += frame.length;
    this.#writing = true;
    const generation = this.#generation;
    this.#sink.write(frame, () => {
      if (generation !== this.#generation) return;
      this.#writing = false;
      this.#outbox.onWritten();
      this.#flush();
    });
  }
}
