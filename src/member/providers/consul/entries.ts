import type { Logger } from '../../../common/logger.ts';
import type { Member } from '../../cluster/members/member.ts';
import { type ClusterDialect, csharp, go } from '../../dialects/index.ts';
import { MAX_IDENTITY_LENGTH } from '../../wire/index.ts';

/** An instance in the response of `GET /v1/health/service/<name>`. Contains only the fields used here. */
export interface HealthEntry {
  readonly Node: { readonly Node: string; readonly Address: string };
  readonly Service: {
    readonly ID: string;
    /** May be empty in a plain service definition. The address of the node applies then. */
    readonly Address: string;
    readonly Port: number;
    readonly Tags: readonly string[] | null;
    readonly Meta: Readonly<Record<string, string>> | null;
  };
  /** The checks of the instance and of its node. */
  readonly Checks: readonly HealthCheck[] | null;
}

export interface HealthCheck {
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  /** The last output of the check. */
  readonly Output: string;
  /** The reason of a maintenance mode. */
  readonly Notes: string;
  /** Empty if the check belongs to the node. */
  readonly ServiceID: string;
  readonly CreateIndex: number;
  /** Changes when the status or the output of the check changes, but not when a passing check is only renewed. */
  readonly ModifyIndex: number;
}

/**
 * Leaves out what nobody can use, because many tables keep these names: kinds with a name that is too long for a call, and instances with an
 * address that is too long for a connection. Consul accepts names of any length.
 */
export function withoutLongNames(entries: readonly HealthEntry[]): readonly HealthEntry[] {
  return entries.flatMap((entry) => {
    const { Service } = entry;
    if (!isUsable(Service.Address)) return [];
    return { ...entry, Service: { ...Service, Tags: Service.Tags?.filter(isUsable) ?? null } };
  });
}

export function isUsable(name: string): boolean {
  return name.length <= MAX_IDENTITY_LENGTH;
}

/** Whether all checks of the instance and its node pass. An instance without checks passes too, as in C# (cluster.md §1.3). */
export function isPassing(entry: HealthEntry): boolean {
  return (entry.Checks ?? []).every((check) => check.Status === 'passing');
}

/**
 * Returns a number that increases each time the instance was removed from the list and returned, because its own check was critical or
 * Consul regarded its agent as dead (`serfHealth`). A `serfHealth` check that was never modified has always passed.
 */
export function statusIndexOf({ Checks }: HealthEntry, ownCheckId: string): number {
  const changed = (Checks ?? []).filter(
    ({ CheckID, CreateIndex, ModifyIndex }) => CheckID === ownCheckId || (CheckID === 'serfHealth' && ModifyIndex > CreateIndex),
  );
  return Math.max(0, ...changed.map(({ ModifyIndex }) => ModifyIndex));
}

/** Returns the dialect of an instance. Only the service id shows it (cluster.md §1.1). */
export function dialectOf(cluster: string, { Service }: HealthEntry): ClusterDialect | undefined {
  const { ID, Meta, Address, Port } = Service;
  return [csharp, go].find(({ consul }) => consul.serviceId(cluster, Meta?.['id'] ?? '', `${Address}:${Port}`) === ID);
}

/** Reads the members of one dialect from health entries. If it skips an entry, it logs the reason once. */
export class EntryReader {
  readonly #dialect: ClusterDialect;
  readonly #logger: Logger;
  #logged = new Set<string>();
  #isMixed = false;
  /** Whether this process is a member of the service. */
  isMember = true;

  constructor(dialect: ClusterDialect, logger: Logger) {
    this.#dialect = dialect;
    this.#logger = logger;
  }

  /** Returns the live members (cluster.md §1.2), sorted by id, each id once. */
  read(cluster: string, entries: readonly HealthEntry[]): readonly Member[] {
    const { members, invalid } = membersIn(this.#ownDialect(cluster, entries.filter(isPassing)));
    for (const { entry, problem } of invalid)
      if (!this.#logged.has(entry.Service.ID)) {
        const fields = { serviceId: entry.Service.ID, peer: addressIn(entry) };
        this.#logger.warn(fields, `skipped a ${problem}: C# members see no member changes until it is removed`);
      }
    // Keep only ids that still exist, so that the set does not grow.
    this.#logged = new Set(invalid.map(({ entry }) => entry.Service.ID));
    return [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Members of another dialect cannot decode messages of this one. A Go member closes the stream (cluster.md §0.1). */
  #ownDialect(cluster: string, entries: readonly HealthEntry[]): readonly HealthEntry[] {
    const { name } = this.#dialect;
    const isOwn = (entry: HealthEntry) => (dialectOf(cluster, entry)?.name ?? name) === name;
    const own = entries.filter(isOwn);
    const isMixed = own.length < entries.length;
    // A client reports it in another way if all members use another dialect.
    if (isMixed && !this.#isMixed && (this.isMember || own.length > 0)) {
      const ours = [...(this.isMember ? ['this one'] : []), ...own.map(addressIn)].join(', ');
      const theirs = entries.filter((entry) => !isOwn(entry)).map(addressIn);
      this.#logger.error(
        { cluster },
        `the Consul service ${cluster} contains members of dialect ${name} (${ours}) and of another dialect (${theirs.join(', ')}): they ` +
          'cannot call each other, and C# members with PartitionIdentity, their default, activate nothing new. ' +
          'Use one Consul service per language (memberships[].cluster)',
      );
    }
    this.#isMixed = isMixed;
    return own;
  }
}

/** Reads the members of one dialect. C# members see no member changes while there is an invalid entry. */
export function membersIn(entries: readonly HealthEntry[]): {
  readonly members: readonly Member[];
  readonly invalid: readonly { readonly entry: HealthEntry; readonly problem: string }[];
} {
  const members = new Map<string, Member>();
  const invalid = entries.flatMap((entry) => {
    const id = entry.Service.Meta?.['id'];
    if (!id) return { entry, problem: 'Consul entry without Meta.id' };
    if (members.has(id)) return { entry, problem: 'second Consul entry with the same Meta.id' };
    members.set(id, { id, host: entry.Service.Address, port: entry.Service.Port, kinds: entry.Service.Tags ?? [] });
    return [];
  });
  return { members: [...members.values()], invalid };
}

export function addressIn({ Service }: HealthEntry): string {
  return `${Service.Address}:${Service.Port}`;
}
