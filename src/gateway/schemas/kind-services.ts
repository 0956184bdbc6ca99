import { type Problem, withRemedy } from '../../common/problem.ts';
import { dialects } from '../../member/dialects/index.ts';
import type { KindMethod } from '../api/cluster-client.ts';
import type { GatewayConfig, MembershipConfig } from '../config/schema.ts';
import { shortNameOf } from './schema-source.ts';

/** A service in the schemas. It defines the methods of a kind. */
export interface SchemaService {
  /** Full name, such as `hello.Hello`. */
  readonly name: string;
  /** In the order of the file. The position of a method is its index on the wire. */
  readonly methods: readonly KindMethod[];
}

/** The parts of the configuration that say which service describes a kind. */
export interface KindSettings extends Partial<Pick<GatewayConfig, 'federation' | 'programs'>> {
  readonly memberships: readonly Pick<MembershipConfig, 'name' | 'dialect' | 'kinds'>[];
}

export interface KnownService {
  readonly service: SchemaService;
  /** Whether this gateway hosts its kind. */
  readonly isHosted: boolean;
  /** Whether its file has the option `go_package`. */
  readonly hasGoPackage: boolean;
}

type ByKind = Map<string, readonly SchemaService[]>;
const NONE: readonly SchemaService[] = [];

/**
 * Decides which service describes a kind. The first rule that applies wins:
 *
 * 1. `memberships[].kinds` names the service.
 * 2. An entry of `federation` or `programs` has the name of a service, and the kind is the one that its generated code hosts.
 * 3. The kind has the full name of a service.
 * 4. The kind has the short name of a service, or the name that the Go generator gives it. If there are several in a Go cluster, only those
 *    with the option `go_package` count, because the Go generator needs it.
 * 5. The kind differs from the short name of a service only in case and separators, like `order-book` from `OrderBook`.
 */
export class KindServices {
  /** Rules 3 and 4, without the option. */
  readonly #named: ByKind = new Map();
  /** Rule 5: see `lettersOf`. */
  readonly #similar: ByKind = new Map();
  /** By membership: the kinds that have another service there than in `#named`. */
  readonly #decided = new Map<string, ByKind>();

  constructor(known: readonly KnownService[], settings: KindSettings) {
    const named = this.#named;
    for (const { service } of known)
      for (const name of new Set([shortNameOf(service.name), dialects.go.grain.kindNameOf(service.name)])) add(named, name, service);
    for (const { service } of known) add(this.#similar, lettersOf(shortNameOf(service.name)), service);
    // A Go cluster calls a hosted kind by its short name, so a service without a package must not hide it.
    const hostedNames = new Set(
      known.flatMap(({ service: { name }, isHosted }) => (isHosted && name.includes('.') ? shortNameOf(name) : [])),
    );
    for (const { service } of known) if (!hostedNames.has(service.name)) named.set(service.name, [service]);

    const ofGo = new Set(known.flatMap(({ service, isHosted, hasGoPackage }) => (isHosted || hasGoPackage ? service : [])));
    const inGo = [...named].flatMap(([kind, all]) => {
      const left = all.filter((service) => ofGo.has(service));
      return all.length > 1 && left.length === 1 ? [[kind, left] as const] : [];
    });
    for (const membership of settings.memberships) {
      const declared = this.#declaredIn(membership, settings);
      this.#decided.set(membership.name, new Map([...(membership.dialect === 'go' ? inGo : []), ...declared]));
    }
  }

  /** The names of the kinds that have a service, except by rule 5. */
  get kinds(): ReadonlySet<string> {
    return new Set([this.#named, ...this.#decided.values()].flatMap((byKind) => [...byKind.keys()]));
  }

  /** The services that a name can mean: their full name, their short name, or the name of their Go kind. */
  named(name: string): readonly SchemaService[] {
    return this.#named.get(name) ?? NONE;
  }

  /** The services that can describe a kind. @param membership undefined if each can host it */
  of(kind: string, membership: string | undefined): readonly SchemaService[] {
    if (membership !== undefined) return this.#decided.get(membership)?.get(kind) ?? this.#guess(kind);
    const decided = [...this.#decided.values()].filter((byKind) => byKind.has(kind));
    return decided.length === 0 ? this.#guess(kind) : [...new Set(decided.flatMap((byKind) => byKind.get(kind)!))];
  }

  /** Whether the configuration says that no service describes the kind. @param membership undefined: in any */
  isPlain(kind: string, membership: string | undefined): boolean {
    return [...this.#decided].some(([name, byKind]) => name === (membership ?? name) && byKind.get(kind) === NONE);
  }

  #guess(kind: string): readonly SchemaService[] {
    return this.#named.get(kind) ?? this.#similar.get(lettersOf(kind)) ?? NONE;
  }

  #declaredIn(
    { name, dialect, kinds = [] }: KindSettings['memberships'][number],
    { federation = [], programs = [] }: KindSettings,
  ): ByKind {
    const declared: ByKind = new Map();
    for (const { kind } of [...federation.filter(({ from }) => from === name), ...programs.filter((program) => program.in === name)]) {
      const service = this.named(kind).find((each) => each.name === kind);
      if (service !== undefined) add(declared, dialects[dialect].grain.kindNameOf(service.name), service);
    }
    for (const { kind, service } of kinds)
      if (service !== undefined) declared.set(kind, service === false ? NONE : [...this.named(service)]);
    return declared;
  }
}

function lettersOf(name: string): string {
  return name.replaceAll(/[-_]/g, '').toLowerCase();
}

function add(byKind: ByKind, kind: string, service: SchemaService): void {
  const earlier = byKind.get(kind) ?? NONE;
  if (!earlier.includes(service)) byKind.set(kind, [...earlier, service]);
}

/** The only way to print advice that names the service of a kind. A test applies its text. */
export function addKind(kind: string, service: string | false, membership: string | undefined): string {
  const entry = `{ kind: ${/^[A-Za-z][\w./-]*$/.test(kind) ? kind : JSON.stringify(kind)}, service: ${service} }`;
  return `add \`kinds: [${entry}]\` to the membership ${membership ?? 'that hosts it'}`;
}

/** Says that several services can describe a kind. */
export function ambiguousService(kind: string, services: readonly SchemaService[], membership: string | undefined): Problem {
  const names = services.map(({ name }) => name);
  return withRemedy(
    `the kind ${kind} can be ${names.join(' or ')}`,
    `${addKind(kind, names[0]!, membership)}, with the service that its members were built from`,
  );
}
