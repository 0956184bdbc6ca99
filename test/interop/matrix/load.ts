export interface Caller {
  readonly name: string;
  /** Requests per second. */
  readonly rate: number;
  /** Returns the reply, which ends with the identity. */
  ask(identity: string): Promise<string>;
}

export interface Failure {
  readonly caller: string;
  readonly identity: string;
  /** Time of the request in ms. */
  readonly at: number;
  readonly durationMs: number;
  readonly error: string;
}

const TICK_MS = 20;
/** Nine of ten requests go to one of these identities. The tenth goes to a new identity. */
const IDENTITIES = 200;
/** Above this number, requests are skipped. On a busy machine, their retries would otherwise grow until no member replies in time. */
const MAX_PENDING = 200;

/** Sends requests at a constant rate per caller, without waiting for replies. */
export class Load {
  readonly failures: Failure[] = [];
  answered = 0;
  /** The longest response time in ms, by caller. */
  readonly #slowest = new Map<string, number>();
  readonly #prefix: string;
  readonly #callers: readonly Caller[];
  readonly #pending = new Set<Promise<void>>();
  readonly #began = performance.now();
  #sent = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(prefix: string, callers: readonly Caller[]) {
    this.#prefix = prefix;
    this.#callers = callers;
    const due = callers.map(() => 0);
    let last = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      for (const [i, caller] of callers.entries()) {
        // After a stall of this process, skip the missed requests, to keep the rate constant.
        due[i] = Math.min(due[i]! + (caller.rate * (now - last)) / 1000, caller.rate / 10);
        for (; due[i]! >= 1; due[i]!--) if (this.#pending.size < MAX_PENDING) this.#send(caller);
      }
      last = now;
    }, TICK_MS);
  }

  /** Stops sending and waits for pending requests. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
  }

  toString(): string {
    const rate = (this.#sent / ((performance.now() - this.#began) / 1000)).toFixed(0);
    const each = this.#callers.map(({ name }) => {
      const failed = this.failures.filter(({ caller }) => caller === name).length;
      return `${name}: ${failed} failed, slowest ${this.#slowest.get(name) ?? 0} ms`;
    });
    return `${this.#sent} requests at ${rate}/s, ${this.answered} answered (${each.join('; ')})`;
  }

  #send(caller: Caller): void {
    const n = this.#sent++;
    const identity = n % 10 === 9 ? `${this.#prefix}-new-${n}` : `${this.#prefix}-${(n * 7919) % IDENTITIES}`;
    const at = Date.now();
    const began = performance.now();
    const elapsedMs = () => Math.round(performance.now() - began);
    const request: Promise<void> = caller
      .ask(identity)
      .then((answer) => {
        if (!answer.endsWith(` received ${identity}`)) throw new Error(`answered ${answer}`);
        this.answered++;
        this.#slowest.set(caller.name, Math.max(this.#slowest.get(caller.name) ?? 0, elapsedMs()));
      })
      .catch(
        (error: Error) => void this.failures.push({ caller: caller.name, identity, at, durationMs: elapsedMs(), error: error.message }),
      )
      .finally(() => this.#pending.delete(request));
    this.#pending.add(request);
  }
}
