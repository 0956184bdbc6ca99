import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import type { Logger } from '../../common/logger.ts';
import { pause } from '../../common/waiting.ts';
import type { ActorSystem } from '../actor/actor-system.ts';
import type { PID } from '../actor/pid.ts';
import type { ActivationFinder, ClusterDialect, LookupName, LookupResult, PeekResult } from '../dialects/index.ts';
import type { Remote } from '../remote/remote.ts';
import { MemberPings } from './liveness/member-pings.ts';
import { handshake, memberReplies } from './liveness/probe.ts';
import { logUnreachable } from './liveness/reachability.ts';
import { SilentMembers } from './liveness/silent-members.ts';
import { addressOf, type Member } from './members/member.ts';
import type { MemberList } from './members/member-list.ts';
import { pick } from './members/pick.ts';
import type { ClusterTopology } from './members/topology.ts';
import { factoryOf, lookupOf, noReply } from './placement/lookup-choice.ts';

/** Number of members that are asked at the same time. In most clusters, these are all. */
const MAX_ASKED = 20;
/** After a process at our address has ended, C# members send nothing to the address for 3 s (remote.md §3.5). Calls would be lost. */
const MAX_ATTEMPTS = 4;
/** Number of failed attempts before this is logged. */
const MIN_FAILURES = 3;
/** Pause before the members are asked for their lookup again, in ms. */
const RETRY_MS = 1000;

export interface ClientDeps {
  readonly system: ActorSystem;
  readonly remote: Remote;
  readonly dialect: ClusterDialect;
  readonly members: MemberList;
  readonly logger: Logger;
  readonly random: () => number;
  readonly pingIntervalMs: number;
}

/** Published on the event stream when a client can call actors, or cannot call them yet. */
export class ClientChanged {}

/**
 * The parts of a client that replace gossip and placement. A client is not in the member list. So it owns no names, and the members never
 * wait for it.
 *
 * It uses the identity lookup of the members. Until it knows this lookup, it locates no actors, because a request for another lookup could
 * activate an actor a second time (cluster.md §4.4).
 */
export class Client implements ActivationFinder {
  readonly silentMembers: SilentMembers;
  readonly #deps: ClientDeps;
  readonly #pings: MemberPings;
  #finder: ActivationFinder | undefined;
  #lookup: LookupName | undefined;
  #problem: string | undefined = 'the cluster has no members yet';
  /** Ids of the members that have replied with their lookup. */
  #witnesses: ReadonlySet<string> = new Set();
  /** Attempts in a row that found no lookup. */
  #failures = 0;
  #asking = new AbortController();
  #asked: Promise<void> = Promise.resolve();

  constructor(deps: ClientDeps) {
    const { system, remote, dialect, members, logger, random } = deps;
    this.#deps = deps;
    logUnreachable(deps, () => 'calls to it fail');
    this.silentMembers = new SilentMembers({ remote, random, logger });
    const { silentMembers } = this;
    this.#pings = new MemberPings({ system, remote, members, silentMembers, dialect, intervalMs: deps.pingIntervalMs });
  }

  /** The lookup of the members. Undefined until a member has replied. */
  get lookup(): LookupName | undefined {
    return this.#lookup;
  }

  /** Why no actor of the cluster can be called. Undefined if calls are possible. */
  get problem(): string | undefined {
    return this.#problem;
  }

  start(): void {
    this.#pings.start();
  }

  /** Resolves when the members of the current list have replied, or none of them did. */
  get asked(): Promise<void> {
    return this.#asked;
  }

  find(identity: string, kind: string, lost?: PID): Promise<LookupResult> {
    return (
      this.#finder?.find(identity, kind, lost) ?? Promise.resolve({ status: 'UNAVAILABLE', ...(this.#problem && { why: this.#problem }) })
    );
  }

  async peek(identity: string, kind: string): Promise<PeekResult> {
    return this.#finder?.peek(identity, kind) ?? { status: 'UNKNOWN' };
  }

  ownerOf(identity: string, kind: string): string | undefined {
    return this.#finder?.ownerOf(identity, kind);
  }

  staysAt(address: string, identity: string, kind: string): boolean {
    return this.#finder?.staysAt(address, identity, kind) ?? false;
  }

  addressLost(address: string): void {
    this.#finder?.addressLost(address);
  }

  topologyChanged({ members }: ClusterTopology): void {
    this.silentMembers.retain((address) => this.#deps.members.byAddress(address) !== undefined);
    this.#asking.abort();
    this.#asking = new AbortController();
    if (!members.some(({ id }) => this.#witnesses.has(id))) {
      this.#finder = undefined;
      this.#lookup = undefined;
      this.#witnesses = new Set();
      this.#problem = members.length === 0 ? 'the cluster has no members' : 'no member has replied yet';
    }
    // After a restart, the members can use another lookup. A member from before the restart may have replied for the others.
    if (members.length > 0) this.#asked = this.#askMembers(this.#asking.signal);
  }

  close(): void {
    this.#asking.abort();
    this.#pings.stop();
  }

  /** @throws UNREACHABLE if no member replies */
  async #replyingMembers(signal: AbortSignal): Promise<readonly Member[]> {
    const { members, random, remote, system } = this.#deps;
    const asked = pick(members.members, MAX_ASKED, random);
    const replies = (member: Member) => memberReplies(this.#deps, addressOf(member), { signal, attempts: MAX_ATTEMPTS });
    const hasReplied = await Promise.all(asked.map(replies));
    const replying = asked.filter((_, i) => hasReplied[i]);
    if (replying.length > 0) return replying;
    const address = addressOf(asked[0] as Member);
    const found = await handshake(remote, address, { signal });
    if (!(found instanceof Error)) throw noReply(asked, system);
    throw new ProtogateError('UNREACHABLE', `cannot connect to ${address}: ${found.message} (memberships[].tls, or the network)`);
  }

  /** Resolves after the first attempt. Retries until `signal` aborts. */
  async #askMembers(signal: AbortSignal): Promise<void> {
    const { dialect, members, remote, system, logger } = this.#deps;
    try {
      const replying = await this.#replyingMembers(signal);
      // The members that were there before decide, because a new one can have a wrong configuration.
      const known = replying.filter(({ id }) => this.#witnesses.has(id));
      const lookup = await lookupOf(known.length > 0 ? known : replying, dialect, system, signal);
      this.#witnesses = new Set(replying.map(({ id }) => id));
      this.#failures = 0;
      if (lookup === this.#lookup) return;
      const { createFinder, messages, urgentTypes } = factoryOf(dialect, members, lookup);
      remote.serialization.registerFramework(...messages);
      remote.markUrgent(...urgentTypes);
      const trustAsActor = (pid: PID) => remote.guard.trustAsActor(pid);
      this.#finder = createFinder?.({ system, members, trustAsActor });
      this.#lookup = lookup;
      this.#problem = undefined;
      logger.info({ lookup, members: members.members.map(addressOf) }, 'connected to the cluster as a client');
    } catch (error) {
      if (signal.aborted) return;
      void pause(RETRY_MS, signal, { ref: false }).then(async (isDue) => {
        if (isDue) await this.#askMembers(signal);
      });
      // Until a member replies, the lookup stays as it was before the members changed.
      if (this.#finder !== undefined) return;
      this.#problem = toError(error).message;
      // A member that has just started may need some seconds.
      if (++this.#failures >= MIN_FAILURES)
        limited(this.#deps.logger, 'client lookup')?.warn({}, `cannot call actors yet: ${this.#problem}`);
    }
    system.eventStream.publish(new ClientChanged());
  }
}
