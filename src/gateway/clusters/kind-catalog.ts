import { ProtogateError } from '../../common/errors.ts';
import { didYouMean } from '../../common/nearest.ts';
import { type Problem, withRemedy } from '../../common/problem.ts';
import { addressOf, type Member } from '../../member/cluster/index.ts';
import { BARE_METHOD, type KindDescription, type KindInfo, type MemberInfo } from '../api/cluster-client.ts';
import type { CallNames, Resolved } from '../api/clusters.ts';
import { escapeToken } from '../nats/subject.ts';
import { nearestKind } from '../schemas/kind-problem.ts';
import type { LiveSchemas } from '../schemas/live-schemas.ts';
import { shortNameOf } from '../schemas/schema-source.ts';
import { exampleOf } from '../transcode/example.ts';
import { KindDirectory } from './kind-directory.ts';
import type { KindOffer } from './kind-source.ts';
import { homeClusterOf } from './markers.ts';
import { type Membership, notJoined } from './membership.ts';
import type { NamedKind } from './named-kinds.ts';

/** Minimum time between two hints about the names of kinds, in ms. */
const HINT_INTERVAL_MS = 100;

type Schemas = Pick<LiveSchemas, 'current'>;

/** A kind that members host. */
export interface HostedKind {
  readonly membership: Membership;
  /** The full name. */
  readonly kind: string;
}

/**
 * The member lists allow several meanings for the name of a kind. Members can change this at any time, so it is not an error of the caller, and
 * a message in a stream waits.
 */
export class AmbiguousKind extends ProtogateError {
  constructor(summary: string, remedy: string) {
    super('UNREACHABLE', summary, { remedy });
  }
}

/**
 * The kinds of all clusters. It alone decides what the name of a kind means: in calls, access rules, limits, metrics and `federation`.
 *
 * 1. A kind with exactly this name comes first, in all clusters.
 * 2. If the schemas define one service with this short name, the name means the kind of this service. So no member can get its calls by hosting
 *    a kind with the same short name.
 * 3. Otherwise, the name can mean every kind with this short name.
 * 4. If no kind has such a name, the name of a service means the kind of its generated code: see `#generatedFrom`.
 */
export class KindCatalog {
  readonly memberships: readonly Membership[];
  readonly #schemas: Schemas;
  /** The kinds that the configuration names, by their short names. */
  readonly #configured = new Map<string, NamedKind[]>();
  #nextHintMs = 0;

  constructor(memberships: readonly Membership[], schemas: Schemas, configured: Iterable<NamedKind> = []) {
    this.memberships = memberships;
    this.#schemas = schemas;
    const only = memberships.length === 1 ? memberships[0]?.name : undefined;
    for (const named of configured) {
      const short = shortNameOf(named.kind);
      this.#configured.set(short, [...(this.#configured.get(short) ?? []), { ...named, membership: named.membership ?? only }]);
    }
  }

