import type { RequestStrategy } from 'nats';
import type { Headers, Message } from './message.ts';

/** One connection of the client library, as far as the gateway uses it. It does not reconnect: see `NatsConnection`. */
export interface Socket {
  publish(
    subject: string,
    data: Uint8Array,
    options?: { readonly headers?: Headers | undefined; readonly reply?: string | undefined },
  ): void;
  request(subject: string, data: Uint8Array, options?: { readonly timeout: number; readonly headers?: Headers }): Promise<Message>;
  /** Returns the replies of all subscribers. `jitterTimer` ends shortly after the last reply. `maxWait` is in ms. */
  requestMany(
    subject: string,
    data: string,
    options?: { readonly strategy?: `${RequestStrategy}`; readonly maxWait?: number },
  ): Promise<AsyncIterable<Message>>;
  /** Resolves when the server has received everything published so far. Rejects when the connection ends before. */
  flush(): Promise<void>;
  isClosed(): boolean;
  /** Resolves when the connection has ended. */
  closed(): Promise<unknown>;
}
