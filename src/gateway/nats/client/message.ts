import { type MsgHdrs, MsgHdrsImpl } from 'nats';

/** A message from NATS. */
export interface Message {
  readonly subject: string;
  /** Undefined when the sender expects no reply. */
  readonly reply?: string | undefined;
  readonly data: Uint8Array;
  readonly headers?: Headers | undefined;
  /** Encoded size of `headers`. @default 0 */
  readonly headerBytes?: number;
}

/** Size of a message with its subjects, in bytes. It also limits the size of the names in the message. */
export function sizeOf({ subject, reply, headerBytes = 0, data }: Message): number {
  return subject.length + (reply?.length ?? 0) + headerBytes + data.length;
}

/** The headers of a message: each name with its values. `get` and `has` distinguish upper and lower case. */
export interface Headers extends Iterable<[name: string, values: string[]]> {
  /** The first value. Empty when the header is missing. */
  get(name: string): string;
  has(name: string): boolean;
  /** Replaces all values of the header. */
  set(name: string, value: string): void;
  append(name: string, value: string): void;
}

/** Checks nothing, because the connection checks all headers (`outgoing-check.ts`). The library's `append` also takes quadratic time. */
class UncheckedHeaders extends MsgHdrsImpl {
  override append(name: string, value: string): void {
    const values = this.headers.get(name);
    if (values === undefined) this.headers.set(name, [value]);
    else values.push(value);
  }
}

export function createHeaders(entries: Iterable<readonly [name: string, value: string]> = []): Headers {
  const created = new UncheckedHeaders();
  for (const [name, value] of entries) created.append(name, value);
  return created;
}

/** Whether the server itself has replied to a request, because its subject has no subscriber. */
export function isNoResponders({ data, headers }: Message): boolean {
  return data.length === 0 && (headers as MsgHdrs | undefined)?.code === 503;
}

/** Encodes headers that are sent many times. Do not change them afterwards. The library would encode them for every message. */
export function encodeOnce(headers: Headers): Headers {
  // `encode` is missing in the type of the library.
  const encodable = headers as MsgHdrs & { encode(): Uint8Array };
  const bytes = encodable.encode();
  encodable.encode = () => bytes;
  return headers;
}
