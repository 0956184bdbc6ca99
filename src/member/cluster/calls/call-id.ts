import type { Headers, PID } from '../../actor/index.ts';

/** The header that names a call which is sent again, or which a proxy passes on. */
export const CALL_HEADER = 'protogate-call';

/** What is the same in all attempts of a call, and differs from other calls. */
export interface CallId {
  readonly text: string;
  /** Where it comes from: `Idempotency-Key`, `Nats-Msg-Id`, or the node that has sent the first attempt. */
  readonly source: 'key' | 'message' | 'sender';
}

/** Returns the id of a message that a virtual actor has received. Undefined if a repetition cannot be recognized. */
export function callIdOf(_cluster: unknown, headers: Headers | undefined, sender: PID | undefined): CallId | undefined {
  const key = headers?.['Idempotency-Key'];
  if (key) return { text: key, source: 'key' };
  const message = headers?.['Nats-Msg-Id'];
  if (message) return { text: message, source: 'message' };
  const text = headers?.[CALL_HEADER] ?? (sender?.requestId ? `${sender.address}/${sender.id}/${sender.requestId}` : undefined);
  return text === undefined ? undefined : { text, source: 'sender' };
}