  /** The kinds that the configuration names. Of the entries with the same name, it contains only those that demand most. */
  get configured(): readonly NamedKind[] {
    return [...this.#configured.values()].flatMap((similar) => {
      const kept: NamedKind[] = [];
      for (const named of similar.toSorted((a, b) => leniencyOf(a) - leniencyOf(b)))
        if (!kept.some(({ kind, membership }) => kind === named.kind && membership === (named.membership ?? membership))) kept.push(named);
      return kept;
    });
  }

  /** The entries of the configuration that name the kind of a call. */
  configuredAs(name: string, only: string | undefined): readonly NamedKind[] {
    return this.#configured.get(shortNameOf(name))?.filter((named) => this.#means(name, only, named)) ?? [];
  }

  /** The hosted kinds that an entry of the configuration can mean. */
  hostsOf({ kind: name, membership: only, isService }: NamedKind): readonly HostedKind[] {
    const found = this.named(name, only);
    if (found.length > 0 || !isService) return found;
    const membership = this.membership(only);
    const kind = this.offeredKind(name, membership);
    return kind === undefined ? [] : [{ membership, kind }];
  }

  /** The entry of the configuration that names the kind of a call, if no member hosts this kind. */
  missing(name: string, only: string | undefined): NamedKind | undefined {
    return this.configuredAs(name, only).find((named) => this.hostsOf(named).length === 0);
  }

  /** @param name can be undefined if there is only one membership @throws ProtogateError BAD_REQUEST */
  membership(name: string | undefined): Membership {
    for (const membership of this.memberships) if (name === undefined || membership.name === name) return membership;
    const known = this.memberships.map((each) => each.name).join(', ');
    throw new ProtogateError('BAD_REQUEST', `unknown membership ${name}; known memberships: ${known}`);
  }

  /** The memberships that a call can reach. @param only name of a membership. Undefined: all */
  candidates(only: string | undefined): readonly Membership[] {
    return only === undefined ? this.memberships : this.memberships.filter(({ name }) => name === only);
  }

  /** Returns all hosted kinds that a name can mean. */
  named(name: string, only?: string): readonly HostedKind[] {
    const candidates = this.candidates(only);
    const found: HostedKind[] = [];
    for (const membership of candidates) if (membership.kinds.hosts(name)) found.push({ membership, kind: name });
    if (found.length > 0) return found;
    for (const membership of candidates) {
      for (const kind of membership.kinds.withShortName(name)) if (canMean(name, kind, this.#schemas)) found.push({ membership, kind });
    }
    return found.length > 0 ? found : this.#generatedFrom(name, candidates);
  }

  /**
   * The hosted kinds that the generated code of a service has. None if the languages of the candidates give it different names. Otherwise the
   * calls of the C# kind `shop.Order` would reach the Go kind `Order` while no C# member runs.
   */
  #generatedFrom(name: string, candidates: readonly Membership[]): readonly HostedKind[] {
    const { current } = this.#schemas;
    const service = current.findService(name);
    const [kind, other] = new Set(service && candidates.map(({ dialect }) => dialect.grain.kindNameOf(service.name)));
    if (kind === undefined || other !== undefined) return [];
    return candidates
      .filter((membership) => membership.kinds.hosts(kind) && current.serviceOf(kind, membership.name) === service)
      .map((membership) => ({ membership, kind }));
  }

  /** Returns the only kind that a name can mean. Undefined if no member hosts one. @throws AmbiguousKind */
  find(name: string, only?: string): HostedKind | undefined {
    const found = this.named(name, only);
    const [first] = found;
    if (first === undefined || found.length === 1) return first;
    if (found.every(({ kind }) => kind === first.kind)) {
      const hosts = found.map(({ membership }) => membership.name).join(' and ');
      throw new AmbiguousKind(`kind ${name} is hosted in ${hosts}`, 'choose one with the header Grain-Membership');
    }
    const kinds = found.map(({ membership, kind }) => `${kind} (${membership.name})`).join(' or ');
    throw new AmbiguousKind(`${name} can mean ${kinds}`, 'use the full name of the kind');
  }

  /** Like `find`, for a kind that can be called now. @throws NotJoined, AmbiguousKind, NO_SUCH_KIND, BAD_REQUEST */
  locate(name: string, only: string | undefined): HostedKind {
    const candidates = only === undefined ? this.memberships : [this.membership(only)];
    const found = this.find(name, only);
    if (found?.membership.cluster.joined === true) return found;
    const missing = (found === undefined ? candidates : [found.membership]).filter(({ cluster }) => !cluster.joined);
    throw missing.length > 0 ? notJoined(...missing) : this.#noSuchKind(name, only);
  }

  /** Returns what the names in a call mean. `locate` tells why they mean nothing. */
  resolve({ kind: name, method, membership: only }: CallNames): Resolved {
    if (name === undefined) {
      const candidates = this.candidates(only);
      return { isKnown: false, kind: undefined, membership: candidates.length === 1 ? candidates[0]?.name : undefined, method: undefined };
    }
    const found = this.named(name, only);
    const first = found[0];
    const kind = found.length === 1 || found.every((other) => other.kind === first?.kind) ? first?.kind : undefined;
    const membership = found.length === 1 ? first?.membership.name : undefined;
    const service =
      kind === undefined || method === undefined || method === BARE_METHOD ? undefined : this.#schemas.current.serviceOf(kind, membership);
    return {
      isKnown: first !== undefined || this.missing(name, only) !== undefined,
      kind,
      membership,
      method: service?.methods.find((known) => known.name === method),
    };
  }

  /**
   * Returns the full name of a kind of `federation` in its home cluster. Undefined if no member hosts the kind, or if the name is ambiguous.
   * An entry can also name the service of a kind that Go and Kotlin programs host without its package.
   */
  offeredKind(name: string, home: Membership): string | undefined {
    const found = this.named(name, home.name);
    if (found.length > 0) return found.length === 1 ? found[0]?.kind : undefined;
    // With a schema, `named` has found the kind of the service.
    const generated = this.#schemas.current.findService(name) === undefined ? home.dialect.grain.kindNameOf(name) : name;
    return home.kinds.hosts(generated) ? generated : undefined;
  }

  /**
   * Whether the name in an access rule means the called kind. Undefined while this is not known: a name without a package can mean another kind
   * as soon as the member lists change. All memberships count. If a caller could choose one, it could choose the meaning of the rule.
   * @param called the name that the caller used
   */
  ruleMeans(name: string, called: string, { kind: hosted, membership }: Pick<Resolved, 'kind' | 'membership'>): boolean | undefined {
    // The list could give the called name another meaning.
    if (hosted === undefined && this.memberships.some(({ kinds }) => kinds === KindDirectory.unknown)) return undefined;
    const kind = hosted ?? called;
    if (name === kind) return true;
    if (this.#generatedFrom(name, this.memberships).some((each) => each.kind === hosted && each.membership.name === membership))
      return true;
    const isShort = name === shortNameOf(kind) || (hosted === undefined && called === shortNameOf(name));
    if (!isShort) return false;
    const service = this.#schemas.current.findService(shortNameOf(name))?.name;
    if (service !== undefined && service !== name) return service === kind;
    const sameName = new Set(this.memberships.flatMap(({ kinds }) => kinds.withShortName(name)));
    return hosted !== undefined && sameName.size === 1 ? true : undefined;
  }

  /**
   * The access rules admit a call with the meaning that its name has at that time. If the members change afterwards, the call must not reach
   * another kind. A name without a meaning was admitted as written, so it can only reach the kind that it would mean in a rule.
   * @throws AmbiguousKind
   */
  checkSameKind(name: string, { kind: admitted }: Resolved, { kind, membership }: HostedKind): void {
    if (admitted === undefined ? this.ruleMeans(name, name, { kind, membership: membership.name }) : admitted === kind) return;
    const summary = `${name} meant ${admitted ?? 'no hosted kind'} when the call arrived, and means ${kind} now`;
    throw new AmbiguousKind(summary, 'use the full name of the kind');
  }

  /** The end of an error message about a kind that no member hosts. Can be empty. */
  hint(name: string, only?: string): Problem {
    const candidates = this.candidates(only);
    const unknown = candidates.find(({ lacksKinds }) => lacksKinds);
    if (unknown !== undefined)
      return withRemedy(`; the static member list of ${unknown.name} contains no kinds`, 'write { address, kinds } for each member');
    const hosted = candidates.flatMap(({ kinds }) => kinds.kinds);
    return { message: didYouMean(nearestKind(name, hosted)) };
  }

  /** Says that no member hosts a kind. Unlike `hint`, it is fast enough for each message: it finds only a kind with another package, or none. */
  noHostOf(name: string, only: string | undefined): string {
    return `no member hosts the kind ${name}${didYouMean(this.named(shortNameOf(name), only)[0]?.kind)}`;
  }

  kinds(): readonly KindInfo[] {
    const offers = this.#offers();
    const hosted = this.memberships.flatMap((membership) =>
      membership.kinds.kinds.map((kind) => this.#infoOf({ membership, kind }, offers)),
    );
    const missing = this.configured.filter((named) => this.hostsOf(named).length === 0);
    return [...hosted, ...missing.map((named) => this.#infoOfMissing(named))];
  }

  /** Returns the kinds that a name can mean, and how to call them. @throws ProtogateError NO_SUCH_KIND */
  describe(name: string, natsPrefix: string | undefined): readonly KindDescription[] {
    const found = this.named(name);
    const missing = found.length === 0 ? this.missing(name, undefined) : undefined;
    if (found.length === 0 && missing === undefined) throw this.#noSuchKind(name, undefined);
    const offers = this.#offers();
    const infos = missing === undefined ? found.map((hosted) => this.#infoOf(hosted, offers)) : [this.#infoOfMissing(missing)];
    return infos.map((info) => {
      const methods = info.methods.map((method) => ({ ...method, example: exampleOf(this.#schemas.current.message(method.input)!) }));
      return { ...info, ...(natsPrefix !== undefined && { subject: `${natsPrefix}.${escapeToken(info.kind)}` }), methods };
    });
  }

  members(): readonly MemberInfo[] {
    return this.memberships.flatMap(({ name, dialect, clusterName, cluster }) =>
      cluster.members.map((member) => ({
        membership: name,
        dialect: dialect.name,
        cluster: clusterName,
        id: member.id,
        address: addressOf(member),
        kinds: member.kinds.filter((kind) => !kind.startsWith('$') && !isForwarded(kind, member)),
        offeredKinds: member.kinds.filter((kind) => isForwarded(kind, member)),
        self: member.id === cluster.memberId,
      })),
    );
  }

  #means(name: string, only: string | undefined, { kind, membership }: NamedKind): boolean {
    if (only !== undefined && membership !== undefined && only !== membership) return false;
    return canMean(name, kind, this.#schemas) || name === this.#schemas.current.findService(kind)?.name;
  }

  #infoOfMissing({ kind, membership }: NamedKind): KindInfo {
    const service = this.#schemas.current.serviceOf(kind, membership);
    return {
      kind,
      membership: membership ?? '',
      members: [],
      offeredIn: [],
      ...(service && { service: service.name }),
      methods: service?.methods ?? [],
    };
  }

  #offers(): readonly KindOffer[] {
    return this.memberships.flatMap((membership) => membership.sources.all.flatMap((source) => source.offersIn?.(membership) ?? []));
  }

  #infoOf({ membership, kind }: HostedKind, allOffers: readonly KindOffer[]): KindInfo {
    const service = this.#schemas.current.serviceOf(kind, membership.name);
    const offers = allOffers.filter(({ home, isAvailable }) => home.membership === membership && home.fullName === kind && isAvailable());
    return {
      kind,
      membership: membership.name,
      members: membership.kinds.hostsOf(kind),
      offeredIn: offers.map((offer) => offer.membership),
      ...(offers.length > 0 && { offeredAs: Object.fromEntries(offers.map((offer) => [offer.membership, offer.name])) }),
      ...(service !== undefined && { service: service.name }),
      methods: service?.methods ?? [],
    };
  }

  #noSuchKind(name: string, only: string | undefined): ProtogateError {
    const offer = this.#offers().find((each) => each.name === name && each.home.fullName !== undefined);
    if (offer !== undefined) {
      const { fullName, membership } = offer.home;
      const remedy = `call ${fullName} with the header Grain-Membership: ${membership.name}`;
      return new ProtogateError('NO_SUCH_KIND', `${name} is the name of ${fullName} only for members of ${offer.membership}`, { remedy });
    }
    const forwarding = this.candidates(only).find(({ kinds }) => kinds.isForwarded(name));
    const detail =
      forwarding === undefined ? this.#rareHint(name, only) : ` (gateways forward it from ${forwarding.name} to another cluster)`;
    return new ProtogateError('NO_SUCH_KIND', `no member hosts the kind ${name}${detail}`);
  }

  /** Callers can send any number of wrong names, and comparing them with many kinds takes milliseconds. So most of these calls get no hint. */
  #rareHint(name: string, only: string | undefined): string {
    const now = performance.now();
    if (now < this.#nextHintMs) return '';
    this.#nextHintMs = now + HINT_INTERVAL_MS;
    return this.hint(name, only).message;
  }
}

/** Rules 2 and 3 of `KindCatalog` for one kind, which need not be hosted yet. @param kind full name */
export function canMean(name: string, kind: string, schemas: Schemas): boolean {
  return name === kind || (name === shortNameOf(kind) && (schemas.current.findService(name)?.name ?? kind) === kind);
}

function leniencyOf({ membership, isRule, isService }: NamedKind): number {
  return (membership === undefined ? 4 : 0) + (isService ? 2 : 0) + (isRule ? 1 : 0);
}

/** Whether a member, which is a gateway, forwards calls of the kind to another cluster. */
function isForwarded(kind: string, { kinds }: Member): boolean {
  return homeClusterOf(kind, kinds) !== undefined;
}
