import { createHash } from 'node:crypto';
import { makeRoom } from '../../../common/make-room.ts';
import type { Clock, EncodedMessage, Headers } from '../../actor/index.ts';
import type { CallId, StateKey } from '../../cluster/index.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
/** How long a repetition is recognized, in ms. A node sends a call again only until its deadline. A person or a stream can wait much longer. */
const KEPT_MS: Readonly<Record<CallId['source'], number>> = { key: 24 * HOUR_MS, message: 24 * HOUR_MS, sender: 2 * MINUTE_MS };
/** An actor knows its last 10,000 receipts, because a full table loses a tenth. */
const MAX_RECEIPTS = 11_112;
/** The clocks of two members can differ by this much, in ms, and no receipt expires early. */
const MAX_SKEW_MS = 2 * HOUR_MS;
/** Maximum size of a reply, or of an earlier state, in a receipt. */
export const MAX_KEPT_BYTES = 64 * 1024;

/** A call whose repetitions can be recognized. */
export interface Call {
  /** A digest of its id. */
  readonly id: string;
  /** A digest of its message. */
  readonly request: string;
  readonly keptMs: number;
  /** See `CallId`. */
  readonly uniqueMs?: number | undefined;
}

export interface StoredReply {
  readonly typeName: string;
  readonly base64: string;
  readonly serializerId?: number | undefined;
  readonly headers?: Headers | undefined;
}

/** Proves that a call has changed the state. It is stored together with the change. */
export interface Receipt extends Pick<Call, 'id' | 'request'> {
  /** In ms of `Receipts.now`. */
  readonly until: number;
  /** From this date on, the id can be that of another call. In ms since 1970. A wrong date is better than a wrong reply. */
  readonly reusedAt?: number | undefined;
  /** Set when the call has ended. Null if it has no reply, or a reply that cannot be stored. */
  readonly reply?: StoredReply | null;
  /** Set while the call continues, if it can be replayed: see `Storage.checkpoint`, and a digest of each change. */
  readonly progress?: { readonly checkpoint: string; readonly changes: readonly string[] };
}

/** When a record was written: in ms of `Receipts.now`, and in ms since 1970. */
export type RecordTime = readonly [now: number, date: number];

export function digest(...parts: readonly (string | Uint8Array)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest('base64url').slice(0, 20);
}

/**
 * Two messages with one id are two calls, because an actor can forward a sender twice, and publishers reuse ids. Only an `Idempotency-Key` names one
 * call whatever its message is.
 */
export function callOf(
  { source, text, uniqueMs }: CallId,
  message: { readonly typeName: string; readonly data: Uint8Array } | undefined,
): Call {
  const request = message === undefined ? '' : digest(message.typeName, ' ', message.data);
  const isKey = source === 'key';
  return { id: digest(`${source} ${isKey ? '' : request} ${text}`), request: isKey ? request : '', keptMs: KEPT_MS[source], uniqueMs };
}

/** The message of a method call for `callOf`. It leaves out the envelope, because Go clients write another one than gateways. */
export function methodContent(methodIndex: number, argument: Uint8Array): Pick<EncodedMessage, 'typeName' | 'data'> {
  return { typeName: `method ${methodIndex}`, data: argument };
}

/** Returns null if the reply is too large for a receipt. */
export function storedReplyOf(reply: Pick<EncodedMessage, 'typeName' | 'data' | 'serializerId'>, headers?: Headers): StoredReply | null {
  const { typeName, data, serializerId } = reply;
  if (data.length > MAX_KEPT_BYTES) return null;
  return { typeName, base64: Buffer.from(data).toString('base64'), serializerId: serializerId || undefined, headers };
}

/** The index of the receipts of one stored part. It keeps no replies in memory: repetitions are rare, and read the store. */
export class Receipts {
  readonly #clock: Clock;
  /** By id, the oldest first. Most actors have none. */
  #places: Map<string, Pick<Receipt, 'until' | 'reusedAt'> & { readonly key: StateKey }> | undefined;
  #offsetMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = -clock.now();
  }

  /** The time of this part, in ms. It continues from record to record, so a wrong date on one member does not remove receipts. */
  get now(): number {
    return Math.floor(this.#offsetMs + this.#clock.now());
  }

  get time(): RecordTime {
    return [this.now, this.#clock.dateNow()];
  }

  /** The parts that all receipts of a call have. */
  issue({ id, request, keptMs, uniqueMs }: Call): Receipt {
    return { id, request, until: this.now + keptMs, reusedAt: uniqueMs && this.#clock.dateNow() + uniqueMs };
  }

  /** Continues the time of a loaded record. */
  continueFrom([now, date]: RecordTime): void {
    this.#offsetMs = now + Math.max(0, this.#clock.dateNow() - date - MAX_SKEW_MS) - this.#clock.now();
  }

  /** The key of the record that has the receipt. */
  find(id: string): StateKey | undefined {
    const place = this.#places?.get(id);
    if (place === undefined || place.until <= this.now) return undefined;
    return this.#clock.dateNow() < (place.reusedAt ?? Number.POSITIVE_INFINITY) ? place.key : undefined;
  }

  add(receipts: readonly Receipt[], key: StateKey): void {
    if (receipts.length === 0) return;
    this.#places ??= new Map();
    const { now } = this;
    for (const [id, { until }] of this.#places) {
      if (until > now) break;
      this.#places.delete(id);
    }
    for (const { id, until, reusedAt } of receipts) {
      makeRoom(this.#places, MAX_RECEIPTS);
      this.#places.set(id, { key, until, reusedAt });
    }
  }
}
