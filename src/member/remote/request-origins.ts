import { randomUUID } from 'node:crypto';
import { isPendingRequest } from './guard.ts';
import { hasSecretForm } from './replies.ts';

/** Request ids have 31 bits. */
const ID_RANGE = 2 ** 31;
/** A request id must not name two requests within this time, in ms. It is longer than actors remember these ids. */
export const UNIQUE_MS = 5 * 60_000;
/** The beginning of an origin whose request ids can repeat after `UNIQUE_MS`. */
export const REPEATING = '~';
const MAX_SENDER_LENGTH = 100;
/**
 * If a reply arrives while C# looks up the actor for a repetition, C# releases the slot, and still sends the repetition (cluster.md §5.7). So it
 * can follow later requests of its slot: this many at most, and within this time in ms. With higher limits, more new calls could look like repetitions.
 */
const LATE = { uses: 1000, ms: 1000 };

/** One slot in the table of requests of a C# node. */
interface Slot {
  readonly senderId: string;
  requestId: number;
  /** Until when an earlier request id counts as a repetition. See `LATE`. */
  lateUntilMs: number;
  origin: string;
  /** How far the request id has advanced in the current period of `UNIQUE_MS`, and in the period before. */
  advance: number;
  earlierAdvance: number;
  periodEndMs: number;
}

/** With the address, so that a peer cannot use the name of a member without claiming to be this member. */
export function processName(address: string, systemId: string): string {
  return `${address}/${systemId}`;
}

/** Tells who has numbered the requests of one stream: see `PID.origin`. */
export class RequestOrigins {
  /** Undefined if the stream has no handshake (Kotlin). */
  readonly #process: string | undefined;
  readonly #address: string;
  #slots: Map<number, Slot> | undefined;

  /** The system id and the address are those of the handshake. The member list would not do: it can still have an earlier process. */
  constructor(systemId: string, address: string) {
    this.#process = systemId === '' ? undefined : processName(address, systemId);
    this.#address = address;
  }

  /**
   * Call it for each request, in the order of the stream. Returns undefined if the peer only forwards the request, because the process behind
   * the address of the sender is unknown then.
   * @param slots see `PeerTraits.requestSlots`
   */
  of(address: string, senderId: string, requestId: number, slots: number | undefined): string | undefined {
    if (this.#process === undefined || !isPendingRequest({ id: senderId, requestId })) return undefined;
    // The senders of a C# client that does not listen have the address of this node (see `Clients`).
    if (address !== this.#address && !senderId.startsWith(`${this.#address}/`)) return undefined;
    // A protogate node has one series of ids, and gives each peer another sender.
    if (hasSecretForm(senderId)) return requestId === 0 ? undefined : this.#process;
    if (slots === undefined) return `${this.#process}/${senderId}`;
    return REPEATING + (this.#ofSlot(senderId, requestId, slots) ?? `${this.#process}/${senderId}`);
  }

  /**
   * The ids of a busy slot repeat within seconds (cluster.md §5.7). Each new request of such a slot gets an origin of its own. Its repetition is
   * then recognized only on this stream, but it never counts as the repetition of an earlier request.
   */
  #ofSlot(senderId: string, requestId: number, slots: number): string | undefined {
    // The slots keep the ids, so a peer must not choose their size.
    if (senderId.length > MAX_SENDER_LENGTH) return undefined;
    this.#slots ??= new Map();
    const slot = this.#slots.get(requestId % slots);
    const now = performance.now();
    if (slot?.senderId !== senderId) {
      // A batch of futures has another sender, and numbers its requests from 1. It must not replace the slot.
      if (slot === undefined || requestId > slots) {
        const origin = `${this.#process}/${senderId}`;
        this.#slots.set(requestId % slots, {
          senderId,
          requestId,
          lateUntilMs: now + LATE.ms,
          origin,
          advance: 0,
          earlierAdvance: 0,
          periodEndMs: now + UNIQUE_MS,
        });
      }
      return undefined;
    }
    const behind = (slot.requestId - requestId + ID_RANGE) % ID_RANGE;
    if (behind === 0) return slot.origin;
    if (behind <= LATE.uses * slots && now < slot.lateUntilMs) {
      // Such a request has held the slot for seconds, so there is only one.
      slot.lateUntilMs = 0;
      return slot.origin;
    }
    if (now > slot.periodEndMs) {
      slot.earlierAdvance = now > slot.periodEndMs + UNIQUE_MS ? 0 : slot.advance;
      slot.advance = 0;
      slot.periodEndMs = now + UNIQUE_MS;
    }
    slot.advance += ID_RANGE - behind;
    slot.requestId = requestId;
    const isBusy = slot.advance + slot.earlierAdvance >= ID_RANGE;
    slot.origin = isBusy ? randomUUID() : `${this.#process}/${senderId}`;
    slot.lateUntilMs = isBusy ? 0 : now + LATE.ms;
    return slot.origin;
  }
}
