import { CallCapacity } from '../calls/call-capacity.ts';
import { readBody } from './body.ts';
import type { Connections, Exchange } from './connections.ts';
import type { HttpApiOptions } from './http-api.ts';

/** Limits the bodies in memory and the work in flight, for all requests together. */
export class RequestLimits {
  readonly capacity: CallCapacity;
  readonly #maxPayloadBytes: number;
  readonly #connections: Connections;

  constructor(options: Pick<HttpApiOptions, 'maxPayloadBytes' | 'maxInFlight' | 'maxInFlightBytes'>, connections: Connections) {
    const { maxPayloadBytes, maxInFlight, maxInFlightBytes } = options;
    this.#maxPayloadBytes = maxPayloadBytes;
    this.capacity = new CallCapacity({ maxCalls: maxInFlight, maxBytes: maxInFlightBytes });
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

  /** Does the work for a complete request that has its capacity. Its connection is not closed as idle meanwhile. @throws the signal's reason */
  work<T>({ connection, signal }: Exchange, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    return this.#connections.work(connection, work);
  }

  /** Like `work`, for a request that calls no actor. @throws SHED */
  async workWithCapacity<T>(exchange: Exchange, bytes: number, work: () => Promise<T>): Promise<T> {
    const permit = this.capacity.acquire(undefined, { identity: '' }, bytes);
    try {
      return await this.work(exchange, work);
    } finally {
      this.capacity.release(permit);
    }
  }
}
