import { ProtogateError } from '../../common/errors.ts';
import { formatSize } from '../../common/units.ts';
import type { ActorCall, GrainCall, TopicCall } from '../api/cluster-client.ts';
import { MAX_KINDS } from '../api/max-kinds.ts';

export interface CallCapacityOptions {
  /** Maximum calls in flight (`limits.inFlight`). */
  readonly maxCalls: number;
  /** Maximum total size of these calls, with their headers and names (`limits.inFlightBytes`). */
  readonly maxBytes: number;
}

/** The receiver of a call. Calls that name a cluster (`membership`) count for their kind, and also for their kind in this cluster. */
export type CallTarget = (Pick<GrainCall, 'identity'> | Pick<ActorCall, 'actor'> | Pick<TopicCall, 'topic'>) & {
  readonly membership?: string | undefined;
};

interface Usage {
  calls: number;
  bytes: number;
}

interface KindUsage extends Usage {
  readonly name: string;
  /** The entries of hosted kinds stay, up to `MAX_KINDS`, because they are used again. */
  readonly isHosted: boolean;
  /** Actors with calls in flight, by identity. */
  readonly actors: Map<string, Usage>;
}

/** The capacity that one admitted call uses. */
export interface Permit {
  readonly kind: KindUsage;
  /** The kind in the cluster that the call names. Undefined if the call names none. */
  readonly inCluster: KindUsage | undefined;
  readonly identity: string;
  readonly actor: Usage;
  readonly bytes: number;
}

/**
 * A call is admitted if the number of calls for its kind plus the number for its actor is below this multiple of the free capacity. So one
 * busy kind gets at most 4/5 of the capacity and one busy actor at most 2/3, and there is always capacity for other calls. Network switches
 * share their buffers between ports in the same way (Choudhury and Hahne, Dynamic Queue Length Thresholds for Shared-Memory Packet
 * Switches, 1998).
 *
 * If the call names a cluster, the number for the kind in this cluster is added. So calls that name one cluster get at most 2/3, and a
 * cluster that does not reply leaves capacity for the same kind in another cluster.
 */
const SHARE_OF_FREE = 4;

/** Limits the calls in flight of one API and their bytes, and shares both fairly between kinds and actors. */
export class CallCapacity {
  readonly #options: CallCapacityOptions;
  /** Usage by full name of the kind and cluster. All kinds that no member hosts count as one. */
  readonly #kinds = new Map<string, KindUsage>();
  readonly #used: Usage = { calls: 0, bytes: 0 };

  constructor(options: CallCapacityOptions) {
    this.#options = options;
  }

  /**
   * Admits a call. The caller returns the permit to `release` when the call has ended.
   * @param kindName full name of the kind. Undefined if no member hosts it, and for topics and actors that are not virtual
   * @param bytes size of the body, the headers and the names
   * @throws ProtogateError SHED when the limits are reached
   */
  acquire(kindName: string | undefined, target: CallTarget, bytes = 0): Permit {
    const permit = this.#permitFor(kindName, target, bytes);
    const { maxCalls, maxBytes } = this.#options;
    const { calls, bytes: usedBytes } = this.#used;
    if (callsOf(permit) >= SHARE_OF_FREE * (maxCalls - calls)) {
      const parts = describe(permit, (usage) => String(usage.calls));
      throw new ProtogateError('SHED', `${calls} of ${maxCalls} calls (limits.inFlight) are in flight, ${parts}; try again later`);
    }
    if (bytes > maxBytes) {
      const problem = `the request has ${formatSize(bytes)}, the limit is ${formatSize(maxBytes)} (limits.inFlightBytes)`;
      throw new ProtogateError('TOO_LARGE', problem);
    }
    const freeBytes = maxBytes - usedBytes;
    if (bytes > freeBytes || (bytes > 0 && bytesOf(permit) >= SHARE_OF_FREE * freeBytes)) {
      const parts = describe(permit, (usage) => formatSize(usage.bytes));
      const used = `${formatSize(usedBytes)} of ${formatSize(maxBytes)}`;
      throw new ProtogateError('SHED', `${used} for calls (limits.inFlightBytes) are in use, ${parts}; try again later`);
    }
    const { kind, inCluster, identity, actor } = permit;
    if (kind.calls === 0) this.#kinds.set(kind.name, kind);
    if (inCluster?.calls === 0) this.#kinds.set(inCluster.name, inCluster);
    if (actor.calls === 0) (inCluster ?? kind).actors.set(identity, actor);
    this.#add(permit, 1, bytes);
    return permit;
  }

