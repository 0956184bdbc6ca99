import { ProtogateError } from '../../../common/errors.ts';
import { type ActorSystem, PID } from '../../actor/index.ts';
import {
  type Dialect,
  type IdentityLookup,
  type IdentityLookupContext,
  type IdentityLookupFactory,
  isClusterDialect,
  type LookupName,
  lookupsOf,
  TOPIC_KIND,
} from '../../dialects/index.ts';
import type { Remote } from '../../remote/remote.ts';
import { hasActor } from '../liveness/probe.ts';
import { addressOf, type Member } from '../members/member.ts';
import type { MemberList } from '../members/member-list.ts';
import type { ClusterTopology } from '../members/topology.ts';
import { ownerLookup } from './owner-lookup.ts';

const MAX_MEMBERS = 3;

export interface LookupChoiceDeps {
  readonly dialect: Dialect;
  readonly remote: Remote;
  readonly members: MemberList;
  readonly context: IdentityLookupContext;
  /** Undefined = use the lookup of the other members. */
  readonly configured: LookupName | undefined;
}

/** The members accept only clients. */
export class ClientsOnly extends ProtogateError {}

/**
 * Selects the identity lookup of this member. All members of a cluster must use the same lookup. C# members with PartitionIdentity wait for
 * a reply of every member whenever the list changes, and activate nothing while any member does not reply (cluster.md §4.4).
 */
export class LookupChoice {
  readonly #deps: LookupChoiceDeps;
  #name: LookupName;
  #current: IdentityLookup;
  /** Ids of the members that were asked, and use our lookup. */
  #agreeing: ReadonlySet<string> = new Set();

  /** @throws CONFIG_INVALID for a lookup that the dialect does not have */
  constructor(deps: LookupChoiceDeps) {
    this.#deps = deps;
    this.#name = deps.configured ?? deps.dialect.ownership.lookup;
    this.#current = this.#create(this.#name);
  }

  get name(): LookupName {
    return this.#name;
  }

  get current(): IdentityLookup {
    return this.#current;
  }

