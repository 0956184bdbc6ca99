import { pause } from '../../common/waiting.ts';

const POLL_MS = 200;

/** While the window is open, messages are only collected, so that they can be handled in stream order afterwards. */
export class ReorderWindow {
  readonly #isComplete: () => Promise<boolean>;
  readonly #onClose: () => void;
  #current: AbortController | undefined;

  /** @param isComplete whether every outstanding message has arrived; must not reject */
  constructor(isComplete: () => Promise<boolean>, onClose: () => void) {
    this.#isComplete = isComplete;
    this.#onClose = onClose;
  }

  get isOpen(): boolean {
    return this.#current !== undefined;
  }

  /** Opens the window, or starts the wait again. The window closes when all messages have arrived. */
  open(): void {
    this.#current?.abort();
    this.#current = new AbortController();
    void this.#closeWhenComplete(this.#current.signal);
  }

  /** Ends the wait without closing the window: `onClose` is not called. */
  stop(): void {
    this.#current?.abort();
  }

  async #closeWhenComplete(signal: AbortSignal): Promise<void> {
    while (!(await this.#isComplete()) && !signal.aborted) await pause(POLL_MS, signal);
    if (signal.aborted) return;
    this.#current = undefined;
    this.#onClose();
  }
}