  /** Whether this call and a few more calls would be admitted. */
  hasRoom(kindName: string | undefined, target: CallTarget): boolean {
    const permit = this.#permitFor(kindName, target, 0);
    const share = SHARE_OF_FREE - 1;
    const { maxCalls, maxBytes } = this.#options;
    const { calls, bytes } = this.#used;
    return callsOf(permit) < share * (maxCalls - calls) && bytesOf(permit) < share * (maxBytes - bytes);
  }

  release(permit: Permit): void {
    const { kind, inCluster, identity, actor, bytes } = permit;
    this.#add(permit, -1, -bytes);
    if (actor.calls === 0) (inCluster ?? kind).actors.delete(identity);
    this.#forgetIfUnused(kind);
    if (inCluster !== undefined) this.#forgetIfUnused(inCluster);
  }

  #forgetIfUnused({ name, isHosted, calls }: KindUsage): void {
    if (calls === 0 && (!isHosted || this.#kinds.size > MAX_KINDS)) this.#kinds.delete(name);
  }

  #add({ kind, inCluster, actor }: Permit, calls: number, bytes: number): void {
    count(this.#used, calls, bytes);
    count(kind, calls, bytes);
    if (inCluster !== undefined) count(inCluster, calls, bytes);
    count(actor, calls, bytes);
  }

  #permitFor(kindName: string | undefined, target: CallTarget, bytes: number): Permit {
    const name = kindName ?? groupOf(target);
    const isHosted = kindName !== undefined;
    const kind = this.#usageOf(name, isHosted);
    const inCluster = target.membership === undefined ? undefined : this.#usageOf(`${name} in ${target.membership}`, isHosted);
    const identity = identityOf(target);
    // Another cluster can have an actor with the same identity.
    const actor = (inCluster ?? kind).actors.get(identity) ?? { calls: 0, bytes: 0 };
    return { kind, inCluster, identity, actor, bytes };
  }

  #usageOf(name: string, isHosted: boolean): KindUsage {
    return this.#kinds.get(name) ?? { name, isHosted, calls: 0, bytes: 0, actors: new Map() };
  }
}

function count(usage: Usage, calls: number, bytes: number): void {
  usage.calls += calls;
  usage.bytes += bytes;
}

function callsOf({ kind, inCluster, actor }: Permit): number {
  return kind.calls + (inCluster?.calls ?? 0) + actor.calls;
}

function bytesOf({ kind, inCluster, actor }: Permit): number {
  return kind.bytes + (inCluster?.bytes ?? 0) + actor.bytes;
}

/** The parts of the capacity that the kind and the actor of a refused call use. */
function describe({ kind, inCluster, actor }: Permit, part: (usage: Usage) => string): string {
  const ofKinds = [kind, ...(inCluster === undefined ? [] : [inCluster])].map((usage) => `${part(usage)} of them for ${usage.name}`);
  return `${ofKinds.join(', ')}, ${part(actor)} for this actor`;
}

/** Calls without a hosted kind share the capacity of a kind in these groups. */
function groupOf(target: CallTarget): string {
  if ('identity' in target) return 'no hosted kind';
  return 'topic' in target ? 'topics' : target.actor.address;
}

function identityOf(target: CallTarget): string {
  if ('identity' in target) return target.identity;
  return 'topic' in target ? target.topic : target.actor.id;
}
