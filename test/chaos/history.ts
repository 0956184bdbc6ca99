import type { List, Reply, Request } from './list.ts';

/** What a caller knows after it has sent a request once. */
export type Result =
  | { readonly outcome: 'ok' | 'refused'; readonly reply: Reply }
  /** A stream has stored the request, and will deliver it. */
  | { readonly outcome: 'queued' }
  /** `applied`: the error ALREADY_APPLIED. */
  | { readonly outcome: 'applied' | 'not-applied' | 'unknown'; readonly error: string };

export type Attempt = Result & {
  readonly caller: string;
  /** Ms since the start of the test. */
  readonly start: number;
  readonly end: number;
};

/** One call. It has several attempts only if it has an `Idempotency-Key`. */
export interface Call {
  readonly request: Request;
  readonly key?: string | undefined;
  readonly attempts: Attempt[];
}

/** All calls of one actor. */
export interface History {
  readonly identity: string;
  readonly calls: readonly Call[];
  /** The reply to the last call, after streams and reminders had their time. Undefined if the actor has not replied. */
  readonly last: List | undefined;
}

export function repliesTo({ attempts }: Call) {
  return attempts.filter((attempt) => 'reply' in attempt);
}

/** The reminders that must fire: a caller has got their name, and nobody has tried to cancel them. */
export function promisedReminders(calls: readonly Call[]): List {
  const cancelled = calls.flatMap(({ request }) => (request.do === 'cancel' ? request.reminder : []));
  const set = calls.flatMap(repliesTo).flatMap(({ reply }) => reply.reminder ?? []);
  return set.filter((reminder) => !cancelled.includes(reminder));
}

/** The values that must be in the list at the end, unless it was cleared. */
export function promisedValues(calls: readonly Call[]): List {
  const confirmed = calls.filter(({ attempts }) => attempts.some(({ outcome }) => ['ok', 'queued', 'applied'].includes(outcome)));
  return [...confirmed.flatMap(({ request }) => (request.do === 'append' ? request.values : [])), ...promisedReminders(calls)];
}
