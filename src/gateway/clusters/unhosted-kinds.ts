import { type Problem, prefixed, withRemedy } from '../../common/problem.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import type { KindCatalog } from './kind-catalog.ts';
import type { Membership } from './membership.ts';
import { type KindUsers, type NamedKind, namedKinds } from './named-kinds.ts';

/**
 * Finds kinds of the configuration that no member hosts. Their names can be wrong. But the configuration can also be correct, if the
 * members start later.
 */
export class UnhostedKinds {
  readonly #named: readonly NamedKind[];
  readonly #catalog: KindCatalog;
  readonly #schemas: Pick<LiveSchemas, 'current' | 'incomplete'>;
  /** What the descriptions depend on. They are kept until it changes, because `/readyz` and `/metrics` read them. */
  #state: readonly unknown[] = [];
  readonly #descriptions = new Map<string, readonly Problem[]>();

  constructor(config: KindUsers, catalog: KindCatalog, schemas: Pick<LiveSchemas, 'current' | 'incomplete'>) {
    // The status of a membership names the programs that it does not host.
    this.#named = [...namedKinds({ ...config, programs: [] })];
    this.#catalog = catalog;
    this.#schemas = schemas;
  }

  /** Describes the kinds that members of this membership should host. Call it only while this process has joined. */
  in({ name }: Membership): readonly Problem[] {
    const { current, incomplete } = this.#schemas;
    const state = [current, incomplete, ...this.#catalog.memberships.flatMap(({ kinds, cluster }) => [kinds, cluster.joined])];
    if (state.some((value, index) => value !== this.#state[index])) this.#descriptions.clear();
    this.#state = state;
    const descriptions = this.#descriptions.get(name) ?? this.#describe(name);
    this.#descriptions.set(name, descriptions);
    return descriptions;
  }

  #describe(name: string): readonly Problem[] {
    return this.#named
      .filter(
        (named) => (named.membership ?? name) === name && (named.to === undefined ? this.#isUnknown(named) : !this.#hosts(name, named)),
      )
      .map((named) => this.describeKind(named));
  }

  /** Describes one kind that no member hosts. */
  describeKind(named: NamedKind): Problem {
    const { kind, key } = named;
    const meanings = this.#catalog.named(named.kind, named.membership);
    if (meanings.length < 2) return prefixed(`no member hosts ${kind} (${key})`, this.#hint(named));
    return withRemedy(`${kind} (${key}) can mean ${meanings.map((hosted) => hosted.kind).join(' or ')}`, 'use the full name');
  }

  /** Whether neither a member nor a schema has the kind. False while this is not known. */
  #isUnknown(named: NamedKind): boolean {
    if (this.#schemas.incomplete || this.#catalog.candidates(named.membership).some(({ cluster }) => !cluster.joined)) return false;
    return this.#schemas.current.findService(named.kind) === undefined && this.#catalog.named(named.kind, named.membership).length === 0;
  }

  #hosts(name: string, { kind }: NamedKind): boolean {
    const membership = this.#catalog.membership(name);
    return membership.cluster.joined && this.#catalog.offeredKind(kind, membership) !== undefined;
  }

  #hint(named: NamedKind): Problem {
    const host = named.to?.find((membership) => this.#hosts(membership, named));
    if (host !== undefined) return withRemedy(`, but members of ${host} do`, 'exchange `from` and `to`');
    return this.#catalog.hint(named.kind, named.membership);
  }
}
