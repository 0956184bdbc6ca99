import { addressOf, type Member } from '../../cluster/members/member.ts';

export interface MemberViewOptions {
  /** Undefined for a client, which is not in the list. */
  readonly selfId: string | undefined;
  /** How long a missing member is kept after a problem with Consul, in ms. */
  readonly graceMs: number;
}

/**
 * Decides which members exist, based on the responses of Consul. Each response is treated as correct, with two exceptions:
 *
 * - An **empty** response after earlier responses with members. This process still runs, so not all members left. Consul has lost its data or
 *   hides it (ACL), or all TTLs expired while the agent was frozen. This member ignores such a response, as Go does (cluster.md §1.4). A
 *   client is never in the list, so all members may really have ended. A member that leaves removes its registration, but an expired check
 *   does not. So if a response without registrations follows a normal response, all members have left. Otherwise the client keeps them for
 *   `graceMs`, or until none of them accepts connections.
 * - A response **soon after a problem**: a call failed, the index decreased, or the previous response was empty. After an outage of the agent,
 *   expired checks are critical until their owners pass them again, one by one. A member that is missing in such a response is kept for
 *   `graceMs`, unless another member has its address. The cluster layer never lists an id again after it left, so removing a live member
 *   for one second would lose it permanently.
 *
 * There is no grace time for this member itself. If a response lists others but not us, or if our check or the check of our agent was
 * critical for a while, all peers noticed it and have blocked our id permanently (cluster.md §1.6).
 */
export class MemberView {
  readonly #options: MemberViewOptions;
  #isUnreliable = false;
  #graceUntil = 0;
  #latest: readonly Member[] = [];
  #members: readonly Member[] = [];
  /** The result of `statusIndexOf` for our entry. Set once we are listed. */
  #statusIndex: number | undefined;
  #lossReason: string | undefined;

  constructor(options: MemberViewOptions) {
    this.#options = options;
  }

  /** The current members: the members of the last non-empty response, and the missing members that are kept. */
  get members(): readonly Member[] {
    return this.#members;
  }

  /** False soon after a problem. Then the list may contain members that have ended. */
  isReliable(now: number): boolean {
    return !this.#isUnreliable && now >= this.#graceUntil;
  }

  /** True if peers may have seen this member. */
  get listed(): boolean {
    return this.#statusIndex !== undefined;
  }

  /** Why this member cannot use its id any more. Undefined while it can still use the id. */
  get lossReason(): string | undefined {
    return this.#lossReason;
  }

  /** Called when a call failed or the index decreased. The next responses are unreliable. */
  markUnreliable(): void {
    this.#isUnreliable = true;
  }

  /** Called before this member registers again under the same id. It may do so because no peer noticed that it was missing. */
  resetListing(): void {
    this.#statusIndex = undefined;
  }

  /**
   * Processes a response. `statusIndex` belongs to our entry. `failing` describes the check because of which we are not listed. `now` is
   * monotonic, in ms.
   */
  observe(response: readonly Member[], statusIndex: number | undefined, now: number, failing?: string): void {
    const isSuddenlyEmpty = response.length === 0 && this.#latest.length > 0;
    this.#latest = response;
    if (response.length === 0) {
      this.#isUnreliable ||= this.#members.length > 0;
      if (isSuddenlyEmpty) this.#graceUntil = now + this.#options.graceMs;
      this.update(now);
      return;
    }
    if (this.#isUnreliable) {
      this.#isUnreliable = false;
      this.#graceUntil = now + this.#options.graceMs;
    }
    this.checkSelf(response, statusIndex, failing);
    this.update(now);
  }

  /** Drops kept members whose grace time has passed. */
  update(now: number): void {
    if (this.#isUsable) this.#members = [...this.#latest, ...(now < this.#graceUntil ? this.#missing() : [])];
  }

  /** Drops the missing members that are kept. */
  dropMissing(): void {
    this.#members = this.#latest;
  }

  /** Call it for a client before `observe`, if the response contains no registrations, not even with a failing check. */
  noneRegistered(): void {
    if (!this.#isUnreliable) this.#latest = this.#members = [];
  }

  /** When to call `update` next if no response arrives. Undefined if no member is kept. */
  get nextUpdateAt(): number | undefined {
    return this.#members.length > this.#latest.length && this.#isUsable ? this.#graceUntil : undefined;
  }

  /** Whether the last response can be the whole truth. */
  get #isUsable(): boolean {
    return this.#latest.length > 0 || this.#options.selfId === undefined;
  }

  /** Like `observe`, but processes only what the response says about this member. So the responses may be out of order. */
  checkSelf(response: readonly Member[], statusIndex: number | undefined, failing = 'our registration was removed'): void {
    if (!response.some((member) => member.id === this.#options.selfId)) {
      if (this.listed) this.#lossReason ??= `Consul lists others but not us: ${failing}`;
    } else if (this.#statusIndex === undefined) this.#statusIndex = statusIndex;
    else if (this.#statusIndex !== statusIndex)
      this.#lossReason ??= 'our check in Consul, or the check of our agent, did not pass for a while';
  }

  #missing(): readonly Member[] {
    const ids = new Set(this.#latest.map((member) => member.id));
    const addresses = new Set(this.#latest.map(addressOf));
    return this.#members.filter((member) => !ids.has(member.id) && !addresses.has(addressOf(member)));
  }
}
