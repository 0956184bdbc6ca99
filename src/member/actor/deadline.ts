import { ProtogateError } from '../../common/errors.ts';
import type { Timer } from './clock.ts';
import type { ReceiverContext } from './context.ts';
import { ContextDecorator, type DecorateContext } from './context-decorator.ts';
import { messageOf } from './envelope.ts';
import type { RequestOptions } from './future.ts';
import type { PID } from './pid.ts';
import { messageTypeOf } from './type-name.ts';

export interface DeadlineOptions {
  /** How long the actor may take for one message, in ms. */
  readonly deadlineMs: number;
  /**
   * `warn`: log a warning and continue to wait, as C# does.
   * `cancel`: also reject the pending `ctx.requestAsync` calls of the handler with TIMEOUT. The actor fails unless it catches the error.
   * Other promises that the handler awaits cannot be cancelled.
   * @default 'warn'
   */
  readonly onExceeded?: 'warn' | 'cancel';
}

/**
 * Reports messages that an actor handles too slowly (C#: `WithDeadlineDecorator`):
 * `props.withContextDecorator(deadline({ deadlineMs: 500 }))`. The next message still waits for the handler, because an actor handles one
 * message at a time.
 */
export function deadline(options: DeadlineOptions): DecorateContext {
  return (ctx) => new DeadlineContext(ctx, options);
}

class DeadlineContext extends ContextDecorator {
  readonly #deadlineMs: number;
  readonly #cancelsRequests: boolean;
  /** Cancels the requests of the current message. */
  #controller: AbortController | undefined;

  constructor(inner: ReceiverContext, options: DeadlineOptions) {
    super(inner);
    this.#deadlineMs = options.deadlineMs;
    this.#cancelsRequests = options.onExceeded === 'cancel';
  }

  override receive(messageOrEnvelope: unknown): void | Promise<void> {
    const controller = this.#cancelsRequests ? new AbortController() : undefined;
    this.#controller = controller;
    const pending = this.inner.receive(messageOrEnvelope);
    if (pending === undefined) {
      this.#controller = undefined;
      return;
    }
    const timer = this.#startTimer(messageTypeOf(messageOf(messageOrEnvelope)), controller);
    return Promise.resolve(pending).finally(() => {
      timer.cancel();
      this.#controller = undefined;
    });
  }

  override requestAsync<T = unknown>(target: PID, message: unknown, options: RequestOptions = {}): Promise<T> {
    const deadlineSignal = this.#controller?.signal;
    if (deadlineSignal === undefined) return super.requestAsync<T>(target, message, options);
    const signal = options.signal === undefined ? deadlineSignal : AbortSignal.any([deadlineSignal, options.signal]);
    return super.requestAsync<T>(target, message, { ...options, signal });
  }

  #startTimer(type: string, controller: AbortController | undefined): Timer {
    const { clock } = this.system;
    return clock.setTimer(() => {
      const fields = { actor: this.self.toString(), type, deadlineMs: this.#deadlineMs };
      this.system.limited('actor deadline', `${fields.actor} ${type}`)?.warn(fields, 'actor exceeded its deadline for a message');
      controller?.abort(new ProtogateError('TIMEOUT', `${this.self} did not handle ${type} within ${this.#deadlineMs} ms`));
    }, this.#deadlineMs);
  }
}
