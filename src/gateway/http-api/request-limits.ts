import { CallCapacity, type CallTarget } from '../api/call-capacity.ts';
import { readBody } from './body.ts';
import type { Connections, Exchange } from './connections.ts';
import type { HttpApiOptions } from './http-api.ts';

/** Limits the bodies in memory and the work in flight, for all requests together. */
export class RequestLimits {
  readonly #maxPayloadBytes: number;
  readonly #capacity: CallCapacity;
  readonly #connections: Connections;

  constructor(options: Pick<HttpApiOptions, 'maxPayloadBytes' | 'maxInFlight' | 'maxInFlightBytes'>, connections: Connections) {
    const { maxPayloadBytes, maxInFlight, maxInFlightBytes } = options;
    this.#maxPayloadBytes = maxPayloadBytes;
    this.#capacity = new CallCapacity({ maxCalls: maxInFlight, maxBytes: maxInFlightBytes });
    this.#connections = connections;
  }

  /** @throws TOO_LARGE; BAD_REQUEST when the client disconnects */
  async readBody({ request, connection }: Exchange): Promise<Buffer> {
    let kept = 0;
    try {
      return await readBody(request, this.#maxPayloadBytes, (bytes) => {
        kept += bytes;
        this.#connections.buffer(connection, bytes);
      });
    } finally {
      this.#connections.buffer(connection, -kept);
    }
  }

  /**
   * Does the work for a request. Call it when the request is complete, so that slow clients do not block the others.
   * @param kindName @param target @param bytes see `CallCapacity.acquire`
   * @throws SHED
   */
  async work<T>(
    { connection, signal }: Exchange,
    kindName: string | undefined,
    target: CallTarget,
    bytes: number,
    work: () => Promise<T>,
  ): Promise<T> {
    const permit = this.#capacity.acquire(kindName, target, bytes);
    try {
      signal.throwIfAborted();
      return await this.#connections.work(connection, work);
    } finally {
      this.#capacity.release(permit);
    }
  }
}
