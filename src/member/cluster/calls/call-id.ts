import { type ActorSystem, type Headers, type PID, withHeader } from '../../actor/index.ts';
import { hasSecretForm } from '../../remote/replies.ts';
import { processName, REPEATING, UNIQUE_MS } from '../../remote/request-origins.ts';

/** The header that names a call which is sent again, or which a proxy passes on. See `withCallId`. */
export const CALL_HEADER = 'protogate-call';
/** The header with the stream of a message. `Nats-Msg-Id` is unique only within one stream. */
export const STREAM_HEADER = 'protogate-stream';
/** The beginning of the `callId` of a stored message, which can come again after hours: a message of a stream, or a reminder. */
const STORED = '!';

/** The id of a call is the same in all its attempts, and differs from the ids of other calls. */
export interface CallId {
  readonly text: string;
  /** Where it comes from: `Idempotency-Key`, a stored message, or the node that has sent the first attempt. */
  readonly source: 'key' | 'message' | 'sender';
  /** Set if another call can have this id later: how long it is unique at least, in ms. */
  readonly uniqueMs?: number;
}

/** The cluster, or the context of an actor. */
interface CallReceiver {
  readonly system: ActorSystem;
}

/**
 * Returns the id of a message that a virtual actor has received (cluster.md §5.7). Undefined if a repetition cannot be recognized. Empty headers
 * count as missing.
 */
export function callIdOf(cluster: CallReceiver, headers: Headers | undefined, sender: PID | undefined): CallId | undefined {
  const key = headerIn(headers, 'Idempotency-Key');
  if (key) return { text: key, source: 'key' };
  const named = namedIn(headers, sender);
  if (named?.startsWith(STORED)) return { text: named, source: 'message' };
  // A stream names its calls itself. With its header, an actor has only passed the headers of a stream message on.
  const message = headers?.[STREAM_HEADER] === undefined && headerIn(headers, 'Nats-Msg-Id');
  if (message) return { text: ` ${message}`, source: 'message' };
  const text = named ?? (sender && attemptIdOf(cluster, sender));
  if (text === undefined) return undefined;
  return text.startsWith(REPEATING) ? { text, source: 'sender', uniqueMs: UNIQUE_MS } : { text, source: 'sender' };
}

/** Returns the id that a proxy must pass on as `callId`. Undefined for the other ids, which are in headers that it passes on anyway. */
export function callIdToPassOn(cluster: CallReceiver, headers: Headers | undefined, sender: PID | undefined): string | undefined {
  const id = callIdOf(cluster, headers, sender);
  return id?.source === 'sender' || (id?.source === 'message' && id.text.startsWith(STORED)) ? id.text : undefined;
}

/** Returns the `callId` for all deliveries of a stored message. */
export function storedCallId(name: string): string {
  return STORED + name;
}

/** Returns an id that equals no id outside of this scope, and that is kept as long as `id`. */
export function scopedCallId(scope: string, id: string): string {
  return `${[STORED, REPEATING].find((mark) => id.startsWith(mark)) ?? ''}${scope} ${id}`;
}

/** False only with proof that this is the first attempt of its call. Only protogate marks its repetitions. */
export function mayBeRepetition(cluster: CallReceiver, headers: Headers | undefined, sender: PID | undefined): boolean {
  const source = callIdOf(cluster, headers, sender)?.source ?? 'sender';
  if (source !== 'sender' || namedIn(headers, sender) !== undefined) return true;
  return sender !== undefined && sender.id !== cluster.system.registry.requests.id && !hasSecretForm(sender.id);
}

/** Returns the id of the request that waits at `sender`. It never contains the id of a local sender, which is secret. */
export function attemptIdOf({ system }: CallReceiver, { id, origin, requestId }: PID): string | undefined {
  const from = id === system.registry.requests.id ? processName(system.address, system.id) : origin;
  return from === undefined ? undefined : `${from}/${requestId}`;
}

/**
 * Adds the id of a call to the headers of one attempt. The header is valid only together with this sender. So an actor that passes its headers on
 * does not give the id to its own calls.
 */
export function withCallId(headers: Headers | undefined, id: string, sender: PID | undefined): Headers {
  return withHeader(headers, CALL_HEADER, prefixFor(sender) + id);
}

function namedIn(headers: Headers | undefined, sender: PID | undefined): string | undefined {
  const value = headers?.[CALL_HEADER];
  if (value === undefined) return undefined;
  const prefix = prefixFor(sender);
  return value.startsWith(prefix) ? value.slice(prefix.length) : undefined;
}

function prefixFor(sender: PID | undefined): string {
  return `${sender?.requestId ?? '-'} `;
}

/** Members write the names of headers in any case. */
function headerIn(headers: Headers | undefined, name: string): string | undefined {
  const value = headers?.[name];
  if (value) return value;
  for (const each in headers)
    if (each.length === name.length && each.toLowerCase() === name.toLowerCase() && headers[each]) return headers[each];
  return undefined;
}
