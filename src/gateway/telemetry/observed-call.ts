import type { AnyCall } from '../api/cluster-client.ts';
import type { OutcomeCode } from './call-counts.ts';
import type { CallDetails } from './call-table.ts';
import type { CallTap, TappedNames } from './call-tap.ts';
import type { ApiMetrics, Door } from './metrics.ts';
import type { CallSpan } from './tracing.ts';

/** The names that a call has when it begins. */
export interface BegunCall extends Pick<CallDetails, 'from' | 'method' | 'membership'> {
  /** Absent for topics and actors that are not virtual. */
  readonly kind?: string;
}

/**
 * A call that the gateway observes from its beginning to its end: it is counted, measured and traced, and viewers can see it (`CallTap`). Has no
 * reference to the call itself, because its body can be large.
 */
export class ObservedCall implements CallDetails {
  readonly from: string | undefined;
  readonly method: string | undefined;
  readonly membership: string | undefined;
  tapped: TappedNames | undefined;
  readonly #tap: CallTap;
  readonly #end: ReturnType<ApiMetrics['begin']>;
  #span: CallSpan | undefined;

  /** Begins a call that is only counted and measured. */
  constructor(metrics: ApiMetrics, door: Door, { kind = '', from, method, membership }: BegunCall, startedMs?: number) {
    this.from = from;
    this.method = method;
    this.membership = membership;
    this.tapped = undefined;
    this.#tap = metrics.tap;
    this.#end = metrics.begin(door, kind, startedMs, this);
  }

  /** Begins a call over HTTP or from another cluster. @param path of the HTTP request */
  static ofRequest(
    metrics: ApiMetrics,
    door: 'http' | 'federation',
    call: BegunCall & { readonly headers: object | undefined },
    path?: string,
  ): ObservedCall {
    const observed = new ObservedCall(metrics, door, call);
    observed.#span = metrics.tracing?.startCall(call, path);
    return observed;
  }

  /** Begins the call of a NATS message. @param call undefined if the message cannot be read */
  static ofMessage(
    metrics: ApiMetrics,
    door: 'nats' | 'stream',
    subject: string,
    call: AnyCall | undefined,
    startedMs?: number,
  ): ObservedCall {
    const names = call === undefined ? {} : 'actor' in call ? call.actor : call;
    const observed = new ObservedCall(metrics, door, names, startedMs);
    observed.show(call, subject);
    observed.#span = call && metrics.tracing?.startMessage(call, subject, door);
    return observed;
  }

  /** Viewers see the names and the body of this call when it has ended. */
  show(call: AnyCall | undefined, subject?: string): void {
    this.tapped = this.#tap.namesIn(call, subject);
  }

  /** Requests that `work` sends belong to the span of this call. With `args`, callers in the hot path need no closure. */
  run<Args extends unknown[], T>(work: (...args: Args) => T, ...args: Args): T {
    return this.#span === undefined ? work(...args) : this.#span.run(work, args);
  }

  /** `isLost` means that the call failed and its sender does not know. */
  end(code: OutcomeCode, problem?: string, endedMs?: number, isLost?: boolean): void {
    this.#span?.end(code, problem);
    this.#end(code, endedMs, isLost);
  }
}
