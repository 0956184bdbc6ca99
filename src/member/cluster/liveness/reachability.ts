import { ProtogateError, toError } from '../../../common/errors.ts';
import { limited } from '../../../common/limited.ts';
import type { Logger } from '../../../common/logger.ts';
import type { ActorSystem } from '../../actor/actor-system.ts';
import type { ClusterDialect } from '../../dialects/index.ts';
import { EndpointConnected, EndpointTerminated } from '../../remote/events.ts';
import { OldLibrary } from '../../remote/old-library.ts';
import type { Remote } from '../../remote/remote.ts';
import { addressOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import { unreachableAddress } from './advertised-address.ts';
import { handshake, memberReplies } from './probe.ts';

/** Minimum time between two log lines about the same unreachable member, in ms. */
const UNREACHABLE_LIMIT = { intervalMs: 60_000 };
/** Number of requests before a member counts as unable to connect. After a member has left, C# refuses its address for 3 s. */
const MAX_ATTEMPTS = 8;
/**
 * Delay before checking that others have connected to this member, in ms. C# members connect immediately, Go members when they reply to the
 * first gossip.
 */
const CONNECT_BACK_MS = 3000;

export interface ReachabilityDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly members: MemberList;
  readonly logger: Logger;
  readonly dialect: ClusterDialect;
  /** Returns true if the whole cluster creates no activations while one member does not reply (`IdentityLookupFactory.needsAll`). */
  readonly needsAll: () => boolean;
  /** Called when this member must leave, because it harms the others. */
  onUnreachable(reason: string): void;
}

/**
 * Checks that this member and the others can connect to each other. Replies arrive on streams that the peers open, and C# members with
 * PartitionIdentity activate nothing while one member does not reply (cluster.md §4.4).
 */
export class Reachability {
  readonly #deps: ReachabilityDeps;
  #connectBackTimer: NodeJS.Timeout | undefined;

  constructor(deps: ReachabilityDeps) {
    this.#deps = deps;
    const { eventStream } = deps.system;
    logUnreachable(deps, () =>
      deps.needsAll() ? 'C# members activate no new virtual actors until it replies or is no longer listed' : 'messages to it are lost',
    );
    eventStream.subscribe(EndpointConnected, ({ address }) => {
      if (this.#isMember(address)) this.#connectBackTimer ??= setTimeout(() => void this.#checkInboundStreams(), CONNECT_BACK_MS).unref();
    });
  }

  close(): void {
    clearTimeout(this.#connectBackTimer);
  }

  /**
   * Checks that this member and each of the others can connect to each other.
   * @throws UNREACHABLE; it is retryable unless no member at all can connect to this one, because then the advertised address is wrong. The
   * signal's reason
   */
  async checkMembers(members: readonly Member[], signal?: AbortSignal): Promise<void> {
    const addresses = members.map(addressOf);
    const contacts = await Promise.all(addresses.map((address) => this.#checkContact(address, signal)));
    signal?.throwIfAborted();
    const old = contacts.find((contact) => contact instanceof OldLibrary);
    if (old !== undefined) throw old;
    const failed = addresses.filter((_, i) => contacts[i] === 'cannot connect');
    if (failed.length > 0) {
      const why = `cannot be reached by ${failed.join(', ')}`;
      throw unreachableAddress(this.#deps.system.address, this.#deps.remote, why, { retryable: contacts.includes('connects') });
    }
    const unreachable = contacts.flatMap((contact, i) => (contact instanceof Error ? `${addresses[i]} (${contact.message})` : []));
    if (unreachable.length === 0) return;
    const text =
      `the member list contains addresses that cannot be reached: ${unreachable.join(', ')}. A member that has crashed is listed until its ` +
      'TTL has passed or its pod is not ready. If it still runs, check memberships[].tls, the firewall and the host names';
    throw new ProtogateError('UNREACHABLE', text);
  }

  /** Makes this member leave if it and the other one still cannot connect to each other, and the other one is still listed. */
  async leaveIfUnreachable(address: string): Promise<void> {
    const { members, onUnreachable } = this.#deps;
    const member = members.byAddress(address);
    if (member === undefined) return;
    const problem = await this.checkMembers([member]).then(() => undefined, toError);
    if (problem !== undefined && members.byId(member.id) !== undefined) onUnreachable(problem.message);
  }

  /** Sends requests to a member until it replies. To reply, it must connect to this member. Returns the error if the handshake fails. */
  async #checkContact(address: string, signal: AbortSignal | undefined): Promise<'connects' | 'cannot connect' | Error> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      signal?.throwIfAborted();
      if (await memberReplies(this.#deps, address, { signal })) return 'connects';
      const found = await handshake(this.#deps.remote, address, { signal });
      if (found instanceof Error) return found;
    }
    return 'cannot connect';
  }

  async #checkInboundStreams(): Promise<void> {
    this.#connectBackTimer = undefined;
    const { remote, members, onUnreachable } = this.#deps;
    const linked = members.members.filter((member) => remote.isConnected(addressOf(member)));
    if (linked.length === 0 || remote.inboundStreams > 0) return;
    const problem = await this.checkMembers(linked).then(() => undefined, toError);
    // Another problem may end soon, for example because a member has crashed.
    if (problem instanceof ProtogateError && !problem.retryable) onUnreachable(problem.message);
  }

  #isMember(address: string): boolean {
    return this.#deps.members.byAddress(address) !== undefined;
  }
}

/** Logs each member to which no connection is possible. */
export function logUnreachable(
  { system, members, logger }: Pick<ReachabilityDeps, 'system' | 'members' | 'logger'>,
  consequence: () => string,
): void {
  system.eventStream.subscribe(EndpointTerminated, ({ address, reason, unreachable }) => {
    // Log only members. Other peers could fill the log with invented addresses.
    if (!unreachable || members.byAddress(address) === undefined) return;
    limited(logger, 'unreachable member', address, UNREACHABLE_LIMIT)?.warn(
      { peer: address, reason },
      `the member ${address} cannot be reached: ${consequence()}`,
    );
  });
}
