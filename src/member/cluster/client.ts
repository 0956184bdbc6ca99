import { ProtogateError, toError } from '../../common/errors.ts';
import { limited } from '../../common/limited.ts';
import { orAborted, pause } from '../../common/waiting.ts';
import type { PID } from '../actor/pid.ts';
import type { ActivationFinder, ClusterDialect, LookupName } from '../dialects/index.ts';
import { OldLibrary } from '../remote/old-library.ts';
import { MemberPings } from './liveness/member-pings.ts';
import { handshake, memberReplies } from './liveness/probe.ts';
import { logUnreachable } from './liveness/reachability.ts';
import { SilentMembers } from './liveness/silent-members.ts';
import { addressOf, type Member } from './members/member.ts';
import { pick } from './members/pick.ts';
import type { ClusterTopology } from './members/topology.ts';
import { decidingMembers, factoryOf, lookupOf, noReply } from './placement/lookup-choice.ts';
import { ReadinessChanged, type Role, type RoleDeps } from './role.ts';

/** Number of members that are asked at the same time. In most clusters, these are all. */
const MAX_ASKED = 20;
/** After a process at our address has ended, C# members send nothing to the address for 3 s (remote.md §3.5). Calls would be lost. */
const MAX_ATTEMPTS = 4;
/** Number of failed attempts before this is logged. */
const MIN_FAILURES = 3;
/** Pause before the members are asked for their lookup again, in ms. */
const RETRY_MS = 1000;

export interface ClientDeps extends RoleDeps {
  readonly dialect: ClusterDialect;
}

/**
 * The parts of a client that replace gossip and placement. A client is not in the member list. So it owns no names, and the members never
 * wait for it.
 *
 * It uses the identity lookup of the members. Until it knows this lookup, it locates no actors, because a request for another lookup could
 * activate an actor a second time (cluster.md §4.4).
 */
export class Client implements Role {
  readonly name = 'client';
  readonly #deps: ClientDeps;
  readonly #silentMembers: SilentMembers;
  readonly #pings: MemberPings;
  /** Used while the lookup is unknown. */
  readonly #noFinder: ActivationFinder = {
    find: async () => ({ status: 'UNAVAILABLE', ...(this.#problem && { why: this.#problem }) }),
    peek: async () => ({ status: 'UNKNOWN' }),
    ownerOf: () => undefined,
    staysAt: () => false,
    addressLost: () => {},
  };
  #finder: ActivationFinder | undefined;
  /** Undefined until a member has replied. */
  #lookup: LookupName | undefined;
  #problem: string | undefined = 'the cluster has no members yet';
  /** Ids of the members that have replied with their lookup. */
  #witnesses: ReadonlySet<string> = new Set();
  /** Attempts in a row that found no lookup. */
  #failures = 0;
  #asking = new AbortController();
  /** Resolves when the members of the current list have replied, or none of them did. */
  #asked: Promise<void> = Promise.resolve();

  constructor(deps: ClientDeps) {
    const { system, remote, dialect, members, logger, random } = deps;
    this.#deps = deps;
    logUnreachable(deps, () => 'calls to it fail');
    const silentMembers = new SilentMembers({ remote, random, logger });
    this.#silentMembers = silentMembers;
    this.#pings = new MemberPings({ system, remote, members, silentMembers, dialect, intervalMs: deps.gossipIntervalMs });
  }

  get lookup(): LookupName {
    return this.#lookup ?? this.#deps.dialect.defaultLookup;
  }

  get finder(): ActivationFinder {
    return this.#finder ?? this.#noFinder;
  }

  get isReady(): boolean {
    return this.#problem === undefined;
  }

  get problem(): string | undefined {
    return this.#problem;
  }

  get silentMembers(): readonly string[] {
    return this.#silentMembers.addresses;
  }

  start(): void {
    this.#pings.start();
  }

  async register(signal: AbortSignal | undefined): Promise<void> {
    await this.#deps.registration.watch(signal);
    await orAborted(this.#asked, signal);
  }

  topologyChanged({ members }: ClusterTopology): void {
    this.#silentMembers.retain((address) => this.#deps.members.byAddress(address) !== undefined);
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

  leave(): void {
    this.close();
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
    if (found instanceof OldLibrary) throw found;
    if (!(found instanceof Error)) throw noReply(asked, system);
    throw new ProtogateError('UNREACHABLE', `cannot connect to ${address}: ${found.message} (memberships[].tls, or the network)`);
  }

  /** Resolves after the first attempt. Retries until `signal` aborts. */
  async #askMembers(signal: AbortSignal): Promise<void> {
    const { dialect, members, remote, system, logger } = this.#deps;
    try {
      const replying = decidingMembers(await this.#replyingMembers(signal), dialect);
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
    system.eventStream.publish(new ReadinessChanged());
  }
}
