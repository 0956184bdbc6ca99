import { ContextDecorator, type Headers, type PID, type ReceiverContext } from '../../actor/index.ts';

/**
 * The context of one message of a reentrant grain. While a call waits for a promise, the actor handles other messages, and the context of the
 * actor then belongs to them.
 */
export class CallContext extends ContextDecorator {
  readonly #call: unknown;

  constructor(inner: ReceiverContext) {
    super(inner);
    this.#call = inner.messageOrEnvelope;
  }

  #use<T>(use: () => T): T {
    return this.inner.runWithMessage(this.#call, use);
  }

  override get message(): unknown {
    return this.#use(() => this.inner.message);
  }

  override get sender(): PID | undefined {
    return this.#use(() => this.inner.sender);
  }

  override get headers(): Headers | undefined {
    return this.#use(() => this.inner.headers);
  }

  override get messageOrEnvelope(): unknown {
    return this.#use(() => this.inner.messageOrEnvelope);
  }

  override respond(message: unknown, headers?: Headers): void {
    this.#use(() => this.inner.respond(message, headers));
  }

  override forward(target: PID): void {
    this.#use(() => this.inner.forward(target));
  }

  override stash(): void {
    this.#use(() => this.inner.stash());
  }

  override reenterAfter<T>(
    promise: PromiseLike<T>,
    onFulfilled: (value: T) => void | Promise<void>,
    onRejected?: (reason: unknown) => void | Promise<void>,
  ): void {
    this.#use(() => this.inner.reenterAfter(promise, onFulfilled, onRejected));
  }
}
