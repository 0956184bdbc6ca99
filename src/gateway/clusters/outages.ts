import { inPlaceOf, ProtogateError } from '../../common/errors.ts';
import { within } from '../../common/waiting.ts';
import { GrainError } from '../../member/cluster/index.ts';
import type { CallNames, Resolved } from '../api/clusters.ts';
import type { HostedKind, KindCatalog } from './kind-catalog.ts';
import { AmbiguousKind } from './kind-catalog.ts';
import type { Membership } from './membership.ts';
import type { Stores } from './stores.ts';

/** How long the error of a call waits for the probe of its store, in ms. */
const PROBE_WAIT_MS = 250;

/** Says why a kind cannot be called now. It reads only the state of the gateway, and never the error of a call. */
export class Outages {
  readonly #catalog: KindCatalog;
  readonly #stores: Stores;

  constructor(catalog: KindCatalog, stores: Stores) {
    this.#catalog = catalog;
    this.#stores = stores;
  }

  /** See `Clusters.outage`. */
  of({ kind: name, membership: only }: CallNames): string | undefined {
    const candidates = this.#catalog.candidates(only);
    if (candidates.length === 0) return undefined;
    if (name === undefined) return whyNotJoined(candidates.slice(0, 1));
    try {
      const found = this.#catalog.find(name, only);
      return found === undefined ? (whyNotJoined(candidates) ?? `no member hosts the kind ${name}`) : this.ofHosted(found);
    } catch (error) {
      if (error instanceof AmbiguousKind) return error.message;
      throw error;
    }
  }

  /** Like `of`, for a kind that is in a member list. */
  ofHosted({ membership, kind }: HostedKind): string | undefined {
    const { cluster, kinds, name } = membership;
    if (!cluster.joined) return whyNotJoined([membership]);
    const { silentMembers } = cluster;
    if (silentMembers.length > 0 && kinds.hostsOf(kind).every((address) => silentMembers.includes(address)))
      return `no member that hosts the kind ${kind} replies`;
    return this.#stores.of(name, kind)?.problem;
  }

  /** Returns the error for the caller. An actor that cannot use its store has not failed: its kind is unreachable. Never rejects. */
  async explain(error: unknown, { kind, membership }: Partial<Resolved> = {}): Promise<unknown> {
    if (!(error instanceof ProtogateError) || kind === undefined || membership === undefined) return error;
    const store = this.#stores.of(membership, kind);
    const code = error instanceof GrainError ? error.reason : error.code;
    // The actor can run on another gateway, so this one may not have seen the error of the store.
    if (store !== undefined && code === 'UNREACHABLE') await within(store.suspect(), PROBE_WAIT_MS);
    const problem = store?.problem;
    if (problem === undefined || error.code === 'UNREACHABLE' || (code !== 'UNREACHABLE' && code !== 'TIMEOUT')) return error;
    return inPlaceOf(error, new ProtogateError('UNREACHABLE', `${error.message}; ${problem}`, { cause: error }));
  }
}

function whyNotJoined(memberships: readonly Membership[]): string | undefined {
  const missing = memberships.find(({ cluster }) => !cluster.joined);
  return missing && `${missing.name}: ${missing.whyNotJoined}`;
}
