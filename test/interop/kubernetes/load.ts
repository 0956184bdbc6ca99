import type { PodProcess } from '../../kubernetes/members.ts';

const TICK_MS = 20;
const IDENTITIES = 200;

export interface FailedCall {
  readonly caller: PodProcess;
  readonly identity: string;
  readonly error: string;
  /** In ms of `performance.now`. */
  readonly startedMs: number;
  readonly durationMs: number;
}

/** Starts calls at a fixed rate, from each caller in turn. It does not wait for replies, so a slow cluster gets the same load. */
export class Load {
  readonly failures: FailedCall[] = [];
  calls = 0;
  slowestMs = 0;
  readonly #callers = new Map<PodProcess, Set<Promise<void>>>();
  readonly #timer: NodeJS.Timeout;

  constructor(callers: readonly PodProcess[], perSecond: number) {
    for (const caller of callers) this.add(caller);
    const startedMs = performance.now();
    this.#timer = setInterval(() => {
      while (this.calls < ((performance.now() - startedMs) * perSecond) / 1000) this.#call();
    }, TICK_MS);
  }

  add(caller: PodProcess): void {
    this.#callers.set(caller, new Set());
  }

  /** Resolves when the calls of this caller have ended. */
  async remove(caller: PodProcess): Promise<void> {
    const inFlight = this.#callers.get(caller) ?? [];
    this.#callers.delete(caller);
    await Promise.all(inFlight);
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all([...this.#callers.keys()].map((caller) => this.remove(caller)));
  }

  #call(): void {
    const [caller, inFlight] = [...this.#callers][this.calls++ % this.#callers.size]!;
    const startedMs = performance.now();
    const identity = `load-${Math.floor(Math.random() * IDENTITIES)}`;
    const call = caller
      .call(identity)
      .catch(({ message, cause = '' }) => {
        this.failures.push({ caller, identity, error: `${message} ${cause}`, startedMs, durationMs: performance.now() - startedMs });
      })
      .finally(() => {
        inFlight.delete(call);
        this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
      });
    inFlight.add(call);
  }
}
