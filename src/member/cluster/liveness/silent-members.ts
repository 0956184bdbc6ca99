import type { Logger } from '../../../common/logger.ts';
import type { Remote } from '../../remote/remote.ts';
import { addressOf, type Member } from '../members/member.ts';
import { pick } from '../members/pick.ts';

/** A member counts as silent after this many gossip ticks without a reply: 3 s with the default gossip interval. */
const SILENT_TICKS = 10;
/** Minimum number of unanswered requests. A single request can be lost with a connection that ends. */
const MIN_UNANSWERED = 3;
/**
 * A member that sends at least this many bytes per tick counts as busy. Gossip alone needs fewer bytes, so the reply to gossip probably
 * waits behind other messages of the member (C# has no priorities).
 */
const BUSY_BYTES = 16 * 1024;
/**
 * Maximum number of ticks for which a member counts as busy. After that, our connection to the member counts as dead. The traffic does not
 * show that this connection works, because it arrives on the connection that the member opened.
 */
const BUSY_TICKS = 200;
/** Number of ticks to wait for a reply to gossip. Also the number of ticks between a handshake and the next action. */
const REPLY_TICKS = 4;
/** Ticks until the connections of a silent member are closed again. The pause doubles each time, up to MAX_PAUSE_TICKS. */
const FIRST_PAUSE_TICKS = 20;
const MAX_PAUSE_TICKS = 100;
/**
 * A member without replies may be frozen for at most this many ticks: 30 s with the default gossip interval. After this time, the
 * registration of a frozen member would have expired, so a member that is still listed must be unreachable.
 */
const LOST_TICKS = 100;
/** Time limit of a handshake, in ticks. After an outage, a new handshake succeeds sooner than the retransmissions of an old one. */
const HANDSHAKE_TICKS = 15;

/** Number of members to ask in each interval, as in Go and C# (cluster.md §6.1). */
const FAN_OUT = 3;

export interface SilentMembersDeps {
  readonly remote: Pick<Remote, 'identify' | 'reconnect' | 'receivedFrom'>;
  readonly random: () => number;
  /** Called when a member is silent for longer than a frozen member would be listed, and then at regular intervals. */
  onLost?(address: string): void;
  readonly logger: Logger;
}

interface Silence {
  /** Tick of the first unanswered request. */
  readonly first: number;
  /** Tick of the first unanswered request, or of the last heavy traffic if that was later. */
  since: number;
  /** Bytes received from the member by the last tick. */
  receivedBytes: number;
  unanswered: number;
  isLogged: boolean;
  /** Aborts the handshake in progress. */
  handshake: AbortController | undefined;
  /** True after a successful handshake. */
  isReachable: boolean;
  /** No action before this tick. */
  next: number;
  pause: number;
}

/**
 * Detects connections that are dead without an error, for example behind a firewall that drops packets. TCP retransmits at growing
 * intervals. After an outage, a dead connection may need as long to recover as the outage lasted.
 *
 * Every member replies to gossip immediately. If a member does not, it is frozen, or one of two connections is dead: ours to the member, or
 * the member's to us, which carries the reply (remote.md §3.1). A handshake on a new connection shows the difference. If it succeeds and
 * gossip still gets no reply, both connections are closed. A frozen member does not reply to the handshake. Its connections stay open, so
 * that no message is lost.
 *
 * Time is counted in gossip ticks, because they stop when this process is frozen.
 */
export class SilentMembers {
  readonly #deps: SilentMembersDeps;
  /** Members with unanswered requests, by address. */
  readonly #silences = new Map<string, Silence>();
  #now = 0;

  constructor(deps: SilentMembersDeps) {
    this.#deps = deps;
  }

  /** Addresses of the silent members. */
  get addresses(): readonly string[] {
    return [...this.#silences].filter(([, silence]) => this.#isSilent(silence)).map(([address]) => address);
  }

  /** Whether a member has not replied for a while and should get another request. */
  isLate(address: string): boolean {
    const silence = this.#silences.get(address);
    return silence !== undefined && this.#now - silence.since >= REPLY_TICKS;
  }

  /** Selects the members to ask in this interval: some at random, and some of those that are late. */
  choose(members: readonly Member[]): readonly Member[] {
    const picked = pick(members, FAN_OUT, this.#deps.random);
    const late = members.filter((member) => this.isLate(addressOf(member)) && !picked.includes(member));
    return [...picked, ...pick(late, FAN_OUT, this.#deps.random)];
  }

  onRequest(address: string): void {
    const silence = this.#silences.get(address);
    if (silence !== undefined) silence.unanswered++;
    else {
      this.#silences.set(address, {
        first: this.#now,
        since: this.#now,
        receivedBytes: this.#deps.remote.receivedFrom(address),
        unanswered: 1,
        isLogged: false,
        handshake: undefined,
        isReachable: false,
        next: this.#now,
        pause: FIRST_PAUSE_TICKS,
      });
    }
  }

  onReply(address: string): void {
    const silence = this.#silences.get(address);
    this.#forget(address);
    if (silence?.isLogged) this.#deps.logger.info({ peer: address }, `the member ${address} replies again`);
  }

  /** Removes members that are no longer listed. */
  retain(isListed: (address: string) => boolean): void {
    for (const address of this.#silences.keys()) if (!isListed(address)) this.#forget(address);
  }

  tick(): void {
    this.#now++;
    for (const [address, silence] of this.#silences) {
      const receivedBytes = this.#deps.remote.receivedFrom(address);
      if (receivedBytes - silence.receivedBytes >= BUSY_BYTES && this.#now - silence.first < BUSY_TICKS) {
        silence.since = this.#now;
        silence.unanswered = 0;
      }
      silence.receivedBytes = receivedBytes;
      if (!this.#isSilent(silence)) continue;
      if ((this.#now - silence.since) % LOST_TICKS === 0) this.#deps.onLost?.(address);
      if (this.#now < silence.next) continue;
      if (silence.handshake !== undefined) silence.handshake.abort(new Error('no reply to the handshake'));
      else if (silence.isReachable) this.#reconnect(address, silence);
      else void this.#handshake(address, silence);
    }
  }

  close(): void {
    for (const address of this.#silences.keys()) this.#forget(address);
  }

  #forget(address: string): void {
    this.#silences.get(address)?.handshake?.abort(new Error('no longer needed'));
    this.#silences.delete(address);
  }

  #isSilent({ since, unanswered }: Silence): boolean {
    return this.#now - since >= SILENT_TICKS && unanswered >= MIN_UNANSWERED;
  }

  async #handshake(address: string, silence: Silence): Promise<void> {
    const { remote, logger } = this.#deps;
    if (!silence.isLogged) logger.warn({ peer: address }, `the member ${address} does not reply: calls to it fail; reconnecting`);
    silence.isLogged = true;
    silence.next = this.#now + HANDSHAKE_TICKS;
    silence.handshake = new AbortController();
    silence.isReachable = await remote.identify(address, silence.handshake.signal).then(
      () => true,
      () => false,
    );
    silence.handshake = undefined;
    silence.next = this.#now + REPLY_TICKS;
  }

  #reconnect(address: string, silence: Silence): void {
    const { remote, logger } = this.#deps;
    logger.warn({ peer: address }, `the member ${address} is reachable, but its connections were dead: reconnecting`);
    silence.isReachable = false;
    silence.next = this.#now + silence.pause;
    silence.pause = Math.min(2 * silence.pause, MAX_PAUSE_TICKS);
    remote.reconnect(address, 'its connections were dead');
  }
}
