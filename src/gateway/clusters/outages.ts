import { inPlaceOf, ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import { addressOf, GrainError, type Member, NO_TOPIC_HOSTS } from '../../member/cluster/index.ts';
import { TOPIC_KIND } from '../../member/dialects/index.ts';
import type { KindInfo } from '../api/cluster-client.ts';
import type { CallNames, Resolved } from '../api/clusters.ts';
import type { HostedKind, KindCatalog } from './kind-catalog.ts';
import { AmbiguousKind } from './kind-catalog.ts';
import type { Membership } from './membership.ts';
import type { NamedKind } from './named-kinds.ts';
import type { Stores } from './stores.ts';

/** How long the error of a call waits for the probe of its store, in ms. */
const PROBE_WAIT_MS = 250;

/** The error of a call if no member hosts a kind that the configuration names. */
export class NoHost extends ProtogateError {}

/** Says why a kind cannot be called now. It reads only the state of the gateway, and never the error of a call. */
export class Outages {
  readonly #catalog: KindCatalog;
  readonly #stores: Stores;

  constructor(catalog: KindCatalog, stores: Stores) {
    this.#catalog = catalog;
    this.#stores = stores;
  }

  /** See `Clusters.outage`. */
  of({ kind: name, topic, membership: only }: CallNames): string | undefined {
    const candidates = this.#catalog.candidates(only);
    if (candidates.length === 0) return undefined;
    if (name === undefined) return whyNotJoined(candidates.slice(0, 1)) ?? (topic === undefined ? undefined : whyNoTopics(candidates[0]!));
    try {
      const found = this.#catalog.find(name, only);
      return found === undefined ? (whyNotJoined(candidates) ?? this.#catalog.noHostOf(name, only)) : this.ofHosted(found);
    } catch (error) {
      if (error instanceof AmbiguousKind) return error.message;
      throw error;
    }
  }

  /** Like `of`, for a kind that is in a member list. */
  ofHosted({ membership, kind }: HostedKind): string | undefined {
    const { cluster, kinds, name, handover } = membership;
    if (!cluster.joined) return whyNotJoined([membership]);
    const { silentMembers } = cluster;
    if (silentMembers.length > 0 && kinds.hostsOf(kind).every((address) => silentMembers.includes(address)))
      return `no member that hosts the kind ${kind} replies`;
    return handover.has(kind) ? handover.outageOf(kind) : this.#stores.of(name, kind)?.problem;
  }

  /** Adds its outage to each kind. */
  addTo<Info extends KindInfo>(kinds: readonly Info[]): readonly Info[] {
    return kinds.map((info) => {
      const outage = this.of({ kind: info.kind, membership: info.membership || undefined });
      return outage === undefined ? info : { outage, ...info };
    });
  }

  /** Like `of`, for an entry of the configuration. */
  ofNamed(named: NamedKind): string | undefined {
    const problems = this.#catalog.hostsOf(named).map((hosted) => this.ofHosted(hosted));
    if (problems.length === 0 || (problems.length > 1 && !named.isRule)) return this.of(named);
    return problems.includes(undefined) ? undefined : problems[0];
  }

  /**
   * Returns the error for the caller: UNREACHABLE if an outage explains it. A missing or silent host explains an error only if the configuration
   * names the kind. Never rejects.
   */
  async explain(
    error: unknown,
    { kind: name, membership: only }: CallNames,
    { kind, membership }: Partial<Resolved> = {},
  ): Promise<unknown> {
    if (!(error instanceof ProtogateError) || name === undefined) return error;
    const code = error instanceof GrainError ? error.reason : error.code;
    const unusable = this.#unusableHost(error, only ?? membership, kind);
    if (unusable !== undefined)
      return inPlaceOf(error, new ProtogateError('UNREACHABLE', `${error.message}; ${unusable}`, { cause: error }));
    if (error.code === 'NO_SUCH_KIND') {
      const isHandedOver = kind !== undefined && membership !== undefined && this.#catalog.membership(membership).handover.has(kind);
      const note = isHandedOver ? 'this gateway takes it back' : this.#catalog.missing(name, only)?.key;
      return note === undefined ? error : inPlaceOf(error, new NoHost('UNREACHABLE', `${error.message} (${note})`, { cause: error }));
    }
    if ((code !== 'UNREACHABLE' && code !== 'TIMEOUT') || kind === undefined || membership === undefined) return error;
    const { handover } = this.#catalog.membership(membership);
    // The store of this gateway does not explain an error of a kind that others serve.
    const store = handover.has(kind) && handover.outageOf(kind) === undefined ? undefined : this.#stores.of(membership, kind);
    // The actor can run on another gateway, so this one has perhaps not seen the error of the store.
    if (store !== undefined && code === 'UNREACHABLE') await within(store.suspect(), PROBE_WAIT_MS);
    const problem = this.#catalog.configuredAs(kind, membership).length > 0 ? this.of({ kind, membership }) : store?.problem;
    if (problem === undefined || error.code === 'UNREACHABLE') return error;
    return inPlaceOf(error, new ProtogateError('UNREACHABLE', `${error.message}; ${problem}`, { cause: error }));
  }

  /** Why a node that can be the cause of this error cannot be called. */
  #unusableHost({ code }: ProtogateError, only: string | undefined, kind = ''): string | undefined {
    if (code !== 'NO_SUCH_KIND' && code !== 'TIMEOUT' && code !== 'UNREACHABLE') return undefined;
    for (const { cluster, kinds } of this.#catalog.candidates(only))
      for (const [address, reason] of cluster.remote.unusable.reasons)
        if (cluster.joined && (code === 'NO_SUCH_KIND' || kinds.hostsOf(kind).includes(address))) return reason.message;
    return undefined;
  }
}

/** A fallback topic does not know the subscribers that the application has stored, so its confirmation proves nothing. */
function whyNoTopics({ name, cluster: { members, silentMembers } }: Membership): string | undefined {
  const hostsTopics = ({ kinds }: Member) => kinds.includes(TOPIC_KIND);
  if (members.some((member) => hostsTopics(member) && !silentMembers.includes(addressOf(member)))) return undefined;
  return `${name}: ${members.some(hostsTopics) ? 'no member that hosts topics replies' : `no member hosts topics: ${NO_TOPIC_HOSTS}`}`;
}

function whyNotJoined(memberships: readonly Membership[]): string | undefined {
  const missing = memberships.find(({ cluster }) => !cluster.joined);
  return missing && `${missing.name}: ${missing.whyNotJoined}`;
}
