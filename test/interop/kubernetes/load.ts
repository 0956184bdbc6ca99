import type { PodProcess } from '../../kubernetes/members.ts';

const TICK_MS = 20;
const IDENTITIES = 200;

/** Starts calls at a fixed rate, from each caller in turn. It does not wait for replies, so a slow cluster gets the same load. */
export class Load {
  readonly failures: string[] = [];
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
    const call = caller
      .call(`load-${Math.floor(Math.random() * IDENTITIES)}`)
      .catch((error) => void this.failures.push(`${new Date().toISOString()} ${caller.pod.name}: ${error.message} ${error.cause ?? ''}`))
      .finally(() => {
        inFlight.delete(call);
        this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
      });
    inFlight.add(call);
  }
}
