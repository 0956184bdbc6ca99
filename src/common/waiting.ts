import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAX_DURATION_MS } from './units.ts';

/** Pause between two checks of `until`, in ms. */
const CHECK_MS = 10;

/**
 * Calls the listener once, when the signal is aborted. Thousands of operations may wait for one signal, but by default Node.js warns about a leak at
 * the eleventh listener.
 */
export function onceAborted(signal: AbortSignal | undefined, listener: (() => void) | { handleEvent(): void }): void {
  if (signal === undefined) return;
  setMaxListeners(0, signal);
  signal.addEventListener('abort', listener, { once: true });
}

/** Resolves when `signal` is aborted. */
export async function whenAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await new Promise<void>((resolve) => onceAborted(signal, () => resolve()));
}

/**
 * Waits for work that cannot be aborted, at most until `signal` is aborted. The work itself continues.
 * @throws the signal's reason
 */
export async function orAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  let onAbort = (): void => {};
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(signal.reason);
    onceAborted(signal, onAbort);
    if (signal.aborted) onAbort();
  });
  return Promise.race([work, aborted]).finally(() => signal.removeEventListener('abort', onAbort));
}

/** Like `orAborted`, but resolves when `signal` is aborted. For callers that continue in both cases. */
export async function unlessAborted(work: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  await orAborted(work, signal).catch((error) => {
    if (error !== signal?.reason) throw error;
  });
}

/**
 * Runs work with a signal that is aborted after `limitMs`, with a TimeoutError, or together with `signal`. Do not use AbortSignal.any with
 * AbortSignal.timeout instead: Node.js 20 may garbage-collect the timeout, and then it never fires.
 */
export async function withTimeLimit<T>(
  limitMs: number,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(new DOMException(`not done within ${Math.round(limitMs)} ms`, 'TimeoutError')), limitMs);
  const onAbort = () => limit.abort(signal?.reason);
  onceAborted(signal, onAbort);
  if (signal?.aborted) onAbort();
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', onAbort);
  }
}

/**
 * Resolves with the value of the work, or with undefined after `limitMs`. The work itself continues. Use it in code that runs for each
 * message, because it costs a tenth of `withTimeLimit` with `orAborted`.
 * @throws the signal's reason
 */
export function within<T>(work: Promise<T>, limitMs: number, signal?: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = () => settle(() => reject(signal?.reason));
    const timer = setTimeout(() => settle(() => resolve(undefined)), Math.max(0, limitMs));
    const settle = (how: () => void) => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
      how();
    };
    onceAborted(signal, onAbort);
    if (signal?.aborted) onAbort();
    work.then(
      (value) => settle(() => resolve(value)),
      (error: unknown) => settle(() => reject(error)),
    );
  });
}

/** Waits until `isDone` returns true, at most for `limitMs`. */
export async function until(isDone: () => boolean, limitMs: number): Promise<void> {
  const end = performance.now() + limitMs;
  while (!isDone() && performance.now() < end) await sleep(CHECK_MS);
}

/**
 * Resolves with true after `ms`, or with false as soon as `signal` is aborted. Never rejects.
 * @param options `ref`: whether the pause keeps the process running; default: true
 */
export function pause(ms: number, signal: AbortSignal | undefined, options?: { readonly ref?: boolean }): Promise<boolean> {
  return sleep(ms, true, { signal, ref: options?.ref ?? true }).catch(() => false);
}

/**
 * Keeps the process running until the work is done. The timers of a cluster do not, so that a program can end without `leave`. Otherwise
 * Node.js could end the process in the middle of an `await`.
 */
export async function keepRunning<T>(work: Promise<T>): Promise<T> {
  const timer = setInterval(() => {}, MAX_DURATION_MS);
  try {
    return await work;
  } finally {
    clearInterval(timer);
  }
}

/** A promise, and the functions that settle it. `Promise.withResolvers` needs Node.js 22. */
export interface Deferred<T = void> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T | PromiseLike<T>) => void;
  readonly reject: (reason: unknown) => void;
}

export function deferred<T = void>(): Deferred<T> {
  let settle!: Omit<Deferred<T>, 'promise'>;
  const promise = new Promise<T>((resolve, reject) => {
    settle = { resolve, reject };
  });
  return { promise, ...settle };
}
