import { ProtogateError } from '../../../common/errors.ts';
import { onceAborted } from '../../../common/waiting.ts';
import { type ClusterTopology, EMPTY_TOPOLOGY } from '../members/topology.ts';

/** Published on the event stream each time all members agree on the member list. */
export class TopologyConsensus {
  readonly topology: ClusterTopology;

  constructor(topology: ClusterTopology) {
    this.topology = topology;
  }
}

interface Waiter {
  resolve(topology: ClusterTopology): void;
  reject(reason: unknown): void;
}

/**
 * Detects when all members have the same member list. Each member gossips the hash of its list (cluster.md §6.8). The hashes are stored
 * here, so that heartbeats need no decoding.
 */
export class Consensus {
  readonly #onReached: (consensus: TopologyConsensus) => void;
  /** Hash of each member's list, by member id. */
  readonly #hashes = new Map<string, bigint>();
  readonly #waiters = new Set<Waiter>();
  #topology: ClusterTopology = EMPTY_TOPOLOGY;
  #reached = false;
  #closed = false;

  constructor(onReached: (consensus: TopologyConsensus) => void) {
    this.#onReached = onReached;
  }

  /**
   * Returns the member list when all members agree on it.
   * @throws STOPPED when this member leaves; the signal's reason
   */
  wait(signal?: AbortSignal): Promise<ClusterTopology> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#reached) return Promise.resolve(this.#topology);
    if (this.#closed) return Promise.reject(memberLeft());
    return new Promise((resolve, reject) => {
      const cleanUp = () => {
        this.#waiters.delete(waiter);
        signal?.removeEventListener('abort', onAbort);
      };
      const onAbort = () => waiter.reject(signal?.reason);
      const waiter: Waiter = {
        resolve: (topology) => {
          cleanUp();
          resolve(topology);
        },
        reject: (reason) => {
          cleanUp();
          reject(reason);
        },
      };
      this.#waiters.add(waiter);
      onceAborted(signal, onAbort);
    });
  }

  /** A member has gossiped the hash of its list. */
  onHash(memberId: string, hash: bigint): void {
    this.#hashes.set(memberId, hash);
    this.#update();
  }

  /** The list of this member has changed. */
  topologyChanged(topology: ClusterTopology, selfId: string): void {
    this.#topology = topology;
    this.#reached = false;
    const listed = new Set(topology.members.map(({ id }) => id));
    for (const id of this.#hashes.keys()) if (!listed.has(id)) this.#hashes.delete(id);
    if (listed.has(selfId)) this.onHash(selfId, topology.hash);
  }

  close(): void {
    this.#closed = true;
    this.#reached = false;
    for (const waiter of [...this.#waiters]) waiter.reject(memberLeft());
  }

  #update(): void {
    const { members, hash } = this.#topology;
    const wasReached = this.#reached;
    this.#reached = !this.#closed && members.length > 0 && members.every(({ id }) => this.#hashes.get(id) === hash);
    if (!this.#reached || wasReached) return;
    for (const waiter of [...this.#waiters]) waiter.resolve(this.#topology);
    this.#onReached(new TopologyConsensus(this.#topology));
  }
}

const memberLeft = () => new ProtogateError('STOPPED', 'this member has left the cluster');
