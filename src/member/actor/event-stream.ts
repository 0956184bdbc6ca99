import { toError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { isThenable } from '../../common/thenable.ts';
import { neutralContext } from './neutral-context.ts';

/** `never[]` accepts constructors with any parameters. */
export type EventClass<T> = abstract new (...args: never[]) => T;

interface Subscription {
  readonly matches: (event: unknown) => boolean;
  readonly handle: (event: unknown) => unknown;
}

/**
 * Publishes the events of one actor system to subscribers: dead letters, supervision, topology. Handlers run synchronously, in the order
 * of subscription. If a handler throws or rejects, the error is logged. Other handlers and the publisher are not affected.
 */
export class EventStream {
  readonly #logger: Logger;
  #subscriptions: readonly Subscription[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Calls `handler` for every event of a class. Call the returned function to unsubscribe. */
  subscribe<T>(type: EventClass<T>, handler: (event: T) => unknown): () => void {
    return this.subscribeIf((event): event is T => event instanceof type, handler);
  }

  /** Calls `handler` for every event that `matches` accepts. Call the returned function to unsubscribe. */
  subscribeIf<T>(matches: (event: unknown) => event is T, handler: (event: T) => unknown): () => void {
    const subscription: Subscription = { matches, handle: handler as (event: unknown) => unknown };
    this.#subscriptions = [...this.#subscriptions, subscription];
    return () => {
      this.#subscriptions = this.#subscriptions.filter((other) => other !== subscription);
    };
  }

  publish(event: unknown): void {
    for (const subscription of this.#subscriptions) {
      try {
        if (!subscription.matches(event)) continue;
        const pending = neutralContext().runInAsyncScope(subscription.handle, undefined, event);
        if (isThenable(pending)) Promise.resolve(pending).catch((error: unknown) => this.#logError(error));
      } catch (error) {
        this.#logError(error);
      }
    }
  }

  #logError(error: unknown): void {
    this.#logger.error({ err: toError(error) }, 'event stream handler failed');
  }
}
