import { addressOf, type ClusterKind, kindName, type Member } from '../../member/cluster/index.ts';
import type { KindSource } from '../clusters/kind-source.ts';
import { homeClusterOf } from '../clusters/markers.ts';
import type { Membership } from '../clusters/membership.ts';
import type { Stores } from '../clusters/stores.ts';
import { ConfigError } from '../config/index.ts';
import type { Hosted } from './host-module.ts';

/** Hosts the kinds of the module in `host`. */
export class HostSource implements KindSource {
  /** `kindsIn` runs code of the user. */
  readonly isFixed = true;
  readonly #module: Hosted;
  readonly #stores: Stores;
  /** Names of the kinds that the module has returned last. */
  readonly #names = new Map<Membership, readonly string[]>();

  constructor(module: Hosted, stores: Stores) {
    this.#stores = stores;
    this.#module = module;
  }

  /** @throws ConfigError if the module fails, or has kinds for a client */
  kindsIn(membership: Membership): readonly ClusterKind[] {
    const { name, config } = membership;
    const kinds = this.#module.kindsIn({ name, dialect: config.dialect });
    const names = kinds.map((kind) => kindName(kind, config.dialect));
    this.#names.set(membership, names);
    for (const [index, { store = this.#module.store }] of kinds.entries()) {
      const kind = names[index]!;
      if (store !== undefined) this.#stores.add(store === this.#module.store ? 'host' : `host/${name}/${kind}`, () => store, name, kind);
    }
    if (!membership.isOnlyClient || kinds.length === 0) return kinds;
    const reason = config.role === 'client' ? 'its role is client' : 'its members store identities';
    const message = `cannot be hosted in the membership ${name} (${names.join(', ')}), because ${reason}: name another membership in host.in, or let the module return no kinds for this one`;
    throw new ConfigError([{ key: 'host', message }]);
  }

  /** @throws ConfigError if a gateway forwards one of the kinds to another cluster. An identity would have two actors then */
  checkMembers(membership: Membership, members: readonly Member[]): void {
    const problems = (this.#names.get(membership) ?? []).flatMap((name) => {
      const gateway = members.find(({ kinds }) => homeClusterOf(name, kinds) !== undefined);
      if (gateway === undefined) return [];
      const reason = `another gateway (${addressOf(gateway)}) offers it there from the cluster ${homeClusterOf(name, gateway.kinds)}`;
      return {
        key: 'host',
        message: `cannot host ${name} in ${membership.name}, because ${reason}: stop all gateways before you change host.in`,
      };
    });
    if (problems.length > 0) throw new ConfigError(problems);
  }
}
