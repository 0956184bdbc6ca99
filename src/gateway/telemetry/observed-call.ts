import type { Resolved } from '../api/clusters.ts';
import type { Outcome } from './call-counts.ts';
import { type CallMetrics, sideOf } from './call-metrics.ts';
import type { CallTable } from './call-table.ts';
import { type ShownCall, type TappedNames, tappedNames } from './call-tap.ts';
import type { CallSpan, TracedCall } from './tracing.ts';

type Headers = Readonly<Record<string, string>>;

/**
 * A call that the gateway observes from its beginning to its end: it is counted, measured and traced, and viewers can see it (`CallTap`). Has no
 * reference to the call itself, because its body can be large.
 */
export class ObservedCall {
  /** The names that the caller has used. Undefined until `identify`. */
  kind: string | undefined = undefined;
  method: string | undefined = undefined;
  readonly #metrics: CallMetrics;
  readonly #table: CallTable;
  readonly #source: string | undefined;
  readonly #startedMs = performance.now();
  #resolved: Resolved | undefined;
  #tapped: TappedNames | undefined;
  #span: CallSpan | undefined;
  #hasEnded = false;

  /** @param source the subject of the NATS message, or the path of the HTTP request */
  constructor(metrics: CallMetrics, table: CallTable, source: string | undefined) {
    this.#metrics = metrics;
    this.#table = table;
    this.#source = source;
  }

  /** Call it when the call was read. Begins the span. */
  identify(call: ShownCall & TracedCall, resolved: Resolved): void {
    const { origin } = this.#table;
    this.kind = call.kind;
    this.method = call.method;
    this.#resolved = resolved;
    this.show(call);
    if (!origin.isLookup) this.#span = this.#metrics.tracing?.start(origin, call, this.#source);
  }

  /** Viewers see the names and the body of this call when it has ended. */
  show(call: ShownCall | undefined): void {
    if (this.#metrics.tap.isOpen) this.#tapped = tappedNames(call, this.#table.origin.door === 'http' ? undefined : this.#source);
  }

  /** Adds the trace context of this call. */
  traced(headers: Headers | undefined): Headers | undefined {
    return this.#span?.inject(headers) ?? headers;
  }

  /** Requests that `sender` sends belong to the span of this call. */
  send<T>(sender: { send(resolved: Resolved): T }, resolved: Resolved): T {
    return this.#span === undefined ? sender.send(resolved) : this.#span.run(() => sender.send(resolved));
  }

  /** Only the first call has an effect. */
  end(outcome: Outcome): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    const { code, problem, isLost } = outcome;
    const ms = performance.now() - this.#startedMs;
    const { name, counts } = this.#table.rowOf(this, this.#resolved);
    counts.add(outcome, ms);
    this.#span?.end(code, problem);
    if (isLost) this.#metrics.lost.inc({ kind: name, code });
    const from = this.#tapped && sideOf(this.#table.origin);
    if (from !== undefined) this.#metrics.tap.show({ at: Math.round(Date.now() - ms), from, code, ms, ...this.#tapped });
  }
}
