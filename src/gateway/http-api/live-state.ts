import type { ServerResponse } from 'node:http';
import { ProtogateError } from '../../common/errors.ts';
import type { Exchange } from './connections.ts';
import { COMMENT, streamEvents } from './event-stream.ts';

const INTERVAL_MS = 1000;
const MAX_VIEWERS = 50;

/** Sends the state of the gateway to all viewers once per second, as server-sent events. Sends a comment instead if `read` returns the same state. */
export class LiveState {
  readonly #read: () => Promise<object>;
  readonly #viewers = new Set<ServerResponse>();
  /** The last state and its event. All viewers share these bytes. */
  #last: { readonly state: object; readonly event: Buffer } | undefined;
  #sent: Buffer | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(read: () => Promise<object>) {
    this.#read = read;
  }

  /** Resolves when the stream has ended. @throws SHED if there are too many viewers; UNREACHABLE after `close` */
  async send(exchange: Exchange): Promise<void> {
    const { response, signal } = exchange;
    const event = await this.#event();
    signal.throwIfAborted();
    if (this.#isClosed) throw new ProtogateError('UNREACHABLE', 'the gateway is draining');
    if (this.#viewers.size >= MAX_VIEWERS) throw new ProtogateError('SHED', `there are already ${MAX_VIEWERS} readers of /v1/live`);
    this.#viewers.add(response);
    this.#timer ??= setInterval(() => void this.#sendAll(), INTERVAL_MS);
    await streamEvents(exchange, event);
    this.#viewers.delete(response);
    if (this.#viewers.size === 0) this.#stop();
  }

  /** Ends all streams, and accepts no more viewers. */
  close(): void {
    this.#isClosed = true;
    this.#endAll();
  }

  async #event(): Promise<Buffer> {
    const state = await this.#read();
    if (this.#last?.state !== state) this.#last = { state, event: Buffer.from(`event: state\ndata: ${JSON.stringify(state)}\n\n`) };
    return this.#last.event;
  }

  async #sendAll(): Promise<void> {
    try {
      const event = await this.#event();
      // A slow viewer misses some states. Otherwise they would fill the memory.
      for (const response of this.#viewers) if (!response.writableNeedDrain) response.write(event === this.#sent ? COMMENT : event);
      this.#sent = event;
    } catch {
      // The viewers connect again, and then get the error.
      this.#endAll();
    }
  }

  #endAll(): void {
    // The end of a stream would wait for a viewer that does not read.
    for (const response of this.#viewers) {
      if (response.writableNeedDrain) response.destroy();
      else response.end();
    }
    this.#viewers.clear();
    this.#stop();
  }

  #stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#last = undefined;
    this.#sent = undefined;
  }
}