  /**
   * Switches to the lookup of the other members. Call this method before the other members can see this one, because the lookup must not
   * change after the first request.
   * @throws CONFIG_INVALID if the configured lookup differs from theirs, or for a `sharedKindsProblem`; the errors of `lookupOf`
   */
  async agree(members: readonly Member[], signal?: AbortSignal): Promise<void> {
    const { configured, dialect, context } = this.#deps;
    const others = decidingMembers(members, dialect);
    // A gateway that was killed must not delay the next one. `findMismatch` asks again.
    const isOptional = dialect.isApplicationId !== undefined && !others.some(({ id }) => dialect.isApplicationId?.(id));
    const onFailure = (error: unknown) => (isOptional && signal?.aborted !== true ? undefined : Promise.reject(error));
    const theirs = others.length === 0 ? undefined : await lookupOf(others, dialect, context.system, signal).catch(onFailure);
    if (configured !== undefined && theirs !== undefined && configured !== theirs) {
      const text = `the other members use the identity lookup ${theirs}, not ${configured}: remove memberships[].lookup (library: lookup)`;
      throw new ProtogateError('CONFIG_INVALID', text);
    }
    this.#agreeing = new Set(theirs === undefined ? [] : others.map(({ id }) => id));
    const name = configured ?? theirs ?? dialect.defaultLookup;
    const problem = sharedKindsProblem(dialect, name, others, (kind) => context.activations.hosts(kind));
    if (problem !== undefined) throw new ProtogateError('CONFIG_INVALID', problem);
    if (name === this.#name) return;
    this.#current.close();
    for (const id of this.#current.processes.keys()) context.system.registry.remove(new PID(context.system.address, id));
    this.#name = name;
    this.#current = this.#create(name);
  }

  /**
   * Returns the lookup of the other members if it differs from ours. Asks them only if all members that used our lookup have left. While one
   * of these is there, a new member with another lookup is wrong, and not this one.
   * @throws the errors of `lookupOf`
   */
  async findMismatch({ members }: ClusterTopology): Promise<LookupName | undefined> {
    const { dialect, context } = this.#deps;
    const others = decidingMembers(
      members.filter(({ id }) => id !== context.system.id),
      dialect,
    );
    if (others.length === 0 || others.some(({ id }) => this.#agreeing.has(id))) return undefined;
    const theirs = await lookupOf(others, dialect, context.system);
    if (theirs !== this.#name) return theirs;
    this.#agreeing = new Set(others.map(({ id }) => id));
    return undefined;
  }

  #create(name: LookupName): IdentityLookup {
    const { dialect, members, remote, context } = this.#deps;
    const factory = factoryOf(dialect, members, name);
    if (factory.create === undefined) {
      throw new ClientsOnly(
        'CONFIG_INVALID',
        `the members store identities in a database (lookup ${name}), so this process can only be a client there`,
      );
    }
    remote.serialization.registerFramework(...factory.messages);
    remote.markUrgent(...factory.urgentTypes);
    const lookup = factory.create(context);
    for (const [id, process] of lookup.processes) {
      context.system.registry.add(id, process);
      remote.protectedIds.add(id);
    }
    if (lookup.resolve !== undefined) context.system.registry.registerLocalResolver((pid) => lookup.resolve?.(pid));
    return lookup;
  }
}

/** @throws CONFIG_INVALID for a lookup that the dialect does not have */
export function factoryOf(dialect: Dialect, members: MemberList, name: LookupName): IdentityLookupFactory {
  const factory = dialect.lookups[name];
  if (isClusterDialect(dialect) && (name === dialect.ownership.lookup || factory?.directory !== undefined))
    return { ...ownerLookup(dialect, members, factory?.directory), ...factory };
  if (factory !== undefined) return factory;
  const known = lookupsOf(dialect).join(' or ');
  throw new ProtogateError('CONFIG_INVALID', `the dialect ${dialect.name} has no identity lookup ${name}: use ${known}`);
}

/**
 * Says why this process must not host its kinds beside these members. As the owner in a lookup with a directory, it would not know the
 * activations on members of the application (cluster.md §4.6).
 */
export function sharedKindsProblem(
  { lookups, isApplicationId }: Dialect,
  lookup: LookupName,
  members: readonly Member[],
  hosts: (kind: string) => boolean,
): string | undefined {
  if (lookups[lookup]?.directory === undefined) return undefined;
  const shared = members.flatMap(({ id, kinds }) => (isApplicationId?.(id) ? kinds : [])).find(hosts);
  if (shared === undefined) return undefined;
  const remedy = shared === TOPIC_KIND ? 'remove memberships[].hostTopics' : 'rename the kind';
  return `members with the identity lookup ${lookup} also host the kind ${shared}, so its actors could run twice: ${remedy}, or use disthash in the members`;
}

/** The members whose lookup counts. Gateways that started before the application have only guessed theirs. */
export function decidingMembers(members: readonly Member[], { isApplicationId }: Dialect): readonly Member[] {
  const ofApplication = members.filter(({ id }) => isApplicationId?.(id));
  return ofApplication.length > 0 ? ofApplication : members;
}

/**
 * Asks members which lookup they use.
 * @throws UNREACHABLE if no member replies, because all are busy or cannot reach this one
 */
export async function lookupOf(
  members: readonly Member[],
  dialect: Dialect,
  system: ActorSystem,
  signal?: AbortSignal,
): Promise<LookupName> {
  const asked = members.slice(0, MAX_MEMBERS);
  const mayHaveStopped = Object.values(dialect.lookups).some(({ keepsMarker }) => keepsMarker !== true);
  const haveActor = async (id: string) => {
    const pending = asked.map((member) => hasActor(new PID(addressOf(member), id), system, signal));
    const all = Promise.all(pending);
    // If the first reply is certain, a frozen member causes no delay.
    const certain = mayHaveStopped ? [] : pending.map(async (reply) => ((await reply) === undefined ? all : [await reply]));
    const replies = await Promise.race([all, ...certain]);
    if (replies.every((reply) => reply === undefined)) throw noReply(asked, system);
    return replies.includes(true);
  };
  // One reply is enough. A member that is leaving has already stopped this actor.
  for (const [name, { markerActorId }] of Object.entries(dialect.lookups))
    if (markerActorId !== undefined && (await haveActor(markerActorId))) return name as LookupName;
  // Go members are not asked for their placement actor, which would log an error.
  if (isClusterDialect(dialect) && mayHaveStopped && !(await haveActor(dialect.names.placement)))
    throw new ProtogateError(
      'UNREACHABLE',
      `${asked.map(addressOf).join(', ')}: these members are leaving, and do not show their identity lookup`,
    );
  return dialect.ownership.lookup;
}

export function noReply(members: readonly Member[], { address }: ActorSystem): ProtogateError {
  const text = `no reply from ${members.map(addressOf).join(', ')}: can the members reach this process at ${address}? (memberships[].advertise, library: remote.advertise)`;
  return new ProtogateError('UNREACHABLE', text);
}
