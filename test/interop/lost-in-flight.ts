/**
 * Returns the failed calls without one that Go has lost. Go closes its stream to a member that has left, and loses the messages in it
 * (cluster.md §4.2). This is rare. So a test accepts only one such call, and still detects a member that closes its port too early.
 * @param isDuringDeparture whether one of our members left during the call
 */
export function withoutLossOfGo<Call extends { readonly error?: string }>(
  failures: readonly Call[],
  isDuringDeparture: (call: Call) => boolean,
): Call[] {
  // Only the client of Go has this text.
  const lost = failures.find((call) => call.error?.includes('request failed: context deadline exceeded') && isDuringDeparture(call));
  return failures.filter((call) => call !== lost);
}
