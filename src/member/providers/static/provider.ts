import { ProtogateError, toError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { pause, withTimeLimit } from '../../../common/waiting.ts';
import { addressOf, hostAndPortOf, isClientId, isFallbackId, type Member } from '../../cluster/members/member.ts';
import type { ClientStart, ClusterProvider, Identify, ProviderContext, ProviderStart, Standing } from '../../cluster/members/provider.ts';
import { FALLBACK_TOPIC_KIND, TOPIC_KIND } from '../../dialects/index.ts';

/** `host:port`, optionally with the kinds hosted there, because the handshake of a node does not contain its kinds. */
export type FixedMember = string | { readonly address: string; readonly kinds?: readonly string[] };

export interface FixedOptions {
  /** The addresses of the other members. If a member advertises another name of its host, that name is used. The list may contain this process. */
  readonly members: readonly FixedMember[];
  /**
   * Interval between two handshakes with each address, in ms (`RefreshTTL` of Go automanaged).
   * @default 2000
   */
  readonly refreshMs?: number;
  /**
   * Time limit of a handshake, in ms.
   * @default 2000
   */
  readonly requestTimeoutMs?: number;
  /**
   * A member is removed after this many failed handshakes in a row. Go removes a member after one failed handshake, which is too early
   * (cluster.md §9).
   * @default 3
   */
  readonly misses?: number;
}

/**
 * The members have this long to show that they list this process, in ms. It also includes `LISTING_PER_MEMBER_MS` for each member, because
 * each member sends gossip to only three others at a time.
 */
const LISTING_MS = 5000;
const LISTING_PER_MEMBER_MS = 1000;
/** How often a member is asked for its address at the start. After a process at our address has ended, C# sends nothing there for 3 s. */
const FIRST_ATTEMPTS = 4;

/** An address of the list and the member that was found there. */
interface ListedAddress {
  readonly host: string;
  readonly port: number;
  readonly kinds: readonly string[];
  member: Member | undefined;
  /** The address that `member` has named as its own. Undefined until it has replied to a request. */
  ownAddress: string | undefined;
  /** When the member was found. Infinity if it can never list this process again. */
  foundAt: number;
  /** At the last check. */
  standing: Standing;
  failures: number;
  /** Why the last handshake failed. */
  problem: string | undefined;
  /** Id of the member that was removed at this address. Undefined when another member replies there. */
  lostId: string | undefined;
}

/**
 * Finds members at fixed addresses by repeated handshakes. A process gets a new member id each time it starts (cluster.md §2.1), so the id
 * is read in the handshake.
 *
 * This provider registers nothing, so each member needs its own list of the others. C# and Go members use their own providers, and see this
 * process only if their providers list it. Until they do, this process is missing from its own list too. Otherwise it would activate actors
 * that also run on the others.
 */
export class FixedProvider implements ClusterProvider {
  readonly #addresses: readonly ListedAddress[];
  readonly #identify: Identify;
  readonly #askForAddress: ProviderContext['ownAddressOf'];
  readonly #standingOf: (member: Member) => Standing;
  readonly #logger: Logger;
  readonly #formsCluster: boolean;
  readonly #settings: Required<Omit<FixedOptions, 'members'>>;
  readonly #closed = new AbortController();
  #isStarted = false;
  /** Set after the first handshakes. Before that, no member list is published. */
  #start: ClientStart | undefined;
  /** False for a client. */
  #isMember = false;
  /** True when every other member lists this process. Also true if this process is alone. */
  #isListed = false;
  /** Why this process is not in its own list. Set when the members had enough time to list it. */
  #obstacle: string | undefined;
  #left = false;
  #isSelfLost = false;
  #published = '';
  #polling: Promise<void> | undefined;
  #probing: Promise<void> | undefined;

  /** @param formsCluster false for Kotlin nodes: they have no topics, and a removed node can return under its id */
  constructor(
    options: FixedOptions,
    {
      identify,
      ownAddressOf,
      standingOf,
      logger,
    }: Pick<ProviderContext, 'logger' | 'ownAddressOf'> & Required<Pick<ProviderContext, 'identify' | 'standingOf'>>,
    formsCluster: boolean,
  ) {
    this.#formsCluster = formsCluster;
    const { members, ...settings } = options;
    this.#addresses = members.map((entry) => parseAddress(entry));
    this.#identify = identify;
    this.#askForAddress = ownAddressOf;
    this.#standingOf = standingOf;
    this.#logger = logger;
    this.#settings = { refreshMs: 2000, requestTimeoutMs: 2000, misses: 3, ...settings };
  }

  /**
   * Resolves after one handshake with each address. Members that did not reply are retried later. Retries after the retryable errors of
   * `examine`, and rejects with the others.
   */
  async startMember(start: ProviderStart, signal?: AbortSignal): Promise<void> {
    this.#isMember = true;
    await this.#begin(start, signal);
  }

  /** Resolves after one handshake with each address. */
  async startClient(start: ClientStart, signal?: AbortSignal): Promise<void> {
    await this.#begin(start, signal);
  }

  async #begin(start: ClientStart & Partial<ProviderStart>, signal: AbortSignal | undefined): Promise<void> {
    if (this.#isStarted) throw new ProtogateError('STOPPED', 'a static provider can start only one member, and only once');
    this.#isStarted = true;
    const stopSignal = signal ? AbortSignal.any([this.#closed.signal, signal]) : this.#closed.signal;
    while (!stopSignal.aborted && !(await this.#examineOthers(start, stopSignal))) await pause(this.#settings.refreshMs, stopSignal);
    if (stopSignal.aborted)
      throw new ProtogateError('PROVIDER_FAILED', 'the start of the static provider was aborted', { cause: stopSignal.reason });
    this.#start = start;
    this.#publish();
    this.#polling = this.#poll(start.self);
  }

  /** Returns false if the next attempt may succeed. */
  async #examineOthers({ self, examine, onRetry }: ClientStart & Partial<ProviderStart>, signal: AbortSignal): Promise<boolean> {
    await this.#probeAll(self, signal);
    try {
      if (!signal.aborted) await examine?.(this.#present, signal);
      return true;
    } catch (error) {
      if (signal.aborted || !(error instanceof ProtogateError && error.retryable)) throw error;
      this.#logger.warn({ err: error }, 'cannot join yet; retrying');
      onRetry?.(error.message);
      return false;
    }
  }

  /** Members that have removed this one have blocked it, and report this in the handshake. */
  async checkRegistration(): Promise<void> {
    if (this.#start === undefined) return;
    // The replies of a running round can be older than the pause.
    await this.#probing;
    await this.#probeAll(this.#start.self, this.#closed.signal);
    this.#publish();
  }

  /** Does nothing, because there is no registration. The others notice when this process no longer replies. */
  async deregister(): Promise<void> {
    this.#left = true;
    this.#publish();
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#polling;
  }

  async #poll(self: Member): Promise<void> {
    const { signal } = this.#closed;
    while (!signal.aborted) {
      await pause(this.#settings.refreshMs, signal, { ref: false });
      await this.#probeAll(self, signal);
      this.#publish();
    }
  }

  /** Only one round runs at a time. Otherwise failures would count twice. */
  #probeAll(self: Member, signal: AbortSignal): Promise<void> {
    this.#probing ??= this.#probeOthers(self, signal).finally(() => {
      this.#probing = undefined;
    });
    return this.#probing;
  }

  async #probeOthers(self: Member, signal: AbortSignal): Promise<void> {
    const others = this.#addresses.filter((entry) => addressOf(entry) !== addressOf(self));
    await Promise.all(others.map((entry) => this.#probe(entry, self, signal)));
  }

  async #probe(entry: ListedAddress, self: Member, signal: AbortSignal): Promise<void> {
    try {
      const { requestTimeoutMs } = this.#settings;
      const reply = await withTimeLimit(requestTimeoutMs, signal, (limited) => this.#identify(addressOf(entry), limited));
      // The list may also lead to clients, such as gateways that host nothing, and to another name of this process.
      const isOtherMember = !isClientId(reply.id) && reply.id !== self.id;
      if (isOtherMember && reply.blocked === true) this.#loseSelf(`${reply.id} has blocked this member`);
      entry.ownAddress = isOtherMember ? await this.#ownAddressOf(entry, reply.id, signal) : undefined;
      entry.failures = 0;
      entry.problem = undefined;
      if (!isOtherMember) {
        entry.member = undefined;
        return;
      }
      const { host, port } = hostAndPortOf(entry.ownAddress ?? addressOf(entry));
      const isSameMember = this.#formsCluster && entry.member === undefined && entry.lostId === reply.id;
      if (entry.lostId !== reply.id) entry.lostId = undefined;
      if (entry.member?.id !== reply.id) entry.foundAt = isSameMember ? Number.POSITIVE_INFINITY : performance.now();
      const topics = this.#formsCluster ? [isFallbackId(reply.id) ? FALLBACK_TOPIC_KIND : TOPIC_KIND] : [];
      entry.member = { id: reply.id, host, port, kinds: [...new Set(reply.kinds ?? [...entry.kinds, ...topics])].sort() };
      if (isSameMember) this.#onLostMemberBack(entry.member);
    } catch (err) {
      if (signal.aborted) return;
      entry.problem = err instanceof ProtogateError ? err.message : `no node replies at ${addressOf(entry)}: ${toError(err).message}`;
      if (++entry.failures < this.#settings.misses || entry.member === undefined) return;
      this.#logger.warn({ peer: addressOf(entry), memberId: entry.member.id, err }, 'the member no longer replies');
      entry.lostId = entry.member.id;
      entry.member = undefined;
    }
  }

  /** Asks each member only once, also if two addresses lead to it. */
  async #ownAddressOf(entry: ListedAddress, id: string, signal: AbortSignal): Promise<string | undefined> {
    const known = this.#addresses.find(({ member, ownAddress }) => member?.id === id && ownAddress !== undefined);
    if (known !== undefined) return known.ownAddress;
    const address = addressOf(entry);
    const attempts = this.#start === undefined && entry.member?.id !== id ? FIRST_ATTEMPTS : 1;
    const own = await this.#askForAddress?.({ address, id }, { signal, attempts });
    if (own !== undefined && own !== address)
      this.#logger.warn({ peer: address }, `the member at ${address} calls itself ${own}: using this address (provider.static.members)`);
    return own;
  }

  /**
   * Called when a removed member replies again, so a network partition has ended. Members that removed each other stay separated
   * permanently (cluster.md §2.5), unless one side joins again with new ids. The members of the smaller side do this: those that lost more
   * than half of the cluster.
   */
  #onLostMemberBack(member: Member): void {
    if (this.#start === undefined) return;
    // A client, or a member that the others do not list. They may still list the returned member.
    if (!this.#isListed) {
      this.#loseSelf(`${addressOf(member)} was unreachable for a while and replies again`);
      return;
    }
    const { self } = this.#start;
    const removed = this.#addresses.flatMap((entry) => entry.lostId ?? []);
    const kept = [
      self.id,
      ...this.#addresses.flatMap((entry) => (entry.lostId === undefined && entry.member !== undefined ? entry.member.id : [])),
    ];
    const isSmaller = kept.length === removed.length ? removed.sort()[0]! < kept.sort()[0]! : kept.length < removed.length;
    const fields = { peer: addressOf(member), memberId: member.id };
    if (!isSmaller) this.#logger.warn(fields, 'a removed member replies again: it can join again only with a new id');
    else
      this.#loseSelf(`${removed.length} of ${removed.length + kept.length} members were unreachable for a while and have removed this one`);
  }

  #loseSelf(reason: string): void {
    // Before the start, the next handshakes report a block again.
    if (this.#isSelfLost || this.#start === undefined) return;
    this.#isSelfLost = true;
    this.#start.onSelfLost(reason);
  }

  /** Checks whether the members list this process. If it joined before them and they do not, it must stop its actors and join again. */
  #checkListing(self: Member): void {
    const now = performance.now();
    for (const entry of this.#addresses) {
      if (entry.member === undefined) continue;
      const standing = this.#standingOf(entry.member);
      // It has joined now. From now on, it has the usual time to list this process.
      if (entry.standing === 'silent' && standing === 'other') entry.foundAt = Math.max(entry.foundAt, now);
      entry.standing = standing;
    }
    const others = this.#addresses.filter(({ member, standing }) => member !== undefined && standing !== 'left');
    const limitMs = LISTING_MS + LISTING_PER_MEMBER_MS * others.length;
    const isLate = ({ foundAt }: ListedAddress) => now - foundAt > limitMs;
    // A node that only listens, and joins later, must not stop the actors of the others.
    const strangers = others.filter((entry) => entry.standing !== 'mutual' && !(entry.standing === 'silent' && isLate(entry)));
    if (strangers.length === 0 && (others.length > 0 || this.#obstacle === undefined)) {
      this.#isListed = true;
      this.#obstacle = undefined;
    }
    const late = strangers.filter(isLate).map(addressOf);
    if (late.length === 0 || this.#left) return;
    const reason =
      `${late.join(', ')} ${late.length === 1 ? 'does' : 'do'} not list ${addressOf(self)}: ` +
      'set memberships[].provider to the provider of the members, or add this address to their lists';
    if (this.#isListed) this.#loseSelf(reason);
    else this.#obstacle = reason;
  }

  get #present(): readonly Member[] {
    return this.#addresses.flatMap(({ member }) => (member === undefined ? [] : [member]));
  }

  #publish(): void {
    if (this.#start === undefined || this.#closed.signal.aborted) return;
    const { self, onMembers, onRetry } = this.#start;
    if (this.#isMember) this.#checkListing(self);
    // Two addresses in the list may lead to the same process.
    const byId = new Map([...this.#present, self].map((member) => [member.id, member]));
    if (this.#left || !this.#isListed) byId.delete(self.id);
    const members = [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    const problem = this.#present.length === 0 ? this.#addresses.find((entry) => entry.problem !== undefined)?.problem : undefined;
    const summary = JSON.stringify([members, this.#obstacle, problem]);
    if (summary === this.#published) return;
    this.#published = summary;
    if (this.#obstacle !== undefined) this.#logger.warn({}, `this process hosts no actors: ${this.#obstacle}`);
    // If no member replies, nothing can be called, so the join is not complete.
    onMembers(members, members.length > 0 ? this.#obstacle : undefined);
    if (problem !== undefined) onRetry?.(`${problem} (provider.static.members)`);
  }
}

function parseAddress(entry: FixedMember): ListedAddress {
  const { address, kinds = [] } = typeof entry === 'string' ? { address: entry } : entry;
  const colon = address.lastIndexOf(':');
  const port = Number(address.slice(colon + 1));
  if (colon < 1 || !Number.isInteger(port) || port < 1 || port > 65_535)
    throw new ProtogateError('CONFIG_INVALID', `static member ${JSON.stringify(address)} is not host:port`);
  return {
    host: address.slice(0, colon),
    port,
    kinds,
    member: undefined,
    ownAddress: undefined,
    foundAt: 0,
    standing: 'silent',
    failures: 0,
    problem: undefined,
    lostId: undefined,
  };
}
