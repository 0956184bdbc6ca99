import { heldBytes } from '../../../common/byte-budget.ts';
import type { GossipKeyValue, GossipMemberState, GossipState } from '../../dialects/dialect.ts';
import { pick } from '../members/pick.ts';

/** An entry that was accepted from a peer. */
export interface GossipUpdate {
  readonly memberId: string;
  readonly key: string;
  readonly typeUrl: string;
  readonly value: Uint8Array;
}

/** The entries to send to one target. Call `commit` when it has acknowledged them. */
export interface GossipDelta {
  readonly state: GossipState;
  readonly empty: boolean;
  commit(): void;
}

/**
 * Which entries of other members a message passes on. With `news`, a member whose heartbeat alone has changed is left out.
 */
export type PassedOn = 'none' | 'news' | 'all';

/** Maximum keys of one member. Real members have only a few, so this limit affects only hostile peers. */
const MAX_KEYS = 64;
const MAX_VALUE_BYTES = 256 * 1024;
/**
 * Maximum size of all entries of one member. Any member can send entries about another one, but they use at most half of this. So the
 * entries that a member itself sends always have room.
 */
const MAX_MEMBER_BYTES = 1024 * 1024;
/** A gossip message that has reached this size gets no further entries. C# and Go accept 4 MiB (remote.md §1.2). */
const MAX_BYTES = 1024 * 1024;
/**
 * Members number their entries from 1 and add a few per second, so a real member never reaches this number. A hostile peer could send a
 * higher number to prevent later entries from replacing its own.
 */
const MAX_SEQUENCE = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * The gossip state: the entries of each member, by member id and key (cluster.md §6.3). One counter numbers all own entries. For other
 * members, the entry with the higher number wins. A watermark per target stores which entries the target has acknowledged.
 */
export class GossipStore {
  readonly #selfId: string;
  readonly #heartbeats: readonly string[];
  readonly #now: () => number;
  readonly #random: () => number;
  readonly #members = new Map<string, Map<string, GossipKeyValue>>();
  /** Target → owner of the entries → highest acknowledged sequence number. */
  readonly #watermarks = new Map<string, Map<string, bigint>>();
  #sequence = 0n;

  /** `heartbeats`: keys of the heartbeat. `now`: wall clock in ms. */
  constructor(selfId: string, heartbeats: readonly string[], now: () => number, random: () => number) {
    this.#selfId = selfId;
    this.#heartbeats = heartbeats;
    this.#now = now;
    this.#random = random;
    this.#members.set(selfId, new Map());
  }

