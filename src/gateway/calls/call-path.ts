import { apiErrorOf, notApplied } from '../../common/errors.ts';
import type { CallNames, Clusters, Resolved } from '../api/clusters.ts';
import type { Outcome } from '../telemetry/call-counts.ts';
import type { CallMetrics } from '../telemetry/call-metrics.ts';
import type { CallOrigin, CallTable } from '../telemetry/call-table.ts';
import type { ShownCall } from '../telemetry/call-tap.ts';
import { ObservedCall } from '../telemetry/observed-call.ts';
import type { TracedCall } from '../telemetry/tracing.ts';
import type { CallCapacity, CallTarget, Permit } from './call-capacity.ts';
import type { CallLimit } from './call-limit.ts';

/** The outcome of a call that has succeeded. */
export const OK: Outcome = { code: 'OK' };

/** The steps of a call that differ between NATS, HTTP, streams, federation and programs. Each but `fail` can throw. */
export interface IncomingCall<Result> {
  /** The subject of the NATS message, or the path of the HTTP request. */
  readonly source?: string | undefined;
  /** If defined, the call fails with this error, and takes nothing from the limits. */
  readonly refusal?: Error | undefined;
  /** Returns the names in the call. */
  read(): CallNames & ShownCall & TracedCall;
  /** Checks the call and the rights of its caller. Returns a promise only if it has to wait, for example for the body. */
  admit(resolved: Resolved, observed: ObservedCall): void | Promise<void>;
  /** What the call takes from the capacity, and for whom. Called after `admit`. Required if the path has a capacity. */
  load?(): { readonly target: CallTarget; readonly bytes: number };
  /** Calls the actor. Its errors must have their `outcome`. Errors of the steps before it get `not-applied`. */
  send(resolved: Resolved): Promise<Result>;
  /** Gives the result to the caller. The call holds its capacity until then. */
  reply(result: Result): Outcome;
  /** Tells the caller about the error of a step. Must not throw. See `failure`. */
  fail(thrown: unknown): Outcome;
}

export interface CallPathOptions {
  readonly origin: CallOrigin;
  readonly metrics: CallMetrics;
  readonly kinds: Pick<Clusters, 'resolve'>;
  /** Several paths can share one. @default no limit: a stream limits its messages before they become calls */
  readonly capacity?: CallCapacity;
  /** An additional limit for this path only. It refuses calls before they are read. @default none */
  readonly limit?: CallLimit | undefined;
  /** Sent calls wait for this before `reply` and `fail`, so that their replies can be written together. @default they do not wait */
  readonly beforeReply?: () => Promise<void>;
}

/** The way into the actors. Each API, route, stream, offered kind and program has one, and all of its calls pass `run`. */
export class CallPath {
  readonly table: CallTable;
  readonly #options: CallPathOptions;

  constructor(options: CallPathOptions) {
    this.#options = options;
    this.table = options.metrics.newTable(options.origin);
  }

  /**
   * Observes, admits, limits and sends a call. Never rejects. Unless `admit` waits, the call is sent or has failed when this method returns, so
   * calls keep their order.
   */
  async run<Result>(call: IncomingCall<Result>): Promise<Outcome> {
    const { metrics, limit, capacity, beforeReply } = this.#options;
    const observed = new ObservedCall(metrics, this.table, call.source);
    let holdsLimit = false;
    let isAdmitted = false;
    let permit: Permit | undefined;
    let outcome: Outcome;
    this.table.inFlight.begin();
    try {
      observed.show(undefined);
      if (call.refusal !== undefined) throw call.refusal;
      limit?.acquire();
      holdsLimit = true;
      const resolved = this.#resolve(call, observed);
      const waiting = call.admit(resolved, observed);
      if (waiting !== undefined) await waiting;
      permit = capacity && acquire(capacity, call, resolved);
      isAdmitted = true;
      let result: Result;
      try {
        result = await observed.send(call, resolved);
      } finally {
        if (beforeReply !== undefined) await beforeReply();
      }
      outcome = call.reply(result);
    } catch (thrown) {
      outcome = call.fail(isAdmitted ? thrown : notApplied(thrown));
    }
    if (holdsLimit) limit?.release();
    if (permit !== undefined) capacity?.release(permit);
    observed.end(outcome);
    this.table.inFlight.end();
    return outcome;
  }

  /** Counts a call that was refused without being read, because the process has no time for it. */
  countRefused(outcome: Outcome): void {
    new ObservedCall(this.#options.metrics, this.table, undefined).end(outcome);
  }

  /** Not part of `run`: an async function keeps its variables in memory while it waits, and the names can come with a large body. */
  #resolve(call: IncomingCall<unknown>, observed: ObservedCall): Resolved {
    const names = call.read();
    const resolved = this.#options.kinds.resolve('actor' in names ? { membership: names.actor?.membership } : names);
    observed.identify(names, resolved);
    return resolved;
  }
}

function acquire(capacity: CallCapacity, call: IncomingCall<unknown>, { kind }: Resolved): Permit {
  const { target, bytes } = call.load!();
  return capacity.acquire(kind, target, bytes);
}

/** The outcome of a call that has failed with this error. */
export function failure(thrown: unknown): Outcome {
  const { code, message } = apiErrorOf(thrown);
  return { code, problem: message };
}
