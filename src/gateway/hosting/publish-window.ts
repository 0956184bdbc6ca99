import { ProtogateError } from '../../common/errors.ts';
import type { Socket } from '../nats/client/socket.ts';

export interface PublishWindowOptions {
  readonly maxBytes: number;
  /** Configuration key of the limit, for the error text. */
  readonly setting: string;
}

/** Messages published in one turn of the event loop over one connection. */
interface Batch {
  readonly socket: Socket;
  readonly confirmed: Promise<void>;
  bytes: number;
}

/**
 * Limits the number of published bytes that the server has not received yet. Without this limit, the client library would fill the memory
 * when a server stops reading. One PING confirms everything that was published in the same turn.
 */
export class PublishWindow {
  readonly #options: PublishWindowOptions;
  #batch: Batch | undefined;
  #bytes = 0;

  constructor(options: PublishWindowOptions) {
    this.#options = options;
  }

  /** Call before publishing. @throws ProtogateError SHED when the limit is reached */
  makeRoom(bytes: number): void {
    const { maxBytes, setting } = this.#options;
    if (this.#bytes > 0 && this.#bytes + bytes > maxBytes) {
      throw new ProtogateError(
        'SHED',
        `${this.#bytes} bytes wait for the NATS server, the limit is ${maxBytes} (${setting}); try again later`,
      );
    }
  }

  /** Call after publishing, in the same turn. Resolves when the server has received the message. Rejects when the connection is lost. */
  confirm(socket: Socket, bytes: number): Promise<void> {
    if (this.#batch?.socket !== socket) this.#batch = this.#startBatch(socket);
    this.#batch.bytes += bytes;
    this.#bytes += bytes;
    return this.#batch.confirmed;
  }

  #startBatch(socket: Socket): Batch {
    const confirm = async () => {
      // Send the PING after all messages of this turn.
      await undefined;
      if (this.#batch === batch) this.#batch = undefined;
      try {
        await socket.flush();
      } finally {
        this.#bytes -= batch.bytes;
      }
    };
    const batch: Batch = { socket, confirmed: confirm(), bytes: 0 };
    // Some callers do not wait for the confirmation.
    batch.confirmed.catch(() => {});
    return batch;
  }
}
