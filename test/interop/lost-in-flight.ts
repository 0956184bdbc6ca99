/** A lookup of Go waits this long for its reply, in ms. */
const LOOKUP_MS = 5000;

interface FailedCall {
  readonly error?: string;
  readonly durationMs: number;
}

/**
 * Returns the failed calls without one that Go has lost. Go closes its stream to a member that has left, and loses the messages in it
 * (cluster.md §4.2). This is rare. So a test accepts only one such call.
 * @param isDuringDeparture whether one of our members left during the call
 */
export function withoutLossOfGo<Call extends FailedCall>(failures: readonly Call[], isDuringDeparture: (call: Call) => boolean): Call[] {
  const lost = failures.find((call) => hasWaitedForReply(call) && isDuringDeparture(call));
  return failures.filter((call) => call !== lost);
}

/**
 * Only the client of Go has these texts. A lost request waits until its deadline. A lost lookup uses one of the three attempts of its call.
 * A call that our members refuse three times has the same text, but it fails at once.
 */
function hasWaitedForReply({ error = '', durationMs }: FailedCall): boolean {
  return (
    error.includes('request failed: context deadline exceeded') || (error.includes('have reached max retries') && durationMs >= LOOKUP_MS)
  );
}
