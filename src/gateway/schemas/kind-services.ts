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

/** The parts of the configuration that decide which service describes a kind. */
export interface KindSettings extends Partial<Pick<GatewayConfig, 'federation' | 'programs'>> {
  readonly memberships: readonly Pick<MembershipConfig, 'name' | 'dialect' | 'kinds'>[];
}

type ByKind = Map<string, SchemaService[]>;
/** The services of a kind with `service: false`. */
const PLAIN: SchemaService[] = [];
/** Maximum number of services in an error. */
const MAX_LISTED = 5;

/**
 * Decides which service describes a kind. The first rule that applies wins:
 *
 * 1. `memberships[].kinds` names the service.
 * 2. An entry of `federation` or `programs` has the full name of a service, and the kind is the one that its generated code hosts.
 * 3. The kind has the full name of a service. In a Go or Kotlin cluster, a name without a package does not count as a full name.
 * 4. The kind has the short name of a service, or the name that the Go generator gives it.
 * 5. The kind differs from the short name of a service only in case and separators, like `order-book` from `OrderBook`.
 *
 * It never chooses among several services. Calls contain only the index of a method, so the wrong service would call another method.
 */
export class KindServices {
  /** By membership: rules 1 and 2. */
  readonly #declared: ReadonlyMap<string, ByKind>;
  /** Rules 3 and 4. */
  readonly #named: ByKind = new Map();
  /** Rule 4 alone. */
  readonly #withoutPackage: ByKind;
  /** The memberships whose generated kinds have no package. */
  readonly #lackPackages: ReadonlySet<string>;
  /** Rule 5: see `lettersOf`. */
  readonly #similar: ByKind = new Map();

  /** @param hosted the full names of the services whose kinds this gateway hosts */
  constructor(services: readonly SchemaService[], hosted: readonly string[], settings: KindSettings) {
    for (const service of services) {
      const short = shortNameOf(service.name);
      for (const name of new Set([short, dialects.go.grain.kindNameOf(short)])) add(this.#named, name, service);
      add(this.#similar, lettersOf(short), service);
    }
    this.#withoutPackage = new Map(this.#named);
    this.#lackPackages = new Set(settings.memberships.flatMap(({ name, dialect }) => (dialect === 'csharp' ? [] : name)));
    // A Go cluster calls a hosted kind by its short name, so a service without a package must not hide it.
    const hostedNames = new Set(hosted.filter((name) => name.includes('.')).map(shortNameOf));
    for (const service of services) if (!hostedNames.has(service.name)) this.#named.set(service.name, [service]);
    this.#declared = new Map(settings.memberships.map((membership) => [membership.name, this.#declaredIn(membership, settings)]));
  }

  /** The names of the kinds that have a service, except by rule 5. */
  get kinds(): ReadonlySet<string> {
    return new Set([this.#named, ...this.#declared.values()].flatMap((byKind) => [...byKind.keys()]));
  }

  /** The services that a name can mean: their full name, their short name, or the name of their Go kind. */
  named(name: string): readonly SchemaService[] {
    return this.#named.get(name) ?? [];
  }

  /** The services that can describe a kind. @param membership undefined if each can host it */
  of(kind: string, membership: string | undefined): readonly SchemaService[] {
    const declared = membership === undefined ? this.#declaredInAny(kind) : this.#declared.get(membership)?.get(kind);
    const lacksPackages = membership === undefined ? this.#lackPackages.size > 0 : this.#lackPackages.has(membership);
    return (
      declared ??
      (lacksPackages ? this.#withoutPackage.get(kind) : undefined) ??
      this.#named.get(kind) ??
      this.#similar.get(lettersOf(kind)) ??
      []
    );
  }

  /** Whether only rule 5 can apply. A plain actor can have such a name too, so it does not prove that a program contains the service. */
  isOnlySimilar(kind: string, membership: string): boolean {
    return !this.#named.has(kind) && !this.#declared.get(membership)?.has(kind);
  }

  /** Whether the configuration says that no service describes the kind. @param membership undefined: in any */
  isPlain(kind: string, membership: string | undefined): boolean {
    return [...this.#declared].some(([name, byKind]) => name === (membership ?? name) && byKind.get(kind) === PLAIN);
  }

  #declaredInAny(kind: string): readonly SchemaService[] | undefined {
    const all = [...this.#declared.values()].filter((byKind) => byKind.has(kind));
    return all.length === 0 ? undefined : [...new Set(all.flatMap((byKind) => byKind.get(kind)!))];
  }

  #declaredIn({ name, dialect, kinds = [] }: KindSettings['memberships'][number], settings: KindSettings): ByKind {
    const { federation = [], programs = [] } = settings;
    const entries = [
      ...federation.filter(({ from, kind }) => from === name && kind.includes('.')),
      ...programs.filter((program) => program.in === name),
    ];
    const declared: ByKind = new Map();
    for (const service of new Set(entries.flatMap(({ kind }) => this.named(kind).filter((each) => each.name === kind))))
      add(declared, dialects[dialect].grain.kindNameOf(service.name), service);
    for (const { kind, service } of kinds)
      if (service !== undefined) declared.set(kind, service === false ? PLAIN : [...this.named(service)]);
    return declared;
  }
}

function lettersOf(name: string): string {
  return name.replaceAll(/[-_]/g, '').toLowerCase();
}

function add(byKind: ByKind, kind: string, service: SchemaService): void {
  if (byKind.get(kind)?.push(service) === undefined) byKind.set(kind, [service]);
}

/** The only way to print advice that names the service of a kind. A test applies its text. */
export function addKind(kind: string, service: string | false, membership: string | undefined): string {
  const entry = `{ kind: ${/^[A-Za-z][\w./-]*$/.test(kind) ? kind : JSON.stringify(kind)}, service: ${service} }`;
  return `add \`kinds: [${entry}]\` to the membership ${membership ?? 'that hosts it'}`;
}

/** Says that several services can describe a kind. */
export function ambiguousService(kind: string, services: readonly SchemaService[], membership: string | undefined): Problem {
  const names = services.slice(0, MAX_LISTED).map(({ name }) => name);
  return withRemedy(
    `the kind ${kind} can be ${names.join(' or ')}`,
    `${addKind(kind, 'NAME', membership)}, where NAME is the service that its members were built from`,
  );
}
