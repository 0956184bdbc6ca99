/** C# sends a call again after 5 s without a reply, but its calls share a timer that can be 500 ms old (cluster.md §5.1). */
const MIN_RESEND_MS = 4500;

/** How often the library of a caller can have sent a call again, because it had no reply in this time. */
export function maxResendsIn(durationMs: number): number {
  return Math.floor(durationMs / MIN_RESEND_MS);
}