  setOwn(key: string, typeUrl: string, value: Uint8Array): void {
    this.#sequence++;
    this.#members.get(this.#selfId)?.set(key, {
      sequenceNumber: this.#sequence,
      value: { typeUrl, value },
      localTimestampUnixMilliseconds: BigInt(this.#now()),
    });
  }

  get(memberId: string, key: string): GossipKeyValue | undefined {
    return this.#members.get(memberId)?.get(key);
  }

  /**
   * Adds the entries that are newer, but only those about listed members. Otherwise a peer could fill the memory. `senderId` is the member
   * that sent the state. `refused` counts entries that a correct node never sends.
   */
  merge(state: GossipState, senderId: string, isListed: (memberId: string) => boolean): { news: GossipUpdate[]; refused: number } {
    const news: GossipUpdate[] = [];
    let refused = 0;
    for (const [memberId, member] of Object.entries(state.members)) {
      if (memberId === this.#selfId || !isListed(memberId)) continue;
      let entries = this.#members.get(memberId);
      if (entries === undefined) {
        entries = new Map();
        this.#members.set(memberId, entries);
      }
      for (const [key, entry] of Object.entries(member.values)) {
        const current = entries.get(key);
        const { sequenceNumber } = entry;
        const { typeUrl = '', value = new Uint8Array(0) } = entry.value ?? {};
        const isFull = current === undefined && entries.size >= MAX_KEYS;
        if (sequenceNumber < 0n || sequenceNumber > MAX_SEQUENCE || isFull || value.length > MAX_VALUE_BYTES) {
          refused++;
          continue;
        }
        // An entry sent by the member itself always wins, even over a higher number that another member invented for it.
        const isNewer =
          memberId === senderId ? sequenceNumber !== current?.sequenceNumber : sequenceNumber > (current?.sequenceNumber ?? -1n);
        if (!isNewer) continue;
        const limit = memberId === senderId ? MAX_MEMBER_BYTES : MAX_MEMBER_BYTES / 2;
        if (sizeOf(entries, key) + heldBytes(key, typeUrl) + value.length > limit) {
          refused++;
          continue;
        }
        // The timestamp is local time. The value is copied because it is a view into the received frame.
        const copy = Uint8Array.from(value);
        entries.set(key, {
          sequenceNumber,
          value: { typeUrl, value: copy },
          localTimestampUnixMilliseconds: BigInt(this.#now()),
        });
        news.push({ memberId, key, typeUrl, value: copy });
      }
    }
    return { news, refused };
  }

  /**
   * Returns the entries that `target` has not acknowledged: those of this member, and those of the other members that `passedOn` selects.
   * Entries about the target itself are left out.
   */
  delta(target: string, passedOn: PassedOn): GossipDelta {
    const acknowledged = this.#watermarks.get(target) ?? new Map<string, bigint>();
    const state: GossipState = { members: {} };
    const sent: [string, bigint][] = [];
    // In random order, so that a full message does not always leave out the same members.
    const others = passedOn === 'none' ? [] : pick([...this.#members.keys()], this.#members.size, this.#random);
    let bytes = 0;
    for (const owner of [this.#selfId, ...others]) {
      if (owner === target || Object.hasOwn(state.members, owner)) continue;
      const news = entriesAfter(this.#members.get(owner) as Map<string, GossipKeyValue>, acknowledged.get(owner) ?? 0n);
      if (news === undefined) continue;
      const isNews = owner === this.#selfId || Object.keys(news.state.values).some((key) => !this.#heartbeats.includes(key));
      if (passedOn === 'news' && !isNews) continue;
      state.members[owner] = news.state;
      sent.push([owner, news.highest]);
      bytes += news.bytes;
      if (bytes > MAX_BYTES) break;
    }
    return {
      state,
      empty: sent.length === 0,
      commit: () => {
        let committed = this.#watermarks.get(target);
        if (committed === undefined) {
          committed = new Map();
          this.#watermarks.set(target, committed);
        }
        for (const [owner, highest] of sent) if (highest > (committed.get(owner) ?? 0n)) committed.set(owner, highest);
      },
    };
  }

  /** Drops the entries and watermarks of members that are no longer listed. */
  retain(isListed: (memberId: string) => boolean): void {
    for (const id of this.#members.keys()) if (id !== this.#selfId && !isListed(id)) this.#members.delete(id);
    for (const [target, acknowledged] of this.#watermarks) {
      if (!isListed(target)) this.#watermarks.delete(target);
      else for (const owner of acknowledged.keys()) if (owner !== this.#selfId && !isListed(owner)) acknowledged.delete(owner);
    }
  }
}

/** Memory of the entries of one member, except the entry `except`. */
function sizeOf(entries: ReadonlyMap<string, GossipKeyValue>, except: string): number {
  let bytes = 0;
  for (const [key, { value }] of entries) {
    if (key !== except && value !== undefined) bytes += heldBytes(key, value.typeUrl) + value.value.length;
  }
  return bytes;
}

function entriesAfter(
  entries: ReadonlyMap<string, GossipKeyValue>,
  mark: bigint,
): { state: GossipMemberState; highest: bigint; bytes: number } | undefined {
  let state: GossipMemberState | undefined;
  let highest = mark;
  let bytes = 0;
  for (const [key, entry] of entries) {
    if (entry.sequenceNumber <= mark) continue;
    // Never send a member without values: Go's gossip actor would fail on its next entry (cluster.md §6.4).
    state ??= { values: {} };
    state.values[key] = entry;
    bytes += entry.value?.value.length ?? 0;
    if (entry.sequenceNumber > highest) highest = entry.sequenceNumber;
  }
  return state === undefined ? undefined : { state, highest, bytes };
}
